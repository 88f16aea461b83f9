//! An elected leader writes nothing after another leader has been elected.
//!
//! Requests from a deposed leader may arrive at any time, so this holds only if the store rejects them (fencing).

use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::author::{Author, Election, Shown, election, same_lease};
use squall_api::coordination::v1::Lease;
use squall_api::meta::parse_resource_version;

use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World};

pub const RULE: Rule =
    Rule { name: "no leader writes after another has been elected", writer: "a controller", scope: Scope::EveryWrite };

/// A write by a deposed leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    /// The leader that wrote.
    writer: String,
    /// The Lease transition count of the writer's election.
    transitions: i32,
    /// The leader that had replaced the writer.
    successor: String,
    /// The Lease transition count of the successor's election.
    successor_transitions: i32,
    /// The revision of the successor's election.
    won_at: u64,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { writer, transitions, successor, successor_transitions, won_at } = self;
        write!(
            f,
            "{writer} wrote as the winner of election {transitions}, but {successor} had won election \
             {successor_transitions} at revision {won_at}"
        )
    }
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    // For an election before the start, the revision of the Lease's last renewal is used.
    let renewed = |lease: &Lease| parse_resource_version(&lease.metadata.resource_version).unwrap_or(u64::MAX);
    Elections(start.leases().map(|lease| (renewed(lease), election(lease))).collect())
}

/// The latest writes of deposed leaders.
#[derive(Default)]
pub struct Writes {
    /// The revision of the latest one.
    pub latest: u64,
    /// The same for each kind whose caches a leader reports.
    by_kind: Shown,
}

impl Writes {
    /// Records a write. Returns whether it is that of a deposed leader, or was planned without knowing of one.
    pub fn explain(&mut self, write: &Write<'_>) -> bool {
        let Shown { pods, replica_sets, deployments, replication_controllers, .. } = &mut self.by_kind;
        if write.change.revision == self.latest {
            match write.change.object {
                Subject::Pod(_) => *pods = self.latest,
                Subject::ReplicaSet(_) => *replica_sets = self.latest,
                Subject::Deployment(_) => *deployments = self.latest,
                Subject::ReplicationController(_) => *replication_controllers = self.latest,
                _ => {}
            }
            return true;
        }
        write.author.and_then(|author| author.shown).is_some_and(|seen| {
            seen.pods < *pods
                || seen.replica_sets < *replica_sets
                || seen.deployments < *deployments
                || seen.replication_controllers < *replication_controllers
        })
    }
}

/// The latest election of each Lease, with its revision. An election stays even if its Lease is deleted.
struct Elections(Vec<(u64, Election)>);

impl Checker<Violation> for Elections {
    fn check_author(&mut self, revision: u64, author: &Author) -> Option<Violation> {
        let writer = author.elected.as_ref()?;
        let latest = self.0.iter().find(|(won_at, election)| *won_at < revision && same_lease(election, writer));
        let (won_at, leader) = latest.filter(|(_, leader)| leader != writer)?;
        Some(Violation {
            writer: writer.holder.clone(),
            transitions: writer.transitions,
            successor: leader.holder.clone(),
            successor_transitions: leader.transitions,
            won_at: *won_at,
        })
    }

    fn check_write(&mut self, write: &Write<'_>) -> Vec<Violation> {
        if let (Subject::Lease(lease), false) = (&write.change.object, write.is_removal()) {
            let new = election(lease);
            self.0.retain(|(_, old)| !same_lease(old, &new));
            self.0.push((write.change.revision, new));
        }
        Vec::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    use crate::history::{Author, Change, ChangeType, History};
    use crate::invariants::fixtures::findings;

    #[test]
    fn write_by_deposed_leader_is_violation() {
        let lease = |holder: &str, transitions| {
            let mut lease = Lease::default();
            lease.metadata.name = "managers".to_owned();
            lease.metadata.uid = "managers".to_owned();
            lease.spec.holder_identity = Some(holder.to_owned());
            lease.spec.lease_transitions = Some(transitions);
            lease
        };
        let by = |holder: &str, transitions| Author {
            user: "system:kube-controller-manager".to_owned(),
            elected: Some(election(&lease(holder, transitions))),
            ..Author::default()
        };
        let elected = |revision, holder, transitions| Change {
            revision,
            object: Subject::Lease(lease(holder, transitions).into()),
            change_type: ChangeType::Stored,
            at: Duration::ZERO,
        };
        let mut history = History { changes: vec![elected(5, "b", 2)], ..History::default() };
        let mut known = lease("a", 1);
        known.metadata.resource_version = "2".to_owned();
        let known = Change { object: Subject::Lease(known.into()), ..elected(2, "a", 1) };
        history.start.apply(&known);
        history.authors.extend([(1, by("b", 0)), (3, by("a", 1)), (4, by("a", 1)), (6, by("b", 2))]);
        assert_eq!(findings(checker, &history), [], "every leader wrote in time");
        history.authors.insert(7, by("a", 1));
        let message = "a wrote as the winner of election 1, but b had won election 2 at revision 5";
        assert_eq!(findings(checker, &history), [(7, message.to_owned())]);
    }
}
