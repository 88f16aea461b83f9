//! The progress of a pod's in-place resize, and the conditions and events that report it.
//!
//! The pod's spec has the *desired* resources. If they fit on the node, they become the *allocated* resources. The rest
//! of the kubelet sees only a copy of the pod with the allocated resources. `resources` applies those to containers.

use std::sync::Arc;

use jiff::Timestamp;
use serde_json::{Value, json};
use squall_api::core::v1::{Container, Pod, PodCondition, PodStatus, ResourceRequirements};
use squall_api::event_record::EventType;
use squall_api::kinds::{is_pod_active, pod_condition};
use squall_api::metav1::v1::Time;

use super::resources::{container_resources, needs_resize};
use super::{ContainerView, Decision, PodEvent, Role, Unhealthy, all_containers, statuses};

const PENDING: &str = "PodResizePending";
const IN_PROGRESS: &str = "PodResizeInProgress";

/// Why a node does not allocate the desired resources. Each variant has the message for the user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Shortage {
    /// The resources may become free.
    Deferred(String),
    /// The node is too small.
    Infeasible(String),
}

/// The resize state of one pod.
#[derive(Debug, Default)]
pub struct PodResize {
    /// The pod with its desired resources, while these are not allocated.
    desired: Option<Arc<Pod>>,
    /// Why the last attempt to allocate them failed.
    shortage: Option<Shortage>,
    /// The generation whose resources are being applied to the containers.
    applying: Option<i64>,
}

/// Returns a pod with the resources that its status reports. A restarted kubelet takes those as allocated, and so
/// admits an unfinished resize again.
#[must_use]
pub fn with_reported_resources(pod: &Arc<Pod>) -> Arc<Pod> {
    let reported = all_containers(pod).map(|(_, container)| {
        let status = statuses(pod).find(|status| status.name == container.name);
        status.and_then(|status| status.resources.as_ref()).unwrap_or(&container.resources)
    });
    let pod_level = pod.spec.resources.as_ref().map(|desired| pod.status.resources.as_ref().unwrap_or(desired));
    with_resources(pod, reported, pod_level)
}

/// Returns a pod with the given resources. If it already has them, the result is the same `Arc`.
fn with_resources<'a>(
    pod: &Arc<Pod>,
    of_containers: impl Iterator<Item = &'a ResourceRequirements>,
    pod_level: Option<&ResourceRequirements>,
) -> Arc<Pod> {
    let mut result = pod.clone();
    if pod.spec.resources.as_ref() != pod_level {
        Arc::make_mut(&mut result).spec.resources = pod_level.cloned();
    }
    for (index, ((_, container), resources)) in all_containers(pod).zip(of_containers).enumerate() {
        if container.resources != *resources {
            let spec = &mut Arc::make_mut(&mut result).spec;
            if let Some(copy) = spec.init_containers.iter_mut().chain(&mut spec.containers).nth(index) {
                copy.resources.clone_from(resources);
            }
        }
    }
    result
}

impl PodResize {
    /// Records a new version of the pod, and returns that version with the resources of `allocated`.
    pub fn pod_changed(&mut self, allocated: &Pod, new: Arc<Pod>) -> Arc<Pod> {
        let resources = all_containers(allocated).map(|(_, container)| &container.resources);
        let result = with_resources(&new, resources, allocated.spec.resources.as_ref());
        self.desired = Some(new).filter(|new| !Arc::ptr_eq(new, &result) && is_pod_active(new));
        result
    }

    /// Asks `reserve` for the desired resources, if they are not allocated. On success, replaces `pod` and returns the
    /// event to record.
    pub fn allocate(
        &mut self,
        pod: &mut Arc<Pod>,
        reserve: impl FnOnce(&Pod) -> Result<(), Shortage>,
    ) -> Option<PodEvent> {
        self.shortage = self.desired.as_ref().and_then(|desired| reserve(desired).err());
        *pod = self.desired.take_if(|_| self.shortage.is_none())?;
        self.applying = Some(pod.metadata.generation);
        Some(event(pod, pod.metadata.generation, "ResizeStarted", "started", None))
    }

    /// Returns whether the pod is waiting for resources that other pods hold.
    #[must_use]
    pub const fn is_deferred(&self) -> bool {
        matches!(self.shortage, Some(Shortage::Deferred(_)))
    }

