//! Decides the next action for one container, and computes its state.

use std::time::Duration;

use squall_api::core::v1::{ContainerState, ContainerStateWaiting, ContainerStatus};
use squall_api::duration;
use squall_api::event_record::EventType;
use squall_proto::squall::cri::v1 as cri;

use super::backoff::{after, finished_at, restart_wait, with_jitter};
use super::resources::is_outdated;
use super::status::{running, terminated};
use super::{Action, Failure, Image, Planner, PodEvent, Role, StartStep};

/// How long the status shows a pull error before it shows the back-off, in seconds.
const PULL_ERROR_SECONDS: i64 = 2;

/// The waiting reason of a container in restart back-off.
const CRASH_LOOP: &str = "CrashLoopBackOff";

/// The waiting reason and message of a container while all containers of its pod restart.
const RESTARTING_ALL: (&str, &str) =
    ("RestartingAllContainers", "The container is removed because RestartAllContainers in place");

impl Planner<'_> {
    /// Returns the state of a container, and plans the action that it needs.
    pub fn state(&mut self, index: usize) -> ContainerState {
        let (role, container, view) = self.slots[index];
        let current = view.current.as_ref();
        if let Some(current) = current.filter(|current| current.exit.is_none()) {
            self.terminate_if_needed(index, current);
            self.resize_if_needed(index);
        }
        if self.is_starting(index) {
            return self.before_start(index);
        }
        match current {
            Some(current) if current.exit.is_none() => running(current),
            Some(exited) if self.is_terminating() || self.restarts_all() || !self.restarts(index, exited) => {
                terminated(exited)
            }
            Some(exited) if role == Role::Sidecar && self.mains_finished() => terminated(exited),
            Some(_) if role == Role::Main && !self.has_run_init_containers() => self.before_start(index),
            // As in Kubernetes, a changed container does not wait for the back-off.
            Some(exited) if exited.image != container.image || is_outdated(self.pod, container, exited) => {
                self.start(index)
            }
            Some(exited) => {
                let wait = restart_wait(view, self.timing);
                let due = after(finished_at(exited), with_jitter(wait, self.timing));
                if self.now < due {
                    self.wake(due);
                    return self.crash_loop(index, wait);
                }
                self.start(index)
            }
            None if role == Role::Ephemeral && !view.previous.is_empty() => {
                view.previous.last().map(terminated).unwrap_or_default()
            }
            None if self.is_terminating() || self.restarts_all() || !self.may_start(index) => self.before_start(index),
            None => self.start(index),
        }
    }

    /// Returns whether a container is being started. As in Kubernetes, the status does not change until the start is
    /// complete.
    fn is_starting(&self, index: usize) -> bool {
        self.slots[index].2.is_starting() && !self.is_terminating()
    }

    /// Returns the attempts of a container that its status shows, newest first.
    pub fn attempts(&self, index: usize) -> impl Iterator<Item = &cri::Container> {
        let view = self.slots[index].2;
        let hidden = matches!(view.start_step, StartStep::PostStart | StartStep::Unlisted) && self.is_starting(index);
        view.current.iter().chain(view.previous.iter().rev()).skip(usize::from(hidden))
    }

    /// Returns whether a container may start. Init containers start in order, followed by all other containers.
    fn may_start(&self, index: usize) -> bool {
        self.slots[index].0 == Role::Ephemeral
            || !self.has_failed_to_initialize() && (0..index).all(|earlier| self.is_initialized(earlier))
    }

    /// Returns whether the init containers have completed. After a node restart, they run again before the other
    /// containers.
    fn has_run_init_containers(&self) -> bool {
        let mut init = (0..self.slots.len()).filter(|index| self.slots[*index].0 == Role::Init);
        init.all(|index| self.is_initialized(index))
    }

    /// Plans the next step of a container's start (pull the image, or start it), and returns the container's state.
    fn start(&mut self, index: usize) -> ContainerState {
        let (_, _, view) = self.slots[index];
        if let Some(failure) = view.start_failure.as_ref().filter(|failure| self.now < failure.retry_at) {
            self.wake(failure.retry_at);
            return waiting(failure.reason, &failure.message);
        }
        match &view.image {
            Image::Failed(failure) if self.now < failure.retry_at => return self.pull_failed(index, failure),
            _ if !self.is_idle() => {}
            Image::Present => {
                let attempt = self.attempts(index).next().map_or(0, |last| last.attempt.saturating_add(1));
                self.actions.push(Action::Start(index, attempt));
            }
            Image::Unknown | Image::Failed(_) => self.actions.push(Action::Pull(index)),
        }
        // While a pull or the first start is retried, the state still shows the last failure.
        let start_failure = view.start_failure.as_ref().filter(|_| self.attempts(index).next().is_none());
        match (&view.image, start_failure) {
            (Image::Failed(failure), _) => self.pull_failed(index, failure),
            (Image::Unknown | Image::Present, Some(failure)) => waiting(failure.reason, &failure.message),
            (Image::Unknown | Image::Present, None) => self.before_start(index),
        }
    }

    /// Returns whether no container of the pod is being pulled or started. Kubernetes' `SyncPod` starts containers one
    /// at a time.
    fn is_idle(&self) -> bool {
        let starts = |action: &Action| matches!(action, Action::Pull(_) | Action::Start(..));
        self.slots.iter().all(|(_, _, view)| matches!(view.start_step, StartStep::Idle | StartStep::Unlisted))
            && !self.actions.iter().any(starts)
    }

    /// Returns the state to show until a container has started. A container that has run before keeps its previous
    /// state.
    fn before_start(&self, index: usize) -> ContainerState {
        let view = self.slots[index].2;
        let Some(last) = self.attempts(index).next() else {
            let has_init = !self.pod.spec.init_containers.is_empty();
            return waiting(if has_init { "PodInitializing" } else { "ContainerCreating" }, "");
        };
        let stored_status = self.stored_status(index).filter(|status| status.state.waiting.is_some());
        match (stored_status, &view.hook_failure) {
            (Some(stored_status), None) => stored_status.state.clone(),
            (Some(stored_status), Some(_)) if self.is_stored_as_waiting(index, CRASH_LOOP) => {
                stored_status.state.clone()
            }
            (_, Some(problem)) => waiting("PostStartHookError", problem),
            (None, None) if view.current.is_none() => waiting(RESTARTING_ALL.0, RESTARTING_ALL.1),
            (None, None) => terminated(last),
        }
    }

    fn crash_loop(&mut self, index: usize, wait: Duration) -> ContainerState {
        let name = &self.slots[index].1.name;
        let meta = &self.pod.metadata;
        let pod = format!("{}_{}({})", meta.name, meta.namespace, meta.uid);
        let text = duration::format(wait);
        if !self.is_stored_as_waiting(index, CRASH_LOOP) {
            let message = format!("Back-off restarting failed container {name} in pod {pod}");
            let container = Some(index);
            let event_type = EventType::Warning;
            let reason = "BackOff";
            self.events.push(PodEvent { container, event_type, reason, message });
        }
        waiting(CRASH_LOOP, &format!("back-off {text} restarting failed container={name} pod={pod}"))
    }

    /// Returns the state after a failed pull. Like Kubernetes, shows the error first and the back-off after a while.
    fn pull_failed(&mut self, index: usize, failure: &Failure) -> ContainerState {
        let until = after(failure.since, self.timing.seconds(PULL_ERROR_SECONDS)).min(failure.retry_at);
        if self.now < failure.retry_at {
            self.wake(failure.retry_at);
        }
        if self.now < until {
            self.wake(until);
        }
        if failure.reason != "ErrImagePull" || self.now < until {
            return waiting(failure.reason, &failure.message);
        }
        let (_, container, view) = self.slots[index];
        let image = view.failed_volume_image.as_ref().unwrap_or(&container.image);
        if !self.is_stored_as_waiting(index, "ImagePullBackOff") {
            let event = |event_type, reason, message| PodEvent { container: Some(index), event_type, reason, message };
            self.events.push(event(EventType::Normal, "BackOff", format!("Back-off pulling image {image:?}")));
            self.events.push(event(EventType::Warning, "Failed", "Error: ImagePullBackOff".to_owned()));
        }
        waiting("ImagePullBackOff", &format!("Back-off pulling image {image:?}: ErrImagePull: {}", failure.message))
    }

    /// Returns the container's status as it was last written.
    pub fn stored_status(&self, index: usize) -> Option<&ContainerStatus> {
        super::statuses(self.pod).find(|status| status.name == self.slots[index].1.name)
    }

    /// Returns whether the stored status already shows the container as waiting for `reason`.
    fn is_stored_as_waiting(&self, index: usize, reason: &str) -> bool {
        let waiting = self.stored_status(index).and_then(|status| status.state.waiting.as_ref());
        waiting.is_some_and(|waiting| waiting.reason == reason)
    }
}

fn waiting(reason: &str, message: &str) -> ContainerState {
    let waiting = ContainerStateWaiting { reason: reason.to_owned(), message: message.to_owned() };
    ContainerState { waiting: Some(waiting), ..ContainerState::default() }
}
