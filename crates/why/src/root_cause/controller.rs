//! Diagnoses the problems that are common to several kinds of workload.

use serde_json::json;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_ready;

use super::time_limits::RETRY_SECONDS;
use super::workload::{Workload, count};
use super::{admission, lease, pod};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::event_time;
use crate::text::{counted, trimmed};

/// How many pods must fail before that is reported. A single failure is normal, for example after a node restarts.
const REPEATED_FAILURES: i32 = 3;

/// Diagnoses a StatefulSet or DaemonSet whose last attempt to create a pod failed.
pub fn failed_create(workload: &Workload<'_>) -> Option<Finding> {
    let event = workload.snapshot.last_event(workload.meta(), &["FailedCreate"])?;
    // Events outlive their cause. A later pod or revision makes the event obsolete.
    let is_later =
        |pod: &Pod| pod.metadata.creation_timestamp.seconds > event_time(event).as_second().saturating_add(1);
    let is_revised = workload
        .revisions()
        .iter()
        .any(|revision| revision.metadata.creation_timestamp.seconds > event_time(event).as_second());
    (!is_revised && !workload.pods().any(is_later)).then(|| {
        admission::diagnose(workload, workload.target(), trimmed(&event.message)).citing(event, "event FailedCreate")
    })
}

/// Diagnoses a workload that is unfinished although it has no unready pod.
pub fn without_blocked_pod(workload: &Workload<'_>) -> Finding {
    if let Some(pod) = workload.active_pods().find(|pod| workload.is_maturing(pod)) {
        let message = format!(
            "is ready, and counts as available after minReadySeconds ({})",
            workload.json["spec"]["minReadySeconds"]
        );
        return Finding::progressing(Reason::MinReadySeconds, Target::of(pod), message)
            .so(workload.object, "is waiting for this pod");
    }
    failing_pods(workload).unwrap_or_else(|| idle(workload))
}

/// Diagnoses a workload whose new pods are rejected or evicted by their kubelets again and again.
pub fn failing_pods(workload: &Workload<'_>) -> Option<Finding> {
    let is_recent = |pod: &Pod| {
        workload.snapshot.seconds_since(pod.metadata.creation_timestamp.timestamp()) < workload.allowed_seconds()
    };
    let is_rejected = |pod: &Pod| pod.status.phase == "Failed" && !pod.status.reason.is_empty();
    let failed = || workload.pods().filter(|pod| is_rejected(pod) && !workload.is_old(pod) && is_recent(pod));
    let failures = count(failed());
    let last = failed()
        .max_by_key(|pod| pod.metadata.creation_timestamp.seconds)
        .filter(|last| failures >= REPEATED_FAILURES && !workload.has_waited(last, RETRY_SECONDS))?;
    let message = format!(
        "was stopped by the kubelet of {} ({}): {}",
        last.spec.node_name,
        last.status.reason,
        trimmed(&last.status.message)
    );
    let finding = Finding::stuck(Reason::PodsFailing, Target::of(last), message)
        .so(workload.object, format!("keeps replacing its pods: {failures} have failed"));
    Some(
        finding
            .remedies(pod::unpin(workload))
            .remedies(workload.rollback())
            .advise("remove the cause that the kubelet reports")
            .external(),
    )
}

/// Diagnoses a workload that waits only for its controller to take the next step.
pub fn idle(workload: &Workload<'_>) -> Finding {
    let snapshot = workload.snapshot;
    let observed = workload.json["status"]["observedGeneration"].as_i64();
    let message = match observed {
        Some(observed) if observed < workload.meta().generation => "has a change that its controller has not seen yet",
        _ => "has no blocked pod, but its controller has not taken the next step",
    };
    let is_ignored = observed.is_none()
        && workload.pods().next().is_none()
        && snapshot.seconds_since(workload.meta().creation_timestamp.timestamp()) > workload.allowed_seconds();
    let finding = Finding::stuck(Reason::Controller, workload.object, message)
        .only_if(is_ignored)
        .advise("if this lasts, check the log of the controller-manager");
    finding.because(lease::expired(snapshot, workload.pods())).external()
}

/// Diagnoses a StatefulSet or DaemonSet that still has old pods because its update strategy is `OnDelete`.
pub fn on_delete(workload: &Workload<'_>) -> Option<Finding> {
    let next = workload
        .old_pods()
        .max_by_key(|pod| !is_pod_ready(pod))
        .filter(|_| workload.json["spec"]["updateStrategy"]["type"] == "OnDelete")?;
    let old = count(workload.old_pods());
    let message = format!(
        "has {} with an earlier template, and replaces a pod only when it is deleted (OnDelete)",
        counted(old, "pod")
    );
    let delete = Remedy::new("delete the old pods one at a time", [Action::Delete { target: Target::of(next) }])
        .but("each pod has downtime until its replacement is ready");
    let roll = workload
        .set_spec(
            "let the controller replace the pods (RollingUpdate)",
            json!({"updateStrategy": {"type": "RollingUpdate"}}),
        )
        .but("the pods restart one at a time, now and after each change, without any manual steps that the app needs");
    let remedies = if old == 1 { [delete, roll] } else { [roll, delete] };
    // Propose nothing if the workload has an owner, because an operator deletes the pods in its own order.
    let finding = Finding::held(Reason::OnDelete, workload.object, message).at(Reason::OnDelete);
    Some(if workload.meta().owner_references.is_empty() { finding.remedies(remedies) } else { finding })
}
