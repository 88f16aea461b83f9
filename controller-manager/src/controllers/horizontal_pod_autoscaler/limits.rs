//! Limits the replica count that the metrics recommend, using the autoscaler's minimum and maximum, its stabilization
//! windows and its scaling policies.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::autoscaling::v2::{HorizontalPodAutoscalerBehavior, HpaScalingPolicy, HpaScalingRules};
use squall_process::Timing;

use super::memory::Memory;

/// The default scale-down stabilization window (Kubernetes: `--horizontal-pod-autoscaler-downscale-stabilization`).
const CAUTION: i64 = 300;

/// The current replica count, the count that the metrics recommend, and the allowed range.
#[derive(Debug, Clone, Copy)]
pub struct Wish {
    pub current: i32,
    pub desired: i32,
    pub min: i32,
    pub max: i32,
}

/// The reason and the message of a condition.
pub type Because = (&'static str, &'static str);

/// The replica count after stabilization and limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Verdict {
    pub replicas: i32,
    /// Explains whether recent recommendations changed the count.
    pub stability: Because,
    /// Whether the allowed range or a policy changed the count.
    pub is_limited: bool,
    pub limit: Because,
}

const IN_RANGE: Because = ("DesiredWithinRange", "the desired count is within the acceptable range");
const TOO_FEW: Because = ("TooFewReplicas", "the desired replica count is less than the minimum replica count");
const TOO_MANY: Because = ("TooManyReplicas", "the desired replica count is more than the maximum replica count");
const UP_LIMIT: Because =
    ("ScaleUpLimit", "the desired replica count is increasing faster than the maximum scale rate");
const DOWN_LIMIT: Because =
    ("ScaleDownLimit", "the desired replica count is decreasing faster than the maximum scale rate");
const READY: Because = ("ReadyForNewScale", "recommended size matches current size");
const UP_STABILIZED: Because = (
    "ScaleUpStabilized",
    "recent recommendations were lower than current one, applying the lowest recent recommendation",
);
const DOWN_STABILIZED: Because = (
    "ScaleDownStabilized",
    "recent recommendations were higher than current one, applying the highest recent recommendation",
);

/// Applies stabilization and rate limits to a [`ScaleRequest`].
pub struct Limits<'a> {
    pub memory: &'a Memory,
    pub behavior: Option<&'a HorizontalPodAutoscalerBehavior>,
    pub timing: &'a Timing,
    pub now: Timestamp,
}

impl Limits<'_> {
    /// Returns the replica count to scale to.
    pub fn apply(&self, wish: Wish) -> Verdict {
        let (stable, because) = match self.behavior {
            None => (self.largest(wish.desired, CAUTION), DOWN_STABILIZED),
            Some(behavior) => self.stabilized(wish, behavior),
        };
        let stability = if stable == wish.desired { READY } else { because };
        let wish = Wish { desired: stable, ..wish };
        let (replicas, limit) = match self.behavior {
            None => by_default(wish),
            Some(behavior) => self.by_policies(wish, behavior),
        };
        Verdict { replicas, stability, is_limited: replicas != stable, limit }
    }

    fn largest(&self, desired: i32, seconds: i64) -> i32 {
        self.memory.recommended(self.timing.seconds(seconds), self.now).fold(desired, i32::max)
    }

    fn smallest(&self, desired: i32, seconds: i64) -> i32 {
        self.memory.recommended(self.timing.seconds(seconds), self.now).fold(desired, i32::min)
    }

    /// Scales up to the lowest recommendation in the scale-up window, or down to the highest recommendation in the
    /// scale-down window.
    fn stabilized(&self, wish: Wish, behavior: &HorizontalPodAutoscalerBehavior) -> (i32, Because) {
        let seconds = |rules: &Option<HpaScalingRules>| rules.as_ref()?.stabilization_window_seconds.map(i64::from);
        let up = self.smallest(wish.desired, seconds(&behavior.scale_up).unwrap_or(0));
        let down = self.largest(wish.desired, seconds(&behavior.scale_down).unwrap_or(CAUTION));
        let because = if wish.desired >= wish.current { UP_STABILIZED } else { DOWN_STABILIZED };
        (wish.current.max(up).min(down), because)
    }

    fn by_policies(&self, wish: Wish, behavior: &HorizontalPodAutoscalerBehavior) -> (i32, Because) {
        if wish.desired > wish.current {
            // Do not scale down just because previous policies allowed the target to grow faster.
            let fastest = self.reach(wish.current, behavior.scale_up.as_ref(), Direction::Up).max(wish.current);
            let (most, because) = if wish.max > fastest { (fastest, UP_LIMIT) } else { (wish.max, TOO_MANY) };
            if wish.desired > most {
                return (most, because);
            }
        } else if wish.desired < wish.current {
            let fastest = self.reach(wish.current, behavior.scale_down.as_ref(), Direction::Down).min(wish.current);
            let (least, because) = if wish.min < fastest { (fastest, DOWN_LIMIT) } else { (wish.min, TOO_FEW) };
            if wish.desired < least {
                return (least, because);
            }
        }
        (wish.desired, IN_RANGE)
    }

    /// Returns the furthest replica count that the policies allow in one direction.
    fn reach(&self, current: i32, rules: Option<&HpaScalingRules>, direction: Direction) -> i32 {
        let Some(rules) = rules else { return current };
        let sizes = rules.policies.iter().map(|policy| self.reach_by(current, policy, direction));
        let is_largest = match rules.select_policy.as_deref() {
            Some("Disabled") => return current,
            Some("Min") => direction == Direction::Down,
            _ => direction == Direction::Up,
        };
        let chosen = if is_largest { sizes.max() } else { sizes.min() };
        chosen.unwrap_or(current)
    }

    /// Returns the furthest replica count that one policy allows, relative to the count at the start of its period.
    fn reach_by(&self, current: i32, policy: &HpaScalingPolicy, direction: Direction) -> i32 {
        let period: Duration = self.timing.seconds(policy.period_seconds.into());
        let start = current.saturating_sub(self.memory.changed(period, self.now));
        let part = f64::from(policy.value) / 100.0;
        match (policy.r#type.as_str(), direction) {
            ("Pods", Direction::Up) => start.saturating_add(policy.value),
            ("Pods", Direction::Down) => start.saturating_sub(policy.value),
            // Round so that a small percentage still changes the count.
            (_, Direction::Up) => (f64::from(start) * (1.0 + part)).ceil() as i32,
            (_, Direction::Down) => (f64::from(start) * (1.0 - part)) as i32,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Direction {
    Up,
    Down,
}

/// Applies the default limit: one reconciliation can at most double the replica count, or raise it to four.
fn by_default(wish: Wish) -> (i32, Because) {
    let fastest = wish.current.saturating_mul(2).max(4);
    let (most, because) = if wish.max > fastest { (fastest, UP_LIMIT) } else { (wish.max, TOO_MANY) };
    match wish.desired {
        desired if desired < wish.min => (wish.min, TOO_FEW),
        desired if desired > most => (most, because),
        desired => (desired, IN_RANGE),
    }
}
