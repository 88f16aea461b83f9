//! The displayed fields of an Argo Rollout.

use serde_json::Value;

use super::untyped::text;
use super::{Pod, Set, WorkloadPhase};

/// The label with the hash of a pod's template.
const HASH_LABEL: &str = "rollouts-pod-template-hash";

/// The fields that a Rollout has in addition to those of a [`Set`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rollout {
    /// Whether the strategy is blue-green instead of canary.
    pub is_blue_green: bool,
    /// The phase as Argo names it, like `Paused`. It is empty until a controller has seen the Rollout.
    pub phase: String,
    /// Argo's explanation of the phase.
    pub message: String,
    /// Whether the update was aborted.
    pub is_aborted: bool,
    /// Whether the controller has paused the update, so that a promotion continues it.
    pub awaits_promotion: bool,
    /// A label for each canary step, like `20%` or `pause 30s`.
    pub steps: Vec<String>,
    /// The number of completed steps.
    pub completed_steps: usize,
    /// The hash of the newest template.
    pub current_hash: String,
    /// The hash of the last template that was fully promoted.
    pub stable_hash: String,
}

impl Rollout {
    /// Describes the state in one line, like `paused at step 2 of 4 (pause 30s)`.
    #[must_use]
    pub fn summary(&self) -> String {
        let state = match self.phase.as_str() {
            _ if self.is_aborted => "aborted".to_owned(),
            "" => "not seen by a controller".to_owned(),
            phase => phase.to_lowercase(),
        };
        let step = self.steps.get(self.completed_steps).filter(|_| self.is_updating() && !self.is_aborted);
        let position =
            step.map(|step| format!(" at step {} of {} ({step})", self.completed_steps + 1, self.steps.len()));
        let detail = match self.message.as_str() {
            "CanaryPauseStep" if step.is_some_and(|step| step != "pause") => String::new(),
            "CanaryPauseStep" | "BlueGreenPause" => ", waiting for promotion".to_owned(),
            "" => String::new(),
            message => format!(": {message}"),
        };
        format!("{state}{}{detail}", position.unwrap_or_default())
    }

    /// Returns whether the newest template has yet to replace an earlier one.
    #[must_use]
    pub fn is_updating(&self) -> bool {
        !self.stable_hash.is_empty() && self.stable_hash != self.current_hash
    }

    /// Returns whether a pod has the newest template.
    #[must_use]
    pub fn is_current(&self, pod: &Pod) -> bool {
        pod.labels.get(HASH_LABEL) == Some(&self.current_hash)
    }

    /// Returns Argo's term for the role of a pod during an update.
    #[must_use]
    pub fn role(&self, pod: &Pod) -> Option<&'static str> {
        match pod.labels.get(HASH_LABEL).filter(|_| self.is_updating())? {
            hash if *hash == self.stable_hash => Some("stable"),
            hash if *hash == self.current_hash => Some(if self.is_blue_green { "preview" } else { "canary" }),
            _ => None,
        }
    }
}

impl Set {
    /// Extracts the displayed fields of a Rollout. The image is empty if the template is in another workload.
    #[must_use]
    pub fn of_rollout(object: &Value) -> Self {
        let string = |pointer| text(object, pointer).to_owned();
        let count = |pointer| object.pointer(pointer)?.as_i64().and_then(|count| i32::try_from(count).ok());
        let steps = object.pointer("/spec/strategy/canary/steps").and_then(Value::as_array);
        let rollout = Rollout {
            is_blue_green: object["spec"]["strategy"]["blueGreen"].is_object(),
            phase: string("/status/phase"),
            message: string("/status/message"),
            is_aborted: object["status"]["abort"] == true,
            awaits_promotion: object.pointer("/status/pauseConditions/0").is_some(),
            steps: steps.into_iter().flatten().map(step_label).collect(),
            completed_steps: count("/status/currentStepIndex").and_then(|index| index.try_into().ok()).unwrap_or(0),
            current_hash: string("/status/currentPodHash"),
            stable_hash: string("/status/stableRS"),
        };
        let phase = match rollout.phase.as_str() {
            "Healthy" => WorkloadPhase::Complete,
            "Paused" => WorkloadPhase::Paused,
            "Degraded" => WorkloadPhase::Failed,
            _ => WorkloadPhase::InProgress,
        };
        Self {
            kind: "Rollout",
            namespace: string("/metadata/namespace"),
            name: string("/metadata/name"),
            uid: string("/metadata/uid"),
            owner: String::new(),
            container: string("/spec/template/spec/containers/0/name"),
            image: string("/spec/template/spec/containers/0/image"),
            revision: 0,
            desired: Some(count("/spec/replicas").unwrap_or(1)),
            phase: Some(phase),
            done: count("/status/updatedReplicas").unwrap_or(0),
            update_target: None,
            update_source: None,
            rollout: Some(Box::new(rollout)),
        }
    }
}

fn step_label(step: &Value) -> String {
    match (&step["setWeight"], &step["pause"]["duration"]) {
        (Value::Number(weight), _) => format!("{weight}%"),
        (_, Value::Number(seconds)) => format!("pause {seconds}s"),
        (_, Value::String(duration)) => format!("pause {duration}"),
        _ => step.as_object().and_then(|fields| fields.keys().next()).cloned().unwrap_or_default(),
    }
}
