//! Explains what a StatefulSet is waiting for. With `OrderedReady`, one broken pod can block all others, and even the
//! update that would fix it.

use jiff::Timestamp;
use squall_api::apps::v1::StatefulSet;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_active;

use crate::facts::Facts;
use crate::pod;
use crate::{Answer, Evidence};

/// The pod label that holds the revision of the pod's template.
const TEMPLATE: &str = "controller-revision-hash";

/// Explains the state of a StatefulSet.
pub fn of(set: &StatefulSet, facts: &Facts, now: Timestamp) -> Answer {
    let (status, wanted) = (&set.status, set.spec.replicas.unwrap_or(1));
    let own = Evidence::of(
        set.clone(),
        format!(
            "{} of {wanted} pods, {} available, {} updated",
            status.replicas, status.available_replicas, status.updated_replicas
        ),
    );
    explain_set(set, wanted, facts, now).with([own])
}

fn explain_set(set: &StatefulSet, wanted: i32, facts: &Facts, now: Timestamp) -> Answer {
    let status = &set.status;
    if set.metadata.generation > status.observed_generation {
        let (is, seen) = (set.metadata.generation, status.observed_generation);
        let says = format!(
            "has a change that its controller has not seen (generation {is}, seen {seen}): is a controller-manager \
             elected?"
        );
        return Answer::held("Controller", says);
    }
    let is_whole = [status.replicas, status.available_replicas] == [wanted; 2];
    if is_whole && status.current_revision == status.update_revision {
        return Answer::free(format!("has its {wanted} pods, all available and up to date"));
    }
    let is_ordered = set.spec.pod_management_policy != "Parallel";
    if let Some((pod, answer)) = first_held(set, facts, now) {
        return held(set, (wanted, is_ordered), pod, answer);
    }
    if let Some(event) = facts.last_event(&set.metadata.uid, &["FailedCreate"]).filter(|_| status.replicas < wanted) {
        let says = format!("cannot create pods: {}", pod::trimmed(&event.message));
        return Answer::held("ReplicaFailure", says).with([Evidence::of(event.clone(), "event FailedCreate")]);
    }
    let rolling = set.spec.update_strategy.rolling_update.as_ref();
    let kept = rolling.and_then(|rolling| rolling.partition).unwrap_or(0);
    if is_whole && set.spec.update_strategy.r#type == "OnDelete" {
        let old = wanted.saturating_sub(status.updated_replicas);
        let says = format!("has {old} pods with an earlier template, which are replaced only when deleted (OnDelete)");
        return Answer::held("OnDelete", says);
    }
    if is_whole && kept > 0 && status.updated_replicas >= wanted.saturating_sub(kept) {
        let says = format!("has its {wanted} pods, all available; the first {kept} keep their template (partition)");
        return Answer::free(says);
    }
    let says = format!(
        "has {} of {wanted} pods, {} updated: the next step is up to its controller (is a controller-manager elected?)",
        status.replicas, status.updated_replicas
    );
    Answer::held("Controller", says)
}

/// Returns the pod that the controller is waiting for: the first unavailable pod, or else a terminating pod.
fn first_held<'a>(set: &StatefulSet, facts: &'a Facts, now: Timestamp) -> Option<(&'a Pod, Answer)> {
    let number = |pod: &Pod| pod.metadata.name.rsplit_once('-').and_then(|(_, number)| number.parse::<i64>().ok());
    let mut pods: Vec<&Pod> = facts.pods.iter().collect();
    pods.sort_by_key(|pod| number(pod));
    let answers = pods.into_iter().map(|pod| (pod, pod::of(pod, facts, set.spec.min_ready_seconds, now)));
    let waiting: Vec<(&Pod, Answer)> = answers.filter(|(_, answer)| answer.gate.is_some()).collect();
    // Prefer an active pod: a terminating pod is making progress, but an active one may need a fix.
    let place = waiting.iter().position(|(pod, _)| is_pod_active(pod)).unwrap_or_default();
    waiting.into_iter().nth(place)
}

