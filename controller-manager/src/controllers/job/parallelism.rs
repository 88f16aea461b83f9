//! Decides which pods of a Job to create and which to delete (Kubernetes: `manageJob`).

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use jiff::Timestamp;
use squall_api::kinds::pod_condition;
use squall_collections::Order;
use squall_server::Timing;

use super::backoff::Failures;
use super::index_failures;
use super::indexes::Indexes;
use super::pods::{JobPod, Stage};
use super::snapshot::Snapshot;

/// Maximum number of pods to create or delete at once, as in Kubernetes.
const MAX_PODS_PER_SYNC: usize = 500;

/// The pods to create and delete. As in Kubernetes, no pod is created while there are surplus pods.
#[derive(Default)]
pub struct PodChanges<'a> {
    /// The pods to delete. They are not counted as failed.
    pub surplus: Vec<JobPod<'a>>,
    /// The pods to create, each with its completion index if the Job is indexed.
    pub missing: Vec<Option<usize>>,
    /// The remaining backoff before further pods can be created.
    pub backoff: Option<Duration>,
}

/// Returns the pods to create or delete.
pub fn change<'a>(snapshot: &Snapshot<'a>, failures: &Failures, timing: &Timing, now: Timestamp) -> PodChanges<'a> {
    let active: Vec<JobPod<'a>> = snapshot.in_stage(Stage::Active).copied().collect();
    let desired = desired_active(snapshot, active.len());
    let mut surplus = surplus(snapshot, &active, desired);
    surplus.truncate(MAX_PODS_PER_SYNC);
    if !surplus.is_empty() {
        return PodChanges { surplus, ..PodChanges::default() };
    }
    let terminating =
        if snapshot.rules.waits_for_termination { snapshot.in_stage(Stage::Terminating).count() } else { 0 };
    let shortfall = desired.saturating_sub(active.len()).saturating_sub(terminating).min(MAX_PODS_PER_SYNC);
    match (snapshot.rules.backoff_limit_per_index, failures.remaining_backoff(timing, now)) {
        _ if shortfall == 0 => PodChanges::default(),
        (Some(_), _) => with_per_index_backoff(snapshot, shortfall, timing, now),
        (None, wait) if !wait.is_zero() => PodChanges { backoff: Some(wait), ..PodChanges::default() },
        (None, _) if snapshot.rules.is_indexed => PodChanges {
            missing: pending_indexes(snapshot, shortfall).into_iter().map(Some).collect(),
            ..PodChanges::default()
        },
        (None, _) => PodChanges { missing: vec![None; shortfall], ..PodChanges::default() },
    }
}

/// Returns the number of pods that should be active.
fn desired_active(snapshot: &Snapshot<'_>, active: usize) -> usize {
    match snapshot.rules.completions {
        _ if snapshot.rules.is_suspended => 0,
        Some(completions) => completions.saturating_sub(snapshot.succeeded).min(snapshot.rules.parallelism),
        None if snapshot.succeeded > 0 => active,
        None => snapshot.rules.parallelism,
    }
}

/// Returns the pods to delete: pods without a valid index, and duplicate pods of an index. If more than `desired` pods
/// remain, also returns those that have made the least progress.
fn surplus<'a>(snapshot: &Snapshot<'_>, active: &[JobPod<'a>], desired: usize) -> Vec<JobPod<'a>> {
    let mut order = active.to_vec();
    order.order_by_key(progress);
    let mut taken = BTreeSet::new();
    let mut needed = Vec::new();
    let mut surplus = Vec::new();
    // Visit the pods with the most progress first, so that they are the ones that keep their index.
    for pod in order.into_iter().rev() {
        let is_needed = !snapshot.rules.is_indexed || (pod.is_countable && taken.insert(pod.index));
        match is_needed {
            true => needed.push(pod),
            false => surplus.push(pod),
        }
    }
    let excess = active.len().saturating_sub(desired).saturating_sub(surplus.len());
    surplus.extend(needed.into_iter().rev().take(excess));
    surplus
}

/// Returns a sort key for how far a pod has progressed (Kubernetes: `ActivePods`). Pods without the tracking finalizer
/// sort first, because an earlier reconciliation already chose them for deletion.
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
fn pending_indexes(snapshot: &Snapshot<'_>, count: usize) -> Vec<usize> {
    let occupies_index = |pod: &&JobPod<'_>| match pod.stage {
        Stage::Active => true,
        Stage::Terminating => snapshot.rules.waits_for_termination,
        Stage::Succeeded | Stage::Failed => false,
    };
    let occupied: Indexes = snapshot.pods.iter().filter(occupies_index).filter_map(|pod| pod.index).collect();
    let settled = snapshot.succeeded_indexes.union(&snapshot.failed_indexes).union(&occupied);
    settled.missing(snapshot.rules.index_count()).take(count).collect()
}

/// Plans new pods with a separate backoff for each index.
fn with_per_index_backoff<'a>(
    snapshot: &Snapshot<'_>,
    shortfall: usize,
    timing: &Timing,
    now: Timestamp,
) -> PodChanges<'a> {
    let mut change = PodChanges::default();
    for index in pending_indexes(snapshot, shortfall) {
        let failed = snapshot.to_replace.get(&index);
        let wait = failed.map_or(Duration::ZERO, |failed| index_failures::remaining_backoff(failed, timing, now));
        if wait.is_zero() {
            change.missing.push(Some(index));
        } else {
            change.backoff = Some(change.backoff.map_or(wait, |earlier| earlier.min(wait)));
        }
    }
    change
}
