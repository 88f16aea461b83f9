//! Judges one connection by the labels of its ends.
//!
//! Connections from a pod's own node, such as probes, are always allowed. Callers do not ask about them.

use std::net::IpAddr;

use crate::pod::{NAMESPACE_NAME_LABEL, PodView, or_tcp};
use crate::policy::{Direction, PeerSelector, Policy, PortSelector, Rule};

/// The other end of a pod's connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Peer {
    /// A known pod.
    Pod(PodView),
    /// An address that belongs to no pod.
    Address(IpAddr),
    /// An unknown pod in another namespace. It is allowed if any such pod could be.
    AnyPodElsewhere,
    /// An unknown address outside the pod network. It is allowed if any such address could be.
    AnyAddress,
}

/// Why a connection is blocked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Blocked<'a> {
    /// The policies that isolate the pod. None of them allows the connection. Those that allow the peer on other ports
    /// come first.
    pub policies: Vec<&'a Policy>,
    /// Whether a rule allows the peer, but not on this port.
    pub is_port_only: bool,
}

/// Returns why the pod `to` does not accept a connection, or `None` if it does. `port` is the pod's port, not that of a
/// Service.
#[must_use]
pub fn blocks_ingress<'a>(
    policies: &'a [Policy],
    from: &Peer,
    to: &PodView,
    protocol: &str,
    port: u16,
) -> Option<Blocked<'a>> {
    Connection { direction: Direction::Ingress, pod: to, peer: from, protocol: or_tcp(protocol), port }.judge(policies)
}

/// Returns why the pod `from` may not open a connection, or `None` if it may.
#[must_use]
pub fn blocks_egress<'a>(
    policies: &'a [Policy],
    from: &PodView,
    to: &Peer,
    protocol: &str,
    port: u16,
) -> Option<Blocked<'a>> {
    Connection { direction: Direction::Egress, pod: from, peer: to, protocol: or_tcp(protocol), port }.judge(policies)
}

/// A connection, as seen from the pod whose policies are applied.
struct Connection<'a> {
    direction: Direction,
    pod: &'a PodView,
    peer: &'a Peer,
    protocol: &'a str,
    port: u16,
}

impl Connection<'_> {
    fn judge<'a>(&self, policies: &'a [Policy]) -> Option<Blocked<'a>> {
        if matches!(self.peer, Peer::Pod(peer) if peer.address.is_some() && peer.address == self.pod.address) {
            return None;
        }
        let mut with_wrong_port = Vec::new();
        let mut others = Vec::new();
        for policy in policies.iter().filter(|policy| policy.isolates(self.pod, self.direction)) {
            let rules = policy.rules(self.direction).unwrap_or_default();
            let mut for_peer = rules.iter().filter(|rule| self.has_peer_of(rule)).peekable();
            if for_peer.peek().is_none() {
                others.push(policy);
            } else if for_peer.any(|rule| self.has_port_of(rule)) {
                return None;
            } else {
                with_wrong_port.push(policy);
            }
        }
        let is_port_only = !with_wrong_port.is_empty();
        let policies = [with_wrong_port, others].concat();
        (!policies.is_empty()).then_some(Blocked { policies, is_port_only })
    }

    fn has_peer_of(&self, rule: &Rule) -> bool {
        rule.peers.as_ref().is_none_or(|selectors| selectors.iter().any(|selector| self.has_peer(selector)))
    }

    fn has_peer(&self, selector: &PeerSelector) -> bool {
        let namespace = &self.pod.namespace;
        match (selector, self.peer) {
            (PeerSelector::Addresses(block), Peer::Pod(pod)) => pod.address.is_none_or(|own| block.contains(own)),
            (PeerSelector::Addresses(block), Peer::Address(address)) => block.contains(*address),
            (PeerSelector::Addresses(_), Peer::AnyPodElsewhere | Peer::AnyAddress) => true,
            (PeerSelector::LocalPods(_) | PeerSelector::Pods { .. }, Peer::Pod(pod)) => {
                selector.selects(namespace, pod)
            }
            (PeerSelector::Pods { namespaces, .. }, Peer::AnyPodElsewhere) => {
                let mut required = namespaces.indexable_requirements();
                !required.any(|(key, names)| key == NAMESPACE_NAME_LABEL && names.iter().all(|name| name == namespace))
            }
            (PeerSelector::LocalPods(_), Peer::AnyPodElsewhere)
            | (PeerSelector::LocalPods(_) | PeerSelector::Pods { .. }, Peer::Address(_) | Peer::AnyAddress) => false,
        }
    }

    fn has_port_of(&self, rule: &Rule) -> bool {
        rule.ports.as_ref().is_none_or(|selectors| selectors.iter().any(|selector| self.has_port(selector)))
    }

    fn has_port(&self, selector: &PortSelector) -> bool {
        match selector {
            PortSelector::Range(range) => range.contains(self.protocol, self.port),
            PortSelector::Named { protocol, name } => protocol == self.protocol && self.has_port_name(name),
        }
    }

    fn has_port_name(&self, name: &str) -> bool {
        let server = match (self.direction, self.peer) {
            (Direction::Ingress, _) => self.pod,
            (Direction::Egress, Peer::Pod(pod)) => pod,
            (Direction::Egress, Peer::AnyPodElsewhere) => return true,
            (Direction::Egress, Peer::Address(_) | Peer::AnyAddress) => return false,
        };
        server.port_numbers(name, self.protocol).any(|number| number == self.port)
    }
}
