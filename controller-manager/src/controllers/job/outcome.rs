//! Decides whether a Job has finished and why: its pods failed too often, it exceeded its deadline, or enough pods
//! succeeded.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::batch::v1::{JobStatus, SuccessPolicy};
use squall_api::timing::left;
use squall_server::Timing;

use super::conditions::{FAILURE_TARGET, SUCCESS_CRITERIA_MET, find_true};
use super::failure_policy::{Effect, effect};
use super::indexes::Indexes;
use super::pods::Stage;
use super::snapshot::Snapshot;

/// The reasons for which a job fails.
const FAILURE_REASONS: [&str; 5] =
    ["BackoffLimitExceeded", "DeadlineExceeded", "FailedIndexes", "MaxFailedIndexesExceeded", "PodFailurePolicy"];

/// The result of a Job.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    pub is_success: bool,
    /// The condition reason, such as `BackoffLimitExceeded`.
    pub reason: String,
    pub message: String,
}

impl Outcome {
    fn failure(reason: &str, message: &str) -> Self {
        Self { is_success: false, reason: reason.to_owned(), message: message.to_owned() }
    }

    fn success(reason: &str, message: &str) -> Self {
        Self { is_success: true, ..Self::failure(reason, message) }
    }

    /// Returns the event reason for a failure.
    pub fn event_reason(&self) -> &'static str {
        FAILURE_REASONS.into_iter().find(|known| *known == self.reason).unwrap_or("Failed")
    }

    /// Returns the condition type that records this outcome while pods are still terminating.
    pub fn interim_condition(&self) -> &'static str {
        if self.is_success { SUCCESS_CRITERIA_MET } else { FAILURE_TARGET }
    }
}

/// Returns the Job's outcome if the pods that are still running can no longer change it. `time_left` is the time until
/// the active deadline, if the Job has one.
pub fn decide(snapshot: &Snapshot<'_>, time_left: Option<Duration>) -> Option<Outcome> {
    recorded(&snapshot.job.status)
        .or_else(|| by_failure_policy(snapshot))
        .or_else(|| by_limits(snapshot, time_left))
        .or_else(|| by_indexes(snapshot))
        .or_else(|| by_success_policy(snapshot))
}

/// Returns the outcome that the status already records. A recorded outcome is final.
fn recorded(status: &JobStatus) -> Option<Outcome> {
    let found = |kind| find_true(status, kind).map(|condition| (condition.reason.as_str(), condition.message.as_str()));
    let success = found(SUCCESS_CRITERIA_MET).map(|(reason, message)| Outcome::success(reason, message));
    success.or_else(|| found(FAILURE_TARGET).map(|(reason, message)| Outcome::failure(reason, message)))
}

fn by_failure_policy(snapshot: &Snapshot<'_>) -> Option<Outcome> {
    let policy = snapshot.rules.failure_policy?;
    let failed = snapshot.pods.iter().filter(|pod| pod.has_failed(&snapshot.rules));
    let mut effects = failed.map(|pod| effect(Some(policy), pod.pod));
    effects.find_map(|effect| match effect {
        Effect::FailJob(message) => Some(Outcome::failure("PodFailurePolicy", &message)),
        Effect::Count | Effect::Ignore | Effect::FailIndex => None,
    })
}

fn by_limits(snapshot: &Snapshot<'_>, time_left: Option<Duration>) -> Option<Outcome> {
    if snapshot.failed > snapshot.rules.backoff_limit || restarted_too_often(snapshot) {
        return Some(Outcome::failure("BackoffLimitExceeded", "Job has reached the specified backoff limit"));
    }
    let is_late = time_left.is_some_and(|left| left.is_zero());
    is_late.then(|| Outcome::failure("DeadlineExceeded", "Job was active longer than specified deadline"))
}

