//! Matches the taints of a node against the tolerations of a pod.

use squall_api::core::v1::{Node, PodSpec, Taint};
use squall_api::kinds::covers;

/// The key of the taint that a pod must tolerate to run on a cordoned node.
pub const CORDON: &str = "node.kubernetes.io/unschedulable";

/// Returns the `NoSchedule` and `NoExecute` taints of a node that a pod does not tolerate.
pub fn untolerated<'a>(spec: &PodSpec, node: &'a Node) -> impl Iterator<Item = &'a Taint> {
    let hard = node.spec.taints.iter().filter(|taint| matches!(taint.effect.as_str(), "NoSchedule" | "NoExecute"));
    hard.filter(move |taint| !tolerates(spec, taint))
}

/// Returns whether a node is cordoned, and the pod does not tolerate that.
#[must_use]
pub fn is_cordoned_for(spec: &PodSpec, node: &Node) -> bool {
    let cordon = || Taint { key: CORDON.to_owned(), effect: "NoSchedule".to_owned(), ..Taint::default() };
    node.spec.unschedulable && !tolerates(spec, &cordon())
}

/// Returns whether one of a pod's tolerations matches a taint.
#[must_use]
pub fn tolerates(spec: &PodSpec, taint: &Taint) -> bool {
    spec.tolerations.iter().any(|toleration| covers(toleration, taint))
}
