//! A StatefulSet never makes more pods unavailable than its update strategy allows.

use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::apps::v1::StatefulSet;

use super::stateful_set_limits::{StatefulSetLimits, ordinal};
use super::views::{PodAction, PodWrite, Pods, check_pod_writes};
use super::{Checker, Rule, Scope};
use crate::history::World;

pub const RULE: Rule = Rule {
    name: "a StatefulSet never has more pods unavailable than its update allows",
    writer: "the StatefulSet controller",
    scope: Scope::EveryWrite,
};

/// A pod that was deleted while too many other pods were unavailable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    pod: String,
    set: String,
    /// The number of desired pods that are not ready, including this pod.
    missing: i64,
    /// The maximum that the update strategy allows.
    #[serde(rename = "most")]
    max_unavailable: i64,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pod, set, missing, max_unavailable } = self;
        write!(
            f,
            "{pod} was deleted while it was ready, so {set} has {missing} unavailable pods (maximum {max_unavailable})"
        )
    }
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    check_pod_writes::<StatefulSet, _>(start, |write| match write.action {
        PodAction::Deleted => write.violation_in_all_views(|set, pods| check_deletion(write, set, pods)),
        PodAction::Created => None,
    })
}

/// Checks a pod deletion against one version of the StatefulSet and one state of its pods that the controller may have
/// observed.
fn check_deletion(write: &PodWrite<'_, StatefulSet>, set: &StatefulSet, pods: &Pods) -> Option<Violation> {
    let limits = StatefulSetLimits::of(set);
    let name = &set.metadata.name;
    let index_of = |pod: &str| limits.index(ordinal(name, pod)?);
    // Deleting a surplus pod or an unready pod does not reduce availability.
    let deleted_index =
        index_of(&write.pod.name).filter(|_| pods.get(write.uid).is_some_and(|pod| pod.is_serving()))?;
    let first = limits.first_required_index(deleted_index);
    let counts = |name: &str| index_of(name).is_some_and(|index_of| index_of >= first);
    let others = pods.iter().filter(|(uid, pod)| *uid != write.uid && pod.is_serving() && counts(&pod.name)).count();
    let missing = limits.replicas - first - i64::try_from(others).unwrap_or(i64::MAX);
    let max_unavailable = limits.max_unavailable(deleted_index);
    (missing > max_unavailable).then(|| Violation {
        pod: write.pod.name.clone(),
        set: name.clone(),
        missing,
        max_unavailable,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::{findings, history, stateful_pod, stateful_set, terminating, unready};

    fn found(more: Vec<Subject>) -> Vec<(u64, String)> {
        let start =
            [stateful_set(3, |_| {}), stateful_pod(0, |_| {}), stateful_pod(1, |_| {}), stateful_pod(2, |_| {})];
        findings(checker, &history(start.into_iter().chain(more).collect()))
    }

    #[test]
    fn deleting_second_pod_before_first_is_ready_is_violation() {
        assert_eq!(found(vec![stateful_pod(2, terminating)]), []);
        let twice = found(vec![stateful_pod(2, terminating), stateful_pod(1, terminating)]);
        let expected = "db-1 was deleted while it was ready, so db has 2 unavailable pods (maximum 1)";
        assert_eq!(twice, [(6, expected.to_owned())]);
        assert_eq!(
            found(vec![stateful_pod(0, unready), stateful_pod(2, terminating)]),
            [],
            "the controller's cache may be stale"
        );
        assert_eq!(
            found(vec![stateful_pod(0, unready), stateful_pod(2, terminating), stateful_pod(1, terminating)]).len(),
            1
        );
    }

    #[test]
    fn unready_or_surplus_pod_may_be_deleted() {
        let parallel = stateful_set(3, |set| "Parallel".clone_into(&mut set.spec.pod_management_policy));
        let pods =
            [stateful_pod(0, unready), stateful_pod(1, |_| {}), stateful_pod(2, |_| {}), stateful_pod(2, terminating)];
        let found_in_parallel = findings(checker, &history([parallel].into_iter().chain(pods).collect()));
        assert_eq!(found_in_parallel, [], "a parallel update only waits for replaced pods");
        assert_eq!(
            found(vec![stateful_pod(2, terminating), stateful_pod(1, unready), stateful_pod(1, terminating)]),
            []
        );
        let smaller = stateful_set(1, |set| set.metadata.generation = 2);
        assert_eq!(found(vec![smaller, stateful_pod(2, terminating), stateful_pod(1, terminating)]), []);
    }
}
