//! Validates PersistentVolumes and PersistentVolumeClaims.

use serde::de::DeserializeOwned;
use serde_json::Value;
use squall_proto::core::v1::{
    AwsElasticBlockStoreVolumeSource, AzureDiskVolumeSource, FcVolumeSource, GcePersistentDiskVolumeSource,
    HostPathVolumeSource, NfsVolumeSource, NodeSelector, PersistentVolumeClaimSpec,
};
use squall_proto::resource::Quantity;

use super::super::object::KeptObject;
use super::super::place::Place;
use super::checks::{immutable, name, required, required_name};
use crate::field::{Errors, Path};
use crate::kinds::pod_spec::validate_node_selector;
use crate::kinds::pod_spec::volumes::{claim, disks, files, paths, shares};
use crate::{names, quantity};

/// The possible sources of a volume, in the order that Kubernetes checks them. A volume has exactly one.
const SOURCES: [(&str, Source); 22] = [
    ("hostPath", |place, errors| typed::<HostPathVolumeSource>(place, files::host_path, errors)),
    ("gcePersistentDisk", |place, errors| typed::<GcePersistentDiskVolumeSource>(place, disks::gce, errors)),
    ("awsElasticBlockStore", |place, errors| typed::<AwsElasticBlockStoreVolumeSource>(place, disks::aws, errors)),
    ("glusterfs", |place, errors| fields(place, &["endpoints", "path"], errors)),
    ("flocker", |_, _| {}),
    ("nfs", |place, errors| typed::<NfsVolumeSource>(place, shares::nfs, errors)),
    ("rbd", |place, errors| fields(place, &["monitors", "image"], errors)),
    ("quobyte", |place, errors| fields(place, &["registry", "volume"], errors)),
    ("cephfs", |place, errors| fields(place, &["monitors"], errors)),
    ("iscsi", |place, errors| fields(place, &["targetPortal", "iqn"], errors)),
    ("cinder", |place, errors| fields(place, &["volumeID"], errors)),
    ("fc", |place, errors| typed::<FcVolumeSource>(place, disks::fibre_channel, errors)),
    ("flexVolume", |place, errors| fields(place, &["driver"], errors)),
    ("azureFile", |place, errors| fields(place, &["secretName", "shareName"], errors)),
    ("vsphereVolume", |place, errors| fields(place, &["volumePath"], errors)),
    ("photonPersistentDisk", |place, errors| fields(place, &["pdID"], errors)),
    ("portworxVolume", |place, errors| fields(place, &["volumeID"], errors)),
    ("azureDisk", |place, errors| typed::<AzureDiskVolumeSource>(place, disks::azure, errors)),
    ("scaleIO", |place, errors| fields(place, &["gateway", "system", "volumeName"], errors)),
    ("local", local),
    ("storageos", |_, _| {}),
    ("csi", csi),
];

