//! Decides which pods of a Job to create and which to delete (Kubernetes: `manageJob`).

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::kinds::pod_condition;
use squall_process::Timing;

use super::backoff::Failures;
use super::index_failures;
use super::indexes::Indexes;
use super::look::Look;
use super::pods::{JobPod, Stage};

/// Maximum number of pods to create or delete at once, as in Kubernetes.
const BURST: usize = 500;

/// The pods to create and delete. As in Kubernetes, no pod is created while there are surplus pods.
#[derive(Default)]
pub struct Change<'a> {
    /// The pods to delete. They are not counted as failed.
    pub surplus: Vec<JobPod<'a>>,
    /// The pods to create, each with its completion index if the Job is indexed.
    pub missing: Vec<Option<usize>>,
    /// The remaining backoff before further pods can be created.
    pub wait: Option<Duration>,
}

/// Returns the pods to create or delete.
pub fn change<'a>(look: &Look<'a>, failures: &Failures, timing: &Timing, now: Timestamp) -> Change<'a> {
    let active: Vec<JobPod<'a>> = look.in_stage(Stage::Active).copied().collect();
    let wanted = wanted(look, active.len());
    let mut surplus = surplus(look, &active, wanted);
    surplus.truncate(BURST);
    if !surplus.is_empty() {
        return Change { surplus, ..Change::default() };
    }
    let ending = if look.rules.waits_for_end { look.in_stage(Stage::Terminating).count() } else { 0 };
    let lacking = wanted.saturating_sub(active.len()).saturating_sub(ending).min(BURST);
    match (look.rules.index_limit, failures.wait(timing, now)) {
        _ if lacking == 0 => Change::default(),
        (Some(_), _) => each_for_itself(look, lacking, timing, now),
        (None, wait) if !wait.is_zero() => Change { wait: Some(wait), ..Change::default() },
        (None, _) if look.rules.is_indexed => {
            Change { missing: pending(look, lacking).into_iter().map(Some).collect(), ..Change::default() }
        }
        (None, _) => Change { missing: vec![None; lacking], ..Change::default() },
    }
}

/// Returns the number of pods that should be active.
fn wanted(look: &Look<'_>, active: usize) -> usize {
    match look.rules.completions {
        _ if look.rules.is_suspended => 0,
        Some(completions) => completions.saturating_sub(look.succeeded).min(look.rules.parallelism),
        None if look.succeeded > 0 => active,
        None => look.rules.parallelism,
    }
}

/// Returns the pods to delete: pods without a valid index, duplicate pods of an index, and the least advanced pods
/// beyond `desired`.
fn surplus<'a>(look: &Look<'_>, active: &[JobPod<'a>], wanted: usize) -> Vec<JobPod<'a>> {
    let mut order = active.to_vec();
    order.sort_by_cached_key(progress);
    let mut taken = BTreeSet::new();
    let mut needed = Vec::new();
    let mut surplus = Vec::new();
    // Start with the most advanced pod.
    for pod in order.into_iter().rev() {
        let is_needed = !look.rules.is_indexed || (pod.counts && taken.insert(pod.index));
        match is_needed {
            true => needed.push(pod),
            false => surplus.push(pod),
        }
    }
    let least = active.len().saturating_sub(wanted).saturating_sub(surplus.len());
    surplus.extend(needed.into_iter().rev().take(least));
    surplus
}

/// Returns a sort key for how far a pod has progressed (Kubernetes: `ActivePods`). Untracked pods sort first, because
/// they were already chosen for deletion.
fn progress(&JobPod { pod, is_tracked, .. }: &JobPod<'_>) -> impl Ord + use<> {
    let phase = match pod.status.phase.as_str() {
        "Pending" => 0,
        "Unknown" => 1,
        _ => 2,
    };
    let ready = pod_condition(pod, "Ready").filter(|ready| ready.status == "True");
    let restarts = pod.status.container_statuses.iter().map(|status| status.restart_count).max();
    (
        is_tracked,
        !pod.spec.node_name.is_empty(),
        phase,
        ready.is_some(),
        Reverse(ready.map(|ready| ready.last_transition_time.timestamp())),
        Reverse(restarts),
        Reverse(pod.metadata.creation_timestamp.timestamp()),
    )
}

/// Returns the first `count` indexes that need a pod.
fn pending(look: &Look<'_>, count: usize) -> Vec<usize> {
    let holds = |pod: &&JobPod<'_>| match pod.stage {
        Stage::Active => true,
        Stage::Terminating => look.rules.waits_for_end,
        Stage::Succeeded | Stage::Failed => false,
    };
    let held: Indexes = look.pods.iter().filter(holds).filter_map(|pod| pod.index).collect();
    let settled = look.succeeded_indexes.and(&look.failed_indexes).and(&held);
    settled.missing(look.rules.end()).take(count).collect()
}

/// Plans new pods with a separate backoff for each index.
fn each_for_itself<'a>(look: &Look<'_>, lacking: usize, timing: &Timing, now: Timestamp) -> Change<'a> {
    let mut change = Change::default();
    for index in pending(look, lacking) {
        let failed = look.to_replace.get(&index);
        let wait = failed.map_or(Duration::ZERO, |failed| index_failures::wait(failed, timing, now));
        if wait.is_zero() {
            change.missing.push(Some(index));
        } else {
            change.wait = Some(change.wait.map_or(wait, |earlier| earlier.min(wait)));
        }
    }
    change
}
