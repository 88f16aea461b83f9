//! Matches pods to nodes by node selector and required node affinity.

use squall_proto::core::v1::{Node, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm, PodSpec};

/// The only node field that `matchFields` supports.
const NAME_FIELD: &str = "metadata.name";

/// Returns whether a pod may run on a node. The node must match the pod's node selector and, if the pod has required
/// node affinity terms, at least one of them.
#[must_use]
pub fn allows(spec: &PodSpec, node: &Node) -> bool {
    let selected = spec.node_selector.iter().all(|(key, value)| node.metadata.labels.get(key) == Some(value));
    selected && required(spec).is_none_or(|terms| terms.iter().any(|term| matches(term, node)))
}

fn required(spec: &PodSpec) -> Option<&[NodeSelectorTerm]> {
    let affinity = spec.affinity.as_ref()?.node_affinity.as_ref()?;
    let selector = affinity.required_during_scheduling_ignored_during_execution.as_ref()?;
    Some(&selector.node_selector_terms)
}

/// Returns whether a node matches a term. An empty term matches no node.
#[must_use]
pub fn matches(term: &NodeSelectorTerm, node: &Node) -> bool {
    let empty = term.match_expressions.is_empty() && term.match_fields.is_empty();
    let label = |key: &str| node.metadata.labels.get(key).map(String::as_str);
    let field = |key: &str| (key == NAME_FIELD).then_some(node.metadata.name.as_str());
    !empty
        && term.match_expressions.iter().all(|requirement| holds(requirement, label(&requirement.key)))
        && term.match_fields.iter().all(|requirement| holds(requirement, field(&requirement.key)))
}

fn holds(requirement: &NodeSelectorRequirement, value: Option<&str>) -> bool {
    let listed = || value.is_some_and(|value| requirement.values.iter().any(|one| one == value));
    let numbers = || Some((value?.parse::<i64>().ok()?, requirement.values.first()?.parse::<i64>().ok()?));
    match requirement.operator.as_str() {
        "In" => listed(),
        "NotIn" => !listed(),
        "Exists" => value.is_some(),
        "DoesNotExist" => value.is_none(),
        "Gt" => numbers().is_some_and(|(value, bound)| value > bound),
        "Lt" => numbers().is_some_and(|(value, bound)| value < bound),
        _ => false,
    }
}

/// Restricts a pod to one node by replacing its required node affinity terms.
pub fn pin(spec: &mut PodSpec, node: &str) {
    let name = NodeSelectorRequirement {
        key: NAME_FIELD.to_owned(),
        operator: "In".to_owned(),
        values: vec![node.to_owned()],
    };
    let term = NodeSelectorTerm { match_fields: vec![name], ..NodeSelectorTerm::default() };
    let affinity = spec.affinity.get_or_insert_default().node_affinity.get_or_insert_default();
    affinity.required_during_scheduling_ignored_during_execution =
        Some(NodeSelector { node_selector_terms: vec![term] });
}

/// Returns the node that a pod is pinned to, if a term names exactly one node.
#[must_use]
pub fn pinned_to(spec: &PodSpec) -> Option<&str> {
    let mut fields = required(spec)?.iter().flat_map(|term| &term.match_fields);
    let name = fields.find(|field| field.key == NAME_FIELD && field.operator == "In")?;
    match name.values.as_slice() {
        [only] => Some(only),
        _ => None,
    }
}

/// Returns the only nodes that the pod can run on, if every term lists node names.
#[must_use]
pub fn named(spec: &PodSpec) -> Option<Vec<&str>> {
    let mut names = Vec::new();
    for term in required(spec)? {
        let field = term.match_fields.iter().find(|field| field.key == NAME_FIELD && field.operator == "In")?;
        names.extend(field.values.iter().map(String::as_str));
    }
    Some(names)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn node(name: &str) -> Node {
        serde_json::from_value(json!({"metadata": {"name": name, "labels": {"disk": "ssd", "cores": "8"}}})).unwrap()
    }

    #[test]
    fn requirements_match_as_in_kubernetes() {
        for (key, operator, values, expected) in [
            ("disk", "In", json!(["ssd", "hdd"]), true),
            ("disk", "In", json!(["hdd"]), false),
            ("disk", "NotIn", json!(["hdd"]), true),
            ("gpu", "NotIn", json!(["none"]), true),
            ("disk", "Exists", json!([]), true),
            ("gpu", "DoesNotExist", json!([]), true),
            ("cores", "Gt", json!(["7"]), true),
            ("cores", "Lt", json!(["8"]), false),
            ("gpu", "Lt", json!(["8"]), false),
        ] {
            let term = json!({"matchExpressions": [{"key": key, "operator": operator, "values": values}]});
            let term: NodeSelectorTerm = serde_json::from_value(term).unwrap();
            assert_eq!(matches(&term, &node("a")), expected, "{key} {operator} {values}");
        }
        assert!(!matches(&NodeSelectorTerm::default(), &node("a")), "an empty term matches nothing");
    }

    #[test]
    fn named_requires_node_names_in_every_term() {
        let by_name = |names: &[&str]| json!({"matchFields": [{"key": NAME_FIELD, "operator": "In", "values": names}]});
        let by_label = json!({"matchExpressions": [{"key": "disk", "operator": "Exists"}]});
        for (terms, expected) in [
            (json!([by_name(&["a"])]), Some(vec!["a"])),
            (json!([by_name(&["a"]), by_name(&["b", "c"])]), Some(vec!["a", "b", "c"])),
            (json!([by_name(&["a"]), by_label]), None),
            (json!([{"matchFields": [{"key": NAME_FIELD, "operator": "NotIn", "values": ["a"]}]}]), None),
        ] {
            let required = json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}});
            let spec = json!({"affinity": {"nodeAffinity": required}});
            assert_eq!(named(&serde_json::from_value(spec).unwrap()), expected, "{terms}");
        }
        assert_eq!(named(&PodSpec::default()), None);
    }

    #[test]
    fn pinned_pod_is_allowed_only_on_its_node() {
        let terms = json!({"nodeSelectorTerms": [{"matchExpressions": [{"key": "gpu", "operator": "Exists"}]}]});
        let affinity = json!({"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}});
        for spec in [json!({}), json!({"affinity": affinity}), json!({"affinity": {"podAffinity": {}}})] {
            let mut spec: PodSpec = serde_json::from_value(spec).unwrap();
            assert_eq!(pinned_to(&spec), None);
            pin(&mut spec, "a");
            assert_eq!(pinned_to(&spec), Some("a"));
            assert!(allows(&spec, &node("a")));
            assert!(!allows(&spec, &node("b")));
        }
    }
}
