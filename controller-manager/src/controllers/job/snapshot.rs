//! A snapshot of a Job's progress, which combines the counts in its status with the finished pods that are not counted
//! yet.

use std::collections::{BTreeMap, HashSet};

use squall_api::batch::v1::Job;
use squall_api::core::v1::Pod;

use super::failure_policy::{Effect, effect};
use super::index_failures::{fails_index, pods_to_replace};
use super::indexes::Indexes;
use super::pods::{JobPod, Stage};
use super::rules::Rules;

/// A job and its pods.
pub struct Snapshot<'a> {
    pub job: &'a Job,
    pub rules: Rules<'a>,
    pub pods: Vec<JobPod<'a>>,
    /// The number of succeeded pods or, in an indexed Job, of succeeded indexes.
    pub succeeded: usize,
    /// The number of failed pods, excluding ignored failures.
    pub failed: usize,
    pub succeeded_indexes: Indexes,
    /// The permanently failed indexes. Only used with `backoffLimitPerIndex`.
    pub failed_indexes: Indexes,
    /// The last failed pod of each index that needs a replacement. Only used with `backoffLimitPerIndex`.
    pub to_replace: BTreeMap<usize, JobPod<'a>>,
}

impl<'a> Snapshot<'a> {
    /// Creates a snapshot of a Job and the pods that it controls.
    pub fn new(job: &'a Job, pods: impl Iterator<Item = &'a Pod>) -> Self {
        let rules = Rules::of(job);
        let pods: Vec<JobPod<'a>> = pods.map(|pod| JobPod::of(pod, &rules)).collect();
        let (succeeded, failed) = count_finished(job, &rules, &pods);
        let succeeded_indexes = Indexes::default();
        let failed_indexes = Indexes::default();
        let to_replace = BTreeMap::new();
        let mut snapshot = Self { job, rules, pods, succeeded, failed, succeeded_indexes, failed_indexes, to_replace };
        if snapshot.rules.is_indexed {
            snapshot.add_indexes();
        }
        snapshot
    }

    fn add_indexes(&mut self) {
        let rules = &self.rules;
        let status = &self.job.status;
        let recorded = status.uncounted_terminated_pods.iter().flat_map(|uncounted| &uncounted.failed);
        let recorded: HashSet<&str> = recorded.map(String::as_str).collect();
        let new_pods =
            || self.pods.iter().filter(|pod| pod.is_tracked && pod.is_countable && !recorded.contains(pod.uid()));
        // Two pods of one index may end differently, but the apiserver rejects an index that is in both sets.
        let failed_before = Indexes::parse(status.failed_indexes.as_deref().unwrap_or_default(), rules.index_count());
        let succeeded = new_pods().filter(|pod| pod.stage == Stage::Succeeded).filter_map(|pod| pod.index);
        let succeeded = succeeded.filter(|index| !failed_before.contains(*index)).collect();
        let succeeded = Indexes::parse(&status.completed_indexes, rules.index_count()).union(&succeeded);
        if let Some(limit) = rules.backoff_limit_per_index {
            let failed = new_pods().filter(|pod| fails_index(pod, limit, rules)).filter_map(|pod| pod.index);
            let failed = failed_before.union(&failed.filter(|index| !succeeded.contains(*index)).collect());
            let active = self.in_stage(Stage::Active).filter_map(|pod| pod.index).collect();
            let settled = succeeded.union(&failed).union(&active);
            let to_replace = pods_to_replace(&self.pods, &settled, rules);
            (self.failed_indexes, self.to_replace) = (failed, to_replace);
        }
        self.succeeded = succeeded.total();
        self.succeeded_indexes = succeeded;
    }

    /// Returns the pods in the given stage.
    pub fn in_stage(&self, stage: Stage) -> impl Iterator<Item = &JobPod<'a>> {
        self.pods.iter().filter(move |pod| pod.stage == stage)
    }
}

/// Returns the numbers of succeeded and failed pods.
fn count_finished(job: &Job, rules: &Rules<'_>, pods: &[JobPod<'_>]) -> (usize, usize) {
    let status = &job.status;
    let uncounted = status.uncounted_terminated_pods.as_ref();
    let lists = uncounted.map(|uncounted| [uncounted.succeeded.as_slice(), uncounted.failed.as_slice()]);
    let [succeeded, failed] = lists.unwrap_or_default();
    // Skip pods that are in either uncounted list. A terminating pod can be recorded as failed and still succeed later,
    // and it must not count twice.
    let known: HashSet<&str> = succeeded.iter().chain(failed).map(String::as_str).collect();
    let new = || pods.iter().filter(|pod| pod.is_tracked && pod.is_countable && !known.contains(pod.uid()));
    let is_failure =
        |pod: &&JobPod<'_>| pod.has_failed(rules) && effect(rules.failure_policy, pod.pod) != Effect::Ignore;
    let sum = |counted: i32, list: &[String], new: usize| {
        usize::try_from(counted).unwrap_or(0).saturating_add(list.len()).saturating_add(new)
    };
    let new_successes = new().filter(|pod| pod.stage == Stage::Succeeded).count();
    (sum(status.succeeded, succeeded, new_successes), sum(status.failed, failed, new().filter(is_failure).count()))
}
