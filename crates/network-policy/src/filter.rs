//! Rules by address, and the filter that applies them to connections.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use crate::addresses::Block;

/// The rules of all isolated pods. A pod that is in neither list is not restricted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Rules {
    /// The pods that accept only some connections.
    pub ingress: Vec<IsolatedPods>,
    /// The pods that may open only some connections.
    pub egress: Vec<IsolatedPods>,
}

/// Pods that have the same rules. Without this grouping, the size of [`Rules`] would be quadratic in the number of
/// pods.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IsolatedPods {
    /// The addresses of the pods.
    pub addresses: Vec<IpAddr>,
    /// A connection needs to match one rule.
    pub rules: Vec<AddressRule>,
}

/// Allows connections with any of the peers on any of the ports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AddressRule {
    /// The other ends.
    pub peers: Vec<Block>,
    /// Empty for all ports and protocols.
    pub ports: Vec<PortRange>,
}

/// A range of destination ports.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PortRange {
    /// `TCP`, `UDP` or `SCTP`.
    pub protocol: String,
    /// The lowest port of the range.
    pub first: u16,
    /// The highest port of the range.
    pub last: u16,
}

/// Applies [`Rules`] to connections. The default filter allows everything.
#[derive(Debug, Default)]
pub struct Filter {
    ingress: RulesByPod,
    egress: RulesByPod,
}

type RulesByPod = BTreeMap<IpAddr, Arc<[AddressRule]>>;

impl Filter {
    /// Indexes the rules by pod.
    #[must_use]
    pub fn new(rules: Rules) -> Self {
        Self { ingress: index(rules.ingress), egress: index(rules.egress) }
    }

    /// Returns whether both ends allow a connection. A pod can always reach itself.
    #[must_use]
    pub fn allows(&self, from: IpAddr, to: SocketAddr, protocol: &str) -> bool {
        let allows = |rules: &RulesByPod, pod: IpAddr, peer: IpAddr| {
            has_rule(rules, pod, protocol, to.port(), |block| block.contains(peer))
        };
        from == to.ip() || (allows(&self.egress, from, to.ip()) && allows(&self.ingress, to.ip(), from))
    }

    /// Returns whether a pod could be allowed to connect to an unknown address outside the cluster. The addresses of a
    /// cluster are loopback addresses.
    #[must_use]
    pub fn may_leave_cluster(&self, from: IpAddr, protocol: &str, port: u16) -> bool {
        has_rule(&self.egress, from, protocol, port, |block| !block.is_loopback())
    }
}

impl PortRange {
    pub(crate) fn single(protocol: &str, port: u16) -> Self {
        Self { protocol: protocol.to_owned(), first: port, last: port }
    }

    pub(crate) fn contains(&self, protocol: &str, port: u16) -> bool {
        self.protocol == protocol && (self.first..=self.last).contains(&port)
    }
}

fn index(groups: Vec<IsolatedPods>) -> RulesByPod {
    let entries = |IsolatedPods { addresses, rules }| {
        let rules: Arc<[AddressRule]> = Arc::from(rules);
        addresses.into_iter().map(move |address| (address, rules.clone()))
    };
    groups.into_iter().flat_map(entries).collect()
}

/// Returns whether the pod is not isolated, or has a rule for this port and a matching peer.
fn has_rule(rules: &RulesByPod, pod: IpAddr, protocol: &str, port: u16, is_peer: impl Fn(&Block) -> bool) -> bool {
    let has_port = |ports: &[PortRange]| ports.is_empty() || ports.iter().any(|range| range.contains(protocol, port));
    rules
        .get(&pod)
        .is_none_or(|rules| rules.iter().any(|rule| has_port(&rule.ports) && rule.peers.iter().any(&is_peer)))
}
