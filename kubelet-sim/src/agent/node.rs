//! Node registration, heartbeats and status updates.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Node, NodeAddress, NodeCondition, NodeSystemInfo};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::metav1::v1::{MicroTime, Time};
use squall_api::resource::Quantity;
use squall_api::timing;
use squall_client::events::Recorder;
use squall_client::{Api, Cache, Client, Error, Reason};
use squall_server::Timing;
use tokio::time::{Instant, MissedTickBehavior};

use super::addresses::PodRange;
use super::capacity::CAPACITY;
use super::runtime_health::{RuntimeHealth, RuntimeState};
use super::service;
use super::volumes::Volumes;

/// The conditions of a healthy node as (type, status, reason, message), with the texts that Kubernetes uses.
const CONDITIONS: [(&str, &str, &str, &str); 4] = [
    ("MemoryPressure", "False", "KubeletHasSufficientMemory", "kubelet has sufficient memory available"),
    ("DiskPressure", "False", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
    ("PIDPressure", "False", "KubeletHasSufficientPID", "kubelet has sufficient PID available"),
    ("Ready", "True", "KubeletReady", "kubelet is posting ready status"),
];
const RUNTIME_DOWN: (&str, &str, &str, &str) = ("Ready", "False", "KubeletNotReady", "container runtime is down");
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Keeps a Node and its Lease up to date.
pub struct NodeAgent {
    pub name: String,
    pub range: PodRange,
    pub client: Client,
    pub recorder: Recorder,
    pub timing: Timing,
    /// The cache of the nodes that this process watches.
    pub nodes: Cache<Node>,
    /// The time of the second heartbeat; the first is sent right after registration. Nodes share this schedule, so that
    /// their heartbeats can be written in one batch.
    pub next_heartbeat: Instant,
    /// The node's volumes. The node status lists the attachable ones.
    pub volumes: Arc<Volumes>,
}

impl NodeAgent {
    /// Registers the node, then sends heartbeats and status updates forever.
    pub(super) async fn run(&self, health: &RuntimeHealth) -> Infallible {
        self.record(&self.new_node(), "Starting", "Starting kubelet.".to_owned());
        self.register().await;
        let mut lease: Option<Lease> = None;
        let mut reported = Instant::now();
        let mut heartbeats = tokio::time::interval_at(self.next_heartbeat, self.timing.node_renew);
        heartbeats.set_missed_tick_behavior(MissedTickBehavior::Skip);
        loop {
            // Box these futures to keep the task small, because most nodes are idle most of the time.
            let renewed = Box::pin(self.renew(lease)).await;
            lease = renewed.inspect_err(|error| tracing::debug!(%error, "could not renew the lease")).ok();
            let attached = &self.volumes.attached;
            let runtime = tokio::select! {
                _ = heartbeats.tick() => health.check(&self.timing),
                () = attached.changed() => health.check(&self.timing),
                () = health.responded_late() => {
                    // A kubelet waits for a whole period after each status update.
                    heartbeats.reset();
                    RuntimeState::Down
                }
            };
            // If the Lease was not renewed or the node is marked as not ready, report the status early.
            let is_early = lease.is_none() || runtime == RuntimeState::Down || attached.needs_report();
            if is_early || reported.elapsed() >= self.timing.node_status || !self.is_ready() {
                match Box::pin(self.report(runtime)).await {
                    Ok(()) => reported = Instant::now(),
                    // Another client updated the node, for example to attach a volume.
                    Err(error) if error.is(Reason::Conflict) => attached.request_report(),
                    Err(error) => tracing::debug!(%error, "could not report the node status"),
                }
            }
        }
    }

    /// Creates the Node unless it exists. A kubelet does this only when it starts, so a Node that is deleted later stays
    /// deleted (Kubernetes: `registerWithAPIServer`).
    async fn register(&self) {
        let nodes: Api<Node> = Api::new(self.client.clone(), "");
        let attempt = || async {
            let node = match nodes.get(&self.name).await {
                Err(error) if error.is(Reason::NotFound) => nodes.create(self.new_node()).await?,
                found => found?,
            };
            self.write_status(node, RuntimeState::Up).await
        };
        while let Err(error) = Box::pin(attempt()).await {
            tracing::debug!(%error, "could not register the node yet");
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    fn is_ready(&self) -> bool {
        self.nodes.get("", &self.name).is_some_and(|node| ready(&node))
    }

    async fn report(&self, runtime: RuntimeState) -> Result<(), Error> {
        let node = Api::<Node>::new(self.client.clone(), "").get(&self.name).await?;
        self.write_status(node, runtime).await
    }

    async fn write_status(&self, node: Node, runtime: RuntimeState) -> Result<(), Error> {
        let nodes: Api<Node> = Api::new(self.client.clone(), "");
        let now = squall_server::faults::now();
        let was_ready = ready(&node);
        let in_use = self.volumes.attached.in_use();
        let mut node = self.with_status(node, runtime, now);
        node.status.volumes_in_use = in_use.iter().cloned().collect();
        let node = nodes.update_status(node).await?;
        self.volumes.attached.set_reported(in_use);
        match (was_ready, runtime) {
            (false, RuntimeState::Up) => self.record_conditions(&node),
            (true, RuntimeState::Down) => {
                self.record(&node, "NodeNotReady", format!("Node {} status is now: NodeNotReady", self.name));
            }
            (true, RuntimeState::Up) | (false, RuntimeState::Down) => {}
        }
        Ok(())
    }

    /// Records events about the node's conditions, as a kubelet does when they change.
    fn record_conditions(&self, node: &Node) {
        let states = ["NodeHasSufficientMemory", "NodeHasNoDiskPressure", "NodeHasSufficientPID", "NodeReady"];
        for reason in states {
            let message = format!("Node {} status is now: {reason}", self.name);
            self.record(node, reason, message);
        }
    }

    fn record(&self, node: &Node, reason: &'static str, message: String) {
        let object = ObjectId::of(node);
        self.recorder.record(EventRecord { object, event_type: EventType::Normal, reason, message });
    }

    fn new_node(&self) -> Node {
        let mut node = Node::default();
        node.metadata.name.clone_from(&self.name);
        for (key, value) in [
            ("kubernetes.io/hostname", self.name.as_str()),
            ("kubernetes.io/os", "linux"),
            ("kubernetes.io/arch", "amd64"),
        ] {
            node.metadata.labels.insert(key.to_owned(), value.to_owned());
        }
        // Cluster time can run faster than real time. Clients need this factor to interpret the durations in objects.
        node.metadata.annotations.insert(timing::DIVISOR.to_owned(), self.timing.divisor.to_string());
        node
    }

    fn with_status(&self, mut node: Node, runtime: RuntimeState, now: Timestamp) -> Node {
        let amounts = CAPACITY.map(|(resource, amount)| (resource.to_owned(), Quantity { string: amount.to_owned() }));
        let status = &mut node.status;
        status.capacity = amounts.clone().into();
        status.allocatable = amounts.into();
        status.conditions = CONDITIONS
            .map(|healthy| if healthy.0 == "Ready" && runtime == RuntimeState::Down { RUNTIME_DOWN } else { healthy })
            .map(|(kind, value, reason, message)| {
                let before = status.conditions.iter().find(|before| before.r#type == kind && before.status == value);
                NodeCondition {
                    r#type: kind.to_owned(),
                    status: value.to_owned(),
                    reason: reason.to_owned(),
                    message: message.to_owned(),
                    last_heartbeat_time: Time::from_timestamp(now),
                    last_transition_time: before
                        .map_or_else(|| Time::from_timestamp(now), |before| before.last_transition_time),
                }
            })
            .into();
        let address = |kind: &str, address: String| NodeAddress { r#type: kind.to_owned(), address };
        status.addresses =
            vec![address("InternalIP", self.range.node().to_string()), address("Hostname", self.name.clone())];
        status.daemon_endpoints.kubelet_endpoint.port = service::PORT.into();
        status.node_info = NodeSystemInfo {
            kubelet_version: format!("v{}-squall", env!("CARGO_PKG_VERSION")),
            container_runtime_version: format!("squall://{}", env!("CARGO_PKG_VERSION")),
            operating_system: "linux".to_owned(),
            architecture: "amd64".to_owned(),
            os_image: "Squall (simulated)".to_owned(),
            ..NodeSystemInfo::default()
        };
        node
    }

    /// Renews the Lease. Updates `last`, the result of the previous renewal, if given. Otherwise reads the stored
    /// Lease, and creates the Lease if it does not exist.
    async fn renew(&self, last: Option<Lease>) -> Result<Lease, Error> {
        // A renewal that takes longer than this would come too late. Giving up leaves time to try another API server.
        let client = self.client.with_deadline(self.timing.node_renew.saturating_mul(2));
        let leases: Api<Lease> = Api::new(client, "kube-node-lease");
        let now = MicroTime::from_timestamp(squall_server::faults::now());
        let current = match last {
            Some(lease) => Some(lease),
            None => match leases.get(&self.name).await {
                Ok(lease) => Some(lease),
                Err(error) if error.is(Reason::NotFound) => None,
                Err(error) => return Err(error),
            },
        };
        let mut lease = current.clone().unwrap_or_default();
        lease.metadata.name.clone_from(&self.name);
        lease.metadata.namespace = "kube-node-lease".to_owned();
        lease.spec.holder_identity = Some(self.name.clone());
        lease.spec.lease_duration_seconds =
            Some(i32::try_from(self.timing.node_lease.as_secs()).unwrap_or(i32::MAX).max(1));
        lease.spec.renew_time = Some(now);
        if current.is_some() { leases.update(lease).await } else { leases.create(lease).await }
    }
}

fn ready(node: &Node) -> bool {
    node.status.conditions.iter().any(|condition| condition.r#type == "Ready" && condition.status == "True")
}
