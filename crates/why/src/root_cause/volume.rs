//! Finds the volumes and the users of claims, and builds the writes that bind a claim again.

use serde_json::{Value, json};
use squall_api::core::v1::{NodeSelector, PersistentVolumeClaim, Pod};
use squall_api::kinds::OneKind;
use squall_api::{Kind, Object};

use crate::remedy::{Action, Target};
use crate::snapshot::{Snapshot, as_pod, typed};
use crate::status::{claims_of, uses};

/// A volume or a storage class, with its fields as JSON.
pub struct Stored<'a> {
    pub object: &'a Object,
    pub name: &'a str,
    pub json: Value,
}

pub fn list<'a>(snapshot: &'a Snapshot, plural: &str) -> Option<Vec<Stored<'a>>> {
    let objects = snapshot.list(Kind::from_user_name(plural)?, "")?;
    Some(
        objects
            .into_iter()
            .map(|object| Stored { object, name: &object.meta().name, json: object.to_json() })
            .collect(),
    )
}

/// Returns the claims of a pod, skipping those that do not exist.
pub fn claims<'a>(snapshot: &'a Snapshot, pod: &'a Pod) -> impl Iterator<Item = PersistentVolumeClaim> {
    claims_of(pod)
        .filter_map(|name| typed(snapshot.get(PersistentVolumeClaim::kind(), &pod.metadata.namespace, &name)?))
}

/// Returns the node affinities of a pod's bound volumes, each with its volume.
pub fn volume_affinities<'a>(snapshot: &'a Snapshot, pod: &Pod) -> Vec<(&'a Object, NodeSelector)> {
    let with_affinity = |volume: &'a Object| {
        let required = volume.to_json().pointer("/spec/nodeAffinity/required")?.clone();
        Some((volume, serde_json::from_value(required).ok()?))
    };
    claims(snapshot, pod).filter_map(|claim| volume_of(snapshot, &claim)).filter_map(with_affinity).collect()
}

pub fn volume_of<'a>(snapshot: &'a Snapshot, claim: &PersistentVolumeClaim) -> Option<&'a Object> {
    snapshot.get(Kind::from_user_name("persistentvolumes")?, "", &claim.spec.volume_name)
}

/// Returns the scheduled pods that use a claim.
pub fn users<'a>(snapshot: &'a Snapshot, claim: &PersistentVolumeClaim) -> Vec<&'a Pod> {
    let pods = snapshot.list(Kind::Pod, &claim.metadata.namespace).into_iter().flatten().filter_map(as_pod);
    pods.filter(|pod| !pod.spec.node_name.is_empty() && uses(pod, &claim.metadata.name)).collect()
}

pub fn was_bound_to(volume: &Stored<'_>, claim: &Target) -> bool {
    let reference = &volume.json["spec"]["claimRef"];
    reference["name"] == claim.name && reference["namespace"] == claim.namespace
}

pub fn is_retained(volume: &Stored<'_>) -> bool {
    volume.json["status"]["phase"] == "Released" && volume.json["spec"]["persistentVolumeReclaimPolicy"] == "Retain"
}

/// Makes a released volume available to one claim. Removing the whole `claimRef` would offer its data to any claim.
pub fn reserve(volume: &Object, claim: &Target) -> Action {
    Action::merge(volume, json!({"spec": {"claimRef": {"name": claim.name, "uid": null, "resourceVersion": null}}}))
}

pub fn recreate(claim: &PersistentVolumeClaim, spec: Value) -> [Action; 2] {
    let mut annotations = claim.metadata.annotations.clone();
    annotations.retain(|key, _| !key.contains("kubernetes.io/"));
    let mut manifest = json!({"metadata": {"labels": claim.metadata.labels, "annotations": annotations}, "spec": spec});
    if !claim.metadata.owner_references.is_empty() {
        manifest["metadata"]["ownerReferences"] = json!(claim.metadata.owner_references);
    }
    [Action::Delete { target: Target::of(claim) }, Action::create(Target::of(claim), manifest)]
}
