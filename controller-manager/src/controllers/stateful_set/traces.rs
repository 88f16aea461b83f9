//! Golden traces of the order in which a StatefulSet's pods are created (`+0`) and deleted (`-0`). The number is the
//! pod's ordinal.

use std::time::Duration;

use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::metav1::v1::Time;
use squall_collections::Order;

use super::simulation::Simulation;
use crate::runtime::Action;

/// Returns a predicate that matches pods with this image.
fn has_image(image: &str) -> impl Fn(&Pod) -> bool {
    move |pod| pod.spec.containers[0].image == image
}

fn all(_: &Pod) -> bool {
    true
}

/// Returns a simulation whose pods are all running.
fn running(replicas: i32, change: impl Fn(&mut Simulation)) -> Simulation {
    let mut sim = Simulation::new(replicas);
    change(&mut sim);
    sim.settle(all);
    sim
}

fn parallel(sim: &mut Simulation) {
    "Parallel".clone_into(&mut sim.set.spec.pod_management_policy);
}

fn images(sim: &Simulation) -> String {
    let mut pods: Vec<&Pod> = sim.pods.iter().collect();
    pods.order_by_key(|pod| &pod.metadata.name);
    pods.iter().map(|pod| pod.spec.containers[0].image.as_str()).collect::<Vec<_>>().join(" ")
}

