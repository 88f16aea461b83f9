//! One fault in the ledger, and how it follows what the cluster shows. Nothing here does I/O.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use squall_cluster::{MemberName, ProcessId, ProcessState};
use squall_referee::evidence::{FaultRecord, Harm, Receipt};

use super::parts::{Part, base_name};
use super::state::State;
use crate::faults::Target;

/// A fault that was armed or injected.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Entry {
    /// The number of the fault, which no other fault of the cluster ever has.
    pub id: u64,
    /// The name to heal the fault by. It is free again once the fault has ended.
    pub name: String,
    /// The name under which the members know the fault.
    pub key: String,
    /// The description, such as `kill raft-leader`.
    pub text: String,
    /// The target of a signal, as the user named it.
    pub target: Option<Target>,
    /// What keeps the fault in force.
    pub mechanism: Mechanism,
    /// What the fault does to its victims.
    pub nature: Nature,
    /// When an armed fault starts.
    pub trigger: Option<String>,
    /// The process that waits for the trigger, follows the pods or heals the fault in time.
    pub supervisor: Option<ProcessId>,
    /// All victims that the fault has had.
    pub victims: Vec<String>,
    /// The members that still carry the fault.
    pub members: Vec<MemberName>,
    /// The ends of each link that the fault is on. An empty end is any peer.
    pub links: Vec<[String; 2]>,
    /// How the fault affects requests to Services.
    pub harm: Harm,
    /// Whether the fault holds up the cluster's clients.
    pub affects_clients: bool,
    /// How far the fault has come.
    #[serde(flatten)]
    pub state: State,
    /// The fault's effect, once it has been healed.
    pub receipt: Option<Receipt>,
}

/// What keeps a fault in force.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Mechanism {
    /// Its members are stopped or frozen.
    Signal,
    /// Its members apply it until they exit, or the cluster applies it to its links.
    #[default]
    Members,
    /// As [`Self::Members`], but the fault may make a member exit.
    FatalToMembers,
    /// The nodes apply it to the pods that its supervisor chooses.
    Pods,
    /// As [`Self::Pods`], and images are replaced. That outlasts the cluster's processes.
    Images,
    /// Its supervisor intercepts requests.
    Requests,
}

/// What a fault does to its victims.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Nature {
    /// It stops, cuts off or otherwise breaks them until it is healed.
    #[default]
    Outage,
    /// It freezes them.
    Freeze,
    /// It only delays their traffic.
    Delay,
    /// It strikes once, and they recover by themselves.
    Instant,
}

/// What is known about a cluster at one time.
pub struct Observed<'a> {
    /// The entries that have not ended, oldest first.
    pub open: &'a [Entry],
    /// What the members show.
    pub parts: &'a [Part],
    /// All members.
    pub members: &'a [MemberName],
}

impl Entry {
    /// Returns whether the fault is waiting for its trigger.
    #[must_use]
    pub const fn is_armed(&self) -> bool {
        matches!(self.state, State::Armed)
    }

    /// Returns whether the fault aims at pods.
    #[must_use]
    pub const fn is_on_pods(&self) -> bool {
        matches!(self.mechanism, Mechanism::Pods | Mechanism::Images)
    }

    /// Returns whether the fault explains why its members are stopped or frozen.
    pub(super) const fn stops_or_freezes(&self) -> bool {
        matches!(self.mechanism, Mechanism::Signal | Mechanism::FatalToMembers)
    }

    /// Returns whether the fault causes a part. Several faults can keep the same member stopped or frozen.
    pub(super) fn causes(&self, part: &Part) -> bool {
        let is_carried = self.members.contains(&part.member);
        match part.state {
            _ if self.is_armed() => false,
            Some(ProcessState::Stopped) => is_carried && self.stops_or_freezes(),
            Some(ProcessState::Paused) => is_carried && self.mechanism == Mechanism::Signal,
            Some(ProcessState::Running) => false,
            None => self.key == part.name || (!part.is_on_pods && self.key == base_name(&part.name)),
        }
    }

    /// Returns the fault as evidence, timed from `start_ms`, unless it never started. An active one ends at [`Duration::MAX`].
    #[must_use]
    pub fn record(&self, start_ms: i64) -> Option<FaultRecord> {
        let relative = |at: i64| Duration::from_millis(at.saturating_sub(start_ms).try_into().unwrap_or(0));
        let text = if self.state.end().is_some() { self.victims.join(", ") } else { "not healed".to_owned() };
        Some(FaultRecord {
            arm: String::new(),
            name: self.name.clone(),
            text: self.text.clone(),
            victims: self.victims.clone(),
            from: relative(self.state.start()?),
            to: self.state.end().map_or(Duration::MAX, relative),
            receipt: self.receipt.clone().unwrap_or(Receipt { took_effect: true, failed: false, text }),
            harm: self.harm.clone(),
        })
    }
}

