//! Diagnoses Jobs and CronJobs. A CronJob waits for its Job, and a Job waits until all containers of its pods end.

use squall_api::Object;
use squall_api::batch::v1::{CronJob, Job};
use squall_api::core::v1::{ContainerStatus, Pod};
use squall_api::kinds::{OneKind, is_pod_terminal};
use squall_collections::Order;

use super::finding::Finding;
use super::graph::{self, MAX_FOLLOWED};
use super::workload::{Workload, container};
use super::{connection, controller, output, pod, reference, staleness};
use crate::diagnosis::Outlook;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::symptom::{container_statuses, urgency};
use crate::text::{format_duration, mentions, trimmed};

/// Diagnoses a Job. `own` is the diagnosis from its status alone.
pub fn diagnose(workload: &Workload<'_>, job: &Job, own: Finding) -> Finding {
    let (snapshot, object) = (workload.snapshot, workload.object);
    let has = |kind: &str| job.status.conditions.iter().any(|it| it.r#type == kind && it.status == "True");
    let last_failure = || {
        let failed = workload.pods().filter(|pod| pod.status.phase == "Failed");
        Some(failed_pod(workload, failed.max_by_key(|pod| pod.metadata.creation_timestamp.seconds)?))
    };
    let with_cause = |own: Finding, cause| {
        let (reason, outlook) = (own.reason, own.outlook);
        let found = own.because(cause);
        Finding { reason: if found.reason == Reason::Failed { reason } else { found.reason }, outlook, ..found }
            .external()
    };
    if has("Complete") {
        return own;
    }
    if has("Failed") || has("FailureTarget") {
        let cause = last_failure().or_else(|| controller::failed_create(workload));
        let cause = cause.or_else(|| reference::deleted_child(snapshot, &object.into(), snapshot.age(object)));
        let own = if own.reason == Reason::BackoffLimit && cause.is_some() {
            Finding { advice: Vec::new(), ..own }
        } else {
            own
        };
        let advice = cause.is_some().then_some("a failed Job does not retry, so recreate it once the cause is removed");
        // A Job gets its final condition only after all its pods have stopped.
        let stopping = workload.pods().find(|pod| pod.metadata.deletion_timestamp.is_some() && !has("Failed"));
        let finding = with_cause(own, cause).also(stopping.map(|pod| pod::diagnose(workload, pod)));
        return advice.into_iter().fold(finding, Finding::advise);
    }
    if job.spec.suspend == Some(true) {
        return queued(snapshot, object).unwrap_or(own);
    }
    let mut pods: Vec<&Pod> = workload.pods().filter(|pod| !is_pod_terminal(pod)).collect();
    pods.order_by_key(|pod| std::cmp::Reverse(urgency(pod)));
    let waiting = pods.into_iter().take(3).map(|pod| pod::diagnose(workload, pod));
    if let Some(cause) = graph::worst(waiting) {
        // If a retry has only just started, report the failure of the previous pod instead.
        let earlier = (cause.reason == Reason::Starting).then(last_failure).flatten();
        return match earlier {
            Some(earlier) => earlier.so(object, "is retrying with another pod").only_if(false),
            None => cause.so(object, "is waiting for this pod").also(last_failure()),
        };
    }
    // The Job controller does not count a finished pod until the pod's finalizer is removed.
    let tracked = workload.pods().filter(|pod| !pod.metadata.finalizers.is_empty()).take(1).find_map(|pod| {
        let cause =
            super::deletion::blocked_controller(snapshot, &pod.clone().into(), pod.metadata.finalizers.first()?)?;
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
            .because(super::operator::blocker(snapshot, object, name)),
        None if own.reason == Reason::BackOff => with_cause(own, last_failure()),
        None => controller::without_blocked_pod(workload),
    }
}

/// Diagnoses a Job in a Kueue queue. The Job stays suspended until Kueue admits the Job's Workload.
fn queued(snapshot: &Snapshot, job: &Object) -> Option<Finding> {
    let queue = job.meta().labels.get("kueue.x-k8s.io/queue-name")?;
    let owned = snapshot.kind("workloads.kueue.x-k8s.io").and_then(|kind| snapshot.owned(kind, job.meta(), ""));
    let finding = Finding::held(Reason::Suspended, job, format!("is suspended until the queue {queue} admits it"))
        .advise("check that the queue exists and has enough quota");
    Some(finding.because(graph::worst(owned.into_iter().flatten().filter_map(|it| graph::related(snapshot, it)))))
}

/// Diagnoses a pod that has ended with a failure.
pub fn failed_pod(workload: &Workload<'_>, pod: &Pod) -> Finding {
    let mut ends = container_statuses(pod).filter_map(|status| Some((&status.name, status.state.terminated.as_ref()?)));
    let message = match ends.find(|(_, end)| end.exit_code != 0).filter(|_| pod.status.reason.is_empty()) {
        Some((name, end)) => format!(
            "has failed: its container {name} exited with {} ({}) {}",
            end.exit_code,
            end.reason,
            trimmed(&end.message)
        ),
        None => format!("has failed: {} {}", pod.status.reason, trimmed(&pod.status.message)),
    };
    let log = pod::last_output(workload.snapshot, pod);
    let own = Finding::stuck(Reason::Failed, Target::of(pod), message.trim_end_matches([' ', ':']));
    connection::follow(workload, pod, own.because(output::known_cause(workload, pod, log)).with_log(log))
}

/// Diagnoses a pod that should run to completion but is still running. Returns `None` if a container is still waiting
/// to start.
pub fn unfinished_pod(workload: &Workload<'_>, pod: &Pod) -> Option<Finding> {
    let snapshot = workload.snapshot;
    let statuses = &pod.status.container_statuses;
    let is_task = matches!(pod.spec.restart_policy.as_str(), "Never" | "OnFailure");
    let running: Vec<&ContainerStatus> = statuses.iter().filter(|it| is_task && it.state.running.is_some()).collect();
    let first = running.first().filter(|_| statuses.iter().all(|it| it.state.waiting.is_none()))?;
    let names = running.iter().map(|status| status.name.as_str()).collect::<Vec<_>>().join(", ");
    let mut ends = statuses.iter().filter_map(|status| Some((status, status.state.terminated.as_ref()?)));
    if let Some((ended, end)) = ends.find(|(_, end)| end.exit_code == 0 || pod.spec.restart_policy == "Never") {
        let message = format!(
            "does not end, because its container {names} keeps running after {} exited with {}",
            ended.name, end.exit_code
        );
        let failure = (end.exit_code != 0)
            .then(|| format!("correct the failure of {}, which restartPolicy Never does not retry", ended.name));
        let finding =
            failure.into_iter().fold(Finding::stuck(Reason::Sidecar, Target::of(pod), message), Finding::advise);
        let finding = finding.advise(format!(
            "if {names} only assists, make it a native sidecar (an init container with restartPolicy: Always), or \
             stop it when the work ends; for an injected container, configure its injector to do so"
        ));
        // The pod counts as stuck only if all running containers look like sidecars. Any other container may just need
        // more time to finish its work.
        let assists = |status: &&ContainerStatus| {
            mentions(&status.name, &["proxy", "sidecar", "agent", "envoy"])
                || container(&pod.spec, &status.name).is_some_and(|it| !it.ports.is_empty())
        };
        let is_lasting = running.iter().all(assists)
            && workload.has_elapsed(pod, end.finished_at.timestamp(), workload.allowed_seconds());
        return Some(finding.with_log(pod::last_output(snapshot, pod)).only_if(is_lasting));
    }
    let since = first.state.running.as_ref()?.started_at.timestamp();
    statuses.iter().all(|status| status.ready).then(|| {
        let time = format_duration(snapshot.now.duration_since(since));
        let log = pod::log(snapshot, pod, first);
        Finding::progressing(
            Reason::Running,
            Target::of(pod),
            format!("has been running its container {names} for {time}"),
        )
        .advise("if the work hangs, find out what it waits for; activeDeadlineSeconds limits how long it may run")
        .because(output::known_cause(workload, pod, log))
        .with_log(log)
        .only_if(false)
    })
}

/// Diagnoses a CronJob. `own` is the diagnosis from its status alone.
pub fn of_cron_job(snapshot: &Snapshot, object: &Object, cron_job: &CronJob, own: Finding) -> Finding {
    if matches!(own.reason, Reason::Suspended | Reason::Schedule | Reason::TimeZone) {
        return own;
    }
    if let Some(stale) = staleness::of_cron_job(snapshot, cron_job) {
        return stale;
    }
    let mut jobs = snapshot.owned(Job::kind(), object.meta(), "").unwrap_or_default();
    jobs.order_by_key(|job| std::cmp::Reverse(job.meta().creation_timestamp.seconds));
    let is_active = |job: &Object| cron_job.status.active.iter().any(|active| active.uid == job.meta().uid);
    let current = jobs.iter().enumerate().filter(|(index, job)| *index == 0 || is_active(job)).take(MAX_FOLLOWED);
    let cause = graph::worst(current.filter_map(|(_, job)| graph::blocker(snapshot, job)));
    let replaced = (cron_job.spec.concurrency_policy == "Replace"
        && jobs.len() == 1
        && cron_job.status.last_successful_time.is_none())
    .then(|| snapshot.last_event(object.meta(), &["SuccessfulDelete"]))
    .flatten();
    if replaced.is_some() {
        let message = "has never succeeded, because each start deletes the running Job (concurrencyPolicy Replace)";
        let finding = Finding::stuck(Reason::Concurrency, object, message).advise("use Forbid, or a longer interval");
        return finding.because(cause.filter(Finding::is_fault)).external();
    }
    let is_held = cron_job.spec.concurrency_policy == "Forbid" && !cron_job.status.active.is_empty();
    match cause.filter(|cause| cause.is_fault() || own.outlook != Outlook::Complete) {
        Some(cause) if is_held => {
            cause.so(object, "starts no other Job until this one ends (concurrencyPolicy Forbid)").last_resort(
                "only if that Job cannot finish, correct the CronJob's template and delete the Job; its work is lost",
            )
        }
        None if own.outlook == Outlook::Complete => own
            .also(jobs.iter().filter(|it| is_active(it)).take(1).filter_map(|it| graph::blocker(snapshot, it)))
            .also(reference::last_warning(snapshot, object)),
        cause => own.because(cause.or_else(|| reference::last_warning(snapshot, object))),
    }
    .external()
}
