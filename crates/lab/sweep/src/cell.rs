//! Judges one run of a sweep.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_lab::runner::{NoteKind, Record, Write, Writer};
use squall_referee::verdict::Outcome as Verdict;

/// The worst thing that happened in a run, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    /// The update finished, but the fault had found nothing to affect, such as a client that had already exited.
    NoEffect,
    /// The update finished.
    Finished,
    /// The update finished, but requests failed or the Service had no ready pod.
    LostRequests,
    /// The update finished, but a deposed leader broke an invariant, as it can in Kubernetes.
    TwoLeaders,
    /// The client has ended, and nothing in the cluster will finish the update.
    HalfDone,
    /// The run proves nothing.
    Inconclusive,
    /// The workloads did not settle after the fault, or an expectation of the scenario did not hold.
    Unmet,
    /// The cluster broke an invariant.
    Violation,
}

/// The result of one run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// The worst thing that happened.
    pub outcome: Outcome,
    /// The number of failed requests, whatever the outcome is.
    pub failed_requests: usize,
    /// The number of faults that found nothing to affect, or whose step never came.
    pub missed_faults: usize,
    /// The evidence for the outcome.
    pub detail: String,
}

impl Outcome {
    /// Every outcome, from best to worst.
    pub const ALL: [Self; 8] = [
        Self::NoEffect,
        Self::Finished,
        Self::LostRequests,
        Self::TwoLeaders,
        Self::HalfDone,
        Self::Inconclusive,
        Self::Unmet,
        Self::Violation,
    ];

    /// Returns the symbol in a map, and its meaning.
    #[must_use]
    pub const fn legend(self) -> (char, &'static str) {
        match self {
            Self::NoEffect => ('-', "nothing to hit"),
            Self::Finished => ('.', "finished"),
            Self::LostRequests => ('x', "lost requests"),
            Self::TwoLeaders => ('2', "two leaders wrote"),
            Self::HalfDone => ('H', "left half done"),
            Self::Inconclusive => ('?', "inconclusive"),
            Self::Unmet => ('E', "missed an expectation"),
            Self::Violation => ('!', "broke an invariant"),
        }
    }

    /// Returns the verdict of `chaos run` that has the same weight.
    #[must_use]
    pub const fn verdict(self) -> Verdict {
        match self {
            Self::NoEffect | Self::Finished => Verdict::Pass,
            Self::LostRequests | Self::TwoLeaders | Self::HalfDone => Verdict::Degraded,
            Self::Inconclusive => Verdict::Inconclusive,
            Self::Unmet | Self::Violation => Verdict::Fail,
        }
    }
}

impl Finding {
    /// Judges a run. `usual_writes` are those of the run without faults.
    #[must_use]
    pub fn of(record: &Record, usual_writes: &[Write]) -> Self {
        let (outcome, detail) = judge(record, usual_writes);
        Self {
            outcome,
            failed_requests: record.arms.iter().map(|arm| arm.requests.failed).sum(),
            missed_faults: record.faults.iter().filter(|fault| !fault.receipt.took_effect).count(),
            detail,
        }
    }

    /// Returns the result of a cell that could not be run.
    #[must_use]
    pub fn of_error(error: &anyhow::Error) -> Self {
        Self { outcome: Outcome::Inconclusive, failed_requests: 0, missed_faults: 0, detail: format!("{error:#}") }
    }
}

fn judge(record: &Record, usual_writes: &[Write]) -> (Outcome, String) {
    let Record { verdict, arms, faults, .. } = record;
    let reason =
        |wanted| verdict.reasons.iter().find(|reason| reason.outcome == wanted).map(|reason| reason.text.clone());
    let missed = faults
        .iter()
        .find(|fault| !fault.receipt.took_effect)
        .filter(|_| faults.iter().all(|fault| !fault.receipt.took_effect));
    // If no fault took effect, each has a reason of its own.
    let doubts = verdict.reasons.iter().filter(|reason| reason.outcome == Verdict::Inconclusive).count();
    let is_in_doubt = doubts > missed.map_or(0, |_| faults.len());
    let failed = faults.iter().find(|fault| fault.receipt.failed);
    let has_settled = arms.iter().all(|arm| arm.expected.first().is_some_and(|settled| settled.instead.is_none()));
    let in_order = [
        (Outcome::Violation, reason(Verdict::Fail).filter(|_| verdict.is_cluster_at_fault)),
        (Outcome::Unmet, reason(Verdict::Fail).filter(|_| !has_settled)),
        (Outcome::Inconclusive, failed.map(|fault| format!("{}: {}", fault.text, fault.receipt.text))),
        (Outcome::Inconclusive, reason(Verdict::Inconclusive).filter(|_| is_in_doubt)),
        (Outcome::HalfDone, missing_write(record, usual_writes)),
        (Outcome::Unmet, reason(Verdict::Fail)),
        // Any other violation has made the verdict a failure or inconclusive.
        (Outcome::TwoLeaders, verdict.referee.iter().flat_map(|it| &it.violations).next().map(ToString::to_string)),
        (Outcome::LostRequests, reason(Verdict::Degraded)),
        (Outcome::NoEffect, missed.map(|fault| fault.receipt.text.clone())),
    ];
    in_order
        .into_iter()
        .find_map(|(outcome, detail)| Some((outcome, detail?)))
        .unwrap_or((Outcome::Finished, String::new()))
}

/// Describes the first write that a client has failed to make.
fn missing_write(record: &Record, usual_writes: &[Write]) -> Option<String> {
    record.notes.iter().find(|note| note.kind == NoteKind::CommandFailed)?;
    let is_of_client = |write: &&Write| write.writer == Writer::Client;
    let mut made: Vec<&Write> = record.writes.iter().filter(is_of_client).collect();
    let is_missing = |usual: &&Write| {
        made.iter()
            .position(|write| usual.position.matches(&write.position))
            .map(|index| made.swap_remove(index))
            .is_none()
    };
    let missing = usual_writes.iter().filter(is_of_client).find(is_missing)?;
    let left = record
        .verdict
        .unfinished
        .iter()
        .map(|rollout| format!("; {} is left with {}", rollout.workload, rollout.state));
    Some(left.fold(format!("the client ended before the write {}", missing.position), |text, more| text + &more))
}
