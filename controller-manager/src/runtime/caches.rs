//! The watch caches that all controllers read. Standby replicas also keep their caches in sync.
//!
//! Kinds with a generated Rust type have typed caches. All other kinds are stored as JSON in the untyped caches:
//! built-in kinds that are defined only by a schema (schema-defined kinds), and custom resources.

use std::ops::Deref;
use std::sync::Arc;

use squall_api::apiextensions::v1::CustomResourceDefinition;
use squall_api::apps::v1::{Deployment, ReplicaSet};
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{
    ConfigMap, Container, Endpoints, Namespace, Node, Pod, ReplicationController, ResourceQuota, Secret, Service,
    ServiceAccount,
};
use squall_api::discovery::v1::EndpointSlice;
use squall_api::kinds::Meta;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::policy::v1::PodDisruptionBudget;
use squall_api::rbac::v1::{ClusterRole, ClusterRoleBinding, Role, RoleBinding};
use squall_api::{Kind, Object};
use squall_client::{Cache, Change, Client, Error, Selection, Shown};
use squall_server::first_of;
use tokio::sync::broadcast;

use futures_util::future::{BoxFuture, FutureExt, join_all};

use super::aggregated::AggregatedCaches;
use super::cached_kind::{CachedKind, with_kinds};
use super::graph::Graph;
use super::untyped::UntypedCaches;

/// A shared reference to the metadata of a cached object of any kind.
#[derive(Clone)]
pub struct SharedMeta(Arc<dyn Meta + Send + Sync>);

impl<K: Meta + Send + Sync + 'static> From<Arc<K>> for SharedMeta {
    fn from(object: Arc<K>) -> Self {
        Self(object)
    }
}

impl Deref for SharedMeta {
    type Target = ObjectMeta;

    fn deref(&self) -> &ObjectMeta {
        self.0.meta()
    }
}

/// A change to an object, given as its metadata before and after.
#[derive(Clone)]
pub struct ObjectChange {
    /// Kind of the object.
    pub kind: CachedKind,
    /// Metadata before the change; `None` if the object is new.
    pub old: Option<SharedMeta>,
    /// Metadata after the change; `None` if the object was deleted.
    pub new: Option<SharedMeta>,
}

impl ObjectChange {
    /// Returns the last known metadata of the object.
    #[must_use]
    pub fn latest(&self) -> Option<&ObjectMeta> {
        self.new.as_deref().or(self.old.as_deref())
    }

    /// Returns whether this is an update of a Lease that leaves its identity, owners and deletion state as they were.
    fn is_lease_renewal(&self) -> bool {
        let (CachedKind::Lease, Some(old), Some(new)) = (self.kind, &self.old, &self.new) else { return false };
        old.uid == new.uid && old.owner_references == new.owner_references && new.deletion_timestamp.is_none()
    }
}

