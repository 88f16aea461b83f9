//! The cluster state that an edge reads, and the notifications that it has changed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::Value;
use squall_api::core::v1::{Namespace, Pod, Service};
use squall_api::discovery::v1::EndpointSlice;
use squall_client::Cache;
use tokio::sync::Notify;

/// The caches that an edge reads. Whoever keeps them up to date must report to [`Inputs::changes`].
pub struct Inputs {
    pub services: Cache<Service>,
    pub slices: Cache<EndpointSlice>,
    /// Needed only for NetworkPolicies and readiness gates.
    pub pods: Cache<Pod>,
    /// Needed only for NetworkPolicies.
    pub namespaces: Cache<Namespace>,
    /// Returns the objects of the kinds that [`configures_edge`](crate::configures_edge) accepts.
    pub objects: Box<dyn Fn() -> Vec<Value> + Send + Sync>,
    pub changes: Arc<Changes>,
    /// How much faster than real time the cluster runs. The delays of profiles are divided by this.
    pub divisor: u32,
}

/// Wakes an edge when its [`Inputs`] change. Notifications that arrive together cause one update.
#[derive(Debug, Default)]
pub struct Changes {
    are_routes_stale: AtomicBool,
    reads_pods: AtomicBool,
    wake: Notify,
}

impl Changes {
    /// Reports a change of a Service or of [`Inputs::objects`].
    pub fn routes(&self) {
        self.are_routes_stale.store(true, Ordering::SeqCst);
        self.wake.notify_one();
    }

    /// Reports a change of an EndpointSlice.
    pub fn endpoints(&self) {
        self.wake.notify_one();
    }

    /// Reports a change of a pod or a namespace.
    pub fn pods(&self) {
        if self.reads_pods.load(Ordering::SeqCst) {
            self.wake.notify_one();
        }
    }

    pub(crate) async fn wait(&self) {
        self.wake.notified().await;
    }

    /// Returns whether the routes have changed since the last call.
    pub(crate) fn take_routes(&self) -> bool {
        self.are_routes_stale.swap(false, Ordering::SeqCst)
    }

    pub(crate) fn set_reads_pods(&self, reads_pods: bool) {
        self.reads_pods.store(reads_pods, Ordering::SeqCst);
    }
}
