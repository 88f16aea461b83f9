//! Turns policies, which refer to labels and port names, into rules that refer to addresses and port numbers.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use crate::addresses::Block;
use crate::filter::{AddressRule, IsolatedPods, PortRange, Rules};
use crate::pod::PodView;
use crate::policy::{Direction, PeerSelector, Policy, PortSelector, Rule};

/// The namespace of the DNS pods in most clusters.
const NAME_SERVER_NAMESPACE: &str = "kube-system";
/// The protocols of DNS, each with the name of its port in the pods of CoreDNS.
const NAME_SERVER_PORTS: [(&str, &str); 2] = [("UDP", "dns"), ("TCP", "dns-tcp")];

/// What policies are applied to.
#[derive(Debug, Clone, Copy)]
pub struct Cluster<'a> {
    /// The pods of the pod network. Pods without an address are ignored.
    pub pods: &'a [PodView],
    /// The addresses whose connections count as coming from a node, so that every pod accepts them.
    pub node_addresses: &'a [IpAddr],
    /// The DNS server. It has no pods, so an egress rule allows it if the rule could allow the DNS pods of a real
    /// cluster.
    pub name_server: SocketAddr,
}

/// Returns the rules of every pod that a policy isolates.
#[must_use]
pub fn compile(policies: &[Policy], cluster: Cluster<'_>) -> Rules {
    Rules {
        ingress: isolated_pods(policies, cluster, Direction::Ingress),
        egress: isolated_pods(policies, cluster, Direction::Egress),
    }
}

fn isolated_pods(policies: &[Policy], cluster: Cluster<'_>, direction: Direction) -> Vec<IsolatedPods> {
    let mut by_namespace: BTreeMap<&str, Vec<(usize, &Policy)>> = BTreeMap::new();
    for (index, policy) in policies.iter().enumerate() {
        by_namespace.entry(&policy.namespace).or_default().push((index, policy));
    }
    // The rules of a pod depend only on its policies and its named ports.
    let mut groups = BTreeMap::new();
    for (pod, address) in with_addresses(cluster.pods) {
        let candidates = by_namespace.get(pod.namespace.as_str()).into_iter().flatten();
        let (indexes, isolating): (Vec<usize>, Vec<&Policy>) =
            candidates.copied().filter(|(_, policy)| policy.isolates(pod, direction)).unzip();
        if !isolating.is_empty() {
            let new_group =
                || IsolatedPods { addresses: Vec::new(), rules: rules_of(pod, &isolating, cluster, direction) };
            groups.entry((indexes, &pod.named_ports)).or_insert_with(new_group).addresses.push(address);
        }
    }
    groups.into_values().collect()
}

fn rules_of(pod: &PodView, policies: &[&Policy], cluster: Cluster<'_>, direction: Direction) -> Vec<AddressRule> {
    let mut rules = Vec::new();
    for rule in policies.iter().flat_map(|policy| policy.rules(direction).unwrap_or_default()) {
        let peers = peer_blocks(rule, &pod.namespace, cluster.pods);
        let mut ports = numbered_ports(rule);
        match direction {
            Direction::Ingress => ports.extend(named_ports(rule, pod)),
            Direction::Egress => {
                rules.extend(rules_for_named_ports(rule, &pod.namespace, cluster.pods));
                rules.extend(name_server_rule(rule, &pod.namespace, cluster.name_server));
            }
        }
        // If no port name could be resolved, the empty list would allow all ports.
        if rule.ports.is_none() || !ports.is_empty() {
            rules.push(AddressRule { peers, ports });
        }
    }
    if direction == Direction::Ingress {
        let peers = cluster.node_addresses.iter().copied().map(Block::host).collect();
        rules.push(AddressRule { peers, ports: Vec::new() });
    }
    rules.retain(|rule| !rule.peers.is_empty());
    rules
}

fn peer_blocks(rule: &Rule, namespace: &str, pods: &[PodView]) -> Vec<Block> {
    let Some(selectors) = &rule.peers else { return Block::everything() };
    let blocks = selectors.iter().filter_map(|selector| match selector {
        PeerSelector::Addresses(block) => Some(block.clone()),
        PeerSelector::LocalPods(_) | PeerSelector::Pods { .. } => None,
    });
    let selected =
        with_addresses(pods).filter(|(pod, _)| selectors.iter().any(|selector| selector.selects(namespace, pod)));
    blocks.chain(selected.map(|(_, address)| Block::host(address))).collect()
}

fn numbered_ports(rule: &Rule) -> Vec<PortRange> {
    let ranges = rule.ports.iter().flatten().filter_map(|selector| match selector {
        PortSelector::Range(range) => Some(range.clone()),
        PortSelector::Named { .. } => None,
    });
    ranges.collect()
}

/// Resolves the port names of a rule for the pod that accepts the connection.
fn named_ports(rule: &Rule, server: &PodView) -> Vec<PortRange> {
    let mut ports = Vec::new();
    for selector in rule.ports.iter().flatten() {
        if let PortSelector::Named { protocol, name } = selector {
            ports.extend(server.port_numbers(name, protocol).map(|number| PortRange::single(protocol, number)));
        }
    }
    ports
}

/// Returns the rules for the port names of an egress rule. A name can stand for a different number in each pod.
fn rules_for_named_ports(rule: &Rule, namespace: &str, pods: &[PodView]) -> Vec<AddressRule> {
    let mut by_ports: BTreeMap<Vec<PortRange>, Vec<Block>> = BTreeMap::new();
    for (pod, address) in with_addresses(pods) {
        let is_match = |selector: &PeerSelector| {
            selector.selects(namespace, pod)
                || matches!(selector, PeerSelector::Addresses(block) if block.contains(address))
        };
        let ports = named_ports(rule, pod);
        if !ports.is_empty() && rule.peers.as_ref().is_none_or(|selectors| selectors.iter().any(is_match)) {
            by_ports.entry(ports).or_default().push(Block::host(address));
        }
    }
    by_ports.into_iter().map(|(ports, peers)| AddressRule { peers, ports }).collect()
}

/// Returns the part of an egress rule that allows DNS.
///
/// The labels and addresses of DNS pods differ between clusters. So any rule for the DNS port counts, unless it allows
/// all ports and only selects pods in the policy's own namespace.
fn name_server_rule(rule: &Rule, namespace: &str, server: SocketAddr) -> Option<AddressRule> {
    let is_local = |selector: &PeerSelector| matches!(selector, PeerSelector::LocalPods(_));
    let stays_in_namespace = rule.peers.as_ref().is_some_and(|selectors| selectors.iter().all(is_local));
    let allows = |protocol: &str, port_name: &str| match &rule.ports {
        None => !stays_in_namespace || namespace == NAME_SERVER_NAMESPACE,
        Some(selectors) => selectors.iter().any(|selector| match selector {
            PortSelector::Range(range) => range.contains(protocol, server.port()),
            PortSelector::Named { protocol: own, name } => own == protocol && name == port_name,
        }),
    };
    let allowed = NAME_SERVER_PORTS.into_iter().filter(|(protocol, name)| allows(protocol, name));
    let ports: Vec<PortRange> = allowed.map(|(protocol, _)| PortRange::single(protocol, server.port())).collect();
    (!ports.is_empty()).then(|| AddressRule { peers: vec![Block::host(server.ip())], ports })
}

fn with_addresses(pods: &[PodView]) -> impl Iterator<Item = (&PodView, IpAddr)> {
    pods.iter().filter_map(|pod| Some((pod, pod.address?)))
}
