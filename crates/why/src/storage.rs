//! Reads the claims of a namespace, and the storage classes and volumes that they can bind to.

use squall_api::core::v1::{PersistentVolumeClaim, Pod};
use squall_api::kinds::{OneKind, SchemaDefinedObject};
use squall_api::{Kind, Object};
use squall_client::{Client, Error, Reason, ResourceRef};

/// Claims, storage classes and volumes.
#[derive(Debug, Clone, Default)]
pub struct Storage {
    /// The claims of the namespace, or `None` if they were not read.
    pub claims: Option<Vec<PersistentVolumeClaim>>,
    /// The storage classes; `None` if the user may not read them.
    pub classes: Option<Vec<SchemaDefinedObject>>,
    /// The volumes; `None` if the user may not read them.
    pub volumes: Option<Vec<SchemaDefinedObject>>,
}

impl Storage {
    /// Reads the storage objects for a namespace, or for all namespaces if `namespace` is empty.
    pub async fn read(client: &Client, namespace: &str) -> Result<Self, Error> {
        Ok(Self {
            claims: readable(list_typed(client, namespace).await)?,
            classes: list_all(client, "storage.k8s.io/v1", "StorageClass").await?,
            volumes: list_all(client, "v1", "PersistentVolume").await?,
        })
    }
}

async fn list_all(client: &Client, api_version: &str, kind: &str) -> Result<Option<Vec<SchemaDefinedObject>>, Error> {
    let Some(kind) = Kind::of_manifest(api_version, kind) else { return Ok(None) };
    let listed = readable(client.list(&ResourceRef::collection(kind, ""), "", "", "").await)?;
    let schema_defined = |object| if let Object::Kept(object) = object { Some(*object) } else { None };
    Ok(listed.map(|(_, objects)| objects.into_iter().filter_map(schema_defined).collect()))
}

/// Lists the objects of a kind that `Object` holds as JSON, such as Job, and converts them to the Rust type `K`.
pub async fn list_typed<K: OneKind + TryFrom<Object>>(client: &Client, namespace: &str) -> Result<Vec<K>, Error> {
    let (_, objects) = client.list(&ResourceRef::collection(K::kind(), namespace), "", "", "").await?;
    Ok(objects.into_iter().filter_map(|object| K::try_from(object).ok()).collect())
}

/// Converts a Forbidden error to `None`.
fn readable<T>(read: Result<T, Error>) -> Result<Option<T>, Error> {
    match read {
        Err(error) if error.is(Reason::Forbidden) => Ok(None),
        read => read.map(Some),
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

/// Whether a pod uses a claim.
pub fn uses(pod: &Pod, claim: &str) -> bool {
    claims_of(pod).any(|name| name == claim)
}

/// Returns whether a pod may be waiting for its claims: it has claims and is not running yet.
pub fn waits_for_claims(pod: &Pod) -> bool {
    pod.status.phase != "Running" && claims_of(pod).next().is_some()
}
