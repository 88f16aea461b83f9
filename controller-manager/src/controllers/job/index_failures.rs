//! Per-index failure tracking (`backoffLimitPerIndex`). The number of previous failures of an index is stored only in
//! annotations on its latest pod. A failed pod must therefore be kept until its replacement exists.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::Pod;
use squall_server::Timing;

use super::backoff::{Failures, finished_time};
use super::failure_policy::{Effect, effect};
use super::indexes::Indexes;
use super::pods::JobPod;
use super::rules::Rules;

const FAILURE_COUNT_ANNOTATION: &str = "batch.kubernetes.io/job-index-failure-count";
const IGNORED_FAILURE_COUNT_ANNOTATION: &str = "batch.kubernetes.io/job-index-ignored-failure-count";

fn count(pod: &Pod, annotation: &str) -> usize {
    let count = pod.metadata.annotations.get(annotation).and_then(|text| text.parse::<u32>().ok());
    count.and_then(|count| usize::try_from(count).ok()).unwrap_or(0)
}

/// Returns the number of previous failures of the pod's index, including ignored failures.
fn previous_failures(pod: &Pod) -> usize {
    count(pod, FAILURE_COUNT_ANNOTATION).saturating_add(count(pod, IGNORED_FAILURE_COUNT_ANNOTATION))
}

/// Returns whether the pod has failed in a way that marks its index as permanently failed.
pub fn fails_index(pod: &JobPod<'_>, limit: usize, rules: &Rules<'_>) -> bool {
    pod.has_failed(rules)
        && match effect(rules.failure_policy, pod.pod) {
            Effect::FailIndex => true,
            Effect::Ignore => false,
            Effect::Count | Effect::FailJob(_) => count(pod.pod, FAILURE_COUNT_ANNOTATION) >= limit,
        }
}

/// Returns the last failed pod of each index that needs a replacement pod. `settled` holds the indexes that need no
/// replacement.
pub fn pods_to_replace<'a>(pods: &[JobPod<'a>], settled: &Indexes, rules: &Rules<'_>) -> BTreeMap<usize, JobPod<'a>> {
    let mut last: BTreeMap<usize, JobPod<'a>> = BTreeMap::new();
    let order = |pod: &JobPod<'_>| (previous_failures(pod.pod), finished_time(pod.pod));
    for pod in pods.iter().filter(|pod| pod.is_tracked && pod.is_countable && pod.has_failed(rules)) {
        let Some(index) = pod.index.filter(|index| !settled.contains(*index)) else { continue };
        let known = last.entry(index).or_insert(*pod);
        if order(known) <= order(pod) {
            *known = *pod;
        }
    }
    last
}

/// Returns the remaining backoff before a failed pod can be replaced.
pub fn remaining_backoff(failed: &JobPod<'_>, timing: &Timing, now: Timestamp) -> Duration {
    let failures = previous_failures(failed.pod).saturating_add(1);
    Failures { count: failures, last: finished_time(failed.pod) }.remaining_backoff(timing, now)
}

/// Annotates a new pod with the failure counts of its index. `replaced` is the last failed pod of that index.
pub fn annotate(pod: &mut Pod, replaced: Option<&JobPod<'_>>, rules: &Rules<'_>) {
    let mut failed = 0_usize;
    let mut ignored = 0_usize;
    if let Some(JobPod { pod: before, .. }) = replaced {
        let is_ignored = effect(rules.failure_policy, before) == Effect::Ignore;
        failed = count(before, FAILURE_COUNT_ANNOTATION).saturating_add(usize::from(!is_ignored));
        ignored = count(before, IGNORED_FAILURE_COUNT_ANNOTATION).saturating_add(usize::from(is_ignored));
    }
    let annotations = &mut pod.metadata.annotations;
    annotations.insert(FAILURE_COUNT_ANNOTATION.to_owned(), failed.to_string());
    if ignored > 0 {
        annotations.insert(IGNORED_FAILURE_COUNT_ANNOTATION.to_owned(), ignored.to_string());
    }
}
