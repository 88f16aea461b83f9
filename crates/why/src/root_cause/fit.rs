//! Evaluates the scheduler's filters for one pod, and reports why each node is excluded.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::core::v1::{Node, NodeSelector, Pod, PodAffinityTerm, PodSpec, Taint};
use squall_api::kinds::pod_spec::{Totals, pod_requests, spec_during_resize};
use squall_api::quantity::{self, Milli};
use squall_api::{Object, node_affinity};
use squall_scheduling::pod_affinity::{Terms, affinity_terms};
use squall_scheduling::spread::{Spread, hard_constraints};
use squall_scheduling::{host_ports, label, taints};

/// The nodes, and the scheduled pods that were read.
#[derive(Default)]
pub struct Cluster<'a> {
    pub nodes: BTreeMap<&'a str, &'a Node>,
    pub pods: Vec<&'a Pod>,
    /// The pod's bound volumes, each with its node affinity. Volumes without an affinity are left out.
    pub volumes: Vec<(&'a Object, NodeSelector)>,
    /// The nodes whose pods were not all read. On these nodes, the `scarce` resources are assumed to be used up.
    pub unread_nodes: BTreeSet<&'a str>,
    /// The resources that the scheduler reports as insufficient.
    pub scarce: Vec<&'a str>,
}

