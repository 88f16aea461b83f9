//! Ways to change a pod template so that its pods fit on a node.

use std::collections::BTreeSet;

use squall_api::core::v1::{
    Node, NodeSelectorRequirement, NodeSelectorTerm, PodAffinityTerm, PodSpec, PreferredSchedulingTerm,
    TopologySpreadConstraint, WeightedPodAffinityTerm,
};
use squall_api::quantity::{self, Milli};
use squall_api::resource::Quantity;
use squall_api::revision::HASH_LABEL;
use squall_scheduling::label;

use super::typo::similar_name;
use super::workload::{container, containers_mut};
use crate::text::format_amount;

/// Labels that Kubernetes has renamed. The role label of control plane nodes was renamed too, but is left out on
/// purpose.
const RENAMED_LABELS: [(&str, &str); 5] = [
    ("beta.kubernetes.io/os", "kubernetes.io/os"),
    ("beta.kubernetes.io/arch", "kubernetes.io/arch"),
    ("beta.kubernetes.io/instance-type", "node.kubernetes.io/instance-type"),
    ("failure-domain.beta.kubernetes.io/zone", "topology.kubernetes.io/zone"),
    ("failure-domain.beta.kubernetes.io/region", "topology.kubernetes.io/region"),
];
const HIGHEST_WEIGHT: i32 = 100;

/// A change of a pod template.
#[derive(Clone, Copy)]
pub enum Edit<'a> {
    HonorTaints,
    SpreadPerRevision,
    CorrectLabels(&'a [&'a Node]),
    /// Takes the node selector, affinity and tolerations from an earlier template.
    RestorePlacement(&'a PodSpec),
    /// Takes the resources from an earlier template.
    RestoreResources(&'a PodSpec),
    RemoveMinDomains,
    PreferSpread,
    PreferAntiAffinity,
    PreferAffinity,
    PreferNodes(&'a [&'a Node]),
    LowerRequests {
        resources: &'a [&'a str],
        percent: i128,
    },
    /// Reads `cpu: 500` as `500m`, and `memory: 512Gi` as `512Mi`.
    CorrectUnits,
}

impl Edit<'_> {
    pub fn summary(self) -> String {
        let text = match self {
            Self::HonorTaints => "leave tainted nodes out of the spread (nodeTaintsPolicy: Honor)",
            Self::SpreadPerRevision => "count only pods of the same revision in the spread (matchLabelKeys)",
            Self::CorrectLabels(_) => "use the similar label that the nodes have",
            Self::RestorePlacement(_) => "restore the node selector, affinity and tolerations of the previous revision",
            Self::RestoreResources(_) => "restore the resources of the previous revision",
            Self::RemoveMinDomains => "remove minDomains from the spread",
            Self::PreferSpread => "make the spread a preference (ScheduleAnyway)",
            Self::PreferAntiAffinity => "make the anti-affinity a preference",
            Self::PreferAffinity => "make the pod affinity a preference",
            Self::PreferNodes(_) => "stop requiring the labels that no node has",
            Self::LowerRequests { resources, percent } => {
                return format!("lower the {} requests to {percent}%", resources.join(" and "));
            }
            Self::CorrectUnits => "correct the unit of the request that no node can meet",
        };
        text.to_owned()
    }

    pub fn trade_off(self) -> &'static str {
        match self {
            Self::HonorTaints | Self::SpreadPerRevision | Self::CorrectLabels(_) => {
                "the template changes, so all pods are replaced"
            }
            Self::RestorePlacement(_) => "the new placement rules do not apply",
            Self::RestoreResources(_) | Self::CorrectUnits | Self::LowerRequests { .. } => {
                "pods that need more than that may be throttled or evicted"
            }
            Self::PreferAntiAffinity => "pods that were kept apart, for availability or isolation, may share a node",
            Self::RemoveMinDomains | Self::PreferSpread => "more pods may share a node or zone, and fail together",
            Self::PreferAffinity => "the pods may run apart from the pods that they select",
            Self::PreferNodes(_) => "the pods may run on nodes that lack what these labels stand for",
        }
    }

    pub fn apply(self, spec: &mut PodSpec) {
        match self {
            Self::HonorTaints => {
                hard_spreads(spec).for_each(|spread| spread.node_taints_policy = Some("Honor".to_owned()));
            }
            Self::SpreadPerRevision => hard_spreads(spec)
                .filter(|spread| spread.label_selector.is_some() && spread.match_label_keys.is_empty())
                .for_each(|spread| spread.match_label_keys.push(HASH_LABEL.to_owned())),
            Self::RemoveMinDomains => hard_spreads(spec).for_each(|spread| spread.min_domains = None),
            Self::PreferSpread => hard_spreads(spec).for_each(|spread| {
                spread.min_domains = None;
                "ScheduleAnyway".clone_into(&mut spread.when_unsatisfiable);
            }),
            Self::CorrectLabels(nodes) => correct_node_labels(spec, nodes),
            Self::RestorePlacement(old) => {
                spec.node_selector.clone_from(&old.node_selector);
                spec.affinity.clone_from(&old.affinity);
                spec.tolerations.clone_from(&old.tolerations);
            }
            Self::RestoreResources(old) => containers_mut(spec).for_each(|new| {
                if let Some(old) = container(old, &new.name) {
                    new.resources.clone_from(&old.resources);
                }
            }),
            Self::PreferAntiAffinity => {
                if let Some(rules) = spec.affinity.as_mut().and_then(|affinity| affinity.pod_anti_affinity.as_mut()) {
                    let required = rules.required_during_scheduling_ignored_during_execution.drain(..);
                    rules.preferred_during_scheduling_ignored_during_execution.extend(required.map(weighted));
                }
            }
            Self::PreferAffinity => {
                if let Some(rules) = spec.affinity.as_mut().and_then(|affinity| affinity.pod_affinity.as_mut()) {
                    let required = rules.required_during_scheduling_ignored_during_execution.drain(..);
                    rules.preferred_during_scheduling_ignored_during_execution.extend(required.map(weighted));
                }
            }
            Self::PreferNodes(nodes) => prefer_nodes(spec, nodes),
            Self::LowerRequests { resources, percent } => {
                resources.iter().for_each(|resource| lower_requests(spec, resource, percent));
            }
            Self::CorrectUnits => correct_units(spec),
        }
    }
}

