//! A Job never loses a success: it releases a pod only after its status has recorded the pod, and its count never
//! decreases.

use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::batch::v1::Job;
use squall_api::core::v1::Pod;
use squall_api::meta;

use super::tally::{Tally, index};
use super::{Finding, Rule, Scope};
use crate::history::{Fate, History, Subject, Transition};

/// The finalizer that keeps a pod until its Job has counted it.
const TRACKING: &str = "batch.kubernetes.io/job-tracking";

pub const RULE: Rule =
    Rule { name: "a Job loses no success of its pods", writer: "the Job controller", scope: Scope::EveryWrite };

/// A success that was lost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Violation {
    /// A pod's finalizer was removed before the pod was counted.
    Uncounted { job: String, pod: String },
    /// The status counts fewer successes than before.
    Fewer { job: String, before: usize, now: usize },
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Uncounted { job, pod } => write!(f, "{pod} had succeeded, but was released before {job} counted it"),
            Self::Fewer { job, before, now } => write!(f, "{job} counts {now} successes, but previously counted {before}"),
        }
    }
}

pub fn check(history: &History) -> Vec<Finding<Violation>> {
    let mut findings = Vec::new();
    history.walk(|step| {
        let revision = step.change.revision;
        let is_controller = history.authors.get(&revision).is_none_or(|author| author.elected.is_some());
        let found = match (&step.change.subject, &step.previous) {
            (Subject::Job(job), Some(Subject::Job(before))) if step.change.fate == Fate::Stored => fewer(before, job),
            (Subject::Pod(pod), Some(Subject::Pod(before))) if is_controller => uncounted(&step, before, pod),
            _ => None,
        };
        findings.extend(found.map(|violation| Finding { revision, violation }));
    });
    findings
}

fn fewer(old: &Job, new: &Job) -> Option<Violation> {
    // Lowering `completions` drops the indexes above the new limit.
    let is_same = old.spec.completions == new.spec.completions;
    let (before, now) = (Tally::of(old).count(), Tally::of(new).count());
    (is_same && now < before).then(|| Violation::Fewer { job: new.metadata.name.clone(), before, now })
}

fn uncounted(step: &Transition<'_>, before: &Pod, pod: &Pod) -> Option<Violation> {
    let is_held = |pod: &Pod| pod.metadata.finalizers.iter().any(|finalizer| finalizer == TRACKING);
    let is_let_go = is_held(before) && (step.change.fate == Fate::Removed || !is_held(pod));
    if !is_let_go || before.status.phase != "Succeeded" {
        return None;
    }
    let job = step.world.job(&meta::controller_of(&before.metadata)?.uid)?;
    if Tally::of(job).knows(before) || counts_otherwise(job, before) {
        return None;
    }
    Some(Violation::Uncounted { job: job.metadata.name.clone(), pod: before.metadata.name.clone() })
}

/// Returns whether a succeeded pod may be released uncounted: the Job has finished or is being deleted, the pod was
/// terminated early or counted as failed, or its index is out of range.
fn counts_otherwise(job: &Job, pod: &Pod) -> bool {
    let is = |kind: &str| job.status.conditions.iter().any(|one| one.r#type == kind && one.status == "True");
    let as_failed = job.status.uncounted_terminated_pods.as_ref();
    let is_beyond = index(pod).zip(job.spec.completions).is_some_and(|(index, wanted)| index >= i64::from(wanted));
    job.metadata.deletion_timestamp.is_some()
        || is("Complete")
        || is("Failed")
        || pod.metadata.deletion_timestamp.is_some() && (is("FailureTarget") || is("SuccessCriteriaMet"))
        || as_failed.is_some_and(|pods| pods.failed.contains(&pod.metadata.uid))
        || is_beyond
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::fixtures::{history, job, told, worker};

    /// Returns a succeeded pod, with or without the tracking finalizer.
    fn ended(index: Option<i64>, is_held: bool) -> Subject {
        worker("a", index, |pod| {
            "Succeeded".clone_into(&mut pod.status.phase);
            pod.metadata.finalizers.extend(is_held.then(|| TRACKING.to_owned()));
        })
    }

    fn counts(uncounted: &str, indexes: &str, number: i32) -> Subject {
        job(|job| {
            job.status.succeeded = number;
            indexes.clone_into(&mut job.status.completed_indexes);
            let uids = uncounted.split_whitespace().map(str::to_owned).collect();
            job.status.uncounted_terminated_pods.get_or_insert_default().succeeded = uids;
        })
    }

    #[test]
    fn a_pod_that_is_let_go_before_it_is_counted_is_found() {
        let found = |subjects| told(check(&history(subjects)));
        let told = "a had succeeded, but was released before sums counted it";
        let start = || vec![counts("", "", 0), ended(None, true)];
        let with = |more: Vec<Subject>| found(start().into_iter().chain(more).collect());
        assert_eq!(with(vec![ended(None, false)]), [(3, told.to_owned())]);
        assert_eq!(with(vec![counts("a", "", 0), ended(None, false), counts("", "", 1)]), []);
        let indexed = |indexes| found(vec![counts("", indexes, 1), ended(Some(1), true), ended(Some(1), false)]);
        assert_eq!((indexed("0").len(), indexed("0-1").len()), (1, 0));
    }

    #[test]
    fn a_status_that_counts_backwards_is_found() {
        let found = told(check(&history(vec![counts("a", "", 2), counts("", "", 3), counts("", "", 2)])));
        assert_eq!(found, [(3, "sums counts 2 successes, but previously counted 3".to_owned())]);
    }
}
