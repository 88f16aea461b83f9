//! Describes a PersistentVolumeClaim and the pods that use it.

use jiff::Timestamp;
use squall_proto::core::v1::{PersistentVolumeClaim, Pod};

use super::layout::{Layout, format_time};
use crate::age;

/// The legacy storage class annotation, which Kubernetes still honors.
const STORAGE_CLASS_ANNOTATION: &str = "volume.beta.kubernetes.io/storage-class";
/// The access modes and their abbreviations, in display order.
const ACCESS_MODES: [(&str, &str); 4] =
    [("ReadWriteOnce", "RWO"), ("ReadOnlyMany", "ROX"), ("ReadWriteMany", "RWX"), ("ReadWriteOncePod", "RWOP")];

/// Returns the storage class of a claim, or an empty string if it has none.
pub fn class(claim: &PersistentVolumeClaim) -> &str {
    let named = claim.metadata.annotations.get(STORAGE_CLASS_ANNOTATION).or(claim.spec.storage_class_name.as_ref());
    named.map_or("", String::as_str)
}

pub fn describe(layout: &mut Layout, claim: &PersistentVolumeClaim, pods: &[Pod], now: Timestamp) {
    let meta = &claim.metadata;
    let spec = &claim.spec;
    let status = &claim.status;
    layout.identity(meta);
    layout.field("StorageClass", class(claim));
    match &meta.deletion_timestamp {
        Some(since) => layout.field("Status", format_args!("Terminating (lasts {})", age::since(since, now))),
        None => layout.field("Status", &status.phase),
    }
    layout.field("Volume", &spec.volume_name);
    layout.pairs("Labels", &meta.labels);
    layout.annotations("Annotations", &meta.annotations);
    layout.field("Finalizers", format_args!("[{}]", meta.finalizers.join(" ")));
    let is_bound = !spec.volume_name.is_empty();
    let capacity = status.capacity.get("storage").map_or("0", |capacity| &capacity.string);
    layout.field("Capacity", if is_bound { capacity } else { "" });
    let has = |mode: &str| is_bound && status.access_modes.iter().any(|found| found == mode);
    let modes: Vec<&str> = ACCESS_MODES.iter().filter(|(mode, _)| has(mode)).map(|(_, short)| *short).collect();
    layout.field("Access Modes", modes.join(","));
    if let Some(mode) = &spec.volume_mode {
        layout.field("VolumeMode", mode);
    }
    if let Some(source) = &spec.data_source {
        layout.line("DataSource:");
        if let Some(group) = &source.api_group {
            layout.field("  APIGroup", group);
        }
        layout.field("  Kind", &source.kind);
        layout.field("  Name", &source.name);
    }
    let mut users: Vec<String> =
        pods.iter().filter(|pod| uses(pod, claim)).map(|pod| pod.metadata.name.clone()).collect();
    users.sort();
    layout.list("Used By", &users);
    describe_conditions(layout, claim);
}

/// Returns whether a pod references the claim, or owns it for an ephemeral volume.
fn uses(pod: &Pod, claim: &PersistentVolumeClaim) -> bool {
    let named = pod.spec.volumes.iter().filter_map(|volume| volume.volume_source.persistent_volume_claim.as_ref());
    let mut owners = claim.metadata.owner_references.iter();
    named.map(|source| &source.claim_name).any(|name| *name == claim.metadata.name)
        || owners.any(|owner| owner.kind == "Pod" && owner.uid == pod.metadata.uid)
}

fn describe_conditions(layout: &mut Layout, claim: &PersistentVolumeClaim) {
    if claim.status.conditions.is_empty() {
        return;
    }
    layout.line("Conditions:");
    layout.line("  Type\tStatus\tLastProbeTime\tLastTransitionTime\tReason\tMessage");
    layout.line("  ----\t------\t-----------------\t------------------\t------\t-------");
    for condition in &claim.status.conditions {
        let times = [&condition.last_probe_time, &condition.last_transition_time].map(format_time);
        layout.line(format_args!(
            "  {} \t{} \t{} \t{} \t{} \t{}",
            condition.r#type, condition.status, times[0], times[1], condition.reason, condition.message
        ));
    }
}
