//! A rollout never requests more pods than `replicas + maxSurge`.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde::Serialize;

use super::limits::Limits;
use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World};

pub const RULE: Rule = Rule {
    name: "a rollout never asks for more than replicas + maxSurge",
    writer: "the deployment controller",
    scope: Scope::EveryWrite,
};

/// A scale-up that exceeds the surge limit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    /// The ReplicaSet that was scaled up.
    set: String,
    from: i32,
    to: i32,
    deployment: String,
    /// The total desired pods of all ReplicaSets of the Deployment.
    total: i32,
    /// The allowed maximum.
    #[serde(rename = "most")]
    max_replicas: i32,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { set, from, to, deployment, total, max_replicas } = self;
        write!(
            f,
            "{set} was scaled from {from} to {to}, so {deployment} requests {total} pods (maximum {max_replicas})"
        )
    }
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    // For each Deployment, the highest limit of any of its versions since the last write to its ReplicaSets.
    let mut allowed: BTreeMap<String, i32> = BTreeMap::new();
    for deployment in start.deployments() {
        allowed.insert(deployment.metadata.uid.clone(), Limits::of(deployment).max_replicas);
    }
    move |step: &Write<'_>| match &step.change.object {
        Subject::Deployment(deployment) if step.is_removal() => allowed.remove(&deployment.metadata.uid).and(None),
        Subject::Deployment(deployment) => {
            let max_replicas = Limits::of(deployment).max_replicas;
            let before = allowed.entry(deployment.metadata.uid.clone()).or_insert(max_replicas);
            *before = max_replicas.max(*before);
            None
        }
        Subject::ReplicaSet(set) => {
            let owner = step.world.owner_of(set)?;
            let from = match step.previous {
                Some(Subject::ReplicaSet(previous)) => previous.spec.replicas.unwrap_or(1),
                _ => 0,
            };
            let to = set.spec.replicas.unwrap_or(1);
            if to == from || step.is_by_user() {
                return None;
            }
            let uid = &owner.metadata.uid;
            let total: i32 = step.world.sets_of(uid).map(|set| set.spec.replicas.unwrap_or(1)).sum();
            let max_replicas = allowed.insert(uid.clone(), Limits::of(owner).max_replicas).unwrap_or(i32::MAX);
            (to > from && total > max_replicas).then(|| {
                let (set, deployment) = (set.metadata.name.clone(), owner.metadata.name.clone());
                Violation { set, from, to, deployment, total, max_replicas }
            })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Author;
    use crate::invariants::fixtures::{deployment, findings, history, set};

    fn found(subjects: Vec<Subject>) -> Vec<(u64, String)> {
        findings(checker, &history(subjects))
    }

    #[test]
    fn exceeding_max_surge_is_violation() {
        let start = || vec![deployment(3, "1", "0"), set("old", 3, 3)];
        let with = |more: Vec<Subject>| found(start().into_iter().chain(more).collect());
        assert_eq!(with(vec![set("new", 1, 0)]), []);
        let too_many = with(vec![set("new", 2, 0)]);
        assert_eq!(too_many, [(3, "new was scaled from 0 to 2, so kubia requests 5 pods (maximum 4)".to_owned())]);
        assert_eq!(with(vec![set("new", 1, 0), set("old", 2, 3), set("new", 2, 1)]), []);
        assert_eq!(with(vec![set("new", 1, 0), set("new", 2, 1)]).len(), 1);
    }

    #[test]
    fn write_of_a_user_is_no_violation() {
        let mut history = history(vec![deployment(3, "1", "0"), set("old", 3, 3), set("old", 9, 3)]);
        for (user, violations) in [("admin", 0), ("system:kube-controller-manager", 1)] {
            history.authors.insert(3, Author { user: user.to_owned(), ..Author::default() });
            assert_eq!(findings(checker, &history).len(), violations, "{user}");
        }
    }

    #[test]
    fn stale_limit_is_allowed_only_until_next_write() {
        // The controller may not have seen the change from 6 to 3 replicas at its first write, but must have seen it
        // afterwards.
        let late = vec![deployment(6, "0", "1"), set("old", 3, 3), deployment(3, "0", "1"), set("new", 3, 0)];
        assert_eq!(found(late.clone()), []);
        let later = late.into_iter().chain([set("new", 2, 0), set("new", 3, 0)]).collect();
        assert_eq!(found(later).len(), 1);
    }
}
