//! Validates CSI volumes, ephemeral volumes and claim specs.

use squall_proto::core::v1::{
    CsiVolumeSource, EphemeralVolumeSource, PersistentVolumeClaimSpec, TypedLocalObjectReference,
};
use squall_proto::meta::v1::ObjectMeta;

use super::required;
use crate::annotations;
use crate::field::{Errors, Path};
use crate::labels::validate_selector;
use crate::names::{dns1123_label, dns1123_subdomain};
use crate::quantity;

const ACCESS_MODES: [&str; 4] = ["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"];

pub(super) fn csi(source: &CsiVolumeSource, path: &Path, errors: &mut Errors) {
    driver_name(&source.driver, &path.child("driver"), errors);
    let Some(secret) = &source.node_publish_secret_ref else { return };
    if secret.name.is_empty() {
        errors.required(&path.child("nodePublishSecretRef").child("name"), "");
    } else {
        errors.named(&path.child("name"), &secret.name, dns1123_subdomain);
    }
}

pub(super) fn ephemeral(source: &EphemeralVolumeSource, path: &Path, errors: &mut Errors) {
    let path = path.child("volumeClaimTemplate");
    let Some(template) = &source.volume_claim_template else {
        errors.required(&path, "");
        return;
    };
    template_metadata(&template.metadata, &path.child("metadata"), errors);
    claim(&template.spec, &path.child("spec"), errors);
}

/// Validates `claim`, the generated name of an ephemeral volume's claim.
pub(super) fn name(claim: &str, volume: &str, path: &Path, errors: &mut Errors) {
    for problem in dns1123_subdomain(claim) {
        errors.invalid(&path.child("name"), &volume, &format!("PVC name {claim:?}: {problem}"));
    }
}

/// Validates the metadata of a template, which may have only labels and annotations.
pub fn template_metadata(metadata: &ObjectMeta, path: &Path, errors: &mut Errors) {
    annotations::validate(&metadata.annotations, &path.child("annotations"), errors);
    crate::labels::validate(&metadata.labels, &path.child("labels"), errors);
    let others = [
        ("name", !metadata.name.is_empty()),
        ("generateName", !metadata.generate_name.is_empty()),
        ("namespace", !metadata.namespace.is_empty()),
        ("selfLink", !metadata.self_link.is_empty()),
        ("uid", !metadata.uid.is_empty()),
        ("resourceVersion", !metadata.resource_version.is_empty()),
        ("generation", metadata.generation != 0),
        ("creationTimestamp", !metadata.creation_timestamp.is_zero()),
        ("deletionTimestamp", metadata.deletion_timestamp.is_some()),
        ("deletionGracePeriodSeconds", metadata.deletion_grace_period_seconds.is_some()),
        ("ownerReferences", !metadata.owner_references.is_empty()),
        ("finalizers", !metadata.finalizers.is_empty()),
        ("managedFields", !metadata.managed_fields.is_empty()),
    ];
    for (name, _) in others.into_iter().filter(|(_, given)| *given) {
        errors.forbidden(&path.child(name), "cannot be set");
    }
}

/// Validates the spec of a PersistentVolumeClaim.
pub fn claim(spec: &PersistentVolumeClaimSpec, path: &Path, errors: &mut Errors) {
    let modes = path.child("accessModes");
    if spec.access_modes.is_empty() {
        errors.required(&modes, "at least 1 access mode is required");
    }
    if let Some(selector) = &spec.selector {
        validate_selector(selector, &path.child("selector"), errors);
    }
    access_modes(&spec.access_modes, &modes, errors);
    let storage = path.child("resources").key("storage");
    match spec.resources.requests.get("storage") {
        None => errors.required(&storage, ""),
        Some(amount) if quantity::parse(amount).is_some_and(|amount| amount.0 <= 0) => {
            errors.invalid(&storage, &amount.string, "must be greater than zero");
        }
        Some(amount) => errors.quantity(&storage, amount),
    }
    if let Some(class) = spec.storage_class_name.as_deref().filter(|class| !class.is_empty()) {
        errors.named(&path.child("storageClassName"), class, dns1123_subdomain);
    }
    if let Some(mode) = &spec.volume_mode {
        errors.one_of(&path.child("volumeMode"), mode, &["Block", "Filesystem"]);
    }
    data_sources(spec, path, errors);
    if let Some(class) = spec.volume_attributes_class_name.as_deref().filter(|class| !class.is_empty()) {
        errors.named(&path.child("volumeAttributesClassName"), class, dns1123_subdomain);
    }
}

fn data_sources(spec: &PersistentVolumeClaimSpec, path: &Path, errors: &mut Errors) {
    if let Some(source) = &spec.data_source {
        data_source(source, &path.child("dataSource"), errors);
    }
    if let Some(source) = &spec.data_source_ref {
        let local = TypedLocalObjectReference {
            api_group: source.api_group.clone(),
            kind: source.kind.clone(),
            name: source.name.clone(),
        };
        data_source(&local, &path.child("dataSourceRef"), errors);
        let namespace = source.namespace.as_deref().filter(|namespace| !namespace.is_empty());
        if let Some(namespace) = namespace {
            errors.named(&path.child("dataSourceRef.namespace"), namespace, dns1123_label);
        }
        let detail = match &spec.data_source {
            Some(_) if namespace.is_some() => "may not be specified when dataSourceRef.namespace is specified",
            Some(legacy) if *legacy != local => "must match dataSourceRef",
            _ => return,
        };
        errors.invalid_text(path, "{}".to_owned(), detail);
    }
}

/// Validates the access modes of a volume or claim.
pub fn access_modes(modes: &[String], path: &Path, errors: &mut Errors) {
    for mode in modes {
        errors.one_of(path, mode, &ACCESS_MODES);
    }
    let is_single = |mode: &String| mode == "ReadWriteOncePod";
    let is_other = |mode: &String| ACCESS_MODES.contains(&mode.as_str()) && !is_single(mode);
    if modes.iter().any(is_single) && modes.iter().any(is_other) {
        errors.forbidden(path, "may not use ReadWriteOncePod with other access modes");
    }
}

/// Validates the name of a CSI driver.
pub fn driver_name(driver: &str, path: &Path, errors: &mut Errors) {
    if driver.is_empty() {
        return errors.required(path, "");
    }
    if driver.len() > 63 {
        errors.too_long(path, "may not be more than 63 bytes");
    }
    for problem in dns1123_subdomain(&driver.to_lowercase()) {
        errors.invalid(path, &driver, &problem);
    }
}

fn data_source(source: &TypedLocalObjectReference, path: &Path, errors: &mut Errors) {
    required(&source.name, "name", path, errors);
    required(&source.kind, "kind", path, errors);
    let group = source.api_group.as_deref().unwrap_or_default();
    if group.is_empty() {
        if source.kind != "PersistentVolumeClaim" {
            let detail = "must be 'PersistentVolumeClaim' when referencing the default apiGroup";
            errors.invalid(path, &source.kind, detail);
        }
    } else {
        errors.named(&path.child("apiGroup"), group, dns1123_subdomain);
    }
}
