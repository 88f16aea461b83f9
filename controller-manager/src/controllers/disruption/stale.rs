//! Resets the `DisruptionTarget` condition of pods that still exist some time after they were marked for disruption.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::core::v1::{Pod, PodCondition};
use squall_api::kinds::{is_pod_active, pod_condition, set_pod_condition};
use squall_api::timing;

use crate::runtime::{Action, Plan};

const DISRUPTION_TARGET: &str = "DisruptionTarget";

/// Returns the pod's `DisruptionTarget` condition if it can become stale. As in Kubernetes, a condition set by the
/// kubelet never becomes stale, because the pod may take a long time to terminate.
pub fn disruption_condition(pod: &Pod) -> Option<&PodCondition> {
    pod_condition(pod, DISRUPTION_TARGET).filter(|condition| {
        condition.status == "True" && condition.reason != "TerminationByKubelet" && is_pod_active(pod)
    })
}

/// Sets the condition to `False` once it is older than `timeout`.
pub fn plan(pod: &Pod, timeout: Duration, now: Timestamp) -> Plan {
    let Some(condition) = disruption_condition(pod) else { return Plan::default() };
    let remaining = timing::left(timeout, condition.last_transition_time.timestamp(), now);
    if !remaining.is_zero() {
        return Plan { requeue_after: Some(remaining), ..Plan::default() };
    }
    let mut changed = pod.clone();
    let cleared =
        PodCondition { r#type: DISRUPTION_TARGET.to_owned(), status: "False".to_owned(), ..PodCondition::default() };
    set_pod_condition(&mut changed, cleared, now);
    Plan::of(vec![Action::UpdateStatus(Box::new(changed.into()))])
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn stale_disruption_target_is_reset_after_timeout() {
        let pod = |reason: &str, phase: &str, deletion: Value| -> Pod {
            let since = "1970-01-01T00:01:40Z";
            let condition =
                json!({"type": DISRUPTION_TARGET, "status": "True", "reason": reason, "lastTransitionTime": since});
            let status = json!({"phase": phase, "conditions": [condition]});
            serde_json::from_value(json!({"metadata": {"deletionTimestamp": deletion}, "status": status})).unwrap()
        };
        let at = |pod: &Pod, second| {
            let plan = plan(pod, Duration::from_secs(120), Timestamp::from_second(second).unwrap());
            (plan.actions.len(), plan.requeue_after.map(|after| after.as_secs()))
        };
        let staying = pod("EvictionByEvictionAPI", "Running", Value::Null);
        assert_eq!(
            (at(&staying, 100), at(&staying, 219), at(&staying, 220)),
            ((0, Some(120)), (0, Some(1)), (1, None))
        );
        for other in [
            pod("TerminationByKubelet", "Running", Value::Null),
            pod("EvictionByEvictionAPI", "Failed", Value::Null),
            pod("EvictionByEvictionAPI", "Running", json!("1970-01-01T00:02:00Z")),
        ] {
            assert_eq!(at(&other, 9_999), (0, None), "{other:?}");
        }
    }
}
