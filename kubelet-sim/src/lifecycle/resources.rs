//! Brings the CPU and memory of a running container to the amounts that the node has allocated.

use jiff::Timestamp;
use squall_api::core::v1::{Container, Pod, ResourceRequirements};
use squall_api::quantity::{self, Quantity};
use squall_proto::squall::cri::v1 as cri;

use super::{Action, ContainerView, Planner};
use crate::environment::whole_units;

/// A resize that the runtime has refused, and that will be retried.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResizeFailure {
    /// The resources that were refused.
    pub resources: cri::Resources,
    /// The runtime's error.
    pub message: String,
    /// When to retry.
    pub retry_at: Timestamp,
}

/// Returns the resources with which a container should run. Without a limit of its own, it has that of its pod.
#[must_use]
pub fn container_resources(pod: &Pod, container: &Container) -> cri::Resources {
    let millis = |amount: &Quantity| u64::try_from(quantity::parse(amount)?.0).ok().filter(|millis| *millis > 0);
    let own = &container.resources;
    let limits =
        |name: &'static str| [own].into_iter().chain(&pod.spec.resources).filter_map(move |it| it.limits.get(name));
    cri::Resources {
        cpu_request_millis: own.requests.get("cpu").and_then(millis).unwrap_or(0),
        cpu_limit_millis: limits("cpu").find_map(millis).unwrap_or(0),
        memory_request_bytes: own.requests.get("memory").and_then(whole_units).unwrap_or(0),
        memory_limit_bytes: limits("memory").find_map(whole_units).unwrap_or(0),
    }
}

/// Returns whether an attempt has other resources than its container should have.
pub fn is_outdated(pod: &Pod, container: &Container, attempt: &cri::Container) -> bool {
    attempt.resources.is_some_and(|actual| actual != container_resources(pod, container))
}

/// Returns whether a container is running with outdated resources.
pub fn needs_resize(pod: &Pod, container: &Container, view: &ContainerView) -> bool {
    view.is_running() && view.current.as_ref().is_some_and(|current| is_outdated(pod, container, current))
}

/// Returns whether a container's `resizePolicy` demands a restart to replace the resources `actual`.
pub fn needs_restart(pod: &Pod, container: &Container, actual: cri::Resources) -> bool {
    container.resize_policy.iter().filter(|policy| policy.restart_policy == "RestartContainer").any(|policy| {
        let amounts = |all: cri::Resources| match policy.resource_name.as_str() {
            "cpu" => [all.cpu_request_millis, all.cpu_limit_millis],
            _ => [all.memory_request_bytes, all.memory_limit_bytes],
        };
        amounts(actual) != amounts(container_resources(pod, container))
    })
}

impl Planner<'_> {
    /// Plans the resize of a running container, unless the container is about to stop.
    pub fn resize_if_needed(&mut self, index: usize) {
        let (_, container, view) = self.slots[index];
        let is_stopping = self.is_terminating() || view.unhealthy.is_some();
        if is_stopping || view.is_resizing || !needs_resize(self.pod, container, view) {
            return;
        }
        let resources = container_resources(self.pod, container);
        match &view.resize_failure {
            Some(failure) if failure.resources == resources && self.now < failure.retry_at => {
                self.wake(failure.retry_at);
            }
            Some(_) | None => self.actions.push(Action::Resize(index, resources)),
        }
    }

    /// Returns the resources that are in force for a container.
    pub fn actual_resources(&self, index: usize) -> ResourceRequirements {
        let (_, container, view) = self.slots[index];
        let stored = needs_resize(self.pod, container, view).then(|| self.stored_status(index)).flatten();
        stored.and_then(|status| status.resources.as_ref()).unwrap_or(&container.resources).clone()
    }
}
