//! The conditions of a job.

use jiff::Timestamp;
use squall_api::batch::v1::{Job, JobCondition, JobStatus};
use squall_api::metav1::v1::Time;

/// The Job is suspended and must not run pods.
pub const SUSPENDED: &str = "Suspended";
/// The Job will succeed once its remaining pods have terminated.
pub const SUCCESS_CRITERIA_MET: &str = "SuccessCriteriaMet";
/// The Job will fail once its remaining pods have terminated.
pub const FAILURE_TARGET: &str = "FailureTarget";
/// The job has succeeded.
pub const COMPLETE: &str = "Complete";
/// The job has failed.
pub const FAILED: &str = "Failed";
/// The conditions that mark a Job as finished.
pub const TERMINAL: [&str; 2] = [COMPLETE, FAILED];

/// Returns the condition of this type, if its status is `True`.
pub fn find_true<'a>(status: &'a JobStatus, condition_type: &str) -> Option<&'a JobCondition> {
    status.conditions.iter().find(|condition| condition.r#type == condition_type && condition.status == "True")
}

/// Returns whether the Job has completed or failed.
pub fn is_finished(job: &Job) -> bool {
    TERMINAL.iter().any(|condition_type| find_true(&job.status, condition_type).is_some())
}

/// Sets the status, reason and message of a condition. Returns `true` if anything changed. If the condition does not
/// exist yet and `value` is `False`, nothing is added.
pub fn set(
    status: &mut JobStatus,
    condition_type: &str,
    value: &str,
    reason: &str,
    message: &str,
    now: Timestamp,
) -> bool {
    let now = Time::from_timestamp(now);
    let new = JobCondition {
        r#type: condition_type.to_owned(),
        status: value.to_owned(),
        last_probe_time: now,
        last_transition_time: now,
        reason: reason.to_owned(),
        message: message.to_owned(),
    };
    match status.conditions.iter_mut().find(|condition| condition.r#type == condition_type) {
        Some(old) if (old.status.as_str(), old.reason.as_str(), old.message.as_str()) == (value, reason, message) => {
            return false;
        }
        Some(old) => *old = new,
        None if value == "False" => return false,
        None => status.conditions.push(new),
    }
    true
}
