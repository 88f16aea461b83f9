//! Diagnoses two problems of volumes: another pod or node holds the volume, or a resize does not finish.

use squall_api::core::v1::{PersistentVolumeClaim, Pod, PodAffinityTerm};
use squall_api::kinds::{is_pod_ready, is_pod_terminal};
use squall_api::{Kind, Object, quantity};

use super::workload::Workload;
use super::{node, reference, termination, volume, wait};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Remedy, Target};
use crate::snapshot::{Snapshot, typed};
use crate::status::{self, uses};
use crate::text::{between, string, trimmed};

const SINGLE_POD: &str = "ReadWriteOncePod";
/// How long a pod may wait for its volume before it counts as stuck. Kubernetes detaches a volume from an unresponsive
/// node after six minutes. This limit is one minute longer.
const FORCED_DETACH_SECONDS: i64 = 420;

/// Diagnoses a Multi-Attach error in the event `message`: a `ReadWriteOnce` volume is attached to another node.
pub fn multi_attach(workload: &Workload<'_>, pod: &Pod, message: &str) -> Option<Finding> {
    let snapshot = workload.snapshot;
    let volume = between(message, "Multi-Attach error for volume \"", "\"")?;
    let claim = volume::claims(snapshot, pod).max_by_key(|claim| claim.spec.volume_name == volume)?;
    let effect = format!("cannot attach the volume on {}", pod.spec.node_name);
    if let Some(cause) = held(workload, pod, &claim, "node") {
        return Some(cause.so(Target::of(pod), effect));
    }
    let handle = volume::volume_of(snapshot, &claim)
        .map(|volume| format!("^{}", string(&volume.to_json()["spec"]["csi"]["volumeHandle"])));
    let dead = snapshot.nodes().into_iter().flatten().filter(|node| status::is_silent(node)).find(|node| {
        node.status
            .volumes_attached
            .iter()
            .any(|attached| handle.as_ref().is_some_and(|handle| attached.name.ends_with(handle)))
    });
    let cause = match dead {
        Some(node) => node::dead_node(snapshot, &node.metadata.name)
            .so(Target::of(&claim), "has its volume still attached to this node")
            .remedies([termination::out_of_service(node)]),
        None => Finding::stuck(
            Reason::VolumeInUse,
            Target::of(&claim),
            "has its volume still attached to another node, where no pod uses it",
        )
        .advise("if this lasts, check the volume's VolumeAttachment and the log of its CSI driver")
        .because(leftover(snapshot, "/spec/source/persistentVolumeName", volume))
        .external(),
    };
    Some(cause.so(Target::of(pod), effect).only_if(workload.has_waited(pod, FORCED_DETACH_SECONDS)))
}

/// Checks whether a pod on another node holds a `ReadWriteOnce` claim of `pod`. This check does not rely on a
/// Multi-Attach event, because events expire after an hour.
pub fn silent_conflict(workload: &Workload<'_>, pod: &Pod) -> Option<Finding> {
    let mut claims =
        volume::claims(workload.snapshot, pod).filter(|claim| claim.spec.access_modes == ["ReadWriteOnce"]);
    let cause = claims.find_map(|claim| held(workload, pod, &claim, "node"))?;
    Some(cause.so(Target::of(pod), format!("probably cannot attach the volume on {}", pod.spec.node_name)))
}

/// Diagnoses a `ReadWriteOncePod` conflict in the scheduler's `message`: another pod uses the volume.
pub fn single_pod_volume(workload: &Workload<'_>, pod: &Pod, message: &str) -> Option<Finding> {
    let mut claims =
        volume::claims(workload.snapshot, pod).filter(|claim| message.contains(SINGLE_POD) && is_single_pod(claim));
    Some(
        claims
            .find_map(|claim| held(workload, pod, &claim, "pod"))?
            .so(Target::of(pod), "is not scheduled while the claim is in use"),
    )
}

fn is_single_pod(claim: &PersistentVolumeClaim) -> bool {
    claim.spec.access_modes.iter().any(|mode| mode == SINGLE_POD)
}