macro_rules! caches {
    (@cache Pod) => { Cache::grouped(|pod: &Pod| &pod.spec.node_name).transformed(strip_pod) };
    (@cache ConfigMap) => { Cache::new().transformed(strip_to_metadata) };
    (@cache Secret) => { Cache::new().transformed(strip_to_metadata) };
    (@cache $kind:ident) => { Cache::new() };
    (cached: { $($field:ident: $kind:ident),* $(,)? }, uncached: { $($uncached:ident),* $(,)? } $(,)?) => {
        /// One cache for each kind that controllers read.
        #[derive(Clone)]
        #[expect(missing_docs, reason = "each field is named after the kind that it caches")]
        pub struct Caches {
            $(pub $field: Cache<$kind>,)*
            /// The caches of the kinds without generated types.
            pub untyped: UntypedCaches,
            /// The objects of extension apiservers.
            pub aggregated: AggregatedCaches,
            /// The ownership graph of all cached objects.
            pub graph: Graph,
            changes: broadcast::Sender<ObjectChange>,
        }

        impl Caches {
            /// Creates empty caches.
            #[must_use]
            pub fn new() -> Self {
                Self { $($field: caches!(@cache $kind),)* untyped: UntypedCaches::new(), aggregated: AggregatedCaches::default(), graph: Graph::default(), changes: broadcast::Sender::new(CHANGE_BUFFER_SIZE) }
            }

            /// Watches all collections. Returns only on an error that a retry cannot fix.
            pub async fn follow(&self, client: &Client) -> Error {
                let mut all: Vec<BoxFuture<'_, Error>> =
                    vec![$(self.watch_kind(CachedKind::$kind, &self.$field, client).boxed()),*];
                all.push(self.watch_schema_defined(client).boxed());
                all.push(self.watch_custom_resources(client).boxed());
                all.push(self.list_aggregated(client).boxed());
                first_of(all).await
            }

            /// Waits until every typed cache has completed its initial list.
            pub async fn complete(&self) {
                self.wait_for_all(1).await;
            }

            /// Waits until every typed cache has reached a revision.
            pub async fn wait_for_all(&self, revision: u64) {
                join_all([$(self.$field.wait_for(revision).boxed()),*]).await;
            }

            /// Waits until the cache of a kind has reached a revision.
            pub async fn wait_for(&self, kind: CachedKind, revision: u64) {
                match kind {
                    $(CachedKind::$kind => self.$field.wait_for(revision).await,)*
                    CachedKind::Aggregated(kind) => self.aggregated.wait_for(kind, revision).await,
                    CachedKind::Untyped(kind) => {
                        if let Some(cache) = self.untyped.cache(kind) {
                            cache.wait_for(revision).await;
                        }
                    }
                }
            }

            /// Returns the revision that the cache of a kind has reached.
            #[must_use]
            pub fn reached(&self, kind: CachedKind) -> u64 {
                match kind {
                    $(CachedKind::$kind => self.$field.known_revision(),)*
                    CachedKind::Aggregated(kind) => self.aggregated.reached(kind),
                    CachedKind::Untyped(kind) => self.untyped.cache(kind).map_or(0, |cache| cache.known_revision()),
                }
            }

            /// Returns whether the cache of a kind has reached a revision. If not, it soon will.
            #[must_use]
            pub fn has_reached(&self, kind: CachedKind, revision: u64) -> bool {
                match kind {
                    $(CachedKind::$kind => self.$field.has_reached(revision),)*
                    CachedKind::Aggregated(kind) => self.aggregated.reached(kind) >= revision,
                    CachedKind::Untyped(kind) => self.untyped.cache(kind).map_or(revision == 0, |cache| cache.has_reached(revision)),
                }
            }

            /// Returns the objects of a kind in a namespace, untyped.
            #[must_use]
            pub fn objects_in(&self, kind: CachedKind, namespace: &str) -> Vec<Object> {
                match kind {
                    $(CachedKind::$kind => self.$field.in_namespace(namespace).iter().map(|object| Object::from((**object).clone())).collect(),)*
                    CachedKind::Aggregated(kind) => {
                        self.aggregated.all(kind).iter().filter(|object| object.meta().namespace == namespace).map(|object| object.0.clone()).collect()
                    }
                    CachedKind::Untyped(kind) => {
                        self.untyped.cache(kind).iter().flat_map(|cache| cache.in_namespace(namespace)).map(|object| object.0.clone()).collect()
                    }
                }
            }

            /// Returns the metadata of the objects of a kind that are being deleted, without cloning the other objects.
            #[must_use]
            pub fn going(&self, kind: CachedKind) -> Vec<ObjectMeta> {
                let is_terminating = |meta: &&ObjectMeta| meta.deletion_timestamp.is_some();
                match kind {
                    $(CachedKind::$kind => {
                        self.$field.all().iter().map(|object| &object.metadata).filter(is_terminating).cloned().collect()
                    })*
                    CachedKind::Aggregated(kind) => self.aggregated.all(kind).iter().map(|object| object.meta()).filter(is_terminating).cloned().collect(),
                    CachedKind::Untyped(kind) => {
                        self.untyped.all(kind).iter().map(|object| object.meta()).filter(is_terminating).cloned().collect()
                    }
                }
            }

            /// Calls `read` with the metadata of one object. Returns `None` if the object is not cached.
            pub fn meta<T>(&self, kind: CachedKind, namespace: &str, name: &str, read: impl FnOnce(&ObjectMeta) -> T) -> Option<T> {
                match kind {
                    $(CachedKind::$kind => self.$field.get(namespace, name).map(|object| read(&object.metadata)),)*
                    CachedKind::Aggregated(kind) => self.aggregated.get(kind, namespace, name).map(|object| read(object.meta())),
                    CachedKind::Untyped(kind) => {
                        self.untyped.cache(kind)?.get(namespace, name).map(|object| read(object.meta()))
                    }
                }
            }

            /// Returns one object, untyped; `None` if it is not cached.
            #[must_use]
            pub fn find(&self, kind: CachedKind, namespace: &str, name: &str) -> Option<Object> {
                match kind {
                    $(CachedKind::$kind => self.$field.get(namespace, name).map(|object| Object::from((*object).clone())),)*
                    CachedKind::Aggregated(kind) => self.aggregated.get(kind, namespace, name).map(|object| object.0.clone()),
                    CachedKind::Untyped(kind) => {
                        self.untyped.cache(kind)?.get(namespace, name).map(|object| object.0.clone())
                    }
                }
            }
        }
    };
}

fn strip_to_metadata<K: Meta + Default>(mut full: K) -> K {
    let mut stripped = K::default();
    let metadata = std::mem::take(full.meta_mut());
    // Drop the annotations, because kubectl stores a copy of all data in one of them.
    *stripped.meta_mut() = ObjectMeta { annotations: Default::default(), managed_fields: Vec::new(), ..metadata };
    stripped
}

