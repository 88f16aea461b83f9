//! Finds what a Deployment's controller waits for.

use jiff::SignedDuration;
use serde_json::json;
use squall_api::apps::v1::Deployment;
use squall_api::kinds::{is_pod_ready, is_pod_terminal};
use squall_api::labels::Selector;
use squall_api::limits::Limits;
use squall_api::{Kind, Object};

use super::workload::Workload;
use super::{admission, controller, pod};
use crate::finding::{Finding, Outlook};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::text::{counted, format_duration};

/// Diagnoses a Deployment.
pub fn diagnose(workload: &Workload<'_>, deployment: &Deployment) -> Finding {
    let (status, limits) = (&deployment.status, Limits::of(deployment));
    let desired = limits.desired;
    let counts = format!(
        "{} of {desired} pods updated, {} in all (at most {}), {} available (at least {})",
        status.updated_replicas,
        status.replicas,
        limits.max_total(),
        status.available_replicas,
        limits.min_available()
    );
    let is_observed = deployment.metadata.generation <= status.observed_generation;
    if is_observed && [status.updated_replicas, status.replicas, status.available_replicas] == [desired; 3] {
        let paused = if deployment.spec.paused { " (paused)" } else { "" };
        let message = format!("is rolled out{paused}: its {desired} pods have the newest template and are available");
        return Finding::complete(workload.object, message).citing(deployment, counts);
    }
    let mut finding = unfinished(workload, deployment);
    let of_pod = std::mem::take(&mut finding.evidence);
    finding = finding.citing(deployment, counts);
    if let Some(set) = workload.new_set.filter(|_| is_observed && !deployment.spec.paused) {
        let counts = format!(
            "revision {}: {} of {} pods, {} available",
            squall_api::revision::revision(set),
            set.status.replicas,
            set.spec.replicas.unwrap_or(0),
            set.status.available_replicas
        );
        finding = finding.citing(set, counts);
    }
    finding.evidence.extend(of_pod);
    Finding { countdown: countdown(workload, deployment), ..finding }
}

