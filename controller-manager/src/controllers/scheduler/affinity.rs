//! Node affinity and inter-pod affinity: which nodes a pod requires or prefers, based on node labels and on the pods
//! already there.

use std::sync::Arc;

use squall_api::core::v1::{Affinity, Namespace, Node, Pod, PodAffinityTerm};
use squall_api::labels::Selector;
use squall_api::metav1::v1::LabelSelector;
use squall_api::node_affinity;

use super::room::Room;

/// Returns whether the node matches the pod's node selector and required node affinity.
pub fn node_is_required(pod: &Pod, node: &Node) -> bool {
    node_affinity::allows(&pod.spec, node)
}

/// Sums the weights of the pod's preferred terms that the node matches.
pub fn node_preference(pod: &Pod, node: &Node) -> i64 {
    let affinity = pod.spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let terms = affinity.into_iter().flat_map(|a| &a.preferred_during_scheduling_ignored_during_execution);
    terms.filter(|term| node_affinity::matches(&term.preference, node)).map(|term| i64::from(term.weight)).sum()
}

/// Returns why inter-pod affinity excludes the node, in Kubernetes' wording, or `None` if it does not.
pub fn pod_obstacle(
    pod: &Pod,
    room: &Room<'_>,
    rooms: &[Room<'_>],
    objections: &[(&Room<'_>, &PodAffinityTerm)],
) -> Option<&'static str> {
    let affinity = pod.spec.affinity.as_ref();
    let required = affinity.and_then(|a| a.pod_affinity.as_ref()).into_iter();
    let required = required.flat_map(|a| &a.required_during_scheduling_ignored_during_execution);
    if !is_among_friends(pod, &required.collect::<Vec<_>>(), room, rooms) {
        return Some("node(s) didn't match pod affinity rules");
    }
    let forbidden = affinity.and_then(|a| a.pod_anti_affinity.as_ref()).into_iter();
    for term in forbidden.flat_map(|a| &a.required_during_scheduling_ignored_during_execution) {
        if in_domain(term, room, rooms).any(|room| has_match(term, pod, room)) {
            return Some("node(s) didn't match pod anti-affinity rules");
        }
    }
    let objects = |(other, term): &(&Room<'_>, &PodAffinityTerm)| same_domain(term, other, room);
    objections.iter().any(objects).then_some("node(s) didn't satisfy existing pods anti-affinity rules")
}

/// Returns whether the node satisfies the pod's required pod affinity. An existing pod counts only if it matches all
/// terms.
fn is_among_friends(pod: &Pod, terms: &[&PodAffinityTerm], room: &Room<'_>, rooms: &[Room<'_>]) -> bool {
    let is_friend = |there: &Pod| terms.iter().all(|term| matches(term, pod, there));
    let has_friend = |room: &Room<'_>| room.pods.iter().any(|there| is_friend(there));
    let has_place = |room: &Room<'_>, term: &PodAffinityTerm| room.label(&term.topology_key).is_some();
    if !terms.iter().all(|term| has_place(room, term)) {
        return false;
    }
    // As in Kubernetes, the first pod of a group with affinity to itself can be scheduled anywhere.
    let counts = |room: &Room<'_>| terms.iter().any(|term| has_place(room, term)) && has_friend(room);
    terms.iter().all(|term| in_domain(term, room, rooms).any(has_friend))
        || (is_friend(pod) && !rooms.iter().any(counts))
}

/// Returns the anti-affinity terms of existing pods that match the new pod, each with the existing pod's node.
pub fn objections<'r, 'a>(pod: &Pod, rooms: &'r [Room<'a>]) -> Vec<(&'r Room<'a>, &'a PodAffinityTerm)> {
    let mut objections = Vec::new();
    for room in rooms {
        for there in &room.unsociable {
            let anti = there.spec.affinity.as_ref().and_then(|a| a.pod_anti_affinity.as_ref());
            let terms = anti.into_iter().flat_map(|a| &a.required_during_scheduling_ignored_during_execution);
            objections.extend(terms.filter(|term| matches(term, there, pod)).map(|term| (room, term)));
        }
    }
    objections
}

/// Sums the weights of the pod's preferred terms over the matching existing pods. Anti-affinity weights are negative.
pub fn pod_preference(pod: &Pod, room: &Room<'_>, rooms: &[Room<'_>]) -> i64 {
    let Some(affinity) = &pod.spec.affinity else { return 0 };
    let wanted = affinity.pod_affinity.iter().flat_map(|a| &a.preferred_during_scheduling_ignored_during_execution);
    let unwanted =
        affinity.pod_anti_affinity.iter().flat_map(|a| &a.preferred_during_scheduling_ignored_during_execution);
    let signed = wanted.map(|term| (term, 1)).chain(unwanted.map(|term| (term, -1_i64)));
    let weights = signed.map(|(weighted, sign)| {
        let term = &weighted.pod_affinity_term;
        let pods = in_domain(term, room, rooms).flat_map(|room| &room.pods);
        let count = pods.filter(|there| matches(term, pod, there)).count();
        sign.saturating_mul(weighted.weight.into()).saturating_mul(i64::try_from(count).unwrap_or(i64::MAX))
    });
    weights.fold(0, i64::saturating_add)
}