/// Strips the fields of a pod that only its kubelet reads. The status is kept in full, because controllers replace it
/// as a whole. The executor writes other changes as a patch, so that the stripped fields are preserved.
fn strip_pod(mut pod: Pod) -> Pod {
    let spec = &mut pod.spec;
    let status = &mut pod.status;
    // The executor writes the volumes back unless there are none, so they must be complete or absent.
    if spec.volumes.len() == 1 {
        squall_api::token_volume::collapse(spec);
    }
    for container in spec.containers.iter_mut().chain(&mut spec.init_containers) {
        let Container { name, image, mut ports, resources, restart_policy, .. } = std::mem::take(container);
        ports.shrink_to_fit();
        *container = Container { name, image, ports, resources, restart_policy, ..Container::default() };
    }
    (spec.security_context, spec.dns_config) = (None, None);
    (spec.host_aliases, spec.image_pull_secrets) = (Vec::new(), Vec::new());
    (spec.dns_policy, spec.service_account) = (String::new(), String::new());
    spec.tolerations.shrink_to_fit();
    status.conditions.shrink_to_fit();
    status.pod_ips.shrink_to_fit();
    status.host_ips.shrink_to_fit();
    pod.metadata.managed_fields = Vec::new();
    pod
}

/// Number of changes that a controller can lag behind before it must reconcile all keys.
const CHANGE_BUFFER_SIZE: usize = 16_384;

with_kinds!(caches);

impl Caches {
    /// Subscribes to future changes, except for the renewals of Leases.
    #[must_use]
    pub fn changes(&self) -> broadcast::Receiver<ObjectChange> {
        self.changes.subscribe()
    }

    /// Returns the revisions of the caches that rollout decisions depend on.
    #[must_use]
    pub fn revisions(&self) -> Shown {
        Shown {
            pods: self.pods.known_revision(),
            replica_sets: self.replica_sets.known_revision(),
            deployments: self.deployments.known_revision(),
            replication_controllers: self.replication_controllers.known_revision(),
            nodes: self.nodes.known_revision(),
        }
    }

    pub(super) async fn watch_kind<K>(&self, kind: CachedKind, cache: &Cache<K>, client: &Client) -> Error
    where
        K: Meta + TryFrom<Object, Error = Kind> + Send + Sync + 'static,
    {
        let publish = |change: Change<K>| {
            self.graph.record_change(
                kind,
                change.old.as_ref().map(|old| old.meta()),
                change.new.as_ref().map(|new| new.meta()),
            );
            self.publish(kind, change.old, change.new);
        };
        cache.follow(client.clone(), Selection::all(kind.kind()), publish).await
    }

    pub(super) fn publish<K: Meta + Send + Sync + 'static>(
        &self,
        kind: CachedKind,
        old: Option<Arc<K>>,
        new: Option<Arc<K>>,
    ) {
        let change = ObjectChange { kind, old: old.map(Into::into), new: new.map(Into::into) };
        // Renewals are the only changes in an idle cluster. No controller reacts to one, but each would be woken.
        if !change.is_lease_renewal() {
            // Sending fails if no controller is subscribed, which is normal on a standby replica.
            drop(self.changes.send(change));
        }
    }
}

impl Default for Caches {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn lease_changes_that_the_garbage_collector_needs_are_not_renewals() {
        let lease = |metadata: Value| {
            Some(SharedMeta(Arc::new(serde_json::from_value::<Lease>(json!({"metadata": metadata})).unwrap())))
        };
        let is_renewal =
            |new| ObjectChange { kind: CachedKind::Lease, old: lease(json!({"uid": "a"})), new }.is_lease_renewal();
        assert!(is_renewal(lease(json!({"uid": "a", "resourceVersion": "2"}))));
        assert!(!is_renewal(None));
        assert!(!is_renewal(lease(json!({"uid": "b"}))));
        assert!(!is_renewal(lease(json!({"uid": "a", "ownerReferences": [{"uid": "c"}]}))));
        assert!(!is_renewal(lease(json!({"uid": "a", "deletionTimestamp": "2025-01-01T00:00:00Z"}))));
    }

    #[test]
    fn cached_pod_keeps_controller_fields_and_full_status() {
        let read = json!({"name": "c", "image": "i", "ports": [{"containerPort": 80}], "restartPolicy": "Always",
            "resources": {"requests": {"cpu": "1"}}});
        let mut full = read.clone();
        (full["env"], full["args"]) = (json!([{"name": "A", "value": "b"}]), json!(["x"]));
        let pod = |container: &Value| {
            let spec = json!({"initContainers": [container], "containers": [container], "volumes": [{"name": "v"}]});
            let status = json!({"containerStatuses": [{"name": "c", "imageID": "d"}]});
            serde_json::from_value::<Pod>(json!({"spec": spec, "status": status})).unwrap()
        };
        assert_eq!(strip_pod(pod(&full)), pod(&read));
    }
}
