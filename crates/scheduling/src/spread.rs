//! Topology spread constraints, which distribute matching pods evenly across domains.

use std::collections::BTreeMap;

use squall_api::core::v1::{Node, Pod, PodSpec, TopologySpreadConstraint};
use squall_api::labels::Selector;
use squall_api::node_affinity;

use crate::{label, taints};

/// One constraint of a pod, with the number of matching pods in each domain.
#[derive(Debug)]
pub struct Spread<'a> {
    /// The constraint.
    pub constraint: &'a TopologySpreadConstraint,
    /// The number of matching pods in each domain that the pod can use.
    pub counts: BTreeMap<&'a str, i32>,
    pod: &'a Pod,
    selector: Option<Selector>,
}

/// Returns the `DoNotSchedule` constraints of a pod.
pub fn hard_constraints(spec: &PodSpec) -> impl Iterator<Item = &TopologySpreadConstraint> {
    spec.topology_spread_constraints.iter().filter(|constraint| constraint.when_unsatisfiable == "DoNotSchedule")
}

impl<'a> Spread<'a> {
    /// Starts without any domain.
    #[must_use]
    pub fn new(pod: &'a Pod, constraint: &'a TopologySpreadConstraint) -> Self {
        let selector = Selector::from_label_selector(constraint.label_selector.as_ref());
        Self { constraint, counts: BTreeMap::new(), pod, selector }
    }

    /// Adds the domain of a node, and counts pods that run on the node.
    pub fn add(&mut self, node: &'a Node, pods: &[&Pod]) {
        let Some(domain) = self.domain(node) else { return };
        let matching = pods.iter().filter(|other| {
            other.metadata.deletion_timestamp.is_none()
                && other.metadata.namespace == self.pod.metadata.namespace
                && self.selects(other)
        });
        let added = i32::try_from(matching.count()).unwrap_or(i32::MAX);
        let count = self.counts.entry(domain).or_default();
        *count = count.saturating_add(added);
    }

    /// Returns the domain in which a node counts; `None` if the constraint ignores the node.
    ///
    /// As in Kubernetes, the node must match the pod's node affinity, unless `nodeAffinityPolicy` is `Ignore`. Its
    /// taints matter only if `nodeTaintsPolicy` is `Honor`. It must also have the topology key of each constraint with
    /// the same `whenUnsatisfiable`.
    #[must_use]
    pub fn domain<'n>(&self, node: &'n Node) -> Option<&'n str> {
        let (spec, own) = (&self.pod.spec, self.constraint);
        let domain = label(node, &own.topology_key)?;
        let all = spec.topology_spread_constraints.iter();
        let mut peers = all.filter(|other| other.when_unsatisfiable == own.when_unsatisfiable);
        let counts = (own.node_affinity_policy.as_deref() == Some("Ignore") || node_affinity::allows(spec, node))
            && (own.node_taints_policy.as_deref() != Some("Honor") || taints::untolerated(spec, node).next().is_none())
            && peers.all(|other| label(node, &other.topology_key).is_some());
        counts.then_some(domain)
    }

    /// Returns whether there are fewer domains than `minDomains`.
    #[must_use]
    pub fn has_too_few_domains(&self) -> bool {
        self.constraint.min_domains.is_some_and(|min| self.counts.len() < usize::try_from(min).unwrap_or(0))
    }

    /// Returns whether the pod would make a domain exceed `maxSkew`.
    #[must_use]
    pub fn excludes(&self, domain: &str) -> bool {
        let lowest = if self.has_too_few_domains() { 0 } else { self.counts.values().min().copied().unwrap_or(0) };
        let with_pod = self.counts.get(domain).copied().unwrap_or(0).saturating_add(self.selects(self.pod).into());
        with_pod.saturating_sub(lowest) > self.constraint.max_skew
    }

    fn selects(&self, other: &Pod) -> bool {
        let labels = &other.metadata.labels;
        let is_same = |key: &String| self.pod.metadata.labels.get(key).is_none_or(|own| labels.get(key) == Some(own));
        self.selector.as_ref().is_some_and(|selector| selector.matches(labels))
            && self.constraint.match_label_keys.iter().all(is_same)
    }
}
