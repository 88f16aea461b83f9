//! A binding has four writes, in Kubernetes' order: the volume, its phase, the claim, its phase. After a crash between
//! them, the rest follows from what is stored.

use jiff::Timestamp;
use serde_json::json;
use squall_api::Object;
use squall_api::core::v1::PersistentVolumeClaim;
use squall_api::kinds::OneKind;

use super::matching::is_for;
use super::volume::Volume;
use super::words::{BIND_COMPLETED, BOUND_BY_CONTROLLER, YES};
use crate::runtime::Action;

/// Returns the next writes of a binding; none if it is complete. They write each object once, since the answer to a write
/// has the version that the next one needs.
pub fn bind(volume: &Volume, claim: &PersistentVolumeClaim, now: Timestamp) -> Vec<Action> {
    if let Some(reserved) = reserved(volume, claim) {
        return vec![Action::Update(Box::new(reserved))];
    }
    let phase = volume.enter("Bound", "", now);
    let of_claim = named(claim, volume).or_else(|| enter(claim, "Bound", Some(volume)));
    phase.into_iter().chain(of_claim).collect()
}

/// Returns the volume with a reference to the claim; `None` if it has it.
pub fn reserved(volume: &Volume, claim: &PersistentVolumeClaim) -> Option<Object> {
    let meta = &claim.metadata;
    let is_kept = is_for(volume, claim);
    if is_kept && volume.claim.as_ref().is_some_and(|reference| reference.uid == meta.uid) {
        return None;
    }
    let info = PersistentVolumeClaim::kind().info();
    let reference = json!({"kind": info.kind, "apiVersion": info.api_version(), "namespace": meta.namespace,
        "name": meta.name, "uid": meta.uid, "resourceVersion": meta.resource_version});
    // Kubernetes: what a user has kept for the claim stays so if the binding is undone.
    let annotations = if is_kept { json!({}) } else { json!({BOUND_BY_CONTROLLER: YES}) };
    Some(volume.patched(json!({"metadata": {"annotations": annotations}, "spec": {"claimRef": reference}})))
}

/// Returns the write of the volume's name into the claim; `None` if it has it.
fn named(claim: &PersistentVolumeClaim, volume: &Volume) -> Option<Action> {
    let mut changed = claim.clone();
    let annotations = &mut changed.metadata.annotations;
    if claim.spec.volume_name != volume.name() {
        volume.name().clone_into(&mut changed.spec.volume_name);
        annotations.entry(BOUND_BY_CONTROLLER.to_owned()).or_insert_with(|| YES.to_owned());
    }
    annotations.entry(BIND_COMPLETED.to_owned()).or_insert_with(|| YES.to_owned());
    (changed != *claim).then(|| Action::Update(Box::new(changed.into())))
}

/// Returns the write of the claim's phase, and of what it has of its volume; `None` if nothing changes.
pub fn enter(claim: &PersistentVolumeClaim, phase: &str, volume: Option<&Volume>) -> Option<Action> {
    let mut changed = claim.clone();
    let status = &mut changed.status;
    match volume {
        Some(volume) => {
            status.access_modes.clone_from(&volume.access_modes);
            // Kubernetes: later, the file system may have another size than the volume.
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
