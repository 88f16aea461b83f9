//! Limits the replica count that the metrics recommend, using the autoscaler's minimum and maximum, its stabilization
//! windows and its scaling policies.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::autoscaling::v2::{HorizontalPodAutoscalerBehavior, HpaScalingPolicy, HpaScalingRules};
use squall_server::Timing;

use super::history::ScalingHistory;

/// The default scale-down stabilization window (Kubernetes: `--horizontal-pod-autoscaler-downscale-stabilization`).
const DOWNSCALE_STABILIZATION_SECONDS: i64 = 300;

/// The current replica count, the count that the metrics recommend, and the allowed range.
#[derive(Debug, Clone, Copy)]
pub struct ScaleRequest {
    pub current: i32,
    pub desired: i32,
    pub min: i32,
    pub max: i32,
}

/// The reason and the message of a condition.
pub type Reason = (&'static str, &'static str);

/// The replica count after stabilization and limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Decision {
    pub replicas: i32,
    /// Explains whether recent recommendations changed the count.
    pub stabilization: Reason,
    /// Whether the allowed range or a policy changed the count.
    pub is_limited: bool,
    pub limit: Reason,
}

const IN_RANGE: Reason = ("DesiredWithinRange", "the desired count is within the acceptable range");
const TOO_FEW: Reason = ("TooFewReplicas", "the desired replica count is less than the minimum replica count");
const TOO_MANY: Reason = ("TooManyReplicas", "the desired replica count is more than the maximum replica count");
const UP_LIMIT: Reason = ("ScaleUpLimit", "the desired replica count is increasing faster than the maximum scale rate");
const DOWN_LIMIT: Reason =
    ("ScaleDownLimit", "the desired replica count is decreasing faster than the maximum scale rate");
const READY: Reason = ("ReadyForNewScale", "recommended size matches current size");
const UP_STABILIZED: Reason = (
    "ScaleUpStabilized",
    "recent recommendations were lower than current one, applying the lowest recent recommendation",
);
const DOWN_STABILIZED: Reason = (
    "ScaleDownStabilized",
    "recent recommendations were higher than current one, applying the highest recent recommendation",
);

/// Applies stabilization and rate limits to a [`ScaleRequest`].
pub struct Limits<'a> {
    pub history: &'a ScalingHistory,
    pub behavior: Option<&'a HorizontalPodAutoscalerBehavior>,
    pub timing: &'a Timing,
    pub now: Timestamp,
}

impl Limits<'_> {
    /// Returns the replica count to scale to.
    pub fn apply(&self, request: ScaleRequest) -> Decision {
        let (stable, reason) = match self.behavior {
            None => (self.max_recommendation(request.desired, DOWNSCALE_STABILIZATION_SECONDS), DOWN_STABILIZED),
            Some(behavior) => self.stabilized(request, behavior),
        };
        let stabilization = if stable == request.desired { READY } else { reason };
        let request = ScaleRequest { desired: stable, ..request };
        let (replicas, limit) = match self.behavior {
            None => default_limit(request),
            Some(behavior) => self.limit_by_policies(request, behavior),
        };
        Decision { replicas, stabilization, is_limited: replicas != stable, limit }
    }

    fn max_recommendation(&self, desired: i32, seconds: i64) -> i32 {
        self.history.recent_recommendations(self.timing.seconds(seconds), self.now).fold(desired, i32::max)
    }

    fn min_recommendation(&self, desired: i32, seconds: i64) -> i32 {
        self.history.recent_recommendations(self.timing.seconds(seconds), self.now).fold(desired, i32::min)
    }

    /// Scales up to the lowest recommendation in the scale-up window, or down to the highest recommendation in the
    /// scale-down window.
    fn stabilized(&self, request: ScaleRequest, behavior: &HorizontalPodAutoscalerBehavior) -> (i32, Reason) {
        let seconds = |rules: &Option<HpaScalingRules>| rules.as_ref()?.stabilization_window_seconds.map(i64::from);
        let up = self.min_recommendation(request.desired, seconds(&behavior.scale_up).unwrap_or(0));
        let down = self.max_recommendation(
            request.desired,
            seconds(&behavior.scale_down).unwrap_or(DOWNSCALE_STABILIZATION_SECONDS),
        );
        let reason = if request.desired >= request.current { UP_STABILIZED } else { DOWN_STABILIZED };
        (request.current.max(up).min(down), reason)
    }

    fn limit_by_policies(&self, request: ScaleRequest, behavior: &HorizontalPodAutoscalerBehavior) -> (i32, Reason) {
        if request.desired > request.current {
            // The policy limit can be below the current size, for example if earlier policies allowed faster growth. A
            // scale-up must not shrink the target in that case.
            let rate_limit =
                self.policy_limit(request.current, behavior.scale_up.as_ref(), Direction::Up).max(request.current);
            let (max, reason) = if request.max > rate_limit { (rate_limit, UP_LIMIT) } else { (request.max, TOO_MANY) };
            if request.desired > max {
                return (max, reason);
            }
        } else if request.desired < request.current {
            let rate_limit =
                self.policy_limit(request.current, behavior.scale_down.as_ref(), Direction::Down).min(request.current);
            let (min, reason) =
                if request.min < rate_limit { (rate_limit, DOWN_LIMIT) } else { (request.min, TOO_FEW) };
            if request.desired < min {
                return (min, reason);
            }
        }
        (request.desired, IN_RANGE)
    }

    /// Returns the highest replica count that the policies allow when scaling up, or the lowest when scaling down.
    fn policy_limit(&self, current: i32, rules: Option<&HpaScalingRules>, direction: Direction) -> i32 {
        let Some(rules) = rules else { return current };
        let sizes = rules.policies.iter().map(|policy| self.single_policy_limit(current, policy, direction));
        let is_largest = match rules.select_policy.as_deref() {
            Some("Disabled") => return current,
            Some("Min") => direction == Direction::Down,
            _ => direction == Direction::Up,
        };
        let chosen = if is_largest { sizes.max() } else { sizes.min() };
        chosen.unwrap_or(current)
    }

    /// Returns the highest or lowest replica count that one policy allows. The policy applies to the count at the start
    /// of its period.
    fn single_policy_limit(&self, current: i32, policy: &HpaScalingPolicy, direction: Direction) -> i32 {
        let period: Duration = self.timing.seconds(policy.period_seconds.into());
        let start = current.saturating_sub(self.history.net_change(period, self.now));
        let fraction = f64::from(policy.value) / 100.0;
        match (policy.r#type.as_str(), direction) {
            ("Pods", Direction::Up) => start.saturating_add(policy.value),
            ("Pods", Direction::Down) => start.saturating_sub(policy.value),
            // Round so that a small percentage still changes the count.
            (_, Direction::Up) => (f64::from(start) * (1.0 + fraction)).ceil() as i32,
            (_, Direction::Down) => (f64::from(start) * (1.0 - fraction)) as i32,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Direction {
    Up,
    Down,
}

/// Applies the limit for an autoscaler without `behavior`: one reconciliation can scale up to at most twice the current
/// count or to four replicas, whichever is more.
fn default_limit(request: ScaleRequest) -> (i32, Reason) {
    let rate_limit = request.current.saturating_mul(2).max(4);
    let (max, reason) = if request.max > rate_limit { (rate_limit, UP_LIMIT) } else { (request.max, TOO_MANY) };
    match request.desired {
        desired if desired < request.min => (request.min, TOO_FEW),
        desired if desired > max => (max, reason),
        desired => (desired, IN_RANGE),
    }
}
