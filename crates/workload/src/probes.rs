//! Reads the probes of a container.

use squall_api::core::v1::{Container, Probe};
use squall_api::intstr::IntOrString;

/// Returns the probes of a container.
pub fn probes(container: &Container) -> impl Iterator<Item = &Probe> {
    [&container.readiness_probe, &container.liveness_probe, &container.startup_probe]
        .into_iter()
        .filter_map(Option::as_deref)
}

/// Returns the port that a probe connects to; `None` for an `exec` probe.
#[must_use]
pub fn probe_port(probe: &Probe) -> Option<IntOrString> {
    let handler = &probe.handler;
    let http = handler.http_get.as_ref().map(|http| http.port.clone());
    let tcp = handler.tcp_socket.as_ref().map(|tcp| tcp.port.clone());
    http.or(tcp).or_else(|| handler.grpc.as_ref().map(|grpc| IntOrString::int(grpc.port)))
}
