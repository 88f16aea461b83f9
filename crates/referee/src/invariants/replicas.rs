//! A ReplicaSet never creates more pods than desired.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::meta;

use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World};

pub const RULE: Rule = Rule {
    name: "a ReplicaSet never creates more pods than desired",
    writer: "the ReplicaSet controller",
    scope: Scope::EveryWrite,
};

/// An excess pod.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    pod: String,
    set: String,
    /// The number of active pods of the ReplicaSet, including this pod.
    active: i32,
    /// The desired number of pods.
    #[serde(rename = "most")]
    desired: i32,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pod, set, active, desired } = self;
        write!(f, "{pod} was created, so {set} has {active} pods (maximum {desired})")
    }
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    // For each ReplicaSet UID, the desired size at each generation. Generations older than `observedGeneration` are
    // dropped.
    let mut sizes: BTreeMap<String, BTreeMap<i64, i32>> = BTreeMap::new();
    for set in start.replica_sets() {
        let size = set.spec.replicas.unwrap_or(1);
        sizes.entry(set.metadata.uid.clone()).or_default().insert(set.metadata.generation, size);
    }
    move |step: &Write<'_>| match &step.change.object {
        Subject::ReplicaSet(set) if step.is_removal() => sizes.remove(&set.metadata.uid).and(None),
        Subject::ReplicaSet(set) => {
            let by_generation = sizes.entry(set.metadata.uid.clone()).or_default();
            by_generation.insert(set.metadata.generation, set.spec.replicas.unwrap_or(1));
            // A controller that reports a generation has observed it and never acts on an older one.
            by_generation.retain(|generation, _| *generation >= set.status.observed_generation);
            None
        }
        Subject::Pod(pod) if step.previous.is_none() && !step.is_removal() => {
            let owner = meta::controller_of(&pod.metadata)?;
            let desired = *sizes.get(&owner.uid)?.values().max()?;
            let active = i32::try_from(step.world.counts_of(&owner.uid).active).unwrap_or(i32::MAX);
            (active > desired).then(|| Violation {
                pod: pod.metadata.name.clone(),
                set: owner.name.clone(),
                active,
                desired,
            })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::fixtures::{deployment, findings, generation, history, pod};

    fn found(subjects: Vec<Subject>) -> Vec<(u64, String)> {
        findings(checker, &history(subjects))
    }

    #[test]
    fn excess_pod_is_violation() {
        let start = || vec![deployment(3, "1", "0"), generation("old", 2, 0, 1, 0), pod("a", "old"), pod("b", "old")];
        let with = |more: Vec<Subject>| found(start().into_iter().chain(more).collect());
        assert_eq!(with(vec![]), []);
        assert_eq!(with(vec![pod("c", "old")]), [(5, "c was created, so old has 3 pods (maximum 2)".to_owned())]);
        // The controller has not reported the smaller size yet.
        assert_eq!(with(vec![generation("old", 3, 0, 2, 1), generation("old", 1, 0, 3, 1), pod("c", "old")]), []);
        assert_eq!(with(vec![generation("old", 3, 0, 2, 1), generation("old", 1, 0, 3, 3), pod("c", "old")]).len(), 1);
    }
}
