//! Container termination: the preStop hook runs, the container waits for its turn, and it is then signalled with the
//! remaining grace period (Kubernetes: `killContainer`, `terminationOrdering`).

use std::time::Duration;

use jiff::Timestamp;
use squall_api::happening::EventType;
use squall_api::timing;
use squall_process::Timing;
use squall_proto::squall::cri::v1 as cri;

use super::backoff::after;
use super::{Action, Busy, Look, PodEvent, ProbeKind, Role, Unhealthy};

/// The minimum time that a container gets to exit, in seconds.
const LEAST_SECONDS: i64 = 2;

/// The progress of a container's termination.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ending {
    /// The current stage.
    pub stage: Stage,
    /// The start of the grace period.
    pub since: Timestamp,
    /// The grace period for all stages together.
    pub grace: Duration,
}

/// A stage of container termination.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The preStop hook is running.
    PreStop,
    /// The container is waiting until the containers that stop before it have exited, or the grace period expires.
    Waiting,
    /// The container has been signalled, and is killed when the grace period expires.
    Signalled,
}

impl Ending {
    /// Returns how long a container that is signalled at `now` may take to exit.
    #[must_use]
    pub fn allowance(&self, timing: &Timing, now: Timestamp) -> Duration {
        self.left(now).max(timing.seconds(LEAST_SECONDS))
    }

    fn left(&self, now: Timestamp) -> Duration {
        // A clock that was set back must not extend the grace period.
        timing::left(self.grace, self.since, now).min(self.grace)
    }
}

