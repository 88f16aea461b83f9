//! Golden traces of the order in which a StatefulSet's pods are created and deleted.

use std::time::Duration;

use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::metav1::v1::Time;

use super::world::World;
use crate::runtime::Action;

/// Returns a predicate that matches pods with this image.
fn has(image: &str) -> impl Fn(&Pod) -> bool {
    move |pod| pod.spec.containers[0].image == image
}

fn all(_: &Pod) -> bool {
    true
}

/// Returns a simulation whose pods are all running.
fn running(replicas: i32, change: impl Fn(&mut World)) -> World {
    let mut world = World::new(replicas);
    change(&mut world);
    world.settle(all);
    world
}

fn parallel(world: &mut World) {
    "Parallel".clone_into(&mut world.set.spec.pod_management_policy);
}

fn images(world: &World) -> String {
    let mut pods: Vec<&Pod> = world.pods.iter().collect();
    pods.sort_by_key(|pod| &pod.metadata.name);
    pods.iter().map(|pod| pod.spec.containers[0].image.as_str()).collect::<Vec<_>>().join(" ")
}

#[test]
fn pods_begin_roll_and_end_in_order() {
    for (change, begin, roll, shrink) in [
        ((|_| {}) as fn(&mut World), "+0 +1 +2", "-2 +2 -1 +1 -0 +0", "-2 -1"),
        (parallel, "+0 +1 +2", "-2 +2 -1 +1 -0 +0", "-2 -1"),
        (|world| world.set_partition(1), "+0 +1 +2", "-2 +2 -1 +1", "-2 -1"),
        (|world| world.set_partition(9), "+0 +1 +2", "", "-2 -1"),
        (|world| world.set.spec.ordinals.get_or_insert_default().start = 5, "+5 +6 +7", "-7 +7 -6 +6 -5 +5", "-7 -6"),
        (
            |world| {
                "OnDelete".clone_into(&mut world.set.spec.update_strategy.r#type);
                world.set.spec.update_strategy.rolling_update = None;
            },
            "+0 +1 +2",
            "",
            "-2 -1",
        ),
    ] {
        let mut world = World::new(3);
        change(&mut world);
        assert_eq!(world.settle(all), begin);
        world.set_image("v2");
        assert_eq!(world.settle(all), roll);
        world.set.spec.replicas = Some(1);
        assert_eq!(world.settle(all), shrink);
    }
}

#[test]
fn a_pod_waits_for_those_before_it_unless_they_are_parallel() {
    let no_first = |pod: &Pod| pod.metadata.name != "db-0";
    assert_eq!(World::new(3).settle(no_first), "+0");
    let mut world = World::new(3);
    parallel(&mut world);
    assert!(world.step() && world.pods.len() == 3, "all at once");
}

#[test]
fn the_status_names_the_revisions_and_counts_their_pods() {
    let mut world = running(3, |world| world.set_partition(2));
    let first = world.set.status.current_revision.clone();
    assert_eq!((first.as_str(), world.revisions.len()), (world.revisions[0].metadata.name.as_str(), 1));
    world.set_image("v2");
    world.settle(all);
    let status = &world.set.status;
    assert_eq!((&status.current_revision, &status.update_revision), (&first, &world.revisions[1].metadata.name));
    assert_eq!((status.replicas, status.ready_replicas, status.available_replicas), (3, 3, 3));
    assert_eq!((status.current_replicas, status.updated_replicas), (2, 1));
    assert_eq!((status.observed_generation, status.collision_count), (2, Some(0)));
    assert_eq!(images(&world), "v1 v1 v2");
    world.set_partition(0);
    world.settle(all);
    let status = &world.set.status;
    assert_eq!(status.current_revision, status.update_revision);
    assert_eq!((status.current_replicas, status.updated_replicas), (3, 3));
}

/// Kubernetes issues 78853 and 75498: a pod below the partition that was lost during an update got the new template.
#[test]
fn a_lost_pod_comes_back_as_it_was_below_the_partition() {
    let mut world = running(3, |world| world.set_partition(2));
    world.set_image("v2");
    world.settle(all);
    world.pods.clear();
    assert_eq!(world.settle(all), "+0 +1 +2");
    assert_eq!(images(&world), "v1 v1 v2");
}

/// Kubernetes issue 67250: to recover from a broken update, the user must delete the broken pod.
#[test]
fn a_broken_update_stands_still_until_its_pod_is_deleted() {
    let mut world = running(3, |_| {});
    world.set_image("broken");
    assert_eq!(world.settle(has("v1")), "-2 +2");
    world.set_image("v1");
    assert_eq!(world.settle(has("v1")), "");
    world.pods.retain(|pod| pod.metadata.name != "db-2");
    assert_eq!(world.settle(has("v1")), "+2");
    assert_eq!((images(&world), world.revisions.len()), ("v1 v1 v1".to_owned(), 2));

    let mut world = running(3, parallel);
    world.set_image("broken");
    assert_eq!(world.settle(has("v1")), "-2 +2");
    world.set_image("v1");
    assert_eq!(world.settle(has("v1")), "-2 +2");
}

#[test]
fn a_pod_that_ended_is_replaced() {
    for phase in ["Failed", "Succeeded"] {
        let mut world = running(3, |_| {});
        phase.clone_into(&mut world.pods[1].status.phase);
        world.events.clear();
        assert_eq!(world.settle(all), "-1 +1");
        let expected = [
            "SuccessfulDelete: Delete Pod db-1 in StatefulSet db successful",
            "SuccessfulCreate: Create Pod db-1 in StatefulSet db successful",
        ];
        assert_eq!(world.events, expected);
    }
}

#[test]
fn a_pod_counts_after_it_was_ready_for_long_enough() {
    let mut world = World::new(2);
    world.set.spec.min_ready_seconds = 10;
    assert_eq!(world.settle(all), "+0");
    let status = &world.set.status;
    assert_eq!((status.ready_replicas, status.available_replicas), (1, 0));
    assert!(world.plan().wake_after.is_some_and(|wait| wait < Duration::from_secs(10)));
    world.seconds += 10;
    assert_eq!(world.settle(all), "+1");
}

fn with_claims(world: &mut World) {
    let mut claim = PersistentVolumeClaim::default();
    claim.metadata.name = "data".to_owned();
    world.set.spec.volume_claim_templates.push(claim);
    let policy = world.set.spec.persistent_volume_claim_retention_policy.get_or_insert_default();
    policy.when_scaled = "Delete".to_owned();
    policy.when_deleted = "Delete".to_owned();
}

/// Returns the kinds of a claim's owners.
fn owners(world: &World, claim: &str) -> Vec<String> {
    world.claims[claim].metadata.owner_references.iter().map(|owner| owner.kind.clone()).collect()
}

#[test]
fn a_pod_has_its_claim_first_and_the_claim_goes_with_its_owner() {
    let mut world = running(2, with_claims);
    let expected = [
        "SuccessfulCreate: Create Claim data-db-0 Pod db-0 in StatefulSet db success",
        "SuccessfulCreate: Create Pod db-0 in StatefulSet db successful",
    ];
    assert_eq!(world.events[..2], expected);
    assert_eq!(owners(&world, "data-db-1"), ["StatefulSet"]);
    world.set.spec.replicas = Some(1);
    assert_eq!(world.settle(all), "-1");
    assert_eq!(
        (owners(&world, "data-db-0"), owners(&world, "data-db-1")),
        (vec!["StatefulSet".into()], vec!["Pod".into()])
    );
    // The garbage collector has not deleted the claim yet, so a new pod would lose it.
    world.set.spec.replicas = Some(2);
    assert_eq!(world.settle(all), "");
    world.claims.remove("data-db-1");
    assert_eq!(world.settle(all), "+1");
    // A lost claim is recreated for a pending pod.
    world.pods[0].status.phase = "Pending".to_owned();
    world.claims.remove("data-db-0");
    world.step();
    assert!(world.claims.contains_key("data-db-0"));
}

#[test]
fn a_claim_that_is_being_deleted_holds_its_pod_up() {
    let mut world = running(1, with_claims);
    world.pods.clear();
    let claim = world.claims.get_mut("data-db-0").unwrap();
    claim.metadata.deletion_timestamp = Some(Time { seconds: 1, nanos: 0 });
    world.events.clear();
    world.step();
    let expected = "FailedCreate: Create Pod db-0 in StatefulSet db failed error: pvc data-db-0 is being deleted";
    assert_eq!((world.events.as_slice(), world.pods.len()), (&[expected.to_owned()][..], 0));
}

#[test]
fn pods_are_adopted_by_name_and_released_by_label() {
    let mut world = running(2, |_| {});
    world.pods[0].metadata.owner_references.clear();
    world.pods[1].metadata.labels.remove("app");
    let mut stranger = world.pods[0].clone();
    stranger.metadata.name = "other-0".to_owned();
    world.pods.push(stranger);
    let owners = |action: &Action| match action {
        Action::SetOwners { object, owners } => (object.meta().name.clone(), owners.len()),
        other => unreachable!("{other:?}"),
    };
    let settled: Vec<(String, usize)> = world.plan().actions.iter().map(owners).collect();
    assert_eq!(settled, [("db-0".to_owned(), 1), ("db-1".to_owned(), 0)]);
}

#[test]
fn only_so_many_revisions_are_kept_that_no_pod_needs() {
    let mut world = running(1, |world| world.set.spec.revision_history_limit = Some(2));
    for image in ["v2", "v3", "v4", "v5"] {
        world.set_image(image);
        world.settle(all);
    }
    let numbers: Vec<i64> = world.revisions.iter().map(|revision| revision.revision).collect();
    assert_eq!(numbers, [3, 4, 5]);
}

#[test]
fn a_large_set_rests_after_each_look_at_its_pods() {
    for (replicas, millis) in [(3, 0), (250, 4)] {
        let world = running(replicas, parallel);
        assert_eq!(world.plan().rest, Duration::from_millis(millis));
    }
}

#[test]
fn a_set_that_is_being_deleted_makes_nothing() {
    let mut world = running(2, |_| {});
    world.set.metadata.deletion_timestamp = Some(Time { seconds: 1, nanos: 0 });
    world.set_image("v2");
    world.pods.pop();
    assert_eq!(world.settle(all), "");
    assert_eq!((world.set.status.replicas, world.revisions.len()), (1, 1));
}
