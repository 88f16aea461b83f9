//! Diagnoses Jobs. A Job waits until all containers of its pods end.

use squall_api::batch::v1::{Job, JobCondition};
use squall_api::core::v1::{Event, Pod};
use squall_api::kinds::is_pod_terminal;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};
use squall_collections::Order;

use super::workload::{Workload, count};
use super::{controller, finalizer, operator, pod, reference, task, wait};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::{Snapshot, as_event, event_time};
use crate::status::{container_statuses, urgency};
use crate::text::{format_duration, trimmed};

/// The initial back-off of a Job in Kubernetes, in seconds. The delay doubles with each failure, up to
/// `MAX_BACKOFF_SECONDS`.
const INITIAL_BACKOFF_SECONDS: i64 = 10;
const MAX_BACKOFF_SECONDS: i64 = 600;
/// How many unfinished pods are diagnosed, starting with the one that most likely blocks the Job.
const MAX_PODS: usize = 3;
/// The apiserver shortens `generateName` to this length.
const MAX_NAME_PREFIX: usize = 58;

/// Diagnoses a Job.
pub fn diagnose(workload: &Workload<'_>, job: &Job) -> Finding {
    let finding = if condition(job, "Complete").is_some() {
        Finding::complete(workload.object, "is complete")
    } else if let Some(limit) = exceeded_limit(job) {
        failed(workload, job, limit)
    } else if job.spec.suspend == Some(true) {
        let message = "is suspended: no pods run until spec.suspend is false";
        let own = Finding::held(Reason::Suspended, workload.object, message).advise("set spec.suspend to false");
        queued(workload.snapshot, workload.object).unwrap_or(own.external()).at(Reason::Suspended)
    } else {
        unfinished(workload, job)
    };
    let desired = job.spec.completions.or(job.spec.parallelism).unwrap_or(1);
    let failures = if job.status.failed > 0 { format!(", {} failed", job.status.failed) } else { String::new() };
    finding.citing(job, format!("{} of {desired} pods succeeded{failures}", job.status.succeeded))
}

fn condition<'a>(job: &'a Job, kind: &str) -> Option<&'a JobCondition> {
    job.status.conditions.iter().find(|condition| condition.r#type == kind && condition.status == "True")
}

/// Names the limit that made a Job fail. Returns `None` if the Job has not failed.
pub fn exceeded_limit(job: &Job) -> Option<Finding> {
    let condition = condition(job, "Failed").or_else(|| condition(job, "FailureTarget"))?;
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
    Some(Finding::stuck(gate, Target::of(job), format!("has failed: {limit}")).at(gate))
}

fn failed(workload: &Workload<'_>, job: &Job, limit: Finding) -> Finding {
    let (snapshot, object) = (workload.snapshot, workload.object);
    let pull = (limit.reason == Reason::Deadline).then(|| slow_pull(snapshot, job)).flatten();
    let cause = pull.or_else(|| last_failure(workload)).or_else(|| controller::failed_create(workload));
    let cause = cause.or_else(|| reference::deleted_child(snapshot, &object.into(), snapshot.age(object)));
    let limit = match limit.reason {
        Reason::Deadline => limit.advise("recreate the Job with a larger activeDeadlineSeconds, or with less work"),
        _ if cause.is_none() => limit.advise("correct the command of its pods, and recreate the Job"),
        _ => limit,
    };
    let advice = cause.is_some().then_some("a failed Job does not retry, so recreate it once the cause is removed");
    // A Job gets its final condition only after all its pods have stopped.
    let stopping =
        workload.pods().find(|pod| pod.metadata.deletion_timestamp.is_some() && condition(job, "Failed").is_none());
    let finding = with_cause(limit, cause).also(stopping.map(|pod| pod::diagnose(workload, pod)));
    advice.into_iter().fold(finding, Finding::advise)
}

/// Finds an image pull that took most of a Job's time, or never ended. The pod may be gone, but its events remain.
fn slow_pull(snapshot: &Snapshot, job: &Job) -> Option<Finding> {
    let meta = &job.metadata;
    let is_of_job = |event: &&Event| {
        // The name of a pod consists of the Job's name, the index in an indexed Job, and a random suffix.
        let parts = if job.spec.completion_mode.as_deref() == Some("Indexed") { 3 } else { 2 };
        let name = &event.involved_object.name;
        let is_truncated = name.get(..MAX_NAME_PREFIX).is_some_and(|prefix| meta.name.starts_with(prefix));
        (is_truncated || name.rsplitn(parts, '-').last() == Some(&meta.name))
            && event_time(event) >= meta.creation_timestamp.timestamp()
    };
    let pulls = snapshot.selected(Kind::Event, &meta.namespace, "", "reason=Pulling")?.iter().filter_map(as_event);
    let pull = pulls.filter(is_of_job).max_by_key(|event| event_time(event))?;
    let pod = &pull.involved_object;
    let events = snapshot.events(&ObjectMeta {
        namespace: meta.namespace.clone(),
        uid: pod.uid.clone(),
        ..ObjectMeta::default()
    });
    // A pull may still end after the deadline.
    let deadline =
        condition(job, "FailureTarget").or_else(|| condition(job, "Failed"))?.last_transition_time.timestamp();
    let is_result = |event: &&Event| {
        event.involved_object.field_path == pod.field_path
            && matches!(&*event.reason, "Pulled" | "Started" | "Failed")
            && event_time(event) <= deadline
    };
    let state = match events.iter().copied().rfind(is_result) {
        None => "was still waiting for its image at the deadline".to_owned(),
        Some(result) => {
            let took = event_time(result).duration_since(event_time(pull));
            let is_slow = result.reason != "Failed" && took.as_secs() > job.spec.active_deadline_seconds? / 2;
            is_slow.then(|| format!("waited {} for its image", format_duration(took)))?
        }
    };
    (!events.is_empty()).then(|| {
        let message = format!("{state}: {}", trimmed(&pull.message));
        Finding::stuck(Reason::Image, Target::new(Kind::Pod, &meta.namespace, &pod.name), message)
            .citing(pull, "event Pulling")
            .advise("activeDeadlineSeconds includes the pull, so raise it, or use a smaller image or a closer registry")
    })
}

