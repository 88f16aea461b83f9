//! Explains what a rollout or a set of pods is waiting for.

use jiff::{SignedDuration, Timestamp};
use squall_api::Object;
use squall_api::apps::v1::{Deployment, DeploymentCondition, ReplicaSet};
use squall_api::core::v1::{Pod, ReplicationController};
use squall_api::kinds::is_pod_active;
use squall_api::limits::Limits;
use squall_api::revision;
use squall_api::timing::lasts;
use squall_collections::Order;

use super::facts::{Facts, is_of_set};
use super::pod;
use crate::explanation::{Evidence, Explanation};
use crate::reason::Reason;
use crate::text::format_duration;

/// The replicas of a ReplicaSet, a ReplicationController or a DaemonSet.
pub struct Replicas {
    pub desired: i32,
    pub current: i32,
    pub available: i32,
    /// Why the controller cannot create or delete pods.
    pub failure: Option<String>,
    pub min_ready_seconds: i32,
}

/// Returns why a ReplicaSet cannot create pods.
pub fn failure_of_set(set: &ReplicaSet) -> Option<String> {
    let mut conditions = set.status.conditions.iter();
    conditions.find(|c| c.r#type == "ReplicaFailure" && c.status == "True").map(|condition| condition.message.clone())
}

/// Returns why a ReplicationController cannot create pods.
pub fn failure_of_controller(controller: &ReplicationController) -> Option<String> {
    let mut conditions = controller.status.conditions.iter();
    conditions.find(|c| c.r#type == "ReplicaFailure" && c.status == "True").map(|condition| condition.message.clone())
}

/// Explains the state of a ReplicaSet, a ReplicationController or a DaemonSet.
pub fn explain_replicas(object: &Object, replicas: &Replicas, facts: &Facts, now: Timestamp) -> Explanation {
    let own_evidence = Evidence::about(
        object.clone(),
        format!("{} of {} pods, {} available", replicas.current, replicas.desired, replicas.available),
    );
    if let Some(failure) = &replicas.failure {
        return Explanation::pods_rejected(failure).with_evidence([own_evidence]);
    }
    if let Some((pod, explanation)) = least_available_pod(facts.pods.iter(), facts, replicas.min_ready_seconds, now) {
        let message = format!(
            "has {} of {} pods available: pod {} {}",
            replicas.available, replicas.desired, pod.metadata.name, explanation.message
        );
        return Explanation { message, ..explanation }.with_evidence([own_evidence]);
    }
    if replicas.current != replicas.desired || replicas.available < replicas.desired {
        let message = format!(
            "has {} of {} pods available: its controller has not acted yet",
            replicas.available, replicas.desired
        );
        return Explanation::blocked(Reason::Controller, message).with_evidence([own_evidence]);
    }
    Explanation::unblocked(format!("has its {} pods, all available", replicas.desired)).with_evidence([own_evidence])
}

/// Explains the state of a Deployment.
pub fn explain_deployment(deployment: &Deployment, facts: &Facts, now: Timestamp) -> Explanation {
    let status = &deployment.status;
    let limits = Limits::of(deployment);
    let own_evidence = Evidence::about(
        deployment.clone(),
        format!(
            "{} of {} pods updated, {} in all (at most {}), {} available (at least {})",
            status.updated_replicas,
            limits.desired,
            status.replicas,
            limits.max_total(),
            status.available_replicas,
            limits.min_available()
        ),
    );
    let mut explanation = explain_progress(deployment, &limits, facts, now);
    explanation.evidence.insert(0, own_evidence);
    match deadline(deployment, facts, now).filter(|_| explanation.gate.is_some_and(|gate| gate != Reason::Paused)) {
        Some(Deadline::Expired) => explanation.message.push_str("; its progress deadline has expired"),
        Some(Deadline::In(remaining)) => {
            let time = if remaining.is_negative() { "0s".to_owned() } else { format_duration(remaining) };
            let countdown = format!("; its progress deadline is in {time}");
            explanation.message.push_str(&countdown);
            explanation.countdown = Some(countdown);
        }
        None => {}
    }
    explanation
}

fn explain_progress(deployment: &Deployment, limits: &Limits, facts: &Facts, now: Timestamp) -> Explanation {
    let status = &deployment.status;
    let complete = status.updated_replicas == limits.desired
        && status.replicas == limits.desired
        && status.available_replicas == limits.desired;
    let observed = deployment.metadata.generation <= status.observed_generation;
    if complete && observed {
        let paused_note = if deployment.spec.paused { " (paused)" } else { "" };
        return Explanation::unblocked(format!(
            "is rolled out{paused_note}: its {} pods have the newest template and are available",
            limits.desired
        ));
    }
    if deployment.spec.paused {
        let message = "is paused: nothing is rolled out until it is resumed (rollout resume)";
        return Explanation::blocked(Reason::Paused, message);
    }
    if !observed {
        return Explanation::unobserved(deployment.metadata.generation, status.observed_generation);
    }
    if let Some(failure) = condition(deployment, "ReplicaFailure").filter(|condition| condition.status == "True") {
        return Explanation::pods_rejected(&failure.message);
    }
    let mut sets = facts.sets.clone();
    let Some(new) = revision::find_new(deployment, &mut sets).and_then(|index| sets.get(index)) else {
        return Explanation::blocked(Reason::Controller, "has no ReplicaSet for its template yet");
    };
    let set_evidence = Evidence::about(
        new.clone(),
        format!(
            "revision {}: {} of {} pods, {} available",
            revision::revision(new),
            new.status.replicas,
            new.spec.replicas.unwrap_or(0),
            new.status.available_replicas
        ),
    );
    if let Some(failure) = failure_of_set(new) {
        return Explanation::pods_rejected(&failure).with_evidence([set_evidence]);
    }
    if let Some((pod, explanation)) =
        least_available_pod(facts.pods_of(new), facts, deployment.spec.min_ready_seconds, now)
    {
        let message = format!(
            "is waiting for a new pod: {} {}{}",
            pod.metadata.name,
            explanation.message,
            consequence(limits, status.replicas, status.available_replicas)
        );
        return Explanation { message, evidence: vec![set_evidence], ..explanation }
            .with_evidence(explanation.evidence);
    }
    explain_next_step(deployment, limits, new, facts, now).with_evidence([set_evidence])
}

/// Explains why a rollout does not continue, although all its new pods are available.
fn explain_next_step(
    deployment: &Deployment,
    limits: &Limits,
    new: &ReplicaSet,
    facts: &Facts,
    now: Timestamp,
) -> Explanation {
    let status = &deployment.status;
    let old = || facts.pods.iter().filter(|pod| !is_of_set(pod, new));
    if let Some(terminating) = old().find(|pod| pod.metadata.deletion_timestamp.is_some()) {
        let explanation = pod::explain_pod(terminating, facts, 0, now);
        let message =
            format!("is waiting for an old pod to terminate: {} {}", terminating.metadata.name, explanation.message);
        return Explanation { gate: Some(Reason::Terminating), message, ..explanation };
    }
    if status.available_replicas < limits.min_available()
        && let Some((pod, explanation)) = least_available_pod(old(), facts, deployment.spec.min_ready_seconds, now)
    {
        let message = format!(
            "has only {} pods available and may delete none: old pod {} {}",
            status.available_replicas, pod.metadata.name, explanation.message
        );
        return Explanation { gate: Some(Reason::Available), message, ..explanation };
    }
    if status.replicas >= limits.max_total() && new.spec.replicas.unwrap_or(0) < limits.desired {
        let message = format!(
            "has the maximum number of pods ({}): an old pod must be deleted before a new one is created",
            limits.max_total()
        );
        return Explanation::blocked(Reason::Surge, message);
    }
    let message = "has no blocked pod, but its controller has not taken the next step";
    Explanation::controller_inactive(message)
}

/// Returns a clause that says what the rollout cannot do while a new pod is unavailable.
fn consequence(limits: &Limits, total: i32, available: i32) -> String {
    let mut parts = Vec::new();
    if total >= limits.max_total() {
        parts.push(format!("no more pods may be created (at most {})", limits.max_total()));
    }
    if available <= limits.min_available() {
        parts.push(format!("no old one may be deleted (at least {} available)", limits.min_available()));
    }
    if parts.is_empty() { String::new() } else { format!("; until then {}", parts.join(" and ")) }
}

/// Returns the pod that is furthest from being available, with its explanation. A failing pod is preferred to a pod
/// that only needs time.
pub fn least_available_pod<'a>(
    pods: impl Iterator<Item = &'a Pod>,
    facts: &Facts,
    min_ready_seconds: i32,
    now: Timestamp,
) -> Option<(&'a Pod, Explanation)> {
    let mut active: Vec<&Pod> = pods.filter(|pod| is_pod_active(pod)).collect();
    active.order_by_key(|pod| pod::urgency(pod));
    let mut explained = active.into_iter().rev().map(|pod| (pod, pod::explain_pod(pod, facts, min_ready_seconds, now)));
    explained.find(|(_, explanation)| explanation.gate.is_some())
}

fn condition<'a>(deployment: &'a Deployment, kind: &str) -> Option<&'a DeploymentCondition> {
    deployment.status.conditions.iter().find(|condition| condition.r#type == kind)
}

