//! A Job counts each success once, and never reruns an index that has succeeded.
//!
//! If a controller crashes between a pod's completion and the Job's status update, its successor must work out from the
//! pod and the status what was already counted.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::batch::v1::Job;
use squall_api::core::v1::Pod;
use squall_api::meta;

use super::tally::{Tally, index};
use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World};

pub const RULE: Rule = Rule {
    name: "a Job counts each success once, and runs no index again after it",
    writer: "the Job controller",
    scope: Scope::EveryWrite,
};

/// A success that was counted twice, or an index that was rerun.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Violation {
    /// The status counts more successes than there were.
    #[serde(rename = "twice")]
    Overcounted {
        job: String,
        counted: usize,
        #[serde(rename = "were")]
        actual: usize,
    },
    /// A pod was created for an index that had succeeded.
    #[serde(rename = "again")]
    Rerun { job: String, pod: String, index: i64 },
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Overcounted { job, counted, actual } => {
                write!(f, "{job} counts {counted} successes, but only {actual} occurred")
            }
            Self::Rerun { job, pod, index } => write!(f, "{pod} was created, but index {index} of {job} had succeeded"),
        }
    }
}

/// The known successes of a Job.
#[derive(Default)]
struct Successes {
    /// The number of successes in the Job's status at the start of the history.
    initial: usize,
    /// The pods that have succeeded since then. Pods with the same index count once.
    pods: BTreeSet<String>,
    /// The successes that the Job's status has counted.
    tally: Tally,
}

impl Successes {
    fn record(&mut self, pod: &Pod) {
        if pod.status.phase == "Succeeded" {
            self.pods.insert(index(pod).map_or_else(|| pod.metadata.uid.clone(), |index| format!("index {index}")));
        }
    }
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    let mut jobs: BTreeMap<String, Successes> = BTreeMap::new();
    for job in start.jobs() {
        let tally = Tally::of(job);
        let mut known = Successes { initial: tally.count(), tally, pods: BTreeSet::new() };
        start.pods_of(&job.metadata.uid).for_each(|pod| known.record(pod));
        jobs.insert(job.metadata.uid.clone(), known);
    }
    move |step: &Write<'_>| match &step.change.object {
        object if step.is_removal() => jobs.remove(&object.meta().uid).and(None),
        Subject::Job(job) => check_count(job, jobs.entry(job.metadata.uid.clone()).or_default()),
        Subject::Pod(pod) => {
            let owner = meta::controller_of(&pod.metadata)?;
            let known = jobs.get_mut(&owner.uid)?;
            known.record(pod);
            let rerun = index(pod).filter(|index| step.previous.is_none() && known.tally.has_index(*index));
            rerun.map(|index| Violation::Rerun { job: owner.name.clone(), pod: pod.metadata.name.clone(), index })
        }
        _ => None,
    }
}

fn check_count(job: &Job, known: &mut Successes) -> Option<Violation> {
    let before = std::mem::replace(&mut known.tally, Tally::of(job)).count();
    let counted = known.tally.count();
    let actual = known.initial + known.pods.len();
    (counted > actual && counted > before).then(|| Violation::Overcounted {
        job: job.metadata.name.clone(),
        counted,
        actual,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::fixtures::{findings, history, job, job_pod};

    fn succeeded(pod: &mut Pod) {
        "Succeeded".clone_into(&mut pod.status.phase);
    }

    fn found(subjects: Vec<Subject>) -> Vec<(u64, String)> {
        findings(checker, &history(subjects))
    }

    #[test]
    fn success_counted_twice_is_violation() {
        let counts = |uncounted: &[&str], number: i32| {
            job(|job| {
                job.status.succeeded = number;
                let uids = uncounted.iter().map(|uid| (*uid).to_owned()).collect();
                job.status.uncounted_terminated_pods.get_or_insert_default().succeeded = uids;
            })
        };
        let start = || vec![job(|_| {}), job_pod("a", None, |_| {}), job_pod("a", None, succeeded)];
        let with = |more: Vec<Subject>| found(start().into_iter().chain(more).collect());
        assert_eq!(with(vec![counts(&["a"], 0), counts(&[], 1)]), []);
        let twice = with(vec![counts(&["a"], 0), counts(&["a"], 1), counts(&[], 2)]);
        assert_eq!(twice, [(5, "sums counts 2 successes, but only 1 occurred".to_owned())]);
    }

    #[test]
    fn rerunning_succeeded_index_is_violation() {
        let indexes = |text: &str| job(|job| text.clone_into(&mut job.status.completed_indexes));
        let start =
            || vec![indexes(""), job_pod("a", Some(0), succeeded), job_pod("b", Some(1), succeeded), indexes("0-1")];
        let with = |more: Vec<Subject>| found(start().into_iter().chain(more).collect());
        assert_eq!(with(vec![job_pod("c", Some(2), |_| {}), job_pod("a", Some(0), succeeded)]), []);
        let rerun = with(vec![job_pod("c", Some(1), |_| {})]);
        assert_eq!(rerun, [(5, "c was created, but index 1 of sums had succeeded".to_owned())]);
        assert_eq!(with(vec![indexes("0-2")]), [(5, "sums counts 3 successes, but only 2 occurred".to_owned())]);
    }
}