/// What keeps a pod off a node.
#[derive(Debug, Clone, Copy)]
pub enum Obstacle<'a> {
    Volume(&'a Object),
    Taint(&'a Taint),
    Labels,
    MissingTopology(&'a str),
    NotReady,
    Cordoned,
    /// The pod would not fit even if the node were empty.
    TooSmall(&'a str),
    Full(&'a str),
    Affinity(&'a PodAffinityTerm),
    Spread(usize),
    AntiAffinity {
        holder: &'a Pod,
        topology_key: &'a str,
    },
    HostPort {
        holder: &'a Pod,
        port: i32,
    },
}

/// The state of a cluster as it matters to one pod.
pub struct Fit<'a> {
    pub cluster: &'a Cluster<'a>,
    pub pod: &'a Pod,
    pub requests: Totals<'a>,
    /// The `DoNotSchedule` constraints.
    pub spreads: Vec<Spread<'a>>,
    /// The free amount, by node and resource.
    free: BTreeMap<(&'a str, &'a str), Milli>,
    port_conflicts: BTreeMap<&'a str, Obstacle<'a>>,
    /// The topology domains that anti-affinity excludes, as `(label, value)`, each with the conflicting pod.
    closed_domains: BTreeMap<(&'a str, &'a str), &'a Pod>,
    /// For each topology key, the domains that satisfy the pod's required pod affinity.
    open_domains: BTreeMap<&'a str, BTreeSet<&'a str>>,
}

impl<'a> Fit<'a> {
    /// Evaluates the cluster for `pod`, as if only the pods for which `remains` returns true were scheduled.
    pub fn new(cluster: &'a Cluster<'a>, pod: &'a Pod, remains: impl Fn(&Pod) -> bool) -> Self {
        let spread = |constraint| {
            let mut spread = Spread::new(pod, constraint);
            cluster.nodes.values().for_each(|node| spread.add(node, &[]));
            spread
        };
        let mut fit = Self {
            cluster,
            pod,
            requests: requests(&pod.spec),
            spreads: hard_constraints(&pod.spec).map(spread).collect(),
            free: BTreeMap::new(),
            port_conflicts: BTreeMap::new(),
            closed_domains: BTreeMap::new(),
            open_domains: BTreeMap::new(),
        };
        let is_assumed_full =
            |node: &str, resource: &str| cluster.unread_nodes.contains(node) && cluster.scarce.contains(&resource);
        for (name, node) in &cluster.nodes {
            for resource in fit.requests.keys() {
                let total = if is_assumed_full(name, resource) { Milli(0) } else { allocatable(node, resource) };
                fit.free.insert((name, resource), total);
            }
        }
        for other in &cluster.pods {
            let Some((name, node)) = cluster.nodes.get_key_value(other.spec.node_name.as_str()) else { continue };
            // On a node that is assumed full, only the requests of the removed pods are free. So count this pod's
            // requests as free; `add` subtracts them again if the pod remains.
            for (resource, amount) in
                held(other, &fit.requests).into_iter().filter(|(resource, _)| is_assumed_full(name, resource))
            {
                fit.free.entry((name, resource)).and_modify(|free| *free = free.plus(amount));
            }
            if remains(other) {
                fit.add(other, node);
            }
        }
        fit
    }

    /// Returns how many copies of the pod fit, up to `limit`.
    pub fn capacity(mut self, limit: i32) -> i32 {
        let mut placed = 0;
        loop {
            let before = placed;
            for node in self.cluster.nodes.values() {
                if placed < limit && self.obstacles(node).is_empty() {
                    self.add(self.pod, node);
                    placed += 1;
                }
            }
            if placed == before {
                return placed;
            }
        }
    }

    pub fn free(&self, node: &Node, resource: &str) -> Milli {
        self.free.get(&(node.metadata.name.as_str(), resource)).copied().unwrap_or_default().max(Milli(0))
    }

    /// Returns everything that keeps the pod off a node.
    pub fn obstacles(&self, node: &'a Node) -> Vec<Obstacle<'a>> {
        let spec = &self.pod.spec;
        let reaches = |selector: &NodeSelector| {
            selector.node_selector_terms.iter().any(|term| node_affinity::matches(term, node))
        };
        let unreachable = self.cluster.volumes.iter().filter(|(_, selector)| !reaches(selector));
        let mut found: Vec<Obstacle<'a>> = unreachable.map(|(volume, _)| Obstacle::Volume(volume)).collect();
        found.extend((!node_affinity::allows(spec, node)).then_some(Obstacle::Labels));
        found.extend(taints::untolerated(spec, node).filter_map(|taint| match taint.key.as_str() {
            taints::CORDON => None,
            "node.kubernetes.io/not-ready" | "node.kubernetes.io/unreachable" => Some(Obstacle::NotReady),
            _ => Some(Obstacle::Taint(taint)),
        }));
        found.extend(taints::is_cordoned_for(spec, node).then_some(Obstacle::Cordoned));
        for (resource, amount) in self.requests.iter().filter(|(resource, amount)| **amount > self.free(node, resource))
        {
            found.push(if *amount > allocatable(node, resource) {
                Obstacle::TooSmall(resource)
            } else {
                Obstacle::Full(resource)
            });
        }
        found.extend(self.port_conflicts.get(node.metadata.name.as_str()));
        found.extend(node.metadata.labels.iter().find_map(|(topology_key, value)| {
            let holder = *self.closed_domains.get(&(topology_key.as_str(), value.as_str()))?;
            Some(Obstacle::AntiAffinity { holder, topology_key })
        }));
        let has_companion = |key: &str, domain: Option<&str>| {
            self.open_domains.get(key).is_some_and(|open| domain.is_none_or(|domain| open.contains(domain)))
        };
        found.extend(Terms::AsWritten.unmet_affinity(self.pod, node, has_companion).map(Obstacle::Affinity));
        for (index, spread) in self.spreads.iter().enumerate() {
            match label(node, &spread.constraint.topology_key) {
                None => found.push(Obstacle::MissingTopology(&spread.constraint.topology_key)),
                Some(domain) if spread.excludes(domain) => found.push(Obstacle::Spread(index)),
                Some(_) => {}
            }
        }
        found
    }

    fn add(&mut self, other: &'a Pod, node: &'a Node) {
        let pod = self.pod;
        let name = node.metadata.name.as_str();
        for (resource, amount) in held(other, &self.requests) {
            self.free.entry((name, resource)).and_modify(|free| *free = free.minus(amount));
        }
        if let Some(port) =
            host_ports::of(&pod.spec).find(|port| host_ports::of(&other.spec).any(|taken| port.conflicts_with(&taken)))
        {
            self.port_conflicts.insert(name, Obstacle::HostPort { holder: other, port: port.number });
        }
        let domain = |term: &'a PodAffinityTerm| Some((term.topology_key.as_str(), label(node, &term.topology_key)?));
        let repelling = Terms::AsWritten.repelling(pod, other).chain(Terms::AsWritten.repelling(other, pod));
        self.closed_domains.extend(repelling.filter_map(domain).map(|closed| (closed, other)));
        if Terms::AsWritten.is_companion(pod, other) {
            for (key, value) in affinity_terms(&pod.spec).iter().filter_map(domain) {
                self.open_domains.entry(key).or_default().insert(value);
            }
        }
        self.spreads.iter_mut().for_each(|spread| spread.add(node, &[other]));
    }
}

/// Returns a pod's requests, including the one pod slot that it takes.
pub fn requests(spec: &PodSpec) -> Totals<'_> {
    pod_requests(spec, &[]).into_iter().chain([("pods", Milli(1000))]).collect()
}

/// Returns how much of each resource in `wanted` a scheduled pod holds. During a resize, that can exceed its spec.
pub fn held<'a>(pod: &Pod, wanted: &Totals<'a>) -> Totals<'a> {
    let resized = spec_during_resize(pod);
    let all = requests(resized.as_ref().unwrap_or(&pod.spec));
    wanted.keys().filter_map(|resource| Some((*resource, *all.get(resource)?))).collect()
}

pub fn allocatable(node: &Node, resource: &str) -> Milli {
    node.status.allocatable.get(resource).and_then(quantity::parse).unwrap_or_default()
}
