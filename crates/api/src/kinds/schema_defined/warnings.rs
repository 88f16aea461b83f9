//! Warnings for valid objects: Kubernetes' own warnings, and warnings about Kubernetes behavior that Squall lacks.

use squall_proto::core::v1::PodTemplateSpec;
use squall_proto::resource::Quantity;

use super::field_ref::FieldRef;
use super::object::SchemaDefinedObject;
use crate::field::Path;
use crate::kinds::pod_warnings;
use crate::quantity;
use crate::warnings::Warnings;

/// The volume sources that Kubernetes has removed.
const REMOVED_SOURCES: [(&str, &str); 6] = [
    ("cephfs", "deprecated in v1.28, non-functional in v1.31+"),
    ("photonPersistentDisk", "deprecated in v1.11, non-functional in v1.16+"),
    ("scaleIO", "deprecated in v1.16, non-functional in v1.22+"),
    ("storageos", "deprecated in v1.22, non-functional in v1.25+"),
    ("glusterfs", "deprecated in v1.25, non-functional in v1.26+"),
    ("rbd", "deprecated in v1.28, non-functional in v1.31+"),
];
const INGRESS_CLASS: &str = "kubernetes.io/ingress.class";
const STORAGE_CLASS: &str = "volume.beta.kubernetes.io/storage-class";
const MOUNT_OPTIONS: &str = "volume.beta.kubernetes.io/mount-options";

/// Adds warnings on create, or on update if `old` is set.
pub(super) fn warn(object: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, warnings: &mut Warnings) {
    let description = object.kind().description();
    let is_new = old.is_none();
    if is_new && !description.without.is_empty() {
        warnings.push(format!(
            "Squall only keeps {} {:?}: {}",
            description.kind, object.metadata.name, description.without
        ));
    }
    let spec = object.field("spec");
    let is_changed = old.is_none_or(|old| old.metadata.generation != object.metadata.generation);
    match description.kind {
        "StatefulSet" => {
            template(&spec.child("template"), is_changed, warnings);
            for claim in spec.child("volumeClaimTemplates").items() {
                // Kubernetes uses a different path on update than on create.
                let reported = if is_new { claim.clone() } else { claim.child("Spec") };
                claim_size(&reported, &claim.child("spec"), warnings);
            }
            if spec.child("revisionHistoryLimit").number() < 0 {
                let text = "a negative value retains all historical revisions; a value >= 0 is recommended";
                warnings.at(&spec.path.child("revisionHistoryLimit"), text);
            }
        }
        "DaemonSet" => template(&spec.child("template"), is_changed, warnings),
        "PodTemplate" => template(&object.field("template"), is_changed, warnings),
        "Job" | "CronJob" => jobs(object, is_new, is_changed, warnings),
        "Ingress" if is_new && !spec.child("ingressClassName").is_set() => {
            let annotation = object.metadata.annotations.get_key_value(INGRESS_CLASS);
            let text = |name| format!("annotation {name:?} is deprecated, please use 'spec.ingressClassName' instead");
            annotation.into_iter().for_each(|(name, _)| warnings.push(text(name)));
        }
        "PersistentVolume" => volume(object, &spec, warnings),
        "PersistentVolumeClaim" => {
            deprecated(
                object,
                STORAGE_CLASS,
                "deprecated since v1.8; use \"storageClassName\" attribute instead",
                warnings,
            );
            claim_size(&spec, &spec, warnings);
        }
        "CSIDriver" if object.at("spec.tokenRequests") != old.and_then(|old| old.at("spec.tokenRequests")) => {
            driver_tokens(&spec, warnings);
        }
        "NetworkPolicy" => ranges(&spec, warnings),
        _ => {}
    }
}

fn template(field: &FieldRef<'_>, is_changed: bool, warnings: &mut Warnings) {
    if let Some(template) = field.typed::<PodTemplateSpec>().filter(|_| is_changed) {
        pod_warnings::warn(&template.metadata.annotations, &template.spec, &field.path, warnings);
    }
}

fn jobs(object: &SchemaDefinedObject, is_new: bool, is_changed: bool, warnings: &mut Warnings) {
    if is_new {
        pod_warnings::warn_name(&object.metadata.name, "Pod names and hostnames", warnings);
    }
    let spec = object.field("spec");
    let job_spec = if object.kind().name() == "Job" { spec } else { spec.child("jobTemplate").child("spec") };
    template(&job_spec.child("template"), is_changed, warnings);
}

fn deprecated(object: &SchemaDefinedObject, annotation: &str, text: &str, warnings: &mut Warnings) {
    if object.metadata.annotations.contains_key(annotation) {
        warnings.at(&Path::new("metadata").child("annotations").key(annotation), text);
    }
}

fn volume(object: &SchemaDefinedObject, spec: &FieldRef<'_>, warnings: &mut Warnings) {
    deprecated(object, STORAGE_CLASS, "deprecated since v1.8; use \"storageClassName\" attribute instead", warnings);
    deprecated(object, MOUNT_OPTIONS, "deprecated since v1.31; use \"mountOptions\" attribute instead", warnings);
    let policy = spec.child("persistentVolumeReclaimPolicy");
    if policy.text() == "Recycle" {
        let text = "The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic \
                    provisioning.";
        warnings.at(&policy.path, text);
    }
    for (source, text) in REMOVED_SOURCES.iter().filter(|(source, _)| spec.child(source).is_set()) {
        let reported = if *source == "storageos" { "storageOS" } else { source };
        warnings.at(&spec.path.child(reported), text);
    }
}

/// Warns if a claim requests a fractional number of bytes. `reported` provides the field path for the warning.
fn claim_size(reported: &FieldRef<'_>, spec: &FieldRef<'_>, warnings: &mut Warnings) {
    for field in ["requests", "limits"] {
        let Some(size) = spec.child("resources").child(field).child("storage").typed::<Quantity>() else { continue };
        if quantity::parse(&size).is_some_and(|size| size.0.checked_rem(1_000) != Some(0)) {
            let text = format!("fractional byte value {:?} is invalid, must be an integer", size.string);
            warnings.at(&reported.path.child("resources").child(field).key("storage"), &text);
        }
    }
}

fn ranges(spec: &FieldRef<'_>, warnings: &mut Warnings) {
    for (rules, peers) in [("ingress", "from"), ("egress", "to")] {
        for block in
            spec.child(rules).items().flat_map(|rule| rule.child(peers).items()).map(|peer| peer.child("ipBlock"))
        {
            let range = block.child("cidr");
            for range in std::iter::once(range).chain(block.child("except").items()) {
                warnings.of_range(&range.path, range.text());
            }
        }
    }
}

fn driver_tokens(spec: &FieldRef<'_>, warnings: &mut Warnings) {
    if spec.child("tokenRequests").is_set() && !spec.child("serviceAccountTokenInSecrets").is_set() {
        let text = "spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to \
                    prevent possible logging of tokens in volume attributes";
        warnings.push(text.to_owned());
    }
}
