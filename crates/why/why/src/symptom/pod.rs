//! Explains what a pod is waiting for.

use jiff::{SignedDuration, Timestamp};
use squall_api::core::v1::{ContainerStatus, Event, Pod};
use squall_api::kinds::{is_pod_ready, is_pod_terminal, pod_condition};
use squall_api::timing::lasts;

use super::facts::Facts;
use super::{claim, init};
use crate::cause::{Cause, Termination};
use crate::explanation::{Evidence, Explanation};
use crate::reason::Reason;
use crate::snapshot::event_time;
use crate::text::{format_duration, trimmed};

/// Explains why a pod is not available. The pod must stay ready for `min_ready_seconds` to count as available.
pub fn explain_pod(pod: &Pod, facts: &Facts, min_ready_seconds: i32, now: Timestamp) -> Explanation {
    let evidence = |message: &str| Evidence::about(pod.clone(), message);
    let status = &pod.status;
    if let Some(deleted) = pod.metadata.deletion_timestamp {
        let remaining = deleted.timestamp().duration_since(now);
        let explanation = if remaining.is_negative() {
            let overdue = format_duration(remaining.saturating_mul(-1));
            let message = format!("should have terminated {overdue} ago, but its kubelet has not confirmed it");
            Explanation::blocked(Reason::Terminating, message).caused_by(Cause::TerminationUnconfirmed)
        } else {
            let message = format!("is being deleted, and has {} left to terminate", format_duration(remaining));
            Explanation::blocked(Reason::Terminating, message)
        };
        return explanation.with_evidence([evidence("it has a deletionTimestamp")]);
    }
    if is_pod_terminal(pod) {
        let detail = if status.message.is_empty() { String::new() } else { format!(": {}", status.message) };
        return Explanation::unblocked(format!("has ended ({}){detail}", status.phase))
            .with_evidence([evidence(&format!("phase {}", status.phase))]);
    }
    if pod.spec.node_name.is_empty() {
        return unscheduled(pod, facts).with_evidence([evidence("no nodeName")]);
    }
    if let Some(explanation) = init::explain_init_container(pod, now) {
        return explanation;
    }
    let statuses = status.init_container_statuses.iter().chain(&status.container_statuses);
    if let Some((container, reason, message)) = statuses.filter_map(waiting).next() {
        let problems = ["FailedMount", "FailedAttachVolume"];
        let mount = facts.last_event(&pod.metadata.uid, &problems).filter(|_| reason == "ContainerCreating");
        let explanation = match (reason.as_str(), mount) {
            ("ContainerCreating" | "PodInitializing", None) => {
                Explanation::blocked(Reason::Starting, format!("is starting its container {container} ({reason})"))
            }
            (_, Some(event)) => {
                Explanation::blocked(Reason::Volumes, format!("is waiting for a volume: {}", trimmed(&event.message)))
                    .caused_by(Cause::Reported(trimmed(&event.message).to_owned()))
            }
            (_, None) => failing_container(pod, facts, &container, &reason, trimmed(&message)),
        };
        return explanation.with_evidence([evidence(&format!("container {container} waiting: {reason}"))]);
    }
    if status.container_statuses.is_empty() && status.phase == "Pending" {
        let message = format!("is bound to the node {}, whose kubelet has not started it yet", pod.spec.node_name);
        let cause = Cause::NotStarted { node: pod.spec.node_name.clone() };
        return Explanation::blocked(Reason::Unbegun, message)
            .caused_by(cause)
            .with_evidence([evidence("no containerStatuses")]);
    }
    if !is_pod_ready(pod) {
        return unready(pod, facts).with_evidence([evidence("its condition Ready is False")]);
    }
    let since = pod_condition(pod, "Ready").map_or(now, |condition| condition.last_transition_time.timestamp());
    let ready_for = now.duration_since(since);
    let required =
        SignedDuration::try_from(lasts(min_ready_seconds.into(), facts.node.as_ref())).unwrap_or(SignedDuration::MAX);
    if min_ready_seconds > 0 && ready_for < required {
        let message = format!(
            "is ready, and counts as available in {} (minReadySeconds {min_ready_seconds})",
            format_duration(required.saturating_sub(ready_for))
        );
        return Explanation::blocked(Reason::MinReadySeconds, message)
            .with_evidence([evidence(&format!("ready for {}", format_duration(ready_for)))]);
    }
    Explanation::unblocked("is ready").with_evidence([evidence(&format!("ready for {}", format_duration(ready_for)))])
}

