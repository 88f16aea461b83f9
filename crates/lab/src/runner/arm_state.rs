//! The state that an arm shares with its fault tasks, and the evaluation of the arm's conditions. An arm is one of a
//! scenario's step lists, which run concurrently.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use squall_checkers::traffic::Tally;
use squall_client::{Reason, TimedOut, WAIT_TIMEOUT};
use squall_platform::sim;
use squall_platform::time::Instant;
use squall_referee::history::Subject;
use tokio::sync::watch;

use super::record::NoteKind;
use super::state::Runner;
use super::wakeups::{POLL_INTERVAL, Wakeups};
use crate::faults::{Commands, FaultContext};
use crate::objects::Objects;
use crate::scenario::{Condition, Observation, Prospect, real_pod};

/// How far the recorded state may lag behind a user's last change.
pub const MAX_RECORDING_LAG: Duration = Duration::from_secs(3);

/// The error for something that did not happen within a time limit.
#[derive(Debug, thiserror::Error)]
#[error("{text}")]
pub struct TimeLimitExceeded {
    /// The error message.
    pub text: String,
    /// The time limit.
    pub limit: Duration,
}

/// Returns the time limit that expired, if slow processes can cause an error.
pub fn time_limit_of(error: &anyhow::Error) -> Option<Duration> {
    let is_unavailable = |error: &squall_client::Error| match error {
        squall_client::Error::Unreachable { refused, .. } => !refused,
        other => other.is(Reason::ServiceUnavailable) || other.is(Reason::Timeout),
    };
    let step_limit = error.downcast_ref::<TimeLimitExceeded>().map(|timeout| timeout.limit);
    let wait_limit = error.is::<TimedOut>().then_some(WAIT_TIMEOUT);
    // A quorum is lost within seconds, however long the request was retried.
    step_limit.or(wait_limit).or_else(|| error.downcast_ref().is_some_and(is_unavailable).then_some(Duration::ZERO))
}

/// The error for a command that failed in a step that accepts any exit code.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct ToleratedFailure(pub String);

/// Whether users may still change objects while a condition is awaited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UserActivity {
    /// Steps or programs may still change objects.
    Ongoing,
    /// Only the cluster itself changes objects.
    Finished,
}

/// A condition that did not become true.
pub struct Unmet {
    /// The actual state.
    pub actual: String,
    /// Why the wait ended. [`Prospect::Open`] means that it timed out.
    pub prospect: Prospect,
}

/// The state that an arm shares with its fault tasks.
pub struct ArmState {
    pub runner: Arc<Runner>,
    /// The arm's name.
    pub name: String,
    /// The namespace of the arm's objects.
    pub namespace: String,
    pub commands: Commands,
    /// The arm's client slot. The link proxy knows the arm's connections as `client-N`, where N is this number.
    pub slot: usize,
    /// The names of the faults that have ended.
    pub healed: watch::Sender<BTreeSet<String>>,
    /// The commands whose exit the arm waits for. Their exit is not a failure.
    pub expected_exits: BTreeSet<String>,
    /// Whether the arm has a `run` step.
    pub has_programs: bool,
}

impl ArmState {
    /// Records a progress message that is only shown to the user.
    pub fn note(&self, text: String) {
        self.note_event(NoteKind::Other, text);
    }

    /// Records an event that observers can react to.
    pub fn note_event(&self, kind: NoteKind, text: String) {
        self.runner.note(&self.name, kind, text);
    }

