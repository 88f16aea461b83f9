//! The `fault` step: a fault, its trigger, and when it is healed.

use std::path::Path;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::condition::Condition;
use super::duration_text::DurationText;
use crate::faults::Fault;
use crate::faults::chaos_mesh::{self, Experiment};
use crate::tap::Position;

/// A fault, and when it is injected and healed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "FaultFields", into = "FaultFields")]
pub struct FaultStep {
    /// The name by which the fault is healed and reported. An unnamed fault gets a numbered name during validation.
    pub name: String,
    /// The fault to inject.
    pub fault: Fault,
    /// When the fault is injected.
    pub trigger: Trigger,
    /// When the fault is healed.
    pub healing: Healing,
}

/// When a fault is injected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trigger {
    /// Immediately. The next step starts after the injection.
    Now,
    /// After this delay, counted from when the step is reached.
    After(Duration),
    /// When the condition has become true and the delay has then passed.
    When(Condition, Duration),
    /// When this write has been applied, and before its writer learns of that.
    At(Position),
}

/// When a fault is healed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Healing {
    /// When a `heal` step names the fault, or when all steps of the scenario have finished.
    AtEnd,
    /// After this time.
    After(Duration),
    /// After this much cluster time.
    AfterClusterTime(Duration),
    /// When a condition holds.
    When(Condition),
}

/// The YAML form of a fault step.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("not" = {"required": ["for", "until"]}))]
struct FaultFields {
    /// The fault to inject.
    fault: Fault,
    /// The name for `heal` steps and for the report.
    #[serde(default)]
    name: String,
    /// Starts the fault after this delay. With `when`, the delay begins once the condition holds.
    after: Option<DurationText>,
    /// Starts the fault when this condition holds.
    when: Option<Condition>,
    /// Starts the fault at a write in the arm's namespace, such as `POST pods #2`. Writes count from this step on.
    at: Option<Position>,
    /// Heals the fault after this time.
    r#for: Option<DurationText>,
    /// Whether `for` is in cluster time, like the durations in objects.
    #[serde(default, rename = "clusterTime", skip_serializing_if = "std::ops::Not::not")]
    cluster_time: bool,
    /// Heals the fault when this condition holds.
    until: Option<Condition>,
}

/// Injects the experiments in a Chaos Mesh file. Each becomes a fault with the name and the duration of its object.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChaosMesh {
    /// A file with `PodChaos` or `NetworkChaos` objects, relative to the scenario's directory.
    #[serde(rename = "chaosMesh")]
    pub file: String,
    /// Starts the experiments after this delay. With `when`, the delay begins once the condition holds.
    after: Option<DurationText>,
    /// Starts the experiments when this condition holds.
    when: Option<Condition>,
    /// Starts the experiments at this write.
    at: Option<Position>,
}

impl ChaosMesh {
    /// Reads the file, and returns the steps that take the place of this one.
    pub(super) fn translate(&self, dir: &Path) -> Result<Vec<FaultStep>, String> {
        let step = |Experiment { name, fault, duration }| {
            let Self { after, when, at, .. } = self.clone();
            FaultFields {
                fault,
                name,
                after,
                when,
                at,
                r#for: duration.map(DurationText),
                cluster_time: true,
                until: None,
            }
            .try_into()
            .map_err(str::to_owned)
        };
        chaos_mesh::read(&dir.join(&self.file))?.into_iter().map(step).collect()
    }
}

impl TryFrom<FaultFields> for FaultStep {
    type Error = &'static str;

    fn try_from(form: FaultFields) -> Result<Self, Self::Error> {
        let trigger = match (form.after, form.when) {
            (None, None) => form.at.map_or(Trigger::Now, Trigger::At),
            _ if form.at.is_some() => return Err("a fault with `at` cannot have `when` or `after`"),
            (Some(DurationText(time)), None) => Trigger::After(time),
            (None, Some(condition)) => Trigger::When(condition, Duration::ZERO),
            (Some(DurationText(time)), Some(condition)) => Trigger::When(condition, time),
        };
        let healing = match (form.r#for, form.until) {
            (None, None) => Healing::AtEnd,
            (Some(DurationText(time)), None) if form.cluster_time => Healing::AfterClusterTime(time),
            (Some(DurationText(time)), None) => Healing::After(time),
            (None, Some(condition)) => Healing::When(condition),
            (Some(_), Some(_)) => return Err("a fault can have `for` or `until`, not both"),
        };
        Ok(Self { name: form.name, fault: form.fault, trigger, healing })
    }
}

impl From<FaultStep> for FaultFields {
    fn from(step: FaultStep) -> Self {
        let at = if let Trigger::At(position) = &step.trigger { Some(position.clone()) } else { None };
        let (after, when) = match step.trigger {
            Trigger::Now | Trigger::At(_) => (None, None),
            Trigger::After(time) => (Some(DurationText(time)), None),
            Trigger::When(condition, Duration::ZERO) => (None, Some(condition)),
            Trigger::When(condition, time) => (Some(DurationText(time)), Some(condition)),
        };
        let cluster_time = matches!(step.healing, Healing::AfterClusterTime(_));
        let (r#for, until) = match step.healing {
            Healing::AtEnd => (None, None),
            Healing::After(time) | Healing::AfterClusterTime(time) => (Some(DurationText(time)), None),
            Healing::When(condition) => (None, Some(condition)),
        };
        Self { fault: step.fault, name: step.name, after, when, at, r#for, cluster_time, until }
    }
}

impl FaultStep {
    /// Returns the conditions that trigger and heal the fault.
    pub(super) fn conditions(&self) -> Vec<&Condition> {
        let from = if let Trigger::When(condition, _) = &self.trigger { Some(condition) } else { None };
        let to = if let Healing::When(condition) = &self.healing { Some(condition) } else { None };
        from.into_iter().chain(to).collect()
    }
}
