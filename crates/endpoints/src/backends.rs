//! Chooses the endpoints that get the new connections to a port of a Service.

use squall_api::discovery::v1::{Endpoint, EndpointSlice};

/// An endpoint, with the number that one port of its Service has there.
#[derive(Debug, Clone, Copy)]
pub struct Backend<'a> {
    pub endpoint: &'a Endpoint,
    pub port: i32,
}

impl Backend<'_> {
    /// Whether the endpoint counts as ready. With `publishNotReadyAddresses`, the endpoint of an unready pod does too.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.endpoint.conditions.ready.unwrap_or(true)
    }

    /// Whether the endpoint is terminating, but still serves.
    #[must_use]
    pub fn is_draining(&self) -> bool {
        let conditions = &self.endpoint.conditions;
        conditions.serving.unwrap_or(true) && conditions.terminating.unwrap_or(false)
    }
}

/// Returns the endpoints that have a port, whatever their state. Like kube-proxy, matches ports by name only.
pub fn listed<'a>(slices: impl IntoIterator<Item = &'a EndpointSlice>, port_name: &str) -> Vec<Backend<'a>> {
    let of_slices = slices.into_iter().filter_map(|slice| {
        let port = slice.ports.iter().find(|port| port.name.as_deref().unwrap_or_default() == port_name)?.port?;
        Some(slice.endpoints.iter().map(move |endpoint| Backend { endpoint, port }))
    });
    of_slices.flatten().collect()
}

/// Returns the ready backends, or else the draining ones (Kubernetes: `CategorizeEndpoints`). With a `Local` traffic
/// policy, `local_to` is the node that receives the connection, and only the backends on that node count.
#[must_use]
pub fn in_use<'a>(listed: &[Backend<'a>], local_to: Option<&str>) -> Vec<Backend<'a>> {
    let in_reach =
        listed.iter().copied().filter(|it| local_to.is_none() || it.endpoint.node_name.as_deref() == local_to);
    let ready: Vec<Backend<'a>> = in_reach.clone().filter(Backend::is_ready).collect();
    if ready.is_empty() { in_reach.filter(Backend::is_draining).collect() } else { ready }
}
