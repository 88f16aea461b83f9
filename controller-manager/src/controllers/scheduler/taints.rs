//! Matches the taints of a node against the tolerations of a pod.

use squall_api::core::v1::{Node, Pod, Taint, Toleration};
use squall_api::kinds::covers;

/// Returns whether the node has a `NoSchedule` or `NoExecute` taint that the pod does not tolerate.
pub fn has_untolerated_taint(node: &Node, pod: &Pod) -> bool {
    let mut hard = node.spec.taints.iter().filter(|taint| matches!(taint.effect.as_str(), "NoSchedule" | "NoExecute"));
    hard.any(|taint| !tolerates(&pod.spec.tolerations, taint))
}

/// Returns the taint that a pod must tolerate to run on a cordoned node.
pub fn unschedulable_taint() -> Taint {
    Taint { key: "node.kubernetes.io/unschedulable".to_owned(), effect: "NoSchedule".to_owned(), ..Taint::default() }
}

/// Returns whether one of the tolerations matches the taint.
pub fn tolerates(tolerations: &[Toleration], taint: &Taint) -> bool {
    tolerations.iter().any(|toleration| covers(toleration, taint))
}
