//! A DaemonSet has one pod per node. During an update, up to `maxSurge` nodes may run a new pod next to the old one.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::apps::v1::DaemonSet;

use super::placement::{resolve_amount, should_run_on};
use super::views::{PodAction, PodState, PodWrite, Pods, check_pod_writes};
use super::{Checker, Rule, Scope};
use crate::history::World;

pub const RULE: Rule = Rule {
    name: "a DaemonSet has one pod on each node, and a second one only within maxSurge",
    writer: "the DaemonSet controller",
    scope: Scope::EveryWrite,
};

/// An excess pod.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Violation {
    /// The node already has a pod.
    Second { pod: String, node: String, other: String },
    /// Too many nodes have two pods.
    Surge {
        pod: String,
        set: String,
        nodes: usize,
        #[serde(rename = "most")]
        max_surge: usize,
    },
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Second { pod, node, other } => write!(f, "{pod} was created on {node}, which had {other}"),
            Self::Surge { pod, set, nodes, max_surge } => {
                write!(f, "{pod} was created, so {nodes} nodes have two pods of {set} (maximum {max_surge})")
            }
        }
    }
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    check_pod_writes::<DaemonSet, _>(start, |write| match write.action {
        PodAction::Created => write.violation_in_all_views(|set, pods| check_creation(write, set, pods)),
        PodAction::Deleted => None,
    })
}

/// Checks a pod creation against one version of the DaemonSet and one state of its pods that the controller may have
/// observed.
fn check_creation(write: &PodWrite<'_, DaemonSet>, set: &DaemonSet, pods: &Pods) -> Option<Violation> {
    let pod = &write.pod.name;
    let node = &write.pod.node;
    let max_surge = surge(set, write.world);
    // Without a surge, the old pod must be gone. With a surge, it may still be terminating.
    let others =
        move || pods.values().filter(move |other| !other.is_terminal && (max_surge == 0 || !other.is_terminating));
    let mut on_node = others().filter(|other| other.node == *node);
    let other = on_node.next()?;
    if max_surge == 0 || on_node.next().is_some() || other.template == write.pod.template {
        return Some(Violation::Second { pod: pod.clone(), node: node.clone(), other: other.name.clone() });
    }
    // Count the nodes that have one ready pod next to an unready one. Replacing an unready old pod does not count
    // toward `maxSurge`.
    let mut nodes: BTreeMap<&str, Vec<&PodState>> = BTreeMap::new();
    others().for_each(|other| nodes.entry(&other.node).or_default().push(other));
    let is_surging = |pods: &&Vec<&PodState>| pods.len() > 1 && pods.iter().filter(|pod| pod.is_ready).count() == 1;
    let surging = nodes.values().filter(is_surging).count() + 1;
    (other.is_ready && surging > max_surge).then(|| Violation::Surge {
        pod: pod.clone(),
        set: set.metadata.name.clone(),
        nodes: surging,
        max_surge,
    })
}

/// Returns how many nodes may have two pods.
fn surge(set: &DaemonSet, world: &World) -> usize {
    let update = &set.spec.update_strategy;
    let rolling = update.rolling_update.as_ref().filter(|_| update.r#type != "OnDelete");
    let amount = rolling.and_then(|rolling| rolling.max_surge.as_ref());
    amount.map_or(0, |amount| resolve_amount(amount, world.nodes().filter(|node| should_run_on(set, node)).count()))
}

#[cfg(test)]
mod tests {
    use squall_api::apps::v1::RollingUpdateDaemonSet;
    use squall_api::core::v1::Pod;
    use squall_api::intstr::IntOrString;

    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::{daemon_pod, daemon_set, findings, history, terminating};

    fn surging(amount: i32) -> Subject {
        daemon_set(|set| {
            let max_surge = Some(IntOrString::int(amount));
            set.spec.update_strategy.rolling_update = Some(RollingUpdateDaemonSet { max_surge, ..Default::default() });
        })
    }

    fn new(pod: &mut Pod) {
        pod.metadata.labels.insert("controller-revision-hash".to_owned(), "2".to_owned());
        pod.status.conditions.clear();
    }

    fn found(subjects: Vec<Subject>) -> Vec<(u64, String)> {
        findings(checker, &history(subjects))
    }

    #[test]
    fn second_pod_on_node_is_violation() {
        assert_eq!(found(vec![surging(0), daemon_pod("a", "node-0", |_| {}), daemon_pod("b", "node-1", |_| {})]), []);
        let expected = "b was created on node-0, which had a";
        for before in [daemon_pod("a", "node-0", |_| {}), daemon_pod("a", "node-0", terminating)] {
            assert_eq!(found(vec![surging(0), before, daemon_pod("b", "node-0", new)]), [(3, expected.to_owned())]);
        }
        let ended = daemon_pod("a", "node-0", |pod| "Failed".clone_into(&mut pod.status.phase));
        assert_eq!(found(vec![surging(0), ended, daemon_pod("b", "node-0", new)]), []);
    }

    #[test]
    fn surge_is_limited_to_max_surge_nodes() {
        let start = || vec![surging(1), daemon_pod("a", "node-0", |_| {}), daemon_pod("b", "node-1", |_| {})];
        let with = |more: Vec<Subject>| found(start().into_iter().chain(more).collect());
        assert_eq!(with(vec![daemon_pod("c", "node-0", new)]), []);
        let both = with(vec![daemon_pod("c", "node-0", new), daemon_pod("d", "node-1", new)]);
        let expected = "d was created, so 2 nodes have two pods of agent (maximum 1)";
        assert_eq!(both, [(5, expected.to_owned())]);
        assert_eq!(
            with(vec![daemon_pod("c", "node-0", |_| {})]).len(),
            1,
            "a second pod of the same version is not a surge"
        );
    }
}
