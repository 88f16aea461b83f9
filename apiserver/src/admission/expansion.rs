//! Decides whether a claim may grow (Kubernetes: the PersistentVolumeClaimResize admission plugin).

use serde::Deserialize;
use serde_json::Value;
use squall_api::kinds::SchemaDefinedObject;
use squall_api::quantity::{self, Quantity};

/// The legacy annotation with which a PersistentVolumeClaim names its class.
pub const STORAGE_CLASS_ANNOTATION: &str = "volume.beta.kubernetes.io/storage-class";

/// Returns whether an update requests more storage.
#[must_use]
pub fn grows(old: &SchemaDefinedObject, new: &SchemaDefinedObject) -> bool {
    let size = |claim: &SchemaDefinedObject| {
        quantity::parse(&Quantity::deserialize(claim.at("spec.resources.requests.storage")?).ok()?)
    };
    size(new) > size(old)
}

/// Fails unless the claim's StorageClass is among `classes` and allows expansion. Validation has already checked that
/// the claim is bound.
pub fn check_class(claim: &SchemaDefinedObject, classes: &[SchemaDefinedObject]) -> Result<(), &'static str> {
    let legacy = claim.metadata.annotations.get(STORAGE_CLASS_ANNOTATION).map(String::as_str);
    let name = legacy.or_else(|| claim.at("spec.storageClassName")?.as_str());
    let class = classes.iter().find(|class| Some(class.metadata.name.as_str()) == name);
    if class.and_then(|class| class.at("allowVolumeExpansion")) == Some(&Value::Bool(true)) {
        return Ok(());
    }
    Err(
        "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize",
    )
}
