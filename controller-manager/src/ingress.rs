//! Publishes the address of the cluster's edge in the status of Ingresses and Gateways. Only the leader writes status.
//!
//! With `--edge-on-nodes`, the nodes serve that address. Otherwise every replica listens on it and routes from its own
//! caches. Nothing listens while the cluster has no Ingress or Gateway.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use squall_api::kinds::Meta;
use squall_client::{Client, Reason, ResourceRef, WriteOptions};
use squall_edge::{Changes, Edge, Inputs, configures_edge, is_entry_point, status};
use squall_platform::net::BACKLOG;
use squall_server::flags::ControllerManagerFlags;
use squall_server::{Timing, ports};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::watch;

use crate::runtime::{CachedKind, Caches, ObjectChange};

/// The delay before another attempt to listen.
const LISTEN_RETRY_DELAY: Duration = Duration::from_secs(5);
/// The interval between checks whether a node listens yet.
const NODE_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The delay before another attempt to write a status.
const STATUS_RETRY_DELAY: Duration = Duration::from_secs(5);

/// The edge of a cluster. Clones refer to the same edge.
#[derive(Clone)]
pub struct IngressController {
    address: SocketAddr,
    is_on_nodes: bool,
    caches: Caches,
    timing: Timing,
    /// The address that is being listened on, whose port may be a fallback.
    listening: watch::Sender<Option<SocketAddr>>,
}

impl IngressController {
    /// Returns `None` if the cluster has no address for an edge: in a simulation, or if it spans several hosts.
    #[must_use]
    pub fn new(flags: &ControllerManagerFlags, caches: &Caches, timing: Timing) -> Option<Self> {
        let address = Edge::address_in_cluster(&flags.apiserver)?;
        let listening = watch::Sender::new(None);
        Some(Self { address, is_on_nodes: flags.edge_on_nodes, caches: caches.clone(), timing, listening })
    }

    /// Runs the edge whenever the cluster has an Ingress or a Gateway.
    pub async fn serve(&self) -> Infallible {
        let mut changes = self.caches.changes();
        self.caches.complete().await;
        loop {
            while !self.is_needed() {
                wait_for_routes(&mut changes, None).await;
            }
            let notifications = Arc::new(Changes::default());
            let started = match self.is_on_nodes {
                true => Ok((ports::bound(self.address), None)),
                false => self.listen(notifications.clone()).map(|edge| (Some(edge.address()), Some(edge))),
            };
            match started {
                Ok((None, _)) => tokio::time::sleep(NODE_POLL_INTERVAL).await,
                Ok((address, _edge)) => {
                    self.listening.send_replace(address);
                    while self.is_needed() {
                        wait_for_routes(&mut changes, Some(&notifications)).await;
                    }
                    self.listening.send_replace(None);
                }
                Err(error) => {
                    tracing::warn!(address = %self.address, %error, "failed to listen for Ingresses and Gateways");
                    tokio::time::sleep(LISTEN_RETRY_DELAY).await;
                }
            }
        }
    }

    /// Fills in the status of new Ingresses, Gateways and routes. Never returns.
    pub async fn publish(self, client: Client) {
        let mut listening = self.listening.subscribe();
        loop {
            let address = *listening.borrow_and_update();
            let publishing = async {
                let Some(address) = address else { return std::future::pending::<()>().await };
                loop {
                    // A pass covers all earlier changes, so a new subscription skips them.
                    let mut changes = self.caches.changes();
                    let is_complete = self.write_statuses(&client, address).await;
                    let changed = wait_for_routes(&mut changes, None);
                    if is_complete {
                        changed.await;
                    } else {
                        drop(tokio::time::timeout(STATUS_RETRY_DELAY, changed).await);
                    }
                }
            };
            tokio::select! {
                _ = listening.changed() => {}
                () = publishing => {}
            }
        }
    }

    fn is_needed(&self) -> bool {
        let untyped = &self.caches.untyped;
        let mut kinds = untyped.kinds().into_iter().filter(|kind| is_entry_point(*kind));
        kinds.any(|kind| untyped.cache(kind).is_some_and(|cache| !cache.is_empty()))
    }

    fn listen(&self, changes: Arc<Changes>) -> io::Result<Edge> {
        let socket = ports::bind_shared(self.address)?;
        if let Some(notice) = ports::notice(self.address, socket.local_addr()?) {
            tracing::info!("{notice}");
        }
        let caches = self.caches.clone();
        let inputs = Inputs {
            services: caches.services.clone(),
            slices: caches.endpoint_slices.clone(),
            pods: caches.pods.clone(),
            namespaces: caches.namespaces.clone(),
            objects: Box::new(move || objects(&caches).into_iter().map(|(_, object)| object).collect()),
            changes,
            divisor: self.timing.divisor,
        };
        Edge::with_inputs(socket.listen(BACKLOG)?, inputs)
    }

    /// Writes each status that is out of date. Returns false if a write should be tried again.
    async fn write_statuses(&self, client: &Client, address: SocketAddr) -> bool {
        let mut is_complete = true;
        let objects = objects(&self.caches);
        let related: Vec<&Value> = objects.iter().map(|(_, object)| object).collect();
        let now = squall_platform::time::now().strftime("%Y-%m-%dT%H:%M:%SZ").to_string();
        for (resource, object) in &objects {
            let Some(status) = status::desired(object, &related, address, &now) else { continue };
            // The resource version keeps this from overwriting what another controller has written meanwhile.
            let version = object.pointer("/metadata/resourceVersion");
            let patch = json!({"metadata": {"resourceVersion": version}, "status": status});
            let written = client.patch(&resource.clone().subresource("status"), &patch, WriteOptions::default()).await;
            if let Some(error) = written.err().filter(|error| !error.is(Reason::Conflict) && !error.is_not_found()) {
                tracing::warn!(object = resource.path(), %error, "failed to publish the address of the edge");
                is_complete = false;
            }
        }
        is_complete
    }
}

/// Returns the objects that configure an edge.
fn objects(caches: &Caches) -> Vec<(ResourceRef, Value)> {
    let kinds = caches.untyped.kinds().into_iter().filter(|kind| configures_edge(*kind));
    let objects = kinds.flat_map(|kind| caches.untyped.all(kind).into_iter().map(move |object| (kind, object)));
    objects
        .map(|(kind, object)| {
            (ResourceRef::object(kind, &object.meta().namespace, &object.meta().name), object.0.to_json())
        })
        .collect()
}

/// Waits until an object that configures an edge may have changed. Meanwhile, reports all changes to `edge`.
async fn wait_for_routes(changes: &mut Receiver<ObjectChange>, edge: Option<&Changes>) {
    let report = |notify: fn(&Changes)| edge.into_iter().for_each(notify);
    loop {
        match changes.recv().await.map(|change| change.kind) {
            Ok(CachedKind::Untyped(kind)) if configures_edge(kind) => break,
            Err(RecvError::Lagged(_)) => break,
            Ok(CachedKind::Service) => report(Changes::routes),
            Ok(CachedKind::EndpointSlice) => report(Changes::endpoints),
            Ok(CachedKind::Pod | CachedKind::Namespace) => report(Changes::pods),
            Ok(_) => {}
            // Unreachable, because the caches hold the sender.
            Err(RecvError::Closed) => std::future::pending().await,
        }
    }
    report(Changes::routes);
}
