//! The keys of the store, for example `deployments.apps/default/kubia` and `nodes/node-0`. Keys that start with `@` are
//! bookkeeping, not API objects.

use squall_api::kinds::CustomObject;
use squall_api::{Kind, Object, Scope, names};

/// Returns the key of an object.
#[must_use]
pub fn object(kind: Kind, namespace: &str, name: &str) -> String {
    kind.key(namespace, name)
}

/// Returns the key prefix of a collection; an empty namespace means all namespaces.
#[must_use]
pub fn collection(kind: Kind, namespace: &str) -> String {
    kind.collection(namespace)
}

/// Prefix of the keys of namespaces.
pub const NAMESPACES: &str = "namespaces/";
/// Prefix of the keys of Leases.
pub const LEASES: &str = "leases.coordination.k8s.io/";
/// Prefix of all fence keys.
pub const FENCES: &str = "@fence/";

/// Prefix of the keys that record who owns an address.
const SERVICE_ADDRESSES: &str = "@service-address/";
/// Prefix of the keys that record who owns a node port.
const NODE_PORTS: &str = "@node-port/";

/// Returns the fence key of a Lease. It records the leader that was last elected with that Lease. A fenced write only
/// succeeds if the key still names the writer, so a deposed leader cannot write.
#[must_use]
pub fn fence(namespace: &str, name: &str) -> String {
    format!("{FENCES}{namespace}/{name}")
}

/// Returns the key that records which service owns an address.
#[must_use]
pub fn service_address(address: &str) -> String {
    format!("{SERVICE_ADDRESSES}{address}")
}

/// Returns the key that records which service owns a node port.
#[must_use]
pub fn node_port(port: i32) -> String {
    format!("{NODE_PORTS}{port}")
}

/// Checks that `key` is a valid store key, and that `value` decodes to the object that the key names. A `value` of
/// `None` is a deletion.
pub fn check(key: &str, value: Option<&[u8]>) -> Result<(), String> {
    if [FENCES, SERVICE_ADDRESSES, NODE_PORTS].iter().any(|prefix| key.len() > prefix.len() && key.starts_with(prefix))
    {
        return Ok(());
    }
    let (plural, object_path) = key.split_once('/').ok_or("not a store key")?;
    let (name, group) = plural.split_once('.').unwrap_or((plural, ""));
    let Some(kind) = Kind::find(group, name).filter(|kind| kind.stored() == *kind) else {
        return check_custom(plural, object_path, value);
    };
    let parts = object_path.split('/').filter(|part| !part.is_empty()).count();
    let expected = match kind.info().scope {
        Scope::Namespaced => 2,
        Scope::Cluster => 1,
    };
    if parts != expected || object_path.split('/').count() != expected {
        return Err("the key does not name exactly one object".to_owned());
    }
    match value.map(|value| Object::decode(kind, value)) {
        Some(Err(error)) => Err(format!("failed to decode the value: {error}")),
        Some(Ok(found)) if object(kind, &found.meta().namespace, &found.meta().name) != key => {
            Err("the value is a different object than the key names".to_owned())
        }
        Some(Ok(_)) | None => Ok(()),
    }
}

/// Checks the key and metadata of a custom object, without its CRD.
fn check_custom(plural: &str, object_path: &str, value: Option<&[u8]>) -> Result<(), String> {
    let (plural, group) =
        plural.split_once('.').filter(|(_, group)| group.contains('.')).ok_or("the key has no valid kind")?;
    if !names::dns1035_label(plural).is_empty() || !names::dns1123_subdomain(group).is_empty() {
        return Err("the key has no valid kind".to_owned());
    }
    let (namespace, name) = object_path.split_once('/').unwrap_or(("", object_path));
    if name.is_empty() || name.contains('/') || (namespace.is_empty() && object_path.contains('/')) {
        return Err("the key does not name exactly one object".to_owned());
    }
    let Some(value) = value else { return Ok(()) };
    let found = CustomObject::metadata_of(value).map_err(|problem| format!("failed to decode the value: {problem}"))?;
    if found.namespace != namespace || found.name != name {
        return Err("the value is a different object than the key names".to_owned());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn namespace_prefix_matches_collection_key() {
        assert_eq!(collection(Kind::Namespace, ""), NAMESPACES);
    }
}
