//! Plans the next actions for a DaemonSet.

use std::collections::HashSet;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::apps::v1::{ControllerRevision, DaemonSet, DaemonSetStatus};
use squall_api::controller_revision::REVISION_LABEL;
use squall_api::counts::total;
use squall_api::happening::{EventType, Happening, ObjectId};
use squall_api::labels::Selector;
use squall_process::Timing;
use squall_process::faults::mutants::Mutant;

use super::Observed;
use super::fit::Fit;
use super::place::{Changes, Daemon, Health, Place};
use super::pod::Latest;
use super::rolling::{Limits, roll};
use super::survey::survey;
use super::upkeep::upkeep;
use crate::controllers::revisions::{self, Naming, Present, Snapshot};
use crate::runtime::ownership::{claim, settle};
use crate::runtime::{Action, Plan};

/// Maximum number of pods to create, and to delete, in one reconciliation. The same as for other workloads, and twice
/// Kubernetes' limit.
const BURST: usize = 500;
/// Delay after a reconciliation, per 100 nodes.
const REST: Duration = Duration::from_millis(2);

/// Decides what to do for a DaemonSet.
pub fn plan(observed: &Observed, timing: &Timing, now: Timestamp) -> Plan {
    let set = &observed.set;
    let selector = Selector::from_label_selector(set.spec.selector.as_ref()).filter(|one| !one.is_everything());
    let Some(selector) = selector else {
        let message = "This daemon set is selecting all pods. A non-empty selector is required.".to_owned();
        return Plan::of(vec![Action::Record(event(observed, EventType::Warning, "SelectingAll", message))]);
    };
    // As in Kubernetes, skip a terminating DaemonSet. Its revisions may already be deleted, so its status cannot be
    // computed.
    if set.metadata.deletion_timestamp.is_some() {
        return Plan::default();
    }
    let (own, mut settling) = revisions::owned(set, &selector, &observed.revisions);
    settling.extend(observed.pods.iter().filter_map(|pod| {
        let claim = claim(&set.metadata, &selector, &pod.metadata);
        settle(claim, set, pod.as_ref())
    }));
    if !settling.is_empty() {
        return Plan::of(settling);
    }
    let (template, collisions) = (&set.spec.template, set.status.collision_count);
    let snapshot = Snapshot { owner: set, template, naming: Naming::ByTemplate, collisions };
    let present = snapshot.present(&own, &observed.revisions);
    reconcile(observed, &own, present, timing, now)
}

fn reconcile(
    observed: &Observed,
    revisions: &[ControllerRevision],
    present: Present,
    timing: &Timing,
    now: Timestamp,
) -> Plan {
    let set = &observed.set;
    let hash = present.revision.metadata.labels.get(REVISION_LABEL).cloned().unwrap_or_default();
    let latest = Latest::new(set, &hash);
    let places = survey(observed, &latest, timing, now);
    let desired = places.iter().filter(|place| place.fit == Fit::Runs).count();
    let limits = Limits::of(set, desired.max(1)).map(|limits| match Mutant::NoFloor.is_on() {
        true => Limits { max_unavailable: desired, max_surge: 0 },
        false => limits,
    });

    let mut actions = Vec::new();
    let status = counted(set, &places, present.collisions);
    if status != set.status {
        let mut changed = set.clone();
        changed.status = status;
        actions.push(Action::UpdateStatus(Box::new(changed.into())));
    }
    actions.extend(present.action);
    let mut changes = upkeep(&places, limits.is_some_and(|limits| limits.max_surge > 0));
    actions.extend(ended(observed, &places, &changes));
    if let Some(limits) = limits.filter(|_| changes.is_empty()) {
        changes = roll(&places, limits);
    }
    actions.extend(perform(observed, &latest, &changes));
    actions.extend(forget(observed, revisions, &present.revision));

    let waits = places.iter().flat_map(|place| &place.pods).filter_map(|pod| match pod.health {
        Health::Failed(wait) | Health::Ready(wait) => Some(wait).filter(|wait| !wait.is_zero()),
        Health::Succeeded | Health::Unready | Health::Available => None,
    });
    // Each reconciliation visits every node, and in a large cluster some node is always changing, so limit the rate.
    let rest = REST.saturating_mul(u32::try_from(places.len() / 100).unwrap_or(u32::MAX).min(100));
    Plan { wake_after: waits.min(), rest, actions }
}

