//! The result of one run of a sweep.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_lab::runner::Record;
use squall_referee::verdict::Outcome as Verdict;

use crate::cause::Cause;
use crate::secrets::Secrets;
use crate::services;
use crate::story::{Baseline, Trouble};

/// How many differences a sentence lists.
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
    /// The client has failed, but has left the old version intact, or has restored it by itself.
    RolledBack,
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
    /// The number of failed requests until the end of the second run, whatever the outcome is.
    pub failed_requests: usize,
    /// The Services that have no ready pod at the end, although they have one without faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub down: Vec<String>,
    /// The number of faults that found nothing to affect, or whose step never came.
    pub missed_faults: usize,
    /// The evidence for the outcome.
    pub detail: String,
    /// What a second run did to an update that had not finished.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub second_run: Option<SecondRun>,
}

/// The result of repeating the command, or of running the repair command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SecondRun {
    /// Whether it helped.
    pub result: Repair,
    /// How the cluster still differs from that of the run without faults.
    pub left: Vec<String>,
    /// Whether `left` refers to the cluster before the update instead, because the repair has come closer to that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub compared_with_old: bool,
    /// The objects that either run has deleted, although they existed before the update and survive it without faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub damage: Vec<String>,
    /// How the command failed, with its output.
    pub error: Option<String>,
    /// Why it has not helped, if that is a cause with a known remedy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Cause>,
}

/// Whether a second run helped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Repair {
    /// The objects are now those of the run without faults.
    Repaired,
    /// The repair command has restored the objects from before the update.
    RolledBack,
    /// The objects are the old or the new ones, but some have been destroyed on the way.
    RepairedWithDamage,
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
    /// The deploy of a newer version, which also follows a run that has finished.
    Next,
}

impl Outcome {
    /// Returns the verdict of `chaos run` that has the same weight.
    #[must_use]
    pub const fn verdict(self) -> Verdict {
        match self {
            Self::NoEffect | Self::Finished => Verdict::Pass,
            Self::LostRequests | Self::TwoLeaders | Self::RolledBack | Self::HalfDone => Verdict::Degraded,
            Self::Inconclusive => Verdict::Inconclusive,
            Self::Unmet | Self::Violation => Verdict::Fail,
        }
    }
}

impl Finding {
    /// Judges a run. Without a baseline, the run is not compared with any other.
    pub(crate) fn of(record: &Record, baseline: Option<&Baseline>, secrets: &Secrets) -> Self {
        let trouble = record.client.as_ref().zip(baseline).and_then(|(client, baseline)| {
            let serving = services::serving(record, record.duration);
            match &client.overlapped {
                Some(later) => baseline.trouble_of_overlap(
                    client,
                    later,
                    &services::serving(record, client.first.settled_at),
                    &serving,
                ),
                None => baseline.trouble(client, &record.writes, &serving),
            }
        });
        let (outcome, detail) = judge(record, trouble.as_ref());
        let down = trouble.as_ref().map(|trouble| trouble.down.clone()).unwrap_or_default();
        let second_run = trouble.filter(|trouble| trouble.outcome == outcome).and_then(|trouble| trouble.second_run);
        Self {
            outcome,
            failed_requests: record.arms.iter().map(|arm| arm.requests.failed).sum(),
            down,
            missed_faults: record.faults.iter().filter(|fault| !fault.receipt.took_effect).count(),
            detail: secrets.mask(&detail),
            second_run: second_run.map(|run| SecondRun {
                left: run.left.iter().map(|text| secrets.mask(text)).collect(),
                error: run.error.map(|text| secrets.mask(&text)),
                ..run
            }),
        }
    }

    /// Returns the known cause that has kept a second run from helping.
    #[must_use]
    pub fn cause(&self) -> Option<&Cause> {
        self.second_run.as_ref()?.cause.as_ref()
    }

    /// Returns the result of a cell that could not be run.
    #[must_use]
    pub const fn of_error(detail: String) -> Self {
        let outcome = Outcome::Inconclusive;
        Self { outcome, failed_requests: 0, down: Vec::new(), missed_faults: 0, detail, second_run: None }
    }

    /// Returns whether any user went without an answer.
    #[must_use]
    pub fn has_loss(&self) -> bool {
        self.outcome == Outcome::LostRequests || self.failed_requests > 0 || !self.down.is_empty()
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
        let Some(SecondRun { left, compared_with_old, damage, error, .. }) = &self.second_run else {
            return self.detail.clone();
        };
        let version = if *compared_with_old { ", compared with the old version" } else { "" };
        let lines = [
            Some(self.detail.clone()),
            (!damage.is_empty()).then(|| format!("Deleted, although the update keeps them: {}.", listed(damage))),
            (!left.is_empty()).then(|| format!("Left after a second run{version}: {}.", listed(left))),
            error.as_ref().map(|error| format!("The second run: {error}")),
        ];
        Vec::from_iter(lines.into_iter().flatten()).join("\n")
    }
}

/// Joins the first few items, and counts the others.
pub(crate) fn listed(items: &[String]) -> String {
    match items.len().saturating_sub(MAX_DIFFERENCES) {
        0 | 1 => items.join("; "),
        more => format!("{}; and {more} more", items[..MAX_DIFFERENCES].join("; ")),
    }
}

fn judge(record: &Record, trouble: Option<&Trouble>) -> (Outcome, String) {
    let of_client = trouble.map_or(Outcome::HalfDone, |trouble| trouble.outcome);
    let unfinished = trouble.map(|trouble| trouble.detail.clone());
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
    let has_failed = trouble.is_some_and(|trouble| trouble.has_failed);
    let in_order = [
        (Outcome::Violation, reason(Verdict::Fail).filter(|_| verdict.is_cluster_at_fault)),
        (of_client, unfinished.clone().filter(|_| is_killed && failed.is_none())),
        (Outcome::Unmet, reason(Verdict::Fail).filter(|_| !(has_settled || has_failed))),
        (Outcome::Inconclusive, failed.map(|fault| format!("{}: {}", fault.text, fault.receipt.text))),
        (Outcome::Inconclusive, reason(Verdict::Inconclusive).filter(|_| is_in_doubt)),
        (of_client, unfinished),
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
