//! What the history keeps of a `Rollout` of Argo Rollouts, which is a custom resource.

use serde_json::Value;
use squall_api::Kind;
use squall_api::kinds::{CustomName, CustomObject, Meta};
use squall_api::metav1::v1::ObjectMeta;

/// The progress of an Argo Rollout.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ArgoRollout {
    /// The object's metadata.
    #[prost(message, required, tag = "1")]
    pub metadata: ObjectMeta,
    /// The desired number of pods.
    #[prost(int64, tag = "2")]
    pub replicas: i64,
    /// The Deployment that `workloadRef` names, if any.
    #[prost(string, optional, tag = "3")]
    pub deployment: Option<String>,
    /// The generation that the status describes.
    #[prost(int64, tag = "4")]
    pub observed_generation: i64,
    /// The generation of the referenced workload that the status describes.
    #[prost(int64, tag = "5")]
    pub workload_observed_generation: i64,
    /// `Healthy`, `Progressing`, `Paused` or `Degraded`.
    #[prost(string, tag = "6")]
    pub phase: String,
    /// The explanation of the phase.
    #[prost(string, tag = "7")]
    pub message: String,
    /// The current step of a canary.
    #[prost(int64, optional, tag = "8")]
    pub step_index: Option<i64>,
    /// The [`Self::HASH_LABEL`] of the newest version.
    #[prost(string, tag = "9")]
    pub current_hash: String,
    /// The [`Self::HASH_LABEL`] of the last version that was fully promoted.
    #[prost(string, tag = "10")]
    pub stable_hash: String,
    /// Why the controller has paused, such as `CanaryPauseStep`.
    #[prost(string, optional, tag = "11")]
    pub pause_reason: Option<String>,
    /// Whether the controller has aborted the update.
    #[prost(bool, tag = "12")]
    pub is_aborted: bool,
}

impl ArgoRollout {
    /// The label that identifies a version on ReplicaSets and pods.
    pub const HASH_LABEL: &str = "rollouts-pod-template-hash";

    /// Returns the kind, or `None` if the process has reached its limit of custom kinds.
    #[must_use]
    pub fn kind() -> Option<Kind> {
        let [group, version, kind, plural, singular] =
            ["argoproj.io", "v1alpha1", "Rollout", "rollouts", "rollout"].map(str::to_owned);
        Kind::of_custom(&CustomName { group, version, kind, plural, singular, is_namespaced: true })
    }

    pub(super) fn of(object: &CustomObject) -> Self {
        let text = |path| object.at(path).and_then(Value::as_str).unwrap_or_default().to_owned();
        let number = |path| object.at(path).and_then(Value::as_i64);
        let pause_reason = object.at(".status.pauseConditions").and_then(|pauses| pauses[0]["reason"].as_str());
        Self {
            metadata: object.meta().clone(),
            replicas: number(".spec.replicas").unwrap_or(1),
            deployment: (text(".spec.workloadRef.kind") == "Deployment").then(|| text(".spec.workloadRef.name")),
            observed_generation: text(".status.observedGeneration").parse().unwrap_or(0),
            workload_observed_generation: text(".status.workloadObservedGeneration").parse().unwrap_or(0),
            phase: text(".status.phase"),
            message: text(".status.message"),
            step_index: number(".status.currentStepIndex"),
            current_hash: text(".status.currentPodHash"),
            stable_hash: text(".status.stableRS"),
            pause_reason: pause_reason.map(str::to_owned),
            is_aborted: !text(".status.abortedAt").is_empty(),
        }
    }
}
