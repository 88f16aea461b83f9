//! Reconciles a volume (Kubernetes: `syncVolume`): updates its phase, and reclaims it after its claim is deleted.

use std::time::Duration;

use jiff::Timestamp;
use serde_json::json;
use squall_api::core::v1::PersistentVolumeClaim;
use squall_api::event_record::ObjectId;

use super::annotations::BOUND_BY_CONTROLLER;
use super::claims::CACHE_SYNC_RETRY;
use super::events::{normal, warn};
use super::matching::volume_mode;
use super::volume::Volume;
use crate::runtime::{Action, Plan};

/// A volume and its claim.
pub struct Observed {
    pub volume: Volume,
    /// The claim with the name in the volume's `claimRef`.
    pub claim: Option<PersistentVolumeClaim>,
    /// Whether the claim cache has caught up with the volume's resource version.
    pub cache_synced: bool,
    /// The requeue delay for a volume whose claim is not bound yet.
    pub resync: Duration,
}

/// Plans the next actions for a volume.
pub fn plan(observed: &Observed, now: Timestamp) -> Plan {
    let volume = &observed.volume;
    let set_phase = |phase: &str| Plan::of(volume.set_phase(phase, "", now).into_iter().collect());
    let Some(reference) = volume.claim.as_ref().filter(|reference| !reference.uid.is_empty()) else {
        return set_phase("Available");
    };
    // Compare UIDs, because the claim may have been recreated with the same name.
    let claim = observed.claim.as_ref().filter(|claim| claim.metadata.uid == reference.uid);
    let Some(claim) = claim else {
        if !observed.cache_synced && !is_released(volume) {
            return Plan { requeue_after: Some(CACHE_SYNC_RETRY), ..Plan::default() };
        }
        return reclaim(volume, now);
    };
    match claim.spec.volume_name.as_str() {
        name if name == volume.name() => set_phase("Bound"),
        // The claim's own reconciliation completes the binding.
        "" => Plan { requeue_after: Some(observed.resync), ..Plan::of(mismatch(volume, claim)) },
        _ if volume.is_provisioned() && volume.reclaim_policy == "Delete" => reclaim(volume, now),
        _ => Plan::of(vec![unbind(volume)]),
    }
}

fn is_released(volume: &Volume) -> bool {
    ["Released", "Failed"].contains(&volume.phase.as_str())
}

/// Returns warning events if the volume and its claim have incompatible volume modes.
fn mismatch(volume: &Volume, claim: &PersistentVolumeClaim) -> Vec<Action> {
    const CAUSE: &str = "due to incompatible volumeMode.";
    if volume.mode == volume_mode(claim) {
        return Vec::new();
    }
    let volume_message =
        format!("Cannot bind PersistentVolume to requested PersistentVolumeClaim {:?} {CAUSE}", claim.metadata.name);
    let claim_message =
        format!("Cannot bind PersistentVolume {:?} to requested PersistentVolumeClaim {CAUSE}", volume.name());
    vec![
        warn(ObjectId::of_object(volume.object()), "VolumeMismatch", volume_message),
        warn(ObjectId::of(claim), "VolumeMismatch", claim_message),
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
    let released = if is_released(volume) { None } else { volume.set_phase("Released", "", now) };
    let object = || ObjectId::of_object(volume.object());
    let is_terminating = volume.meta().deletion_timestamp.is_some();
    let follow_up: Vec<Action> = match (volume.reclaim_policy.as_str(), is_deletable(volume)) {
        ("Delete", Ok(true)) if !is_terminating => vec![volume.deletion()],
        // Further writes need the new resource version, so they wait for the next reconciliation.
        _ if released.is_some() => Vec::new(),
        ("Delete", Err(cause)) => {
            let failed = volume.set_phase("Failed", &cause, now);
            failed.map(|failed| vec![failed, warn(object(), "VolumeFailedDelete", cause)]).unwrap_or_default()
        }
        ("Recycle", _) => {
            vec![unbind(volume), Action::Record(normal(object(), "VolumeRecycled", "Volume recycled"))]
        }
        _ => Vec::new(),
    };
    Plan::of(released.into_iter().chain(follow_up).collect())
}

/// Returns `true` if this controller can delete the volume, or `false` if the volume's provisioner must delete it.
/// Fails if neither can. The errors match those of Kubernetes' in-tree plugins, which can delete only a few kinds of
/// volume.
fn is_deletable(volume: &Volume) -> Result<bool, String> {
    match volume.spec_str("hostPath.path") {
        _ if volume.is_provisioned() || volume.spec_str("csi.driver").is_some() => Ok(false),
        Some(path) if path.contains("/tmp/") => Ok(true),
        Some(path) => Err(format!("host_path deleter only supports /tmp/.+ but received provided {path}")),
        None => Err(format!(
            "error getting deleter volume plugin for volume {:?}: no deletable volume plugin matched",
            volume.name()
        )),
    }
}
