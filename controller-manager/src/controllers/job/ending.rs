//! Decides whether a Job has finished and why: it failed too often, exceeded its deadline, or enough pods succeeded.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::batch::v1::{JobStatus, SuccessPolicy};
use squall_api::timing::left;
use squall_process::Timing;

use super::conditions::{FAILURE_TARGET, SUCCESS_CRITERIA_MET, holding};
use super::failure_policy::{Effect, effect};
use super::indexes::Indexes;
use super::look::Look;
use super::pods::Stage;

/// The reasons for which a job fails.
const FAILURES: [&str; 5] =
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
    pub fn event(&self) -> &'static str {
        FAILURES.into_iter().find(|known| *known == self.reason).unwrap_or("Failed")
    }

    /// Returns the condition type that records this outcome while pods are still terminating.
    pub fn announcement(&self) -> &'static str {
        if self.is_success { SUCCESS_CRITERIA_MET } else { FAILURE_TARGET }
    }
}

/// Returns the Job's outcome if it is decided regardless of the running pods. `time_left` is the time until the active
/// deadline, if there is one.
pub fn outcome(look: &Look<'_>, time_left: Option<Duration>) -> Option<Outcome> {
    announced(&look.job.status)
        .or_else(|| by_failure_policy(look))
        .or_else(|| by_limits(look, time_left))
        .or_else(|| by_indexes(look))
        .or_else(|| by_success_policy(look))
}

/// Returns the outcome that the status already records. A recorded outcome is final.
fn announced(status: &JobStatus) -> Option<Outcome> {
    let found = |kind| holding(status, kind).map(|condition| (condition.reason.as_str(), condition.message.as_str()));
    let success = found(SUCCESS_CRITERIA_MET).map(|(reason, message)| Outcome::success(reason, message));
    success.or_else(|| found(FAILURE_TARGET).map(|(reason, message)| Outcome::failure(reason, message)))
}

fn by_failure_policy(look: &Look<'_>) -> Option<Outcome> {
    let policy = look.rules.failure_policy?;
    let failed = look.pods.iter().filter(|pod| pod.has_failed(&look.rules));
    let mut effects = failed.map(|pod| effect(Some(policy), pod.pod));
    effects.find_map(|effect| match effect {
        Effect::FailJob(message) => Some(Outcome::failure("PodFailurePolicy", &message)),
        Effect::Count | Effect::Ignore | Effect::FailIndex => None,
    })
}

fn by_limits(look: &Look<'_>, time_left: Option<Duration>) -> Option<Outcome> {
    if look.failed > look.rules.backoff_limit || restarted_too_often(look) {
        return Some(Outcome::failure("BackoffLimitExceeded", "Job has reached the specified backoff limit"));
    }
    let is_late = time_left.is_some_and(|left| left.is_zero());
    is_late.then(|| Outcome::failure("DeadlineExceeded", "Job was active longer than specified deadline"))
}

/// Returns whether the containers of running pods have restarted too often. As in Kubernetes, reaching the limit is
/// enough, unless the limit is zero.
fn restarted_too_often(look: &Look<'_>) -> bool {
    let running = look.in_stage(Stage::Active).chain(look.in_stage(Stage::Terminating)).map(|pod| &pod.pod.status);
    let containers = running.flat_map(|status| status.init_container_statuses.iter().chain(&status.container_statuses));
    let restarts = containers.map(|container| usize::try_from(container.restart_count).unwrap_or(0));
    look.job.spec.template.spec.restart_policy == "OnFailure"
        && restarts.fold(0, usize::saturating_add) >= look.rules.backoff_limit.max(1)
}

fn by_indexes(look: &Look<'_>) -> Option<Outcome> {
    let (failed, succeeded) = (look.failed_indexes.total(), look.succeeded);
    if look.rules.max_failed_indexes.is_some_and(|most| failed > most) {
        let message = "Job has exceeded the specified maximal number of failed indexes";
        return Some(Outcome::failure("MaxFailedIndexesExceeded", message));
    }
    let are_over = failed > 0 && failed.saturating_add(succeeded) >= look.rules.end();
    are_over.then(|| Outcome::failure("FailedIndexes", "Job has failed indexes"))
}

fn by_success_policy(look: &Look<'_>) -> Option<Outcome> {
    let policy = look.job.spec.success_policy.as_ref().filter(|_| look.rules.is_indexed)?;
    let rule = met(policy, &look.succeeded_indexes, look.rules.end())?;
    Some(Outcome::success("SuccessPolicy", &format!("Matched rules at index {rule}")))
}

/// Returns a successful outcome if the Job has enough completions and no `active` pods. A Job without `completions`
/// waits for its remaining pods to exit.
pub fn completion(look: &Look<'_>, active: usize) -> Option<Outcome> {
    let is_enough = look.rules.completions.map_or(look.succeeded > 0, |wanted| look.succeeded >= wanted);
    let success = || Outcome::success("CompletionsReached", "Reached expected number of succeeded pods");
    (is_enough && active == 0).then(success)
}

/// Returns the time until the Job's active deadline, or `None` if it has no deadline or is suspended.
pub fn time_left(look: &Look<'_>, started: Option<Timestamp>, timing: &Timing, now: Timestamp) -> Option<Duration> {
    let seconds = look.job.spec.active_deadline_seconds.filter(|_| !look.rules.is_suspended)?;
    Some(left(timing.seconds(seconds), started?, now))
}

/// Returns the index of the first success policy rule that the succeeded indexes satisfy.
pub fn met(policy: &SuccessPolicy, succeeded: &Indexes, end: usize) -> Option<usize> {
    if succeeded.is_empty() {
        return None;
    }
    policy.rules.iter().position(|rule| {
        let is_enough = |found: usize| {
            let count = rule.succeeded_count.and_then(|count| usize::try_from(count).ok());
            count.is_some_and(|count| found >= count)
        };
        let Some(text) = &rule.succeeded_indexes else { return is_enough(succeeded.total()) };
        let required = Indexes::parse(text, end);
        let found = succeeded.common(&required);
        !required.is_empty() && (found == required.total() || is_enough(found))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_rule_needs_its_indexes_or_enough_of_them() {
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
            assert_eq!(met(&policy, &Indexes::parse(succeeded, 9), 9), expected, "{succeeded}");
        }
    }
}