#[test]
fn pods_are_created_updated_and_removed_in_order() {
    for (change, create, roll, shrink) in [
        ((|_| {}) as fn(&mut Simulation), "+0 +1 +2", "-2 +2 -1 +1 -0 +0", "-2 -1"),
        (parallel, "+0 +1 +2", "-2 +2 -1 +1 -0 +0", "-2 -1"),
        (|sim| sim.set_partition(1), "+0 +1 +2", "-2 +2 -1 +1", "-2 -1"),
        (|sim| sim.set_partition(9), "+0 +1 +2", "", "-2 -1"),
        (|sim| sim.set.spec.ordinals.get_or_insert_default().start = 5, "+5 +6 +7", "-7 +7 -6 +6 -5 +5", "-7 -6"),
        (
            |sim| {
                "OnDelete".clone_into(&mut sim.set.spec.update_strategy.r#type);
                sim.set.spec.update_strategy.rolling_update = None;
            },
            "+0 +1 +2",
            "",
            "-2 -1",
        ),
    ] {
        let mut sim = Simulation::new(3);
        change(&mut sim);
        assert_eq!(sim.settle(all), create);
        sim.set_image("v2");
        assert_eq!(sim.settle(all), roll);
        sim.set.spec.replicas = Some(1);
        assert_eq!(sim.settle(all), shrink);
    }
}

#[test]
fn pod_waits_for_lower_ordinals_unless_parallel() {
    let no_first = |pod: &Pod| pod.metadata.name != "db-0";
    assert_eq!(Simulation::new(3).settle(no_first), "+0");
    let mut sim = Simulation::new(3);
    parallel(&mut sim);
    assert!(sim.step() && sim.pods.len() == 3, "all at once");
}

#[test]
fn status_reports_revisions_and_their_pod_counts() {
    let mut sim = running(3, |sim| sim.set_partition(2));
    let first = sim.set.status.current_revision.clone();
    assert_eq!((first.as_str(), sim.revisions.len()), (sim.revisions[0].metadata.name.as_str(), 1));
    sim.set_image("v2");
    sim.settle(all);
    let status = &sim.set.status;
    assert_eq!((&status.current_revision, &status.update_revision), (&first, &sim.revisions[1].metadata.name));
    assert_eq!((status.replicas, status.ready_replicas, status.available_replicas), (3, 3, 3));
    assert_eq!((status.current_replicas, status.updated_replicas), (2, 1));
    assert_eq!((status.observed_generation, status.collision_count), (2, Some(0)));
    assert_eq!(images(&sim), "v1 v1 v2");
    sim.set_partition(0);
    sim.settle(all);
    let status = &sim.set.status;
    assert_eq!(status.current_revision, status.update_revision);
    assert_eq!((status.current_replicas, status.updated_replicas), (3, 3));
}

/// Kubernetes issues 78853 and 75498: a pod below the partition that was lost during an update got the new template.
#[test]
fn lost_pod_below_partition_keeps_current_revision() {
    let mut sim = running(3, |sim| sim.set_partition(2));
    sim.set_image("v2");
    sim.settle(all);
    sim.pods.clear();
    assert_eq!(sim.settle(all), "+0 +1 +2");
    assert_eq!(images(&sim), "v1 v1 v2");
}

/// Kubernetes issue 67250: to recover from a broken update, the user must delete the broken pod.
#[test]
fn broken_update_blocks_until_pod_is_deleted() {
    let mut sim = running(3, |_| {});
    sim.set_image("broken");
    assert_eq!(sim.settle(has_image("v1")), "-2 +2");
    sim.set_image("v1");
    assert_eq!(sim.settle(has_image("v1")), "");
    sim.pods.retain(|pod| pod.metadata.name != "db-2");
    assert_eq!(sim.settle(has_image("v1")), "+2");
    assert_eq!((images(&sim), sim.revisions.len()), ("v1 v1 v1".to_owned(), 2));

    let mut sim = running(3, parallel);
    sim.set_image("broken");
    assert_eq!(sim.settle(has_image("v1")), "-2 +2");
    sim.set_image("v1");
    assert_eq!(sim.settle(has_image("v1")), "-2 +2");
}

#[test]
fn terminal_pod_is_replaced() {
    for phase in ["Failed", "Succeeded"] {
        let mut sim = running(3, |_| {});
        phase.clone_into(&mut sim.pods[1].status.phase);
        sim.events.clear();
        assert_eq!(sim.settle(all), "-1 +1");
        let expected = [
            "SuccessfulDelete: Delete Pod db-1 in StatefulSet db successful",
            "SuccessfulCreate: Create Pod db-1 in StatefulSet db successful",
        ];
        assert_eq!(sim.events, expected);
    }
}

#[test]
fn next_pod_waits_for_min_ready_seconds() {
    let mut sim = Simulation::new(2);
    sim.set.spec.min_ready_seconds = 10;
    assert_eq!(sim.settle(all), "+0");
    let status = &sim.set.status;
    assert_eq!((status.ready_replicas, status.available_replicas), (1, 0));
    assert!(sim.plan().requeue_after.is_some_and(|wait| wait < Duration::from_secs(10)));
    sim.seconds += 10;
    assert_eq!(sim.settle(all), "+1");
}

fn with_claims(sim: &mut Simulation) {
    let mut claim = PersistentVolumeClaim::default();
    claim.metadata.name = "data".to_owned();
    sim.set.spec.volume_claim_templates.push(claim);
    let policy = sim.set.spec.persistent_volume_claim_retention_policy.get_or_insert_default();
    policy.when_scaled = "Delete".to_owned();
    policy.when_deleted = "Delete".to_owned();
}

/// Returns the kinds of a claim's owners.
fn owners(sim: &Simulation, claim: &str) -> Vec<String> {
    sim.claims[claim].metadata.owner_references.iter().map(|owner| owner.kind.clone()).collect()
}

#[test]
fn claim_is_created_before_pod_and_owned_per_retention_policy() {
    let mut sim = running(2, with_claims);
    let expected = [
        "SuccessfulCreate: Create Claim data-db-0 Pod db-0 in StatefulSet db success",
        "SuccessfulCreate: Create Pod db-0 in StatefulSet db successful",
    ];
    assert_eq!(sim.events[..2], expected);
    assert_eq!(owners(&sim, "data-db-1"), ["StatefulSet"]);
    sim.set.spec.replicas = Some(1);
    assert_eq!(sim.settle(all), "-1");
    assert_eq!(
        (owners(&sim, "data-db-0"), owners(&sim, "data-db-1")),
        (vec!["StatefulSet".into()], vec!["Pod".into()])
    );
    // The garbage collector has not deleted the old claim yet. The new pod must wait, because it would lose that claim.
    sim.set.spec.replicas = Some(2);
    assert_eq!(sim.settle(all), "");
    sim.claims.remove("data-db-1");
    assert_eq!(sim.settle(all), "+1");
    // A lost claim is recreated for a pending pod.
    sim.pods[0].status.phase = "Pending".to_owned();
    sim.claims.remove("data-db-0");
    sim.step();
    assert!(sim.claims.contains_key("data-db-0"));
}

#[test]
fn terminating_claim_blocks_pod_creation() {
    let mut sim = running(1, with_claims);
    sim.pods.clear();
    let claim = sim.claims.get_mut("data-db-0").unwrap();
    claim.metadata.deletion_timestamp = Some(Time { seconds: 1, nanos: 0 });
    sim.events.clear();
    sim.step();
    let expected = "FailedCreate: Create Pod db-0 in StatefulSet db failed error: pvc data-db-0 is being deleted";
    assert_eq!((sim.events.as_slice(), sim.pods.len()), (&[expected.to_owned()][..], 0));
}

#[test]
fn pods_are_adopted_by_name_and_released_by_label() {
    let mut sim = running(2, |_| {});
    sim.pods[0].metadata.owner_references.clear();
    sim.pods[1].metadata.labels.remove("app");
    let mut unrelated = sim.pods[0].clone();
    unrelated.metadata.name = "other-0".to_owned();
    sim.pods.push(unrelated);
    let owners = |action: &Action| match action {
        Action::SetOwners { object, owners } => (object.meta().name.clone(), owners.len()),
        other => unreachable!("{other:?}"),
    };
    let settled: Vec<(String, usize)> = sim.plan().actions.iter().map(owners).collect();
    assert_eq!(settled, [("db-0".to_owned(), 1), ("db-1".to_owned(), 0)]);
}

#[test]
fn unused_revisions_are_pruned_to_history_limit() {
    let mut sim = running(1, |sim| sim.set.spec.revision_history_limit = Some(2));
    for image in ["v2", "v3", "v4", "v5"] {
        sim.set_image(image);
        sim.settle(all);
    }
    let numbers: Vec<i64> = sim.revisions.iter().map(|revision| revision.revision).collect();
    assert_eq!(numbers, [3, 4, 5]);
}

#[test]
fn large_set_has_cooldown_between_reconciliations() {
    for (replicas, millis) in [(3, 0), (250, 4)] {
        let sim = running(replicas, parallel);
        assert_eq!(sim.plan().cooldown, Duration::from_millis(millis));
    }
}

#[test]
fn terminating_set_creates_nothing() {
    let mut sim = running(2, |_| {});
    sim.set.metadata.deletion_timestamp = Some(Time { seconds: 1, nanos: 0 });
    sim.set_image("v2");
    sim.pods.pop();
    assert_eq!(sim.settle(all), "");
    assert_eq!((sim.set.status.replicas, sim.revisions.len()), (1, 1));
}
