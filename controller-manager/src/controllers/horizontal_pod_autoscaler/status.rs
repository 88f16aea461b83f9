//! The conditions in the status of an autoscaler.

use jiff::Timestamp;
use squall_api::autoscaling::v2::{HorizontalPodAutoscalerCondition, HorizontalPodAutoscalerStatus};
use squall_api::metav1::v1::Time;

/// Whether the target has a scale that can be read and changed.
pub const ABLE_TO_SCALE: &str = "AbleToScale";
/// Whether there is a metric to scale by.
pub const SCALING_ACTIVE: &str = "ScalingActive";
/// Whether the allowed range or a policy limits the replica count that the metrics recommend.
pub const SCALING_LIMITED: &str = "ScalingLimited";

/// Sets a condition. Its transition time changes only when `is_true` changes.
pub fn set_condition(
    status: &mut HorizontalPodAutoscalerStatus,
    condition_type: &str,
    is_true: bool,
    reason: &str,
    message: String,
    now: Timestamp,
) {
    let value = if is_true { "True" } else { "False" };
    let index =
        status.conditions.iter().position(|condition| condition.r#type == condition_type).unwrap_or_else(|| {
            let new = HorizontalPodAutoscalerCondition { r#type: condition_type.to_owned(), ..Default::default() };
            status.conditions.push(new);
            status.conditions.len().saturating_sub(1)
        });
    let Some(condition) = status.conditions.get_mut(index) else { return };
    if condition.status != value {
        condition.last_transition_time = Time::from_timestamp(now);
    }
    condition.status = value.to_owned();
    condition.reason = reason.to_owned();
    condition.message = message;
}
