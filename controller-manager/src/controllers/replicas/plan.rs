//! Decides how many pods to create or delete now, and computes the status.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::Pod;
use squall_api::event_record::{EventRecord, EventType};
use squall_api::kinds::{is_pod_active, is_pod_ready, is_pod_terminal};
use squall_api::metav1::v1::Time;
use squall_server::Timing;

use super::ranking;
use super::{Counts, Failure, Observed, Owner};
use crate::controllers::availability::until_available;
use crate::runtime::ownership::{Claim, claim, claim_action_for_reference};
use crate::runtime::{Action, Plan, Scaling};

/// Maximum number of pods to create or delete at once, as in Kubernetes.
const BURST_REPLICAS: usize = 500;

/// Decides what to do for an owner.
pub fn plan(observed: &Observed, timing: &Timing, now: Timestamp) -> Plan {
    let owner = &observed.owner;
    let claims: Vec<(Claim, &Arc<Pod>)> =
        observed.pods.iter().map(|pod| (claim(&owner.meta, &owner.selector, &pod.metadata), pod)).collect();
    let mut actions: Vec<Action> = claims
        .iter()
        .filter(|(_, pod)| !is_pod_terminal(pod))
        .filter_map(|(claim, pod)| claim_action_for_reference::<Pod>(*claim, &owner.reference, pod))
        .collect();
    if !actions.is_empty() {
        return Plan::of(actions);
    }
    let owned: Vec<&Pod> =
        claims.iter().filter(|(claim, _)| *claim == Claim::Keep).map(|(_, pod)| pod.as_ref()).collect();
    let active: Vec<&Pod> = owned.iter().copied().filter(|pod| is_pod_active(pod)).collect();
    let (counts, requeue_after) = count(observed, &owned, &active, timing, now);
    let desired = usize::try_from(owner.replicas).unwrap_or(0);
    let failure = failure(observed, active.len(), desired, now);
    if counts != owner.status || failure != owner.failure || owner.observed_generation != owner.meta.generation {
        actions.push(Action::UpdateStatus(Box::new((observed.with_status)(counts, failure))));
    }
    let (existing, count) = (active.len(), active.len().abs_diff(desired).min(BURST_REPLICAS));
    let scaling = (owner.meta.deletion_timestamp.is_none() && count > 0).then(|| {
        let (verb, action) = match existing < desired {
            true => ("created", Action::SlowStart(create(owner, count))),
            false => ("deleted", delete(observed, active, desired, now)),
        };
        actions.push(action);
        let what = format!("{verb} {count} {}", if count == 1 { "pod" } else { "pods" });
        Scaling { what, why: format!("it had {existing}, and needs {desired}") }
    });
    let cooldown = Plan::scaling_cooldown(observed.pods.len());
    Plan { actions, requeue_after, cooldown, scaling }
}

fn create(owner: &Owner, count: usize) -> Vec<Action> {
    let template = &owner.template;
    let mut pod = Pod { spec: template.spec.clone(), ..Pod::default() };
    pod.metadata.generate_name = format!("{}-", owner.meta.name);
    pod.metadata.namespace.clone_from(&owner.meta.namespace);
    pod.metadata.labels.clone_from(&template.metadata.labels);
    pod.metadata.annotations.clone_from(&template.metadata.annotations);
    pod.metadata.finalizers.clone_from(&template.metadata.finalizers);
    pod.metadata.owner_references.push(owner.reference.clone());
    let action = Action::CreateWithGeneratedName {
        object: Box::new(pod.into()),
        created: EventRecord {
            object: owner.id.clone(),
            event_type: EventType::Normal,
            reason: "SuccessfulCreate",
            message: "Created pod: ".to_owned(),
        },
    };
    vec![action; count]
}

fn delete(observed: &Observed, mut active: Vec<&Pod>, desired: usize, now: Timestamp) -> Action {
    let excess = active.len().saturating_sub(desired).min(BURST_REPLICAS);
    ranking::sort(&mut active, &observed.sibling_pods_per_node, now);
    let deletions = active.into_iter().take(excess).map(|pod| Action::delete_pod(&observed.owner.id, pod));
    Action::Concurrent(deletions.collect())
}

/// Returns the status counts, and the time until the next ready pod becomes available.
fn count(
    observed: &Observed,
    owned: &[&Pod],
    active: &[&Pod],
    timing: &Timing,
    now: Timestamp,
) -> (Counts, Option<Duration>) {
    let owner = &observed.owner;
    let to_i32 = |count: usize| i32::try_from(count).unwrap_or(i32::MAX);
    let min_ready = timing.seconds(owner.min_ready_seconds.into());
    let ready_for = |pod: &Pod| observed.ready_for.get(&pod.metadata.uid).copied();
    let waits: Vec<Option<Duration>> =
        active.iter().map(|pod| until_available(pod, ready_for(pod), min_ready, now)).collect();
    let labels = &owner.template.metadata.labels;
    let fully_labeled = |pod: &&&Pod| labels.iter().all(|(key, value)| pod.metadata.labels.get(key) == Some(value));
    let terminating =
        owned.iter().filter(|pod| pod.metadata.deletion_timestamp.is_some() && !is_pod_terminal(pod)).count();
    let counts = Counts {
        replicas: to_i32(active.len()),
        fully_labeled: to_i32(active.iter().filter(fully_labeled).count()),
        ready: to_i32(active.iter().filter(|pod| is_pod_ready(pod)).count()),
        available: to_i32(waits.iter().filter(|wait| **wait == Some(Duration::ZERO)).count()),
        terminating: (owner.reference.kind == "ReplicaSet").then_some(to_i32(terminating)),
    };
    (counts, waits.into_iter().flatten().filter(|wait| !wait.is_zero()).min())
}