/// Finds the pod that holds a claim. `unit` says whether the claim is limited to one pod or to one node.
fn held(workload: &Workload<'_>, pod: &Pod, claim: &PersistentVolumeClaim, unit: &str) -> Option<Finding> {
    let name = &claim.metadata.name;
    let holds = |other: &&Pod| {
        !["", &pod.spec.node_name].contains(&&*other.spec.node_name) && !is_pod_terminal(other) && uses(other, name)
    };
    let own = workload.pods().filter(holds).find(|other| other.status.phase == "Running");
    let holder = own.or_else(|| {
        volume::users(workload.snapshot, claim)
            .into_iter()
            .filter(holds)
            .max_by_key(|other| other.status.phase == "Running")
    })?;
    let limit = format!("can be used by only one {unit} at a time ({})", claim.spec.access_modes.join(", "));
    if holder.metadata.deletion_timestamp.is_some() {
        return Some(
            termination::of_pod(workload.snapshot, holder)
                .so(Target::of(claim), format!("is still held by this pod, and {limit}")),
        );
    }
    let role = if workload.is_old(holder) { "(an old pod) " } else { "" };
    let finding = Finding::stuck(
        Reason::VolumeInUse,
        Target::of(holder),
        format!("{role}uses the claim {name} on {}", holder.spec.node_name),
    )
    .so(Target::of(claim), limit)
    .only_if(!workload.is_freeing_room());
    if workload.is_old(holder) && workload.desired == 1 {
        return Some(finding.remedies(workload.recreate()));
    }
    // Propose one node for all replicas only if several ready pods already share the claim. No remedy may take the
    // volume from another workload.
    let is_shared = workload.active_pods().filter(|other| is_pod_ready(other) && uses(other, name)).count() > 1;
    let together = (workload.owns(holder) && is_shared).then(|| colocate(workload)).flatten();
    let single = workload.scale_down(1).filter(|_| workload.owns(holder));
    let with_recreate = |remedy| workload.recreate().into_iter().fold(remedy, Remedy::and);
    let finding = finding.remedies(single.map(with_recreate)).remedies(together.map(with_recreate));
    let job = holder.metadata.owner_references.iter().find(|owner| owner.kind == "Job");
    let advice =
        job.map(|job| format!("let job.batch/{} finish, or delete it if it hangs; its work is then lost", job.name));
    let finding = advice.into_iter().fold(finding, Finding::advise);
    Some(
        finding
            .remedies(workload.rollback())
            .advise("run both pods on one node, give each its own claim, or use a ReadWriteMany volume"),
    )
}

fn colocate(workload: &Workload<'_>) -> Option<Remedy> {
    let term = PodAffinityTerm {
        label_selector: serde_json::from_value(workload.json["spec"]["selector"].clone()).ok(),
        topology_key: "kubernetes.io/hostname".to_owned(),
        ..PodAffinityTerm::default()
    };
    let remedy = workload.edit("run all replicas on one node", |spec| {
        let affinity = spec.affinity.get_or_insert_default().pod_affinity.get_or_insert_default();
        affinity.required_during_scheduling_ignored_during_execution.push(term);
    })?;
    Some(remedy.but("the replicas fail together"))
}

/// Diagnoses a bound claim whose volume has not grown to the requested size.
pub fn resizing(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let claim: PersistentVolumeClaim = typed(object)?;
    let (requested, actual) = (claim.spec.resources.requests.get("storage")?, claim.status.capacity.get("storage")?);
    (quantity::parse(requested)? > quantity::parse(actual)?).then(|| {
        let state =
            claim.status.conditions.last().map(|it| format!(" ({}) {}", it.r#type, it.message)).unwrap_or_default();
        let message = format!("is waiting to grow from {} to {}{state}", actual.string, requested.string);
        Finding::progressing(Reason::Volume, object, trimmed(&message))
            .advise("check the resizer of its CSI driver; a file system grows only while a pod mounts it")
            .because(reference::last_warning(snapshot, object))
            .only_if(false)
    })
}

/// Diagnoses the leftover VolumeAttachments of a node or a volume. `pointer` is the attachment's field that must equal
/// `name`, like `/spec/nodeName`.
pub fn leftover(snapshot: &Snapshot, pointer: &str, name: &str) -> Option<Finding> {
    wait::worst(snapshot.all("volumeattachments", "").into_iter().filter_map(|attachment| {
        let json = attachment.to_json();
        json.pointer(pointer).filter(|value| *value == name)?;
        let node = Target::new(Kind::Node, "", string(&json["spec"]["nodeName"]));
        let gone = if snapshot.find(&node) == Some(None) { ", which no longer exists" } else { "" };
        let volume = string(&json["spec"]["source"]["persistentVolumeName"]);
        let finding =
            Finding::progressing(Reason::VolumeInUse, attachment, format!("attaches {volume} to {node}{gone}"))
                .advise(format!("if this lasts, check the CSI driver {}", string(&json["spec"]["attacher"])));
        Some(finding.because(wait::related(snapshot, attachment)).external())
    }))
}