fn held(set: &StatefulSet, (wanted, is_ordered): (i32, bool), pod: &Pod, answer: Answer) -> Answer {
    let (status, name) = (&set.status, &pod.metadata.name);
    let template = pod.metadata.labels.get(TEMPLATE).map(String::as_str).unwrap_or_default();
    let is_stuck = is_pod_active(pod) && !matches!(answer.gate, Some("Starting" | "MinReadySeconds" | "Init"));
    let Answer { gate, says, evidence } = answer;
    if is_ordered && is_stuck && !template.is_empty() {
        if template != status.update_revision {
            // In Kubernetes, the controller waits for the pod to be ready before replacing it, even with a working
            // template.
            let says = format!(
                "cannot roll out its newest template until its pod {name} is ready, but {name} has an earlier template \
                 and {says}"
            );
            return Answer { gate: Some("EarlierTemplate"), says, evidence };
        }
        if status.current_revision != status.update_revision {
            let says = format!("is waiting for its new pod {name}, which {says}; until then no other pod is replaced");
            return Answer { gate: Some("NewTemplate"), says, evidence };
        }
    }
    let rest = if is_ordered && status.replicas < wanted { "; the next pod waits for it (OrderedReady)" } else { "" };
    let says = format!("has {} of {wanted} pods available: pod {name} {says}{rest}", status.available_replicas);
    Answer { gate, says, evidence }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn set(policy: &str, status: Value) -> StatefulSet {
        let json = json!({"metadata": {"name": "db", "generation": 2}, "status": status,
            "spec": {"replicas": 3, "podManagementPolicy": policy, "updateStrategy": {"type": "RollingUpdate"}}});
        serde_json::from_value(json).unwrap()
    }

    fn status(replicas: i32, available: i32, updated: i32, [current, update]: [&str; 2]) -> Value {
        json!({"observedGeneration": 2, "replicas": replicas, "availableReplicas": available, "updatedReplicas": updated,
            "currentRevision": current, "updateRevision": update})
    }

    fn pod(ordinal: i32, revision: &str, reason: &str) -> Pod {
        let waiting = match reason {
            "" => json!({"conditions": [{"type": "Ready", "status": "True"}]}),
            _ => json!({"containerStatuses": [{"name": "db", "state": {"waiting": {"reason": reason}}}]}),
        };
        let json = json!({"metadata": {"name": format!("db-{ordinal}"), "labels": {TEMPLATE: revision}},
            "spec": {"nodeName": "n"}, "status": waiting});
        serde_json::from_value(json).unwrap()
    }

    fn told(set: &StatefulSet, pods: Vec<Pod>) -> (Option<&'static str>, String) {
        let answer = of(set, &Facts { pods, ..Facts::default() }, Timestamp::UNIX_EPOCH);
        (answer.gate, answer.says)
    }

    #[test]
    fn a_broken_pod_holds_up_the_update_that_mends_it() {
        // The update to db-2 failed, and the template was reverted.
        let broken = || vec![pod(0, "db-1", ""), pod(1, "db-1", ""), pod(2, "db-2", "ImagePullBackOff")];
        let reverted = set("OrderedReady", status(3, 2, 2, ["db-1", "db-1"]));
        let says = "cannot roll out its newest template until its pod db-2 is ready, but db-2 has an earlier template and \
                    has container db waiting (ImagePullBackOff)";
        assert_eq!(told(&reverted, broken()), (Some("EarlierTemplate"), says.to_owned()));
        let updating = set("OrderedReady", status(3, 2, 1, ["db-1", "db-2"]));
        let (gate, says) = told(&updating, broken());
        assert_eq!(gate, Some("NewTemplate"));
        assert!(says.starts_with("is waiting for its new pod db-2, which has container db waiting"), "{says}");
        assert_eq!(told(&set("Parallel", status(3, 2, 2, ["db-1", "db-1"])), broken()).0, Some("Image"));
    }

    #[test]
    fn the_first_pod_that_is_not_ready_holds_up_the_next() {
        let pods = vec![pod(1, "db-1", "CrashLoopBackOff"), pod(0, "db-1", "")];
        let says = "has 1 of 3 pods available: pod db-1 has container db waiting (CrashLoopBackOff); the next pod waits \
                    for it (OrderedReady)";
        let first = told(&set("OrderedReady", status(2, 1, 2, ["db-1", "db-1"])), pods);
        assert_eq!(first, (Some("CrashLoop"), says.to_owned()));
        assert_eq!(told(&set("OrderedReady", status(3, 3, 3, ["db-1", "db-1"])), vec![]).0, None);
        assert_eq!(told(&set("OrderedReady", json!({"observedGeneration": 1})), vec![]).0, Some("Controller"));
        let mut by_hand = set("OrderedReady", status(3, 3, 1, ["db-1", "db-2"]));
        "OnDelete".clone_into(&mut by_hand.spec.update_strategy.r#type);
        assert_eq!(told(&by_hand, vec![]).0, Some("OnDelete"));
    }
}
