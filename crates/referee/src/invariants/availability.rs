//! A rollout never scales down so far that fewer than `replicas - maxUnavailable` pods stay available.
//!
//! Each ReplicaSet counts with its desired size or its reported available pods, whichever is lower. A scale-down must
//! not bring the sum below the limit. The controller's cache may be stale, so a scale-down is a violation only if this
//! happens in every state that the controller may have observed.
//!
//! A change of `replicas` during a rollout is an exception. Kubernetes then scales all ReplicaSets in proportion to their
//! sizes, whether or not their pods are available.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::apps::v1::{Deployment, ReplicaSet};
use squall_api::revision;

use super::limits::Limits;
use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World};

pub const RULE: Rule = Rule {
    name: "a rollout never removes pods it needs for replicas - maxUnavailable",
    writer: "the deployment controller",
    scope: Scope::EveryWrite,
};

/// A scale-down that removes pods that the Deployment needs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    /// The ReplicaSet that was scaled down.
    set: String,
    from: i32,
    to: i32,
    deployment: String,
    /// The number of available pods that remain after the scale-down.
    #[serde(rename = "kept")]
    remaining: i32,
    /// The minimum number of available pods that the Deployment requires.
    #[serde(rename = "least")]
    min_available: i32,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { set, from, to, deployment, remaining, min_available } = self;
        write!(
            f,
            "{set} was scaled from {from} to {to}, which leaves {deployment} with {remaining} available pods \
             (minimum {min_available})"
        )
    }
}

/// The states that the controller of one Deployment may have observed since its last write.
struct PossibleStates {
    /// The lowest number of available pods that any version of the Deployment required.
    min_available: i32,
    /// For each state, the number of available pods of each ReplicaSet, by UID.
    available: BTreeSet<BTreeMap<String, i32>>,
}

impl PossibleStates {
    fn starting_at(world: &World, uid: &str, min_available: i32) -> Self {
        Self { min_available, available: BTreeSet::from([available(world, uid)]) }
    }
}

fn available(world: &World, uid: &str) -> BTreeMap<String, i32> {
    world.sets_of(uid).map(|set| (set.metadata.uid.clone(), set.status.available_replicas)).collect()
}

fn size(set: &ReplicaSet) -> i32 {
    set.spec.replicas.unwrap_or(1)
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    let window_of = |deployment: &Deployment| {
        let uid = &deployment.metadata.uid;
        (uid.clone(), PossibleStates::starting_at(start, uid, Limits::of(deployment).min_available))
    };
    let mut windows: BTreeMap<String, PossibleStates> = start.deployments().map(window_of).collect();
    move |step: &Write<'_>| match &step.change.object {
        Subject::Deployment(deployment) if step.is_removal() => windows.remove(&deployment.metadata.uid).and(None),
        Subject::Deployment(deployment) => {
            let uid = deployment.metadata.uid.clone();
            let min_available = Limits::of(deployment).min_available;
            let window = windows
                .entry(uid.clone())
                .or_insert_with(|| PossibleStates::starting_at(step.world, &uid, min_available));
            window.min_available = window.min_available.min(min_available);
            None
        }
        Subject::ReplicaSet(set) => {
            let owner = step.world.owner_of(set)?;
            let uid = &owner.metadata.uid;
            let window = windows.get_mut(uid)?;
            let before = match step.previous {
                Some(Subject::ReplicaSet(previous)) => size(previous),
                _ => 0,
            };
            if size(set) == before || step.is_by_user() {
                window.available.insert(available(step.world, uid));
                return None;
            }
            let window = std::mem::replace(
                window,
                PossibleStates::starting_at(step.world, uid, Limits::of(owner).min_available),
            );
            if size(set) > before || follows_new_replicas(step.previous, set, step.world, uid) {
                return None;
            }
            Some(Violation {
                set: set.metadata.name.clone(),
                from: before,
                to: size(set),
                deployment: owner.metadata.name.clone(),
                remaining: remaining_if_too_few(&window, step.world, uid, set, before)?,
                min_available: window.min_available,
            })
        }
        _ => None,
    }
}

