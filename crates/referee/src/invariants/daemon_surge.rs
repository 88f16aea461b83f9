//! A DaemonSet has one pod per node. During an update, up to `maxSurge` nodes may run a new pod next to the old one.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::apps::v1::DaemonSet;

use super::placement::{belongs_on, share};
use super::sight::{Act, Deed, Glimpse, Pods, acts};
use super::{Finding, Rule, Scope};
use crate::history::{History, World};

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
    Surge { pod: String, set: String, nodes: usize, most: usize },
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Second { pod, node, other } => write!(f, "{pod} was created on {node}, which had {other}"),
            Self::Surge { pod, set, nodes, most } => {
                write!(f, "{pod} was created, so {nodes} nodes have two pods of {set} (maximum {most})")
            }
        }
    }
}

pub fn check(history: &History) -> Vec<Finding<Violation>> {
    let mut findings = Vec::new();
    acts::<DaemonSet>(history, |act| {
        if act.deed == Deed::Created
            && let Some(violation) = act.forbidden(|set, pods| too_many(act, set, pods))
        {
            findings.push(Finding { revision: act.revision, violation });
        }
    });
    findings
}

/// Checks a pod creation against one version of the DaemonSet and one view of its pods.
fn too_many(act: &Act<'_, DaemonSet>, set: &DaemonSet, pods: &Pods) -> Option<Violation> {
    let (pod, node) = (&act.pod.name, &act.pod.node);
    let most = surge(set, act.world);
    // Without a surge, the old pod must be gone. With a surge, it may still be terminating.
    let others = move || pods.values().filter(move |other| !other.is_over && (most == 0 || !other.is_leaving));
    let mut there = others().filter(|other| other.node == *node);
    let other = there.next()?;
    if most == 0 || there.next().is_some() || other.template == act.pod.template {
        return Some(Violation::Second { pod: pod.clone(), node: node.clone(), other: other.name.clone() });
    }
    // An unready old pod may be replaced at any time.
    let mut nodes: BTreeMap<&str, Vec<&Glimpse>> = BTreeMap::new();
    others().for_each(|other| nodes.entry(&other.node).or_default().push(other));
    let is_surging = |pods: &&Vec<&Glimpse>| pods.len() > 1 && pods.iter().filter(|pod| pod.is_ready).count() == 1;
    let surging = nodes.values().filter(is_surging).count() + 1;
    (other.is_ready && surging > most).then(|| Violation::Surge {
        pod: pod.clone(),
        set: set.metadata.name.clone(),
        nodes: surging,
        most,
    })
}

/// Returns how many nodes may have two pods.
fn surge(set: &DaemonSet, world: &World) -> usize {
    let update = &set.spec.update_strategy;
    let rolling = update.rolling_update.as_ref().filter(|_| update.r#type != "OnDelete");
    let amount = rolling.and_then(|rolling| rolling.max_surge.as_ref());
    amount.map_or(0, |amount| share(amount, world.nodes().filter(|node| belongs_on(set, node)).count()))
}

#[cfg(test)]
mod tests {
    use squall_api::apps::v1::RollingUpdateDaemonSet;
    use squall_api::core::v1::Pod;
    use squall_api::intstr::IntOrString;

    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::{daemon, daemon_set, history, leaving, told};

    fn surging(most: i32) -> Subject {
        daemon_set(|set| {
            let max_surge = Some(IntOrString::int(most));
            set.spec.update_strategy.rolling_update = Some(RollingUpdateDaemonSet { max_surge, ..Default::default() });
        })
    }

    fn new(pod: &mut Pod) {
        pod.metadata.labels.insert("controller-revision-hash".to_owned(), "2".to_owned());
        pod.status.conditions.clear();
    }

    fn found(subjects: Vec<Subject>) -> Vec<(u64, String)> {
        told(check(&history(subjects)))
    }

    #[test]
    fn a_second_pod_on_a_node_is_found() {
        assert_eq!(found(vec![surging(0), daemon("a", "node-0", |_| {}), daemon("b", "node-1", |_| {})]), []);
        let told = "b was created on node-0, which had a";
        for before in [daemon("a", "node-0", |_| {}), daemon("a", "node-0", leaving)] {
            assert_eq!(found(vec![surging(0), before, daemon("b", "node-0", new)]), [(3, told.to_owned())]);
        }
        let ended = daemon("a", "node-0", |pod| "Failed".clone_into(&mut pod.status.phase));
        assert_eq!(found(vec![surging(0), ended, daemon("b", "node-0", new)]), []);
    }

    #[test]
    fn a_surge_has_one_new_pod_on_so_many_nodes() {
        let start = || vec![surging(1), daemon("a", "node-0", |_| {}), daemon("b", "node-1", |_| {})];
        let with = |more: Vec<Subject>| found(start().into_iter().chain(more).collect());
        assert_eq!(with(vec![daemon("c", "node-0", new)]), []);
        let both = with(vec![daemon("c", "node-0", new), daemon("d", "node-1", new)]);
        let told = "d was created, so 2 nodes have two pods of agent (maximum 1)";
        assert_eq!(both, [(5, told.to_owned())]);
        assert_eq!(with(vec![daemon("c", "node-0", |_| {})]).len(), 1, "a second pod of the same version is not a surge");
    }
}