/// Replaces misspelled and renamed node labels with those that the nodes have.
pub fn correct_node_labels(spec: &mut PodSpec, nodes: &[&Node]) {
    let all_keys = nodes.iter().flat_map(|node| node.metadata.labels.keys()).map(String::as_str);
    let keys: BTreeSet<&str> = all_keys.filter(|key| !key.starts_with("node-role.")).collect();
    let correct = |key: &mut String, values: &mut [String]| {
        let renamed = RENAMED_LABELS.iter().find(|(old, _)| old == key && !keys.contains(old)).map(|(_, new)| *new);
        if let Some(better) = renamed.or_else(|| similar_name(key, keys.iter().copied())) {
            better.clone_into(key);
        }
        // `amd64` is one letter away from `arm64`, but is not a misspelling of it.
        for value in values.iter_mut().filter(|_| !key.ends_with("/arch")) {
            if let Some(better) = similar_name(value, nodes.iter().filter_map(|node| label(node, key))) {
                better.clone_into(value);
            }
        }
    };
    for (mut key, mut value) in std::mem::take(&mut spec.node_selector) {
        correct(&mut key, std::slice::from_mut(&mut value));
        spec.node_selector.insert(key, value);
    }
    hard_spreads(spec).for_each(|spread| correct(&mut spread.topology_key, &mut []));
    let affinity = spec.affinity.as_mut().and_then(|affinity| affinity.node_affinity.as_mut());
    let required = affinity.and_then(|affinity| affinity.required_during_scheduling_ignored_during_execution.as_mut());
    let rules = required
        .into_iter()
        .flat_map(|selector| &mut selector.node_selector_terms)
        .flat_map(|term| &mut term.match_expressions);
    rules.filter(|rule| rule.operator == "In").for_each(|rule| correct(&mut rule.key, &mut rule.values));
}

/// Relaxes the requirements that no node meets. The required operating system and architecture stay, because the image
/// needs them.
fn prefer_nodes(spec: &mut PodSpec, nodes: &[&Node]) {
    let is_platform = |key: &str| key.ends_with("kubernetes.io/os") || key.ends_with("kubernetes.io/arch");
    spec.node_selector
        .retain(|key, value| is_platform(key) || nodes.iter().any(|node| label(node, key) == Some(value)));
    let Some(affinity) = spec.affinity.as_mut().and_then(|affinity| affinity.node_affinity.as_mut()) else { return };
    // Keep the affinity if some node meets one of its rules. That rule may exclude the other nodes on purpose.
    let is_met = |rule: &NodeSelectorRequirement| {
        let term = NodeSelectorTerm { match_expressions: vec![rule.clone()], ..NodeSelectorTerm::default() };
        nodes.iter().any(|node| squall_api::node_affinity::matches(&term, node))
    };
    let unmatched = affinity.required_during_scheduling_ignored_during_execution.take_if(|required| {
        required.node_selector_terms.iter().all(|term| {
            !term.match_expressions.iter().any(|rule| is_platform(&rule.key))
                && !term.match_expressions.iter().any(is_met)
        })
    });
    let terms = unmatched.into_iter().flat_map(|required| required.node_selector_terms);
    affinity
        .preferred_during_scheduling_ignored_during_execution
        .extend(terms.map(|preference| PreferredSchedulingTerm { weight: HIGHEST_WEIGHT, preference }));
}

fn correct_units(spec: &mut PodSpec) {
    let is_implausible = |digits: &&str| digits.parse::<u32>().is_ok_and(|number| number >= 100);
    for (resource, amount) in containers_mut(spec).flat_map(|container| &mut container.resources.requests) {
        let (written, meant) = if resource == "cpu" { ("", "m") } else { ("Gi", "Mi") };
        if let Some(digits) = amount.string.strip_suffix(written).filter(is_implausible) {
            amount.string = format!("{digits}{meant}");
        }
    }
}

fn lower_requests(spec: &mut PodSpec, resource: &str, percent: i128) {
    let unit = if resource == "cpu" { 1 } else { 1000 << 20 };
    for resources in containers_mut(spec).map(|container| &mut container.resources) {
        // A limit without a request is also the request.
        if let Some(Milli(amount)) =
            resources.requests.get(resource).or(resources.limits.get(resource)).and_then(quantity::parse)
        {
            let lowered = (amount.saturating_mul(percent) / 100 / unit).max(1) * unit;
            resources
                .requests
                .insert(resource.to_owned(), Quantity { string: format_amount(resource, Milli(lowered.min(amount))) });
        }
    }
}

fn hard_spreads(spec: &mut PodSpec) -> impl Iterator<Item = &mut TopologySpreadConstraint> {
    spec.topology_spread_constraints.iter_mut().filter(|spread| spread.when_unsatisfiable == "DoNotSchedule")
}

fn weighted(pod_affinity_term: PodAffinityTerm) -> WeightedPodAffinityTerm {
    WeightedPodAffinityTerm { weight: HIGHEST_WEIGHT, pod_affinity_term }
}
