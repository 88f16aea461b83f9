//! The state that the pod workers of a node share.

use std::sync::Arc;

use parking_lot::Mutex;
use squall_api::core::v1::{Pod, Service};
use squall_api::event_record::{EventRecord, EventType};
use squall_api::kinds::is_pod_ready;
use squall_client::events::Recorder;
use squall_client::{Cache, Client};
use squall_server::Timing;

use super::addresses::AddressPool;
use super::allocations::Allocations;
use super::network_policies::NetworkPolicies;
use super::runtime_client::Runtime;
use super::status_permits::StatusPermits;
use super::volumes::Volumes;
use crate::node_link::NodeLink;
use crate::service_links::ServiceLogs;

/// The clients and settings that all workers share.
#[derive(Clone)]
pub struct WorkerContext {
    pub client: Client,
    pub runtime: Runtime,
    /// Whether the runtime is in this process, so that it also receives the extensions of a request.
    pub is_runtime_in_process: bool,
    pub recorder: Recorder,
    pub timing: Timing,
    /// Whether the races between pods and their traffic end in the worst way (`--late-services`).
    pub assumes_worst_case: bool,
    /// Whether the log tells what happens to each pod. That would slow down a process with many nodes, or a simulation.
    pub logs_pods: bool,
    pub host_ip: String,
    pub addresses: Arc<Mutex<AddressPool>>,
    pub allocations: Arc<Mutex<Allocations>>,
    pub services: Cache<Service>,
    pub service_logs: Arc<ServiceLogs>,
    pub network_policies: Arc<NetworkPolicies>,
    pub link: NodeLink,
    pub permits: StatusPermits,
    pub volumes: Arc<Volumes>,
}

impl WorkerContext {
    /// Records an event of a pod. A warning, and the start or stop of a container, are logged too.
    pub fn record(&self, event: EventRecord) {
        let pod = format_args!("{}/{}", event.object.namespace, event.object.name);
        match (event.event_type, event.reason) {
            _ if !self.logs_pods => {}
            (EventType::Warning, _) => tracing::warn!(%pod, "{}", event.message),
            (_, "Started" | "Killing") => tracing::info!(%pod, "{}", event.message),
            _ => {}
        }
        self.recorder.record(event);
    }

    /// Logs that a pod has become ready, or is no longer ready.
    pub fn log_readiness(&self, before: &Pod, now: &Pod) {
        if self.logs_pods && is_pod_ready(before) != is_pod_ready(now) {
            let pod = format_args!("{}/{}", now.metadata.namespace, now.metadata.name);
            let image = now.spec.containers.first().map_or("", |container| container.image.as_str());
            tracing::info!(%pod, %image, "Pod is {}", if is_pod_ready(now) { "ready" } else { "not ready" });
        }
    }
}
