//! Classifies the pods of a Job for counting.

use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_ready, is_pod_terminal};
use squall_api::metav1::v1::ObjectMeta;

use super::rules::Rules;

/// The finalizer that keeps a pod until it has been counted.
pub const TRACKING_FINALIZER: &str = "batch.kubernetes.io/job-tracking";
/// The annotation and label that hold a pod's completion index.
pub const COMPLETION_INDEX: &str = "batch.kubernetes.io/job-completion-index";

/// Returns whether a pod has the tracking finalizer.
pub fn is_tracked(pod: &ObjectMeta) -> bool {
    pod.finalizers.iter().any(|finalizer| finalizer == TRACKING_FINALIZER)
}

/// Returns a copy of the pod without the tracking finalizer.
pub fn untracked(pod: &Pod) -> Pod {
    let mut pod = pod.clone();
    pod.metadata.finalizers.retain(|finalizer| finalizer != TRACKING_FINALIZER);
    pod
}

/// Returns a copy of the pod with the tracking finalizer.
pub fn tracked(pod: &Pod) -> Pod {
    let mut pod = untracked(pod);
    pod.metadata.finalizers.push(TRACKING_FINALIZER.to_owned());
    pod
}

/// The lifecycle stage of a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The pod is pending or running.
    Active,
    /// The pod is being deleted and has not finished yet.
    Terminating,
    /// The pod's phase is `Succeeded`.
    Succeeded,
    /// The pod's phase is `Failed`.
    Failed,
}

/// A pod of a job.
#[derive(Debug, Clone, Copy)]
pub struct JobPod<'a> {
    pub pod: &'a Pod,
    pub stage: Stage,
    /// The pod's completion index, if it has one.
    pub index: Option<usize>,
    /// Whether the pod has the tracking finalizer.
    pub is_tracked: bool,
    /// Whether the pod's result counts for the Job. In an indexed Job, this requires a valid index.
    pub is_countable: bool,
}

impl<'a> JobPod<'a> {
    /// Classifies a pod according to its Job's rules.
    pub fn of(pod: &'a Pod, rules: &Rules<'_>) -> Self {
        let is_terminating = pod.metadata.deletion_timestamp.is_some();
        let stage = match pod.status.phase.as_str() {
            "Succeeded" => Stage::Succeeded,
            "Failed" => Stage::Failed,
            _ if is_terminating => Stage::Terminating,
            _ => Stage::Active,
        };
        let index = pod.metadata.annotations.get(COMPLETION_INDEX).and_then(|text| text.parse().ok());
        let is_countable = !rules.is_indexed || index.is_some_and(|index| index < rules.index_count());
        Self { pod, stage, index, is_tracked: is_tracked(&pod.metadata), is_countable }
    }

    pub fn uid(&self) -> &'a str {
        &self.pod.metadata.uid
    }

    pub fn is_ready(&self) -> bool {
        self.stage == Stage::Active && is_pod_ready(self.pod)
    }

    /// Returns whether the pod counts as failed. As in Kubernetes, a terminating pod also counts as failed, because it
    /// may never report a result. The exception is a Job that waits for pods to terminate before replacing them.
    pub fn has_failed(&self, rules: &Rules<'_>) -> bool {
        self.stage == Stage::Failed || (self.stage == Stage::Terminating && !rules.waits_for_termination)
    }

    /// Returns whether the pod has finished and was counted. A terminating pod is excluded, because the controller also
    /// removes the finalizer from surplus pods without counting them.
    pub fn was_counted(&self) -> bool {
        !self.is_tracked && is_pod_terminal(self.pod) && self.pod.metadata.deletion_timestamp.is_none()
    }
}