/// Returns whether a write adapts a ReplicaSet to a change of `replicas`, and leaves the Deployment at least that many pods.
fn follows_new_replicas(previous: Option<&Subject>, set: &ReplicaSet, world: &World, uid: &str) -> bool {
    let Some(Subject::ReplicaSet(previous)) = previous else { return false };
    let desired = |set: &ReplicaSet| set.metadata.annotations.get(revision::DESIRED)?.parse::<i64>().ok();
    let total: i64 = world.sets_of(uid).map(|set| i64::from(size(set))).sum();
    desired(previous).zip(desired(set)).is_some_and(|(old, new)| old != new && total >= new)
}

/// Checks a scale-down against every state in `window`. If it leaves too few available pods in all of them, returns the
/// highest remaining count. Otherwise returns `None`.
fn remaining_if_too_few(
    window: &PossibleStates,
    world: &World,
    uid: &str,
    scaled: &ReplicaSet,
    size_before: i32,
) -> Option<i32> {
    let mut best = None;
    for available in &window.available {
        let contribution =
            |set: &ReplicaSet, size: i32| size.min(available.get(&set.metadata.uid).copied().unwrap_or(0));
        let remaining: i32 = world.sets_of(uid).map(|set| contribution(set, size(set))).sum();
        let removed = contribution(scaled, size_before) - contribution(scaled, size(scaled));
        if remaining >= window.min_available || removed == 0 {
            return None;
        }
        best = best.max(Some(remaining));
    }
    best
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::fixtures::{deployment, findings, history, set};

    fn found(subjects: Vec<Subject>) -> Vec<(u64, String)> {
        findings(checker, &history(subjects))
    }

    #[test]
    fn scale_down_below_minimum_is_violation() {
        let start = || vec![deployment(3, "1", "0"), set("old", 3, 3), set("new", 1, 0)];
        let with = |more: Vec<Subject>| found(start().into_iter().chain(more).collect());
        let too_early = with(vec![set("old", 2, 3)]);
        let expected = "old was scaled from 3 to 2, which leaves kubia with 2 available pods (minimum 3)";
        assert_eq!(too_early, [(4, expected.to_owned())]);
        assert_eq!(with(vec![set("new", 1, 1), set("old", 2, 3)]), []);
        assert_eq!(with(vec![set("new", 1, 1), set("old", 1, 3)]).len(), 1, "two at once");
        assert_eq!(with(vec![set("new", 1, 1), set("old", 2, 3), set("old", 1, 2)]).len(), 1, "one after the other");
    }

    #[test]
    fn proportional_scaling_may_remove_available_pods() {
        let old = |size, desired: &str| {
            let Subject::ReplicaSet(mut old) = set("old", size, 4) else { unreachable!() };
            std::sync::Arc::make_mut(&mut old).metadata.annotations.insert(revision::DESIRED.into(), desired.into());
            Subject::ReplicaSet(old)
        };
        let violations = |writes: Vec<Subject>| {
            let start = [deployment(5, "25%", "25%"), old(4, "5"), set("new", 3, 0), deployment(3, "25%", "25%")];
            found(start.into_iter().chain(writes).collect()).len()
        };
        assert_eq!(violations(vec![old(2, "3"), set("new", 2, 0)]), 0);
        assert_eq!(violations(vec![old(2, "3"), old(1, "3")]), 1, "the rollout continues too early");
        assert_eq!(violations(vec![set("new", 1, 0), old(1, "3")]), 1, "fewer pods than replicas");
    }

    #[test]
    fn removing_unavailable_pods_is_allowed() {
        let broken = vec![deployment(3, "1", "0"), set("old", 3, 1), set("new", 1, 0), set("old", 1, 1)];
        assert_eq!(found(broken), []);
    }

    #[test]
    fn scale_down_based_on_stale_state_is_allowed() {
        // The controller may have acted on the state in which the new pod was briefly available.
        let flapping = vec![
            deployment(3, "1", "0"),
            set("old", 3, 3),
            set("new", 1, 0),
            set("new", 1, 1),
            set("new", 1, 0),
            set("old", 2, 3),
        ];
        assert_eq!(found(flapping), []);
    }
}
