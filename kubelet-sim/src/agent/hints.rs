//! Decides which endpoints a node prefers, from their topology hints (kube-proxy: `topologyModeFromHints`). Performs no
//! I/O.

use std::collections::BTreeMap;

use squall_api::core::v1::Node;
use squall_api::discovery::v1::EndpointHints;
use squall_proto::squall::cri::v1 as cri;

/// What a hint names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope<'a> {
    Node(&'a str),
    Zone(&'a str),
}

/// The ready backends of a Service port, by the nodes and zones that their hints name.
pub struct HintedBackends<'a>(BTreeMap<Scope<'a>, Vec<cri::Endpoint>>);

/// Returns the zone of a node.
pub fn zone(node: &Node) -> Option<&String> {
    node.metadata.labels.get("topology.kubernetes.io/zone")
}

impl<'a> HintedBackends<'a> {
    /// Indexes the ready backends. A type of hint counts only if every backend has it. Returns `None` if neither does.
    pub fn new(ready: impl Iterator<Item = (Option<&'a EndpointHints>, cri::Endpoint)>) -> Option<Self> {
        let ready: Vec<_> = ready.map(|(hints, backend)| Some((hints?, backend))).collect::<Option<_>>()?;
        let has_nodes = ready.iter().all(|(hints, _)| !hints.for_nodes.is_empty());
        let has_zones = ready.iter().all(|(hints, _)| !hints.for_zones.is_empty());
        let mut by_scope: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (hints, backend) in ready {
            let nodes = hints.for_nodes.iter().filter(|_| has_nodes).map(|node| Scope::Node(&node.name));
            let zones = hints.for_zones.iter().filter(|_| has_zones).map(|zone| Scope::Zone(&zone.name));
            nodes.chain(zones).for_each(|scope| by_scope.entry(scope).or_default().push(backend.clone()));
        }
        (!by_scope.is_empty()).then_some(Self(by_scope))
    }

    /// Returns the narrowest scope of a node that has backends, or `None` if the node uses all backends.
    pub fn scope_of(&self, node: &'a str, zone: Option<&'a str>) -> Option<Scope<'a>> {
        [Scope::Node(node)].into_iter().chain(zone.map(Scope::Zone)).find(|scope| self.0.contains_key(scope))
    }

    /// Returns the backends of a scope.
    pub fn backends(&self, scope: Scope<'a>) -> Vec<cri::Endpoint> {
        self.0.get(&scope).cloned().unwrap_or_default()
    }
}
