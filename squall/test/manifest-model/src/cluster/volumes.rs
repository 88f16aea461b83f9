//! Finds out which nodes can use the volume of a claim.
//!
//! The evidence is, in this order: the claim's access modes, a PersistentVolume in the manifests, a storage class in
//! `squall.yaml`, a StorageClass in the manifests, and the name of the class. Without any evidence, the volume is
//! assumed to be a cloud disk, which attaches to one node at a time.

use std::collections::HashMap;

use squall_workload::content::details::Details;
use squall_workload::content::storage::{Claim, StorageClass, Volume, VolumeSource};
use squall_workload::knowledge::INFRASTRUCTURE;
use squall_workload::object::Object;

use super::shape::{ClusterShape, VolumeKind};

/// A ReadWriteOnce or ReadWriteOncePod claim that the manifests define.
#[derive(Debug, Clone, PartialEq)]
pub struct Disk {
    /// The name of the claim, or of the claim template.
    pub claim: String,
    /// Where the volume can be used.
    pub kind: VolumeKind,
    /// Whether `kind` is only assumed, because nothing describes the claim's class.
    pub is_assumed: bool,
    /// Whether the access mode is ReadWriteOncePod, which keeps out a second pod even on the same node.
    pub is_for_one_pod: bool,
    /// Whether this is a claim template of a StatefulSet, so that each pod has its own volume.
    pub is_template: bool,
    /// Whether a container uses the volume. A pod does not wait for an unused volume.
    pub is_mounted: bool,
    /// The title (unique name) of another workload that uses the claim.
    pub other_user: Option<String>,
    /// Whether the workload's pod affinity puts it on the same node as another user of the claim.
    pub follows_other_user: bool,
    /// The requested size.
    pub size: String,
}

/// The storage objects in the manifests.
pub(super) struct Storage<'a> {
    cluster: &'a ClusterShape,
    claims: HashMap<[&'a str; 2], &'a Claim>,
    /// The PersistentVolumes, each with its name.
    volumes: Vec<(&'a str, &'a Volume)>,
    classes: Vec<&'a StorageClass>,
}

impl VolumeKind {
    /// Guesses the kind from the name of a provisioner, a driver or a class.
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

    /// Whether a volume is attached to one node at a time. The scheduler ignores the attachment, and may put a pod that
    /// needs the volume on another node.
    #[must_use]
    pub const fn attaches(self) -> bool {
        matches!(self, Self::Attached | Self::Zonal)
    }
}

impl<'a> Storage<'a> {
    /// Collects the storage objects among `objects`.
    pub fn new(cluster: &'a ClusterShape, objects: &'a [Object]) -> Self {
        let mut storage = Self { cluster, claims: HashMap::new(), volumes: Vec::new(), classes: Vec::new() };
        for object in objects {
            match &object.content.details {
                Details::Volume(volume) => storage.volumes.push((&object.name, volume)),
                Details::StorageClass(class) => storage.classes.push(class),
                Details::Claim(claim) => drop(storage.claims.insert([&object.namespace, &object.name], claim)),
                _ => {}
            }
        }
        storage
    }

    /// Returns a claim by its namespace and name.
    pub fn claim(&self, key: [&'a str; 2]) -> Option<&'a Claim> {
        self.claims.get(&key).copied()
    }

    /// Describes the volume of a claim; `None` if its access modes allow several nodes.
    pub fn disk(&self, claim: &Claim) -> Option<Disk> {
        if claim.is_shareable() {
            return None;
        }
        let class = claim.class.as_deref();
        let known = self.kind_of_volume(claim).or_else(|| self.kind_of_class(class));
        // An existing volume outside the manifests could be of any kind. Assume a shared volume, which does not
        // restrict the pods.
        let is_static = class == Some("") || !claim.spec.volume_name.is_empty();
        let assumed = if is_static { VolumeKind::Shared } else { VolumeKind::suggested_by(class.unwrap_or_default()) };
        Some(Disk {
            claim: claim.name.clone(),
            kind: known.unwrap_or(assumed),
            is_assumed: known.is_none(),
            is_for_one_pod: claim.has_mode("ReadWriteOncePod"),
            is_template: false,
            is_mounted: true,
            other_user: None,
            follows_other_user: false,
            size: claim.spec.resources.requests.get("storage").map_or("1Gi", |size| &size.string).to_owned(),
        })
    }

    fn kind_of_volume(&self, claim: &Claim) -> Option<VolumeKind> {
        let is_named =
            |(name, volume): &&(&str, &Volume)| *name == claim.spec.volume_name || volume.claim == claim.name;
        // If no name links the claim to a volume, use a volume of the same class. A claim without a class matches a
        // volume without one.
        let has_class = |(_, volume): &&(&str, &Volume)| volume.class == claim.class.as_deref().unwrap_or_default();
        let (_, volume) = self.volumes.iter().find(is_named).or_else(|| self.volumes.iter().find(has_class))?;
        Some(match &volume.source {
            VolumeSource::Driver(driver) => VolumeKind::suggested_by(driver),
            VolumeSource::Local => VolumeKind::Local,
            VolumeSource::Shared => VolumeKind::Shared,
            VolumeSource::Attached => VolumeKind::Attached,
        })
    }

    fn kind_of_class(&self, name: Option<&str>) -> Option<VolumeKind> {
        let is_meant = |other: &str, is_default: bool| name.map_or(is_default, |name| name == other);
        let stated = self.cluster.storage_classes.iter().find(|(other, class)| is_meant(other, class.default));
        stated.map(|(_, class)| class.volumes).or_else(|| {
            let class = self.classes.iter().find(|class| is_meant(&class.name, class.is_default))?;
            Some(VolumeKind::suggested_by(&class.provisioner))
        })
    }
}
