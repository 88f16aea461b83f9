//! In the final state, no object has outlived its owner.

use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::kinds::is_pod_active;
use squall_api::meta;
use squall_api::metav1::v1::ObjectMeta;

use super::{Checker, FinalState, Rule, Scope};
use crate::history::World;

/// The rule for the final state.
pub const RULE: Rule = Rule {
    name: "in the end no object is left without its owner",
    writer: "the garbage collector",
    scope: Scope::FinalState,
};

/// An object whose owner no longer exists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    /// `pod`, `ReplicaSet` or `Job`.
    kind: &'static str,
    name: String,
    owner_kind: String,
    owner_name: String,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, name, owner_kind, owner_name } = self;
        write!(f, "the {kind} {name} still exists, but its {owner_kind} {owner_name} does not")
    }
}

/// Finds each orphaned object in the final state.
pub(super) fn checker(_: &World) -> impl Checker<Violation> + use<> {
    FinalState(orphans)
}

/// Returns the objects whose owner is gone.
#[must_use]
pub fn orphans(world: &World) -> Vec<Violation> {
    let pods = world.pods().filter(|pod| is_pod_active(pod)).map(|pod| ("pod", &pod.metadata));
    let sets = world.replica_sets().map(|set| ("ReplicaSet", &set.metadata));
    let jobs = world.jobs().map(|job| ("Job", &job.metadata));
    pods.chain(sets).chain(jobs).filter_map(|(kind, meta)| orphan(world, kind, meta)).collect()
}

fn orphan(world: &World, kind: &'static str, meta: &ObjectMeta) -> Option<Violation> {
    let owner = meta::controller_of(meta)?;
    // Assume that an owner exists if its kind is not recorded.
    let owner_exists = world.has_workload(&owner.kind, &owner.uid).unwrap_or(true);
    let is_orphan = !owner_exists && meta.deletion_timestamp.is_none();
    is_orphan.then(|| Violation {
        kind,
        name: meta.name.clone(),
        owner_kind: owner.kind.clone(),
        owner_name: owner.name.clone(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    use crate::history::{Change, ChangeType, History, Subject};
    use crate::invariants::fixtures::{deployment, findings, pod, set};

    #[test]
    fn orphaned_object_is_violation() {
        let removed =
            |object, revision| Change { revision, object, change_type: ChangeType::Removed, at: Duration::ZERO };
        let stored = |object, revision| Change { change_type: ChangeType::Stored, ..removed(object, revision) };
        let mut changes =
            vec![stored(deployment(1, "1", "0"), 1), stored(set("set", 1, 0), 2), stored(pod("a", "set"), 3)];
        let check =
            |changes: &[Change]| findings(checker, &History { changes: changes.to_vec(), ..History::default() }).len();
        // The owner references of these fixtures have no kind, so the owners are assumed to exist.
        assert_eq!(check(&changes), 0);
        changes.push(removed(deployment(1, "1", "0"), 4));
        let Subject::ReplicaSet(set) = set("set", 1, 0) else { unreachable!("it is a ReplicaSet") };
        let mut set = set.as_ref().clone();
        set.metadata.owner_references[0].kind = "Deployment".to_owned();
        changes.push(stored(Subject::ReplicaSet(set.into()), 5));
        assert_eq!(check(&changes), 1);
    }
}
