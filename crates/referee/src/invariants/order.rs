//! A StatefulSet with `OrderedReady` creates its pods one at a time in ascending order, and deletes them in descending
//! order.

use std::fmt::{self, Display};
use std::ops::Range;

use serde::Serialize;
use squall_api::apps::v1::StatefulSet;

use super::numbers::{Numbers, ordinal};
use super::sight::{Act, Deed, Glimpse, Pods, acts};
use super::{Finding, Rule, Scope};
use crate::history::History;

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

pub fn check(history: &History) -> Vec<Finding<Violation>> {
    let mut findings = Vec::new();
    acts::<StatefulSet>(history, |act| {
        let found = act.forbidden(|set, pods| {
            let numbers = Numbers::of(set);
            let own = ordinal(&set.metadata.name, &act.pod.name).filter(|_| numbers.is_ordered)?;
            match act.deed {
                Deed::Created => created(act, (set, &numbers), own, pods),
                Deed::Deleted => deleted(act, (set, &numbers), own, pods),
            }
        });
        findings.extend(found.map(|violation| Finding { revision: act.revision, violation }));
    });
    findings
}

/// A version of the StatefulSet and its limits.
type Version<'a> = (&'a StatefulSet, &'a Numbers);

fn created(act: &Act<'_, StatefulSet>, (set, numbers): Version<'_>, own: i64, pods: &Pods) -> Option<Violation> {
    let pod = act.pod.name.clone();
    if numbers.place(own).is_none() {
        return Some(Violation::Unwanted { pod, set: set.metadata.name.clone(), replicas: numbers.replicas });
    }
    let lower = first_unready(set, numbers.first..own, pods)?;
    Some(Violation::BeforeReady { pod, was: "created", lower })
}

fn deleted(act: &Act<'_, StatefulSet>, (set, numbers): Version<'_>, own: i64, pods: &Pods) -> Option<Violation> {
    let pod = act.pod.name.clone();
    let numbered = |other: &Glimpse| ordinal(&set.metadata.name, &other.name);
    let mut higher = pods.values().filter(|other| numbered(other).is_some_and(|ordinal| ordinal > own));
    let is_wanted = |other: &Glimpse| numbered(other).and_then(|ordinal| numbers.place(ordinal)).is_some();
    if numbers.place(own).is_none() {
        // This is a scale-down: higher ordinals must be deleted first, and the desired pods must be ready.
        return match higher.find(|other| !is_wanted(other)) {
            Some(higher) => Some(Violation::BeforeHigher { pod, higher: higher.name.clone() }),
            None => {
                let lower = first_unready(set, numbers.first..numbers.first + numbers.replicas, pods)?;
                Some(Violation::BeforeReady { pod, was: "deleted", lower })
            }
        };
    }
    // An unready pod may be replaced out of order.
    let own_pod = pods.get(act.uid).filter(|pod| pod.works() && !pod.template.is_empty())?;
    // A higher pod with the same template is outdated too.
    let higher = higher.find(|other| is_wanted(other) && other.works() && other.template == own_pod.template)?;
    Some(Violation::BeforeHigher { pod, higher: higher.name.clone() })
}

/// Returns the name of the first pod among these ordinals that is missing or not ready.
fn first_unready(set: &StatefulSet, mut ordinals: Range<i64>, pods: &Pods) -> Option<String> {
    let name = |ordinal: i64| format!("{}-{ordinal}", set.metadata.name);
    let works = |name: &str| pods.values().any(|pod| pod.name == name && pod.works());
    ordinals.find(|ordinal| !works(&name(*ordinal))).map(name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Subject;
    use crate::invariants::fixtures::{history, leaving, numbered, stateful_set, told, unready};

    fn found(subjects: Vec<Subject>) -> Vec<String> {
        told(check(&history(subjects))).into_iter().map(|(_, text)| text).collect()
    }

    fn ready(ordinal: i64) -> Subject {
        numbered(ordinal, |_| {})
    }

    #[test]
    fn a_pod_that_does_not_wait_for_those_before_it_is_found() {
        assert_eq!(found(vec![stateful_set(3, |_| {}), ready(0), ready(1), ready(2)]), [""; 0]);
        let early = vec![stateful_set(3, |_| {}), numbered(0, unready), ready(1)];
        assert_eq!(found(early), ["db-1 was created while db-0 was not ready"]);
        assert_eq!(found(vec![stateful_set(1, |_| {}), ready(0), ready(1)]), ["db-1 was created, but db has 1 replicas"]);
        let parallel = |set: &mut StatefulSet| "Parallel".clone_into(&mut set.spec.pod_management_policy);
        assert_eq!(found(vec![stateful_set(3, parallel), numbered(0, unready), ready(1)]), [""; 0]);
    }

    #[test]
    fn a_pod_that_goes_before_a_higher_one_is_found() {
        let with = |replicas, last: Vec<Subject>| {
            let smaller = stateful_set(replicas, |set| {
                set.metadata.generation = 2;
                set.status.observed_generation = 2;
            });
            found([vec![stateful_set(3, |_| {}), ready(0), ready(1), ready(2), smaller], last].concat())
        };
        assert_eq!(with(1, vec![numbered(2, leaving)]), [""; 0]);
        assert_eq!(with(1, vec![numbered(1, leaving)]), ["db-1 was deleted while db-2 still existed"]);
        // The controller knows of its own deletion, and waits until the pod is gone.
        let both = with(1, vec![numbered(2, leaving), numbered(1, leaving)]);
        assert_eq!(both, ["db-1 was deleted while db-2 still existed"]);
        assert_eq!(with(3, vec![numbered(2, leaving)]), [""; 0], "an update");
        assert_eq!(with(3, vec![numbered(0, leaving)]), ["db-0 was deleted while db-1 still existed"]);
        assert_eq!(with(3, vec![numbered(0, unready), ready(1), numbered(0, leaving)]), [""; 0], "a failed pod");
    }
}
