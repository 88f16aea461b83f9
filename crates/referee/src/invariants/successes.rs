//! A Job never loses a success. Its controller removes a pod's tracking finalizer ("releases" the pod) only after the
//! Job's status has recorded the pod. The count of successes never decreases.

use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::batch::v1::Job;
use squall_api::core::v1::Pod;
use squall_api::meta;

use super::tally::{Tally, index};
use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World};

/// The finalizer that keeps a pod until its Job has counted it.
const TRACKING_FINALIZER: &str = "batch.kubernetes.io/job-tracking";

pub const RULE: Rule =
    Rule { name: "a Job loses no success of its pods", writer: "the Job controller", scope: Scope::EveryWrite };

/// A success that was lost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Violation {
    /// A pod's finalizer was removed before the pod was counted.
    Uncounted { job: String, pod: String },
    /// The status counts fewer successes than before.
    #[serde(rename = "fewer")]
    Decreased { job: String, before: usize, now: usize },
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Uncounted { job, pod } => write!(f, "{pod} had succeeded, but was released before {job} counted it"),
            Self::Decreased { job, before, now } => {
                write!(f, "{job} counts {now} successes, but previously counted {before}")
            }
        }
    }
}

pub fn checker(_: &World) -> impl Checker<Violation> + use<> {
    |step: &Write<'_>| match (&step.change.object, step.previous) {
        (Subject::Job(job), Some(Subject::Job(before))) if !step.is_removal() => check_decrease(before, job),
        (Subject::Pod(pod), Some(Subject::Pod(before)))
            if step.author.is_none_or(|author| author.elected.is_some()) =>
        {
            check_release(step, before, pod)
        }
        _ => None,
    }
}

fn check_decrease(old: &Job, new: &Job) -> Option<Violation> {
    // Lowering `completions` drops the indexes above the new limit, so the count may then decrease.
    let is_same = old.spec.completions == new.spec.completions;
    let before = Tally::of(old).count();
    let now = Tally::of(new).count();
    (is_same && now < before).then(|| Violation::Decreased { job: new.metadata.name.clone(), before, now })
}

fn check_release(step: &Write<'_>, before: &Pod, pod: &Pod) -> Option<Violation> {
    let has_finalizer = |pod: &Pod| pod.metadata.finalizers.iter().any(|finalizer| finalizer == TRACKING_FINALIZER);
    let is_released = has_finalizer(before) && (step.is_removal() || !has_finalizer(pod));
    if !is_released || before.status.phase != "Succeeded" {
        return None;
    }
    let job = step.world.job(&meta::controller_of(&before.metadata)?.uid)?;
    if Tally::of(job).has_pod(before) || is_exempt(job, before) {
        return None;
    }
    Some(Violation::Uncounted { job: job.metadata.name.clone(), pod: before.metadata.name.clone() })
}

/// Returns whether a succeeded pod may be released without being counted. That is allowed in any of these cases:
///
/// - The Job has finished or is being deleted.
/// - The pod was deleted because the Job's outcome was already decided.
/// - The pod was counted as failed.
/// - The pod's index is out of range.
fn is_exempt(job: &Job, pod: &Pod) -> bool {
    let has_condition = |kind: &str| job.status.conditions.iter().any(|one| one.r#type == kind && one.status == "True");
    let as_failed = job.status.uncounted_terminated_pods.as_ref();
    let is_beyond =
        index(pod).zip(job.spec.completions).is_some_and(|(index, completions)| index >= i64::from(completions));
    job.metadata.deletion_timestamp.is_some()
        || has_condition("Complete")
        || has_condition("Failed")
        || pod.metadata.deletion_timestamp.is_some()
            && (has_condition("FailureTarget") || has_condition("SuccessCriteriaMet"))
        || as_failed.is_some_and(|pods| pods.failed.contains(&pod.metadata.uid))
        || is_beyond
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::fixtures::{findings, history, job, job_pod};

    /// Returns a succeeded pod, with or without the tracking finalizer.
    fn succeeded_pod(index: Option<i64>, has_finalizer: bool) -> Subject {
        job_pod("a", index, |pod| {
            "Succeeded".clone_into(&mut pod.status.phase);
            pod.metadata.finalizers.extend(has_finalizer.then(|| TRACKING_FINALIZER.to_owned()));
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
    fn releasing_uncounted_pod_is_violation() {
        let found = |subjects| findings(checker, &history(subjects));
        let expected = "a had succeeded, but was released before sums counted it";
        let start = || vec![counts("", "", 0), succeeded_pod(None, true)];
        let with = |more: Vec<Subject>| found(start().into_iter().chain(more).collect());
        assert_eq!(with(vec![succeeded_pod(None, false)]), [(3, expected.to_owned())]);
        assert_eq!(with(vec![counts("a", "", 0), succeeded_pod(None, false), counts("", "", 1)]), []);
        let indexed =
            |indexes| found(vec![counts("", indexes, 1), succeeded_pod(Some(1), true), succeeded_pod(Some(1), false)]);
        assert_eq!((indexed("0").len(), indexed("0-1").len()), (1, 0));
    }

    #[test]
    fn decreasing_success_count_is_violation() {
        let found = findings(checker, &history(vec![counts("a", "", 2), counts("", "", 3), counts("", "", 2)]));
        assert_eq!(found, [(3, "sums counts 2 successes, but previously counted 3".to_owned())]);
    }
}
