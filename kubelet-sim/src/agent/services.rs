//! Keeps the runtime's Service routing table up to date.

use std::time::Duration;

use squall_api::Kind;
use squall_api::core::v1::{Service, ServiceSpec, ServiceStatus};
use squall_api::discovery::v1::EndpointSlice;
use squall_api::event_record::{EventRecord, EventType};
use squall_client::events::Recorder;
use squall_client::{Cache, Change, Client, Error, Selection};
use squall_proto::squall::cri::v1 as cri;
use squall_server::Timing;
use tokio::time::Instant;
use tonic::Code;

use super::bound_pods::BoundPods;
use super::dns;
use super::proxy_lag::ProxyLag;
use super::routes::{self, Route, ServedNode};
use super::runtime_client::Runtime;

const RETRY_DELAY: Duration = Duration::from_millis(100);
/// The pause between two table updates, as a multiple of the time that the last update took.
const SYNC_PAUSE_FACTOR: u32 = 4;
const MAX_SYNC_PAUSE: Duration = Duration::from_secs(1);
/// An unchanged table is sent again after this time (kube-proxy: `syncPeriod`).
const RESYNC_INTERVAL: Duration = Duration::from_secs(30);
/// The resync interval while an address could not be bound, because its port may become free.
const REBIND_INTERVAL: Duration = Duration::from_secs(2);

/// kube-proxy updates its rules at most once in this time (its `minSyncPeriod`).
const MIN_SYNC_SECONDS: i64 = 1;

/// How a node imitates the rate limit of kube-proxy (Kubernetes: `BoundedFrequencyRunner`).
#[derive(Clone, Copy, Default)]
pub struct Delays {
    /// The pause after each update. A change is applied at once if it comes after that pause.
    after_update: Duration,
    /// The delay of each removal of an endpoint. Other changes are applied at once. In a busy cluster, the rate limit
    /// can have this effect, and it is the worst case for a rollout.
    of_removal: Duration,
}

/// Returns the delays of a node. A cluster whose time runs fast has none, unless its flags ask for the worst case.
pub fn delay(assumes_worst_case: bool, timing: Timing) -> Delays {
    let period = timing.seconds(MIN_SYNC_SECONDS);
    match (assumes_worst_case, timing.divisor) {
        (true, _) => Delays { of_removal: period, ..Delays::default() },
        (false, 1) => Delays { after_update: period, ..Delays::default() },
        (false, _) => Delays::default(),
    }
}

/// Watches Services and endpoints, and updates the routing table. Returns only on an unrecoverable error.
///
/// `nodes` returns the nodes that run in this process.
pub async fn follow(
    nodes: &(dyn Fn() -> Vec<ServedNode> + Sync),
    client: &Client,
    runtime: &Runtime,
    recorder: &Recorder,
    bound_pods: &BoundPods,
    delays: Delays,
) -> Error {
    let services = &bound_pods.services;
    let slices = Cache::<EndpointSlice>::new();
    let changed = &bound_pods.changed;
    let sources = RouteSources { services, slices: &slices, bound_pods, nodes, recorder, delays };
    let service_changed = |change: Change<Service>| {
        if change.old.as_deref().map(routed_parts) != change.new.as_deref().map(routed_parts) {
            changed.notify_one();
        }
        bound_pods.service_logs.record(change);
    };
    let routing = async {
        tokio::select! {
            error = slices.follow(client.clone(), Selection::all(Kind::EndpointSlice), |_| changed.notify_one()) => error,
            () = sources.sync(runtime) => std::future::pending().await,
        }
    };
    tokio::select! {
        error = services.follow(client.clone(), Selection::all(Kind::Service), service_changed) => error,
        error = routing => error,
    }
}

/// Returns the parts of a Service that the table depends on.
fn routed_parts(service: &Service) -> (&str, &ServiceSpec, &ServiceStatus) {
    (&service.metadata.uid, &service.spec, &service.status)
}

/// The inputs of the routing table.
struct RouteSources<'a> {
    services: &'a Cache<Service>,
    slices: &'a Cache<EndpointSlice>,
    bound_pods: &'a BoundPods,
    nodes: &'a (dyn Fn() -> Vec<ServedNode> + Sync),
    recorder: &'a Recorder,
    delays: Delays,
}

impl RouteSources<'_> {
    /// Keeps the runtime's table in sync with the cached objects. Returns if the runtime watches Services itself.
    async fn sync(&self, runtime: &Runtime) {
        self.services.wait_for(1).await;
        self.slices.wait_for(1).await;
        let mut reported = Vec::new();
        let mut sent = Vec::new();
        let mut lag = ProxyLag::new(self.delays.of_removal);
        loop {
            let start = Instant::now();
            let routes = lag.apply(&sent, self.routes(), start);
            let ports = routes.iter().map(|route| route.port.clone()).collect();
            let names = dns::host_names(&self.services.all(), &self.slices.all());
            match runtime.clone().set_services(cri::SetServicesRequest { ports, names }).await {
                Ok(reply) => {
                    let unbound = reply.into_inner().unbound;
                    unbound
                        .iter()
                        .filter(|unbound| !reported.contains(*unbound))
                        .for_each(|new| self.report(&routes, new));
                    (reported, sent) = (unbound, routes);
                    // Throttle updates, because the table is large when there are many nodes.
                    let pause = start.elapsed().saturating_mul(SYNC_PAUSE_FACTOR).min(MAX_SYNC_PAUSE);
                    tokio::time::sleep(pause.max(self.delays.after_update)).await;
                    // Send the table again after a change or a timeout.
                    let interval = if reported.is_empty() { RESYNC_INTERVAL } else { REBIND_INTERVAL };
                    let lag_left = lag.next_due().map(|due| due.saturating_duration_since(Instant::now()));
                    let interval = lag_left.map_or(interval, |left| left.min(interval));
                    tokio::time::timeout(interval, self.bound_pods.changed.notified()).await.ok();
                }
                Err(error) if error.code() == Code::AlreadyExists => return,
                Err(error) => {
                    tracing::debug!(%error, "could not send the services to the runtime");
                    tokio::time::sleep(RETRY_DELAY).await;
                }
            }
        }
    }

    fn routes(&self) -> Vec<Route> {
        let mut routes = routes::service_routes(&self.services.all(), &self.slices.all(), &(self.nodes)());
        routes.extend(self.bound_pods.with_host_ports().iter().flat_map(|pod| routes::host_ports(pod)));
        routes
    }

    /// Records a warning that a port could not be bound as requested.
    fn report(&self, routes: &[Route], cri::Unbound { name, reason }: &cri::Unbound) {
        tracing::warn!(name, reason, "could not bind an address as requested");
        let Some(route) = routes.iter().find(|route| route.port.name == *name) else { return };
        // Every node serves every Service and would record the same event. To avoid duplicates, only the node that runs
        // the first backend records it.
        let is_local = |first: &cri::Endpoint| (self.nodes)().iter().any(|node| node.range.contains(&first.address));
        if route.port.backends.first().is_some_and(is_local) {
            self.recorder.record(EventRecord {
                object: route.object.clone(),
                event_type: EventType::Warning,
                reason: "NotAsInKubernetes",
                message: reason.clone(),
            });
        }
    }
}