impl Look<'_> {
    /// Advances the termination of a running container, if it must stop.
    pub fn end_if_needed(&mut self, index: usize, current: &cri::Container) {
        let Some((seconds, message)) = self.reason_to_end(index, current) else { return };
        let before = self.slots[index].2.ending;
        let next = self.next_stage(index, self.timing.seconds(seconds));
        if before.is_none() {
            let (container, event_type, reason) = (Some(index), EventType::Normal, "Killing");
            self.events.push(PodEvent { container, event_type, reason, message });
        }
        if next.stage != Stage::Signalled {
            self.wake(after(next.since, next.grace));
        }
        if before != Some(next) {
            self.actions.push(Action::End(index, next));
        }
    }

    /// Returns the grace period in seconds and the event message if a container must stop.
    fn reason_to_end(&self, index: usize, current: &cri::Container) -> Option<(i64, String)> {
        let (role, container, view) = self.slots[index];
        let name = &container.name;
        let own = self.pod.spec.termination_grace_period_seconds.unwrap_or(30);
        let stopping = || format!("Stopping container {name}");
        if self.is_ending() {
            return Some((self.pod.metadata.deletion_grace_period_seconds.unwrap_or(own), stopping()));
        }
        if self.restarts_all() {
            return Some((0, "killing".to_owned()));
        }
        if role == Role::Sidecar && self.is_over() {
            return Some((own, stopping()));
        }
        let to_restart = |restarts: bool, problem: &str| match role {
            Role::Sidecar => format!("Init container {name} {problem}"),
            _ if restarts => format!("Container {name} {problem}, will be restarted"),
            _ => format!("Container {name} {problem}"),
        };
        match view.unhealthy {
            _ if role != Role::Init && current.image != container.image => {
                Some((own, to_restart(true, "definition changed")))
            }
            Some(Unhealthy::PostStart) => Some((own, "FailedPostStartHook".to_owned())),
            Some(Unhealthy::Probe { kind, grace_seconds }) => {
                let problem = if kind == ProbeKind::Startup { "failed startup probe" } else { "failed liveness probe" };
                Some((grace_seconds.unwrap_or(own), to_restart(self.may_restart(container), problem)))
            }
            None => None,
        }
    }

    /// Returns the current termination stage of a container. A shorter grace period replaces the previous one.
    fn next_stage(&self, index: usize, grace: Duration) -> Ending {
        let (_, container, view) = self.slots[index];
        let hook = container.lifecycle.as_ref().and_then(|lifecycle| lifecycle.pre_stop.as_ref());
        let (since, grace) = match view.ending {
            Some(before) if before.left(self.now) <= grace => (before.since, before.grace),
            _ => (self.now, grace),
        };
        let ending = Ending { stage: Stage::Signalled, since, grace };
        let is_due = ending.left(self.now).is_zero();
        let stage = match view.ending.map(|before| before.stage) {
            Some(Stage::Signalled) => Stage::Signalled,
            _ if is_due => Stage::Signalled,
            None if hook.is_some() => Stage::PreStop,
            Some(Stage::PreStop) => Stage::PreStop,
            _ if self.is_its_turn(index) => Stage::Signalled,
            _ => Stage::Waiting,
        };
        Ending { stage, ..ending }
    }

    /// Returns whether no other container must stop first. When a pod terminates, its sidecars stop after the main
    /// containers, in reverse start order.
    fn is_its_turn(&self, index: usize) -> bool {
        let is_alone = !self.is_ending() && !self.is_over();
        let mut later = self
            .slots
            .iter()
            .skip(index.saturating_add(1))
            .filter(|(role, _, _)| matches!(role, Role::Sidecar | Role::Main));
        self.slots[index].0 != Role::Sidecar
            || is_alone
            || later.all(|(_, _, view)| !view.is_running() && view.busy != Busy::Starting)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::lifecycle::tests::{at, attempt, deleted, pod_of, with};

    /// Simulates the termination of a deleted pod with the sidecars `a` and `b`, starting at second 100. Each container
    /// is given as its name, the duration of its preStop hook, and the time it takes to exit after the signal unless it
    /// is killed. Returns the times of all signals and exits, in order.
    fn end_of(containers: [(&str, i64, i64); 3], grace: i64) -> Vec<String> {
        let container = |(name, hook, _): (&str, i64, i64), policy: Option<&str>| {
            let hook = if hook > 0 { json!({"preStop": {"sleep": {"seconds": hook}}}) } else { json!(null) };
            json!({"name": name, "image": "x", "restartPolicy": policy, "lifecycle": hook})
        };
        let [a, b, main] = containers;
        let pod = pod_of(json!({"restartPolicy": "Always", "containers": [container(main, None)],
            "initContainers": [container(a, Some("Always")), container(b, Some("Always"))]}));
        let pod = deleted(pod, grace);
        let mut views = [with(attempt(0, None)), with(attempt(0, None)), with(attempt(0, None))];
        let (mut ends, mut log) = ([i64::MAX; 3], Vec::new());
        for second in 100..300 {
            for (index, (name, hook, _)) in containers.into_iter().enumerate() {
                if ends[index] == second {
                    views[index].current = Some(attempt(0, Some((0, second))));
                    log.push(format!("{name} exited {}", second - 100));
                }
                if let Some(ending) = views[index].ending.as_mut().filter(|ending| ending.stage == Stage::PreStop)
                    && second - 100 == hook
                {
                    ending.stage = Stage::Waiting;
                }
            }
            for action in at(&pod, &views, second).actions {
                let Action::End(index, ending) = action else { return log };
                views[index].ending = Some(ending);
                if ending.stage == Stage::Signalled {
                    let (name, _, takes) = containers[index];
                    let now = Timestamp::from_second(second).unwrap();
                    let allowed = ending.allowance(&Timing::KUBERNETES, now).as_secs();
                    ends[index] = second + takes.min(i64::try_from(allowed).unwrap());
                    log.push(format!("{name} signalled {}", second - 100));
                }
            }
        }
        panic!("the pod never terminated: {log:?}");
    }

    #[test]
    fn sidecars_end_after_the_application_in_reverse_order_within_one_grace_period() {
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
                &["main signalled 0", "main exited 30", "a signalled 30", "b signalled 30", "a exited 32", "b exited 32"],
            ),
            (
                [("a", 0, 1), ("b", 0, never), ("main", 0, 10)],
                30,
                &["main signalled 0", "main exited 10", "b signalled 10", "b exited 30", "a signalled 30", "a exited 31"],
            ),
            // All hooks start at the same time.
            (
                [("a", 4, 1), ("b", 8, 1), ("main", 5, 1)],
                30,
                &["main signalled 5", "main exited 6", "b signalled 8", "b exited 9", "a signalled 9", "a exited 10"],
            ),
            // A slow hook uses up the container's grace period.
            ([("a", 0, 1), ("b", 0, 1), ("main", 60, never)], 10, &["a signalled 10", "b signalled 10", "main signalled 10"]),
            ([("a", 9, 1), ("b", 9, 1), ("main", 9, 1)], 0, &["a signalled 0", "b signalled 0", "main signalled 0"]),
        ] {
            let log = end_of(containers, grace);
            assert_eq!(log.iter().take(expected.len()).collect::<Vec<_>>(), expected, "{containers:?} {grace}");
        }
    }
}
