//! Caches the pods bound to the nodes of this process, and delivers each pod change to its node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use squall_api::Kind;
use squall_api::core::v1::{Node, Pod, Service};
use squall_client::{Cache, Change, Client, Error, Selection};
use tokio::sync::{Notify, mpsc};

use super::{hints, routes};
use crate::service_links::ServiceLogs;
use crate::volumes::sources::without_token_volume;

/// Maximum number of changes queued for a node. On overflow, the node resyncs its pods from the cache.
const QUEUE_CAPACITY: usize = 4_096;

/// The cached pods of this process's nodes, and all Services.
pub struct BoundPods {
    /// The pods, grouped by node.
    pub pods: Cache<Pod>,
    pub services: Cache<Service>,
    pub service_logs: Arc<ServiceLogs>,
    /// Notified when the Service routing table may have changed.
    pub changed: Notify,
    /// The pods that use host ports, by UID.
    with_host_ports: Mutex<BTreeMap<String, Arc<Pod>>>,
}

impl BoundPods {
    /// Creates an empty cache.
    pub fn new() -> Self {
        Self {
            pods: Cache::grouped(|pod: &Pod| &pod.spec.node_name).transformed(without_token_volume),
            services: Cache::new(),
            service_logs: Arc::default(),
            changed: Notify::new(),
            with_host_ports: Mutex::default(),
        }
    }

    /// Returns the pods that use host ports.
    pub fn with_host_ports(&self) -> Vec<Arc<Pod>> {
        self.with_host_ports.lock().values().cloned().collect()
    }

    /// Watches the pods that match the field selector `fields`, and calls `on_change` for each change. Returns only on
    /// an unrecoverable error.
    pub async fn follow(&self, client: &Client, fields: String, on_change: impl Fn(Change<Pod>)) -> Error {
        let selection = Selection { fields, ..Selection::all(Kind::Pod) };
        self.pods
            .follow(client.clone(), selection, |change| {
                self.update_host_ports(&change);
                on_change(change);
            })
            .await
    }

    /// Requests a new routing table if a node has moved to another zone.
    pub fn node_changed(&self, change: &Change<Node>) {
        if change.old.as_deref().and_then(hints::zone) != change.new.as_deref().and_then(hints::zone) {
            self.changed.notify_one();
        }
    }

    fn update_host_ports(&self, change: &Change<Pod>) {
        let has_ports = |pod: &&Arc<Pod>| routes::has_host_ports(pod);
        let old = change.old.as_ref().filter(has_ports);
        let new = change.new.as_ref().filter(has_ports);
        let mut pods = self.with_host_ports.lock();
        match (old, new) {
            (_, Some(new)) => drop(pods.insert(new.metadata.uid.clone(), new.clone())),
            (Some(old), None) => drop(pods.remove(&old.metadata.uid)),
            (None, None) => return,
        }
        drop(pods);
        self.changed.notify_one();
    }
}

/// Sends pod changes to one node.
#[derive(Clone)]
pub struct ChangeSender {
    changes: mpsc::Sender<Change<Pod>>,
    missed: Arc<AtomicBool>,
}

/// Receives the pod changes of one node.
pub struct ChangeReceiver {
    changes: mpsc::Receiver<Change<Pod>>,
    missed: Arc<AtomicBool>,
}

/// Creates a channel for the changes of one node.
pub fn channel() -> (ChangeSender, ChangeReceiver) {
    let (sender, changes) = mpsc::channel(QUEUE_CAPACITY);
    let missed = Arc::new(AtomicBool::new(false));
    (ChangeSender { changes: sender, missed: missed.clone() }, ChangeReceiver { changes, missed })
}

impl ChangeSender {
    /// Sends a change, or records an overflow if the queue is full.
    pub fn send(&self, change: Change<Pod>) {
        if self.changes.try_send(change).is_err() {
            self.missed.store(true, Ordering::Relaxed);
        }
    }
}

impl ChangeReceiver {
    /// Waits for the next change.
    pub async fn recv(&mut self) -> Option<Change<Pod>> {
        self.changes.recv().await
    }

    /// Returns whether the queue has overflowed since the last call.
    pub fn missed_any(&self) -> bool {
        self.missed.swap(false, Ordering::Relaxed)
    }
}