/// Returns a sort key for pods. The pod with the greatest key is the most likely to block its workload.
///
/// An unscheduled pod ranks below a starting pod, because it often just waits for the starting pod. Once the starting
/// pod is available, an old pod stops and frees the resources that the unscheduled pod needs.
pub fn urgency(pod: &Pod) -> impl Ord + use<> {
    let is_failing = |status: &ContainerStatus| {
        let is_starting = |reason: &str| matches!(reason, "ContainerCreating" | "PodInitializing");
        !status.ready
            && (status.restart_count > 0 || waiting(status).is_some_and(|(_, reason, _)| !is_starting(&reason)))
    };
    let age = std::cmp::Reverse(pod.metadata.creation_timestamp.seconds);
    (!is_pod_ready(pod), container_statuses(pod).any(is_failing), !pod.spec.node_name.is_empty(), age)
}

/// Returns the statuses of a pod's init containers and containers.
pub fn container_statuses(pod: &Pod) -> impl Iterator<Item = &ContainerStatus> {
    pod.status.init_container_statuses.iter().chain(&pod.status.container_statuses)
}

/// Explains a container that cannot run. `reason` and `message` are those of its waiting state.
fn failing_container(pod: &Pod, facts: &Facts, container: &str, reason: &str, message: &str) -> Explanation {
    let gate = gate_of(reason);
    let (cause, clause) = if gate == Reason::Image {
        let missing_secrets =
            missing_pull_secrets(facts.last_event(&pod.metadata.uid, &["FailedToRetrieveImagePullSecret"]));
        let clause =
            (!missing_secrets.is_empty()).then(|| format!("; it has no pull secret {}", missing_secrets.join(", ")));
        (Cause::ImagePull { message: message.to_owned(), missing_secrets }, clause)
    } else {
        let (termination, clause) = last_termination(pod, facts, container).unzip();
        let cause = if gate == Reason::CrashLoop {
            Cause::CrashLoop { container: container.to_owned(), termination: termination.unwrap_or_default() }
        } else {
            Cause::Reported(message.to_owned())
        };
        (cause, clause)
    };
    let detail = if message.is_empty() { String::new() } else { format!(": {message}") };
    let clause = clause.unwrap_or_default();
    Explanation::blocked(gate, format!("has container {container} waiting ({reason}){detail}{clause}")).caused_by(cause)
}

/// Explains a pod that has no node.
fn unscheduled(pod: &Pod, facts: &Facts) -> Explanation {
    if let Some(explanation) = claim::explain_blocking_claim(pod, facts) {
        return explanation;
    }
    if !pod.spec.scheduling_gates.is_empty() {
        let gates: Vec<&str> = pod.spec.scheduling_gates.iter().map(|gate| gate.name.as_str()).collect();
        let message = format!("is blocked by its scheduling gates: {}", gates.join(", "));
        return Explanation::blocked(Reason::SchedulingGates, message);
    }
    let scheduled = pod_condition(pod, "PodScheduled").filter(|condition| condition.status == "False");
    let message = scheduled.map_or("", |condition| condition.message.as_str());
    if message.is_empty() {
        return Explanation::blocked(Reason::Scheduling, "is waiting for the scheduler");
    }
    let reasons = without_preemption(trimmed(message));
    Explanation::blocked(Reason::Scheduling, format!("fits on no node: {reasons}"))
        .caused_by(Cause::Reported(reasons.to_owned()))
}

