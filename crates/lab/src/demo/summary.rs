//! Summarizes a demo run: its statistics and every reason for a failure.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use squall_referee::evidence::{FaultRecord, LeaderRole, LeaderTerm, Requests};
use squall_referee::judge::{Extremes, Judgement, extremes};
use squall_referee::verdict::Outcome;

use super::phase::{CONTROLLER_LEADER_FAULT, Phase, RAFT_LEADER_FAULT};
use crate::report::updates::{Update, updates};
use crate::runner::Record;

/// A leader that was killed, and its successor.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Takeover {
    /// The cluster process that was killed, such as `apiserver-0`.
    pub killed: String,
    /// The group that the killed process was the leader of: `Raft` or `controllers`.
    pub led: &'static str,
    /// The Raft term or the Lease's transition count when the leader was killed.
    pub epoch: u64,
    /// The process that took over.
    pub successor: String,
    /// The successor's Raft term or Lease transition count.
    pub successor_epoch: u64,
    /// The time from the kill until the successor was first seen as the leader, in seconds.
    pub seconds: f64,
}

/// The result of the demo.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    /// The worst outcome of both runs.
    pub outcome: Outcome,
    /// Every reason why the demo failed. Empty if it passed.
    pub reasons: Vec<String>,
    /// The timing profile.
    pub timing: String,
    /// The time from the start of the first process until the cluster was ready, in seconds.
    pub ready_seconds: f64,
    /// The time from the image change until the rollout was complete, in seconds.
    pub rollout_seconds: f64,
    /// The time of the whole demo, in seconds.
    pub total_seconds: f64,
    /// The number of successful requests, by version.
    pub requests: BTreeMap<String, usize>,
    /// The number of failed requests.
    pub failed_requests: usize,
    /// The slowest response time, in milliseconds.
    pub slowest_request_ms: f64,
    /// The leaders that were killed.
    pub faults: Vec<Takeover>,
    /// The result of checking the invariants against the history of writes, or `None` if the history is incomplete.
    pub verdict: Option<Judgement>,
    /// The minimum and maximum pod counts during the rollout.
    pub extremes: Extremes,
    /// The revision and state hash that all apiservers agree on.
    pub agreed: (u64, String),
    /// The two updates whose client was cut off.
    pub updates: Vec<Update>,
}

impl Summary {
    /// Summarizes the run that kills the leaders, and the run that cuts off the client.
    #[must_use]
    pub fn from_records(record: &Record, client_cut_off: &Record) -> Self {
        let leaderships = [(RAFT_LEADER_FAULT, LeaderRole::Raft), (CONTROLLER_LEADER_FAULT, LeaderRole::Controllers)];
        let takeovers =
            leaderships.map(|(fault, leadership)| takeover(&record.faults, &record.terms, fault, leadership));
        let verdict = &record.verdict;
        let failed = verdict
            .reasons
            .iter()
            .chain(&client_cut_off.verdict.reasons)
            .filter(|reason| reason.outcome != Outcome::Pass);
        let missing_takeovers = takeovers.iter().filter_map(|takeover| takeover.as_ref().err().cloned());
        let (from, to) = rollout_period(record);
        let Requests { succeeded, failed: failed_requests, slowest_ms, .. } =
            record.arms.first().map(|arm| arm.requests.clone()).unwrap_or_default();
        let outcome = verdict.outcome.max(client_cut_off.verdict.outcome);
        let lacks_takeover = outcome < Outcome::Inconclusive && takeovers.iter().any(Result::is_err);
        Self {
            outcome: if lacks_takeover { Outcome::Fail } else { outcome },
            reasons: failed.map(|reason| reason.text.clone()).chain(missing_takeovers).collect(),
            timing: record.timing.clone(),
            ready_seconds: record.ready_seconds,
            rollout_seconds: to.saturating_sub(from).as_secs_f64(),
            total_seconds: record.seconds + client_cut_off.seconds,
            requests: succeeded,
            failed_requests,
            slowest_request_ms: slowest_ms,
            faults: takeovers.into_iter().filter_map(Result::ok).collect(),
            verdict: verdict.referee.clone(),
            extremes: extremes(&record.history, from),
            agreed: verdict.agreed.clone().unwrap_or_default(),
            updates: updates(client_cut_off),
        }
    }
}

