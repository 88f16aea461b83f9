//! Runs a worker for each pod of a node, and forwards pod and container changes to the workers.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_client::Change;
use squall_platform::task::JoinHandle;
use squall_proto::squall::cri::v1 as cri;
use squall_server::faults::mutants::Mutant;

use super::admission::{Rejection, rejection};
use super::bound_pods::{BoundPods, ChangeReceiver};
use super::context::WorkerContext;
use super::inbox::{Inbox, Message};
use super::routes::has_host_ports;
use super::runtime_faults::wait_while_hung;
use super::worker;
use crate::lifecycle::with_reported_resources;

const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The pod workers of one node.
pub struct PodWorkers {
    node: String,
    context: WorkerContext,
    bound_pods: Arc<BoundPods>,
    /// The workers, by pod UID.
    workers: HashMap<String, Worker>,
}

struct Worker {
    messages: Inbox,
    task: JoinHandle<()>,
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl PodWorkers {
    /// Creates an empty set of workers for a node.
    pub fn new(node: &str, context: WorkerContext, bound_pods: Arc<BoundPods>) -> Self {
        Self { node: node.to_owned(), context, bound_pods, workers: HashMap::new() }
    }

    /// Keeps the workers in sync with the pods forever.
    pub async fn run(&mut self, bound_pods: &BoundPods, mut changes: ChangeReceiver) -> Infallible {
        bound_pods.pods.wait_for(1).await;
        loop {
            // Subscribe to events before reading the state, so a concurrent change is seen twice instead of being
            // missed.
            let (events, state) = Box::pin(self.connect()).await;
            // A runtime that has restarted needs the Service routing table again.
            bound_pods.changed.notify_one();
            self.context.link.wait_until_up().await;
            self.adopt(&bound_pods.pods.group(&self.node), state.containers).await;
            self.serve(events, &mut changes).await;
            tracing::warn!(node = self.node, "resyncing with the runtime");
        }
    }

    async fn connect(&self) -> (tonic::Streaming<cri::Event>, cri::StateReply) {
        loop {
            let mut runtime = self.context.runtime.clone();
            let attempt = async {
                let events = runtime.events(cri::EventsRequest {}).await?.into_inner();
                Ok::<_, tonic::Status>((events, runtime.state(cri::StateRequest {}).await?.into_inner()))
            };
            match attempt.await {
                Ok(connected) => return connected,
                Err(error) => tracing::debug!(%error, "could not reach the runtime"),
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// Sends each worker the containers that the runtime has for its pod, and removes the containers of deleted pods.
    async fn adopt(&mut self, pods: &[Arc<Pod>], containers: Vec<cri::Container>) {
        let mut by_pod: HashMap<String, Vec<cri::Container>> = HashMap::new();
        for container in containers {
            self.context.addresses.lock().reserve(&container.pod_ip);
            by_pod.entry(container.pod_uid.clone()).or_default().push(container);
        }
        // A pod keeps its address as long as it exists, even if none of its containers runs.
        for pod in pods {
            self.context.addresses.lock().reserve(&pod.status.pod_ip);
            // Count all pods before the first worker decides whether its resize fits.
            self.context.allocations.lock().add(&with_reported_resources(pod));
        }
        self.context.allocations.lock().retain(&pods.iter().map(|pod| pod.metadata.uid.as_str()).collect());
        for pod in pods {
            let containers_of_pod = by_pod.remove(&pod.metadata.uid).unwrap_or_default();
            self.notify(&pod.metadata.uid, Message::Containers(containers_of_pod), Some(pod)).await;
            self.notify(&pod.metadata.uid, Message::Pod(pod.clone()), Some(pod)).await;
        }
        for (uid, orphans) in by_pod {
            tracing::info!(
                pod = orphans.first().map_or("", |container| &container.pod_name),
                "removing the containers of a deleted pod"
            );
            self.remove(&uid, orphans.first().map_or("", |container| &container.pod_ip)).await;
        }
        self.context.volumes.attached.retain(&pods.iter().map(|pod| pod.metadata.uid.as_str()).collect());
    }

    async fn remove(&self, uid: &str, address: &str) {
        self.context.allocations.lock().release(uid);
        if Mutant::KeepZombies.is_on() {
            return;
        }
        let mut runtime = self.context.runtime.clone();
        // Box these futures to keep the task small, because a node is idle most of the time.
        if let Err(error) = Box::pin(runtime.remove_pod(cri::RemovePodRequest { pod_uid: uid.to_owned() })).await {
            tracing::warn!(%error, "could not remove a pod");
        }
        Box::pin(self.context.volumes.remove(uid)).await;
        self.context.addresses.lock().free(address);
    }

    /// Forwards runtime events and pod changes to the workers until the event stream ends or the change queue
    /// overflows.
    async fn serve(&mut self, mut events: tonic::Streaming<cri::Event>, changes: &mut ChangeReceiver) {
        let link = self.context.link.clone();
        while !changes.missed_any() {
            tokio::select! {
                event = events.message() => match event {
                    Ok(Some(cri::Event { container: Some(container) })) => {
                        wait_while_hung().await;
                        let uid = container.pod_uid.clone();
                        self.notify(&uid, Message::Container(container), None).await;
                    }
                    Ok(Some(_)) => {}
                    Ok(None) | Err(_) => return,
                },
                Some(change) = link.run_while_up(changes.recv()) => self.on_pod_change(change).await,
            }
        }
    }

    async fn on_pod_change(&mut self, change: Change<Pod>) {
        match (change.new, change.old) {
            (Some(pod), _) => self.notify(&pod.metadata.uid, Message::Pod(pod.clone()), Some(&pod)).await,
            (None, Some(deleted)) => {
                // The pod was force-deleted or has already finished. Remove whatever is left of it.
                self.workers.remove(&deleted.metadata.uid);
                self.remove(&deleted.metadata.uid, &deleted.status.pod_ip).await;
            }
            (None, None) => {}
        }
    }

    /// Returns the reason why this node rejects a pod, if any.
    fn rejection(&self, pod: &Pod) -> Option<Rejection> {
        let is_admitted =
            |other: &Pod| other.spec.node_name == self.node && self.workers.contains_key(&other.metadata.uid);
        let others = if has_host_ports(pod) { self.bound_pods.with_host_ports() } else { Vec::new() };
        rejection(pod, &others, is_admitted)
    }

    /// Sends a message to the worker of a pod. If the pod has no worker yet and `pod` is given, starts the worker
    /// first.
    async fn notify(&mut self, uid: &str, message: Message, pod: Option<&Arc<Pod>>) {
        if !self.workers.contains_key(uid)
            && let Some(pod) = pod
        {
            let (messages, task) = worker::start(self.context.clone(), pod.clone(), self.rejection(pod));
            self.workers.insert(uid.to_owned(), Worker { messages, task });
        }
        if let Some(worker) = self.workers.get(uid)
            && worker.messages.send(Box::new(message)).await.is_err()
        {
            self.workers.remove(uid);
        }
    }
}
