//! Judges one run of a sweep.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_lab::runner::{ClientRecord, Record, Write, Writer};
use squall_referee::verdict::Outcome as Verdict;

use crate::goal::Goal;
use crate::secrets::Secrets;

/// How many differences a result lists.
const MAX_DIFFERENCES: usize = 5;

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
    /// What a second run did to an update that was left half done.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub second_run: Option<SecondRun>,
}

/// The result of repeating the command, or of running the repair command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SecondRun {
    /// Whether it helped.
    pub result: Repair,
    /// How the objects still differ from those of the run without faults.
    pub left: Vec<String>,
    /// How the command failed, with its output.
    pub error: Option<String>,
}

/// Whether a second run helped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Repair {
    /// The objects are now those of the run without faults.
    Repaired,
    /// The repair command has restored the objects from before the update.
    RolledBack,
    /// The command failed, or the objects are neither.
    NeedsPerson,
}

/// What follows an interrupted run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Afterwards {
    /// Nothing.
    Nothing,
    /// The same command.
    Repeat,
    /// The user's repair command.
    Repair,
}

/// What an update does without faults.
pub struct Baseline {
    /// The writes.
    pub writes: Vec<Write>,
    /// The objects at the end.
    pub goal: Goal,
    /// What follows a run that does not reach them.
    pub afterwards: Afterwards,
}

impl Outcome {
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
    /// Judges a run. Without a baseline, the run is not compared with any other.
    #[must_use]
    pub fn of(record: &Record, baseline: Option<&Baseline>, secrets: &Secrets) -> Self {
        let compared = record.client.as_ref().zip(baseline);
        let unfinished = compared.and_then(|(client, baseline)| baseline.unfinished(client, &record.writes));
        let (outcome, detail) = judge(record, unfinished);
        let second_run = compared.filter(|_| outcome == Outcome::HalfDone);
        let second_run = second_run.and_then(|(client, baseline)| baseline.second_run(client)).map(|run| SecondRun {
            left: run.left.iter().map(|text| secrets.mask(text)).collect(),
            error: run.error.map(|text| secrets.mask(&text)),
            ..run
        });
        Self {
            outcome,
            failed_requests: record.arms.iter().map(|arm| arm.requests.failed).sum(),
            missed_faults: record.faults.iter().filter(|fault| !fault.receipt.took_effect).count(),
            detail: secrets.mask(&detail),
            second_run,
        }
    }

    /// Returns the result of a cell that could not be run.
    #[must_use]
    pub const fn of_error(detail: String) -> Self {
        Self { outcome: Outcome::Inconclusive, failed_requests: 0, missed_faults: 0, detail, second_run: None }
    }

    /// Returns the result of a fault that would find no client, given this result without faults.
    #[must_use]
    pub fn after_client(&self) -> Self {
        let same = Self { missed_faults: 1, ..self.clone() };
        match self.outcome {
            Outcome::Finished => {
                Self { outcome: Outcome::NoEffect, detail: "the client has exited".to_owned(), ..same }
            }
            _ => same,
        }
    }

    /// Returns the evidence, and what a second run has left.
    #[must_use]
    pub fn explanation(&self) -> String {
        let Some(SecondRun { left, error, .. }) =
            self.second_run.as_ref().filter(|it| it.result == Repair::NeedsPerson)
        else {
            return self.detail.clone();
        };
        let left = match left.join("; ") {
            text if text.is_empty() => None,
            text if self.detail.ends_with(&text) => Some("A second run leaves the same.".to_owned()),
            text => Some(format!("Left after a second run: {text}.")),
        };
        let error = error.as_ref().map(|error| format!("The second run: {error}"));
        Vec::from_iter([self.detail.clone()].into_iter().chain(left).chain(error)).join("\n")
    }
}

impl Baseline {
    /// Says why the update in a run has not finished.
    fn unfinished(&self, client: &ClientRecord, writes: &[Write]) -> Option<String> {
        let differences = shortened(self.goal.differences(&client.before, &client.first.objects));
        let end = match (&client.first.failure, self.missing_write(writes)) {
            (Some(_), Some(write)) => format!("the client ended before the write {}", write.position),
            _ if differences.is_empty() => return None,
            (Some(failure), None) => failure.text.clone(),
            (None, _) => "the client reported success".to_owned(),
        };
        Some([end].into_iter().chain(differences).collect::<Vec<_>>().join("; "))
    }

    /// Returns the first usual write of the client that is not among `writes`.
    fn missing_write(&self, writes: &[Write]) -> Option<&Write> {
        let is_of_client = |write: &&Write| write.writer == Writer::Client;
        let mut made: Vec<&Write> = writes.iter().filter(is_of_client).collect();
        self.writes.iter().filter(is_of_client).find(|usual| {
            let index = made.iter().position(|write| usual.position.matches(&write.position));
            index.map(|index| made.remove(index)).is_none()
        })
    }

    fn second_run(&self, client: &ClientRecord) -> Option<SecondRun> {
        let (objects, error) = match (&client.second, self.afterwards) {
            (_, Afterwards::Nothing) => return None,
            (Some(second), _) => (&second.objects, second.failure.as_ref().map(ToString::to_string)),
            (None, _) => (&client.first.objects, Some("none, because the first made all its writes".to_owned())),
        };
        let left = shortened(self.goal.differences(&client.before, objects));
        let result = match error {
            None if left.is_empty() => Repair::Repaired,
            None if self.afterwards == Afterwards::Repair && self.goal.is_undone(&client.before, objects) => {
                Repair::RolledBack
            }
            None | Some(_) => Repair::NeedsPerson,
        };
        Some(SecondRun { result, left, error })
    }
}

fn shortened(mut differences: Vec<String>) -> Vec<String> {
    let more = differences.len().saturating_sub(MAX_DIFFERENCES);
    differences.truncate(MAX_DIFFERENCES);
    differences.extend((more > 0).then(|| format!("and {more} more")));
    differences
}

fn judge(record: &Record, unfinished: Option<String>) -> (Outcome, String) {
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
    // What a killed client has left is certain, even if it never settles or the machine was busy.
    let is_killed = record.client.iter().flat_map(|client| &client.first.failure).any(|it| it.is_interrupted);
    let has_failed = record.client.as_ref().is_some_and(|client| client.first.failure.is_some());
    let in_order = [
        (Outcome::Violation, reason(Verdict::Fail).filter(|_| verdict.is_cluster_at_fault)),
        (Outcome::HalfDone, unfinished.clone().filter(|_| is_killed && failed.is_none())),
        (Outcome::Unmet, reason(Verdict::Fail).filter(|_| !(has_settled || has_failed && unfinished.is_some()))),
        (Outcome::Inconclusive, failed.map(|fault| format!("{}: {}", fault.text, fault.receipt.text))),
        (Outcome::Inconclusive, reason(Verdict::Inconclusive).filter(|_| is_in_doubt)),
        (Outcome::HalfDone, unfinished),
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
