//! Decides which nodes should run a DaemonSet's pod.

use squall_api::core::v1::{Node, PodSpec, Taint};
use squall_api::kinds::covers;
use squall_api::node_affinity;

/// Whether a node should run the pod of a DaemonSet (Kubernetes: `NodeShouldRunDaemonPod`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fit {
    /// The node should run a pod.
    Runs,
    /// The node keeps an existing pod but gets no new pod, because it has a `NoSchedule` taint that the pod does not
    /// tolerate.
    Keeps,
    /// The node should not run a pod.
    Refuses,
    /// The node does not exist.
    Gone,
}

/// Returns whether a node should run the pod. `spec` must include the daemon pod tolerations.
pub fn fit(spec: &PodSpec, node: &Node) -> Fit {
    let named = spec.node_name.is_empty() || spec.node_name == node.metadata.name;
    if !named || !node_affinity::allows(spec, node) {
        return Fit::Refuses;
    }
    let is_tolerated = |taint: &Taint| spec.tolerations.iter().any(|toleration| covers(toleration, taint));
    let repels = |effect: &str| node.spec.taints.iter().any(|taint| taint.effect == effect && !is_tolerated(taint));
    match (repels("NoExecute"), repels("NoSchedule")) {
        (true, _) => Fit::Refuses,
        (false, true) => Fit::Keeps,
        (false, false) => Fit::Runs,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::daemon_set::pod;
    use serde_json::{Value, json};

    fn node(taints: &Value) -> Node {
        let metadata = json!({"name": "kubelet-0", "labels": {"disk": "ssd"}});
        serde_json::from_value(json!({"metadata": metadata, "spec": {"taints": taints}})).unwrap()
    }

    #[test]
    fn nodes_fit_as_in_kubernetes() {
        let taint = |key: &str, effect: &str| json!([{"key": key, "effect": effect}]);
        let affinity = |operator: &str| {
            let terms = json!([{"matchExpressions": [{"key": "disk", "operator": operator, "values": ["ssd"]}]}]);
            let required = json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}});
            json!({"affinity": {"nodeAffinity": required}})
        };
        let tolerant = json!({"tolerations": [{"key": "gpu", "operator": "Exists"}]});
        for (template, taints, expected) in [
            (json!({}), json!([]), Fit::Runs),
            (json!({"nodeName": "kubelet-0"}), json!([]), Fit::Runs),
            (json!({"nodeName": "kubelet-1"}), json!([]), Fit::Refuses),
            (json!({"nodeSelector": {"disk": "ssd"}}), json!([]), Fit::Runs),
            (json!({"nodeSelector": {"disk": "hdd"}}), json!([]), Fit::Refuses),
            (affinity("In"), json!([]), Fit::Runs),
            (affinity("NotIn"), json!([]), Fit::Refuses),
            (json!({}), taint("gpu", "NoSchedule"), Fit::Keeps),
            (json!({}), taint("gpu", "NoExecute"), Fit::Refuses),
            (json!({}), taint("gpu", "PreferNoSchedule"), Fit::Runs),
            (tolerant.clone(), taint("gpu", "NoSchedule"), Fit::Runs),
            (tolerant, taint("gpu", "NoExecute"), Fit::Runs),
            // Every daemon pod tolerates the following taints.
            (json!({}), taint("node.kubernetes.io/unschedulable", "NoSchedule"), Fit::Runs),
            (json!({}), taint("node.kubernetes.io/disk-pressure", "NoSchedule"), Fit::Runs),
            (json!({}), taint("node.kubernetes.io/not-ready", "NoExecute"), Fit::Runs),
            (json!({}), taint("node.kubernetes.io/unreachable", "NoExecute"), Fit::Runs),
            (json!({}), taint("node.kubernetes.io/network-unavailable", "NoSchedule"), Fit::Keeps),
            (json!({"hostNetwork": true}), taint("node.kubernetes.io/network-unavailable", "NoSchedule"), Fit::Runs),
        ] {
            let spec = pod::tolerant(&serde_json::from_value(template.clone()).unwrap());
            assert_eq!(fit(&spec, &node(&taints)), expected, "{template} {taints}");
        }
    }
}
