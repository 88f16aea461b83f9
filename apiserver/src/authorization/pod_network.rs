//! What a kubelet may see of the pods on other nodes.
//!
//! A kubelet can read only its own pods, but needs the labels, addresses and ports of all pods to enforce
//! NetworkPolicies. So it may watch all bound pods, and that watch omits everything else, such as environment
//! variables.

use bytes::Bytes;
use squall_api::core::v1::{Container, Pod, PodSpec, PodStatus};
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Described, Error, Kind};
use squall_server::identity::Caller;

/// The field selector of the pods that are bound to a node.
const BOUND_PODS: &str = "spec.nodeName!=";

/// Returns whether this is a kubelet's watch of all bound pods, whose objects must pass through [`network_fields_of`].
#[must_use]
pub fn is_pod_network_watch(caller: &Caller, kind: Kind, fields: &str) -> bool {
    caller.node().is_some() && kind == Kind::Pod && fields == BOUND_PODS
}

/// Reduces a stored pod to the fields that NetworkPolicies refer to.
pub fn network_fields_of(stored: &[u8]) -> Result<Bytes, Error> {
    let Pod { metadata, spec, status } =
        Pod::from_protobuf(stored).map_err(|error| Error::internal(format!("decoding a stored pod: {error}")))?;
    let ObjectMeta { name, namespace, uid, labels, .. } = metadata;
    let with_ports = |Container { name, ports, restart_policy, .. }| Container {
        name,
        ports,
        restart_policy,
        ..Container::default()
    };
    let pod = Pod {
        metadata: ObjectMeta { name, namespace, uid, labels, ..ObjectMeta::default() },
        spec: PodSpec {
            init_containers: spec.init_containers.into_iter().map(with_ports).collect(),
            containers: spec.containers.into_iter().map(with_ports).collect(),
            host_network: spec.host_network,
            ..PodSpec::default()
        },
        status: PodStatus { phase: status.phase, pod_ip: status.pod_ip, ..PodStatus::default() },
    };
    Ok(pod.to_protobuf().into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_kubelets_watch_of_all_bound_pods_is_reduced() {
        let node = Caller::new("system:node:node-0", &["system:nodes"]);
        assert!(is_pod_network_watch(&node, Kind::Pod, "spec.nodeName!="));
        assert!(!is_pod_network_watch(&node, Kind::Pod, "spec.nodeName=node-0"));
        assert!(!is_pod_network_watch(&node, Kind::Node, "spec.nodeName!="));
        assert!(!is_pod_network_watch(&Caller::server(), Kind::Pod, "spec.nodeName!="));
    }

    #[test]
    fn reduced_pod_keeps_only_network_fields() {
        let mut json = json!({
            "metadata": {"name": "a", "namespace": "b", "uid": "c", "labels": {"app": "web"}},
            "spec": {"hostNetwork": true, "containers": [{"name": "d", "ports": [{"name": "e", "containerPort": 80}]}]},
            "status": {"phase": "Running", "podIP": "127.1.0.2"},
        });
        let expected: Pod = serde_json::from_value(json.clone()).unwrap();
        json["metadata"]["annotations"] = json!({"note": "private"});
        json["spec"]["containers"][0]["env"] = json!([{"name": "PASSWORD", "value": "private"}]);
        json["status"]["message"] = json!("private");
        let stored = serde_json::from_value::<Pod>(json).unwrap().to_protobuf();
        assert_eq!(Pod::from_protobuf(&network_fields_of(&stored).unwrap()).unwrap(), expected);
    }
}
