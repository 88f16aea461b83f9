//! Admission of a `Binding`, which assigns a pod to a node (Kubernetes: `BindingREST`).

use jiff::Timestamp;
use squall_api::core::v1::{Binding, Pod, PodCondition};
use squall_api::field::{Errors, Path};
use squall_api::kinds::set_pod_condition;
use squall_api::{Error, Kind, meta};

use crate::request::ResourceRef;

/// Validates a binding. An empty name or namespace defaults to the value in the request.
pub fn check_binding(pod: &ResourceRef, Binding { metadata, target }: &Binding) -> Result<(), Error> {
    if !metadata.name.is_empty() && metadata.name != pod.name {
        return Err(Error::bad_request("name in URL does not match name in Binding object"));
    }
    if !metadata.namespace.is_empty() && metadata.namespace != pod.namespace {
        let message = "the namespace of the provided object does not match the namespace sent on the request";
        return Err(Error::bad_request(message));
    }
    let mut errors = Errors::default();
    let path = Path::new("target");
    if !["", "Node"].contains(&target.kind.as_str()) {
        errors.not_supported(&path.child("kind"), &target.kind, &["Node", "<empty>"]);
    }
    if target.name.is_empty() {
        errors.required(&path.child("name"), "");
    }
    let messages: Vec<String> = errors.iter().map(ToString::to_string).collect();
    match messages.as_slice() {
        [] => Ok(()),
        // Kubernetes returns this error without a `reason`.
        [one] => Err(Error::unexplained(one.clone())),
        many => Err(Error::unexplained(format!("[{}]", many.join(", ")))),
    }
}

/// Returns the pod with the binding's node, annotations and labels applied.
pub fn apply_binding(pod: &Pod, Binding { metadata, target }: &Binding, now: Timestamp) -> Result<Pod, Error> {
    meta::validate_update(Kind::Pod, metadata, &pod.metadata)?;
    let mut updated = bind(pod, &target.name, now)?;
    updated.metadata.annotations.extend(metadata.annotations.clone());
    updated.metadata.labels.extend(metadata.labels.clone());
    Ok(updated)
}

/// Returns the pod bound to a node. A pod can be bound only once.
fn bind(old: &Pod, node: &str, now: Timestamp) -> Result<Pod, Error> {
    let name = &old.metadata.name;
    let kind = Kind::Pod;
    if old.metadata.deletion_timestamp.is_some() {
        return Err(Error::conflict(kind, name, &format!("pod {name} is being deleted, cannot be assigned to a host")));
    }
    if !old.spec.node_name.is_empty() {
        let detail = format!("pod {name} is already assigned to node {:?}", old.spec.node_name);
        return Err(Error::conflict(kind, name, &detail));
    }
    if !old.spec.scheduling_gates.is_empty() {
        return Err(Error::conflict(kind, name, &format!("pod {name} has non-empty .spec.schedulingGates")));
    }
    let mut pod = old.clone();
    node.clone_into(&mut pod.spec.node_name);
    pod.status.nominated_node_name.clear();
    pod.metadata.resource_version.clear();
    let scheduled =
        PodCondition { r#type: "PodScheduled".to_owned(), status: "True".to_owned(), ..PodCondition::default() };
    set_pod_condition(&mut pod, scheduled, now);
    Ok(pod)
}

#[cfg(test)]
mod tests {
    use squall_api::core::v1::ObjectReference;
    use squall_api::metav1::v1::ObjectMeta;

    use super::*;

    fn binding(name: &str, kind: &str, node: &str) -> Binding {
        let target = ObjectReference { kind: kind.to_owned(), name: node.to_owned(), ..ObjectReference::default() };
        Binding { metadata: ObjectMeta { name: name.to_owned(), ..ObjectMeta::default() }, target }
    }

    #[test]
    fn binding_must_match_pod_and_target_a_node() {
        let pod = ResourceRef::object(Kind::Pod, "default", "web");
        for (binding, expected) in [
            (binding("web", "Node", "node-1"), None),
            (binding("", "", "node-1"), None),
            (binding("other", "", "node-1"), Some((400, "name in URL does not match name in Binding object"))),
            (binding("web", "", ""), Some((500, "target.name: Required value"))),
            (
                binding("web", "Pod", ""),
                Some((
                    500,
                    "[target.kind: Unsupported value: \"Pod\": supported values: \"Node\", \"<empty>\", \
                     target.name: Required value]",
                )),
            ),
        ] {
            let rejected = check_binding(&pod, &binding).err();
            let found = rejected.as_ref().map(|error| (error.status.code, error.status.message.as_str()));
            assert_eq!(found, expected);
        }
    }

    #[test]
    fn binding_checks_uid_and_merges_metadata() {
        let mut pod = Pod::default();
        pod.metadata.uid = "u".to_owned();
        pod.metadata.annotations.insert("a".to_owned(), "1".to_owned());
        let mut request = binding("web", "Node", "node-1");
        request.metadata.annotations.insert("b".to_owned(), "2".to_owned());
        let found = apply_binding(&pod, &request, Timestamp::UNIX_EPOCH).unwrap();
        assert_eq!(found.spec.node_name, "node-1");
        assert_eq!(found.metadata.annotations.keys().collect::<Vec<_>>(), ["a", "b"]);
        request.metadata.uid = "another".to_owned();
        let rejected = apply_binding(&pod, &request, Timestamp::UNIX_EPOCH).unwrap_err();
        assert_eq!((rejected.status.code, rejected.to_string().contains("UID in precondition: another")), (409, true));
    }

    #[test]
    fn pod_can_be_bound_only_once() {
        let pod = bind(&Pod::default(), "node-0", Timestamp::UNIX_EPOCH).unwrap();
        assert_eq!(pod.spec.node_name, "node-0");
        assert!(
            bind(&pod, "node-1", Timestamp::UNIX_EPOCH)
                .unwrap_err()
                .to_string()
                .contains("already assigned to node \"node-0\"")
        );
    }

    #[test]
    fn pod_with_scheduling_gate_cannot_be_bound() {
        let mut pod = Pod::default();
        pod.spec.scheduling_gates.push(squall_api::core::v1::PodSchedulingGate { name: "a".to_owned() });
        let rejected = bind(&pod, "node-0", Timestamp::UNIX_EPOCH).unwrap_err().to_string();
        assert!(rejected.contains("has non-empty .spec.schedulingGates"), "{rejected}");
        pod.spec.scheduling_gates.clear();
        assert!(bind(&pod, "node-0", Timestamp::UNIX_EPOCH).is_ok());
    }
}
