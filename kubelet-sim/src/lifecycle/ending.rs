//! How a container ends: its preStop hook runs, it waits for its turn, and then it is told to end within what is left of
//! its grace period (Kubernetes: `killContainer`, `terminationOrdering`).

use std::time::Duration;

use jiff::Timestamp;
use squall_api::happening::EventType;
use squall_api::timing;
use squall_process::Timing;
use squall_proto::squall::cri::v1 as cri;

use super::backoff::after;
use super::{Action, Busy, Look, PodEvent, ProbeKind, Role, Unhealthy};

/// The least time, in seconds, that a container gets to end.
const LEAST_SECONDS: i64 = 2;

/// The end of a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ending {
    /// How far it has come.
    pub stage: Stage,
    /// When its grace period began.
    pub since: Timestamp,
    /// Its grace period, for all stages together.
    pub grace: Duration,
}

/// A stage in the end of a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// Its preStop hook runs.
    PreStop,
    /// It waits until the containers that end before it have ended, or the grace period is over.
    Waiting,
    /// It was told to end, and is killed after the rest of its grace period.
    Signalled,
}

impl Ending {
    /// Returns how long a container that is told to end now may take.
    #[must_use]
    pub fn allowance(&self, timing: &Timing, now: Timestamp) -> Duration {
        self.left(now).max(timing.seconds(LEAST_SECONDS))
    }

    fn left(&self, now: Timestamp) -> Duration {
        // A clock that was set back makes no container live longer.
        timing::left(self.grace, self.since, now).min(self.grace)
    }
}

impl Look<'_> {
    /// Takes the end of a running container further, if it has to end.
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

    /// Returns the grace period in seconds and the event of a container that has to end.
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

    /// Returns the stage that the end of a container has reached now. A shorter grace period replaces the one before.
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

    /// Whether no other container ends before this one. When a pod ends, its sidecars end after the application, in the
    /// reverse of the order in which they started.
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

    /// Plays the end of a deleted pod with two sidecars, `a` and `b`, from second 100 on. Each container has a preStop hook of
    /// so many seconds, and ends so many seconds after it was told to, or is killed. Returns the seconds of all signals and
    /// ends, in order.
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
                    log.push(format!("{name} ended {}", second - 100));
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
                    log.push(format!("{name} told {}", second - 100));
                }
            }
        }
        panic!("it never ended: {log:?}");
    }

    #[test]
    fn sidecars_end_after_the_application_in_reverse_order_within_one_grace_period() {
        let never = 1_000;
        for (containers, grace, expected) in [
            (
                [("a", 0, 1), ("b", 0, 2), ("main", 0, 3)],
                30,
                &["main told 0", "main ended 3", "b told 3", "b ended 5", "a told 5", "a ended 6"][..],
            ),
            // A container that ignores the signal is killed after the grace period; the others then have two seconds.
            (
                [("a", 0, never), ("b", 0, never), ("main", 0, never)],
                30,
                &["main told 0", "main ended 30", "a told 30", "b told 30", "a ended 32", "b ended 32"],
            ),
            (
                [("a", 0, 1), ("b", 0, never), ("main", 0, 10)],
                30,
                &["main told 0", "main ended 10", "b told 10", "b ended 30", "a told 30", "a ended 31"],
            ),
            // All hooks begin at once.
            (
                [("a", 4, 1), ("b", 8, 1), ("main", 5, 1)],
                30,
                &["main told 5", "main ended 6", "b told 8", "b ended 9", "a told 9", "a ended 10"],
            ),
            // A hook that takes too long takes the container's time.
            ([("a", 0, 1), ("b", 0, 1), ("main", 60, never)], 10, &["a told 10", "b told 10", "main told 10"]),
            ([("a", 9, 1), ("b", 9, 1), ("main", 9, 1)], 0, &["a told 0", "b told 0", "main told 0"]),
        ] {
            let log = end_of(containers, grace);
            assert_eq!(log.iter().take(expected.len()).collect::<Vec<_>>(), expected, "{containers:?} {grace}");
        }
    }
}
