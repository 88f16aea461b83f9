//! A StatefulSet with `OrderedReady` creates its pods one at a time in ascending order, and deletes them in descending
//! order.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::ops::Range;

use serde::Serialize;
use squall_api::apps::v1::StatefulSet;

use super::stateful_set_limits::{StatefulSetLimits, ordinal};
use super::views::{PodAction, PodState, PodWrite, Pods, check_pod_writes};
use super::{Checker, Rule, Scope};
use crate::history::World;

pub const RULE: Rule = Rule {
    name: "a StatefulSet with OrderedReady creates its pods in order and deletes them in reverse",
    writer: "the StatefulSet controller",
    scope: Scope::EveryWrite,
};

/// A pod that was created or deleted out of order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Violation {
    /// The pod's ordinal is outside the desired range.
    Unwanted { pod: String, set: String, replicas: i64 },
    /// The pod was created or deleted before a pod with a lower ordinal was ready.
    BeforeReady { pod: String, was: &'static str, lower: String },
    /// The pod was deleted before a pod with a higher ordinal.
    BeforeHigher { pod: String, higher: String },
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unwanted { pod, set, replicas } => write!(f, "{pod} was created, but {set} has {replicas} replicas"),
            Self::BeforeReady { pod, was, lower } => write!(f, "{pod} was {was} while {lower} was not ready"),
            Self::BeforeHigher { pod, higher } => write!(f, "{pod} was deleted while {higher} still existed"),
        }
    }
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    check_pod_writes::<StatefulSet, _>(start, |write| {
        write.violation_in_all_views(|set, pods| {
            let limits = StatefulSetLimits::of(set);
            let pod_ordinal = ordinal(&set.metadata.name, &write.pod.name).filter(|_| limits.is_ordered)?;
            match write.action {
                PodAction::Created => check_creation(write, (set, &limits), pod_ordinal, pods),
                PodAction::Deleted => check_deletion(write, (set, &limits), pod_ordinal, pods),
            }
        })
    })
}

/// A version of the StatefulSet and its limits.
type Version<'a> = (&'a StatefulSet, &'a StatefulSetLimits);

fn check_creation(
    write: &PodWrite<'_, StatefulSet>,
    (set, limits): Version<'_>,
    pod_ordinal: i64,
    pods: &Pods,
) -> Option<Violation> {
    let pod = write.pod.name.clone();
    if limits.index(pod_ordinal).is_none() {
        return Some(Violation::Unwanted { pod, set: set.metadata.name.clone(), replicas: limits.replicas });
    }
    let lower = first_unready(set, limits.first..pod_ordinal, pods)?;
    Some(Violation::BeforeReady { pod, was: "created", lower })
}

fn check_deletion(
    write: &PodWrite<'_, StatefulSet>,
    (set, limits): Version<'_>,
    pod_ordinal: i64,
    pods: &Pods,
) -> Option<Violation> {
    let pod = write.pod.name.clone();
    let ordinal_of = |other: &PodState| ordinal(&set.metadata.name, &other.name);
    let mut higher = pods.values().filter(|other| ordinal_of(other).is_some_and(|ordinal| ordinal > pod_ordinal));
    let is_desired = |other: &PodState| ordinal_of(other).and_then(|ordinal| limits.index(ordinal)).is_some();
    if limits.index(pod_ordinal).is_none() {
        // This is a scale-down: higher ordinals must be deleted first, and the desired pods must be ready.
        return match higher.find(|other| !is_desired(other)) {
            Some(higher) => Some(Violation::BeforeHigher { pod, higher: higher.name.clone() }),
            None => {
                let lower = first_unready(set, limits.first..limits.first + limits.replicas, pods)?;
                Some(Violation::BeforeReady { pod, was: "deleted", lower })
            }
        };
    }
    // An unready pod may be replaced out of order.
    let deleted_pod = pods.get(write.uid).filter(|pod| pod.is_serving() && !pod.template.is_empty())?;
    // A pod with a higher ordinal and the same template is outdated too, so it should have been replaced first.
    let higher =
        higher.find(|other| is_desired(other) && other.is_serving() && other.template == deleted_pod.template)?;
    Some(Violation::BeforeHigher { pod, higher: higher.name.clone() })
}

/// Returns the name of the first pod among these ordinals that is missing or not ready.
fn first_unready(set: &StatefulSet, ordinals: Range<i64>, pods: &Pods) -> Option<String> {
    let name = |ordinal: i64| format!("{}-{ordinal}", set.metadata.name);
    let serving: BTreeSet<&String> = pods.values().filter(|pod| pod.is_serving()).map(|pod| &pod.name).collect();
    ordinals.map(name).find(|name| !serving.contains(name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::{findings, history, stateful_pod, stateful_set, terminating, unready};

    fn found(subjects: Vec<Subject>) -> Vec<String> {
        findings(checker, &history(subjects)).into_iter().map(|(_, text)| text).collect()
    }

    fn ready(ordinal: i64) -> Subject {
        stateful_pod(ordinal, |_| {})
    }

    #[test]
    fn creating_pod_before_predecessor_is_ready_is_violation() {
        assert_eq!(found(vec![stateful_set(3, |_| {}), ready(0), ready(1), ready(2)]), [""; 0]);
        let early = vec![stateful_set(3, |_| {}), stateful_pod(0, unready), ready(1)];
        assert_eq!(found(early), ["db-1 was created while db-0 was not ready"]);
        assert_eq!(
            found(vec![stateful_set(1, |_| {}), ready(0), ready(1)]),
            ["db-1 was created, but db has 1 replicas"]
        );
        let parallel = |set: &mut StatefulSet| "Parallel".clone_into(&mut set.spec.pod_management_policy);
        assert_eq!(found(vec![stateful_set(3, parallel), stateful_pod(0, unready), ready(1)]), [""; 0]);
    }

    #[test]
    fn deleting_pod_before_higher_ordinal_is_violation() {
        let with = |replicas, last: Vec<Subject>| {
            let smaller = stateful_set(replicas, |set| {
                set.metadata.generation = 2;
                set.status.observed_generation = 2;
            });
            found([vec![stateful_set(3, |_| {}), ready(0), ready(1), ready(2), smaller], last].concat())
        };
        assert_eq!(with(1, vec![stateful_pod(2, terminating)]), [""; 0]);
        assert_eq!(with(1, vec![stateful_pod(1, terminating)]), ["db-1 was deleted while db-2 still existed"]);
        // The controller knows of its own deletion, and waits until the pod is gone.
        let both = with(1, vec![stateful_pod(2, terminating), stateful_pod(1, terminating)]);
        assert_eq!(both, ["db-1 was deleted while db-2 still existed"]);
        assert_eq!(with(3, vec![stateful_pod(2, terminating)]), [""; 0], "an update");
        assert_eq!(with(3, vec![stateful_pod(0, terminating)]), ["db-0 was deleted while db-1 still existed"]);
        assert_eq!(
            with(3, vec![stateful_pod(0, unready), ready(1), stateful_pod(0, terminating)]),
            [""; 0],
            "a failed pod"
        );
    }
}
