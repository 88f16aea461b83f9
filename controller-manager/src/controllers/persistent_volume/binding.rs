//! Binds a claim to a volume with four writes, in Kubernetes' order: the volume's spec, the volume's phase, the claim's
//! spec, and the claim's phase. After a crash between writes, the remaining writes are derived from the stored state.

use jiff::Timestamp;
use serde_json::json;
use squall_api::Object;
use squall_api::core::v1::PersistentVolumeClaim;
use squall_api::kinds::OneKind;

use super::annotations::{BIND_COMPLETED, BOUND_BY_CONTROLLER, YES};
use super::matching::is_bound_to;
use super::volume::Volume;
use crate::runtime::Action;

/// Returns the next writes of a binding, or nothing if it is complete. Each object is written at most once per call,
/// because a second write would need the resource version that results from the first write.
pub fn bind(volume: &Volume, claim: &PersistentVolumeClaim, now: Timestamp) -> Vec<Action> {
    if let Some(reserved) = with_claim_ref(volume, claim) {
        return vec![Action::Update(Box::new(reserved))];
    }
    let phase = volume.set_phase("Bound", "", now);
    let claim_write = set_volume_name(claim, volume).or_else(|| set_claim_phase(claim, "Bound", Some(volume)));
    phase.into_iter().chain(claim_write).collect()
}

/// Returns the volume with its `claimRef` set to the claim, or `None` if it is already set.
pub fn with_claim_ref(volume: &Volume, claim: &PersistentVolumeClaim) -> Option<Object> {
    let meta = &claim.metadata;
    let is_prebound = is_bound_to(volume, claim);
    if is_prebound && volume.claim.as_ref().is_some_and(|reference| reference.uid == meta.uid) {
        return None;
    }
    let info = PersistentVolumeClaim::kind().info();
    let reference = json!({"kind": info.kind, "apiVersion": info.api_version(), "namespace": meta.namespace,
        "name": meta.name, "uid": meta.uid, "resourceVersion": meta.resource_version});
    // As in Kubernetes, a volume that a user pre-bound does not get the bound-by-controller annotation. It therefore
    // stays pre-bound if the binding is undone.
    let annotations = if is_prebound { json!({}) } else { json!({BOUND_BY_CONTROLLER: YES}) };
    Some(volume.patched(json!({"metadata": {"annotations": annotations}, "spec": {"claimRef": reference}})))
}

/// Returns the update that sets the claim's `volumeName`, or `None` if it is already set.
fn set_volume_name(claim: &PersistentVolumeClaim, volume: &Volume) -> Option<Action> {
    let mut changed = claim.clone();
    let annotations = &mut changed.metadata.annotations;
    if claim.spec.volume_name != volume.name() {
        volume.name().clone_into(&mut changed.spec.volume_name);
        annotations.entry(BOUND_BY_CONTROLLER.to_owned()).or_insert_with(|| YES.to_owned());
    }
    annotations.entry(BIND_COMPLETED.to_owned()).or_insert_with(|| YES.to_owned());
    (changed != *claim).then(|| Action::Update(Box::new(changed.into())))
}

/// Returns the status update that sets the claim's phase and the fields copied from its volume, or `None` if nothing
/// changes.
pub fn set_claim_phase(claim: &PersistentVolumeClaim, phase: &str, volume: Option<&Volume>) -> Option<Action> {
    let mut changed = claim.clone();
    let status = &mut changed.status;
    match volume {
        Some(volume) => {
            status.access_modes.clone_from(&volume.access_modes);
            // As in Kubernetes, copy the capacity only on a phase change. After a resize, the claim reports the size of
            // the file system, which can differ from the volume's capacity.
            if status.phase != phase {
                status.capacity.clone_from(&volume.capacity);
                status.current_volume_attributes_class_name.clone_from(&volume.attributes_class);
            }
        }
        None => {
            status.access_modes.clear();
            status.capacity.clear();
            status.current_volume_attributes_class_name = None;
        }
    }
    phase.clone_into(&mut status.phase);
    (changed != *claim).then(|| Action::UpdateStatus(Box::new(changed.into())))
}
