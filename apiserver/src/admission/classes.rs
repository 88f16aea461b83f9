//! Applies the classes that a new pod refers to (Kubernetes: the Priority and RuntimeClass admission plugins). Also
//! selects the default class, such as the default StorageClass, for objects that do not specify a class, and
//! taints new nodes.

use std::collections::BTreeMap;

use serde::Deserialize;
use squall_api::core::v1::{Node, Pod, Taint, Toleration};
use squall_api::kinds::SchemaDefinedObject;
use squall_api::quantity::Quantity;

/// Sets a new pod's priority from its PriorityClass, or to 0 without a class. Fails if the pod has conflicting values.
pub fn set_priority(pod: &mut Pod, class: Option<&SchemaDefinedObject>) -> Result<(), String> {
    const RULE: &str = "must not be provided in pod spec; priority admission controller computed";
    let value = class.and_then(|class| class.at("value")?.as_i64()).unwrap_or_default();
    let value = i32::try_from(value).unwrap_or(i32::MAX);
    let spec = &mut pod.spec;
    if let Some(given) = spec.priority.filter(|given| *given != value) {
        return Err(format!(
            "the integer value of priority ({given}) {RULE} {value} from the given PriorityClass name"
        ));
    }
    let policy = match class {
        Some(class) => class.at("preemptionPolicy").and_then(serde_json::Value::as_str),
        None => Some("PreemptLowerPriority"),
    };
    let policy = policy.map(str::to_owned);
    if let (Some(given), Some(policy)) = (&spec.preemption_policy, &policy)
        && given != policy
    {
        return Err(format!(
            "the string value of PreemptionPolicy ({given}) {RULE} {policy} from the given PriorityClass name"
        ));
    }
    spec.priority_class_name = class.map(|class| class.metadata.name.clone()).unwrap_or_default();
    spec.priority = Some(value);
    spec.preemption_policy = policy.or_else(|| spec.preemption_policy.take());
    Ok(())
}

/// Adds the RuntimeClass's overhead, node selector and tolerations to a new pod. Fails if the pod has conflicting
/// values.
pub fn set_runtime(pod: &mut Pod, class: Option<&SchemaDefinedObject>) -> Result<(), String> {
    let overhead = class.and_then(|class| class.at("overhead.podFixed"));
    let overhead: Option<BTreeMap<String, Quantity>> = overhead.and_then(|fixed| Deserialize::deserialize(fixed).ok());
    let spec = &mut pod.spec;
    match overhead {
        Some(overhead) if spec.overhead.is_empty() || spec.overhead == overhead => spec.overhead = overhead,
        Some(_) => return Err("pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead".to_owned()),
        None if spec.overhead.is_empty() => {}
        None => {
            let text = "pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead";
            return Err(text.to_owned());
        }
    }
    let Some(class) = class else { return Ok(()) };
    let nodes =
        class.at("scheduling.nodeSelector").and_then(|nodes| BTreeMap::<String, String>::deserialize(nodes).ok());
    for (key, value) in nodes.unwrap_or_default() {
        if let Some(given) = spec.node_selector.get(&key).filter(|given| **given != value) {
            return Err(format!(
                "conflict: runtimeClass.scheduling.nodeSelector[{key}] = {value}; pod.spec.nodeSelector[{key}] = \
                 {given}"
            ));
        }
        spec.node_selector.insert(key, value);
    }
    let tolerations = class.at("scheduling.tolerations").and_then(|list| Vec::<Toleration>::deserialize(list).ok());
    let added = tolerations.unwrap_or_default().into_iter().filter(|added| !spec.tolerations.contains(added));
    let added: Vec<Toleration> = added.collect();
    spec.tolerations.extend(added);
    Ok(())
}

