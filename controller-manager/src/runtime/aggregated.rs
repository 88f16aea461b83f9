//! The metadata of the objects in aggregated APIs, for the garbage collector and the namespace controller.
//!
//! The resource versions of an extension apiserver cannot be compared with the revisions of the store, so a watch could
//! not tell whether a cache is recent enough. The objects are listed periodically instead, and each list is dated by
//! the store's revisions before and after it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::RwLock;
use serde_json::{Value, json};
use squall_api::apiregistration::v1::ApiService;
use squall_api::kinds::{CustomName, Meta, OneKind};
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};
use squall_client::{Client, Error, ResourceRef};
use squall_collections::Order;

use super::cached_kind::CachedKind;
use super::caches::Caches;
use super::executor::store_revision;
use super::untyped::Untyped;

const LIST_INTERVAL: Duration = Duration::from_secs(2);
/// The time limit for discovery and for each list, with all retries.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of kinds of one backend.
const MAX_KINDS: usize = 256;
/// The label of the APIServices for the groups that the apiserver serves itself.
const LOCAL_LABEL: &str = "kube-aggregator.kubernetes.io/automanaged";

/// The latest list of each aggregated kind. Clones share the lists.
#[derive(Clone, Default)]
pub struct AggregatedCaches(Arc<RwLock<State>>);

#[derive(Default)]
struct State {
    lists: BTreeMap<Kind, List>,
    /// The store's revision before the last attempt to list all kinds.
    attempted: u64,
}

#[derive(Default)]
struct List {
    /// The store's revision before the list was requested; 0 until a request succeeds.
    revision: u64,
    /// The objects by namespace and name.
    entries: BTreeMap<(String, String), Entry>,
}

#[derive(Clone)]
struct Entry {
    object: Arc<Untyped>,
    /// A revision that the store reached only after the object got its current owners and deletion state.
    changed_before: u64,
}

impl AggregatedCaches {
    /// Returns the kinds that are listed.
    #[must_use]
    pub fn kinds(&self) -> Vec<Kind> {
        self.0.read().lists.keys().copied().collect()
    }

    /// Returns the kind for an `apiVersion` and `kind`, ignoring the version.
    #[must_use]
    pub fn kind_of(&self, api_version: &str, kind: &str) -> Option<CachedKind> {
        let name = (api_version.split_once('/')?.0, kind);
        self.kinds()
            .into_iter()
            .find(|known| (known.info().group, known.info().kind) == name)
            .map(CachedKind::Aggregated)
    }

    /// Returns a revision that the store reached only after an object got its current owners and deletion state.
    #[must_use]
    pub fn changed_before(&self, kind: Kind, meta: &ObjectMeta) -> Option<u64> {
        self.entry(kind, &meta.namespace, &meta.name).map(|entry| entry.changed_before)
    }

    pub(super) fn reached(&self, kind: Kind) -> u64 {
        self.0.read().lists.get(&kind).map_or(0, |list| list.revision)
    }

    pub(super) async fn wait_for(&self, kind: Kind, revision: u64) {
        while self.kinds().contains(&kind) && self.reached(kind) < revision {
            tokio::time::sleep(LIST_INTERVAL).await;
        }
    }

    pub(super) fn all(&self, kind: Kind) -> Vec<Arc<Untyped>> {
        let state = self.0.read();
        state.lists.get(&kind).iter().flat_map(|list| list.entries.values()).map(|entry| entry.object.clone()).collect()
    }

    pub(super) fn get(&self, kind: Kind, namespace: &str, name: &str) -> Option<Arc<Untyped>> {
        self.entry(kind, namespace, name).map(|entry| entry.object)
    }

    fn entry(&self, kind: Kind, namespace: &str, name: &str) -> Option<Entry> {
        self.0.read().lists.get(&kind)?.entries.get(&(namespace.to_owned(), name.to_owned())).cloned()
    }
}

impl Caches {
    /// Returns whether every available backend has been asked for its objects since a revision of the store.
    #[must_use]
    pub fn has_asked_backends_since(&self, revision: u64) -> bool {
        let attempted = self.aggregated.0.read().attempted;
        attempted >= revision || (self.reached(api_services()) > 0 && self.backends().is_empty())
    }

    /// Keeps the lists current, and sleeps while there is no backend. Never returns.
    pub(super) async fn list_aggregated(&self, client: &Client) -> Error {
        loop {
            let mut changes = self.changes();
            while self.backends().is_empty() && self.aggregated.kinds().is_empty() {
                while changes.recv().await.is_ok_and(|change| change.kind != api_services()) {}
            }
            drop(changes);
            if let Err(error) = self.list_all(client).await {
                tracing::debug!(%error, "failed to list the aggregated APIs; retrying");
            }
            tokio::time::sleep(LIST_INTERVAL).await;
        }
    }

    /// Returns the APIServices whose backends receive requests, with the preferred version of a group first.
    fn backends(&self) -> Vec<ApiService> {
        let all = self.untyped.all(ApiService::kind());
        let remote = all.iter().filter(|api| !api.meta().labels.contains_key(LOCAL_LABEL));
        let mut backends: Vec<_> = remote.filter_map(|api| ApiService::try_from(api.0.clone()).ok()).collect();
        backends.retain(|api| api.status.conditions.iter().any(|it| it.status == "True" && it.reason == "Passed"));
        backends.order_by_key(|api| std::cmp::Reverse(api.spec.version_priority));
        backends
    }

