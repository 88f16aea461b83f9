//! Explains what a StatefulSet is waiting for. With `OrderedReady`, one broken pod can block all other pods. It can
//! even block the update that would fix that pod.

use jiff::Timestamp;
use squall_api::apps::v1::StatefulSet;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_active;
use squall_collections::Order;

use super::facts::Facts;
use super::pod;
use crate::explanation::{Evidence, Explanation};
use crate::reason::Reason;
use crate::text::trimmed;

/// The pod label that holds the revision of the pod's template.
const REVISION_LABEL: &str = "controller-revision-hash";

/// Explains the state of a StatefulSet.
pub fn explain_stateful_set(set: &StatefulSet, facts: &Facts, now: Timestamp) -> Explanation {
    let status = &set.status;
    let desired = set.spec.replicas.unwrap_or(1);
    let own_evidence = Evidence::about(
        set.clone(),
        format!(
            "{} of {desired} pods, {} available, {} updated",
            status.replicas, status.available_replicas, status.updated_replicas
        ),
    );
    explain_set(set, desired, facts, now).with_evidence([own_evidence])
}

fn explain_set(set: &StatefulSet, desired: i32, facts: &Facts, now: Timestamp) -> Explanation {
    let status = &set.status;
    if set.metadata.generation > status.observed_generation {
        return Explanation::unobserved(set.metadata.generation, status.observed_generation);
    }
    let all_available = [status.replicas, status.available_replicas] == [desired; 2];
    if all_available && status.updated_replicas >= desired {
        return Explanation::unblocked(format!("has its {desired} pods, all available and up to date"));
    }
    if let Some((pod, explanation)) = first_blocked_pod(set, facts, now) {
        return explain_blocked(set, desired, pod, explanation);
    }
    if let Some(event) = facts.last_event(&set.metadata.uid, &["FailedCreate"]).filter(|_| status.replicas < desired) {
        return Explanation::pods_rejected(trimmed(&event.message))
            .with_evidence([Evidence::about(event.clone(), "event FailedCreate")]);
    }
    let rolling = set.spec.update_strategy.rolling_update.as_ref();
    let partition = rolling.and_then(|rolling| rolling.partition).unwrap_or(0);
    if all_available && set.spec.update_strategy.r#type == "OnDelete" {
        let old = desired.saturating_sub(status.updated_replicas);
        let message =
            format!("has {old} pods with an earlier template, which are replaced only when deleted (OnDelete)");
        return Explanation::blocked(Reason::OnDelete, message);
    }
    if all_available && partition > 0 && status.updated_replicas >= desired.saturating_sub(partition) {
        let message =
            format!("has its {desired} pods, all available; the first {partition} keep their template (partition)");
        return Explanation::unblocked(message);
    }
    let message = format!(
        "has {} of {desired} pods, {} updated: its controller has not taken the next step",
        status.replicas, status.updated_replicas
    );
    Explanation::controller_inactive(message)
}

/// Returns the pod that the controller is waiting for: the first unavailable pod, or else a terminating pod.
fn first_blocked_pod<'a>(set: &StatefulSet, facts: &'a Facts, now: Timestamp) -> Option<(&'a Pod, Explanation)> {
    let mut pods: Vec<&Pod> = facts.pods.iter().collect();
    pods.order_by_key(|pod| ordinal(pod));
    let explanations = pods.into_iter().map(|pod| (pod, pod::explain_pod(pod, facts, set.spec.min_ready_seconds, now)));
    let waiting: Vec<(&Pod, Explanation)> =
        explanations.filter(|(_, explanation)| explanation.gate.is_some()).collect();
    // Prefer an active pod: a terminating pod is making progress, but an active one may need a fix.
    let index = waiting.iter().position(|(pod, _)| is_pod_active(pod)).unwrap_or_default();
    waiting.into_iter().nth(index)
}

/// Returns the number at the end of the name of a StatefulSet's pod.
pub fn ordinal(pod: &Pod) -> Option<i32> {
    pod.metadata.name.rsplit_once('-')?.1.parse().ok()
}