/// Keeps pods off a new node until the node controller has seen it ready (Kubernetes: the TaintNodesByCondition admission
/// plugin).
pub fn taint_as_not_ready(node: &mut Node) {
    let taint =
        Taint { key: "node.kubernetes.io/not-ready".to_owned(), effect: "NoSchedule".to_owned(), ..Taint::default() };
    if !node.spec.taints.iter().any(|other| other.key == taint.key && other.effect == taint.effect) {
        node.spec.taints.push(taint);
    }
}

/// Returns the name of the default class. If several classes are marked as default, the newest wins.
#[must_use]
pub fn default_class(classes: Vec<SchemaDefinedObject>) -> Option<String> {
    let recency = |class: &SchemaDefinedObject| {
        // Kubernetes: ties are broken by name, in ascending order.
        (class.metadata.creation_timestamp.seconds, std::cmp::Reverse(class.metadata.name.clone()))
    };
    classes
        .into_iter()
        .filter(SchemaDefinedObject::is_default_class)
        .max_by_key(recency)
        .map(|class| class.metadata.name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use squall_api::{Kind, Object};

    fn class(group: &str, plural: &str, json: Value) -> SchemaDefinedObject {
        let kind = Kind::find(group, plural).unwrap();
        let Object::Kept(object) = Object::from_json(kind, json).unwrap() else {
            panic!("expected {plural} to be a schema-defined kind")
        };
        *object
    }

    #[test]
    fn pod_priority_must_match_priority_class() {
        let class = class("scheduling.k8s.io", "priorityclasses", json!({"metadata": {"name": "high"}, "value": 7}));
        let mut pod = Pod::default();
        set_priority(&mut pod, Some(&class)).unwrap();
        assert_eq!((pod.spec.priority, pod.spec.priority_class_name.as_str()), (Some(7), "high"));
        pod.spec.priority = Some(9);
        let rejected = "the integer value of priority (9) must not be provided in pod spec; priority admission \
                       controller computed 7 from the given PriorityClass name";
        assert_eq!(set_priority(&mut pod, Some(&class)), Err(rejected.to_owned()));
        assert!(set_priority(&mut pod, None).unwrap_err().contains("computed 0 from"));
    }

    #[test]
    fn runtime_class_adds_overhead_and_scheduling_constraints() {
        let json = json!({"handler": "h", "overhead": {"podFixed": {"cpu": "1"}},
            "scheduling": {"nodeSelector": {"a": "b"}, "tolerations": [{"key": "t", "operator": "Exists"}]}});
        let class = class("node.k8s.io", "runtimeclasses", json);
        let mut pod = Pod::default();
        set_runtime(&mut pod, Some(&class)).unwrap();
        set_runtime(&mut pod, Some(&class)).unwrap();
        assert_eq!(pod.spec.overhead["cpu"].string, "1");
        assert_eq!((pod.spec.node_selector["a"].as_str(), pod.spec.tolerations.len()), ("b", 1));
        pod.spec.node_selector.insert("a".to_owned(), "c".to_owned());
        assert!(set_runtime(&mut pod, Some(&class)).unwrap_err().starts_with("conflict: runtimeClass.scheduling"));
        assert!(set_runtime(&mut pod, None).unwrap_err().contains("without corresponding RuntimeClass"));
    }

    #[test]
    fn newest_default_class_wins() {
        let storage_class = |name: &str, is_default: &str, created: &str| {
            let json = json!({"metadata": {"name": name, "creationTimestamp": created, "annotations": {"storageclass.kubernetes.io/is-default-class": is_default}},
                "provisioner": "p"});
            class("storage.k8s.io", "storageclasses", json)
        };
        let old = "2020-01-01T00:00:00Z";
        let new = "2021-01-01T00:00:00Z";
        let classes = vec![
            storage_class("a", "true", old),
            storage_class("b", "true", new),
            storage_class("c", "true", new),
            storage_class("d", "false", new),
        ];
        assert_eq!(default_class(classes), Some("b".to_owned()));
        assert_eq!(default_class(vec![storage_class("d", "false", new)]), None);
    }
}