/// Explains a pod whose containers are running, but which is not ready.
fn unready(pod: &Pod, facts: &Facts) -> Explanation {
    let ready = pod_condition(pod, "Ready");
    let (reason, message) = ready.map_or(("", ""), |condition| (condition.reason.as_str(), condition.message.as_str()));
    if reason == "ReadinessGatesNotReady" {
        return Explanation::blocked(
            Reason::ReadinessGate,
            format!("is waiting for a readiness gate: {}", trimmed(message)),
        );
    }
    match facts.last_event(&pod.metadata.uid, &["Unhealthy"]) {
        Some(event) => {
            let times = if event.count > 1 { format!(" ({} times)", event.count) } else { String::new() };
            Explanation::blocked(Reason::Probe, format!("is not ready: {}{times}", trimmed(&event.message)))
                .with_evidence([Evidence::about(
                    event.clone(),
                    format!("event {}: {}", event.reason, trimmed(&event.message)),
                )])
        }
        None if facts.last_event(&pod.metadata.uid, &["NodeNotReady"]).is_some() => Explanation::blocked(
            Reason::Node,
            format!("is not ready: its node {} has stopped reporting", pod.spec.node_name),
        ),
        None => Explanation::blocked(Reason::Probe, "is running, but its probes have not passed yet"),
    }
}

/// Removes the part about preemption from a scheduler message.
pub fn without_preemption(message: &str) -> &str {
    let ends = [". no new claims to deallocate", ". preemption: ", ", preemption: "];
    let end = ends.into_iter().filter_map(|end| message.find(end)).min();
    end.and_then(|end| message.get(..end)).unwrap_or(message)
}

/// Returns the names of the pod's missing image pull secrets, from the kubelet's event.
pub fn missing_pull_secrets(event: Option<&Event>) -> Vec<String> {
    let names = event.and_then(|event| event.message.split_once("image pull secrets (")?.1.split(')').next());
    names.into_iter().flat_map(|names| names.split(", ")).map(str::to_owned).collect()
}

/// Returns why a container last stopped, both as a [`Termination`] and as a clause for the explanation. The clause
/// names the failed probe, the failed hook or the exit code.
fn last_termination(pod: &Pod, facts: &Facts, container: &str) -> Option<(Termination, String)> {
    let uid = &pod.metadata.uid;
    let by_probe = |event: &&Event| {
        event.message.contains("failed liveness probe") || event.message.contains("failed startup probe")
    };
    if let Some(killing) = facts.last_event(uid, &["Killing"]).filter(by_probe) {
        let unhealthy = facts.last_event(uid, &["Unhealthy"]).map(|event| format!(" ({})", trimmed(&event.message)));
        let clause = format!("; {}{}", trimmed(&killing.message), unhealthy.unwrap_or_default());
        return Some((Termination::ProbeFailed, clause));
    }
    if has_failed_hook(uid, facts, container) {
        return Some((Termination::PostStartHookFailed, "; its postStart hook failed".to_owned()));
    }
    let statuses = pod.status.init_container_statuses.iter().chain(&pod.status.container_statuses);
    let status = statuses.into_iter().find(|status| status.name == container)?;
    let ended = status.last_state.terminated.as_ref().or(status.state.terminated.as_ref())?;
    let (termination, detail) = match ended.reason.as_str() {
        "StartError" => (Termination::StartError, format!(": {}", trimmed(&ended.message))),
        "OOMKilled" => (Termination::OutOfMemory, String::new()),
        _ => (Termination::Exited, String::new()),
    };
    Some((termination, format!("; its last run ended with exit code {} ({}{detail})", ended.exit_code, ended.reason)))
}

/// Whether the postStart hook of a container has failed since its last start.
fn has_failed_hook(uid: &str, facts: &Facts, container: &str) -> bool {
    let part = format!("{{{container}}}");
    let last = |reason: &str| {
        let of_container = facts.events.iter().filter(|event| {
            let object = &event.involved_object;
            event.reason == reason && object.uid == uid && object.field_path.ends_with(&part)
        });
        of_container.map(event_time).max()
    };
    last("FailedPostStartHook").is_some_and(|failed| last("Started").is_none_or(|started| failed >= started))
}

fn gate_of(reason: &str) -> Reason {
    match reason {
        "ErrImagePull" | "ImagePullBackOff" | "ErrImageNeverPull" | "InvalidImageName" => Reason::Image,
        "CrashLoopBackOff" => Reason::CrashLoop,
        "CreateContainerConfigError" => Reason::Config,
        _ => Reason::Container,
    }
}

