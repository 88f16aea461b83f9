//! In the final state, a DaemonSet has a pod on each eligible node.

use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::apps::v1::DaemonSet;

use super::placement::{node_of, should_run_on};
use super::{Checker, FinalState, Rule, Scope};
use crate::history::World;

/// The rule for the final state.
pub const RULE: Rule = Rule {
    name: "in the end a DaemonSet has a pod on each node that it fits",
    writer: "the DaemonSet controller",
    scope: Scope::FinalState,
};

/// An eligible node without a pod of the DaemonSet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    set: String,
    node: String,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} has no pod on {}", self.set, self.node)
    }
}

/// Finds each node that lacks a pod in the final state.
pub(super) fn checker(_: &World) -> impl Checker<Violation> + use<> {
    FinalState(missing)
}

/// Returns each eligible node that lacks a pod, with its DaemonSet.
#[must_use]
pub fn missing(world: &World) -> Vec<Violation> {
    let is_live = |set: &&DaemonSet| {
        set.metadata.deletion_timestamp.is_none() && !world.is_namespace_terminating(&set.metadata.namespace)
    };
    let lacking = |set: &DaemonSet| {
        let has_pod = |node: &str| world.pods_of(&set.metadata.uid).any(|pod| node_of(pod) == node);
        let nodes = world.nodes().filter(|node| should_run_on(set, node) && !has_pod(&node.metadata.name));
        let violation_for = |node: &str| Violation { set: set.metadata.name.clone(), node: node.to_owned() };
        nodes.map(|node| violation_for(&node.metadata.name)).collect::<Vec<Violation>>()
    };
    world.daemon_sets().filter(is_live).flat_map(lacking).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::{daemon_pod, daemon_set, findings, history, node};

    fn with_disk(name: &str, disk: &str) -> Subject {
        let Subject::Node(node) = node(name) else { unreachable!("it is a node") };
        let mut node = node.as_ref().clone();
        node.metadata.labels.insert("disk".to_owned(), disk.to_owned());
        Subject::Node(node.into())
    }

    #[test]
    fn eligible_node_without_pod_is_violation() {
        let set = daemon_set(|set| {
            set.spec.template.spec.node_selector.insert("disk".to_owned(), "ssd".to_owned());
        });
        let start = vec![set, with_disk("node-0", "ssd"), with_disk("node-1", "ssd"), with_disk("node-2", "hdd")];
        let with = |names: &[&str]| {
            let pods = names.iter().map(|name| daemon_pod(name, name, |_| {}));
            findings(checker, &history(start.clone().into_iter().chain(pods).collect()))
        };
        assert_eq!(with(&["node-0", "node-1"]), []);
        assert_eq!(with(&["node-1"]), [(5, "agent has no pod on node-0".to_owned())]);
    }
}
