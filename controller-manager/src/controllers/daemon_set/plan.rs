//! Plans the next actions for a DaemonSet.

use std::collections::HashSet;

use jiff::Timestamp;
use squall_api::apps::v1::{ControllerRevision, DaemonSet, DaemonSetStatus};
use squall_api::controller_revision::REVISION_LABEL;
use squall_api::counts::total;
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::labels::Selector;
use squall_server::Timing;
use squall_server::faults::mutants::Mutant;

use super::Observed;
use super::fit::Fit;
use super::manage::manage;
use super::node_pods::{Changes, DaemonPod, Health, NodePods};
use super::placement::group_by_node;
use super::pod::LatestTemplate;
use super::rolling::{Limits, roll};
use crate::controllers::revisions::{self, CurrentRevision, Naming, Snapshot};
use crate::runtime::ownership::{claim, claim_action};
use crate::runtime::{Action, Plan};

/// Maximum number of pod creations in one reconciliation, and also the maximum number of deletions. Squall uses the
/// same limit for all workloads; Kubernetes' limit for DaemonSets is 250.
const BURST_REPLICAS: usize = 500;

/// Decides what to do for a DaemonSet.
pub fn plan(observed: &Observed, timing: &Timing, now: Timestamp) -> Plan {
    let set = &observed.set;
    let selector =
        Selector::from_label_selector(set.spec.selector.as_ref()).filter(|selector| !selector.is_everything());
    let Some(selector) = selector else {
        let message = "This daemon set is selecting all pods. A non-empty selector is required.".to_owned();
        return Plan::of(vec![Action::Record(event(observed, EventType::Warning, "SelectingAll", message))]);
    };
    // As in Kubernetes, skip a terminating DaemonSet. Its revisions may already be deleted, so its status cannot be
    // computed.
    if set.metadata.deletion_timestamp.is_some() {
        return Plan::default();
    }
    let (own, mut ownership_actions) = revisions::owned(set, &selector, &observed.revisions);
    ownership_actions.extend(observed.pods.iter().filter_map(|pod| {
        let claim = claim(&set.metadata, &selector, &pod.metadata);
        claim_action(claim, set, pod.as_ref())
    }));
    if !ownership_actions.is_empty() {
        return Plan::of(ownership_actions);
    }
    let template = &set.spec.template;
    let collisions = set.status.collision_count;
    let snapshot = Snapshot { owner: set, template, naming: Naming::ByTemplate, collisions };
    let current = snapshot.current_revision(&own, &observed.revisions);
    reconcile(observed, &own, current, timing, now)
}

fn reconcile(
    observed: &Observed,
    revisions: &[ControllerRevision],
    current: CurrentRevision,
    timing: &Timing,
    now: Timestamp,
) -> Plan {
    let set = &observed.set;
    let hash = current.revision.metadata.labels.get(REVISION_LABEL).cloned().unwrap_or_default();
    let latest = LatestTemplate::new(set, &hash);
    let nodes = group_by_node(observed, &latest, timing, now);
    let desired = nodes.iter().filter(|node_pods| node_pods.fit == Fit::Eligible).count();
    let limits = Limits::of(set, desired.max(1)).map(|limits| match Mutant::NoFloor.is_on() {
        true => Limits { max_unavailable: desired, max_surge: 0 },
        false => limits,
    });

    let mut actions = Vec::new();
    let status = compute_status(set, &nodes, current.collisions);
    if status != set.status {
        let mut changed = set.clone();
        changed.status = status;
        actions.push(Action::UpdateStatus(Box::new(changed.into())));
    }
    actions.extend(current.action);
    let mut changes = manage(&nodes, limits.is_some_and(|limits| limits.max_surge > 0));
    actions.extend(terminal_pod_events(observed, &nodes, &changes));
    if let Some(limits) = limits.filter(|_| changes.is_empty()) {
        changes = roll(&nodes, limits);
    }
    actions.extend(pod_actions(observed, &latest, &changes));
    actions.extend(prune_revisions(observed, revisions, &current.revision));

    let waits = nodes.iter().flat_map(|node_pods| &node_pods.pods).filter_map(|pod| match pod.health {
        Health::Failed(wait) | Health::Ready(wait) => Some(wait).filter(|wait| !wait.is_zero()),
        Health::Succeeded | Health::Unready | Health::Available => None,
    });
    let cooldown = Plan::scaling_cooldown(nodes.len());
    Plan { requeue_after: waits.min(), cooldown, actions, scaling: None }
}

