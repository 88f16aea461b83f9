//! In the final state, a DaemonSet has a pod on each eligible node.

use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::apps::v1::DaemonSet;

use super::placement::{belongs_on, node_of};
use super::{Finding, Rule, Scope};
use crate::history::{History, World};

/// The rule for the final state.
pub const RULE: Rule = Rule {
    name: "in the end a DaemonSet has a pod on each node that it fits",
    writer: "the DaemonSet controller",
    scope: Scope::TheEnd,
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
pub fn check(history: &History) -> Vec<Finding<Violation>> {
    let mut world = history.start.clone();
    history.changes.iter().for_each(|change| drop(world.apply(change)));
    let last = history.changes.last().map_or(0, |change| change.revision);
    missing(&world).into_iter().map(|violation| Finding { revision: last, violation }).collect()
}

/// Returns each eligible node that lacks a pod, with its DaemonSet.
#[must_use]
pub fn missing(world: &World) -> Vec<Violation> {
    let is_kept =
        |set: &&DaemonSet| set.metadata.deletion_timestamp.is_none() && !world.is_leaving(&set.metadata.namespace);
    let lacking = |set: &DaemonSet| {
        let has = |node: &str| world.pods_of(&set.metadata.uid).any(|pod| node_of(pod) == node);
        let nodes = world.nodes().filter(|node| belongs_on(set, node) && !has(&node.metadata.name));
        let named = |node: &str| Violation { set: set.metadata.name.clone(), node: node.to_owned() };
        nodes.map(|node| named(&node.metadata.name)).collect::<Vec<Violation>>()
    };
    world.daemon_sets().filter(is_kept).flat_map(lacking).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::{daemon, daemon_set, history, node, told};

    fn with_disk(name: &str, disk: &str) -> Subject {
        let Subject::Node(mut node) = node(name) else { unreachable!("it is a node") };
        node.metadata.labels.insert("disk".to_owned(), disk.to_owned());
        Subject::Node(node)
    }

    #[test]
    fn a_node_that_it_fits_and_that_has_no_pod_is_found() {
        let set = daemon_set(|set| {
            set.spec.template.spec.node_selector.insert("disk".to_owned(), "ssd".to_owned());
        });
        let start = vec![set, with_disk("node-0", "ssd"), with_disk("node-1", "ssd"), with_disk("node-2", "hdd")];
        let with = |names: &[&str]| {
            let pods = names.iter().map(|name| daemon(name, name, |_| {}));
            told(check(&history(start.clone().into_iter().chain(pods).collect())))
        };
        assert_eq!(with(&["node-0", "node-1"]), []);
        assert_eq!(with(&["node-1"]), [(5, "agent has no pod on node-0".to_owned())]);
    }
}
