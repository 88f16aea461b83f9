//! Golden traces of the claims and volumes after each write of the PersistentVolume controller. For example,
//! `c=Bound:v` means that claim `c` is in phase `Bound` and refers to volume `v`.

use serde_json::json;

use super::annotations::SELECTED_NODE;
use super::class::StorageClass;
use super::simulation::Simulation;

fn class(name: &str, provisioner: &str, waits_for_consumer: bool) -> StorageClass {
    let name = name.to_owned();
    let provisioner = provisioner.to_owned();
    StorageClass {
        name,
        provisioner,
        waits_for_consumer,
        reclaim_policy: "Delete".to_owned(),
        ..StorageClass::default()
    }
}

fn sim() -> Simulation {
    Simulation::new(vec![
        class("fast", "ebs.csi.aws.com", false),
        class("standard", "rancher.io/local-path", true),
        class("manual", "kubernetes.io/no-provisioner", false),
    ])
}

fn trace(mut sim: Simulation) -> (Vec<String>, Vec<&'static str>) {
    sim.run(usize::MAX);
    (sim.trace, sim.events)
}

#[test]
fn volume_is_written_before_claim() {
    let (trace, events) = trace(sim().claim("c", json!({})).volume("v", json!({})));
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
fn provisioned_volume_is_deleted_with_claim() {
    let mut sim = sim().claim("c", json!({"storageClassName": "fast"}));
    sim.run(usize::MAX);
    assert_eq!(
        sim.trace,
        [
            "c=Pending",
            "c=Pending pvc-c=Pending:c",
            "c=Pending pvc-c=Bound:c",
            "c=Pending:pvc-c pvc-c=Bound:c",
            "c=Bound:pvc-c pvc-c=Bound:c"
        ]
    );
    assert_eq!(sim.events, ["ExternalProvisioning", "ProvisioningSucceeded"]);
    sim.claims.clear();
    sim.trace.clear();
    sim.run(usize::MAX);
    assert_eq!(sim.trace, ["pvc-c=Released:c", ""]);
}

#[test]
fn wait_for_first_consumer_claim_binds_after_node_selection() {
    let mut sim = sim().claim("c", json!({"storageClassName": "standard"}));
    for name in ["a", "b"] {
        let json = json!({"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}}});
        sim.nodes.push(std::sync::Arc::new(serde_json::from_value(json).unwrap()));
    }
    sim.run(usize::MAX);
    assert_eq!((sim.state().as_str(), sim.events.as_slice()), ("c=Pending", &["WaitForFirstConsumer"][..]));
    select(&mut sim, "b");
    sim.run(usize::MAX);
    assert_eq!(sim.state(), "c=Bound:pvc-c pvc-c=Bound:c");
    let accessible = sim.nodes.iter().map(|node| sim.volumes["pvc-c"].is_accessible_from(node));
    assert_eq!(accessible.collect::<Vec<bool>>(), [false, true]);
}

fn select(sim: &mut Simulation, node: &str) {
    let annotations = &mut sim.claims.get_mut("c").unwrap().metadata.annotations;
    annotations.insert(SELECTED_NODE.to_owned(), node.to_owned());
}

/// Kubernetes issue 100485: the selected node was deleted soon after scheduling, and no other node was ever tried.
#[test]
fn deleted_node_is_deselected() {
    let mut sim = sim().claim("c", json!({"storageClassName": "standard"}));
    select(&mut sim, "gone");
    sim.run(2);
    assert!(!sim.claims["c"].metadata.annotations.contains_key(SELECTED_NODE));
    sim.run(usize::MAX);
    assert_eq!((sim.state().as_str(), sim.events.last()), ("c=Pending", Some(&"WaitForFirstConsumer")));
}

#[test]
fn unbound_claim_reports_reason() {
    for (spec, reason) in [
        (json!({}), "FailedBinding"),
        (json!({"storageClassName": "none"}), "ProvisioningFailed"),
        (json!({"storageClassName": "manual"}), "ProvisioningFailed"),
        (json!({"volumeName": "small", "resources": {"requests": {"storage": "2Gi"}}}), "VolumeMismatch"),
        (json!({"volumeName": "taken"}), "FailedBinding"),
    ] {
        let taken = json!({"claimRef": {"namespace": "n", "name": "other"}});
        let small = json!({"storageClassName": "x"});
        let sim = sim().claim("c", spec.clone()).volume("small", small).volume("taken", taken);
        assert_eq!(trace(sim).1.first(), Some(&reason), "{spec}");
    }
}

#[test]
fn volume_is_reclaimed_according_to_policy() {
    for (spec, expected) in [
        (json!({}), "v=Released:c"),
        (json!({"persistentVolumeReclaimPolicy": "Delete"}), "v=Failed:c"),
        (json!({"persistentVolumeReclaimPolicy": "Delete", "hostPath": {"path": "/tmp/data"}}), ""),
        (json!({"persistentVolumeReclaimPolicy": "Recycle"}), "v=Available"),
    ] {
        let mut sim = sim().claim("c", json!({})).volume("v", spec.clone());
        sim.run(usize::MAX);
        sim.claims.clear();
        sim.run(usize::MAX);
        assert_eq!(sim.state(), expected, "{spec}");
    }
}

#[test]
fn claim_of_deleted_volume_is_lost() {
    let mut sim = sim().claim("c", json!({})).volume("v", json!({}));
    sim.run(usize::MAX);
    sim.volumes.clear();
    sim.run(usize::MAX);
    assert_eq!((sim.state().as_str(), sim.events.last()), ("c=Lost:v", Some(&"ClaimLost")));
}

/// Kubernetes issue 20196: a new claim received the data of a deleted claim with the same name.
#[test]
fn recreated_claim_does_not_get_volume_of_earlier_claim() {
    let mut sim = sim().claim("c", json!({})).volume("v", json!({}));
    sim.run(usize::MAX);
    sim.claims.clear();
    let mut sim = sim.claim("c", json!({}));
    sim.claims.get_mut("c").unwrap().metadata.uid = "another".to_owned();
    sim.run(usize::MAX);
    assert_eq!(sim.state(), "c=Pending v=Released:c");
}

#[test]
fn attributes_class_without_a_csi_driver_is_reported() {
    let sim = Simulation::new(vec![class("local", "rancher.io/local-path", false)]);
    let (_, events) = trace(sim.claim("c", json!({"storageClassName": "local", "volumeAttributesClassName": "gold"})));
    assert!(events.contains(&"ProvisioningFailed"), "{events:?}");
}
