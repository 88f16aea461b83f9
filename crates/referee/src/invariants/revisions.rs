//! A Deployment has one ReplicaSet for each version of its template, and its revision numbers increase.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::apps::v1::ReplicaSet;
use squall_api::revision::{revision, same_template};

use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World};

pub const RULE: Rule = Rule {
    name: "a Deployment has one ReplicaSet for each template, and its revisions increase",
    writer: "the deployment controller",
    scope: Scope::EveryWrite,
};

/// A duplicate ReplicaSet, or a ReplicaSet with an invalid revision number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Violation {
    /// A second ReplicaSet with the same template.
    #[serde(rename = "secondOfTemplate")]
    DuplicateTemplate { set: String, deployment: String, other: String },
    /// A revision number that is not higher than all earlier ones.
    #[serde(rename = "falls")]
    NotIncreasing { set: String, revision: i64, known: i64 },
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DuplicateTemplate { set, deployment, other } => {
                write!(f, "{set} was created, but {deployment} had {other} with the same template")
            }
            Self::NotIncreasing { set, revision, known } => {
                write!(f, "{set} became revision {revision}, but revision {known} existed before")
            }
        }
    }
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    // The highest revision that each Deployment has used so far, by UID.
    let mut highest: BTreeMap<String, i64> = BTreeMap::new();
    for set in start.replica_sets() {
        if let Some(owner) = start.owner_of(set) {
            let known = highest.entry(owner.metadata.uid.clone()).or_default();
            *known = revision(set).max(*known);
        }
    }
    move |step: &Write<'_>| {
        let mut violations = Vec::new();
        if step.is_removal() {
            highest.remove(&step.change.object.meta().uid);
        }
        let Subject::ReplicaSet(set) = &step.change.object else { return violations };
        let Some(owner) = step.world.owner_of(set) else { return violations };
        let uid = &owner.metadata.uid;
        if step.is_removal() {
            // As in Kubernetes, the next revision is one more than the highest existing one.
            highest.insert(uid.clone(), step.world.sets_of(uid).map(revision).max().unwrap_or(0));
            return violations;
        }
        let is_new = step.previous.is_none();
        let same = |other: &&ReplicaSet| {
            other.metadata.uid != set.metadata.uid
                && other.metadata.deletion_timestamp.is_none()
                && same_template(&other.spec.template, &set.spec.template)
        };
        if is_new && let Some(other) = step.world.sets_of(uid).find(same) {
            let set = set.metadata.name.clone();
            let deployment = owner.metadata.name.clone();
            violations.push(Violation::DuplicateTemplate { set, deployment, other: other.metadata.name.clone() });
        }
        let before = match step.previous {
            Some(Subject::ReplicaSet(previous)) => revision(previous),
            _ => 0,
        };
        let now = revision(set);
        let known = highest.entry(uid.clone()).or_default();
        if now != before && now != 0 && now <= *known {
            violations.push(Violation::NotIncreasing { set: set.metadata.name.clone(), revision: now, known: *known });
        }
        *known = now.max(*known);
        violations
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::Container;
    use squall_api::revision::REVISION;

    use crate::invariants::fixtures::{deployment, findings, history, set};

    fn found(subjects: Vec<Subject>) -> Vec<(u64, String)> {
        findings(checker, &history(subjects))
    }

    /// Returns a ReplicaSet of the Deployment with this image and revision.
    fn versioned(uid: &str, image: &str, revision: i64) -> Subject {
        let Subject::ReplicaSet(set) = set(uid, 1, 0) else { unreachable!("it is a ReplicaSet") };
        let mut set = set.as_ref().clone();
        let container = Container { image: image.to_owned(), ..Container::default() };
        set.spec.template.spec.containers.push(container);
        set.metadata.annotations.insert(REVISION.to_owned(), revision.to_string());
        Subject::ReplicaSet(set.into())
    }

    #[test]
    fn duplicate_template_and_decreasing_revision_are_violations() {
        let start = || vec![deployment(3, "1", "0"), versioned("one", "v1", 1)];
        let with = |more: Vec<Subject>| found(start().into_iter().chain(more).collect());
        assert_eq!(with(vec![versioned("two", "v2", 2)]), []);
        // Rolling back to an old version gives its ReplicaSet a new revision number.
        assert_eq!(with(vec![versioned("two", "v2", 2), versioned("one", "v1", 3)]), []);
        let twice = with(vec![versioned("two", "v1", 2)]);
        assert_eq!(twice, [(3, "two was created, but kubia had one with the same template".to_owned())]);
        let falls = with(vec![versioned("two", "v2", 5), versioned("one", "v1", 4)]);
        assert_eq!(falls, [(4, "one became revision 4, but revision 5 existed before".to_owned())]);
    }
}
