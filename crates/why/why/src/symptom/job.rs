//! Explains what a Job is waiting for, or which limit caused it to fail.

use jiff::{SignedDuration, Timestamp};
use squall_api::batch::v1::{Job, JobCondition};
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_active;
use squall_api::timing::lasts;

use super::facts::Facts;
use super::rollout::least_available_pod;
use crate::explanation::{Evidence, Explanation};
use crate::reason::Reason;
use crate::text::{format_duration, trimmed};

/// The initial back-off of a Job in Kubernetes, in seconds. The delay doubles with each failure, up to
/// `MAX_BACKOFF_SECONDS`.
const INITIAL_BACKOFF_SECONDS: i64 = 10;
const MAX_BACKOFF_SECONDS: i64 = 600;

/// Explains the state of a Job.
pub fn explain_job(job: &Job, facts: &Facts, now: Timestamp) -> Explanation {
    let spec = &job.spec;
    let status = &job.status;
    let desired = spec.completions.or(spec.parallelism).unwrap_or(1);
    let mut counts = format!("{} of {desired} pods succeeded", status.succeeded);
    if status.failed > 0 {
        counts.push_str(&format!(", {} failed", status.failed));
    }
    let evidence = Evidence::about(job.clone(), counts);
    let true_condition =
        |kind: &str| status.conditions.iter().find(|condition| condition.r#type == kind && condition.status == "True");
    let explanation = if true_condition("Complete").is_some() {
        Explanation::unblocked("is complete")
    } else if let Some(failed) = true_condition("Failed").or_else(|| true_condition("FailureTarget")) {
        failure(job, failed, facts)
    } else if spec.suspend == Some(true) {
        Explanation::blocked(Reason::Suspended, "is suspended: no pods run until spec.suspend is false")
    } else if let Some((pod, explanation)) = least_available_pod(facts.pods.iter(), facts, 0, now) {
        Explanation {
            message: format!("is waiting for its pod {}, which {}", pod.metadata.name, explanation.message),
            ..explanation
        }
    } else if let Some(explanation) = backoff(job, facts, now) {
        explanation
    } else if let Some(event) = facts.last_event(&job.metadata.uid, &["FailedCreate"]).filter(|_| facts.pods.is_empty())
    {
        Explanation::pods_rejected(trimmed(&event.message))
            .with_evidence([Evidence::about(event.clone(), "event FailedCreate")])
    } else if facts.pods.is_empty() {
        Explanation::blocked(Reason::Controller, "has no pods: its controller has not acted yet")
    } else {
        Explanation::unblocked(format!("is running: {} of {desired} pods have succeeded", status.succeeded))
    };
    explanation.with_evidence([evidence])
}

/// Explains which limit made a Job fail. The last failed pod is the evidence.
fn failure(job: &Job, condition: &JobCondition, facts: &Facts) -> Explanation {
    let spec = &job.spec;
    let (gate, limit) = match condition.reason.as_str() {
        "BackoffLimitExceeded" => {
            let limit = spec.backoff_limit.unwrap_or(6);
            (Reason::BackoffLimit, format!("its pods failed more often than its backoffLimit of {limit} allows"))
        }
        "DeadlineExceeded" => {
            let limit = spec.active_deadline_seconds.unwrap_or(0);
            (Reason::Deadline, format!("it ran for longer than its activeDeadlineSeconds of {limit}"))
        }
        "MaxFailedIndexesExceeded" => {
            let limit = spec.max_failed_indexes.unwrap_or(0);
            (Reason::FailedIndexes, format!("more indexes failed than its maxFailedIndexes of {limit} allows"))
        }
        "FailedIndexes" => {
            let failed = job.status.failed_indexes.as_deref().unwrap_or_default();
            (Reason::FailedIndexes, format!("these indexes failed: {failed}"))
        }
        "PodFailurePolicy" => {
            (Reason::FailurePolicy, format!("its podFailurePolicy matched: {}", trimmed(&condition.message)))
        }
        _ => (Reason::Failed, trimmed(&condition.message).to_owned()),
    };
    let last = last_failed(facts).map(|(pod, _)| Evidence::about(pod.clone(), describe_failure(pod)));
    Explanation::blocked(gate, format!("has failed: {limit}")).with_evidence(last)
}

/// Explains the back-off after a failure, before the next pod is created.
fn backoff(job: &Job, facts: &Facts, now: Timestamp) -> Option<Explanation> {
    if facts.pods.iter().any(is_pod_active) {
        return None;
    }
    let (pod, ended) = last_failed(facts)?;
    let failures = facts.pods.iter().filter(|pod| pod.status.phase == "Failed").count();
    let failures = job.status.failed.max(i32::try_from(failures).unwrap_or(i32::MAX));
    let doublings = u32::try_from(failures.saturating_sub(1)).unwrap_or(0);
    let seconds = INITIAL_BACKOFF_SECONDS.saturating_mul(2_i64.saturating_pow(doublings)).min(MAX_BACKOFF_SECONDS);
    let delay = SignedDuration::try_from(lasts(seconds, facts.node.as_ref())).unwrap_or(SignedDuration::MAX);
    let remaining = delay.saturating_sub(now.duration_since(ended));
    let limit = job.spec.backoff_limit.unwrap_or(6);
    let when =
        if remaining.is_positive() { format!("in {}", format_duration(remaining)) } else { "at any moment".to_owned() };
    let message =
        format!("is in back-off: {failures} pods have failed (backoffLimit {limit}), and the next one starts {when}");
    Some(
        Explanation::blocked(Reason::BackOff, message)
            .with_evidence([Evidence::about(pod.clone(), describe_failure(pod))]),
    )
}

/// Returns the pod that failed last, and when.
fn last_failed(facts: &Facts) -> Option<(&Pod, Timestamp)> {
    let failed = facts.pods.iter().filter(|pod| pod.status.phase == "Failed");
    let ended = |pod: &Pod| {
        let statuses = pod.status.init_container_statuses.iter().chain(&pod.status.container_statuses);
        let ends = statuses.filter_map(|status| status.state.terminated.as_ref());
        ends.map(|end| end.finished_at.timestamp()).max()
    };
    failed.filter_map(|pod| Some((pod, ended(pod)?))).max_by_key(|(_, ended)| *ended)
}

/// Describes how a pod failed: the exit code, or the reason that its kubelet gave.
fn describe_failure(pod: &Pod) -> String {
    let statuses = pod.status.container_statuses.iter();
    let mut ends = statuses.filter_map(|status| Some((status, status.state.terminated.as_ref()?)));
    match ends.find(|(_, end)| end.exit_code != 0) {
        Some((status, end)) => format!("failed: container {} exited with {}", status.name, end.exit_code),
        None if pod.status.reason.is_empty() => "failed".to_owned(),
        None => format!("failed: {}", pod.status.reason),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn explain(spec: Value, status: Value, pods: Vec<Pod>) -> (Option<Reason>, String) {
        let job = json!({"metadata": {"name": "sums"}, "spec": spec, "status": status});
        let facts = Facts { pods, ..Facts::default() };
        let explanation =
            explain_job(&serde_json::from_value(job).unwrap(), &facts, Timestamp::from_second(100).unwrap());
        (explanation.gate, explanation.message)
    }

    fn failed(name: &str, ended: &str) -> Pod {
        let end = json!({"terminated": {"exitCode": 3, "finishedAt": ended}});
        let json = json!({"metadata": {"name": name}, "spec": {"nodeName": "n"},
            "status": {"phase": "Failed", "containerStatuses": [{"name": "c", "state": end}]}});
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn failed_job_reports_its_limit() {
        let ended = |kind: &str, reason: &str| json!({"conditions": [{"type": kind, "status": "True", "reason": reason, "message": "Too often."}]});
        for (spec, reason, gate, message) in [
            (
                json!({"backoffLimit": 2}),
                "BackoffLimitExceeded",
                Reason::BackoffLimit,
                "has failed: its pods failed more often than its backoffLimit of 2 allows",
            ),
            (
                json!({"activeDeadlineSeconds": 30}),
                "DeadlineExceeded",
                Reason::Deadline,
                "has failed: it ran for longer than its activeDeadlineSeconds of 30",
            ),
            (json!({}), "Other", Reason::Failed, "has failed: Too often"),
        ] {
            assert_eq!(explain(spec, ended("Failed", reason), vec![]), (Some(gate), message.to_owned()));
        }
        assert_eq!(explain(json!({}), ended("Complete", ""), vec![]).0, None);
        assert_eq!(explain(json!({"suspend": true}), json!({}), vec![]).0, Some(Reason::Suspended));
        assert_eq!(explain(json!({}), json!({}), vec![]).0, Some(Reason::Controller));
    }

    #[test]
    fn job_in_backoff_reports_remaining_delay() {
        let pods = vec![failed("a", "1970-01-01T00:01:00Z"), failed("b", "1970-01-01T00:01:30Z")];
        let message = "is in back-off: 2 pods have failed (backoffLimit 6), and the next one starts in 10s";
        assert_eq!(explain(json!({}), json!({"failed": 2}), pods), (Some(Reason::BackOff), message.to_owned()));
    }
}
