//! Diagnoses a PersistentVolumeClaim that is missing, unbound or being deleted.

use serde_json::json;
use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::kinds::{OneKind, is_pod_terminal};
use squall_api::{Object, meta};

use super::time_limits::APPLY_SECONDS;
use super::volume::{self, is_retained, recreate, reserve, was_bound_to};
use super::workload::{Controller, Workload};
use super::{attachment, unbound_claim};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, typed};
use crate::status::{claims_of, uses};
use crate::text::string;

/// Diagnoses the first claim that blocks `pod`.
pub fn blocking(workload: &Workload<'_>, pod: &Pod) -> Option<Finding> {
    let cause = claims_of(pod).find_map(|name| {
        let target = workload.neighbor(PersistentVolumeClaim::kind(), &name);
        match workload.snapshot.find(&target)? {
            None => Some(missing(workload, pod, target).at(Reason::Claim)),
            Some(claim) => {
                let claim = typed(claim)?;
                Some(with_phase(unusable(workload.snapshot, &claim, Some((workload, pod)))?, &claim))
            }
        }
    })?;
    let rollback = workload
        .rollback()
        .filter(|_| workload.previous().is_some_and(|old| old.template.spec.volumes != workload.template.spec.volumes));
    Some(cause.so(Target::of(pod), "cannot start without this claim").remedies(rollback))
}

/// Diagnoses a claim that is not being deleted.
pub fn diagnose(snapshot: &Snapshot, object: &Object, claim: &PersistentVolumeClaim) -> Finding {
    let found = unusable(snapshot, claim, None).or_else(|| attachment::resizing(snapshot, object));
    let bound = || Finding::complete(object, format!("is bound to the volume {}", claim.spec.volume_name));
    with_phase(found.unwrap_or_else(bound), claim)
}

/// Returns the gate of a claim that is being deleted.
pub fn deletion_gate(snapshot: &Snapshot, claim: &PersistentVolumeClaim) -> Reason {
    let is_protected = claim.metadata.finalizers.iter().any(|name| name == "kubernetes.io/pvc-protection");
    let is_used = is_protected && !volume::users(snapshot, claim).into_iter().all(is_pod_terminal);
    if is_used { Reason::InUse } else { Reason::Finalizers }
}

pub fn with_phase(finding: Finding, claim: &PersistentVolumeClaim) -> Finding {
    let phase = if claim.status.phase.is_empty() { "Pending" } else { &claim.status.phase };
    finding.citing(claim, format!("phase {phase}"))
}

/// Returns `None` if a claim is bound, or will be bound once its pod (`user`) is scheduled.
fn unusable(
    snapshot: &Snapshot,
    claim: &PersistentVolumeClaim,
    user: Option<(&Workload<'_>, &Pod)>,
) -> Option<Finding> {
    if claim.metadata.deletion_timestamp.is_some() {
        return Some(terminating(snapshot, claim).at(deletion_gate(snapshot, claim)));
    }
    match claim.status.phase.as_str() {
        "Bound" => None,
        "Lost" => {
            let message = format!("has lost its volume {}", claim.spec.volume_name);
            let finding = Finding::stuck(Reason::Volume, Target::of(claim), message).at(Reason::Lost);
            Some(finding.advise("recreate the volume, or restore its data into a new claim"))
        }
        _ => unbound_claim::diagnose(snapshot, claim, user),
    }
}

fn missing(workload: &Workload<'_>, pod: &Pod, target: Target) -> Finding {
    let finding = Finding::missing(Reason::Claim, target.clone()).only_if(workload.has_waited(pod, APPLY_SECONDS));
    let uses_claim = |spec| uses(&Pod { spec, ..Pod::default() }, &target.name);
    if !uses_claim(workload.template.spec.clone()) {
        let delete = Remedy::new(
            "delete the pod, so that its claim is created again",
            [Action::Delete { target: Target::of(pod) }],
        );
        return finding.remedies(workload.owns(pod).then(|| delete.but("the new volume is empty")));
    }
    let volumes = volume::list(workload.snapshot, "persistentvolumes").unwrap_or_default();
    if let Some(volume) = volumes.iter().find(|volume| was_bound_to(volume, &target) && is_retained(volume)) {
        let spec = &volume.json["spec"];
        let spec = json!({"volumeName": volume.name, "storageClassName": string(&spec["storageClassName"]),
            "volumeMode": spec["volumeMode"], "accessModes": spec["accessModes"],
            "resources": {"requests": spec["capacity"]}});
        let actions = [reserve(volume.object, &target), Action::create(target, json!({"spec": spec}))];
        return finding
            .remedies([Remedy::new(format!("recreate the claim with its former volume {}", volume.name), actions)]);
    }
    // An empty volume cannot replace data that the workload needs, like a Job's input or the previous revision's files.
    let claim_names = |spec| claims_of(&Pod { spec, ..Pod::default() }).collect::<Vec<_>>();
    let current = claim_names(workload.template.spec.clone());
    let needs_data = matches!(workload.controller, Controller::Other)
        || workload.previous().is_some_and(|old| {
            claim_names(old.template.spec).iter().any(|name| *name == target.name || !current.contains(name))
        });
    let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    let create =
        Remedy::new(format!("create the claim {}", target.name), [Action::create(target, json!({"spec": spec}))])
            .but("the volume is empty, and its size and access mode are guesses");
    finding.remedies((!needs_data).then_some(create)).advise("apply the claim's manifest, or correct claimName")
}

/// Diagnoses a claim that was deleted while a pod used it. No new pod may use such a claim.
fn terminating(snapshot: &Snapshot, claim: &PersistentVolumeClaim) -> Finding {
    let target = Target::of(claim);
    let users = volume::users(snapshot, claim);
    let holder = users.first().map_or_else(
        || "its finalizers keep it".to_owned(),
        |pod| format!("the pod {} still uses it", pod.metadata.name),
    );
    let is_replaceable = |pod: &&Pod| {
        meta::controller_of(&pod.metadata).is_some_and(|owner| owner.kind == "ReplicaSet") || is_pod_terminal(pod)
    };
    let rescue = volume::volume_of(snapshot, claim).and_then(|volume| {
        // Retain the volume in a separate remedy. Otherwise the deletions below would run even if retaining it failed.
        if volume.to_json()["spec"]["persistentVolumeReclaimPolicy"] != "Retain" {
            let retain = Action::merge(volume, json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}}));
            return Some(Remedy::new("protect the data by retaining the volume, and then diagnose again", [retain]));
        }
        let stop = users.iter().map(|pod| Action::Delete { target: Target::of(*pod) });
        let mut spec = json!(claim.spec);
        spec["storageClassName"] = string(&volume.to_json()["spec"]["storageClassName"]).into();
        let actions = stop.chain(recreate(claim, spec)).chain([reserve(volume, &target)]);
        let remedy = Remedy::new("let the deletion finish, and recreate the claim with the same volume", actions);
        (!users.is_empty() && users.iter().all(is_replaceable))
            .then(|| remedy.but("there is downtime until a new pod is ready"))
    });
    Finding::stuck(Reason::Claim, target, format!("is being deleted, but {holder}"))
        .remedies(rescue)
        .advise("stop no pod until the volume's reclaim policy is Retain, or else its data is deleted")
        .external()
}
