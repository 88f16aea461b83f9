//! Keeps the runtime's Service routing table up to date.

use std::collections::HashSet;
use std::convert::Infallible;
use std::time::Duration;

use squall_api::Kind;
use squall_api::core::v1::Service;
use squall_api::discovery::v1::EndpointSlice;
use squall_api::happening::{EventType, Happening};
use squall_client::events::Recorder;
use squall_client::{Cache, Client, Error, Selection};
use squall_process::Timing;
use squall_process::flags::KubeletFlags;
use squall_proto::squall::cri::v1 as cri;
use tokio::time::Instant;

use super::placed::Placed;
use super::routes::{self, Route, ServedNode};
use super::runtime_client::Runtime;

const RETRY: Duration = Duration::from_millis(100);
/// The pause between two table updates, as a multiple of the time that the last update took.
const REST: u32 = 4;
const LONGEST_REST: Duration = Duration::from_secs(1);
/// The table is sent again after this time, in case the runtime has restarted.
const REPEAT: Duration = Duration::from_secs(2);

/// The maximum lag of kube-proxy (its `minSyncPeriod`), in seconds of cluster time.
const LATE: i64 = 1;

/// Returns how long a node waits before it removes an endpoint.
pub fn delay(flags: &KubeletFlags, timing: Timing) -> Duration {
    if flags.late_services { timing.seconds(LATE) } else { Duration::ZERO }
}

/// Watches Services and endpoints, and updates the routing table. Removals are applied after `delay` and other changes
/// immediately; kube-proxy can behave this way, and it is the worst case for a rollout. `nodes` returns the nodes that
/// run in this process. Returns only on an unrecoverable error.
pub async fn follow(
    nodes: &(dyn Fn() -> Vec<ServedNode> + Sync),
    client: &Client,
    runtime: &Runtime,
    recorder: &Recorder,
    placed: &Placed,
    delay: Duration,
) -> Error {
    let services = &placed.services;
    let slices = Cache::<EndpointSlice>::new();
    let changed = &placed.changed;
    let known = Known { services, slices: &slices, placed, nodes, recorder, delay };
    tokio::select! {
        error = services.follow(client.clone(), Selection::all(Kind::Service), |_| changed.notify_one()) => error,
        error = slices.follow(client.clone(), Selection::all(Kind::EndpointSlice), |_| changed.notify_one()) => error,
        never = known.sync(runtime) => match never {},
    }
}

/// Returns whether `before` has an endpoint that `after` lacks.
fn loses_endpoints(before: &[Route], after: &[Route]) -> bool {
    fn endpoints(routes: &[Route]) -> impl Iterator<Item = (&str, &str, u32)> {
        routes.iter().flat_map(|Route { port, .. }| {
            port.backends.iter().map(|backend| (port.name.as_str(), backend.address.as_str(), backend.port))
        })
    }
    let kept: HashSet<_> = endpoints(after).collect();
    endpoints(before).any(|endpoint| !kept.contains(&endpoint))
}

/// The inputs of the routing table.
struct Known<'a> {
    services: &'a Cache<Service>,
    slices: &'a Cache<EndpointSlice>,
    placed: &'a Placed,
    nodes: &'a (dyn Fn() -> Vec<ServedNode> + Sync),
    recorder: &'a Recorder,
    /// The delay before a removed endpoint is dropped from the table.
    delay: Duration,
}

impl Known<'_> {
    /// Keeps the runtime's table in sync with the cached objects.
    async fn sync(&self, runtime: &Runtime) -> Infallible {
        self.services.wait_for(1).await;
        self.slices.wait_for(1).await;
        let (mut reported, mut sent) = (Vec::new(), Vec::new());
        loop {
            if !self.delay.is_zero() && loses_endpoints(&sent, &self.routes()) {
                tokio::time::sleep(self.delay).await;
            }
            let start = Instant::now();
            let routes = self.routes();
            let ports = routes.iter().map(|route| route.port.clone()).collect();
            let names = routes::names(&self.services.all(), &self.slices.all());
            match runtime.clone().set_services(cri::SetServicesRequest { ports, names }).await {
                Ok(reply) => {
                    let unbound = reply.into_inner().unbound;
                    unbound
                        .iter()
                        .filter(|unbound| !reported.contains(*unbound))
                        .for_each(|new| self.report(&routes, new));
                    (reported, sent) = (unbound, routes);
                    // Throttle updates, because the table is large with many nodes. kube-proxy waits for one second.
                    tokio::time::sleep(start.elapsed().saturating_mul(REST).min(LONGEST_REST)).await;
                    // Send the table again after a change or a timeout.
                    tokio::time::timeout(REPEAT, self.placed.changed.notified()).await.ok();
                }
                Err(error) => {
                    tracing::debug!(%error, "could not send the services to the runtime");
                    tokio::time::sleep(RETRY).await;
                }
            }
        }
    }

    fn routes(&self) -> Vec<Route> {
        let mut routes = routes::of_services(&self.services.all(), &self.slices.all(), &(self.nodes)());
        routes.extend(self.placed.with_host_ports().iter().flat_map(|pod| routes::host_ports(pod)));
        routes
    }

    /// Records a warning that a port could not be bound as requested.
    fn report(&self, routes: &[Route], cri::Unbound { name, reason }: &cri::Unbound) {
        tracing::warn!(name, reason, "could not bind an address as requested");
        let Some(route) = routes.iter().find(|route| route.port.name == *name) else { return };
        // Every node serves every Service, so only the node of the first backend records the event.
        let is_here = |first: &cri::Endpoint| (self.nodes)().iter().any(|node| node.range.contains(&first.address));
        if route.port.backends.first().is_some_and(is_here) {
            self.recorder.record(Happening {
                object: route.object.clone(),
                event_type: EventType::Warning,
                reason: "NotAsInKubernetes",
                message: reason.clone(),
            });
        }
    }
}