fn explain_blocked(set: &StatefulSet, desired: i32, pod: &Pod, explanation: Explanation) -> Explanation {
    let status = &set.status;
    let is_ordered = set.spec.pod_management_policy != "Parallel";
    let name = &pod.metadata.name;
    let template = pod.metadata.labels.get(REVISION_LABEL).map(String::as_str).unwrap_or_default();
    let is_stuck = is_pod_active(pod)
        && !matches!(explanation.gate, Some(Reason::Starting | Reason::MinReadySeconds | Reason::Init));
    let message = &explanation.message;
    if is_ordered && is_stuck && !template.is_empty() {
        if template != status.update_revision {
            // In Kubernetes, the controller does not replace a pod until that pod is ready, even if the new template
            // would fix it.
            let message = format!(
                "cannot roll out its newest template until its pod {name} is ready, but {name} has an earlier template \
                 and {message}"
            );
            return Explanation { gate: Some(Reason::EarlierTemplate), message, ..explanation };
        }
        if status.current_revision != status.update_revision {
            let message =
                format!("is waiting for its new pod {name}, which {message}; until then no other pod is replaced");
            return Explanation { gate: Some(Reason::NewTemplate), message, ..explanation };
        }
    }
    let suffix =
        if is_ordered && status.replicas < desired { "; the next pod waits for it (OrderedReady)" } else { "" };
    let message =
        format!("has {} of {desired} pods available: pod {name} {message}{suffix}", status.available_replicas);
    Explanation { message, ..explanation }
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
        let json = json!({"metadata": {"name": format!("db-{ordinal}"), "labels": {REVISION_LABEL: revision}},
            "spec": {"nodeName": "n"}, "status": waiting});
        serde_json::from_value(json).unwrap()
    }

    fn explain(set: &StatefulSet, pods: Vec<Pod>) -> (Option<Reason>, String) {
        let explanation = explain_stateful_set(set, &Facts { pods, ..Facts::default() }, Timestamp::UNIX_EPOCH);
        (explanation.gate, explanation.message)
    }

    #[test]
    fn broken_pod_blocks_update_that_would_fix_it() {
        // The update to revision db-2 failed, and the template was reverted to revision db-1.
        let broken = || vec![pod(0, "db-1", ""), pod(1, "db-1", ""), pod(2, "db-2", "ImagePullBackOff")];
        let reverted = set("OrderedReady", status(3, 2, 2, ["db-1", "db-1"]));
        let message = "cannot roll out its newest template until its pod db-2 is ready, but db-2 has an earlier \
                       template and has container db waiting (ImagePullBackOff)";
        assert_eq!(explain(&reverted, broken()), (Some(Reason::EarlierTemplate), message.to_owned()));
        let updating = set("OrderedReady", status(3, 2, 1, ["db-1", "db-2"]));
        let (gate, message) = explain(&updating, broken());
        assert_eq!(gate, Some(Reason::NewTemplate));
        assert!(message.starts_with("is waiting for its new pod db-2, which has container db waiting"), "{message}");
        assert_eq!(explain(&set("Parallel", status(3, 2, 2, ["db-1", "db-1"])), broken()).0, Some(Reason::Image));
    }

    #[test]
    fn first_unready_pod_blocks_next_pod() {
        let pods = vec![pod(1, "db-1", "CrashLoopBackOff"), pod(0, "db-1", "")];
        let message = "has 1 of 3 pods available: pod db-1 has container db waiting (CrashLoopBackOff); the next pod \
                       waits for it (OrderedReady)";
        let first = explain(&set("OrderedReady", status(2, 1, 2, ["db-1", "db-1"])), pods);
        assert_eq!(first, (Some(Reason::CrashLoop), message.to_owned()));
        assert_eq!(explain(&set("OrderedReady", status(3, 3, 3, ["db-1", "db-1"])), vec![]).0, None);
        assert_eq!(explain(&set("OrderedReady", json!({"observedGeneration": 1})), vec![]).0, Some(Reason::Controller));
        let mut on_delete = set("OrderedReady", status(3, 3, 1, ["db-1", "db-2"]));
        "OnDelete".clone_into(&mut on_delete.spec.update_strategy.r#type);
        assert_eq!(explain(&on_delete, vec![]).0, Some(Reason::OnDelete));
    }
}