    /// Adds the resize conditions, their events and the pod-level resources to a decision.
    pub fn report(&mut self, pod: &Pod, views: &[ContainerView], decision: &mut Decision, now: Timestamp) {
        let pending = self.pending(&mut decision.events);
        let in_progress = self.in_progress(pod, views, &mut decision.events);
        let status = &mut decision.status;
        if let Some(allocated) = &pod.spec.resources {
            let before = pod.status.resources.as_ref().filter(|_| in_progress.is_some());
            status.allocated_resources.clone_from(&allocated.requests);
            status.resources = Some(before.unwrap_or(allocated).clone());
        }
        set_condition(status, PENDING, pending, now);
        set_condition(status, IN_PROGRESS, in_progress, now);
    }

    fn pending(&self, events: &mut Vec<PodEvent>) -> Option<PodCondition> {
        let desired = self.desired.as_ref()?;
        let (reason, event_reason, message) = match self.shortage.as_ref()? {
            Shortage::Deferred(message) => ("Deferred", "ResizeDeferred", message),
            Shortage::Infeasible(message) => ("Infeasible", "ResizeInfeasible", message),
        };
        let condition = condition(PENDING, desired.metadata.generation, reason, message);
        if !is_stored(desired, &condition) {
            events.push(event(desired, desired.metadata.generation, event_reason, reason, Some(message)));
        }
        Some(condition)
    }

    fn in_progress(&mut self, pod: &Pod, views: &[ContainerView], events: &mut Vec<PodEvent>) -> Option<PodCondition> {
        let generation = self.applying.filter(|_| is_pod_active(pod))?;
        let containers = all_containers(pod).map(|(_, container)| container).zip(views);
        let is_unfinished = |(container, view): &(&Container, &ContainerView)| {
            view.unhealthy == Some(Unhealthy::Resized) || view.is_starting() || needs_resize(pod, container, view)
        };
        let mut unfinished = containers.filter(is_unfinished).peekable();
        if unfinished.peek().is_none() {
            self.applying = None;
            events.push(event(pod, generation, "ResizeCompleted", "completed", None));
            return None;
        }
        let failure = unfinished.find_map(|(container, view)| {
            view.resize_failure.as_ref().filter(|failure| failure.resources == container_resources(pod, container))
        });
        let Some(failure) = failure else { return Some(condition(IN_PROGRESS, generation, "", "")) };
        let condition = condition(IN_PROGRESS, generation, "Error", &failure.message);
        if !is_stored(pod, &condition) {
            events.push(event(pod, generation, "ResizeError", "error", Some(&failure.message)));
        }
        Some(condition)
    }
}

fn condition(kind: &str, generation: i64, reason: &str, message: &str) -> PodCondition {
    PodCondition {
        r#type: kind.to_owned(),
        status: "True".to_owned(),
        reason: reason.to_owned(),
        message: message.to_owned(),
        observed_generation: generation,
        ..PodCondition::default()
    }
}

/// Returns whether the pod already has a condition, apart from its message, whose figures keep changing.
fn is_stored(pod: &Pod, condition: &PodCondition) -> bool {
    pod_condition(pod, &condition.r#type).is_some_and(|stored| {
        stored.reason == condition.reason && stored.observed_generation == condition.observed_generation
    })
}

/// Adds, replaces or removes the condition of one type.
fn set_condition(status: &mut PodStatus, kind: &str, condition: Option<PodCondition>, now: Timestamp) {
    let Some(condition) = condition else { return status.conditions.retain(|stored| stored.r#type != kind) };
    match status.conditions.iter_mut().find(|stored| stored.r#type == kind) {
        Some(stored) => *stored = PodCondition { last_transition_time: stored.last_transition_time, ..condition },
        None => status.conditions.push(PodCondition { last_transition_time: Time::from_timestamp(now), ..condition }),
    }
}

/// Builds an event that lists the resources of the containers, as in Kubernetes.
fn event(pod: &Pod, generation: i64, reason: &'static str, state: &str, error: Option<&String>) -> PodEvent {
    let mut summary = serde_json::Map::new();
    for (key, roles) in [("initContainers", &[Role::Init, Role::Sidecar][..]), ("containers", &[Role::Main])] {
        let containers = all_containers(pod).filter(|(role, _)| roles.contains(role));
        let list: Vec<Value> =
            containers.map(|(_, one)| json!({"name": one.name, "resources": one.resources})).collect();
        if !list.is_empty() {
            summary.insert(key.to_owned(), list.into());
        }
    }
    summary.insert("generation".to_owned(), generation.into());
    summary.extend(error.map(|error| ("error".to_owned(), error.as_str().into())));
    let event_type = if error.is_some() { EventType::Warning } else { EventType::Normal };
    PodEvent { container: None, event_type, reason, message: format!("Pod resize {state}: {}", Value::Object(summary)) }
}