/// Returns the `ReplicaFailure` for the status. As in Kubernetes, the first failure is kept until a reconciliation
/// succeeds.
fn failure(observed: &Observed, active: usize, desired: usize, now: Timestamp) -> Option<Failure> {
    let message = observed.failure.clone()?;
    if active == desired {
        return None;
    }
    let reason = if active < desired { "FailedCreate" } else { "FailedDelete" };
    let new = Failure { reason: reason.to_owned(), message, since: Time::from_timestamp(now) };
    Some(observed.owner.failure.clone().unwrap_or(new))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::replicas::Replicated;
    use squall_api::Object;
    use squall_api::apps::v1::ReplicaSet;
    use squall_api::core::v1::PodCondition;
    use squall_server::Timing;

    fn set(replicas: i32, min_ready_seconds: i32) -> ReplicaSet {
        let mut set = ReplicaSet::default();
        set.metadata.name = "kubia".to_owned();
        set.metadata.uid = "rs".to_owned();
        set.spec.replicas = Some(replicas);
        set.spec.min_ready_seconds = min_ready_seconds;
        set.spec.selector.get_or_insert_default().match_labels.insert("app".to_owned(), "kubia".to_owned());
        set.spec.template.metadata.labels.insert("app".to_owned(), "kubia".to_owned());
        set
    }

    fn pod(name: &str, ready_since: Option<i64>) -> Arc<Pod> {
        let mut pod = Pod::default();
        pod.metadata.name = name.to_owned();
        pod.metadata.labels.insert("app".to_owned(), "kubia".to_owned());
        pod.metadata.owner_references.push(squall_api::meta::controller_reference(&set(0, 0)));
        pod.status.conditions.extend(ready_since.map(|seconds| PodCondition {
            r#type: "Ready".to_owned(),
            status: "True".to_owned(),
            last_transition_time: Time { seconds, nanos: 0 },
            ..PodCondition::default()
        }));
        Arc::new(pod)
    }

    fn planned(set: &ReplicaSet, pods: Vec<Arc<Pod>>, failure: Option<&str>, now: i64) -> Plan {
        let changed = set.clone();
        let observed = Observed {
            owner: set.owner().unwrap(),
            pods,
            ready_for: Default::default(),
            sibling_pods_per_node: Default::default(),
            failure: failure.map(str::to_owned),
            with_status: Box::new(move |counts, failure| Object::from(changed.with_status(counts, failure))),
        };
        plan(&observed, &Timing::KUBERNETES, Timestamp::from_second(now).unwrap())
    }

    #[test]
    fn missing_pods_are_created_and_surplus_pods_deleted() {
        let created = planned(&set(3, 0), vec![pod("a", Some(1))], None, 10);
        assert!(matches!(created.actions.last(), Some(Action::SlowStart(pods)) if pods.len() == 2));
        let deleted = planned(&set(1, 0), vec![pod("ready", Some(1)), pod("unready", None)], None, 10);
        let first_deletion = deleted.actions.iter().find_map(|action| match action {
            Action::Concurrent(deletions) => deletions.first(),
            _ => None,
        });
        let Some(Action::WithEvent { action, done, .. }) = first_deletion else { unreachable!("{deleted:?}") };
        assert!(matches!(action.as_ref(), Action::Delete { name, .. } if name == "unready"));
        assert_eq!(done.message, "Deleted pod: unready");
    }

    #[test]
    fn pod_is_available_after_min_ready_seconds() {
        let early = planned(&set(1, 10), vec![pod("a", Some(5))], None, 10);
        assert_eq!(early.requeue_after, Some(Duration::from_secs(5)));
        let status = |plan: &Plan| match plan.actions.first() {
            Some(Action::UpdateStatus(object)) => ReplicaSet::try_from((**object).clone()).unwrap().status,
            other => panic!("{other:?}"),
        };
        assert_eq!((status(&early).ready_replicas, status(&early).available_replicas), (1, 0));
        let late = planned(&set(1, 10), vec![pod("a", Some(5))], None, 15);
        assert_eq!((status(&late).available_replicas, late.requeue_after), (1, None));
    }

    #[test]
    fn replica_failure_is_reported_until_success() {
        let failed = planned(&set(1, 0), vec![], Some("no quota"), 10);
        let Some(Action::UpdateStatus(object)) = failed.actions.first() else { panic!("{failed:?}") };
        let set = ReplicaSet::try_from((**object).clone()).unwrap();
        assert_eq!(set.status.conditions[0].reason, "FailedCreate");
        let recovered = planned(&set, vec![pod("a", Some(1))], None, 11);
        let Some(Action::UpdateStatus(object)) = recovered.actions.first() else { panic!("{recovered:?}") };
        assert!(ReplicaSet::try_from((**object).clone()).unwrap().status.conditions.is_empty());
    }
}
