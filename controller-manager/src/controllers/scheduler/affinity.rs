//! Node affinity and inter-pod affinity: which nodes a pod requires or prefers, based on node labels and on the pods
//! already there.

use std::sync::Arc;

use squall_api::core::v1::{Affinity, Namespace, Node, Pod, PodAffinityTerm};
use squall_api::labels::Selector;
use squall_api::node_affinity;
use squall_scheduling::pod_affinity::{Terms, affinity_terms, anti_affinity_terms, is_empty};

use super::node_info::NodeInfo;
use super::rejection::Rejection;

/// Returns whether the node matches the pod's node selector and required node affinity.
pub fn matches_required_node_affinity(pod: &Pod, node: &Node) -> bool {
    node_affinity::allows(&pod.spec, node)
}

/// Sums the weights of the pod's preferred terms that the node matches.
pub fn node_preference(pod: &Pod, node: &Node) -> i64 {
    let affinity = pod.spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let terms = affinity.into_iter().flat_map(|a| &a.preferred_during_scheduling_ignored_during_execution);
    terms.filter(|term| node_affinity::matches(&term.preference, node)).map(|term| i64::from(term.weight)).sum()
}

/// Returns why inter-pod affinity excludes the node, in Kubernetes' wording, or `None` if it does not.
pub fn pod_affinity_violation(
    pod: &Pod,
    node_info: &NodeInfo<'_>,
    node_infos: &[NodeInfo<'_>],
    existing_anti_affinity: &[(&NodeInfo<'_>, &PodAffinityTerm)],
) -> Option<Rejection> {
    let has_companion = |key: &str, domain: Option<&str>| {
        let is_in_domain =
            |other: &&NodeInfo<'_>| other.label(key).is_some_and(|value| domain.is_none_or(|domain| domain == value));
        let mut pods = node_infos.iter().filter(is_in_domain).flat_map(|other| &other.pods);
        pods.any(|other| Terms::Resolved.is_companion(pod, other))
    };
    if Terms::Resolved.unmet_affinity(pod, node_info.node, has_companion).is_some() {
        return Some(Rejection::unresolvable("node(s) didn't match pod affinity rules"));
    }
    for term in anti_affinity_terms(&pod.spec) {
        if in_domain(term, node_info, node_infos).any(|node_info| has_match(term, pod, node_info)) {
            return Some(Rejection::resolvable("node(s) didn't match pod anti-affinity rules"));
        }
    }
    let conflicts = |(other, term): &(&NodeInfo<'_>, &PodAffinityTerm)| same_domain(term, other, node_info);
    existing_anti_affinity
        .iter()
        .any(conflicts)
        .then(|| Rejection::resolvable("node(s) didn't satisfy existing pods anti-affinity rules"))
}

/// Returns the anti-affinity terms of existing pods that match the new pod, each with the existing pod's node.
pub fn existing_anti_affinity<'r, 'a>(
    pod: &Pod,
    node_infos: &'r [NodeInfo<'a>],
) -> Vec<(&'r NodeInfo<'a>, &'a PodAffinityTerm)> {
    let mut existing_anti_affinity = Vec::new();
    for node_info in node_infos {
        for candidate in &node_info.pods_with_anti_affinity {
            existing_anti_affinity.extend(Terms::Resolved.repelling(candidate, pod).map(|term| (node_info, term)));
        }
    }
    existing_anti_affinity
}

/// A term of an existing pod that attracts or repels the new pod.
pub struct Preference<'r, 'a> {
    /// The node of the existing pod.
    node_info: &'r NodeInfo<'a>,
    term: &'a PodAffinityTerm,
    weight: i64,
}

/// Returns the preferred terms of a pod with their weights. Anti-affinity weights are negative.
fn weighted_terms(pod: &Pod) -> impl Iterator<Item = (&PodAffinityTerm, i64)> {
    let affinity = pod.spec.affinity.as_deref();
    let near = affinity.and_then(|affinity| affinity.pod_affinity.as_ref()).into_iter();
    let apart = affinity.and_then(|affinity| affinity.pod_anti_affinity.as_ref()).into_iter();
    let near = near.flat_map(|a| &a.preferred_during_scheduling_ignored_during_execution).map(|term| (term, 1));
    let apart = apart.flat_map(|a| &a.preferred_during_scheduling_ignored_during_execution).map(|term| (term, -1_i64));
    near.chain(apart).map(|(weighted, sign)| (&weighted.pod_affinity_term, sign.saturating_mul(weighted.weight.into())))
}

/// Returns the terms of existing pods that match the new pod. As in Kubernetes, required affinity has the weight 1.
pub fn existing_preferences<'r, 'a>(pod: &Pod, node_infos: &'r [NodeInfo<'a>]) -> Vec<Preference<'r, 'a>> {
    let mut preferences = Vec::new();
    for node_info in node_infos {
        for existing in node_info.pods_with_preferences.iter().copied() {
            let terms = weighted_terms(existing).chain(affinity_terms(&existing.spec).iter().map(|term| (term, 1)));
            let matching = terms.filter(|(term, _)| matches(term, existing, pod));
            preferences.extend(matching.map(|(term, weight)| Preference { node_info, term, weight }));
        }
    }
    preferences
}

/// Sums the weights of the pod's preferred terms over the matching existing pods in the node's domains, and the weights
/// of those pods' own preferences.
pub fn pod_preference(
    pod: &Pod,
    node_info: &NodeInfo<'_>,
    node_infos: &[NodeInfo<'_>],
    of_others: &[Preference<'_, '_>],
) -> i64 {
    let own = weighted_terms(pod).map(|(term, weight)| {
        let pods = in_domain(term, node_info, node_infos).flat_map(|node_info| &node_info.pods);
        let count = pods.filter(|candidate| matches(term, pod, candidate)).count();
        weight.saturating_mul(i64::try_from(count).unwrap_or(i64::MAX))
    });
    let others = of_others.iter().filter(|other| same_domain(other.term, other.node_info, node_info));
    own.chain(others.map(|other| other.weight)).fold(0, i64::saturating_add)
}

/// Returns the nodes that are in the same topology domain as `node_info`.
fn in_domain<'r, 'a>(
    term: &PodAffinityTerm,
    node_info: &NodeInfo<'_>,
    node_infos: &'r [NodeInfo<'a>],
) -> impl Iterator<Item = &'r NodeInfo<'a>> {
    node_infos.iter().filter(|other| same_domain(term, other, node_info))
}

fn same_domain(term: &PodAffinityTerm, one: &NodeInfo<'_>, other: &NodeInfo<'_>) -> bool {
    one.label(&term.topology_key).is_some_and(|value| other.label(&term.topology_key) == Some(value))
}

fn has_match(term: &PodAffinityTerm, owner: &Pod, node_info: &NodeInfo<'_>) -> bool {
    node_info.pods.iter().any(|candidate| matches(term, owner, candidate))
}

/// Returns whether `candidate` matches an affinity term of the pod `owner`, after [`resolve_namespaces`].
fn matches(term: &PodAffinityTerm, owner: &Pod, candidate: &Pod) -> bool {
    Terms::Resolved.selects(term, &owner.metadata, &candidate.metadata)
}

/// Resolves the namespace selectors in a pod's affinity terms by adding the matching namespaces to each term's list.
/// The pod is cloned only if it has such a selector, which is rare.
pub fn resolve_namespaces(pod: &mut Arc<Pod>, namespaces: &[Arc<Namespace>]) {
    let selects = |term: &PodAffinityTerm| term.namespace_selector.as_ref().is_some_and(|selector| !is_empty(selector));
    if !pod.spec.affinity.as_deref().is_some_and(|affinity| terms(affinity).any(selects)) {
        return;
    }
    let Some(affinity) = Arc::make_mut(pod).spec.affinity.as_deref_mut() else { return };
    for term in terms_mut(affinity).filter(|term| selects(term)) {
        let Some(selector) = Selector::from_label_selector(term.namespace_selector.as_ref()) else { continue };
        let selected = namespaces.iter().filter(|namespace| selector.matches(&namespace.metadata.labels));
        term.namespaces.extend(selected.map(|namespace| namespace.metadata.name.clone()));
    }
}

/// Returns all pod affinity and anti-affinity terms.
fn terms(affinity: &Affinity) -> impl Iterator<Item = &PodAffinityTerm> {
    let pod_affinity = affinity.pod_affinity.iter().flat_map(|pod_affinity| {
        let preferred = pod_affinity.preferred_during_scheduling_ignored_during_execution.iter();
        let preferred = preferred.map(|weighted| &weighted.pod_affinity_term);
        pod_affinity.required_during_scheduling_ignored_during_execution.iter().chain(preferred)
    });
    let pod_anti_affinity = affinity.pod_anti_affinity.iter().flat_map(|pod_anti_affinity| {
        let preferred = pod_anti_affinity.preferred_during_scheduling_ignored_during_execution.iter();
        let preferred = preferred.map(|weighted| &weighted.pod_affinity_term);
        pod_anti_affinity.required_during_scheduling_ignored_during_execution.iter().chain(preferred)
    });
    pod_affinity.chain(pod_anti_affinity)
}

fn terms_mut(affinity: &mut Affinity) -> impl Iterator<Item = &mut PodAffinityTerm> {
    let pod_affinity = affinity.pod_affinity.iter_mut().flat_map(|pod_affinity| {
        let preferred = pod_affinity.preferred_during_scheduling_ignored_during_execution.iter_mut();
        let preferred = preferred.map(|weighted| &mut weighted.pod_affinity_term);
        pod_affinity.required_during_scheduling_ignored_during_execution.iter_mut().chain(preferred)
    });
    let pod_anti_affinity = affinity.pod_anti_affinity.iter_mut().flat_map(|pod_anti_affinity| {
        let preferred = pod_anti_affinity.preferred_during_scheduling_ignored_during_execution.iter_mut();
        let preferred = preferred.map(|weighted| &mut weighted.pod_affinity_term);
        pod_anti_affinity.required_during_scheduling_ignored_during_execution.iter_mut().chain(preferred)
    });
    pod_affinity.chain(pod_anti_affinity)
}
