//! Lists the stored objects of schema-defined kinds. These are built-in kinds without a generated Rust type, so the
//! server looks them up by group and plural.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use squall_api::kinds::SchemaDefinedObject;
use squall_api::{Error, Kind, Object};

use super::{Registry, decode_stored};
use crate::keys;
use crate::store::{Revision, State};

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

/// The results of [`Registry::parsed`] by kind, each with the revisions of the objects that it was parsed from.
#[derive(Default)]
pub(super) struct ParsedCache(Mutex<BTreeMap<Kind, (Vec<Revision>, Parsed)>>);

type Parsed = Arc<dyn Any + Send + Sync>;

impl Registry {
    /// Returns one field of each object of a cluster-scoped kind, by name. The objects are parsed again only after one has
    /// changed, so all callers for a kind must ask for the same field.
    pub(crate) fn parsed<T: DeserializeOwned + Send + Sync + 'static>(
        &self,
        resource: GroupResource<'_>,
        field: &str,
    ) -> Result<Arc<BTreeMap<String, T>>, Error> {
        let Some(kind) = resource.kind() else { return Ok(Arc::default()) };
        let state = self.member().view().state();
        let revisions = Vec::from_iter(state.range(&keys::collection(kind, "")).map(|(_, entry)| entry.mod_revision));
        if let Some((_, known)) = self.inner.parsed.0.lock().get(&kind).filter(|(known, _)| *known == revisions)
            && let Ok(known) = known.clone().downcast()
        {
            return Ok(known);
        }
        let mut parsed = BTreeMap::new();
        for object in list_schema_defined(&state, resource, "")? {
            // Validation has already rejected objects that cannot be parsed.
            let value = serde_json::from_value(object.at(field).cloned().unwrap_or_default()).ok();
            parsed.extend(value.map(|value| (object.metadata.name, value)));
        }
        let parsed = Arc::new(parsed);
        self.inner.parsed.0.lock().insert(kind, (revisions, parsed.clone()));
        Ok(parsed)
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
