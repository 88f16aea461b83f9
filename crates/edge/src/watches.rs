//! The watches of an edge that has no other source of cluster state. Each starts only once it is needed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use squall_api::apiextensions::v1::CustomResourceDefinition;
use squall_api::core::v1::{Namespace, Pod, Service};
use squall_api::discovery::v1::EndpointSlice;
use squall_api::kinds::{CustomName, Meta, has_condition};
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};
use squall_client::{Cache, Client, Selection};
use squall_platform::task::JoinSet;
use tokio::sync::Notify;

use crate::inputs::{Changes, Inputs};
use crate::kinds::{is_entry_point, is_read};

/// The delay before a rejected watch is retried. The apiserver may not know a new kind yet.
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// How long a new watch may keep the next ones from starting. Its kind may have been deleted again.
const SYNC_TIMEOUT: Duration = Duration::from_secs(10);

/// The watches that feed the [`Inputs`] of an edge. They stop when this is dropped.
pub struct Watches {
    client: Client,
    services: Cache<Service>,
    slices: Cache<EndpointSlice>,
    changes: Arc<Changes>,
    pods: Cache<Pod>,
    namespaces: Cache<Namespace>,
    definitions: Cache<CustomResourceDefinition>,
    objects: Arc<Mutex<BTreeMap<Kind, Cache<Untyped>>>>,
    /// The kinds that are being watched.
    started: Vec<Kind>,
    /// Notified when more watches may be needed.
    rescan: Arc<Notify>,
    tasks: JoinSet<()>,
}

/// An object of any kind.
struct Untyped(Object);

impl Meta for Untyped {
    fn meta(&self) -> &ObjectMeta {
        self.0.meta()
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        self.0.meta_mut()
    }
}

impl TryFrom<Object> for Untyped {
    type Error = Kind;

    fn try_from(object: Object) -> Result<Self, Kind> {
        Ok(Self(object))
    }
}

impl Watches {
    /// Creates a set without any watch.
    #[must_use]
    pub fn new(client: Client) -> Self {
        Self {
            client,
            services: Cache::new(),
            slices: Cache::new(),
            changes: Arc::default(),
            pods: Cache::new(),
            namespaces: Cache::new(),
            definitions: Cache::new(),
            objects: Arc::default(),
            started: Vec::new(),
            rescan: Arc::default(),
            tasks: JoinSet::new(),
        }
    }

    /// Starts the watches of Services, EndpointSlices and NetworkPolicies, and returns the inputs that they feed.
    pub async fn start(&mut self, divisor: u32) -> Inputs {
        self.follow(Kind::Service, self.services.clone(), Changes::routes).await;
        self.follow(Kind::EndpointSlice, self.slices.clone(), Changes::endpoints).await;
        self.follow_networking("networkpolicies").await;
        let objects = self.objects.clone();
        Inputs {
            services: self.services.clone(),
            slices: self.slices.clone(),
            pods: self.pods.clone(),
            namespaces: self.namespaces.clone(),
            objects: Box::new(move || {
                objects.lock().values().flat_map(Cache::all).map(|object| object.0.to_json()).collect()
            }),
            changes: self.changes.clone(),
            divisor,
        }
    }

    /// Waits until the cluster has an Ingress or a Gateway. Until then, only routes are watched.
    pub async fn wait_until_needed(&mut self) {
        self.follow_routes().await;
        self.extend_until(Self::is_needed).await;
    }

    /// Waits until the cluster has no Ingress and no Gateway.
    pub async fn wait_until_unneeded(&mut self) {
        self.extend_until(|watches| !watches.is_needed()).await;
    }

    fn is_needed(&self) -> bool {
        self.objects.lock().iter().any(|(kind, cache)| is_entry_point(*kind) && !cache.is_empty())
    }

    async fn extend_until(&mut self, is_done: fn(&Self) -> bool) {
        self.extend().await;
        while !is_done(self) {
            self.rescan.notified().await;
            self.extend().await;
        }
    }

    /// Starts the watches of routes and their classes.
    pub(crate) async fn follow_routes(&mut self) {
        self.follow_networking("ingresses").await;
        self.follow_networking("ingressclasses").await;
        self.follow(Kind::CustomResourceDefinition, self.definitions.clone(), |_| {}).await;
    }

    pub(crate) async fn follow_pods(&mut self) {
        self.follow(Kind::Pod, self.pods.clone(), Changes::pods).await;
    }

    /// Starts the watches that the cluster's NetworkPolicies and CustomResourceDefinitions call for.
    pub async fn extend(&mut self) {
        let has_policies =
            self.objects.lock().iter().any(|(kind, cache)| kind.info().kind == "NetworkPolicy" && !cache.is_empty());
        if has_policies {
            self.follow_pods().await;
            self.follow(Kind::Namespace, self.namespaces.clone(), Changes::pods).await;
        }
        let kinds: Vec<Kind> = self.definitions.all().iter().filter_map(|definition| read_kind(definition)).collect();
        for kind in kinds {
            self.follow_objects(kind).await;
        }
    }

    /// Keeps the watches running, and starts more when needed. Never returns.
    pub(crate) async fn run(mut self) {
        self.extend_until(|_| false).await;
    }

    async fn follow_networking(&mut self, plural: &str) {
        if let Some(kind) = Kind::find("networking.k8s.io", plural) {
            self.follow_objects(kind).await;
        }
    }

    async fn follow_objects(&mut self, kind: Kind) {
        let cache = self.objects.lock().entry(kind).or_default().clone();
        self.follow(kind, cache, Changes::routes).await;
    }

    /// Starts to fill a cache unless its kind is already watched, and waits for the first list.
    async fn follow<K>(&mut self, kind: Kind, cache: Cache<K>, report: fn(&Changes))
    where
        K: Meta + TryFrom<Object, Error = Kind> + Send + Sync + 'static,
    {
        if self.started.contains(&kind) {
            return;
        }
        self.started.push(kind);
        let (client, changes, filled) = (self.client.clone(), self.changes.clone(), cache.clone());
        let adds_watches = ["CustomResourceDefinition", "NetworkPolicy"].contains(&kind.info().kind);
        let rescan = (adds_watches || is_entry_point(kind)).then(|| self.rescan.clone());
        self.tasks.spawn(async move {
            loop {
                let changed = |_| {
                    report(&changes);
                    if let Some(rescan) = &rescan {
                        rescan.notify_one();
                    }
                };
                let error = filled.follow(client.clone(), Selection::all(kind), changed).await;
                tracing::debug!(kind = kind.info().kind, %error, "the apiserver rejected a watch of the edge");
                tokio::time::sleep(RETRY_DELAY).await;
            }
        });
        if tokio::time::timeout(SYNC_TIMEOUT, cache.wait_for(1)).await.is_err() {
            tracing::warn!(kind = kind.info().kind, "the edge continues without a complete list");
        }
    }
}

/// Returns the kind that a definition serves, if the edge reads it.
fn read_kind(definition: &CustomResourceDefinition) -> Option<Kind> {
    let spec = &definition.spec;
    if !is_read(&spec.group, &spec.names.kind) || !has_condition(definition, "Established") {
        return None;
    }
    let version = spec.versions.iter().filter(|version| version.served).max_by_key(|version| version.storage)?;
    Kind::of_custom(&CustomName {
        group: spec.group.clone(),
        version: version.name.clone(),
        kind: spec.names.kind.clone(),
        plural: spec.names.plural.clone(),
        singular: spec.names.singular.clone(),
        is_namespaced: spec.scope == "Namespaced",
    })
}