fn event(observed: &Observed, event_type: EventType, reason: &'static str, message: String) -> EventRecord {
    EventRecord { object: ObjectId::of(&observed.set), event_type, reason, message }
}

/// Returns events for the pods that are deleted because they failed or succeeded.
fn terminal_pod_events(observed: &Observed, nodes: &[NodePods], changes: &Changes) -> Vec<Action> {
    let mut events = Vec::new();
    for node_pods in nodes.iter().filter(|node_pods| matches!(node_pods.fit, Fit::Eligible | Fit::KeepExisting)) {
        for daemon in node_pods.active_pods().filter(|daemon| changes.delete.contains(&daemon.index)) {
            let (Some(pod), Some(node)) = (observed.pods.get(daemon.index), observed.nodes.get(node_pods.index)) else {
                continue;
            };
            let (event_type, reason, outcome, verb) = match daemon.health {
                Health::Failed(_) => (EventType::Warning, "FailedDaemonPod", "failed", "kill"),
                Health::Succeeded => (EventType::Normal, "SucceededDaemonPod", "succeeded", "delete"),
                Health::Unready | Health::Ready(_) | Health::Available => continue,
            };
            let pod = &pod.metadata;
            let node = &node.metadata.name;
            let message = format!(
                "Found {outcome} daemon pod {}/{} on node {node}, will try to {verb} it",
                pod.namespace, pod.name
            );
            events.push(Action::Record(event(observed, event_type, reason, message)));
        }
    }
    events
}

/// Returns the action that creates and deletes pods. One failure does not block the other changes.
fn pod_actions(observed: &Observed, latest: &LatestTemplate<'_>, changes: &Changes) -> Option<Action> {
    let targets = changes.create.iter().filter_map(|index| observed.nodes.get(*index));
    let creations = targets.take(BURST_REPLICAS).map(|node| Action::CreateWithGeneratedName {
        object: Box::new(latest.pod_for(&node.metadata.name).into()),
        created: event(observed, EventType::Normal, "SuccessfulCreate", "Created pod: ".to_owned()),
    });
    let pods = changes.delete.iter().filter_map(|index| observed.pods.get(*index));
    let owner = ObjectId::of(&observed.set);
    let deletions = pods.take(BURST_REPLICAS).map(|pod| Action::delete_pod(&owner, pod));
    let together =
        Action::Concurrent(vec![Action::SlowStart(creations.collect()), Action::Concurrent(deletions.collect())]);
    (!changes.is_empty()).then_some(together)
}

/// Deletes old revisions that no pod uses.
fn prune_revisions(observed: &Observed, revisions: &[ControllerRevision], current: &ControllerRevision) -> Vec<Action> {
    let old: Vec<&ControllerRevision> =
        revisions.iter().filter(|revision| revision.metadata.name != current.metadata.name).collect();
    let used: HashSet<&String> =
        observed.pods.iter().filter_map(|pod| pod.metadata.labels.get(REVISION_LABEL)).collect();
    let is_in_use = |revision: &ControllerRevision| {
        revision.metadata.labels.get(REVISION_LABEL).is_some_and(|hash| used.contains(hash))
    };
    revisions::prune(&old, observed.set.spec.revision_history_limit, is_in_use)
}

/// Computes the status from the first pod of each node. A node counts as updated once its old pod is gone.
pub fn compute_status(set: &DaemonSet, nodes: &[NodePods], collisions: Option<i32>) -> DaemonSetStatus {
    let count = |fit: &dyn Fn(Fit) -> bool, pod: &dyn Fn(&DaemonPod) -> bool| {
        total(
            nodes
                .iter()
                .filter(|node_pods| fit(node_pods.fit))
                .map(|node_pods| i32::from(node_pods.pods.first().is_some_and(pod))),
        )
    };
    let is_eligible = |fit: Fit| fit == Fit::Eligible;
    let desired = total(nodes.iter().map(|node_pods| i32::from(node_pods.fit == Fit::Eligible)));
    let available = count(&is_eligible, &|pod| pod.health == Health::Available);
    DaemonSetStatus {
        current_number_scheduled: count(&is_eligible, &|_| true),
        number_misscheduled: count(&|fit| matches!(fit, Fit::KeepExisting | Fit::Ineligible), &|_| true),
        desired_number_scheduled: desired,
        number_ready: count(&is_eligible, &|pod| pod.health > Health::Unready),
        observed_generation: set.metadata.generation,
        updated_number_scheduled: count(&is_eligible, &|pod| pod.is_new),
        number_available: available,
        number_unavailable: desired.saturating_sub(available),
        collision_count: collisions,
        conditions: set.status.conditions.clone(),
    }
}
