//! Golden traces: the claims and volumes after each write of the binder.

use serde_json::json;

use super::class::Class;
use super::words::SELECTED_NODE;
use super::world::World;

fn class(name: &str, provisioner: &str, is_delayed: bool) -> Class {
    let (name, provisioner) = (name.to_owned(), provisioner.to_owned());
    Class { name, provisioner, is_delayed, reclaim_policy: "Delete".to_owned(), ..Class::default() }
}

fn world() -> World {
    World::new(vec![
        class("fast", "ebs.csi.aws.com", false),
        class("standard", "rancher.io/local-path", true),
        class("manual", "kubernetes.io/no-provisioner", false),
    ])
}

fn trace(mut world: World) -> (Vec<String>, Vec<&'static str>) {
    world.run(usize::MAX);
    (world.trace, world.events)
}

#[test]
fn the_volume_is_written_before_the_claim() {
    let (trace, events) = trace(world().claim("c", json!({})).volume("v", json!({})));
    assert_eq!(
        trace,
        [
            "c=Pending v=Available",
            "c=Pending v=Available:c",
            "c=Pending v=Bound:c",
            "c=Pending:v v=Bound:c",
            "c=Bound:v v=Bound:c"
        ]
    );
    assert_eq!(events, ["FailedBinding"], "recorded before the volume became available");
}

#[test]
fn a_volume_is_made_for_a_claim_and_goes_with_it() {
    let mut world = world().claim("c", json!({"storageClassName": "fast"}));
    world.run(usize::MAX);
    assert_eq!(
        world.trace,
        [
            "c=Pending",
            "c=Pending pvc-c=Pending:c",
            "c=Pending pvc-c=Bound:c",
            "c=Pending:pvc-c pvc-c=Bound:c",
            "c=Bound:pvc-c pvc-c=Bound:c"
        ]
    );
    assert_eq!(world.events, ["ExternalProvisioning", "ProvisioningSucceeded"]);
    world.claims.clear();
    world.trace.clear();
    world.run(usize::MAX);
    assert_eq!(world.trace, ["pvc-c=Released:c", ""]);
}

#[test]
fn a_claim_that_waits_for_its_first_pod_says_so() {
    let mut world = world().claim("c", json!({"storageClassName": "standard"}));
    for name in ["a", "b"] {
        let json = json!({"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}}});
        world.nodes.push(std::sync::Arc::new(serde_json::from_value(json).unwrap()));
    }
    world.run(usize::MAX);
    assert_eq!((world.state().as_str(), world.events.as_slice()), ("c=Pending", &["WaitForFirstConsumer"][..]));
    select(&mut world, "b");
    world.run(usize::MAX);
    assert_eq!(world.state(), "c=Bound:pvc-c pvc-c=Bound:c");
    let reached = world.nodes.iter().map(|node| world.volumes["pvc-c"].is_reached_from(node));
    assert_eq!(reached.collect::<Vec<bool>>(), [false, true]);
}

fn select(world: &mut World, node: &str) {
    let annotations = &mut world.claims.get_mut("c").unwrap().metadata.annotations;
    annotations.insert(SELECTED_NODE.to_owned(), node.to_owned());
}

/// Kubernetes issue 100485: the selected node was deleted soon after scheduling, and no other node was ever tried.
#[test]
fn a_node_that_is_gone_is_no_longer_selected() {
    let mut world = world().claim("c", json!({"storageClassName": "standard"}));
    select(&mut world, "gone");
    world.run(2);
    assert!(!world.claims["c"].metadata.annotations.contains_key(SELECTED_NODE));
    world.run(usize::MAX);
    assert_eq!((world.state().as_str(), world.events.last()), ("c=Pending", Some(&"WaitForFirstConsumer")));
}

#[test]
fn a_claim_without_a_volume_says_why() {
    for (spec, reason) in [
        (json!({}), "FailedBinding"),
        (json!({"storageClassName": "none"}), "ProvisioningFailed"),
        (json!({"storageClassName": "manual"}), "ProvisioningFailed"),
        (json!({"volumeName": "small", "resources": {"requests": {"storage": "2Gi"}}}), "VolumeMismatch"),
        (json!({"volumeName": "taken"}), "FailedBinding"),
    ] {
        let taken = json!({"claimRef": {"namespace": "n", "name": "other"}});
        let small = json!({"storageClassName": "x"});
        let world = world().claim("c", spec.clone()).volume("small", small).volume("taken", taken);
        assert_eq!(trace(world).1.first(), Some(&reason), "{spec}");
    }
}

#[test]
fn a_volume_is_reclaimed_by_its_policy() {
    for (spec, expected) in [
        (json!({}), "v=Released:c"),
        (json!({"persistentVolumeReclaimPolicy": "Delete"}), "v=Failed:c"),
        (json!({"persistentVolumeReclaimPolicy": "Delete", "hostPath": {"path": "/tmp/data"}}), ""),
        (json!({"persistentVolumeReclaimPolicy": "Recycle"}), "v=Available"),
    ] {
        let mut world = world().claim("c", json!({})).volume("v", spec.clone());
        world.run(usize::MAX);
        world.claims.clear();
        world.run(usize::MAX);
        assert_eq!(world.state(), expected, "{spec}");
    }
}

#[test]
fn a_claim_whose_volume_is_gone_is_lost() {
    let mut world = world().claim("c", json!({})).volume("v", json!({}));
    world.run(usize::MAX);
    world.volumes.clear();
    world.run(usize::MAX);
    assert_eq!((world.state().as_str(), world.events.last()), ("c=Lost:v", Some(&"ClaimLost")));
}

/// Kubernetes issue 20196: a new claim received the data of a deleted claim with the same name.
#[test]
fn a_claim_of_the_same_name_does_not_get_the_volume_of_the_earlier_one() {
    let mut world = world().claim("c", json!({})).volume("v", json!({}));
    world.run(usize::MAX);
    world.claims.clear();
    let mut world = world.claim("c", json!({}));
    world.claims.get_mut("c").unwrap().metadata.uid = "another".to_owned();
    world.run(usize::MAX);
    assert_eq!(world.state(), "c=Pending v=Released:c");
}
