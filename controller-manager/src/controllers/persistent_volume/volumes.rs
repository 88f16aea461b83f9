//! Reconciles a volume (Kubernetes: `syncVolume`): updates its phase, and reclaims it after its claim is deleted.

use std::time::Duration;

use jiff::Timestamp;
use serde_json::json;
use squall_api::core::v1::PersistentVolumeClaim;
use squall_api::happening::ObjectId;

use super::claims::SOON;
use super::matching::mode_of;
use super::volume::Volume;
use super::words::BOUND_BY_CONTROLLER;
use super::words::{normal, warn};
use crate::runtime::{Action, Plan};

/// A volume and its claim.
pub struct Observed {
    pub volume: Volume,
    /// The claim with the name in the volume's `claimRef`.
    pub claim: Option<PersistentVolumeClaim>,
    /// Whether the claim cache has caught up with the volume's resource version.
    pub is_complete: bool,
    /// The requeue delay for a volume whose claim is not bound yet.
    pub resync: Duration,
}

/// Plans the next actions for a volume.
pub fn plan(observed: &Observed, now: Timestamp) -> Plan {
    let volume = &observed.volume;
    let enter = |phase: &str| Plan::of(volume.enter(phase, "", now).into_iter().collect());
    let Some(reference) = volume.claim.as_ref().filter(|reference| !reference.uid.is_empty()) else {
        return enter("Available");
    };
    // The claim may have been recreated with the same name.
    let claim = observed.claim.as_ref().filter(|claim| claim.metadata.uid == reference.uid);
    let Some(claim) = claim else {
        if !observed.is_complete && !is_released(volume) {
            return Plan { wake_after: Some(SOON), ..Plan::default() };
        }
        return reclaim(volume, now);
    };
    match claim.spec.volume_name.as_str() {
        name if name == volume.name() => enter("Bound"),
        // The claim's own reconciliation completes the binding.
        "" => Plan { wake_after: Some(observed.resync), ..Plan::of(mismatch(volume, claim)) },
        _ if volume.is_made() && volume.reclaim_policy == "Delete" => reclaim(volume, now),
        _ => Plan::of(vec![unbind(volume)]),
    }
}

fn is_released(volume: &Volume) -> bool {
    ["Released", "Failed"].contains(&volume.phase.as_str())
}

/// Returns warning events if the volume and its claim have incompatible volume modes.
fn mismatch(volume: &Volume, claim: &PersistentVolumeClaim) -> Vec<Action> {
    const WHY: &str = "due to incompatible volumeMode.";
    if volume.mode == mode_of(claim) {
        return Vec::new();
    }
    let of_volume =
        format!("Cannot bind PersistentVolume to requested PersistentVolumeClaim {:?} {WHY}", claim.metadata.name);
    let of_claim = format!("Cannot bind PersistentVolume {:?} to requested PersistentVolumeClaim {WHY}", volume.name());
    vec![
        warn(ObjectId::of_object(volume.object()), "VolumeMismatch", of_volume),
        warn(ObjectId::of(claim), "VolumeMismatch", of_claim),
    ]
}

/// Undoes a binding. A volume that a user pre-bound to the claim stays pre-bound.
fn unbind(volume: &Volume) -> Action {
    let patch = if volume.meta().annotations.contains_key(BOUND_BY_CONTROLLER) {
        json!({"metadata": {"annotations": {BOUND_BY_CONTROLLER: null}}, "spec": {"claimRef": null}})
    } else {
        json!({"spec": {"claimRef": {"uid": null}}})
    };
    Action::Update(Box::new(volume.patched(patch)))
}

/// Applies the reclaim policy to a volume whose claim is deleted.
fn reclaim(volume: &Volume, now: Timestamp) -> Plan {
    let released = if is_released(volume) { None } else { volume.enter("Released", "", now) };
    let object = || ObjectId::of_object(volume.object());
    let is_leaving = volume.meta().deletion_timestamp.is_some();
    let then: Vec<Action> = match (volume.reclaim_policy.as_str(), is_deletable(volume)) {
        ("Delete", Ok(true)) if !is_leaving => vec![volume.deletion()],
        // Further writes need the new resource version, so they wait for the next reconciliation.
        _ if released.is_some() => Vec::new(),
        ("Delete", Err(why)) => {
            let failed = volume.enter("Failed", &why, now);
            failed.map(|failed| vec![failed, warn(object(), "VolumeFailedDelete", why)]).unwrap_or_default()
        }
        ("Recycle", _) => {
            vec![unbind(volume), Action::Record(normal(object(), "VolumeRecycled", "Volume recycled"))]
        }
        _ => Vec::new(),
    };
    Plan::of(released.into_iter().chain(then).collect())
}

/// Returns whether this controller can delete the volume, or `false` if its provisioner must. Errors match those of
/// Kubernetes' in-tree plugins, which can delete only a few kinds of volume.
fn is_deletable(volume: &Volume) -> Result<bool, String> {
    match volume.text("hostPath.path") {
        _ if volume.is_made() || volume.text("csi.driver").is_some() => Ok(false),
        Some(path) if path.contains("/tmp/") => Ok(true),
        Some(path) => Err(format!("host_path deleter only supports /tmp/.+ but received provided {path}")),
        None => Err(format!(
            "error getting deleter volume plugin for volume {:?}: no deletable volume plugin matched",
            volume.name()
        )),
    }
}
