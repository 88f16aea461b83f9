//! Keeps the routing state of an edge in step with its inputs and with time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use squall_api::discovery::v1::EndpointSlice;
use squall_api::{Kind, patch};
use squall_client::{Client, ResourceRef, WriteOptions};
use squall_network_policy::Policy;
use squall_platform::is_simulated;
use squall_platform::task::JoinSet;
use squall_platform::time::Instant;
use tokio::sync::watch;

use crate::endpoints::{self, READINESS_GATE};
use crate::inputs::Inputs;
use crate::json;
use crate::pod_network::PodNetwork;
use crate::table::{Destination, Overrides, Table};
use crate::upstream::Upstream;

/// The pause between two updates, as a multiple of the time that the last update took.
const UPDATE_PAUSE_FACTOR: u32 = 4;
const MAX_UPDATE_PAUSE: Duration = Duration::from_secs(1);

/// The namespace and name of an object.
type Key = (String, String);

/// What the proxy needs to forward a request.
#[derive(Default)]
pub struct Routing {
    pub table: Table,
    /// One upstream for each of the table's destinations.
    pub upstreams: Vec<Arc<Upstream>>,
}

pub struct Router {
    inputs: Inputs,
    overrides: Overrides,
    network: PodNetwork,
    policies: Vec<Policy>,
    routing: watch::Sender<Arc<Routing>>,
    gates: Option<Gates>,
    /// When the next delay of a target ends.
    next_change: Option<Instant>,
}

/// Sets the readiness gates of pods.
struct Gates {
    client: Client,
    /// The pods whose gate is being set.
    requested: BTreeSet<Key>,
    writes: JoinSet<()>,
}

impl Router {
    /// Creates a router that reflects the current inputs. With a `gate_client`, it sets readiness gates.
    pub fn new(inputs: Inputs, overrides: Overrides, network: PodNetwork, gate_client: Option<Client>) -> Self {
        let gates = gate_client.map(|client| Gates { client, requested: BTreeSet::new(), writes: JoinSet::new() });
        let routing = watch::Sender::new(Arc::default());
        let mut router = Self { inputs, overrides, network, policies: Vec::new(), routing, gates, next_change: None };
        router.update_routes();
        router.update_targets();
        router
    }

    /// Returns the current routing. The channel closes when the router stops.
    pub fn routing(&self) -> watch::Receiver<Arc<Routing>> {
        self.routing.subscribe()
    }

    /// Follows the inputs. Never returns.
    pub async fn run(mut self) {
        let changes = self.inputs.changes.clone();
        loop {
            match self.next_change {
                // The targets need an update whether or not the deadline came first.
                Some(deadline) => drop(tokio::time::timeout_at(deadline, changes.wait()).await),
                None => changes.wait().await,
            }
            let began = Instant::now();
            if changes.take_routes() {
                self.update_routes();
            }
            self.update_targets();
            // An update reads all routes, so a burst of changes must not cause one update each.
            if !is_simulated() {
                tokio::time::sleep(began.elapsed().saturating_mul(UPDATE_PAUSE_FACTOR).min(MAX_UPDATE_PAUSE)).await;
            }
        }
    }

    fn update_routes(&mut self) {
        let inputs = &self.inputs;
        let objects = (inputs.objects)();
        let policies = objects.iter().filter(|object| json::kind(object) == "NetworkPolicy");
        self.policies = policies.map(|policy| Policy::from_json(policy, json::namespace(policy))).collect();
        inputs.changes.set_reads_pods(self.gates.is_some() || !self.policies.is_empty());

        let table = Table::build(&objects, &|namespace, name| inputs.services.get(namespace, name), &self.overrides);
        let previous = self.routing.borrow().clone();
        let known: BTreeMap<&Destination, &Arc<Upstream>> =
            previous.upstreams.iter().map(|upstream| (&upstream.destination, upstream)).collect();
        let slices = self.slices_by_service();
        let upstream = |destination: &Destination| match known.get(destination) {
            Some(upstream) => Arc::clone(upstream),
            None => {
                // Requests may use the upstream as soon as it is published, so it needs its targets first.
                let upstream = Upstream::new(destination.clone(), inputs.divisor);
                upstream.update(&self.endpoints(destination, &slices), Instant::now());
                Arc::new(upstream)
            }
        };
        let upstreams = table.destinations.iter().map(upstream).collect();
        self.routing.send_replace(Arc::new(Routing { table, upstreams }));
    }

    fn update_targets(&mut self) {
        let now = Instant::now();
        let routing = self.routing.borrow().clone();
        let slices = self.slices_by_service();
        let mut next_changes = Vec::new();
        // Whether each pod that waits for its gate is registered in all of its upstreams.
        let mut gated: BTreeMap<Key, bool> = BTreeMap::new();
        for upstream in &routing.upstreams {
            let endpoints = self.endpoints(&upstream.destination, &slices);
            next_changes.extend(upstream.update(&endpoints, now));
            for (address, pod) in endpoints.gated.iter().filter(|_| self.sets_gates_for(&upstream.destination)) {
                let key = (pod.metadata.namespace.clone(), pod.metadata.name.clone());
                *gated.entry(key).or_insert(true) &= upstream.is_registered(*address);
            }
        }
        self.next_change = next_changes.into_iter().min();
        if let Some(gates) = &mut self.gates {
            gates.open(gated.into_iter().filter_map(|(pod, is_registered)| is_registered.then_some(pod)).collect());
        }
    }

    /// An edge that is started for one Service leaves the pods of other Services to their own edges.
    fn sets_gates_for(&self, destination: &Destination) -> bool {
        let own = self.overrides.default_backend.as_ref();
        own.is_none_or(|own| own.namespace == destination.namespace && own.service == destination.service)
    }

    fn slices_by_service(&self) -> BTreeMap<Key, Vec<Arc<EndpointSlice>>> {
        let mut by_service: BTreeMap<Key, Vec<_>> = BTreeMap::new();
        for slice in self.inputs.slices.all() {
            if let Some(service) = slice.metadata.labels.get(squall_endpoints::SERVICE_NAME_LABEL) {
                by_service.entry((slice.metadata.namespace.clone(), service.clone())).or_default().push(slice);
            }
        }
        by_service
    }

    fn endpoints(&self, to: &Destination, slices: &BTreeMap<Key, Vec<Arc<EndpointSlice>>>) -> endpoints::Endpoints {
        let slices = slices.get(&(to.namespace.clone(), to.service.clone())).map_or(&[][..], Vec::as_slice);
        endpoints::of(to, slices, &self.policies, &self.network, &self.inputs)
    }
}

impl Gates {
    /// Sets the gate of each of these pods, unless that has already been requested.
    fn open(&mut self, pods: BTreeSet<Key>) {
        while self.writes.try_join_next().is_some() {}
        for (namespace, name) in pods.difference(&self.requested) {
            let client = self.client.persistent();
            let pod = ResourceRef::object(Kind::Pod, namespace, name).subresource("status");
            let body = json!({"status": {"conditions": [{"type": READINESS_GATE, "status": "True"}]}}).to_string();
            self.writes.spawn(async move {
                let written = client.patch_as(&pod, patch::STRATEGIC, body.into_bytes(), WriteOptions::default()).await;
                if let Some(error) = written.err().filter(|error| !error.is_not_found()) {
                    tracing::warn!(pod = pod.name, %error, "failed to set the readiness gate");
                }
            });
        }
        self.requested = pods;
    }
}