    async fn list_all(&self, client: &Client) -> Result<(), Error> {
        let before = store_revision(client).await?;
        let kinds = self.discover_kinds(client).await;
        let lists = join_all(kinds.iter().map(|kind| attempt(list(client, *kind)))).await;
        let after = store_revision(client).await?;
        for kind in self.aggregated.kinds().into_iter().filter(|kind| !kinds.contains(kind)) {
            // With the revision 0, no dependent concludes that its owner was deleted.
            self.replace_list(kind, List::default());
            self.aggregated.0.write().lists.remove(&kind);
        }
        for (kind, objects) in kinds.into_iter().zip(lists) {
            self.aggregated.0.write().lists.entry(kind).or_default();
            let Some(objects) = objects else { continue };
            let entry = |object: Untyped| {
                let meta = object.meta();
                let old = self.aggregated.entry(kind, &meta.namespace, &meta.name);
                let unchanged = old.filter(|old| {
                    let old = old.object.meta();
                    old.owner_references == meta.owner_references && old.deletion_timestamp == meta.deletion_timestamp
                });
                let changed_before = unchanged.map_or(after.saturating_add(1), |old| old.changed_before);
                ((meta.namespace.clone(), meta.name.clone()), Entry { object: Arc::new(object), changed_before })
            };
            self.replace_list(kind, List { revision: before, entries: objects.into_iter().map(entry).collect() });
        }
        self.aggregated.0.write().attempted = before;
        Ok(())
    }

    /// Returns one version of each kind. A backend that does not respond keeps its kinds until it counts as unavailable.
    async fn discover_kinds(&self, client: &Client) -> Vec<Kind> {
        let kinds_of = |api: ApiService| async move {
            let known = || self.aggregated.kinds().into_iter().filter(|it| it.info().group == api.spec.group).collect();
            attempt(discover(client, &api)).await.unwrap_or_else(known)
        };
        let mut kinds = join_all(self.backends().into_iter().map(kinds_of)).await.concat();
        kinds.retain(|kind| self.kind_of(&kind.info().api_version(), kind.info().kind).is_none());
        kinds.order_by_key(|kind| kind.info().plural_group());
        kinds.dedup_by_key(|kind| kind.info().plural_group());
        kinds
    }

    fn replace_list(&self, kind: Kind, list: List) {
        let new = list.entries.clone();
        let mut old = self.aggregated.0.write().lists.insert(kind, list).unwrap_or_default().entries;
        let publish = |old: Option<Entry>, new: Option<Entry>| {
            let [old, new] = [old, new].map(|entry| entry.map(|entry| entry.object));
            // A backend may present a stored object under a second kind, with the same UID. The graph therefore knows
            // aggregated objects only as dependents.
            let [before, after] = [&old, &new]
                .map(|object| object.as_ref().map(|it| ObjectMeta { uid: String::new(), ..it.meta().clone() }));
            self.graph.record_change(CachedKind::Aggregated(kind), before.as_ref(), after.as_ref());
            self.publish(CachedKind::Aggregated(kind), old, new);
        };
        for (key, new) in new {
            let (old, meta) = (old.remove(&key), new.object.meta());
            // Nothing else tells a terminating owner that its dependents are gone.
            if meta.deletion_timestamp.is_some() || old.as_ref().is_none_or(|old| old.object.meta() != meta) {
                publish(old, Some(new));
            }
        }
        old.into_values().for_each(|old| publish(Some(old), None));
    }
}

fn api_services() -> CachedKind {
    CachedKind::Untyped(ApiService::kind())
}

async fn attempt<T>(request: impl Future<Output = anyhow::Result<T>>) -> Option<T> {
    let result = tokio::time::timeout(TIMEOUT, request).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    result.inspect_err(|error| tracing::warn!(%error, "failed to read an aggregated API; retrying")).ok()
}

/// Returns the kinds of a backend that can be listed and deleted.
async fn discover(client: &Client, api: &ApiService) -> anyhow::Result<Vec<Kind>> {
    let kind_of = |resource: &Value| {
        let [kind, plural, singular] =
            ["kind", "name", "singularName"].map(|field| resource[field].as_str().unwrap_or_default().to_owned());
        let (group, version) = (api.spec.group.clone(), api.spec.version.clone());
        let name = CustomName { group, version, kind, plural, singular, is_namespaced: resource["namespaced"] == true };
        Kind::of_custom(&name).ok_or_else(|| anyhow::anyhow!("there are too many custom kinds"))
    };
    // Without a plural, the path is that of the discovery document.
    let root = ResourceRef::collection(kind_of(&json!({"kind": "APIResourceList"}))?, "");
    let document = Object::from_any(&client.get(&root, "").await?)?.to_json();
    let is_deletable = |resource: &&Value| {
        let has = |verb: &str| resource["verbs"].as_array().is_some_and(|verbs| verbs.iter().any(|it| it == verb));
        has("list") && has("delete") && resource["name"].as_str().is_some_and(|name| !name.contains('/'))
    };
    document["resources"].as_array().into_iter().flatten().filter(is_deletable).take(MAX_KINDS).map(kind_of).collect()
}

async fn list(client: &Client, kind: Kind) -> anyhow::Result<Vec<Untyped>> {
    let (_, objects) = client.list(&ResourceRef::collection(kind, ""), "", "", "").await?;
    let metadata_only = |object: &Object| {
        let metadata =
            ObjectMeta { annotations: Default::default(), managed_fields: Vec::new(), ..object.meta().clone() };
        Ok(Untyped(Object::from_json(kind, json!({"metadata": metadata}))?))
    };
    objects.iter().map(metadata_only).collect()
}
