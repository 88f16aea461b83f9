//! Container termination (Kubernetes: `killContainer`, `terminationOrdering`). First the preStop hook runs. Then the
//! container waits for the containers that must stop before it. Finally it is signalled, and has the rest of the grace
//! period to exit.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::event_record::EventType;
use squall_api::timing;
use squall_proto::squall::cri::v1 as cri;
use squall_server::Timing;

use super::backoff::after;
use super::{Action, Planner, PodEvent, ProbeKind, Role, StartStep, Unhealthy};

/// The minimum time that a container gets to exit, in seconds.
const MIN_GRACE_SECONDS: i64 = 2;

/// The progress of a container's termination.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Termination {
    /// The current stage.
    pub stage: TerminationStage,
    /// The start of the grace period.
    pub since: Timestamp,
    /// The grace period for all stages together.
    pub grace: Duration,
}

/// A stage of container termination.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TerminationStage {
    /// The preStop hook is running.
    PreStop,
    /// The container is waiting until the containers that stop before it have exited, or the grace period expires.
    Waiting,
    /// The container has been signalled, and is killed when the grace period expires.
    Signalled,
}

impl Termination {
    /// Returns how long a container that is signalled at `now` may take to exit.
    #[must_use]
    pub fn remaining_grace(&self, timing: &Timing, now: Timestamp) -> Duration {
        self.time_left(now).max(timing.seconds(MIN_GRACE_SECONDS))
    }

    fn time_left(&self, now: Timestamp) -> Duration {
        // A clock that was set back must not extend the grace period.
        timing::left(self.grace, self.since, now).min(self.grace)
    }
}