/// Returns whether the containers of running pods have restarted too often. As in Kubernetes, this is true as soon as
/// the restart count equals the backoff limit. A limit of zero is treated as one.
fn restarted_too_often(snapshot: &Snapshot<'_>) -> bool {
    let running =
        snapshot.in_stage(Stage::Active).chain(snapshot.in_stage(Stage::Terminating)).map(|pod| &pod.pod.status);
    let containers = running.flat_map(|status| status.init_container_statuses.iter().chain(&status.container_statuses));
    let restarts = containers.map(|container| usize::try_from(container.restart_count).unwrap_or(0));
    snapshot.job.spec.template.spec.restart_policy == "OnFailure"
        && restarts.fold(0, usize::saturating_add) >= snapshot.rules.backoff_limit.max(1)
}

fn by_indexes(snapshot: &Snapshot<'_>) -> Option<Outcome> {
    let failed = snapshot.failed_indexes.total();
    let succeeded = snapshot.succeeded;
    if snapshot.rules.max_failed_indexes.is_some_and(|max| failed > max) {
        let message = "Job has exceeded the specified maximal number of failed indexes";
        return Some(Outcome::failure("MaxFailedIndexesExceeded", message));
    }
    let all_indexes_finished = failed > 0 && failed.saturating_add(succeeded) >= snapshot.rules.index_count();
    all_indexes_finished.then(|| Outcome::failure("FailedIndexes", "Job has failed indexes"))
}

fn by_success_policy(snapshot: &Snapshot<'_>) -> Option<Outcome> {
    let policy = snapshot.job.spec.success_policy.as_ref().filter(|_| snapshot.rules.is_indexed)?;
    let rule = matching_rule(policy, &snapshot.succeeded_indexes, snapshot.rules.index_count())?;
    Some(Outcome::success("SuccessPolicy", &format!("Matched rules at index {rule}")))
}

/// Returns a successful outcome if the Job has enough completions and `active` is 0. A Job without `spec.completions`
/// needs only one success, but still waits for its remaining pods to exit.
pub fn completion(snapshot: &Snapshot<'_>, active: usize) -> Option<Outcome> {
    let is_enough = snapshot
        .rules
        .completions
        .map_or(snapshot.succeeded > 0, |required_count| snapshot.succeeded >= required_count);
    let success = || Outcome::success("CompletionsReached", "Reached expected number of succeeded pods");
    (is_enough && active == 0).then(success)
}

/// Returns the time until the Job's active deadline, or `None` if it has no deadline or is suspended.
pub fn time_left(
    snapshot: &Snapshot<'_>,
    started: Option<Timestamp>,
    timing: &Timing,
    now: Timestamp,
) -> Option<Duration> {
    let seconds = snapshot.job.spec.active_deadline_seconds.filter(|_| !snapshot.rules.is_suspended)?;
    Some(left(timing.seconds(seconds), started?, now))
}

/// Returns the index of the first success policy rule that the succeeded indexes satisfy.
pub fn matching_rule(policy: &SuccessPolicy, succeeded: &Indexes, completions: usize) -> Option<usize> {
    if succeeded.is_empty() {
        return None;
    }
    policy.rules.iter().position(|rule| {
        let is_enough = |found: usize| {
            let count = rule.succeeded_count.and_then(|count| usize::try_from(count).ok());
            count.is_some_and(|count| found >= count)
        };
        let Some(text) = &rule.succeeded_indexes else { return is_enough(succeeded.total()) };
        let required = Indexes::parse(text, completions);
        let found = succeeded.intersection_len(&required);
        !required.is_empty() && (found == required.total() || is_enough(found))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn success_rule_requires_its_indexes_or_count() {
        let rules = json!({"rules": [
            {"succeededIndexes": "0"},
            {"succeededIndexes": "2-4", "succeededCount": 2},
            {"succeededCount": 4},
            {"succeededIndexes": "none"},
        ]});
        let policy: SuccessPolicy = serde_json::from_value(rules).unwrap();
        for (succeeded, expected) in [
            ("", None),
            ("1", None),
            ("2", None),
            ("0", Some(0)),
            ("2,4", Some(1)),
            ("1,5-6", None),
            ("1,5-7", Some(2)),
        ] {
            assert_eq!(matching_rule(&policy, &Indexes::parse(succeeded, 9), 9), expected, "{succeeded}");
        }
    }
}