    /// Returns the context for injecting the arm's faults.
    pub fn fault_context(&self) -> FaultContext<'_> {
        let cluster = &self.runner.cluster;
        let client = &self.runner.client;
        FaultContext {
            cluster,
            client,
            commands: &self.commands,
            holds: &self.runner.holds,
            slot: self.slot,
            namespace: &self.namespace,
            resolved: &[],
        }
    }

    /// Records that a fault has ended.
    pub fn note_healed(&self, fault: &str) {
        self.healed.send_modify(|healed| {
            healed.insert(fault.to_owned());
        });
    }

    /// Waits until a fault has ended.
    pub async fn wait_until_healed(&self, fault: &str) {
        // The sender is in `self`, so this cannot fail.
        drop(self.healed.subscribe().wait_for(|healed| healed.contains(fault)).await);
    }

    /// Waits until one of the arm's programs has failed, and describes the failure.
    pub async fn wait_for_program_failure(&self) -> String {
        if !self.has_programs {
            return std::future::pending().await;
        }
        loop {
            if let Some(failure) = self.commands.failure(&self.expected_exits) {
                return failure;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until a program has created a pod that cannot run in this simulation, and says why.
    pub async fn wait_for_real_pod(&self) -> String {
        if !sim::is_bridged() {
            return std::future::pending().await;
        }
        let reader = &self.runner.state_reader;
        let changes = reader.subscribe(|update| matches!(update.object, Subject::Pod(pod) if real_pod(pod).is_some()));
        loop {
            if let Some(reason) = reader.with_state(|world| world.pods().find_map(real_pod)) {
                return reason;
            }
            changes.changed().await;
        }
    }

    /// Checks a condition against the current state.
    pub fn check(&self, condition: &Condition) -> Result<(), Unmet> {
        // Read the requests before the state, because their clients lock the state while they hold the log of requests.
        let Tally { by_version: responses, failed, .. } = self.runner.tally(&self.name);
        let response_times =
            if condition.needs_response_times() { self.runner.response_times(&self.name) } else { Vec::new() };
        let commands = self.commands.states();
        let exited = self.commands.exited();
        let namespace = &self.namespace;
        let acknowledged = self.runner.acknowledged();
        let object_log = self.runner.objects.get().map(Objects::read);
        if let Some(failure) = object_log.as_ref().and_then(|object_log| object_log.failure.clone()) {
            return Err(Unmet { actual: failure, prospect: Prospect::Impossible });
        }
        let objects =
            object_log.as_ref().filter(|object_log| object_log.revision > 0).map(|object_log| &object_log.state);
        self.runner.state_reader.with_past(|world, removed| {
            let observation = Observation {
                world,
                removed,
                objects,
                namespace,
                commands,
                responses,
                failed,
                acknowledged,
                exited,
                response_times,
            };
            condition
                .holds(&observation)
                .map_err(|text| Unmet { actual: text, prospect: condition.prospect(&observation) })
        })
    }

    /// Waits until a condition holds. Gives up after `limit`, or as soon as the condition can no longer become true.
    pub async fn wait_until(
        &self,
        condition: &Condition,
        limit: Duration,
        user_activity: UserActivity,
    ) -> Result<(), Unmet> {
        let start = Instant::now();
        let mut wakeups = Wakeups::new(&self.runner, &self.namespace, condition);
        let mut stuck_since: Option<Instant> = None;
        loop {
            let Err(unmet) = self.check(condition) else { return Ok(()) };
            match (unmet.prospect, user_activity) {
                (Prospect::Impossible, _) => return Err(unmet),
                (Prospect::NeedsChange, UserActivity::Finished) => {
                    if stuck_since.get_or_insert_with(Instant::now).elapsed() >= MAX_RECORDING_LAG {
                        return Err(unmet);
                    }
                }
                (Prospect::NeedsChange | Prospect::Open, _) => stuck_since = None,
            }
            if start.elapsed() >= limit {
                return Err(Unmet { prospect: Prospect::Open, ..unmet });
            }
            let until_stuck =
                stuck_since.map_or(Duration::MAX, |since| MAX_RECORDING_LAG.saturating_sub(since.elapsed()));
            wakeups.next(limit.saturating_sub(start.elapsed()).min(until_stuck)).await;
        }
    }

    /// Checks that a condition keeps holding for `time`. The error says when it became false.
    pub async fn check_stays_true(&self, condition: &Condition, time: Duration) -> Result<(), String> {
        let start = Instant::now();
        let mut wakeups = Wakeups::new(&self.runner, &self.namespace, condition);
        while start.elapsed() < time {
            self.check(condition).map_err(|unmet| {
                format!(
                    "held at first, but became false after {:.1} s: {}",
                    start.elapsed().as_secs_f64(),
                    unmet.actual
                )
            })?;
            wakeups.next(time.saturating_sub(start.elapsed())).await;
        }
        Ok(())
    }
}