impl Observed<'_> {
    /// Returns whether a fault causes a part.
    pub fn is_explained(&self, part: &Part) -> bool {
        self.open.iter().any(|entry| entry.causes(part))
    }

    /// Returns the parts that a fault causes.
    pub fn parts_of(&self, entry: &Entry) -> impl Iterator<Item = &Part> {
        self.parts.iter().filter(move |part| entry.causes(part))
    }

    /// Returns whether a member is alive, but cannot report its faults.
    pub fn is_silent(&self, member: MemberName) -> bool {
        let is_alive = |part: &Part| part.state.is_some_and(|state| state != ProcessState::Stopped);
        self.parts.iter().any(|part| part.member == member && is_alive(part))
    }

    /// Returns whether the cluster was stopped: no member is alive, and faults do not explain that.
    pub fn is_stopped(&self) -> bool {
        let stopped = || self.parts.iter().filter(|part| part.state == Some(ProcessState::Stopped));
        self.members.iter().all(|member| stopped().any(|part| part.member == *member))
            && stopped().any(|part| !self.is_explained(part))
    }

    /// Returns the members that still carry a fault, or `None` if the fault is over.
    pub fn remaining(&self, entry: &Entry, is_supervised: bool) -> Option<Vec<MemberName>> {
        if self.is_stopped() {
            // A link fault is in a file, which stays if the command that stopped the cluster was killed.
            let is_stored =
                entry.mechanism == Mechanism::Images || self.parts_of(entry).any(|part| part.state.is_none());
            return (is_stored && !entry.is_armed()).then(Vec::new);
        }
        if is_supervised && matches!(entry.state, State::Starting { .. }) {
            return Some(entry.members.clone());
        }
        let may_carry = |member: &MemberName| {
            self.parts_of(entry).any(|part| part.member == *member)
                || (entry.mechanism != Mechanism::Signal && self.is_silent(*member))
        };
        let members: Vec<MemberName> = entry.members.iter().copied().filter(may_carry).collect();
        let is_seen = !members.is_empty() || self.parts_of(entry).next().is_some();
        let is_in_force = match entry.mechanism {
            _ if entry.is_armed() => is_supervised,
            Mechanism::Signal | Mechanism::Members | Mechanism::FatalToMembers => is_seen,
            Mechanism::Pods | Mechanism::Requests => is_seen || is_supervised,
            Mechanism::Images => true,
        };
        is_in_force.then_some(members)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the members that the first of these entries keeps. Each part is `MEMBER=STATE` or `MEMBER=KEY`.
    fn remaining(entries: &[(Mechanism, &str)], parts: &str) -> Option<String> {
        let members = |names: &str| Vec::from_iter(names.split_whitespace().map(|name| name.parse().unwrap()));
        let open = Vec::from_iter(entries.iter().zip(1..).map(|((mechanism, names), id)| Entry {
            id,
            key: format!("f{id}"),
            mechanism: *mechanism,
            members: members(names),
            state: State::Active { from: 0, until: None },
            ..Entry::default()
        }));
        let parts = Vec::from_iter(parts.split_whitespace().map(|part| {
            let (member, what) = part.split_once('=').unwrap();
            let part = |state| Part::of_process(member.parse().unwrap(), state, "");
            match what {
                "stopped" => part(ProcessState::Stopped),
                "frozen" => part(ProcessState::Paused),
                key => Part { name: key.to_owned(), state: None, ..part(ProcessState::Running) },
            }
        }));
        let observed = Observed { open: &open, parts: &parts, members: &members("apiserver-0 kubelet-0") };
        let left = observed.remaining(&open[0], false)?;
        Some(Vec::from_iter(left.iter().map(MemberName::to_string)).join(" "))
    }

    #[test]
    fn fault_lasts_as_long_as_the_cluster_shows_it() {
        use Mechanism::{FatalToMembers, Images, Members, Requests, Signal};
        let (one, both) = ("apiserver-0", "apiserver-0 kubelet-0");
        let all_stopped = "apiserver-0=stopped kubelet-0=stopped";
        for (case, entries, parts, expected) in [
            ("one victim was restarted", &[(Signal, both)][..], "apiserver-0=stopped", Some(one)),
            ("all victims were restarted", &[(Signal, both)], "", None),
            ("its member was frozen again", &[(Signal, one), (Signal, both)], "apiserver-0=frozen", Some(one)),
            ("everything was killed", &[(Signal, both)], all_stopped, Some(both)),
            ("the cluster was stopped", &[(Signal, one)], all_stopped, None),
            ("images outlast the cluster", &[(Images, "")], all_stopped, Some("")),
            ("stopping was interrupted", &[(Members, "")], &format!("{all_stopped} links-0=f1/0"), Some("")),
            ("a member reports it", &[(Members, one)], "apiserver-0=f1", Some(one)),
            ("a link has it", &[(Members, "")], "links-0=f1/3", Some("")),
            ("a link has another fault", &[(Members, "")], "links-0=f2/0", None),
            ("its member is frozen", &[(Members, one)], "apiserver-0=frozen", Some(one)),
            ("its member has exited", &[(Members, one)], "apiserver-0=stopped", None),
            ("it made its member exit", &[(FatalToMembers, one)], "apiserver-0=stopped", Some(one)),
            ("its member was killed", &[(FatalToMembers, one), (Signal, one)], "apiserver-0=stopped", Some(one)),
            ("its command was killed", &[(Requests, "")], "", None),
        ] {
            assert_eq!(remaining(entries, parts).as_deref(), expected, "{case}");
        }
    }
}
