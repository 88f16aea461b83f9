//! The kinds of objects that an edge reads.

use squall_api::Kind;

const GATEWAY_API: &str = "gateway.networking.k8s.io";
const NETWORKING: &str = "networking.k8s.io";

/// Returns whether an object of this kind asks for an edge.
#[must_use]
pub fn is_entry_point(kind: Kind) -> bool {
    matches!((kind.info().group, kind.info().kind), (NETWORKING, "Ingress") | (GATEWAY_API, "Gateway"))
}

/// Returns whether objects of this kind belong in [`Inputs::objects`](crate::Inputs::objects).
#[must_use]
pub fn configures_edge(kind: Kind) -> bool {
    is_read(kind.info().group, kind.info().kind)
}

pub(crate) fn is_read(group: &str, kind: &str) -> bool {
    matches!(
        (group, kind),
        (NETWORKING, "Ingress" | "IngressClass" | "NetworkPolicy")
            | (GATEWAY_API, "HTTPRoute" | "GRPCRoute" | "Gateway" | "GatewayClass" | "ReferenceGrant")
            | ("cloud.google.com", "BackendConfig")
            | ("networking.gke.io", "GCPBackendPolicy")
            | ("elbv2.k8s.aws", "TargetGroupBinding" | "IngressClassParams")
            | ("gateway.envoyproxy.io", "BackendTrafficPolicy")
            | ("traefik.io", "Middleware")
    )
}
