//! Reads PersistentVolumeClaims, PersistentVolumes and StorageClasses.

use serde_json::Value;
use squall_api::core::v1::PersistentVolumeClaimSpec;

use super::json::field;

/// The PersistentVolume sources that pods on several nodes can mount at the same time.
const SHARED_SOURCES: [&str; 5] = ["nfs", "cephfs", "glusterfs", "azureFile", "hostPath"];
const DEFAULT_CLASS_ANNOTATION: &str = "storageclass.kubernetes.io/is-default-class";
const LEGACY_CLASS_ANNOTATION: &str = "volume.beta.kubernetes.io/storage-class";

/// A PersistentVolumeClaim, or a claim template of a StatefulSet.
#[derive(Debug, Clone)]
pub struct Claim {
    /// The name.
    pub name: String,
    /// The storage class, from the spec or from the legacy annotation; `None` for the default class.
    pub class: Option<String>,
    /// The `spec`.
    pub spec: PersistentVolumeClaimSpec,
}

/// A PersistentVolume.
#[derive(Debug, Clone)]
pub struct Volume {
    /// The name of the claim for which the volume is reserved.
    pub claim: String,
    /// The storage class.
    pub class: String,
    /// Where the data is.
    pub source: VolumeSource,
}

/// Where the data of a PersistentVolume is.
#[derive(Debug, Clone)]
pub enum VolumeSource {
    /// It is managed by the CSI driver with this name.
    Driver(String),
    /// It is on a disk of one node.
    Local,
    /// Any node can mount it at any time.
    Shared,
    /// It is on a disk that is attached to one node at a time.
    Attached,
}

/// A StorageClass.
#[derive(Debug, Clone)]
pub struct StorageClass {
    /// The name.
    pub name: String,
    /// The name of the provisioner.
    pub provisioner: String,
    /// Whether the class is marked as the default.
    pub is_default: bool,
    /// `creationTimestamp`; empty unless the class was read from a cluster.
    pub created: String,
}

impl Claim {
    pub fn read(json: &Value) -> Self {
        let spec: PersistentVolumeClaimSpec = field(json, "/spec");
        let legacy = json["metadata"]["annotations"][LEGACY_CLASS_ANNOTATION].as_str().map(str::to_owned);
        Self { name: field(json, "/metadata/name"), class: legacy.or_else(|| spec.storage_class_name.clone()), spec }
    }

    /// Whether `mode` is one of the claim's access modes.
    #[must_use]
    pub fn has_mode(&self, mode: &str) -> bool {
        self.spec.access_modes.iter().any(|own| own == mode)
    }

    /// Whether its access modes let several nodes mount the volume.
    #[must_use]
    pub fn is_shareable(&self) -> bool {
        self.has_mode("ReadWriteMany") || self.has_mode("ReadOnlyMany")
    }

    /// Whether the claim gets its initial data from an existing volume or a snapshot.
    #[must_use]
    pub const fn has_source(&self) -> bool {
        self.spec.data_source.is_some() || self.spec.data_source_ref.is_some() || !self.spec.volume_name.is_empty()
    }
}

impl Volume {
    pub fn read(json: &Value) -> Self {
        let spec = &json["spec"];
        let source = match spec["csi"]["driver"].as_str() {
            Some(driver) => VolumeSource::Driver(driver.to_owned()),
            None if spec["local"].is_object() => VolumeSource::Local,
            None if SHARED_SOURCES.iter().any(|source| spec[*source].is_object()) => VolumeSource::Shared,
            None => VolumeSource::Attached,
        };
        Self { claim: field(spec, "/claimRef/name"), class: field(spec, "/storageClassName"), source }
    }
}

impl StorageClass {
    /// Reads a StorageClass, which may come from the manifests or from a cluster.
    #[must_use]
    pub fn read(json: &Value) -> Self {
        Self {
            name: field(json, "/metadata/name"),
            provisioner: field(json, "/provisioner"),
            is_default: json["metadata"]["annotations"][DEFAULT_CLASS_ANNOTATION] == "true",
            created: field(json, "/metadata/creationTimestamp"),
        }
    }
}
