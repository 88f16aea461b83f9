//! Validates PersistentVolumes and PersistentVolumeClaims.

use serde::de::DeserializeOwned;
use serde_json::Value;
use squall_proto::core::v1::{
    AwsElasticBlockStoreVolumeSource, AzureDiskVolumeSource, FcVolumeSource, GcePersistentDiskVolumeSource,
    HostPathVolumeSource, NfsVolumeSource, NodeSelector, PersistentVolumeClaimSpec,
};
use squall_proto::resource::Quantity;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{immutable, name, one_of, required, required_name};
use crate::field::{Errors, Path};
use crate::kinds::pod_spec::validate_node_selector;
use crate::kinds::pod_spec::volumes::{claim, disks, files, paths, shares};
use crate::{names, quantity};

/// The possible sources of a volume, in the order that Kubernetes checks them. A volume has exactly one.
const SOURCES: [(&str, Source); 22] = [
    ("hostPath", |field, errors| typed::<HostPathVolumeSource>(field, files::host_path, errors)),
    ("gcePersistentDisk", |field, errors| typed::<GcePersistentDiskVolumeSource>(field, disks::gce, errors)),
    ("awsElasticBlockStore", |field, errors| typed::<AwsElasticBlockStoreVolumeSource>(field, disks::aws, errors)),
    ("glusterfs", glusterfs),
    ("flocker", |field, errors| typed(field, shares::flocker, errors)),
    ("nfs", |field, errors| typed::<NfsVolumeSource>(field, shares::nfs, errors)),
    ("rbd", |field, errors| fields(field, &["monitors", "image"], errors)),
    ("quobyte", |field, errors| typed(field, shares::quobyte, errors)),
    ("cephfs", |field, errors| fields(field, &["monitors"], errors)),
    ("iscsi", |field, errors| {
        typed(field, disks::iscsi, errors);
        secret_reference(field, &["name"], errors);
    }),
    ("cinder", |field, errors| {
        typed(field, disks::cinder, errors);
        secret_reference(field, &["namespace"], errors);
    }),
    ("fc", |field, errors| typed::<FcVolumeSource>(field, disks::fibre_channel, errors)),
    ("flexVolume", |field, errors| typed(field, shares::flex, errors)),
    ("azureFile", azure_file),
    ("vsphereVolume", |field, errors| fields(field, &["volumePath"], errors)),
    ("photonPersistentDisk", |field, errors| fields(field, &["pdID"], errors)),
    ("portworxVolume", |field, errors| fields(field, &["volumeID"], errors)),
    ("azureDisk", |field, errors| typed::<AzureDiskVolumeSource>(field, disks::azure, errors)),
    ("scaleIO", |field, errors| fields(field, &["gateway", "system", "volumeName"], errors)),
    ("local", local),
    ("storageos", |field, errors| {
        typed(field, disks::storage_os, errors);
        secret_reference(field, &["namespace"], errors);
    }),
    ("csi", csi),
];

const CLASS_ANNOTATION: &str = "volume.beta.kubernetes.io/storage-class";