/// Returns the start and end of the rollout to v2. The rollout starts with the step that sets the image, and ends with
/// the next step, which waits for it.
fn rollout_period(record: &Record) -> (Duration, Duration) {
    let Some(command) = record.notes.iter().find(|note| Phase::started_by(note) == Some(Phase::RollingOut)) else {
        return (Duration::ZERO, Duration::ZERO);
    };
    let mut steps = record.arms.iter().flat_map(|arm| &arm.steps).skip_while(|step| step.to < command.at);
    let from = steps.next().map_or(Duration::ZERO, |step| step.from);
    (from, steps.next().map_or(from, |step| step.to))
}

/// Returns the takeover after the fault `name`, or the reason why there was none. Each of the `terms` is a period
/// during which one process was the leader.
fn takeover(faults: &[FaultRecord], terms: &[LeaderTerm], name: &str, role: LeaderRole) -> Result<Takeover, String> {
    let fault = faults.iter().find(|fault| fault.name == name).ok_or_else(|| format!("{name} was not killed"))?;
    let killed = fault.victims.first().ok_or_else(|| format!("{name} was not killed: {}", fault.receipt.text))?;
    let with_leader = || terms.iter().filter(|term| term.role == role && !term.leader.is_empty());
    let before = with_leader().rfind(|term| term.from <= fault.from && term.leader == *killed);
    let epoch = before.map_or(0, |term| term.epoch);
    let successor = with_leader().find(|term| term.to > fault.from && term.leader != *killed && term.epoch > epoch);
    let successor = successor.ok_or_else(|| format!("no other member took over after {killed} was killed"))?;
    Ok(Takeover {
        killed: killed.clone(),
        led: role.as_str(),
        epoch,
        successor: successor.leader.clone(),
        successor_epoch: successor.epoch,
        seconds: successor.from.saturating_sub(fault.from).as_secs_f64(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_referee::evidence::{Harm, Receipt};

    fn term(leader: &str, epoch: u64, from: u64, to: u64) -> LeaderTerm {
        let [from, to] = [from, to].map(Duration::from_secs);
        LeaderTerm { role: LeaderRole::Raft, leader: leader.to_owned(), epoch, from, to }
    }

    fn fault(victims: &[&str]) -> FaultRecord {
        FaultRecord {
            arm: "default".to_owned(),
            name: "raft-leader".to_owned(),
            text: "kill raft-leader".to_owned(),
            victims: victims.iter().map(|victim| (*victim).to_owned()).collect(),
            from: Duration::from_secs(5),
            to: Duration::from_secs(9),
            receipt: Receipt { took_effect: true, failed: false, text: "ended by SIGKILL".to_owned() },
            harm: Harm::ControlPlane,
        }
    }

    #[test]
    fn takeover_finds_next_leader() {
        let terms = [term("a", 1, 0, 5), term("", 0, 5, 6), term("b", 2, 6, 12)];
        let found = takeover(&[fault(&["a"])], &terms, "raft-leader", LeaderRole::Raft).unwrap();
        assert_eq!((found.epoch, found.successor.as_str(), found.successor_epoch), (1, "b", 2));
        assert!((found.seconds - 1.0).abs() < 1e-9);
    }

    #[test]
    fn takeover_without_successor_is_error() {
        let takeover = |faults: &[FaultRecord], terms: &[LeaderTerm]| {
            takeover(faults, terms, "raft-leader", LeaderRole::Raft).unwrap_err()
        };
        assert!(takeover(&[fault(&["a"])], &[term("a", 1, 0, 12)]).contains("took over"));
        assert!(takeover(&[fault(&[])], &[term("a", 1, 0, 5), term("b", 2, 6, 12)]).contains("was not killed"));
        assert!(takeover(&[], &[]).contains("was not killed"));
    }
}