impl Planner<'_> {
    /// Advances the termination of a running container, if it must stop.
    pub fn terminate_if_needed(&mut self, index: usize, current: &cri::Container) {
        let Some((seconds, message)) = self.termination_reason(index, current) else { return };
        let before = self.slots[index].2.termination;
        let next = self.next_stage(index, self.timing.seconds(seconds));
        if before.is_none() {
            let container = Some(index);
            let event_type = EventType::Normal;
            let reason = "Killing";
            self.events.push(PodEvent { container, event_type, reason, message });
        }
        if next.stage != TerminationStage::Signalled {
            self.wake(after(next.since, next.grace));
        }
        if before != Some(next) {
            self.actions.push(Action::Terminate(index, next));
        }
    }

    /// Returns the grace period in seconds and the event message if a container must stop.
    fn termination_reason(&self, index: usize, current: &cri::Container) -> Option<(i64, String)> {
        let (role, container, view) = self.slots[index];
        let name = &container.name;
        let pod_grace = self.pod.spec.termination_grace_period_seconds.unwrap_or(30);
        let stopping = || format!("Stopping container {name}");
        if self.is_terminating() {
            return Some((self.pod.metadata.deletion_grace_period_seconds.unwrap_or(pod_grace), stopping()));
        }
        if self.restarts_all() {
            return Some((0, "killing".to_owned()));
        }
        if role == Role::Sidecar && self.mains_finished() {
            return Some((pod_grace, stopping()));
        }
        let to_restart = |restarts: bool, problem: &str| match role {
            Role::Sidecar => format!("Init container {name} {problem}"),
            _ if restarts => format!("Container {name} {problem}, will be restarted"),
            _ => format!("Container {name} {problem}"),
        };
        match view.unhealthy {
            _ if role != Role::Init && current.image != container.image => {
                Some((pod_grace, to_restart(true, "definition changed")))
            }
            Some(Unhealthy::Resized) => Some((pod_grace, format!("Container {name} resize requires restart"))),
            Some(Unhealthy::PostStart) => Some((pod_grace, "FailedPostStartHook".to_owned())),
            Some(Unhealthy::Probe { kind, grace_seconds }) => {
                let problem = if kind == ProbeKind::Startup { "failed startup probe" } else { "failed liveness probe" };
                Some((grace_seconds.unwrap_or(pod_grace), to_restart(self.may_restart(container), problem)))
            }
            None => None,
        }
    }

    /// Returns the current termination stage of a container. If `grace` is shorter than what remains of the previous
    /// grace period, it replaces that period.
    fn next_stage(&self, index: usize, grace: Duration) -> Termination {
        let (_, container, view) = self.slots[index];
        let hook = container.lifecycle.as_ref().and_then(|lifecycle| lifecycle.pre_stop.as_ref());
        let (since, grace) = match view.termination {
            Some(before) if before.time_left(self.now) <= grace => (before.since, before.grace),
            _ => (self.now, grace),
        };
        let termination = Termination { stage: TerminationStage::Signalled, since, grace };
        let is_due = termination.time_left(self.now).is_zero();
        let stage = match view.termination.map(|before| before.stage) {
            Some(TerminationStage::Signalled) => TerminationStage::Signalled,
            _ if is_due => TerminationStage::Signalled,
            None if hook.is_some() => TerminationStage::PreStop,
            Some(TerminationStage::PreStop) => TerminationStage::PreStop,
            _ if self.may_signal(index) => TerminationStage::Signalled,
            _ => TerminationStage::Waiting,
        };
        Termination { stage, ..termination }
    }

    /// Returns whether a container may be signalled now, because no other container must stop first. When a pod
    /// terminates, its sidecars stop after the main containers, in reverse start order.
    fn may_signal(&self, index: usize) -> bool {
        let pod_keeps_running = !self.is_terminating() && !self.mains_finished();
        let mut later = self
            .slots
            .iter()
            .skip(index.saturating_add(1))
            .filter(|(role, _, _)| matches!(role, Role::Sidecar | Role::Main));
        self.slots[index].0 != Role::Sidecar
            || pod_keeps_running
            || later.all(|(_, _, view)| !view.is_running() && view.start_step != StartStep::Starting)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::lifecycle::tests::{attempt, decide_at, deleted, pod_of, view_with};

    /// Simulates the termination of a deleted pod with the sidecars `a` and `b`, starting at second 100. Returns the
    /// times of all signals and exits, in order.
    ///
    /// Each container is a tuple of its name, the seconds that its preStop hook takes, and the seconds that it needs to
    /// exit after the signal.
    fn termination_log(containers: [(&str, i64, i64); 3], grace: i64) -> Vec<String> {
        let container = |(name, hook, _): (&str, i64, i64), policy: Option<&str>| {
            let hook = if hook > 0 { json!({"preStop": {"sleep": {"seconds": hook}}}) } else { json!(null) };
            json!({"name": name, "image": "x", "restartPolicy": policy, "lifecycle": hook})
        };
        let [a, b, main] = containers;
        let pod = pod_of(json!({"restartPolicy": "Always", "containers": [container(main, None)],
            "initContainers": [container(a, Some("Always")), container(b, Some("Always"))]}));
        let pod = deleted(pod, grace);
        let mut views = [view_with(attempt(0, None)), view_with(attempt(0, None)), view_with(attempt(0, None))];
        let mut exits = [i64::MAX; 3];
        let mut log = Vec::new();
        for second in 100..300 {
            for (index, (name, hook, _)) in containers.into_iter().enumerate() {
                if exits[index] == second {
                    views[index].current = Some(attempt(0, Some((0, second))));
                    log.push(format!("{name} exited {}", second - 100));
                }
                if let Some(termination) = views[index]
                    .termination
                    .as_mut()
                    .filter(|termination| termination.stage == TerminationStage::PreStop)
                    && second - 100 == hook
                {
                    termination.stage = TerminationStage::Waiting;
                }
            }
            for action in decide_at(&pod, &views, second).actions {
                let Action::Terminate(index, termination) = action else { return log };
                views[index].termination = Some(termination);
                if termination.stage == TerminationStage::Signalled {
                    let (name, _, takes) = containers[index];
                    let now = Timestamp::from_second(second).unwrap();
                    let allowed = termination.remaining_grace(&Timing::KUBERNETES, now).as_secs();
                    exits[index] = second + takes.min(i64::try_from(allowed).unwrap());
                    log.push(format!("{name} signalled {}", second - 100));
                }
            }
        }
        panic!("the pod never terminated: {log:?}");
    }

    #[test]
    fn sidecars_stop_last_in_reverse_order_within_grace_period() {
        let never = 1_000;
        for (containers, grace, expected) in [
            (
                [("a", 0, 1), ("b", 0, 2), ("main", 0, 3)],
                30,
                &["main signalled 0", "main exited 3", "b signalled 3", "b exited 5", "a signalled 5", "a exited 6"][..],
            ),
            // A container that ignores the signal is killed after the grace period. The others then get two seconds.
            (
                [("a", 0, never), ("b", 0, never), ("main", 0, never)],
                30,
                &[
                    "main signalled 0",
                    "main exited 30",
                    "a signalled 30",
                    "b signalled 30",
                    "a exited 32",
                    "b exited 32",
                ],
            ),
            (
                [("a", 0, 1), ("b", 0, never), ("main", 0, 10)],
                30,
                &[
                    "main signalled 0",
                    "main exited 10",
                    "b signalled 10",
                    "b exited 30",
                    "a signalled 30",
                    "a exited 31",
                ],
            ),
            // All hooks start at the same time.
            (
                [("a", 4, 1), ("b", 8, 1), ("main", 5, 1)],
                30,
                &["main signalled 5", "main exited 6", "b signalled 8", "b exited 9", "a signalled 9", "a exited 10"],
            ),
            // A slow hook uses up the container's grace period.
            (
                [("a", 0, 1), ("b", 0, 1), ("main", 60, never)],
                10,
                &["a signalled 10", "b signalled 10", "main signalled 10"],
            ),
            ([("a", 9, 1), ("b", 9, 1), ("main", 9, 1)], 0, &["a signalled 0", "b signalled 0", "main signalled 0"]),
        ] {
            let log = termination_log(containers, grace);
            assert_eq!(log.iter().take(expected.len()).collect::<Vec<_>>(), expected, "{containers:?} {grace}");
        }
    }
}
