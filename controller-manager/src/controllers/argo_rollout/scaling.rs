//! Resizes and removes ReplicaSets in the ways that both strategies share, and scales the workload of `workloadRef`.

use std::cmp::Reverse;

use squall_api::Object;
use squall_api::kinds::Meta;
use squall_collections::Order;

use super::draft::Draft;
use super::revision::{SCALE_DOWN_DEADLINE, hash_in, hash_of, revision_of, size_of};
use super::status::HEALTHY;
use crate::runtime::Action;

/// The default of `scaleDownDelaySeconds` and `abortScaleDownDelaySeconds`.
const DEFAULT_DELAY_SECONDS: i32 = 30;

/// Cancels the scale-down of the versions that are needed again.
pub fn clear_deadlines(draft: &mut Draft<'_>) {
    let new = abort_delay(draft).is_none().then_some(draft.new);
    for index in draft.stable.into_iter().chain(new) {
        draft.sets[index].metadata.annotations.remove(SCALE_DOWN_DEADLINE);
    }
}

pub fn has_deadline(draft: &Draft<'_>, index: usize) -> bool {
    draft.sets[index].metadata.annotations.contains_key(SCALE_DOWN_DEADLINE)
}

/// Resizes the new version, and returns whether its size has changed. After an abort, the pods may stay for a delay
/// that starts when the stable version is fully available.
pub fn scale_new(draft: &mut Draft<'_>, size: i32) -> bool {
    let Some(delay) = abort_delay(draft) else { return draft.scale(draft.new, size) };
    let is_replaced = draft.stable_set().is_some_and(|set| set.status.available_replicas >= draft.spec.replicas());
    let is_over = (is_replaced || has_deadline(draft, draft.new)) && is_delay_over(draft, draft.new, delay);
    draft.scale(draft.new, if is_over { 0 } else { size_of(draft.new_set()) })
}

/// Returns how long the pods of an aborted version stay, or `None` if the strategy sizes them as usual.
fn abort_delay(draft: &Draft<'_>) -> Option<i32> {
    if !draft.status.abort || draft.outgoing().is_none() || draft.spec.is_basic_canary() {
        return None;
    }
    let is_dynamic = draft.spec.strategy.canary.as_ref().is_some_and(|canary| canary.dynamic_stable_scale);
    let default = (!is_dynamic).then_some(DEFAULT_DELAY_SECONDS);
    draft.options.abort_scale_down_delay_seconds.or(default).filter(|seconds| *seconds != 0)
}

/// Returns the old versions that still have pods, highest revision first.
pub fn active_old(draft: &Draft<'_>) -> Vec<usize> {
    let mut old = draft.old();
    old.retain(|index| size_of(&draft.sets[*index]) > 0);
    old.order_by_key(|index| Reverse(revision_of(&draft.sets[*index].metadata)));
    old
}

/// Returns whether a Service or a traffic router may still send requests to a version.
pub fn is_in_use(draft: &Draft<'_>, index: usize) -> bool {
    let status = draft.previous;
    let mut hashes =
        vec![&status.current_pod_hash, &status.blue_green.active_selector, &status.blue_green.preview_selector];
    if let Some(weights) = &status.canary.weights {
        hashes.extend([&weights.canary.pod_template_hash, &weights.stable.pod_template_hash]);
    }
    let selected = draft.services.iter().map(|service| hash_in(&service.spec.selector));
    let hash = hash_of(&draft.sets[index]);
    !hash.is_empty() && hashes.into_iter().map(String::as_str).chain(selected).any(|used| used == hash)
}

/// Returns whether an old version keeps its pods for now. `rank` is the number of newer versions that also wait.
pub fn lingers(draft: &mut Draft<'_>, index: usize, rank: usize) -> bool {
    let delay = draft.options.scale_down_delay_seconds.unwrap_or(DEFAULT_DELAY_SECONDS);
    draft.options.scale_down_delay_revision_limit.is_none_or(|limit| rank < limit)
        && !is_delay_over(draft, index, delay)
}

/// Gives a ReplicaSet a deadline unless it has one, and returns whether the deadline has passed.
fn is_delay_over(draft: &mut Draft<'_>, index: usize, seconds: i32) -> bool {
    let proposed = draft.after(draft.now, seconds).to_string();
    let annotations = &mut draft.sets[index].metadata.annotations;
    let deadline = annotations.entry(SCALE_DOWN_DEADLINE.to_owned()).or_insert(proposed).clone();
    draft.has_elapsed(&deadline, 0)
}

/// Deletes the oldest empty ReplicaSets beyond `revisionHistoryLimit`.
pub fn limit_history(draft: &mut Draft<'_>) {
    let mut old = draft.old();
    old.retain(|index| draft.sets[*index].metadata.deletion_timestamp.is_none());
    old.truncate(old.len().saturating_sub(draft.spec.revision_history_limit()));
    for set in old.into_iter().map(|index| &draft.sets[index]) {
        let is_stored = draft.observed.replica_sets.iter().any(|stored| **stored == *set);
        let is_empty = size_of(set) == 0 && set.status.replicas == 0;
        if is_stored && is_empty && set.status.observed_generation >= set.metadata.generation {
            let object = Box::new(set.clone().into());
            draft.plan.actions.push(Action::DeleteUnchanged { object, propagation: "Background" });
        }
    }
}

/// Scales down the Deployment that the first version of a Rollout replaces, as `workloadRef.scaleDown` requests.
pub fn scale_workload(draft: &mut Draft<'_>) {
    let Some(reference) = &draft.spec.workload_ref else { return };
    let Some(workload @ Object::Deployment(deployment)) = &draft.observed.workload else { return };
    let ready = draft.previous.ready_replicas;
    let replicas = match reference.scale_down.as_str() {
        "onsuccess" | "progressively" if draft.previous.phase == HEALTHY => 0,
        "progressively" if ready > 0 => draft.spec.replicas().saturating_sub(ready).max(0),
        _ => return,
    };
    if revision_of(draft.rollout.meta()) == 1 && deployment.spec.replicas != Some(replicas) {
        draft.plan.actions.push(Action::Scale { object: Box::new(workload.clone()), replicas });
    }
}
