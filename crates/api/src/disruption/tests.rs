//! Tests for `PodDisruptionBudget` counts and evictions.

use super::*;
use serde_json::{Value, json};

const NOW: Timestamp = Timestamp::UNIX_EPOCH;

fn pod(name: &str, is_ready: bool) -> Pod {
    let conditions = json!([{"type": "Ready", "status": if is_ready { "True" } else { "False" }}]);
    let json = json!({"metadata": {"name": name}, "status": {"phase": "Running", "conditions": conditions}});
    serde_json::from_value(json).unwrap()
}

fn pods(ready: usize, unready: usize) -> Vec<Pod> {
    (0..ready + unready).map(|number| pod(&number.to_string(), number < ready)).collect()
}

fn budget_of(spec: Value) -> PodDisruptionBudget {
    serde_json::from_value(json!({"metadata": {"name": "b", "generation": 1}, "spec": spec})).unwrap()
}

#[test]
fn budget_counts_match_kubernetes() {
    // Columns: spec, ready pods, unready pods, desired replicas, and the resulting (expected, desired, allowed).
    for (spec, ready, unready, replicas, expected) in [
        (json!({"minAvailable": 2}), 3, 1, 9, (4, 2, 1)),
        (json!({"minAvailable": 0}), 1, 0, 0, (1, 0, 1)),
        (json!({"minAvailable": "50%"}), 3, 1, 4, (4, 2, 1)),
        (json!({"minAvailable": "51%"}), 3, 1, 4, (4, 3, 0)),
        (json!({"maxUnavailable": 1}), 3, 1, 4, (4, 3, 0)),
        (json!({"maxUnavailable": 2}), 3, 1, 4, (4, 2, 1)),
        (json!({"maxUnavailable": "100%"}), 3, 1, 4, (4, 0, 3)),
        (json!({"maxUnavailable": 9}), 3, 0, 3, (3, 0, 3)),
        // A single unready replica allows no disruption.
        (json!({"maxUnavailable": 1}), 0, 1, 1, (1, 0, 0)),
        // If the pods have no controller, the expected count is 0.
        (json!({"maxUnavailable": 1}), 3, 0, 0, (0, 0, 0)),
        (json!({"minAvailable": "10%"}), 3, 0, 0, (0, 0, 0)),
        // Without `minAvailable` or `maxUnavailable`, no disruption is allowed.
        (json!({}), 3, 0, 3, (0, 0, 0)),
        (json!({"minAvailable": 0}), 0, 0, 0, (0, 0, 0)),
    ] {
        let found = budget(&budget_of(spec.clone()), pods(ready, unready).iter(), replicas, NOW);
        assert_eq!((found.expected, found.desired, found.allowed()), expected, "{spec} {ready} {unready} {replicas}");
    }
}

#[test]
fn terminating_pod_is_expected_but_not_healthy() {
    let mut all = pods(3, 0);
    all[0].metadata.deletion_timestamp = Some(Time { seconds: 1, nanos: 0 });
    let found = budget(&budget_of(json!({"minAvailable": 2})), all.iter(), 0, NOW);
    assert_eq!((found.expected, found.healthy, found.allowed()), (3, 2, 0));
}

#[test]
fn disrupted_pod_is_unhealthy_for_two_minutes() {
    let mut before = budget_of(json!({"minAvailable": 1}));
    let time = Time { seconds: 1_000, nanos: 0 };
    before.status.disrupted_pods.extend([("0".to_owned(), time), ("gone".to_owned(), time)]);
    let at = |second| {
        let now = Timestamp::from_second(second).unwrap();
        let found = budget(&before, pods(2, 0).iter(), 2, now);
        (found.healthy, found.allowed(), found.disrupted.len(), found.recount_after(now).map(|left| left.as_secs()))
    };
    assert_eq!(at(1_119), (1, 0, 1, Some(1)));
    assert_eq!(at(1_120), (2, 1, 0, None));
}

