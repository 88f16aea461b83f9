//! Finds out on which nodes the volume of a claim can be used.
//!
//! The evidence is, in this order: the claim's access modes, a PersistentVolume in the manifests, a class in the
//! project file, a StorageClass in the manifests, and the name of the class. Without any, a volume is a cloud's disk.

use std::collections::HashMap;

use serde_json::Value;
use squall_api::manifest;

use super::shape::{ClusterShape, VolumeKind};
use crate::profile::knowledge::INFRASTRUCTURE;

/// The sources of a PersistentVolume that never keep a pod from starting.
const SHARED_SOURCES: [&str; 5] = ["nfs", "cephfs", "glusterfs", "azureFile", "hostPath"];
const DEFAULT_CLASS_ANNOTATION: &str = "storageclass.kubernetes.io/is-default-class";
const LEGACY_CLASS_ANNOTATION: &str = "volume.beta.kubernetes.io/storage-class";

/// A ReadWriteOnce or ReadWriteOncePod claim that the manifests define.
#[derive(Debug, Clone, PartialEq)]
pub struct Disk {
    /// The name of the claim, or of the claim template.
    pub claim: String,
    /// Where the volume can be used.
    pub kind: VolumeKind,
    /// Whether `kind` is only assumed, because nothing describes the claim's class.
    pub is_assumed: bool,
    /// Whether the access mode is ReadWriteOncePod, which admits one pod even on the same node.
    pub is_for_one_pod: bool,
    /// Whether this is a claim template of a StatefulSet, so that each pod has its own volume.
    pub is_template: bool,
    /// Whether a container uses the volume. Otherwise the pod starts without waiting for it.
    pub is_mounted: bool,
    /// The title of another workload that uses the claim.
    pub other_user: Option<String>,
    /// Whether the workload has pod affinity for the node of another workload that uses the claim.
    pub follows_other_user: bool,
    /// The requested size.
    pub size: Value,
}

/// The storage objects of a target.
pub(super) struct Storage<'a> {
    cluster: &'a ClusterShape,
    claims: HashMap<[&'a str; 2], &'a Value>,
    volumes: Vec<&'a Value>,
    classes: Vec<&'a Value>,
}

impl VolumeKind {
    /// Returns the kind that the name of a provisioner, a driver or a class suggests.
    pub(super) fn suggested_by(name: &str) -> Self {
        let name = name.to_ascii_lowercase();
        let kinds = [
            (Self::Shared, &INFRASTRUCTURE.shared_volumes),
            (Self::Local, &INFRASTRUCTURE.local_volumes),
            (Self::Zonal, &INFRASTRUCTURE.zonal_volumes),
        ];
        let found = kinds.iter().find(|(_, words)| words.occurs_in(&name));
        found.map_or(Self::Attached, |(kind, _)| *kind)
    }

    /// Whether a volume is attached to one node at a time, although pods on other nodes may be scheduled to use it.
    #[must_use]
    pub const fn attaches(self) -> bool {
        matches!(self, Self::Attached | Self::Zonal)
    }
}

/// Whether a StorageClass is marked as the default.
pub(super) fn is_default_class(class: &Value) -> bool {
    class["metadata"]["annotations"][DEFAULT_CLASS_ANNOTATION] == "true"
}

/// Returns the string at a JSON pointer; empty if there is none.
pub(super) fn text<'a>(object: &'a Value, pointer: &str) -> &'a str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

impl<'a> Storage<'a> {
    /// Collects the storage objects among `objects`, each of which comes with the name of its kind.
    pub fn new(cluster: &'a ClusterShape, objects: impl Iterator<Item = (&'a str, &'a Value)>) -> Self {
        let mut storage = Self { cluster, claims: HashMap::new(), volumes: Vec::new(), classes: Vec::new() };
        for (kind, object) in objects {
            match kind {
                "PersistentVolume" => storage.volumes.push(object),
                "StorageClass" => storage.classes.push(object),
                "PersistentVolumeClaim" => {
                    storage.claims.insert(["namespace", "name"].map(|field| manifest::meta(object, field)), object);
                }
                _ => {}
            }
        }
        storage
    }

    /// Returns a claim by its namespace and name.
    pub fn claim(&self, key: [&'a str; 2]) -> Option<&'a Value> {
        self.claims.get(&key).copied()
    }

    /// Describes the volume of a claim; `None` if its access modes allow several nodes.
    pub fn disk(&self, claim: &Value) -> Option<Disk> {
        let has_mode =
            |mode: &str| claim["spec"]["accessModes"].as_array().is_some_and(|all| all.contains(&mode.into()));
        if has_mode("ReadWriteMany") || has_mode("ReadOnlyMany") {
            return None;
        }
        let legacy = claim["metadata"]["annotations"][LEGACY_CLASS_ANNOTATION].as_str();
        let class = legacy.or_else(|| claim["spec"]["storageClassName"].as_str());
        let known = self.kind_of_volume(claim, class).or_else(|| self.kind_of_class(class));
        // A claim that asks for an existing volume, which the manifests do not describe, can be anything.
        let is_static = class == Some("") || !text(claim, "/spec/volumeName").is_empty();
        let assumed = if is_static { VolumeKind::Shared } else { VolumeKind::suggested_by(class.unwrap_or_default()) };
        Some(Disk {
            claim: manifest::meta(claim, "name").to_owned(),
            kind: known.unwrap_or(assumed),
            is_assumed: known.is_none(),
            is_for_one_pod: has_mode("ReadWriteOncePod"),
            is_template: false,
            is_mounted: true,
            other_user: None,
            follows_other_user: false,
            size: claim.pointer("/spec/resources/requests/storage").cloned().unwrap_or_else(|| "1Gi".into()),
        })
    }

    fn kind_of_volume(&self, claim: &Value, class: Option<&str>) -> Option<VolumeKind> {
        let is_named = |volume: &&&Value| {
            manifest::meta(volume, "name") == text(claim, "/spec/volumeName")
                || text(volume, "/spec/claimRef/name") == manifest::meta(claim, "name")
        };
        // Manifests that bring a volume without a class mean it for their claim without a class.
        let has_class = |volume: &&&Value| text(volume, "/spec/storageClassName") == class.unwrap_or_default();
        let spec = &self.volumes.iter().find(is_named).or_else(|| self.volumes.iter().find(has_class))?["spec"];
        Some(match spec["csi"]["driver"].as_str() {
            Some(driver) => VolumeKind::suggested_by(driver),
            None if spec["local"].is_object() => VolumeKind::Local,
            None if SHARED_SOURCES.iter().any(|source| spec[*source].is_object()) => VolumeKind::Shared,
            None => VolumeKind::Attached,
        })
    }

    fn kind_of_class(&self, name: Option<&str>) -> Option<VolumeKind> {
        let is_meant = |other: &str, is_default: bool| name.map_or(is_default, |name| name == other);
        let stated = self.cluster.storage_classes.iter().find(|(other, class)| is_meant(other, class.default));
        stated.map(|(_, class)| class.volumes).or_else(|| {
            let mut classes = self.classes.iter();
            let class = classes.find(|class| is_meant(manifest::meta(class, "name"), is_default_class(class)))?;
            Some(VolumeKind::suggested_by(text(class, "/provisioner")))
        })
    }
}