/// Returns a clause that says when the progress deadline expires.
fn countdown(workload: &Workload<'_>, deployment: &Deployment) -> Option<String> {
    let spec = &deployment.spec;
    let seconds = spec.progress_deadline_seconds.filter(|seconds| *seconds < i32::MAX && !spec.paused)?;
    if has_timed_out(deployment) {
        return Some("; its progress deadline has expired".to_owned());
    }
    let progress = deployment.status.conditions.iter().find(|condition| condition.r#type == "Progressing")?;
    let left = workload.time_left(progress.last_update_time.timestamp(), seconds.into());
    Some(format!("; its progress deadline is in {}", format_duration(left.max(SignedDuration::ZERO))))
}

fn unfinished(workload: &Workload<'_>, deployment: &Deployment) -> Finding {
    if deployment.spec.paused {
        let resume = workload.remedy("resume the rollout", Action::Resume { target: workload.target() });
        return Finding::held(
            Reason::Paused,
            workload.object,
            "is paused: nothing is rolled out until it is resumed (rollout resume)",
        )
        .remedies([resume.but("all changes since the pause are rolled out")]);
    }
    let condition = |reason| deployment.status.conditions.iter().find(|condition| condition.reason == reason);
    if let Some(failure) = condition("ReplicaSetCreateError").filter(|_| workload.new_set.is_none()) {
        // The gate `ReplicaFailure` stands only for rejected pods.
        let finding = Finding { gate: None, ..admission::diagnose(workload, workload.target(), &failure.message) };
        return finding.remedies(delete_oldest_set(workload, &failure.message));
    }
    if let Some(failure) = condition("FailedCreate").filter(|_| workload.children.sets.is_empty()) {
        return admission::diagnose(workload, workload.target(), &failure.message);
    }
    if deployment.metadata.generation > deployment.status.observed_generation {
        return controller::idle(workload);
    }
    if deployment.spec.strategy.r#type == "Recreate"
        && let Some(old) = workload
            .pods()
            .find(|pod| workload.is_old(pod) && pod.metadata.deletion_timestamp.is_some() && !is_pod_terminal(pod))
    {
        return pod::diagnose(workload, old)
            .so(workload.object, "starts no new pod until all old pods are gone (strategy Recreate)");
    }
    match blocked_new_set(workload) {
        Some(cause) if cause.outlook == Outlook::Stuck => cause.so(workload.object, effect(workload, deployment)),
        Some(cause) => controller::failing_pods(workload)
            .unwrap_or_else(|| cause.so(workload.object, effect(workload, deployment))),
        None => {
            let mut finding = controller::without_blocked_pod(workload);
            if finding.reason == Reason::Controller {
                finding.gate = gate_of_next_step(workload, deployment);
            }
            if finding.reason != Reason::Controller || !has_timed_out(deployment) {
                return finding;
            }
            overlapping_selector(workload).unwrap_or(Finding { outlook: Outlook::Stuck, ..finding })
        }
    }
}

/// Returns the limit that a rollout has reached, although all its new pods are available.
fn gate_of_next_step(workload: &Workload<'_>, deployment: &Deployment) -> Option<Reason> {
    let (status, limits) = (&deployment.status, Limits::of(deployment));
    let needs_pods = workload.new_set?.spec.replicas.unwrap_or(0) < limits.desired;
    if workload.pods().any(|pod| workload.is_old(pod) && pod.metadata.deletion_timestamp.is_some()) {
        Some(Reason::Terminating)
    } else if status.available_replicas < limits.min_available() && !workload.active_pods().all(is_pod_ready) {
        Some(Reason::Available)
    } else {
        (needs_pods && status.replicas >= limits.max_total()).then_some(Reason::Surge)
    }
}

/// Returns whether the rollout of the latest generation has passed its progress deadline.
pub fn has_timed_out(deployment: &Deployment) -> bool {
    deployment.metadata.generation <= deployment.status.observed_generation
        && deployment.status.conditions.iter().any(|condition| condition.reason == "ProgressDeadlineExceeded")
}

/// Diagnoses the newest ReplicaSet, if one of its pods is unready or cannot be created.
pub fn blocked_new_set(workload: &Workload<'_>) -> Option<Finding> {
    if let Some(pod) = workload.worst_new_pod() {
        return Some(pod::diagnose(workload, pod));
    }
    let set = workload.new_set?;
    let mut conditions = set.status.conditions.iter();
    let failure = conditions.find(|condition| condition.r#type == "ReplicaFailure" && condition.status == "True")?;
    Some(admission::diagnose(workload, Target::of(set), &failure.message))
}

fn effect(workload: &Workload<'_>, deployment: &Deployment) -> String {
    let limits = Limits::of(deployment);
    let available = deployment.status.available_replicas;
    let old = workload.old_pods().count();
    if old == 0 || available > limits.min_available() {
        return format!("has {available} of {} pods available", limits.desired);
    }
    let setting = match workload.json["spec"]["strategy"]["rollingUpdate"]["maxUnavailable"].as_str() {
        Some(percentage) => format!("{percentage} of {} rounds to {}", limits.desired, limits.max_unavailable),
        None => format!("is {}", limits.max_unavailable),
    };
    format!("keeps {} until a new pod is available (maxUnavailable {setting})", counted(old, "old pod"))
}

/// Frees quota for a new ReplicaSet by deleting an empty one.
fn delete_oldest_set(workload: &Workload<'_>, rejection: &str) -> Option<Remedy> {
    let empty = || workload.children.sets.iter().filter(|set| set.spec.replicas == Some(0));
    let oldest = empty()
        .min_by_key(|set| squall_api::revision::revision(set))
        .filter(|_| rejection.contains("count/replicasets"))?;
    let limit =
        workload.set_spec("keep fewer revisions", json!({"revisionHistoryLimit": empty().count().saturating_sub(1)}));
    let delete = Remedy::new("delete the oldest one", [Action::Delete { target: Target::of(*oldest) }]);
    Some(limit.and(delete).but("you cannot roll back to a deleted revision"))
}

/// Finds another Deployment that selects this one's pods. Owner references usually make such an overlap harmless, so it
/// is reported only if nothing else explains the stuck rollout.
fn overlapping_selector(workload: &Workload<'_>) -> Option<Finding> {
    let overlaps = |object: &&Object| {
        let Object::Deployment(other) = object else { return false };
        let selector = Selector::from_label_selector(other.spec.selector.as_ref());
        other.metadata.uid != workload.meta().uid
            && selector.is_some_and(|selector| selector.matches(&workload.template.metadata.labels))
    };
    let other = workload.snapshot.list(Kind::Deployment, &workload.meta().namespace)?.into_iter().find(overlaps)?;
    let finding = Finding::stuck(
        Reason::OverlappingSelector,
        other,
        format!("also selects the pods of {}", workload.meta().name),
    )
    .so(workload.object, "has passed its progress deadline, although none of its pods is blocked");
    Some(finding.advise("recreate one of the Deployments with a selector that matches only its own pods").external())
}
