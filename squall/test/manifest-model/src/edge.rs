//! The *edge* of a workload: the ingress controller, gateway or load balancer between its users and its Service.

use std::collections::BTreeMap;

use squall_edge::{Profile, Settings};

use super::node_checks::NodeChecks;
use super::route_references::RouteFault;

/// The ingress controller, gateway or load balancer in front of a workload.
#[derive(Debug, Clone)]
pub struct Edge {
    /// The settings that the user has stated or that the manifests imply. The test imitates the edge with them.
    pub settings: Settings,
    /// The edge's behavior, such as its delays, retries and timeout. It follows from `settings`.
    pub profile: Profile,
    /// Why the edge has this profile, for example "inferred from Ingress web".
    pub basis: String,
    /// Whether `profile` describes a generic proxy, because it is unknown which controller serves the route.
    pub is_assumed: bool,
    /// Whether GKE's load balancer is assumed to send requests directly to the pods. GKE does so by default, but some
    /// clusters use the Service's node port instead.
    pub assumes_endpoint_groups: bool,
    /// The health checks with which a load balancer finds the nodes that have pods.
    pub node_checks: Option<NodeChecks>,
    /// The host name of the test's requests; empty if any host name works.
    pub host: String,
    /// The path of the requests.
    pub path: String,
    /// The headers that the route requires.
    pub headers: BTreeMap<String, String>,
    /// The index of the document with the Ingress or the route; `None` for a load balancer.
    pub route_document: Option<usize>,
    /// The mistakes in the routes to the workload's Services.
    pub faults: Vec<RouteFault>,
    /// How the NetworkPolicies block the edge's connections to the pods; `None` if the connections may get through.
    pub block: Option<PolicyBlock>,
    /// Whether the manifests alone show that requests fail. In that case, the report explains why, and the test sends
    /// no requests through the edge.
    pub is_broken: bool,
    /// Whether a readiness gate keeps a new pod unready until the edge has registered the pod. Always false if
    /// `is_broken`.
    pub has_readiness_gates: bool,
}

impl Edge {
    /// Returns the name of the edge for use in a sentence.
    #[must_use]
    pub fn title(&self) -> &'static str {
        match self.node_checks {
            Some(_) => "the load balancer",
            None if self.is_assumed => "the proxy in front",
            None => self.profile.title(),
        }
    }

    /// Returns what the test assumes about the edge.
    #[must_use]
    pub fn assumption(&self) -> Option<String> {
        if self.assumes_endpoint_groups && !self.is_broken {
            let text = "GKE sends requests to the pods, as it does by default; if your cluster uses instance groups, set \
                        `edge: {targets: service}` in squall.yaml";
            return Some(text.to_owned());
        }
        (self.is_assumed && !self.is_broken).then(|| {
            format!(
                "{}, so it is tested behind a proxy that does not retry; set `edge` in squall.yaml to choose a profile",
                self.basis
            )
        })
    }
}

/// How the NetworkPolicies block an edge's connections to a workload's pods.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PolicyBlock {
    /// The document index of the policy that comes closest to allowing the edge.
    pub document: usize,
    /// What the policies lack.
    pub reason: BlockReason,
    /// The condition under which the edge is blocked, as text for the report; `None` if it is blocked for certain.
    pub condition: Option<&'static str>,
}

/// What the policies lack in a [`PolicyBlock`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BlockReason {
    /// No rule allows the ingress controller.
    Controller,
    /// The load balancer connects from outside the cluster, and no rule allows such an address.
    Address,
    /// A rule allows the edge, but not on the port of the pods.
    Port,
    /// A rule allows the namespace of an ingress controller, but a different controller serves the route.
    OtherController(&'static str),
    /// The rules allow only certain namespaces, and none of their names suggests an ingress controller.
    OtherNamespaces,
}

impl PolicyBlock {
    /// Whether the policies block the edge unconditionally.
    #[must_use]
    pub const fn is_certain(&self) -> bool {
        self.condition.is_none()
    }
}
