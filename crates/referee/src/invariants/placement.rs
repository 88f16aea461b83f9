//! Determines the nodes on which a DaemonSet should run pods. This is computed independently, so that the referee does
//! not share the controller's bugs.

use squall_api::apps::v1::DaemonSet;
use squall_api::core::v1::{Node, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, Pod, PodSpec, Taint};
use squall_api::intstr::IntOrString;
use squall_api::kinds::covers;

/// The node field that a DaemonSet pod's affinity uses to select its node.
const NAME: &str = "metadata.name";
/// The taints that DaemonSet pods always tolerate in Kubernetes, so that they also run on unhealthy nodes.
const BORNE: [&str; 6] = [
    "node.kubernetes.io/not-ready",
    "node.kubernetes.io/unreachable",
    "node.kubernetes.io/disk-pressure",
    "node.kubernetes.io/memory-pressure",
    "node.kubernetes.io/pid-pressure",
    "node.kubernetes.io/unschedulable",
];
/// The taint that only DaemonSet pods with `hostNetwork` tolerate by default.
const NETWORK: &str = "node.kubernetes.io/network-unavailable";

/// Returns the node of a pod or, before it is bound, the node that its affinity selects. Returns an empty string if
/// there is none.
pub fn node_of(pod: &Pod) -> &str {
    if !pod.spec.node_name.is_empty() {
        return &pod.spec.node_name;
    }
    let terms = required(&pod.spec).into_iter().flat_map(|selector| &selector.node_selector_terms);
    let mut fields = terms.flat_map(|term| &term.match_fields).filter(|field| field.key == NAME);
    fields.find_map(|field| field.values.first()).map(String::as_str).unwrap_or_default()
}

/// Returns whether a DaemonSet should run a pod on `node`.
pub fn belongs_on(set: &DaemonSet, node: &Node) -> bool {
    let spec = &set.spec.template.spec;
    let is_named = spec.node_name.is_empty() || spec.node_name == node.metadata.name;
    let is_selected = spec.node_selector.iter().all(|(key, value)| node.metadata.labels.get(key) == Some(value));
    let has_affinity =
        required(spec).is_none_or(|selector| selector.node_selector_terms.iter().any(|term| is_met(term, node)));
    is_named && is_selected && has_affinity && node.spec.taints.iter().all(|taint| bears(spec, taint))
}

/// Resolves an absolute number or a percentage of `nodes`. Kubernetes rounds percentages up for a DaemonSet.
pub fn share(amount: &IntOrString, nodes: usize) -> usize {
    match amount.as_str().and_then(|text| text.trim_end_matches('%').parse::<usize>().ok()) {
        Some(percent) => (nodes * percent).div_ceil(100),
        None => amount.as_int().and_then(|number| usize::try_from(number).ok()).unwrap_or(0),
    }
}

fn required(spec: &PodSpec) -> Option<&NodeSelector> {
    let affinity = spec.affinity.as_ref()?.node_affinity.as_ref()?;
    affinity.required_during_scheduling_ignored_during_execution.as_ref()
}

fn bears(spec: &PodSpec, taint: &Taint) -> bool {
    !matches!(taint.effect.as_str(), "NoSchedule" | "NoExecute")
        || BORNE.contains(&taint.key.as_str())
        || spec.host_network && taint.key == NETWORK
        || spec.tolerations.iter().any(|toleration| covers(toleration, taint))
}

fn is_met(term: &NodeSelectorTerm, node: &Node) -> bool {
    let label =
        |wanted: &NodeSelectorRequirement| holds(wanted, node.metadata.labels.get(&wanted.key).map(String::as_str));
    let field = |wanted: &NodeSelectorRequirement| {
        holds(wanted, Some(node.metadata.name.as_str()).filter(|_| wanted.key == NAME))
    };
    let is_empty = term.match_expressions.is_empty() && term.match_fields.is_empty();
    !is_empty && term.match_expressions.iter().all(label) && term.match_fields.iter().all(field)
}

fn holds(wanted: &NodeSelectorRequirement, is: Option<&str>) -> bool {
    let is_listed = is.is_some_and(|is| wanted.values.iter().any(|value| value == is));
    let distance = || {
        let bound = wanted.values.first()?.parse::<i64>().ok()?;
        is?.parse::<i64>().ok()?.checked_sub(bound)
    };
    match wanted.operator.as_str() {
        "In" => is_listed,
        "NotIn" => !is_listed,
        "Exists" => is.is_some(),
        "DoesNotExist" => is.is_none(),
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
    fn a_pod_belongs_where_it_is_selected_and_bears_the_taints() {
        let node: Node = serde_json::from_value(json!({
            "metadata": {"name": "node-1", "labels": {"disk": "ssd", "size": "7"}},
            "spec": {"taints": [
                {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"},
                {"key": "gpu", "value": "yes", "effect": "NoSchedule"},
                {"key": "rather-not", "effect": "PreferNoSchedule"}]},
        }))
        .unwrap();
        let bears = json!([{"key": "gpu", "operator": "Exists"}]);
        let affinity = |term: Value| {
            json!({"tolerations": bears, "affinity": {"nodeAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}})
        };
        let size = |operator: &str, value: &str| {
            affinity(json!({"matchExpressions": [{"key": "size", "operator": operator, "values": [value]}]}))
        };
        for (spec, expected) in [
            (json!({}), false),
            (json!({"tolerations": bears}), true),
            (json!({"tolerations": bears, "nodeSelector": {"disk": "ssd"}}), true),
            (json!({"tolerations": bears, "nodeSelector": {"disk": "hdd"}}), false),
            (json!({"tolerations": bears, "nodeName": "node-2"}), false),
            (affinity(json!({})), false),
            (affinity(json!({"matchFields": [{"key": NAME, "operator": "In", "values": ["node-1"]}]})), true),
            (affinity(json!({"matchFields": [{"key": NAME, "operator": "NotIn", "values": ["node-1"]}]})), false),
            (size("Gt", "6"), true),
            (size("Lt", "7"), false),
        ] {
            let set: DaemonSet = serde_json::from_value(json!({"spec": {"template": {"spec": spec}}})).unwrap();
            assert_eq!(belongs_on(&set, &node), expected, "{spec}");
        }
    }
}