/// Returns the nodes in the same topology domain as this one.
fn in_domain<'r, 'a>(
    term: &PodAffinityTerm,
    room: &Room<'_>,
    rooms: &'r [Room<'a>],
) -> impl Iterator<Item = &'r Room<'a>> {
    rooms.iter().filter(|other| same_domain(term, other, room))
}

fn same_domain(term: &PodAffinityTerm, one: &Room<'_>, other: &Room<'_>) -> bool {
    one.label(&term.topology_key).is_some_and(|value| other.label(&term.topology_key) == Some(value))
}

fn has_match(term: &PodAffinityTerm, of: &Pod, room: &Room<'_>) -> bool {
    room.pods.iter().any(|there| matches(term, of, there))
}

/// Returns whether `candidate` matches an affinity term of the pod `owner`. A term without namespaces applies to the
/// owner's namespace, and an empty namespace selector applies to all namespaces. Other namespace selectors must already
/// be resolved by [`resolve_namespaces`].
fn matches(term: &PodAffinityTerm, of: &Pod, there: &Pod) -> bool {
    let everywhere = term.namespace_selector.as_ref().is_some_and(is_empty);
    let own = term.namespaces.is_empty() && term.namespace_selector.is_none();
    let namespace = everywhere
        || (own && of.metadata.namespace == there.metadata.namespace)
        || term.namespaces.contains(&there.metadata.namespace);
    namespace
        && Selector::from_label_selector(term.label_selector.as_ref())
            .is_some_and(|selector| selector.matches(&there.metadata.labels))
}

fn is_empty(selector: &LabelSelector) -> bool {
    selector.match_labels.is_empty() && selector.match_expressions.is_empty()
}

/// Resolves the namespace selectors in a pod's affinity terms by adding the matching namespaces to each term's list.
/// Few pods have such selectors.
pub fn name_namespaces(pod: &mut Arc<Pod>, namespaces: &[Arc<Namespace>]) {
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
    let near = affinity.pod_affinity.iter().flat_map(|near| {
        let preferred = near.preferred_during_scheduling_ignored_during_execution.iter();
        let preferred = preferred.map(|weighted| &weighted.pod_affinity_term);
        near.required_during_scheduling_ignored_during_execution.iter().chain(preferred)
    });
    let far = affinity.pod_anti_affinity.iter().flat_map(|far| {
        let preferred = far.preferred_during_scheduling_ignored_during_execution.iter();
        let preferred = preferred.map(|weighted| &weighted.pod_affinity_term);
        far.required_during_scheduling_ignored_during_execution.iter().chain(preferred)
    });
    near.chain(far)
}

fn terms_mut(affinity: &mut Affinity) -> impl Iterator<Item = &mut PodAffinityTerm> {
    let near = affinity.pod_affinity.iter_mut().flat_map(|near| {
        let preferred = near.preferred_during_scheduling_ignored_during_execution.iter_mut();
        let preferred = preferred.map(|weighted| &mut weighted.pod_affinity_term);
        near.required_during_scheduling_ignored_during_execution.iter_mut().chain(preferred)
    });
    let far = affinity.pod_anti_affinity.iter_mut().flat_map(|far| {
        let preferred = far.preferred_during_scheduling_ignored_during_execution.iter_mut();
        let preferred = preferred.map(|weighted| &mut weighted.pod_affinity_term);
        far.required_during_scheduling_ignored_during_execution.iter_mut().chain(preferred)
    });
    near.chain(far)
}
