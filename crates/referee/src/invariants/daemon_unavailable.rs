//! A DaemonSet never leaves more nodes without a ready pod than its update strategy allows.

use std::collections::BTreeSet;
use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::apps::v1::DaemonSet;
use squall_api::core::v1::Node;

use super::placement::{resolve_amount, should_run_on};
use super::views::{PodAction, PodWrite, Pods, check_pod_writes};
use super::{Checker, Rule, Scope};
use crate::history::World;

pub const RULE: Rule = Rule {
    name: "a DaemonSet never leaves more nodes without a ready pod than its update allows",
    writer: "the DaemonSet controller",
    scope: Scope::EveryWrite,
};

/// A pod deletion that left too many nodes without a ready pod.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    pod: String,
    node: String,
    set: String,
    /// The number of nodes without a ready pod, including this node.
    missing: usize,
    /// The maximum that the update strategy allows.
    #[serde(rename = "most")]
    max_unavailable: usize,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pod, node, set, missing, max_unavailable } = self;
        write!(
            f,
            "{pod} on {node} was deleted while it was ready, so {missing} nodes have no ready pod of {set} \
             (maximum {max_unavailable})"
        )
    }
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    check_pod_writes::<DaemonSet, _>(start, |write| match write.action {
        PodAction::Deleted => write.violation_in_all_views(|set, pods| check_deletion(write, set, pods)),
        PodAction::Created => None,
    })
}

/// Checks a pod deletion against one version of the DaemonSet and one state of its pods that the controller may have
/// observed.
fn check_deletion(write: &PodWrite<'_, DaemonSet>, set: &DaemonSet, pods: &Pods) -> Option<Violation> {
    let eligible: BTreeSet<&str> = write
        .world
        .nodes()
        .filter(|node| should_run_on(set, node))
        .map(|node: &Node| node.metadata.name.as_str())
        .collect();
    let deleted = pods.get(write.uid).filter(|pod| pod.is_serving() && eligible.contains(pod.node.as_str()))?;
    let others =
        pods.iter().filter(|(uid, pod)| *uid != write.uid && pod.is_serving()).map(|(_, pod)| pod.node.as_str());
    let served: BTreeSet<&str> = others.filter(|node| eligible.contains(node)).collect();
    // The node has another ready pod, so the deleted pod was redundant.
    if served.contains(deleted.node.as_str()) {
        return None;
    }
    // The controller may not have seen a node that just joined, so expect no more nodes than its status reports.
    let reported = usize::try_from(set.status.desired_number_scheduled).unwrap_or(0);
    let desired = if reported == 0 { eligible.len() } else { eligible.len().min(reported) };
    // A node that is no longer eligible, such as a dead node, counts for as long as it has a pod.
    let mut stranded: BTreeSet<&str> =
        pods.values().filter(|pod| !pod.is_terminal).map(|pod| pod.node.as_str()).collect();
    stranded.retain(|node| !eligible.contains(node) && !pods.values().any(|pod| pod.node == *node && pod.is_serving()));
    let missing = desired.saturating_sub(served.len()) + stranded.len();
    let max_unavailable = allowed_unavailable(set, desired + stranded.len());
    (missing > max_unavailable).then(|| Violation {
        pod: write.pod.name.clone(),
        node: deleted.node.clone(),
        set: set.metadata.name.clone(),
        missing,
        max_unavailable,
    })
}

/// Returns how many nodes may lack a ready pod. As in Kubernetes, the result is 1 if both `maxSurge` and
/// `maxUnavailable` are zero.
fn allowed_unavailable(set: &DaemonSet, desired: usize) -> usize {
    let update = &set.spec.update_strategy;
    if update.r#type == "OnDelete" {
        return 0;
    }
    let rolling = update.rolling_update.as_ref();
    let surge =
        rolling.and_then(|rolling| rolling.max_surge.as_ref()).map_or(0, |amount| resolve_amount(amount, desired));
    let unavailable = rolling
        .and_then(|rolling| rolling.max_unavailable.as_ref())
        .map_or(0, |amount| resolve_amount(amount, desired));
    if surge == 0 { unavailable.max(1) } else { unavailable }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::{daemon_pod, daemon_set, findings, history, node, terminating, unready};

    #[test]
    fn deleting_second_ready_pod_is_violation() {
        let start = || {
            let nodes = [node("node-0"), node("node-1"), node("node-2")];
            let pods = ["node-0", "node-1", "node-2"].map(|node| daemon_pod(node, node, |_| {}));
            [daemon_set(|_| {})].into_iter().chain(nodes).chain(pods)
        };
        let found = |more: Vec<Subject>| findings(checker, &history(start().chain(more).collect()));
        assert_eq!(found(vec![daemon_pod("node-0", "node-0", terminating)]), []);
        let twice =
            found(vec![daemon_pod("node-0", "node-0", terminating), daemon_pod("node-1", "node-1", terminating)]);
        let expected =
            "node-1 on node-1 was deleted while it was ready, so 2 nodes have no ready pod of agent (maximum 1)";
        assert_eq!(twice, [(9, expected.to_owned())]);
        let broken = vec![
            daemon_pod("node-0", "node-0", terminating),
            daemon_pod("node-1", "node-1", unready),
            daemon_pod("node-1", "node-1", |pod| {
                unready(pod);
                terminating(pod);
            }),
        ];
        assert_eq!(found(broken), [], "an unready pod may be deleted");
        let stranded = vec![daemon_pod("lost", "node-9", terminating), daemon_pod("node-0", "node-0", terminating)];
        assert_eq!(found(stranded).len(), 1, "a pod on a lost node uses up the limit");
    }
}
