//! One node of the multi-node kubelet. Its kubelet and its runtime can be killed and restarted independently.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use futures_util::FutureExt;
use parking_lot::{Mutex, MutexGuard};
use squall_api::core::v1::{Node, Pod};
use squall_client::events::Recorder;
use squall_client::{Cache, Change, Client, RequestGate};
use squall_platform::task::{self, AbortHandle};
use squall_server::Timing;
use squall_server::identity::NODES;
use squall_server::tls::ServerConfig;
use tokio::time::Instant;

use crate::agent::addresses::{AddressPool, PodRange};
use crate::agent::bound_pods::{BoundPods, ChangeSender, channel};
use crate::agent::context::WorkerContext;
use crate::agent::kubelet::Kubelet;
use crate::agent::network_policies::NetworkPolicies;
use crate::agent::node::NodeAgent;
use crate::agent::routes::ServedNode;
use crate::agent::runtime_client::{Runtime, Transport};
use crate::agent::runtime_faults;
use crate::agent::status_permits::StatusPermits;
use crate::agent::volumes::Volumes;
use crate::node_link::NodeLink;
use crate::runtime::{InProcessRuntime, RuntimeConfig};

/// The state that all nodes of a process share.
pub struct Shared {
    pub client: Client,
    pub recorder: Recorder,
    pub timing: Timing,
    pub assumes_worst_case: bool,
    pub bound_pods: Arc<BoundPods>,
    pub network_policies: Arc<NetworkPolicies>,
    pub nodes: Cache<Node>,
    pub tls: Arc<ServerConfig>,
    pub config: RuntimeConfig,
    /// The path of the cluster's CA certificate.
    pub ca: PathBuf,
    pub permits: StatusPermits,
}

/// One node, with its kubelet and its runtime.
pub struct Host {
    name: String,
    range: PodRange,
    link: NodeLink,
    next_heartbeat: Instant,
    shared: Arc<Shared>,
    /// The runtime, or `None` while it is stopped.
    runtime: Arc<ArcSwapOption<InProcessRuntime>>,
    /// The kubelet task, or `None` while the kubelet is stopped.
    kubelet: Mutex<Option<AbortHandle>>,
    /// Sends pod changes to the kubelet.
    changes: ArcSwapOption<ChangeSender>,
}

/// The delay before a failed kubelet is restarted.
const RESTART_DELAY: Duration = Duration::from_secs(1);

impl Host {
    /// Creates a node that has not started.
    pub fn new(name: String, range: PodRange, link: NodeLink, next_heartbeat: Instant, shared: Arc<Shared>) -> Self {
        Self {
            name,
            range,
            link,
            next_heartbeat,
            shared,
            runtime: Arc::default(),
            kubelet: Mutex::default(),
            changes: ArcSwapOption::empty(),
        }
    }

    /// Returns the node's network link.
    pub fn link(&self) -> &NodeLink {
        &self.link
    }

    /// Returns the node's name and addresses if its ports are being served, which is the case while its runtime is
    /// running.
    pub fn as_served_node(&self) -> Option<ServedNode> {
        self.runtime.load().is_some().then(|| ServedNode::new(&self.name, self.range, &self.shared.nodes))
    }

    fn kubelet(&self) -> MutexGuard<'_, Option<AbortHandle>> {
        self.kubelet.lock()
    }

    /// Forwards a pod change to the kubelet.
    pub fn notify(&self, change: Change<Pod>) {
        if let Some(changes) = self.changes.load().as_ref() {
            changes.send(change);
        }
    }

    /// Starts the runtime and the kubelet, unless they are running.
    pub fn start(self: &Arc<Self>) {
        self.start_runtime();
        self.start_kubelet();
    }

    /// Starts the runtime unless it is already running. A new runtime has no containers.
    pub fn start_runtime(&self) {
        if self.runtime.load().is_none() {
            self.runtime.store(Some(Arc::new(InProcessRuntime::new(&self.shared.config))));
            self.shared.bound_pods.changed.notify_one();
        }
    }

    /// Kills the runtime and its containers.
    pub fn kill_runtime(&self) {
        self.runtime.store(None);
        self.shared.bound_pods.changed.notify_one();
    }

    /// Kills the kubelet. The containers keep running.
    pub fn kill_kubelet(&self) {
        if let Some(kubelet) = self.kubelet().take() {
            kubelet.abort();
            self.changes.store(None);
        }
    }

    /// Starts the kubelet, unless it is running.
    pub fn start_kubelet(self: &Arc<Self>) {
        let mut kubelet = self.kubelet();
        if kubelet.is_none() {
            *kubelet = Some(task::spawn(self.clone().supervise_kubelet()).abort_handle());
        }
    }

    /// Runs the kubelet and restarts it when it fails, so the failure does not affect the other nodes.
    async fn supervise_kubelet(self: Arc<Self>) {
        loop {
            let (sender, changes) = channel();
            self.changes.store(Some(Arc::new(sender)));
            let error = self.new_kubelet().run(changes).await;
            tracing::error!(node = self.name, "the kubelet failed and will restart: {error:#}");
            tokio::time::sleep(RESTART_DELAY).await;
        }
    }

    fn new_kubelet(&self) -> Kubelet {
        let Shared { client, recorder, timing, bound_pods, nodes, tls, ca, permits, .. } = self.shared.as_ref();
        let link = self.link.clone();
        let request_gate: RequestGate = Arc::new(move || {
            let link = link.clone();
            Box::pin(async move { link.wait_until_up().await })
        });
        let client = client.acting_as(&format!("system:node:{}", self.name), &[NODES]).with_request_gate(request_gate);
        let recorder = recorder.on(&self.name);
        let volumes = Arc::new(Volumes::new(&self.name, ca.clone()));
        Kubelet {
            agent: NodeAgent {
                name: self.name.clone(),
                range: self.range,
                client: client.clone(),
                recorder: recorder.clone(),
                timing: *timing,
                nodes: nodes.clone(),
                next_heartbeat: self.next_heartbeat,
                volumes: volumes.clone(),
            },
            context: WorkerContext {
                client,
                runtime: self.runtime_client(),
                recorder,
                timing: *timing,
                assumes_worst_case: self.shared.assumes_worst_case,
                logs_pods: false,
                host_ip: self.range.node().to_string(),
                addresses: Arc::new(Mutex::new(AddressPool::new(self.range))),
                allocations: Arc::default(),
                services: bound_pods.services.clone(),
                service_logs: bound_pods.service_logs.clone(),
                is_runtime_in_process: true,
                network_policies: self.shared.network_policies.clone(),
                link: self.link.clone(),
                permits: permits.clone(),
                volumes,
            },
            bound_pods: bound_pods.clone(),
            tls: tls.clone(),
        }
    }

    fn runtime_client(&self) -> Runtime {
        let runtime = self.runtime.clone();
        runtime_faults::client(Transport::InProcess(Arc::new(move |request| match runtime.load().as_ref() {
            Some(runtime) => runtime.handle(request),
            None => async { Err("the runtime is not running".into()) }.boxed(),
        })))
    }
}