type Source = fn(&Place<'_>, &mut Errors);

fn typed<T: DeserializeOwned>(place: &Place<'_>, rule: fn(&T, &Path, &mut Errors), errors: &mut Errors) {
    if let Some(source) = place.typed::<T>() {
        rule(&source, &place.path, errors);
    }
}

fn fields(place: &Place<'_>, names: &[&str], errors: &mut Errors) {
    for name in names {
        required(&place.child(name), "", errors);
    }
}

fn local(place: &Place<'_>, errors: &mut Errors) {
    let path = place.child("path");
    if required(&path, "", errors) {
        paths::no_backsteps(path.text(), &path.path, errors);
    }
}

fn csi(place: &Place<'_>, errors: &mut Errors) {
    claim::driver_name(place.child("driver").text(), &place.path.child("driver"), errors);
    required(&place.child("volumeHandle"), "", errors);
    for field in
        ["controllerPublishSecretRef", "controllerExpandSecretRef", "nodePublishSecretRef", "nodeExpandSecretRef"]
    {
        let secret = place.child(field);
        if secret.is_set() {
            required_name(&secret.child("name"), names::dns1123_subdomain, errors);
            required_name(&secret.child("namespace"), names::dns1123_label, errors);
        }
    }
}

pub(super) fn volume(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    let spec = new.place("spec");
    volume_spec(&spec, false, errors);
    let Some(old) = old.map(|old| old.place("spec")) else { return };
    if source(&spec) != source(&old) {
        let detail = "spec.persistentvolumesource is immutable after creation";
        errors.forbidden(&spec.path.child("persistentvolumesource"), detail);
    }
    // Kubernetes omits `spec` from this path.
    let [mode, before] = [&spec, &old].map(|spec| spec.child("volumeMode").shown_at(Path::new("volumeMode")));
    immutable(&mode, &before, errors);
    let class = spec.child("volumeAttributesClassName");
    if old.child("volumeAttributesClassName").is_set() && !class.is_set() {
        errors.forbidden(&class.path, "update from non-nil value to nil is forbidden");
    }
}

/// Returns the immutable part of a volume's source. The secret for volume expansion can be added later.
fn source(spec: &Place<'_>) -> Vec<Value> {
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
pub(super) fn volume_spec(spec: &Place<'_>, is_inline: bool, errors: &mut Errors) {
    const INLINE: &str = "may not be specified in the context of inline volumes";
    if is_inline {
        for field in ["claimRef", "capacity"].iter().map(|name| spec.child(name)).filter(|field| field.len() > 0) {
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
        name_of(&spec.child("persistentVolumeReclaimPolicy"), &["Delete", "Recycle", "Retain"], errors);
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
    name_of(&spec.child("volumeMode"), &["Block", "Filesystem"], errors);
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

fn name_of(place: &Place<'_>, allowed: &[&str], errors: &mut Errors) {
    if !place.text().is_empty() {
        errors.one_of(&place.path, place.text(), allowed);
    }
}

fn capacity(capacity: &Place<'_>, errors: &mut Errors) {
    required(capacity, "", errors);
    if capacity.len() != 1 || !capacity.child("storage").is_set() {
        let shown = if capacity.is_set() { capacity.value.to_string() } else { "{}".to_owned() };
        errors.not_supported_text(&capacity.path, shown, &["storage"]);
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

fn sources(spec: &Place<'_>, errors: &mut Errors) {
    let mut found = false;
    for (name, rule) in SOURCES {
        let source = spec.child(name);
        if !source.is_set() {
            continue;
        }
        if found {
            errors.forbidden(&source.path, "may not specify more than 1 volume type");
        } else {
            found = true;
            rule(&source, errors);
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

pub(super) fn claim(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    let place = new.place("spec");
    let spec: PersistentVolumeClaimSpec = place.typed().unwrap_or_default();
    claim::claim(&spec, &place.path, errors);
    let Some(before) = old else { return };
    let old: PersistentVolumeClaimSpec = before.place("spec").typed().unwrap_or_default();
    let is_bound = new.place("status").child("phase").text() == "Bound";
    let mut same = spec.clone();
    if old.volume_name.is_empty() {
        same.volume_name.clear();
    }
    if old.storage_class_name.is_none() {
        same.storage_class_name = None;
    }
    if is_bound {
        same.resources.requests.clone_from(&old.resources.requests);
        same.volume_attributes_class_name.clone_from(&old.volume_attributes_class_name);
    }
    if same != old {
        let detail = "spec is immutable after creation except resources.requests and volumeAttributesClassName for \
                      bound claims";
        errors.forbidden(&place.path, detail);
    }
    let size = |amount: Option<&Quantity>| amount.and_then(quantity::parse).unwrap_or_default();
    let [wanted, previous] = [&spec, &old].map(|spec| size(spec.resources.requests.get("storage")));
    let actual: Option<Quantity> = before.place("status").child("capacity").child("storage").typed();
    if wanted < previous && wanted <= size(actual.as_ref()) {
        let path = place.path.child("resources").child("requests").child("storage");
        errors.forbidden(&path, "field can not be less than status.capacity");
    }
    if spec.volume_mode != old.volume_mode {
        errors.invalid(&Path::new("volumeMode"), &spec.volume_mode, "field is immutable");
    }
}
