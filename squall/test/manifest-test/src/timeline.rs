//! Follows the pods of each workload through the history of a run.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_referee::history::{ChangeType, History, Subject};

use crate::plan::WORKLOAD_ANNOTATION;

/// The pods of a workload over time.
#[derive(Default)]
pub struct Timeline {
    /// The state after each pod change: the time, and the non-terminating pods by name.
    pub states: Vec<(Duration, BTreeMap<String, PodState>)>,
    /// The times at which the Deployment or the Argo Rollout reported `ProgressDeadlineExceeded`.
    pub deadlines: Vec<Duration>,
    /// The times at which a container was restarted.
    pub restarts: Vec<Duration>,
}

/// A pod at one moment.
#[derive(Clone, PartialEq)]
pub struct PodState {
    pub uid: String,
    pub node: String,
    pub is_ready: bool,
    restarts: i32,
}

impl Timeline {
    /// Returns the timeline of each workload, by title.
    pub fn by_workload(history: &History) -> HashMap<&str, Self> {
        let mut timelines: HashMap<&str, Self> = HashMap::new();
        for change in &history.changes {
            match &change.object {
                Subject::Pod(pod) => {
                    let Some(title) = pod.metadata.annotations.get(WORKLOAD_ANNOTATION) else { continue };
                    timelines.entry(title).or_default().record(pod, change.change_type, change.at);
                }
                Subject::Deployment(deployment) => {
                    let Some(title) = deployment.spec.template.metadata.annotations.get(WORKLOAD_ANNOTATION) else {
                        continue;
                    };
                    let is_late = deployment
                        .status
                        .conditions
                        .iter()
                        .any(|condition| condition.reason == "ProgressDeadlineExceeded");
                    timelines.entry(title).or_default().deadlines.extend(is_late.then_some(change.at));
                }
                // An Argo Rollout is `Degraded` if it is invalid, is aborted or has missed its deadline. The test
                // deploys only valid Rollouts.
                Subject::ArgoRollout(rollout) if rollout.phase == "Degraded" && !rollout.is_aborted => {
                    let Some(title) = rollout.metadata.annotations.get(WORKLOAD_ANNOTATION) else { continue };
                    timelines.entry(title).or_default().deadlines.push(change.at);
                }
                _ => {}
            }
        }
        timelines
    }

    fn record(&mut self, pod: &Pod, change_type: ChangeType, at: Duration) {
        let mut pods = self.at(Duration::MAX).clone();
        let before = pods.remove(&pod.metadata.name);
        if change_type != ChangeType::Removed && is_pod_active(pod) {
            let restarts = pod.status.container_statuses.iter().map(|container| container.restart_count).sum();
            self.restarts.extend(before.is_some_and(|before| before.restarts < restarts).then_some(at));
            let state = PodState {
                uid: pod.metadata.uid.clone(),
                node: pod.spec.node_name.clone(),
                is_ready: is_pod_ready(pod),
                restarts,
            };
            pods.insert(pod.metadata.name.clone(), state);
        }
        self.states.push((at, pods));
    }

    /// Returns the pods at a moment, by name.
    pub fn at(&self, time: Duration) -> &BTreeMap<String, PodState> {
        static NONE: BTreeMap<String, PodState> = BTreeMap::new();
        self.states.iter().rev().find(|(at, _)| *at <= time).map_or(&NONE, |(_, pods)| pods)
    }
}
