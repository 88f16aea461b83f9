//! The caches of the kinds that are stored as JSON: custom resources and schema-defined kinds. A schema-defined kind is
//! a built-in kind, such as Job, that the apiserver handles through its schema.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::{FutureExt, pending};
use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};
use squall_api::kinds::{Meta, OneKind};
use squall_api::labels::Selector;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};
use squall_client::{Cache, Client, Error, Selects};
use squall_server::first_of;

use super::cached_kind::CachedKind;
use super::caches::Caches;
use super::queue::Key;

/// An object of any kind.
#[derive(Debug, Clone)]
pub struct Untyped(pub Object);

impl Meta for Untyped {
    fn meta(&self) -> &ObjectMeta {
        self.0.meta()
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        self.0.meta_mut()
    }
}

impl Selects for Untyped {
    fn selector(&self) -> Option<Selector> {
        let selector = serde_json::from_value(self.0.to_json().pointer_mut("/spec/selector")?.take()).ok()?;
        Selector::from_label_selector(Some(&selector))
    }
}

impl TryFrom<Object> for Untyped {
    type Error = Kind;

    fn try_from(object: Object) -> Result<Self, Kind> {
        Ok(Self(object))
    }
}

/// The untyped caches, by kind. A custom resource is cached in one of its versions. Clones share the same caches.
#[derive(Clone)]
pub struct UntypedCaches(Arc<RwLock<BTreeMap<Kind, Cache<Untyped>>>>);

impl UntypedCaches {
    /// Creates an empty cache for each schema-defined kind.
    pub(super) fn new() -> Self {
        let caches = schema_defined_kinds().map(|kind| (kind, Cache::new())).collect();
        Self(Arc::new(RwLock::new(caches)))
    }

    fn read(&self) -> RwLockReadGuard<'_, BTreeMap<Kind, Cache<Untyped>>> {
        self.0.read()
    }

    pub(super) fn write(&self) -> RwLockWriteGuard<'_, BTreeMap<Kind, Cache<Untyped>>> {
        self.0.write()
    }

    /// Returns the cache of a kind, if it has one.
    #[must_use]
    pub fn cache(&self, kind: Kind) -> Option<Cache<Untyped>> {
        self.read().get(&kind).cloned()
    }

    /// Returns the objects of a kind.
    #[must_use]
    pub fn all(&self, kind: Kind) -> Vec<Arc<Untyped>> {
        self.cache(kind).map(|cache| cache.all()).unwrap_or_default()
    }

    /// Returns the kinds that are cached.
    #[must_use]
    pub fn kinds(&self) -> Vec<Kind> {
        self.read().keys().copied().collect()
    }

    /// Returns the cached kind for an `apiVersion` and `kind`, ignoring the version.
    #[must_use]
    pub fn of_manifest(&self, api_version: &str, kind: &str) -> Option<Kind> {
        let group = api_version.split_once('/')?.0;
        self.kinds().into_iter().find(|known| known.info().group == group && known.info().kind == kind)
    }
}

impl Caches {
    /// Returns an object of a schema-defined kind, converted to `K`.
    #[must_use]
    pub fn get_as<K: OneKind + TryFrom<Object>>(&self, namespace: &str, name: &str) -> Option<K> {
        typed(&self.untyped.cache(K::kind())?.get(namespace, name)?)
    }

    /// Returns the objects of a schema-defined kind in a namespace, converted to `K` and sorted by name.
    #[must_use]
    pub fn list_as<K: OneKind + TryFrom<Object>>(&self, namespace: &str) -> Vec<K> {
        let cache = self.untyped.cache(K::kind());
        cache.map(|cache| cache.in_namespace(namespace)).unwrap_or_default().iter().filter_map(typed).collect()
    }

    /// Returns the objects of a schema-defined kind that the owner with `uid` controls, converted to `K`. An empty UID
    /// selects the objects without a controller.
    #[must_use]
    pub fn controlled_by_as<K: OneKind + TryFrom<Object>>(&self, uid: &str) -> Vec<K> {
        let cache = self.untyped.cache(K::kind());
        cache.map(|cache| cache.controlled_by(uid)).unwrap_or_default().iter().filter_map(typed).collect()
    }

    /// Returns the keys of the objects of a schema-defined kind whose `spec.selector` selects an object.
    #[must_use]
    pub fn keys_selecting(&self, kind: Kind, selected: &ObjectMeta) -> Vec<Key> {
        let found = self.untyped.cache(kind).map(|cache| cache.selecting(&selected.namespace, &selected.labels));
        found.iter().flatten().map(|object| Key::new(&selected.namespace, &object.meta().name)).collect()
    }

    /// Returns the keys of all objects of a schema-defined kind.
    #[must_use]
    pub fn untyped_keys(&self, kind: Kind) -> Vec<Key> {
        let key = |object: &Arc<Untyped>| Key::new(&object.meta().namespace, &object.meta().name);
        self.untyped.all(kind).iter().map(key).collect()
    }
}

fn typed<K: TryFrom<Object>>(object: &Arc<Untyped>) -> Option<K> {
    K::try_from(object.0.clone()).ok()
}

fn schema_defined_kinds() -> impl Iterator<Item = Kind> {
    Kind::all_stored().filter(|kind| matches!(kind, Kind::Kept(_)))
}

impl Caches {
    /// Watches the schema-defined kinds. The watches start after all typed caches have synced, so that they do not
    /// delay startup. Returns only on an error that a retry cannot fix.
    pub(super) async fn watch_schema_defined(&self, client: &Client) -> Error {
        self.complete().await;
        let follow = |kind| async move {
            match self.untyped.cache(kind) {
                Some(cache) => self.watch_kind(CachedKind::Untyped(kind), &cache, client).await,
                None => pending().await,
            }
        };
        first_of(schema_defined_kinds().map(|kind| follow(kind).boxed()).collect()).await
    }
}