/// The state of a rollout's progress deadline.
enum Deadline {
    /// The controller has reported that the deadline was exceeded.
    Expired,
    /// The remaining time. It is negative if the deadline has passed, but the controller has not noticed yet.
    In(SignedDuration),
}

/// Returns the progress deadline of a rollout, if it has one.
fn deadline(deployment: &Deployment, facts: &Facts, now: Timestamp) -> Option<Deadline> {
    let seconds = deployment.spec.progress_deadline_seconds.filter(|seconds| *seconds < i32::MAX)?;
    let progressing = condition(deployment, "Progressing")?;
    if progressing.reason == "ProgressDeadlineExceeded" {
        return Some(Deadline::Expired);
    }
    let allowed = SignedDuration::try_from(lasts(seconds.into(), facts.node.as_ref())).unwrap_or(SignedDuration::MAX);
    let remaining = allowed.saturating_sub(now.duration_since(progressing.last_update_time.timestamp()));
    Some(Deadline::In(remaining))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Cause;
    use serde_json::{Value, json};
    use squall_api::Kind;

    fn deployment(spec: Value, status: Value) -> Deployment {
        let json = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "kubia", "uid": "d", "generation": 2},
            "spec": spec, "status": status});
        Deployment::try_from(Object::from_json(Kind::Deployment, json).unwrap()).unwrap()
    }

    fn spec() -> Value {
        json!({"replicas": 3, "progressDeadlineSeconds": 600, "minReadySeconds": 10,
            "strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}})
    }

    fn status(updated: i32, replicas: i32, available: i32) -> Value {
        json!({"observedGeneration": 2, "updatedReplicas": updated, "replicas": replicas, "availableReplicas": available,
            "conditions": [{"type": "Progressing", "status": "True", "reason": "ReplicaSetUpdated", "lastUpdateTime": "1970-01-01T00:10:00Z"}]})
    }

    fn facts(pod_status: Value) -> Facts {
        let set = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": "kubia-1", "uid": "s"}, "spec": {"replicas": 1}, "status": {"replicas": 1}});
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "kubia-1-x", "uid": "p",
            "ownerReferences": [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "kubia-1", "uid": "s", "controller": true}]},
            "spec": {"nodeName": "n"}, "status": pod_status});
        Facts {
            sets: vec![ReplicaSet::try_from(Object::from_json(Kind::ReplicaSet, set).unwrap()).unwrap()],
            pods: vec![Pod::try_from(Object::from_json(Kind::Pod, pod).unwrap()).unwrap()],
            ..Facts::default()
        }
    }

    fn explain(deployment: &Deployment, facts: &Facts) -> Explanation {
        explain_deployment(deployment, facts, Timestamp::from_second(700).unwrap())
    }

    #[test]
    fn unready_new_pod_blocks_rollout() {
        let explanation = explain(&deployment(spec(), status(1, 4, 3)), &facts(json!({})));
        assert_eq!(explanation.gate, Some(Reason::Probe));
        assert_eq!(
            explanation.message,
            "is waiting for a new pod: kubia-1-x is running, but its probes have not passed yet; until then no \
             more pods may be created (at most 4) and no old one may be deleted (at least 3 available); its progress \
             deadline is in 8m20s"
        );
        assert!(explanation.message_without_countdown().ends_with("(at least 3 available)"), "{explanation:?}");
        let objects: Vec<&str> = explanation.evidence.iter().map(|evidence| evidence.object.as_str()).collect();
        assert_eq!(objects, ["deployment.apps/kubia", "replicaset.apps/kubia-1", "pod/kubia-1-x"]);
    }

    #[test]
    fn deployment_has_remedy_of_its_new_pod() {
        let waiting = json!({"reason": "CreateContainerConfigError", "message": "secret \"key\" not found"});
        let pod_status = json!({"containerStatuses": [{"name": "c", "state": {"waiting": waiting}}]});
        let explanation = explain(&deployment(spec(), status(1, 4, 3)), &facts(pod_status));
        assert_eq!(explanation.remedy().unwrap(), "create the secret key, or remove it from the pod");
    }

    #[test]
    fn ready_new_pod_waits_for_min_ready_seconds() {
        let ready =
            json!({"conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": "1970-01-01T00:11:37Z"}]});
        let explanation = explain(&deployment(spec(), status(1, 4, 3)), &facts(ready));
        assert_eq!(explanation.gate, Some(Reason::MinReadySeconds));
        assert!(explanation.message.contains("counts as available in 7s"), "{}", explanation.message);
    }

    #[test]
    fn complete_paused_unobserved_and_rejected_take_precedence() {
        assert_eq!(explain(&deployment(spec(), status(3, 3, 3)), &Facts::default()).gate, None);
        let mut paused = deployment(spec(), status(1, 4, 4));
        paused.spec.paused = true;
        assert_eq!(explain(&paused, &Facts::default()).gate, Some(Reason::Paused));
        let mut unseen = deployment(spec(), status(3, 3, 3));
        unseen.metadata.generation = 3;
        let explanation = explain(&unseen, &Facts::default());
        assert_eq!((explanation.gate, explanation.cause), (Some(Reason::Controller), Cause::ControllerInactive));
        let mut rejected = deployment(spec(), status(0, 3, 3));
        let failure =
            json!({"type": "ReplicaFailure", "status": "True", "message": "pods \"x\" is forbidden: exceeded quota"});
        rejected.status.conditions.push(serde_json::from_value(failure).unwrap());
        let explanation = explain(&rejected, &Facts::default());
        assert!(
            explanation.gate == Some(Reason::ReplicaFailure) && explanation.message.contains("exceeded quota"),
            "{explanation:?}"
        );
    }
}
