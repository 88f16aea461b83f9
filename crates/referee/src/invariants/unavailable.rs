//! A StatefulSet never makes more pods unavailable than its update strategy allows.

use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::apps::v1::StatefulSet;

use super::numbers::{Numbers, ordinal};
use super::sight::{Act, Deed, Pods, acts};
use super::{Finding, Rule, Scope};
use crate::history::History;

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
    most: i64,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pod, set, missing, most } = self;
        write!(f, "{pod} was deleted while it was ready, so {set} has {missing} unavailable pods (maximum {most})")
    }
}

pub fn check(history: &History) -> Vec<Finding<Violation>> {
    let mut findings = Vec::new();
    acts::<StatefulSet>(history, |act| {
        if act.deed == Deed::Deleted
            && let Some(violation) = act.forbidden(|set, pods| too_many(act, set, pods))
        {
            findings.push(Finding { revision: act.revision, violation });
        }
    });
    findings
}

/// Checks a pod deletion against one version of the StatefulSet and one view of its pods.
fn too_many(act: &Act<'_, StatefulSet>, set: &StatefulSet, pods: &Pods) -> Option<Violation> {
    let (numbers, name) = (Numbers::of(set), &set.metadata.name);
    let place = |pod: &str| numbers.place(ordinal(name, pod)?);
    // Deleting a surplus pod or an unready pod does not reduce availability.
    let own = place(&act.pod.name).filter(|_| pods.get(act.uid).is_some_and(|pod| pod.works()))?;
    let first = numbers.counts_from(own);
    let counts = |name: &str| place(name).is_some_and(|place| place >= first);
    let others = pods.iter().filter(|(uid, pod)| *uid != act.uid && pod.works() && counts(&pod.name)).count();
    let missing = numbers.replicas - first - i64::try_from(others).unwrap_or(i64::MAX);
    let most = numbers.may_miss(own);
    (missing > most).then(|| Violation { pod: act.pod.name.clone(), set: name.clone(), missing, most })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::{history, leaving, numbered, stateful_set, told, unready};

    fn found(more: Vec<Subject>) -> Vec<(u64, String)> {
        let start = [stateful_set(3, |_| {}), numbered(0, |_| {}), numbered(1, |_| {}), numbered(2, |_| {})];
        told(check(&history(start.into_iter().chain(more).collect())))
    }

    #[test]
    fn a_second_pod_that_is_taken_before_the_first_is_back_is_found() {
        assert_eq!(found(vec![numbered(2, leaving)]), []);
        let twice = found(vec![numbered(2, leaving), numbered(1, leaving)]);
        let told = "db-1 was deleted while it was ready, so db has 2 unavailable pods (maximum 1)";
        assert_eq!(twice, [(6, told.to_owned())]);
        assert_eq!(found(vec![numbered(0, unready), numbered(2, leaving)]), [], "the controller's cache may be stale");
        assert_eq!(found(vec![numbered(0, unready), numbered(2, leaving), numbered(1, leaving)]).len(), 1);
    }

    #[test]
    fn a_pod_that_does_not_work_or_is_not_wanted_may_go() {
        let parallel = stateful_set(3, |set| "Parallel".clone_into(&mut set.spec.pod_management_policy));
        let pods = [numbered(0, unready), numbered(1, |_| {}), numbered(2, |_| {}), numbered(2, leaving)];
        let found_in_parallel = told(check(&history([parallel].into_iter().chain(pods).collect())));
        assert_eq!(found_in_parallel, [], "a parallel update only waits for replaced pods");
        assert_eq!(found(vec![numbered(2, leaving), numbered(1, unready), numbered(1, leaving)]), []);
        let smaller = stateful_set(1, |set| set.metadata.generation = 2);
        assert_eq!(found(vec![smaller, numbered(2, leaving), numbered(1, leaving)]), []);
    }
}
