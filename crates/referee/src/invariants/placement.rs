//! Determines the nodes on which a DaemonSet should run pods. This module does not reuse the controller's code, so that
//! a bug there cannot also hide in the check.

use squall_api::apps::v1::DaemonSet;
use squall_api::core::v1::{Node, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, Pod, PodSpec, Taint};
use squall_api::intstr::IntOrString;
use squall_api::kinds::covers;

/// The node field that a DaemonSet pod's affinity uses to select its node.
const NODE_NAME_FIELD: &str = "metadata.name";
/// The taints that DaemonSet pods always tolerate in Kubernetes, so that they also run on unhealthy nodes.
const ALWAYS_TOLERATED: [&str; 6] = [
    "node.kubernetes.io/not-ready",
    "node.kubernetes.io/unreachable",
    "node.kubernetes.io/disk-pressure",
    "node.kubernetes.io/memory-pressure",
    "node.kubernetes.io/pid-pressure",
    "node.kubernetes.io/unschedulable",
];
/// The taint that only DaemonSet pods with `hostNetwork` tolerate by default.
const NETWORK_UNAVAILABLE_TAINT: &str = "node.kubernetes.io/network-unavailable";

/// Returns the node of a pod or, before it is bound, the node that its affinity selects. Returns an empty string if
/// there is none.
pub fn node_of(pod: &Pod) -> &str {
    if !pod.spec.node_name.is_empty() {
        return &pod.spec.node_name;
    }
    let terms = required_affinity(&pod.spec).into_iter().flat_map(|selector| &selector.node_selector_terms);
    let mut fields = terms.flat_map(|term| &term.match_fields).filter(|field| field.key == NODE_NAME_FIELD);
    fields.find_map(|field| field.values.first()).map(String::as_str).unwrap_or_default()
}

/// Returns whether a DaemonSet should run a pod on `node`.
pub fn should_run_on(set: &DaemonSet, node: &Node) -> bool {
    let spec = &set.spec.template.spec;
    let is_named = spec.node_name.is_empty() || spec.node_name == node.metadata.name;
    let is_selected = spec.node_selector.iter().all(|(key, value)| node.metadata.labels.get(key) == Some(value));
    let has_affinity = required_affinity(spec)
        .is_none_or(|selector| selector.node_selector_terms.iter().any(|term| matches_term(term, node)));
    is_named && is_selected && has_affinity && node.spec.taints.iter().all(|taint| tolerates(spec, taint))
}

/// Resolves an absolute number or a percentage of `nodes`. Kubernetes rounds percentages up for a DaemonSet.
pub fn resolve_amount(amount: &IntOrString, nodes: usize) -> usize {
    match amount.as_str().and_then(|text| text.trim_end_matches('%').parse::<usize>().ok()) {
        Some(percent) => (nodes * percent).div_ceil(100),
        None => amount.as_int().and_then(|number| usize::try_from(number).ok()).unwrap_or(0),
    }
}

fn required_affinity(spec: &PodSpec) -> Option<&NodeSelector> {
    let affinity = spec.affinity.as_ref()?.node_affinity.as_ref()?;
    affinity.required_during_scheduling_ignored_during_execution.as_ref()
}

fn tolerates(spec: &PodSpec, taint: &Taint) -> bool {
    !matches!(taint.effect.as_str(), "NoSchedule" | "NoExecute")
        || ALWAYS_TOLERATED.contains(&taint.key.as_str())
        || spec.host_network && taint.key == NETWORK_UNAVAILABLE_TAINT
        || spec.tolerations.iter().any(|toleration| covers(toleration, taint))
}

fn matches_term(term: &NodeSelectorTerm, node: &Node) -> bool {
    let label = |requirement: &NodeSelectorRequirement| {
        matches_requirement(requirement, node.metadata.labels.get(&requirement.key).map(String::as_str))
    };
    let field = |requirement: &NodeSelectorRequirement| {
        matches_requirement(
            requirement,
            Some(node.metadata.name.as_str()).filter(|_| requirement.key == NODE_NAME_FIELD),
        )
    };
    let is_empty = term.match_expressions.is_empty() && term.match_fields.is_empty();
    !is_empty && term.match_expressions.iter().all(label) && term.match_fields.iter().all(field)
}

fn matches_requirement(requirement: &NodeSelectorRequirement, actual: Option<&str>) -> bool {
    let is_listed = actual.is_some_and(|actual| requirement.values.iter().any(|value| value == actual));
    let distance = || {
        let bound = requirement.values.first()?.parse::<i64>().ok()?;
        actual?.parse::<i64>().ok()?.checked_sub(bound)
    };
    match requirement.operator.as_str() {
        "In" => is_listed,
        "NotIn" => !is_listed,
        "Exists" => actual.is_some(),
        "DoesNotExist" => actual.is_none(),
        "Gt" => distance().is_some_and(i64::is_positive),
        "Lt" => distance().is_some_and(i64::is_negative),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn should_run_on_checks_selectors_affinity_and_taints() {
        let node: Node = serde_json::from_value(json!({
            "metadata": {"name": "node-1", "labels": {"disk": "ssd", "size": "7"}},
            "spec": {"taints": [
                {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"},
                {"key": "gpu", "value": "yes", "effect": "NoSchedule"},
                {"key": "rather-not", "effect": "PreferNoSchedule"}]},
        }))
        .unwrap();
        let tolerations = json!([{"key": "gpu", "operator": "Exists"}]);
        let affinity = |term: Value| {
            json!({"tolerations": tolerations, "affinity": {"nodeAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}})
        };
        let size = |operator: &str, value: &str| {
            affinity(json!({"matchExpressions": [{"key": "size", "operator": operator, "values": [value]}]}))
        };
        for (spec, expected) in [
            (json!({}), false),
            (json!({"tolerations": tolerations}), true),
            (json!({"tolerations": tolerations, "nodeSelector": {"disk": "ssd"}}), true),
            (json!({"tolerations": tolerations, "nodeSelector": {"disk": "hdd"}}), false),
            (json!({"tolerations": tolerations, "nodeName": "node-2"}), false),
            (affinity(json!({})), false),
            (
                affinity(json!({"matchFields": [{"key": NODE_NAME_FIELD, "operator": "In", "values": ["node-1"]}]})),
                true,
            ),
            (
                affinity(json!({"matchFields": [{"key": NODE_NAME_FIELD, "operator": "NotIn", "values": ["node-1"]}]})),
                false,
            ),
            (size("Gt", "6"), true),
            (size("Lt", "7"), false),
        ] {
            let set: DaemonSet = serde_json::from_value(json!({"spec": {"template": {"spec": spec}}})).unwrap();
            assert_eq!(should_run_on(&set, &node), expected, "{spec}");
        }
    }
}
