//! A DaemonSet never leaves more nodes without a ready pod than its update strategy allows.

use std::collections::BTreeSet;
use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::apps::v1::DaemonSet;
use squall_api::core::v1::Node;

use super::placement::{belongs_on, share};
use super::sight::{Act, Deed, Pods, acts};
use super::{Finding, Rule, Scope};
use crate::history::History;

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
    most: usize,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pod, node, set, missing, most } = self;
        write!(
            f,
            "{pod} on {node} was deleted while it was ready, so {missing} nodes have no ready pod of {set} (maximum {most})"
        )
    }
}

pub fn check(history: &History) -> Vec<Finding<Violation>> {
    let mut findings = Vec::new();
    acts::<DaemonSet>(history, |act| {
        if act.deed == Deed::Deleted
            && let Some(violation) = act.forbidden(|set, pods| too_many(act, set, pods))
        {
            findings.push(Finding { revision: act.revision, violation });
        }
    });
    findings
}

/// Checks a pod deletion against one version of the DaemonSet and one view of its pods.
fn too_many(act: &Act<'_, DaemonSet>, set: &DaemonSet, pods: &Pods) -> Option<Violation> {
    let fitting: BTreeSet<&str> =
        act.world.nodes().filter(|node| belongs_on(set, node)).map(|node: &Node| node.metadata.name.as_str()).collect();
    let own = pods.get(act.uid).filter(|pod| pod.works() && fitting.contains(pod.node.as_str()))?;
    let others = pods.iter().filter(|(uid, pod)| *uid != act.uid && pod.works()).map(|(_, pod)| pod.node.as_str());
    let served: BTreeSet<&str> = others.filter(|node| fitting.contains(node)).collect();
    // The node has another ready pod, so the deleted pod was redundant.
    if served.contains(own.node.as_str()) {
        return None;
    }
    // The controller may not have seen a node that just joined.
    let reported = usize::try_from(set.status.desired_number_scheduled).unwrap_or(0);
    let wanted = if reported == 0 { fitting.len() } else { fitting.len().min(reported) };
    let (missing, most) = (wanted.saturating_sub(served.len()), may_lack(set, wanted));
    (missing > most).then(|| Violation {
        pod: act.pod.name.clone(),
        node: own.node.clone(),
        set: set.metadata.name.clone(),
        missing,
        most,
    })
}

/// Returns how many nodes may lack a ready pod. As in Kubernetes, one node may if both `maxSurge` and `maxUnavailable`
/// are zero.
fn may_lack(set: &DaemonSet, wanted: usize) -> usize {
    let update = &set.spec.update_strategy;
    if update.r#type == "OnDelete" {
        return 0;
    }
    let rolling = update.rolling_update.as_ref();
    let surge = rolling.and_then(|rolling| rolling.max_surge.as_ref()).map_or(0, |amount| share(amount, wanted));
    let lacking =
        rolling.and_then(|rolling| rolling.max_unavailable.as_ref()).map_or(0, |amount| share(amount, wanted));
    if surge == 0 { lacking.max(1) } else { lacking }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::{daemon, daemon_set, history, leaving, node, told, unready};

    #[test]
    fn a_second_node_that_loses_its_pod_is_found() {
        let start = || {
            let nodes = [node("node-0"), node("node-1"), node("node-2")];
            let pods = ["node-0", "node-1", "node-2"].map(|node| daemon(node, node, |_| {}));
            [daemon_set(|_| {})].into_iter().chain(nodes).chain(pods)
        };
        let found = |more: Vec<Subject>| told(check(&history(start().chain(more).collect())));
        assert_eq!(found(vec![daemon("node-0", "node-0", leaving)]), []);
        let twice = found(vec![daemon("node-0", "node-0", leaving), daemon("node-1", "node-1", leaving)]);
        let told = "node-1 on node-1 was deleted while it was ready, so 2 nodes have no ready pod of agent (maximum 1)";
        assert_eq!(twice, [(9, told.to_owned())]);
        let broken = vec![
            daemon("node-0", "node-0", leaving),
            daemon("node-1", "node-1", unready),
            daemon("node-1", "node-1", |pod| {
                unready(pod);
                leaving(pod);
            }),
        ];
        assert_eq!(found(broken), [], "an unready pod may be deleted");
    }
}
