//! Counts each finished pod exactly once, even if the controller crashes at any point.
//!
//! 1. The UID of a finished pod is recorded in `status.uncountedTerminatedPods` of the Job. Only then is the pod's
//!    finalizer removed.
//! 2. Once the finalizer is gone, the UID is removed from the status and the counter is incremented.
//!
//! For example, when pod `a` succeeds, the status first shows `succeeded: 0, uncounted: [a]`, and then `succeeded: 1,
//! uncounted: []`. An indexed Job records a succeeded pod by its index instead of its UID. Recording an index twice has
//! no effect, so the second step is not needed.

use std::collections::HashSet;

use squall_api::batch::v1::JobStatus;
use squall_server::faults::mutants::Mutant;

use super::failure_policy::{Effect, effect};
use super::outcome::Outcome;
use super::pods::{JobPod, Stage};
use super::snapshot::Snapshot;

/// Maximum number of uncounted pods, as in Kubernetes. This bounds the size of the status.
const MAX_UNCOUNTED_PODS: usize = 500;

/// Updates the counts of a status. Returns the pods whose finalizers can be removed once the status is written.
pub fn count<'a>(snapshot: &Snapshot<'a>, outcome: Option<&Outcome>, status: &mut JobStatus) -> Vec<JobPod<'a>> {
    count_released(snapshot, status);
    let mut released = Vec::new();
    let uncounted = status.uncounted_terminated_pods.get_or_insert_default();
    let recorded: HashSet<String> = uncounted.succeeded.iter().chain(&uncounted.failed).cloned().collect();
    let is_failure = outcome.is_some_and(|outcome| !outcome.is_success);
    for pod in snapshot.pods.iter().filter(|pod| pod.is_tracked && can_release(snapshot, outcome, pod)) {
        let is_new = pod.is_countable && !recorded.contains(pod.uid());
        let is_full = uncounted.succeeded.len().saturating_add(uncounted.failed.len()) >= MAX_UNCOUNTED_PODS;
        if released.len() >= MAX_UNCOUNTED_PODS || (is_new && is_full) {
            continue;
        }
        released.push(*pod);
        match pod.stage {
            Stage::Succeeded if is_new && !snapshot.rules.is_indexed => uncounted.succeeded.push(pod.uid().to_owned()),
            // The apiserver rejects a UID that is listed twice, so the mutant raises the count itself.
            Stage::Succeeded if Mutant::CountAgain.is_on() => status.succeeded = status.succeeded.saturating_add(1),
            Stage::Succeeded => {}
            // As in Kubernetes, the running pods of a failed Job count as failed.
            Stage::Failed | Stage::Terminating | Stage::Active => {
                let has_failed = pod.has_failed(&snapshot.rules) || is_failure;
                if is_new && has_failed && effect(snapshot.rules.failure_policy, pod.pod) != Effect::Ignore {
                    uncounted.failed.push(pod.uid().to_owned());
                }
            }
        }
    }
    if snapshot.rules.is_indexed {
        status.succeeded = to_i32(snapshot.succeeded);
        status.completed_indexes = snapshot.succeeded_indexes.to_string();
        status.failed_indexes = snapshot.rules.backoff_limit_per_index.map(|_| snapshot.failed_indexes.to_string());
    }
    released
}

/// Moves the recorded pods whose finalizers are gone from the uncounted lists to the counters.
fn count_released(snapshot: &Snapshot<'_>, status: &mut JobStatus) {
    let tracked: HashSet<&str> = snapshot.pods.iter().filter(|pod| pod.is_tracked).map(JobPod::uid).collect();
    let uncounted = status.uncounted_terminated_pods.get_or_insert_default();
    for (list, count) in
        [(&mut uncounted.succeeded, &mut status.succeeded), (&mut uncounted.failed, &mut status.failed)]
    {
        let before = list.len();
        list.retain(|uid| tracked.contains(uid.as_str()));
        *count = count.saturating_add(to_i32(before.saturating_sub(list.len())));
    }
}

/// Returns whether a pod's tracking finalizer can be removed.
fn can_release(snapshot: &Snapshot<'_>, outcome: Option<&Outcome>, pod: &JobPod<'_>) -> bool {
    let is_replaced = || {
        let waiting = pod.index.and_then(|index| snapshot.to_replace.get(&index));
        waiting.is_none_or(|waiting| waiting.uid() != pod.uid())
    };
    outcome.is_some()
        || snapshot.job.metadata.deletion_timestamp.is_some()
        || pod.stage == Stage::Succeeded
        || (pod.has_failed(&snapshot.rules) && is_replaced())
}

/// Converts a count to the status's integer type, saturating on overflow.
pub fn to_i32(count: usize) -> i32 {
    i32::try_from(count).unwrap_or(i32::MAX)
}
