//! Decides which nodes should run a DaemonSet's pod.

use squall_api::core::v1::{Node, PodSpec};
use squall_api::node_affinity;
use squall_scheduling::taints;

/// Whether a node should run the pod of a DaemonSet (Kubernetes: `NodeShouldRunDaemonPod`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fit {
    /// The node should run a pod.
    Eligible,
    /// The node keeps an existing pod but gets no new pod, because it has a `NoSchedule` taint that the pod does not
    /// tolerate.
    KeepExisting,
    /// The node should not run a pod.
    Ineligible,
    /// The node does not exist.
    NodeDeleted,
}

/// Returns whether a node should run the pod. `spec` must include the daemon pod tolerations.
pub fn fit(spec: &PodSpec, node: &Node) -> Fit {
    let name_matches = spec.node_name.is_empty() || spec.node_name == node.metadata.name;
    if !name_matches || !node_affinity::allows(spec, node) {
        return Fit::Ineligible;
    }
    let has_untolerated_taint = |effect: &str| taints::untolerated(spec, node).any(|taint| taint.effect == effect);
    match (has_untolerated_taint("NoExecute"), has_untolerated_taint("NoSchedule")) {
        (true, _) => Fit::Ineligible,
        (false, true) => Fit::KeepExisting,
        (false, false) => Fit::Eligible,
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
    fn node_eligibility_matches_kubernetes() {
        let taint = |key: &str, effect: &str| json!([{"key": key, "effect": effect}]);
        let affinity = |operator: &str| {
            let terms = json!([{"matchExpressions": [{"key": "disk", "operator": operator, "values": ["ssd"]}]}]);
            let required = json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}});
            json!({"affinity": {"nodeAffinity": required}})
        };
        let tolerant = json!({"tolerations": [{"key": "gpu", "operator": "Exists"}]});
        for (template, taints, expected) in [
            (json!({}), json!([]), Fit::Eligible),
            (json!({"nodeName": "kubelet-0"}), json!([]), Fit::Eligible),
            (json!({"nodeName": "kubelet-1"}), json!([]), Fit::Ineligible),
            (json!({"nodeSelector": {"disk": "ssd"}}), json!([]), Fit::Eligible),
            (json!({"nodeSelector": {"disk": "hdd"}}), json!([]), Fit::Ineligible),
            (affinity("In"), json!([]), Fit::Eligible),
            (affinity("NotIn"), json!([]), Fit::Ineligible),
            (json!({}), taint("gpu", "NoSchedule"), Fit::KeepExisting),
            (json!({}), taint("gpu", "NoExecute"), Fit::Ineligible),
            (json!({}), taint("gpu", "PreferNoSchedule"), Fit::Eligible),
            (tolerant.clone(), taint("gpu", "NoSchedule"), Fit::Eligible),
            (tolerant, taint("gpu", "NoExecute"), Fit::Eligible),
            // Every daemon pod tolerates the following taints.
            (json!({}), taint("node.kubernetes.io/unschedulable", "NoSchedule"), Fit::Eligible),
            (json!({}), taint("node.kubernetes.io/disk-pressure", "NoSchedule"), Fit::Eligible),
            (json!({}), taint("node.kubernetes.io/not-ready", "NoExecute"), Fit::Eligible),
            (json!({}), taint("node.kubernetes.io/unreachable", "NoExecute"), Fit::Eligible),
            (json!({}), taint("node.kubernetes.io/network-unavailable", "NoSchedule"), Fit::KeepExisting),
            (
                json!({"hostNetwork": true}),
                taint("node.kubernetes.io/network-unavailable", "NoSchedule"),
                Fit::Eligible,
            ),
        ] {
            let spec = pod::with_daemon_tolerations(&serde_json::from_value(template.clone()).unwrap());
            assert_eq!(fit(&spec, &node(&taints)), expected, "{template} {taints}");
        }
    }
}
