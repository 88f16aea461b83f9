//! Lists the stored objects of schema-defined kinds. These are built-in kinds without a generated Rust type, so the
//! server looks them up by group and plural.

use squall_api::kinds::SchemaDefinedObject;
use squall_api::{Error, Kind, Object};

use super::decode_stored;
use crate::keys;
use crate::store::State;

/// Identifies a kind, such as `priorityclasses` in `scheduling.k8s.io`.
#[derive(Debug, Clone, Copy)]
pub struct GroupResource<'a> {
    /// The API group; empty for the core group.
    pub group: &'a str,
    /// The plural name, as it appears in URL paths.
    pub plural: &'a str,
}

impl GroupResource<'_> {
    /// Returns the built-in kind with this group and plural.
    pub(super) fn kind(self) -> Option<Kind> {
        Kind::find(self.group, self.plural)
    }
}

/// Returns the stored objects of a schema-defined kind. An empty namespace means all namespaces.
pub fn list_schema_defined(
    state: &State,
    resource: GroupResource<'_>,
    namespace: &str,
) -> Result<Vec<SchemaDefinedObject>, Error> {
    let Some(kind) = resource.kind() else { return Ok(Vec::new()) };
    let mut found = Vec::new();
    for (_, entry) in state.range(&keys::collection(kind, namespace)) {
        if let Object::Kept(object) = decode_stored(kind, entry)? {
            found.push(*object);
        }
    }
    Ok(found)
}
