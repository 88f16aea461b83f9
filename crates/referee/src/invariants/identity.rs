//! A StatefulSet replaces a pod only after the old pod has stopped. Two pods with the same ordinal would share a name
//! and a volume.
//!
//! Only the pod's node can confirm that the pod has stopped. A user may override this by force-deleting the pod. A
//! controller must wait, however long the node is unreachable.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_terminal;
use squall_api::meta;

use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World};

pub const RULE: Rule = Rule {
    name: "a StatefulSet never has two pods of one ordinal, not even on a node that is cut off",
    writer: "the StatefulSet controller",
    scope: Scope::EveryWrite,
};

/// A second pod with the same ordinal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    pod: String,
    /// The node that may still run the first pod.
    node: String,
    /// The elected controller that removed the first pod.
    remover: String,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pod, node, remover } = self;
        write!(
            f,
            "{pod} was created while its predecessor may still run on {node}: {remover} removed the predecessor \
             without confirmation from the node"
        )
    }
}

pub fn checker(_: &World) -> impl Checker<Violation> + use<> {
    // The pods that a controller removed too early, by namespace and name.
    let mut removed_early: BTreeMap<(String, String), Violation> = BTreeMap::new();
    move |step: &Write<'_>| {
        let Subject::Pod(pod) = &step.change.object else { return None };
        meta::controller_of(&pod.metadata).filter(|owner| owner.kind == "StatefulSet")?;
        let name = (pod.metadata.namespace.clone(), pod.metadata.name.clone());
        if !step.is_removal() {
            return step.previous.is_none().then(|| removed_early.remove(&name))?;
        }
        let leader = step.author?.elected.as_ref().filter(|_| may_run(pod))?;
        let (pod, node) = (pod.metadata.name.clone(), pod.spec.node_name.clone());
        removed_early.insert(name, Violation { pod, node, remover: leader.holder.clone() });
        None
    }
}

/// Returns whether a node may still run the pod. This is false for the pods of a deleted node, because they are marked
/// as failed before they are removed.
fn may_run(pod: &Pod) -> bool {
    !pod.spec.node_name.is_empty() && !is_pod_terminal(pod)
}

#[cfg(test)]
mod tests {
    use squall_api::author::Author;

    use super::*;
    use crate::history::ChangeType;
    use crate::invariants::fixtures::{findings, history, leader, stateful_pod, stateful_set, terminating};

    /// Returns the findings for replacing a pod that `author` removed.
    fn found(author: Author, change: fn(&mut Pod)) -> Vec<(u64, String)> {
        let next = |pod: &mut Pod| "db-1-again".clone_into(&mut pod.metadata.uid);
        let subjects =
            vec![stateful_set(2, |_| {}), stateful_pod(1, terminating), stateful_pod(1, change), stateful_pod(1, next)];
        let mut history = history(subjects);
        history.changes[2].change_type = ChangeType::Removed;
        history.authors.insert(3, author);
        findings(checker, &history)
    }

    #[test]
    fn replacing_pod_without_node_confirmation_is_violation() {
        let expected = "db-1 was created while its predecessor may still run on node-1: managers removed the \
                    predecessor without confirmation from the node";
        assert_eq!(found(leader("managers", 2), terminating), [(4, expected.to_owned())]);
        assert_eq!(found(leader("managers", 2), |pod| "Failed".clone_into(&mut pod.status.phase)), []);
        let node = Author { user: "system:node:node-1".to_owned(), ..Author::default() };
        assert_eq!(found(node, terminating), []);
        let user = Author { user: "admin".to_owned(), ..Author::default() };
        assert_eq!(found(user, terminating), [], "a user may force-delete a pod");
    }
}
