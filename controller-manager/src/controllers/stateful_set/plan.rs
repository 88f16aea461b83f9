//! Plans the next actions for a StatefulSet.

use jiff::Timestamp;
use squall_api::apps::v1::{ControllerRevision, StatefulSet, StatefulSetStatus};
use squall_api::controller_revision::template_of;
use squall_api::core::v1::Pod;
use squall_api::labels::Selector;
use squall_collections::Order;
use squall_server::Timing;
use squall_server::faults::mutants::Mutant;

use super::Observed;
use super::actions::{ActionBuilder, PodRevision};
use super::identity::ordinal_of;
use super::order::{DesiredState, PodState, UpdateStrategy};
use super::status::{Replica, compute_status};
use crate::controllers::availability::until_available;
use crate::controllers::revisions::{self, CurrentRevision, Naming, Snapshot};
use crate::runtime::ownership::{Claim, claim, claim_action};
use crate::runtime::{Action, Plan};

/// Decides what to do for a StatefulSet.
pub fn plan(observed: &Observed, timing: &Timing, now: Timestamp) -> Plan {
    let set = &observed.set;
    let Some(selector) = Selector::from_label_selector(set.spec.selector.as_ref()) else { return Plan::default() };
    let (own, mut ownership_actions) = revisions::owned(set, &selector, &observed.revisions);
    let claims = observed.pods.iter().map(|pod| (claim_pod(set, &selector, pod), pod.as_ref()));
    let claims: Vec<(Claim, &Pod)> = claims.collect();
    ownership_actions.extend(claims.iter().filter_map(|(claim, pod)| claim_action(*claim, set, *pod)));
    if !ownership_actions.is_empty() {
        return Plan::of(ownership_actions);
    }
    let min_ready = timing.seconds(set.spec.min_ready_seconds.into());
    let owned = claims.iter().filter(|(claim, _)| *claim == Claim::Keep);
    let replica = owned.filter_map(|&(_, pod)| {
        let ordinal = ordinal_of(&set.metadata.name, &pod.metadata.name)?;
        let ready_for = observed.ready_for.get(&pod.metadata.uid).copied();
        Some(Replica { ordinal, pod, wait: until_available(pod, ready_for, min_ready, now) })
    });
    let mut replicas: Vec<Replica<'_>> = replica.collect();
    replicas.order_by_key(|replica| replica.ordinal);
    let actions = if set.metadata.deletion_timestamp.is_some() {
        // As in Kubernetes, only update the status. The pods are deleted with the StatefulSet, and a new revision would
        // delay the deletion.
        let StatefulSetStatus { current_revision, update_revision, .. } = &set.status;
        update_status(set, compute_status(set, &replicas, current_revision, update_revision)).into_iter().collect()
    } else {
        reconcile(observed, &own, &replicas)
    };
    let requeue_after = replicas.iter().filter_map(|replica| replica.wait).filter(|wait| !wait.is_zero()).min();
    let cooldown = Plan::scaling_cooldown(observed.pods.len());
    Plan { actions, requeue_after, cooldown, scaling: None }
}

/// Decides whether to keep, adopt or release a pod. As in Kubernetes, a StatefulSet only owns pods whose names match
/// its naming pattern.
fn claim_pod(set: &StatefulSet, selector: &Selector, pod: &Pod) -> Claim {
    let is_named = ordinal_of(&set.metadata.name, &pod.metadata.name).is_some();
    match claim(&set.metadata, selector, &pod.metadata) {
        Claim::Keep if !is_named && set.metadata.deletion_timestamp.is_none() => Claim::Release,
        Claim::Adopt if !is_named => Claim::Ignore,
        claim => claim,
    }
}

fn update_status(set: &StatefulSet, status: StatefulSetStatus) -> Option<Action> {
    let changed = StatefulSet { status, ..set.clone() };
    (changed.status != set.status).then(|| Action::UpdateStatus(Box::new(changed.into())))
}

/// Plans the changes to revisions, status and pods. `own` holds the StatefulSet's revisions, sorted.
fn reconcile(observed: &Observed, own: &[ControllerRevision], replicas: &[Replica<'_>]) -> Vec<Action> {
    let set = &observed.set;
    let snapshot = Snapshot {
        owner: set,
        template: &set.spec.template,
        naming: Naming::ByData,
        collisions: set.status.collision_count,
    };
    let CurrentRevision { revision: newest, collisions, action } = snapshot.current_revision(own, &observed.revisions);
    let current = own.iter().find(|revision| revision.metadata.name == set.status.current_revision).unwrap_or(&newest);
    let current_name = &current.metadata.name;
    let newest_name = &newest.metadata.name;

    let mut status = compute_status(set, replicas, current_name, newest_name);
    status.collision_count = Some(collisions.unwrap_or(0));
    let current_replicas = status.current_replicas;
    let mut actions: Vec<Action> = action.into_iter().chain(update_status(set, status)).collect();

    let is_used = |revision: &ControllerRevision| {
        let name = &revision.metadata.name;
        name == current_name || name == newest_name || replicas.iter().any(|replica| replica.has_revision(name))
    };
    // The history limit applies only to unused revisions.
    let history: Vec<&ControllerRevision> = own.iter().filter(|revision| !is_used(revision)).collect();
    actions.extend(revisions::prune(&history, set.spec.revision_history_limit, |_| false));

    let mut desired = DesiredState::of(set, current_replicas);
    if Mutant::NoOrder.is_on() {
        desired.is_parallel = true;
    }
    if Mutant::NoLimit.is_on() {
        desired.update = UpdateStrategy::AtOnce;
    }
    let pod_states: Vec<PodState> = replicas.iter().map(|replica| replica.pod_state(newest_name)).collect();
    let current_template = Some(current).filter(|_| current_name != newest_name).and_then(template_of);
    let builder = ActionBuilder {
        set,
        desired,
        replicas,
        claims: &observed.claims,
        current: PodRevision { name: current_name, template: current_template.as_ref().unwrap_or(&set.spec.template) },
        newest: PodRevision { name: newest_name, template: &set.spec.template },
    };
    actions.extend(builder.build(&desired.steps(&pod_states)));
    if Mutant::ForceAway.is_on() {
        let terminating =
            replicas.iter().map(|replica| &replica.pod.metadata).filter(|pod| pod.deletion_timestamp.is_some());
        actions.extend(terminating.map(|pod| Action::ForceDelete {
            namespace: pod.namespace.clone(),
            name: pod.name.clone(),
            uid: pod.uid.clone(),
        }));
    }
    actions
}