fn event(observed: &Observed, event_type: EventType, reason: &'static str, message: String) -> Happening {
    Happening { object: ObjectId::of(&observed.set), event_type, reason, message }
}

/// Returns events for the pods that are deleted because they failed or succeeded.
fn ended(observed: &Observed, places: &[Place], changes: &Changes) -> Vec<Action> {
    let mut events = Vec::new();
    for place in places.iter().filter(|place| matches!(place.fit, Fit::Runs | Fit::Keeps)) {
        for daemon in place.staying().filter(|daemon| changes.delete.contains(&daemon.number)) {
            let (Some(pod), Some(node)) = (observed.pods.get(daemon.number), observed.nodes.get(place.number)) else {
                continue;
            };
            let (event_type, reason, how, what) = match daemon.health {
                Health::Failed(_) => (EventType::Warning, "FailedDaemonPod", "failed", "kill"),
                Health::Succeeded => (EventType::Normal, "SucceededDaemonPod", "succeeded", "delete"),
                Health::Unready | Health::Ready(_) | Health::Available => continue,
            };
            let (pod, node) = (&pod.metadata, &node.metadata.name);
            let message =
                format!("Found {how} daemon pod {}/{} on node {node}, will try to {what} it", pod.namespace, pod.name);
            events.push(Action::Record(event(observed, event_type, reason, message)));
        }
    }
    events
}

/// Returns the action that creates and deletes pods. One failure does not block the other changes.
fn perform(observed: &Observed, latest: &Latest<'_>, changes: &Changes) -> Option<Action> {
    let nodes = changes.create.iter().filter_map(|number| observed.nodes.get(*number));
    let creations = nodes.take(BURST).map(|node| Action::CreateNamed {
        object: Box::new(latest.pod_for(&node.metadata.name).into()),
        created: event(observed, EventType::Normal, "SuccessfulCreate", "Created pod: ".to_owned()),
    });
    let pods = changes.delete.iter().filter_map(|number| observed.pods.get(*number));
    let owner = ObjectId::of(&observed.set);
    let deletions = pods.take(BURST).map(|pod| Action::delete_pod(&owner, pod));
    let together = Action::AtOnce(vec![Action::Together(creations.collect()), Action::AtOnce(deletions.collect())]);
    (!changes.is_empty()).then_some(together)
}

/// Deletes old revisions that no pod uses.
fn forget(observed: &Observed, revisions: &[ControllerRevision], present: &ControllerRevision) -> Vec<Action> {
    let old: Vec<&ControllerRevision> =
        revisions.iter().filter(|revision| revision.metadata.name != present.metadata.name).collect();
    let used: HashSet<&String> =
        observed.pods.iter().filter_map(|pod| pod.metadata.labels.get(REVISION_LABEL)).collect();
    let is_in_use = |revision: &ControllerRevision| {
        revision.metadata.labels.get(REVISION_LABEL).is_some_and(|hash| used.contains(hash))
    };
    revisions::forget(&old, observed.set.spec.revision_history_limit, is_in_use)
}

/// Computes the status from the first pod of each node. A node counts as updated once its old pod is gone.
pub fn counted(set: &DaemonSet, places: &[Place], collisions: Option<i32>) -> DaemonSetStatus {
    let number = |fit: &dyn Fn(Fit) -> bool, pod: &dyn Fn(&Daemon) -> bool| {
        total(places.iter().filter(|place| fit(place.fit)).map(|place| i32::from(place.pods.first().is_some_and(pod))))
    };
    let runs = |fit: Fit| fit == Fit::Runs;
    let desired = total(places.iter().map(|place| i32::from(place.fit == Fit::Runs)));
    let available = number(&runs, &|pod| pod.health == Health::Available);
    DaemonSetStatus {
        current_number_scheduled: number(&runs, &|_| true),
        number_misscheduled: number(&|fit| matches!(fit, Fit::Keeps | Fit::Refuses), &|_| true),
        desired_number_scheduled: desired,
        number_ready: number(&runs, &|pod| pod.health > Health::Unready),
        observed_generation: set.metadata.generation,
        updated_number_scheduled: number(&runs, &|pod| pod.is_new),
        number_available: available,
        number_unavailable: desired.saturating_sub(available),
        collision_count: collisions,
        conditions: set.status.conditions.clone(),
    }
}