type Source = fn(&FieldRef<'_>, &mut Errors);

fn typed<T: DeserializeOwned>(field: &FieldRef<'_>, rule: fn(&T, &Path, &mut Errors), errors: &mut Errors) {
    if let Some(source) = field.typed::<T>() {
        rule(&source, &field.path, errors);
    }
}

fn fields(field: &FieldRef<'_>, names: &[&str], errors: &mut Errors) {
    for name in names {
        required(&field.child(name), "", errors);
    }
}

fn secret_reference(source: &FieldRef<'_>, required_fields: &[&str], errors: &mut Errors) {
    let secret = source.child("secretRef");
    if secret.is_set() {
        fields(&secret, required_fields, errors);
    }
}

fn glusterfs(field: &FieldRef<'_>, errors: &mut Errors) {
    fields(field, &["endpoints", "path"], errors);
    let namespace = field.child("endpointsNamespace");
    if namespace.is_set() {
        errors.named(&namespace.path, namespace.text(), names::dns1123_label);
    }
}

fn azure_file(field: &FieldRef<'_>, errors: &mut Errors) {
    fields(field, &["secretName", "shareName"], errors);
    if field.child("secretNamespace").is_set() {
        fields(field, &["secretNamespace"], errors);
    }
}

fn local(field: &FieldRef<'_>, errors: &mut Errors) {
    let path = field.child("path");
    if required(&path, "", errors) {
        paths::no_backsteps(path.text(), &path.path, errors);
    }
}

fn csi(field: &FieldRef<'_>, errors: &mut Errors) {
    claim::driver_name(field.child("driver").text(), &field.path.child("driver"), errors);
    required(&field.child("volumeHandle"), "", errors);
    for field_name in
        ["controllerPublishSecretRef", "controllerExpandSecretRef", "nodePublishSecretRef", "nodeExpandSecretRef"]
    {
        let secret = field.child(field_name);
        if secret.is_set() {
            required_name(&secret.child("name"), names::dns1123_subdomain, errors);
            required_name(&secret.child("namespace"), names::dns1123_label, errors);
        }
    }
}

pub(super) fn volume(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    volume_spec(&spec, false, errors);
    let Some(old) = old.map(|old| old.field("spec")) else { return };
    let [secret, old_secret] = [&spec, &old].map(|spec| spec.child("csi").child("controllerExpandSecretRef"));
    if source(&spec) != source(&old) || (old_secret.is_set() && secret.value != old_secret.value) {
        let detail = "spec.persistentvolumesource is immutable after creation";
        errors.forbidden(&spec.path.child("persistentvolumesource"), detail);
    }
    // Kubernetes omits `spec` from this path.
    let [mode, before] = [&spec, &old].map(|spec| spec.child("volumeMode").reported_at(Path::new("volumeMode")));
    immutable(&mode, &before, errors);
    let [affinity, before] =
        [&spec, &old].map(|spec| spec.child("nodeAffinity").reported_at(Path::new("nodeAffinity")));
    if before.is_set() && with_stable_labels(affinity.value) != with_stable_labels(before.value) {
        let detail = "field is immutable, except for updating from beta label to GA";
        errors.invalid_text(&affinity.path, affinity.to_go_string(), detail);
    }
    let class = spec.child("volumeAttributesClassName");
    if old.child("volumeAttributesClassName").is_set() && !class.is_set() {
        errors.forbidden(&class.path, "update from non-nil value to nil is forbidden");
    }
}

/// Formats a node affinity, with the deprecated beta labels replaced by their successors.
fn with_stable_labels(affinity: &Value) -> String {
    let successors = [
        ("failure-domain.beta.kubernetes.io/", "topology.kubernetes.io/"),
        ("beta.kubernetes.io/instance-type", "node.kubernetes.io/instance-type"),
        ("beta.kubernetes.io/", "kubernetes.io/"),
    ];
    successors.iter().fold(affinity.to_string(), |text, (beta, stable)| text.replace(beta, stable))
}

/// Returns the immutable part of a volume's source. `controllerExpandSecretRef` is left out, because it can be added
/// later.
fn source(spec: &FieldRef<'_>) -> Vec<Value> {
    let sources = SOURCES.iter().map(|(name, _)| spec.child(name).value.clone());
    let without_secret = |mut source: Value| {
        if let Value::Object(fields) = &mut source {
            fields.remove("controllerExpandSecretRef");
        }
        source
    };
    sources.map(without_secret).collect()
}

/// Validates a volume spec. An inline spec in a VolumeAttachment has no capacity or claim.
pub(super) fn volume_spec(spec: &FieldRef<'_>, is_inline: bool, errors: &mut Errors) {
    const INLINE: &str = "may not be specified in the context of inline volumes";
    if is_inline {
        for field in ["claimRef", "capacity"].iter().map(|name| spec.child(name)).filter(FieldRef::is_set) {
            errors.forbidden(&field.path, INLINE);
        }
        if !spec.child("csi").is_set() {
            errors.required(&spec.path.child("csi"), "has to be specified in the context of inline volumes");
        }
    }
    let modes = spec.child("accessModes");
    required(&modes, "", errors);
    claim::access_modes(&modes.typed::<Vec<String>>().unwrap_or_default(), &modes.path, errors);
    if !is_inline {
        capacity(&spec.child("capacity"), errors);
        one_of(&spec.child("persistentVolumeReclaimPolicy"), &["Delete", "Recycle", "Retain"], errors);
    } else if !matches!(spec.child("persistentVolumeReclaimPolicy").text(), "" | "Retain") {
        let detail = "may only be Retain in the context of inline volumes";
        errors.forbidden(&spec.path.child("persistentVolumeReclaimPolicy"), detail);
    }
    let affinity = spec.child("nodeAffinity");
    if is_inline && affinity.is_set() {
        errors.forbidden(&affinity.path, INLINE);
    } else if affinity.is_set() {
        let nodes = affinity.child("required");
        match nodes.typed::<NodeSelector>() {
            Some(selector) => validate_node_selector(&selector, &nodes.path, errors),
            None => errors.required(&nodes.path, "must specify required node constraints"),
        }
    }
    sources(spec, errors);
    let class = spec.child("storageClassName");
    if is_inline && !class.text().is_empty() {
        errors.forbidden(&class.path, INLINE);
    } else {
        name(&class, names::dns1123_subdomain, errors);
    }
    let mode = spec.child("volumeMode");
    if !is_inline {
        one_of(&mode, &["Block", "Filesystem"], errors);
    } else if mode.is_set() && mode.text() != "Filesystem" {
        let detail = "may not specify volumeMode other than Filesystem in the context of inline volumes";
        errors.forbidden(&mode.path, detail);
    }
    let attributes = spec.child("volumeAttributesClassName");
    if attributes.is_set() {
        if required(&attributes, "an empty string is disallowed", errors) {
            name(&attributes, names::dns1123_subdomain, errors);
        }
        if !spec.child("csi").is_set() {
            let detail = "has to be specified when using volumeAttributesClassName";
            errors.required(&spec.path.child("csi"), detail);
        }
    }
}

fn capacity(capacity: &FieldRef<'_>, errors: &mut Errors) {
    required(capacity, "", errors);
    if capacity.len() != 1 || !capacity.child("storage").is_set() {
        let value = if capacity.is_set() { capacity.value.to_string() } else { "{}".to_owned() };
        errors.not_supported_text(&capacity.path, value, &["storage"]);
    }
    for (_, amount) in capacity.entries() {
        let size: Quantity = amount.typed().unwrap_or_default();
        match quantity::parse(&size).map(|size| size.0) {
            Some(..0) => errors.invalid(&amount.path, &size.string, "must be a valid resource quantity"),
            Some(0) => errors.invalid(&amount.path, &size.string, "must be greater than zero"),
            _ => {}
        }
    }
}

fn sources(spec: &FieldRef<'_>, errors: &mut Errors) {
    let mut found = false;
    for (name, rule) in SOURCES {
        let source = spec.child(name);
        if !source.is_set() {
            continue;
        }
        // Kubernetes allows a `flexVolume` as a second source, and misnames two sources in its errors.
        if found && name != "flexVolume" {
            let reported = if name == "cephfs" { "cephFS" } else { name };
            errors.forbidden(&spec.path.child(reported), "may not specify more than 1 volume type");
        } else {
            found = true;
            let reported = if name == "gcePersistentDisk" { "persistentDisk" } else { name };
            rule(&source.reported_at(spec.path.child(reported)), errors);
            if name == "local" && !spec.child("nodeAffinity").is_set() {
                errors.required(&spec.path.child("nodeAffinity"), "Local volume requires node affinity");
            }
        }
    }
    if !found {
        errors.required(&spec.path, "must specify a volume type");
    }
    let policy = spec.child("persistentVolumeReclaimPolicy");
    let host_path = spec.child("hostPath").child("path");
    if policy.text() == "Recycle" && host_path.is_set() && host_path.text().trim_matches('/').is_empty() {
        errors.forbidden(&policy.path, "may not be 'recycle' for a hostPath mount of '/'");
    }
}

pub(super) fn claim(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let field = new.field("spec");
    let spec: PersistentVolumeClaimSpec = field.typed().unwrap_or_default();
    claim::claim(&spec, &field.path, errors);
    let Some(before) = old else { return };
    let old: PersistentVolumeClaimSpec = before.field("spec").typed().unwrap_or_default();
    let is_bound = new.field("status").child("phase").text() == "Bound";
    let mut normalized = spec.clone();
    if old.volume_name.is_empty() {
        normalized.volume_name.clear();
    }
    let [annotation, old_annotation] = [new, before].map(|claim| claim.metadata.annotations.get(CLASS_ANNOTATION));
    // A claim without a class can get one, unless its legacy annotation names another.
    let gets_class = old.storage_class_name.is_none()
        && (old_annotation.is_none() || old_annotation == spec.storage_class_name.as_ref());
    if gets_class {
        normalized.storage_class_name = None;
    }
    if !gets_class || annotation.is_some() {
        let [value, old_value] = [annotation, old_annotation].map(|value| value.map_or("", String::as_str));
        errors.immutable(&Path::new("metadata.annotations").child(CLASS_ANNOTATION), &value, &old_value);
    }
    if is_bound {
        if let Some(size) = old.resources.requests.get("storage").filter(|_| !spec.resources.requests.is_empty()) {
            normalized.resources.requests.insert("storage".to_owned(), size.clone());
        }
        normalized.volume_attributes_class_name.clone_from(&old.volume_attributes_class_name);
    }
    if normalized != old {
        let detail = "spec is immutable after creation except resources.requests and volumeAttributesClassName for \
                      bound claims";
        errors.forbidden(&field.path, detail);
    }
    let size = |amount: Option<&Quantity>| amount.and_then(quantity::parse).unwrap_or_default();
    let [requested, previous] = [&spec, &old].map(|spec| size(spec.resources.requests.get("storage")));
    let actual: Option<Quantity> = before.field("status").child("capacity").child("storage").typed();
    if requested < previous && requested <= size(actual.as_ref()) {
        let path = field.path.child("resources").child("requests").child("storage");
        errors.forbidden(&path, "field can not be less than status.capacity");
    }
    if spec.volume_mode != old.volume_mode {
        errors.invalid(&Path::new("volumeMode"), &spec.volume_mode, "field is immutable");
    }
    let class = &spec.volume_attributes_class_name;
    if *class != old.volume_attributes_class_name
        && class.as_deref().is_none_or(str::is_empty)
        && before.at("status.currentVolumeAttributesClassName").is_some()
    {
        let value = if class.is_none() { "nil" } else { "empty string" };
        let detail = format!("update to {value} is forbidden when status.currentVolumeAttributesClassName is not nil");
        errors.forbidden(&field.path.child("volumeAttributesClassName"), &detail);
    }
}
