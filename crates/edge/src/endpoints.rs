//! Reads from EndpointSlices and pods where a destination's traffic should go.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use squall_api::core::v1::Pod;
use squall_api::discovery::v1::EndpointSlice;
use squall_endpoints::backends::{self, Backend};
use squall_network_policy::{PodView, Policy, blocks_ingress};

use crate::inputs::Inputs;
use crate::pod_network::PodNetwork;
use crate::profile::Targets;
use crate::table::Destination;

/// The type of a pod's readiness gate. The edge sets this condition once it has registered the pod.
pub const READINESS_GATE: &str = "squall.dev/edge-registered";

/// The endpoints of a destination.
#[derive(Debug, Default)]
pub struct Endpoints {
    /// The endpoints that the edge should use.
    pub wanted: BTreeSet<SocketAddr>,
    /// The endpoints that a NetworkPolicy keeps the edge from reaching.
    pub blocked: BTreeSet<SocketAddr>,
    /// The pods that wait for [`READINESS_GATE`].
    pub gated: Vec<(SocketAddr, Arc<Pod>)>,
}

/// Returns the endpoints of a destination, given the EndpointSlices of its Service. Addresses outside `network` are
/// ignored.
pub fn of(
    destination: &Destination,
    slices: &[Arc<EndpointSlice>],
    policies: &[Policy],
    network: &PodNetwork,
    inputs: &Inputs,
) -> Endpoints {
    let labels_of = |namespace: &str| {
        inputs.namespaces.get("", namespace).map(|namespace| namespace.metadata.labels.clone()).unwrap_or_default()
    };
    let profile = &destination.profile;
    let peer_labels = profile.peer.as_ref().map(|(namespace, _)| labels_of(namespace)).unwrap_or_default();
    let peer = profile.policy_peer(peer_labels).filter(|_| !policies.is_empty());
    let mut endpoints = Endpoints::default();
    let mut terminating = BTreeSet::new();
    let listed = backends::listed(slices.iter().map(AsRef::as_ref), &destination.port_name);
    for backend in listed {
        let Some(address) = address(backend).filter(|address| network.contains(address.ip())) else { continue };
        let reference = backend.endpoint.target_ref.as_ref();
        let pod = reference.and_then(|pod| inputs.pods.get(&destination.namespace, &pod.name));
        let gated = pod.as_ref().filter(|pod| is_ready_but_for_gate(pod));
        if backend.is_ready() || gated.is_some() {
            endpoints.wanted.insert(address);
        } else if backend.is_draining() {
            terminating.insert(address);
        }
        if let Some(pod) = gated.filter(|pod| !has_condition(pod, READINESS_GATE)) {
            endpoints.gated.push((address, pod.clone()));
        }
        if let (Some(peer), Some(pod)) = (&peer, &pod) {
            let view = PodView::of(pod, labels_of(&destination.namespace));
            if blocks_ingress(policies, peer, &view, "TCP", address.port()).is_some() {
                endpoints.blocked.insert(address);
            }
        }
    }
    // Only kube-proxy falls back to terminating pods.
    if endpoints.wanted.is_empty() && profile.targets == Targets::Service {
        endpoints.wanted = terminating;
    }
    endpoints
}

fn address(backend: Backend<'_>) -> Option<SocketAddr> {
    Some(SocketAddr::new(backend.endpoint.addresses.first()?.parse().ok()?, backend.port.try_into().ok()?))
}

/// A load balancer registers a pod with a gate as soon as its containers are ready.
fn is_ready_but_for_gate(pod: &Pod) -> bool {
    pod.spec.readiness_gates.iter().any(|gate| gate.condition_type == READINESS_GATE)
        && pod.metadata.deletion_timestamp.is_none()
        && has_condition(pod, "ContainersReady")
}

fn has_condition(pod: &Pod, name: &str) -> bool {
    pod.status.conditions.iter().any(|condition| condition.r#type == name && condition.status == "True")
}