/// Returns the name, reason and message of a waiting container.
fn waiting(status: &ContainerStatus) -> Option<(String, String, String)> {
    let waiting = status.state.waiting.as_ref().filter(|waiting| !waiting.reason.is_empty())?;
    Some((status.name.clone(), waiting.reason.clone(), waiting.message.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};
    use squall_api::core::v1::ObjectReference;
    use squall_api::metav1::v1::Time;
    use squall_api::{Kind, Object};

    fn pod(spec: Value, status: Value) -> Pod {
        let json = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "uid": "u", "resourceVersion": "7"},
            "spec": spec, "status": status});
        Pod::try_from(Object::from_json(Kind::Pod, json).unwrap()).unwrap()
    }

    fn explain(spec: Value, status: Value, min_ready_seconds: i32) -> (Option<Reason>, String) {
        let now = Timestamp::from_second(1_000).unwrap();
        let explanation = explain_pod(&pod(spec, status), &Facts::default(), min_ready_seconds, now);
        assert_eq!(explanation.evidence[0].resource_version, "7");
        (explanation.gate, explanation.message)
    }

    fn bound() -> Value {
        json!({"nodeName": "n"})
    }

    #[test]
    fn each_pod_state_has_gate_and_message() {
        let unscheduled = json!({"conditions": [{"type": "PodScheduled", "status": "False", "message": "0/3 nodes are available: 3 Insufficient cpu."}]});
        assert_eq!(
            explain(json!({}), unscheduled, 0),
            (Some(Reason::Scheduling), "fits on no node: 0/3 nodes are available: 3 Insufficient cpu".to_owned())
        );
        let waits = |reason: &str, message: &str| json!({"containerStatuses": [{"name": "c", "state": {"waiting": {"reason": reason, "message": message}}}]});
        assert_eq!(
            explain(bound(), waits("ImagePullBackOff", "Back-off pulling image \"x\""), 0).0,
            Some(Reason::Image)
        );
        assert_eq!(explain(bound(), waits("CrashLoopBackOff", "back-off 10s"), 0).0, Some(Reason::CrashLoop));
        assert_eq!(explain(bound(), waits("ContainerCreating", ""), 0).0, Some(Reason::Starting));
        let mut crashed = waits("CrashLoopBackOff", "back-off 10s");
        crashed["containerStatuses"][0]["lastState"] = json!({"terminated": {"exitCode": 3, "reason": "Error"}});
        let message =
            "has container c waiting (CrashLoopBackOff): back-off 10s; its last run ended with exit code 3 (Error)";
        assert_eq!(explain(bound(), crashed, 0).1, message);
        let ready =
            |since: &str| json!({"conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": since}]});
        assert_eq!(
            explain(bound(), ready("1970-01-01T00:16:37Z"), 10),
            (Some(Reason::MinReadySeconds), "is ready, and counts as available in 7s (minReadySeconds 10)".to_owned())
        );
        assert_eq!(explain(bound(), ready("1970-01-01T00:16:30Z"), 10), (None, "is ready".to_owned()));
        assert_eq!(explain(bound(), json!({"phase": "Running"}), 0).0, Some(Reason::Probe));
        assert_eq!(explain(bound(), json!({"phase": "Pending"}), 0).0, Some(Reason::Unbegun));
        let gated = json!({"schedulingGates": [{"name": "example.com/a"}, {"name": "b"}]});
        let message = "is blocked by its scheduling gates: example.com/a, b";
        assert_eq!(explain(gated, json!({}), 0), (Some(Reason::SchedulingGates), message.to_owned()));
        assert_eq!(explain(bound(), json!({"phase": "Failed"}), 0), (None, "has ended (Failed)".to_owned()));
    }

    #[test]
    fn crash_loop_remedy_depends_on_last_termination() {
        for (reason, remedy) in [
            ("Error", "check its last output with \"logs p -c c --previous\""),
            ("OOMKilled", "raise its memory limit, or reduce its memory usage"),
            ("StartError", "correct its command, or add what the command needs to its image"),
        ] {
            let status = json!({"containerStatuses": [{"name": "c",
                "state": {"waiting": {"reason": "CrashLoopBackOff"}},
                "lastState": {"terminated": {"exitCode": 1, "reason": reason}}}]});
            let explanation = explain_pod(&pod(bound(), status), &Facts::default(), 0, Timestamp::UNIX_EPOCH);
            assert_eq!(explanation.remedy().unwrap(), remedy);
        }
    }

    #[test]
    fn preemption_details_are_removed_from_scheduler_message() {
        for rest in [
            "",
            " preemption: 0/3 nodes are available: 3 No preemption victims found for incoming pod",
            " no new claims to deallocate, preemption: 0/3 nodes are available: 3 Preemption is not helpful",
        ] {
            let message = format!("0/3 nodes are available: 3 Insufficient cpu.{rest}");
            assert_eq!(without_preemption(trimmed(&message)), "0/3 nodes are available: 3 Insufficient cpu");
        }
    }

    #[test]
    fn missing_pull_secret_is_reported() {
        let message =
            "Unable to retrieve some image pull secrets (regcred); attempting to pull the image may not succeed.";
        let event = Event {
            involved_object: ObjectReference { uid: "u".to_owned(), ..ObjectReference::default() },
            reason: "FailedToRetrieveImagePullSecret".to_owned(),
            message: message.to_owned(),
            ..Event::default()
        };
        let facts = Facts { events: vec![event], ..Facts::default() };
        let status = json!({"containerStatuses": [{"name": "c", "state": {"waiting": {"reason": "ErrImagePull"}}}]});
        let explanation = explain_pod(&pod(bound(), status), &facts, 0, Timestamp::from_second(1_000).unwrap());
        assert_eq!(explanation.message, "has container c waiting (ErrImagePull); it has no pull secret regcred");
        assert_eq!(explanation.remedy().unwrap(), "create the secret regcred with credentials for the registry");
        // The image was pulled without the missing secret, so the message must not mention the secret.
        let status =
            json!({"containerStatuses": [{"name": "c", "state": {"waiting": {"reason": "CrashLoopBackOff"}}}]});
        let explanation = explain_pod(&pod(bound(), status), &facts, 0, Timestamp::from_second(1_000).unwrap());
        assert_eq!(explanation.message, "has container c waiting (CrashLoopBackOff)");
    }

    #[test]
    fn crash_loop_from_failed_probe_names_probe() {
        let event = |reason: &str, message: &str| Event {
            involved_object: ObjectReference { uid: "u".to_owned(), ..ObjectReference::default() },
            reason: reason.to_owned(),
            message: message.to_owned(),
            ..Event::default()
        };
        let facts = Facts {
            events: vec![
                event("Killing", "Container c failed liveness probe, will be restarted"),
                event("Unhealthy", "Liveness probe failed: connection refused"),
            ],
            ..Facts::default()
        };
        let waiting = json!({"containerStatuses": [{"name": "c", "state": {"waiting": {"reason": "CrashLoopBackOff"}},
            "lastState": {"terminated": {"exitCode": 137}}}]});
        let explanation = explain_pod(&pod(bound(), waiting), &facts, 0, Timestamp::from_second(1_000).unwrap());
        let message = "has container c waiting (CrashLoopBackOff); Container c failed liveness probe, will be \
                       restarted (Liveness probe failed: connection refused)";
        assert_eq!(explanation.message, message);
    }

    #[test]
    fn post_start_hook_failure_since_last_start_is_detected() {
        let event = |reason: &str, container: &str, second: i64| Event {
            involved_object: ObjectReference {
                uid: "u".to_owned(),
                field_path: format!("spec.containers{{{container}}}"),
                ..ObjectReference::default()
            },
            reason: reason.to_owned(),
            last_timestamp: Time { seconds: second, nanos: 0 },
            ..Event::default()
        };
        for (events, expected) in [
            (vec![event("Started", "c", 5), event("FailedPostStartHook", "c", 5)], true),
            (vec![event("Started", "c", 9), event("FailedPostStartHook", "c", 5)], false),
            (vec![event("Started", "c", 5), event("FailedPostStartHook", "b", 5)], false),
            (vec![event("Started", "c", 5)], false),
        ] {
            let facts = Facts { events, ..Facts::default() };
            assert_eq!(has_failed_hook("u", &facts, "c"), expected, "{:?}", facts.events);
        }
    }
}