#[test]
fn expected_scale_sums_controller_scales() {
    let owned = |name: &str, owner: Option<&str>| {
        let mut pod = pod(name, true);
        pod.metadata.owner_references.extend(owner.map(|owner| OwnerReference {
            uid: owner.to_owned(),
            controller: Some(true),
            ..OwnerReference::default()
        }));
        pod
    };
    // Two ReplicaSets of one Deployment, a StatefulSet, a deleted controller and a Job.
    let find = |_: &str, owner: &OwnerReference| match owner.uid.as_str() {
        "old" | "new" => Ok(Some(Scale { uid: "deployment".to_owned(), replicas: 5 })),
        "set" => Ok(Some(Scale { uid: "set".to_owned(), replicas: 2 })),
        "job" => Err("jobs.batch does not implement the scale subresource".to_owned()),
        _ => Ok(None),
    };
    let ok = |pods, has_unmanaged| Ok(ExpectedScale { pods, has_unmanaged });
    for (owners, expected) in [
        (&[][..], ok(0, false)),
        (&[Some("old"), Some("new"), Some("new")], ok(5, false)),
        (&[Some("old"), Some("set"), Some("set")], ok(7, false)),
        (&[None, Some("set")], ok(2, true)),
        (&[Some("set"), Some("lost")], Err("found no controllers for pod \"1\"".to_owned())),
        (&[Some("job")], Err("jobs.batch does not implement the scale subresource".to_owned())),
    ] {
        let pods: Vec<Pod> =
            owners.iter().enumerate().map(|(number, owner)| owned(&number.to_string(), *owner)).collect();
        assert_eq!(expected_scale(pods.iter(), find), expected, "{owners:?}");
    }
}

#[test]
fn eviction_is_checked_against_budget_status() {
    let status = |allowed: i32, healthy: i32, desired: i32| json!({"observedGeneration": 1, "disruptionsAllowed": allowed, "currentHealthy": healthy, "desiredHealthy": desired});
    let with = |mut status: Value, more: Value| {
        status.as_object_mut().unwrap().extend(more.as_object().cloned().unwrap());
        status
    };
    let condition = |reason: &str, message: &str| json!({"conditions": [{"type": DISRUPTION_ALLOWED, "status": "False", "reason": reason, "message": message}]});
    let always = json!({"unhealthyPodEvictionPolicy": "AlwaysAllow"});
    // The result is the remaining disruptions, `None` if the budget is not consumed, or the cause of the rejection.
    for (spec, status, is_ready, expected) in [
        (json!({}), status(2, 3, 1), true, Ok(Some(1))),
        (json!({}), status(1, 3, 2), true, Ok(Some(0))),
        (json!({}), status(0, 2, 2), true, Err("needs 2 healthy pods and has 2 currently")),
        (json!({}), status(0, 2, 2), false, Ok(None)),
        (json!({}), status(0, 1, 2), false, Err("needs 2 healthy pods and has 1 currently")),
        (json!({}), status(0, 0, 0), false, Err("needs 0 healthy pods and has 0 currently")),
        (always, status(0, 1, 2), false, Ok(None)),
        (json!({}), with(status(2, 3, 1), json!({"observedGeneration": 0})), true, Err("still being processed")),
        (
            json!({}),
            with(status(0, 3, 1), condition(SYNC_FAILED, "no scale")),
            true,
            Err("because it failed sync: no scale"),
        ),
        (json!({}), with(status(0, 3, 1), condition("Paused", "by me")), true, Err("currently (Paused): by me")),
        (json!({}), status(0, 3, 1), true, Err("does not allow evicting pods currently")),
    ] {
        let mut budget = budget_of(spec.clone());
        budget.status = serde_json::from_value(status.clone()).unwrap();
        let found = evict(&budget, &pod("a", is_ready), NOW);
        match (found, expected) {
            (Ok(Some(charged)), Ok(Some(left))) => {
                assert_eq!(charged.disruptions_allowed, left, "{status}");
                assert!(charged.disrupted_pods.contains_key("a"));
                assert_eq!(
                    charged.conditions.len(),
                    usize::from(left == 0),
                    "the last allowed eviction changes the condition"
                );
            }
            (Ok(None), Ok(None)) => {}
            (Err(error), Err(cause)) => {
                let causes = &error.status.details.as_ref().unwrap().causes;
                assert!(causes[0].message.contains(cause), "{status}: {causes:?}");
                assert_eq!(error.status.code, 429);
            }
            (found, expected) => unreachable!("{spec} {status} {is_ready}: {found:?} instead of {expected:?}"),
        }
    }
}

#[test]
fn failed_sync_allows_no_disruptions_and_sets_condition() {
    let mut before = budget_of(json!({"maxUnavailable": 1}));
    before.status.disruptions_allowed = 3;
    let status = failed(&before, "found no controllers for pod \"a\"".to_owned(), NOW);
    assert_eq!((status.disruptions_allowed, status.observed_generation), (0, 0), "observedGeneration is unchanged");
    assert_eq!((status.conditions[0].reason.as_str(), status.conditions[0].status.as_str()), (SYNC_FAILED, "False"));
}