/// Adds the failure of a pod to the state of its Job. Only the Job decides the outlook, because it may retry.
fn with_cause(own: Finding, cause: Option<Finding>) -> Finding {
    let (reason, outlook) = (own.reason, own.outlook);
    let found = own.because(cause);
    Finding { reason: if found.reason == Reason::Failed { reason } else { found.reason }, outlook, ..found }.external()
}

fn last_failure(workload: &Workload<'_>) -> Option<Finding> {
    let failed = workload.pods().filter(|pod| pod.status.phase == "Failed");
    let pod = failed.max_by_key(|pod| pod.metadata.creation_timestamp.seconds)?;
    Some(task::failed_pod(workload, pod).citing(pod, "phase Failed"))
}

/// Describes the back-off after a failure, before the next pod is created.
fn backoff(workload: &Workload<'_>, job: &Job) -> Option<Finding> {
    let failed = || workload.pods().filter(|pod| pod.status.phase == "Failed");
    let ends = failed().flat_map(container_statuses).filter_map(|status| status.state.terminated.as_ref());
    let ended = ends.map(|end| end.finished_at.timestamp()).max()?;
    let failures = job.status.failed.max(count(failed()));
    let doublings = u32::try_from(failures.saturating_sub(1)).unwrap_or(0);
    let seconds = INITIAL_BACKOFF_SECONDS.saturating_mul(2_i64.saturating_pow(doublings)).min(MAX_BACKOFF_SECONDS);
    let left = workload.time_left(ended, seconds);
    let when = if left.is_positive() { format!("in {}", format_duration(left)) } else { "at any moment".to_owned() };
    let limit = job.spec.backoff_limit.unwrap_or(6);
    let message =
        format!("is in back-off: {failures} pods have failed (backoffLimit {limit}), and the next one starts {when}");
    let own = Finding::progressing(Reason::BackOff, workload.object, message).at(Reason::BackOff);
    Some(with_cause(own.advise("correct the error in the log of its last pod"), last_failure(workload)))
}

fn unfinished(workload: &Workload<'_>, job: &Job) -> Finding {
    let (snapshot, object) = (workload.snapshot, workload.object);
    let mut pods: Vec<&Pod> = workload.pods().filter(|pod| !is_pod_terminal(pod)).collect();
    pods.order_by_key(|pod| std::cmp::Reverse(urgency(pod)));
    let waiting = snapshot.at_most(MAX_PODS, "unfinished pods of a Job", pods).map(|pod| pod::diagnose(workload, pod));
    if let Some(cause) = wait::worst(waiting) {
        // If a retry has only just started, report the failure of the previous pod instead.
        let earlier = (cause.reason == Reason::Starting).then(|| last_failure(workload)).flatten();
        return match earlier {
            Some(earlier) => {
                Finding { gate: cause.gate, ..earlier }.so(object, "is retrying with another pod").only_if(false)
            }
            None => cause.so(object, "is waiting for this pod").also(last_failure(workload)),
        };
    }
    // The Job controller does not count a finished pod until the pod's finalizer is removed.
    let tracked = workload.pods().filter(|pod| !pod.metadata.finalizers.is_empty()).take(1).find_map(|pod| {
        let cause = finalizer::blocked_controller(snapshot, &pod.clone().into(), pod.metadata.finalizers.first()?)?;
        Some(cause.so(Target::of(pod), "has ended, but keeps its finalizer").so(object, "cannot count this pod"))
    });
    if let Some(cause) = tracked.or_else(|| controller::failed_create(workload)) {
        return cause;
    }
    match workload.json["spec"]["managedBy"].as_str().filter(|name| *name != "kubernetes.io/job-controller") {
        _ if job.spec.parallelism == Some(0) => {
            Finding::held(Reason::Suspended, object, "has a parallelism of 0").advise("raise spec.parallelism")
        }
        Some(name) => Finding::progressing(Reason::Controller, object, format!("is left to {name} by spec.managedBy"))
            .advise("check that this controller is running")
            .because(operator::blocker(snapshot, object, name)),
        None => backoff(workload, job).unwrap_or_else(|| controller::without_blocked_pod(workload)),
    }
}

/// Diagnoses a Job in a Kueue queue. The Job stays suspended until Kueue admits the Job's Workload.
fn queued(snapshot: &Snapshot, job: &Object) -> Option<Finding> {
    let queue = job.meta().labels.get("kueue.x-k8s.io/queue-name")?;
    let owned = snapshot.kind("workloads.kueue.x-k8s.io").and_then(|kind| snapshot.owned(kind, job.meta(), ""));
    let finding = Finding::held(Reason::Suspended, job, format!("is suspended until the queue {queue} admits it"))
        .advise("check that the queue exists and has enough quota");
    Some(finding.because(wait::worst(owned.into_iter().flatten().filter_map(|it| wait::related(snapshot, it)))))
}
