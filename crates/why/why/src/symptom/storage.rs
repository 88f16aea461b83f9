//! Collects the claims of a pod, and the storage classes and volumes that they can bind to.

use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::kinds::{OneKind, SchemaDefinedObject};
use squall_api::{Kind, Object};

use crate::remedy::Target;
use crate::snapshot::{Snapshot, typed};

/// Claims, storage classes and volumes.
#[derive(Debug, Clone, Default)]
pub struct Storage {
    /// The claims that exist, or `None` if they were not read.
    pub claims: Option<Vec<PersistentVolumeClaim>>,
    /// The storage classes, or `None` if they were not needed or could not be read.
    pub classes: Option<Vec<SchemaDefinedObject>>,
    /// The volumes, or `None` if they were not needed or could not be read.
    pub volumes: Option<Vec<SchemaDefinedObject>>,
}

impl Storage {
    /// Looks up claims by name. The classes and volumes are looked up only if a claim is not bound.
    pub fn of(snapshot: &Snapshot, namespace: &str, names: &[String]) -> Self {
        let find = |name: &String| snapshot.find(&Target::new(PersistentVolumeClaim::kind(), namespace, name));
        let found: Vec<_> = names.iter().filter_map(find).collect();
        if found.len() < names.len().max(1) {
            return Self::default();
        }
        let claims: Vec<PersistentVolumeClaim> = found.into_iter().flatten().filter_map(typed).collect();
        let is_unbound = claims.iter().any(|claim| claim.status.phase != "Bound");
        let list = |plural| {
            let objects = snapshot.list(Kind::from_user_name(plural).filter(|_| is_unbound)?, "")?;
            let schema_defined =
                |object: &Object| if let Object::Kept(object) = object { Some(object.as_ref().clone()) } else { None };
            Some(objects.into_iter().filter_map(schema_defined).collect())
        };
        Self { claims: Some(claims), classes: list("storageclasses"), volumes: list("persistentvolumes") }
    }
}

/// Returns the names of the claims that a pod uses.
pub fn claims_of(pod: &Pod) -> impl Iterator<Item = String> {
    pod.spec.volumes.iter().filter_map(move |volume| {
        let source = &volume.volume_source;
        let named = source.persistent_volume_claim.as_ref().map(|source| source.claim_name.clone());
        // In Kubernetes, an ephemeral volume's claim is named after the pod and the volume.
        named.or_else(|| source.ephemeral.as_ref().map(|_| format!("{}-{}", pod.metadata.name, volume.name)))
    })
}

/// Whether `pod` uses the claim named `claim`.
pub fn uses(pod: &Pod, claim: &str) -> bool {
    claims_of(pod).any(|name| name == claim)
}
