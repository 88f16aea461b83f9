//! Grows the volume of a claim that requests more than it has, with the status and the events of a CSI driver.
//!
//! The volume grows first. Its file system grows once a running pod uses the claim, which in Kubernetes is the work of
//! the kubelet. Each step is one write that follows from the stored state, so a new leader can continue after any step.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::json;
use squall_api::core::v1::{PersistentVolumeClaim, PersistentVolumeClaimCondition};
use squall_api::event_record::ObjectId;
use squall_api::metav1::v1::Time;
use squall_api::quantity::{self, Quantity};

use super::events::{normal, warn};
use super::volume::Volume;
use crate::runtime::{Action, Plan};

const STORAGE: &str = "storage";

/// An unfinished stage of an expansion, as the claim reports it.
#[derive(Clone, Copy)]
struct Stage {
    status: &'static str,
    condition: &'static str,
    message: &'static str,
}

const GROWING_VOLUME: Stage = Stage { status: "ControllerResizeInProgress", condition: "Resizing", message: "" };
const AWAITING_POD: Stage = Stage {
    status: "NodeResizePending",
    condition: "FileSystemResizePending",
    message: "Waiting for user to (re-)start a pod to finish file system resize of volume on node.",
};

/// A claim for which [`is_requested`] holds.
pub struct Observed {
    pub claim: PersistentVolumeClaim,
    pub volume: Volume,
    /// Whether a running pod uses the claim.
    pub is_mounted: bool,
}

/// Returns whether a bound claim requests more than its capacity.
pub fn is_requested(claim: &PersistentVolumeClaim) -> bool {
    let size = |amounts: &BTreeMap<String, Quantity>| amounts.get(STORAGE).and_then(quantity::parse);
    claim.status.phase == "Bound" && size(&claim.spec.resources.requests) > size(&claim.status.capacity)
}

/// Plans the next step of an expansion.
pub fn plan(observed: &Observed, now: Timestamp) -> Plan {
    Plan::of(next_action(observed, now).into_iter().collect())
}

fn next_action(Observed { claim, volume, is_mounted }: &Observed, now: Timestamp) -> Option<Action> {
    let requested = claim.spec.resources.requests.get(STORAGE)?;
    let name = volume.name();
    let report = |changed: PersistentVolumeClaim, reason, message: &str| {
        (changed != *claim).then(|| Action::WithEvent {
            action: Box::new(Action::UpdateStatus(Box::new(changed.into()))),
            done: normal(ObjectId::of(claim), reason, message),
            failed: None,
        })
    };
    if volume.size() < quantity::parse(requested)? {
        if !volume.is_provisioned() && volume.spec_str("csi.driver").is_none() {
            let message = "waiting for an external controller to expand this PVC";
            return Some(warn(ObjectId::of(claim), "ExternalExpanding", message));
        }
        let mut started = in_stage(claim, Some(GROWING_VOLUME), now);
        started.status.allocated_resources.insert(STORAGE.to_owned(), requested.clone());
        let grow = || Action::Update(Box::new(volume.patched(json!({"spec": {"capacity": {STORAGE: requested}}}))));
        return Some(
            report(started, "Resizing", &format!("External resizer is resizing volume {name}")).unwrap_or_else(grow),
        );
    }
    let mut finished = in_stage(claim, None, now);
    finished.status.capacity.clone_from(&volume.capacity);
    if volume.mode == "Block" {
        report(finished, "VolumeResizeSuccessful", "Resize volume succeeded")
    } else if *is_mounted {
        report(
            finished,
            "FileSystemResizeSuccessful",
            &format!("MountVolume.NodeExpandVolume succeeded for volume {name:?}"),
        )
    } else {
        report(
            in_stage(claim, Some(AWAITING_POD), now),
            "FileSystemResizeRequired",
            "Require file system resize of volume on node",
        )
    }
}

/// Returns the claim with the condition and the status of a stage, or without any if `stage` is `None`.
fn in_stage(claim: &PersistentVolumeClaim, stage: Option<Stage>, now: Timestamp) -> PersistentVolumeClaim {
    let mut changed = claim.clone();
    let status = &mut changed.status;
    let current = status.allocated_resource_statuses.remove(STORAGE);
    if stage.is_some_and(|stage| current.as_deref() == Some(stage.status)) {
        return claim.clone();
    }
    status.conditions.retain(|old| old.r#type != GROWING_VOLUME.condition && old.r#type != AWAITING_POD.condition);
    if let Some(stage) = stage {
        status.allocated_resource_statuses.insert(STORAGE.to_owned(), stage.status.to_owned());
        status.conditions.push(PersistentVolumeClaimCondition {
            r#type: stage.condition.to_owned(),
            status: "True".to_owned(),
            last_transition_time: Time::from_timestamp(now),
            message: stage.message.to_owned(),
            ..PersistentVolumeClaimCondition::default()
        });
    }
    changed
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value};
    use squall_api::Object;

    use super::*;

    fn growing(mut volume_spec: Value) -> Observed {
        volume_spec["capacity"] = json!({STORAGE: "1Gi"});
        let volume = Object::from_json(Volume::kind().unwrap(), json!({"spec": volume_spec})).unwrap();
        let claim = json!({"spec": {"resources": {"requests": {STORAGE: "2Gi"}}},
            "status": {"phase": "Bound", "capacity": {STORAGE: "1Gi"}}});
        Observed { claim: from_value(claim).unwrap(), volume: Volume::read(&volume).unwrap(), is_mounted: false }
    }

    /// Performs all writes. Returns the sizes of the volume and the claim, and the conditions, after each.
    fn settle(observed: &mut Observed) -> Vec<String> {
        let step = || {
            match next_action(observed, Timestamp::UNIX_EPOCH).filter(|_| is_requested(&observed.claim))? {
                Action::Update(volume) => observed.volume = Volume::read(&volume).unwrap(),
                Action::WithEvent { action, .. } => {
                    let Action::UpdateStatus(claim) = *action else { panic!("expected a status update") };
                    observed.claim = (*claim).try_into().unwrap();
                }
                _ => return None,
            }
            let status = &observed.claim.status;
            let sizes = [&observed.volume.capacity, &status.capacity].map(|capacity| &*capacity[STORAGE].string);
            let conditions = status.conditions.iter().map(|condition| &*condition.r#type);
            Some(sizes.into_iter().chain(conditions).collect::<Vec<_>>().join(" "))
        };
        std::iter::from_fn(step).take(9).collect()
    }

    #[test]
    fn file_system_grows_only_while_a_pod_runs() {
        let mut observed = growing(json!({"csi": {"driver": "disk"}}));
        assert_eq!(settle(&mut observed), ["1Gi 1Gi Resizing", "2Gi 1Gi Resizing", "2Gi 1Gi FileSystemResizePending"]);
        observed.is_mounted = true;
        assert_eq!(settle(&mut observed), ["2Gi 2Gi"]);
        assert!(observed.claim.status.allocated_resource_statuses.is_empty());
    }

    #[test]
    fn block_volume_needs_no_pod() {
        let mut observed = growing(json!({"csi": {"driver": "disk"}, "volumeMode": "Block"}));
        assert_eq!(settle(&mut observed).last().unwrap(), "2Gi 2Gi");
    }

    #[test]
    fn volume_without_a_driver_does_not_grow() {
        assert!(settle(&mut growing(json!({"local": {"path": "/disk"}}))).is_empty());
    }
}
