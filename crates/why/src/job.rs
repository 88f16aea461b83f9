//! Explains what a Job is waiting for, or which limit caused it to fail.

use jiff::{SignedDuration, Timestamp};
use squall_api::batch::v1::{Job, JobCondition};
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_active;
use squall_api::timing::lasts;

use crate::facts::Facts;
use crate::pod::{human, trimmed};
use crate::rollout::worst;
use crate::{Answer, Evidence};

/// Kubernetes' initial and maximum Job back-off, in seconds. The delay doubles with each failure.
const FIRST: i64 = 10;
const LONGEST: i64 = 600;

/// Explains the state of a Job.
pub fn of(job: &Job, facts: &Facts, now: Timestamp) -> Answer {
    let (spec, status) = (&job.spec, &job.status);
    let wanted = spec.completions.or(spec.parallelism).unwrap_or(1);
    let mut counts = format!("{} of {wanted} pods succeeded", status.succeeded);
    if status.failed > 0 {
        counts.push_str(&format!(", {} failed", status.failed));
    }
    let own = Evidence::of(job.clone(), counts);
    let is = |kind: &str| status.conditions.iter().find(|one| one.r#type == kind && one.status == "True");
    let answer = if is("Complete").is_some() {
        Answer::free("is complete")
    } else if let Some(failed) = is("Failed").or_else(|| is("FailureTarget")) {
        failure(job, failed, facts)
    } else if spec.suspend == Some(true) {
        Answer::held("Suspended", "is suspended: no pods run until spec.suspend is false")
    } else if let Some((pod, answer)) = worst(facts.pods.iter(), facts, 0, now) {
        Answer { says: format!("is waiting for its pod {}, which {}", pod.metadata.name, answer.says), ..answer }
    } else if let Some(answer) = backoff(job, facts, now) {
        answer
    } else if let Some(event) = facts.last_event(&job.metadata.uid, &["FailedCreate"]).filter(|_| facts.pods.is_empty())
    {
        let says = format!("cannot create pods: {}", trimmed(&event.message));
        Answer::held("ReplicaFailure", says).with([Evidence::of(event.clone(), "event FailedCreate")])
    } else if facts.pods.is_empty() {
        Answer::held("Controller", "has no pods: its controller has not acted yet")
    } else {
        Answer::free(format!("is running: {} of {wanted} pods have succeeded", status.succeeded))
    };
    answer.with([own])
}

/// Explains a failed Job by the limit that it reached, with the last failed pod as evidence.
fn failure(job: &Job, condition: &JobCondition, facts: &Facts) -> Answer {
    let spec = &job.spec;
    let (gate, limit) = match condition.reason.as_str() {
        "BackoffLimitExceeded" => {
            let limit = spec.backoff_limit.unwrap_or(6);
            ("BackoffLimit", format!("its pods failed more often than its backoffLimit of {limit} allows"))
        }
        "DeadlineExceeded" => {
            let limit = spec.active_deadline_seconds.unwrap_or(0);
            ("Deadline", format!("it ran for longer than its activeDeadlineSeconds of {limit}"))
        }
        "MaxFailedIndexesExceeded" => {
            let limit = spec.max_failed_indexes.unwrap_or(0);
            ("FailedIndexes", format!("more indexes failed than its maxFailedIndexes of {limit} allows"))
        }
        "FailedIndexes" => {
            let failed = job.status.failed_indexes.as_deref().unwrap_or_default();
            ("FailedIndexes", format!("these indexes failed: {failed}"))
        }
        "PodFailurePolicy" => {
            ("FailurePolicy", format!("its podFailurePolicy matched: {}", trimmed(&condition.message)))
        }
        _ => ("Failed", trimmed(&condition.message).to_owned()),
    };
    let last = last_failed(facts).map(|(pod, _)| Evidence::of(pod.clone(), end_of(pod)));
    Answer::held(gate, format!("has failed: {limit}")).with(last)
}

/// Explains the back-off after a failure, before the next pod is created.
fn backoff(job: &Job, facts: &Facts, now: Timestamp) -> Option<Answer> {
    if facts.pods.iter().any(is_pod_active) {
        return None;
    }
    let (pod, ended) = last_failed(facts)?;
    let failures = facts.pods.iter().filter(|pod| pod.status.phase == "Failed").count();
    let failures = job.status.failed.max(i32::try_from(failures).unwrap_or(i32::MAX));
    let doublings = u32::try_from(failures.saturating_sub(1)).unwrap_or(0);
    let seconds = FIRST.saturating_mul(2_i64.saturating_pow(doublings)).min(LONGEST);
    let pause = SignedDuration::try_from(lasts(seconds, facts.node.as_ref())).unwrap_or(SignedDuration::MAX);
    let left = pause.saturating_sub(now.duration_since(ended));
    let limit = job.spec.backoff_limit.unwrap_or(6);
    let when = if left.is_positive() { format!("in {}", human(left)) } else { "at any moment".to_owned() };
    let says =
        format!("is in back-off: {failures} pods have failed (backoffLimit {limit}), and the next one starts {when}");
    Some(Answer::held("BackOff", says).with([Evidence::of(pod.clone(), end_of(pod))]))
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
fn end_of(pod: &Pod) -> String {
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

    fn told(spec: Value, status: Value, pods: Vec<Pod>) -> (Option<&'static str>, String) {
        let job = json!({"metadata": {"name": "sums"}, "spec": spec, "status": status});
        let facts = Facts { pods, ..Facts::default() };
        let answer = of(&serde_json::from_value(job).unwrap(), &facts, Timestamp::from_second(100).unwrap());
        (answer.gate, answer.says)
    }

    fn failed(name: &str, ended: &str) -> Pod {
        let end = json!({"terminated": {"exitCode": 3, "finishedAt": ended}});
        let json = json!({"metadata": {"name": name}, "spec": {"nodeName": "n"},
            "status": {"phase": "Failed", "containerStatuses": [{"name": "c", "state": end}]}});
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn a_job_that_failed_names_its_limit() {
        let ended = |kind: &str, reason: &str| json!({"conditions": [{"type": kind, "status": "True", "reason": reason, "message": "Too often."}]});
        for (spec, reason, gate, says) in [
            (
                json!({"backoffLimit": 2}),
                "BackoffLimitExceeded",
                "BackoffLimit",
                "has failed: its pods failed more often than its backoffLimit of 2 allows",
            ),
            (
                json!({"activeDeadlineSeconds": 30}),
                "DeadlineExceeded",
                "Deadline",
                "has failed: it ran for longer than its activeDeadlineSeconds of 30",
            ),
            (json!({}), "Other", "Failed", "has failed: Too often"),
        ] {
            assert_eq!(told(spec, ended("Failed", reason), vec![]), (Some(gate), says.to_owned()));
        }
        assert_eq!(told(json!({}), ended("Complete", ""), vec![]).0, None);
        assert_eq!(told(json!({"suspend": true}), json!({}), vec![]).0, Some("Suspended"));
        assert_eq!(told(json!({}), json!({}), vec![]).0, Some("Controller"));
    }

    #[test]
    fn a_job_in_back_off_says_how_long_it_waits() {
        let pods = vec![failed("a", "1970-01-01T00:01:00Z"), failed("b", "1970-01-01T00:01:30Z")];
        let says = "is in back-off: 2 pods have failed (backoffLimit 6), and the next one starts in 10s";
        assert_eq!(told(json!({}), json!({"failed": 2}), pods), (Some("BackOff"), says.to_owned()));
    }
}
