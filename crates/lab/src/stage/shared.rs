//! The state that an arm shares with its fault tasks, and the evaluation of the arm's conditions.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_checkers::traffic::Tally;
use tokio::sync::watch;

use super::record::NoteKind;
use super::state::Stage;
use crate::faults::{Commands, Scene};
use crate::objects::Objects;
use crate::scenario::{Condition, Prospect, Seen};

/// How often to poll conditions whose changes produce no event.
pub const LOOK: Duration = Duration::from_millis(20);
/// How far the recorded state may lag behind a user's last change.
pub const LAG: Duration = Duration::from_secs(3);

/// The error for something that did not happen within a time limit.
#[derive(Debug, thiserror::Error)]
#[error("{text}")]
pub struct OutOfTime {
    /// The error message.
    pub text: String,
    /// The time limit.
    pub limit: Duration,
}

/// The error for a command that failed in a step that accepts any exit code.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Tolerated(pub String);

/// Whether users may still change objects while a condition is awaited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Users {
    /// Steps or programs may still change objects.
    Act,
    /// Only the cluster itself changes objects.
    AreDone,
}

/// A condition that did not become true.
pub struct Unmet {
    /// The actual state.
    pub seen: String,
    /// Why the wait ended. [`Prospect::Open`] means that it timed out.
    pub prospect: Prospect,
}

/// The state that an arm shares with its fault tasks.
pub struct Shared {
    pub stage: Arc<Stage>,
    /// The arm's name.
    pub name: String,
    /// The namespace of the arm's objects.
    pub namespace: String,
    pub commands: Commands,
    /// The client slot of the arm, which identifies its links.
    pub slot: usize,
    /// The names of the faults that have ended.
    pub healed: watch::Sender<BTreeSet<String>>,
    /// The commands that the arm waits for to exit.
    pub ending: BTreeSet<String>,
}

impl Shared {
    pub fn note(&self, text: String) {
        self.stage.note(&self.name, NoteKind::Other, text);
    }

    /// Returns the context for injecting the arm's faults.
    pub fn scene(&self) -> Scene<'_> {
        let (cluster, client) = (&self.stage.cluster, &self.stage.client);
        Scene { cluster, client, commands: &self.commands, slot: self.slot }
    }

    /// Records that a fault has ended.
    pub fn note_healed(&self, fault: &str) {
        self.healed.send_modify(|healed| {
            healed.insert(fault.to_owned());
        });
    }

    /// Waits until a fault has ended.
    pub async fn is_healed(&self, fault: &str) {
        // The sender is in `self`, so this cannot fail.
        drop(self.healed.subscribe().wait_for(|healed| healed.contains(fault)).await);
    }

    /// Waits until one of the arm's programs has failed, and describes the failure.
    pub async fn failed_program(&self) -> String {
        loop {
            if let Some(failure) = self.commands.failure(&self.ending) {
                return failure;
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// Checks a condition against the current state.
    pub fn check(&self, condition: &Condition) -> Result<(), Unmet> {
        let Tally { by_version: answers, failed, .. } = self.stage.tally(&self.name);
        let (commands, gone) = (self.commands.states(), self.commands.gone());
        let (namespace, acknowledged) = (&self.namespace, self.stage.acknowledged());
        let read = self.stage.objects.as_ref().map(Objects::read);
        if let Some(failure) = read.as_ref().and_then(|read| read.failure.clone()) {
            return Err(Unmet { seen: failure, prospect: Prospect::None });
        }
        let objects = read.as_ref().filter(|read| read.revision > 0).map(|read| &read.state);
        self.stage.witness.look(|world| {
            let seen = Seen { world, objects, namespace, commands, answers, failed, acknowledged, gone };
            condition.holds(&seen).map_err(|text| Unmet { seen: text, prospect: condition.prospect(&seen) })
        })
    }

    /// Waits until a condition holds. Gives up after `limit`, or as soon as the condition can no longer become true.
    pub async fn until(&self, condition: &Condition, limit: Duration, users: Users) -> Result<(), Unmet> {
        let (start, mut news) = (Instant::now(), self.stage.witness.news());
        let mut stuck_since = None;
        loop {
            news.borrow_and_update();
            let Err(unmet) = self.check(condition) else { return Ok(()) };
            match (unmet.prospect, users) {
                (Prospect::None, _) => return Err(unmet),
                (Prospect::NeedsAChange, Users::AreDone) => {
                    if stuck_since.get_or_insert_with(Instant::now).elapsed() >= LAG {
                        return Err(unmet);
                    }
                }
                (Prospect::NeedsAChange | Prospect::Open, _) => stuck_since = None,
            }
            if start.elapsed() >= limit {
                return Err(Unmet { prospect: Prospect::Open, ..unmet });
            }
            tokio::select! {
                _ = news.changed() => {}
                () = tokio::time::sleep(LOOK) => {}
            }
        }
    }

    /// Checks that a condition keeps holding for `time`. The error says when it became false.
    pub async fn stays(&self, condition: &Condition, time: Duration) -> Result<(), String> {
        let (start, mut news) = (Instant::now(), self.stage.witness.news());
        while start.elapsed() < time {
            news.borrow_and_update();
            self.check(condition).map_err(|unmet| {
                format!("held at first, but became false after {:.1} s: {}", start.elapsed().as_secs_f64(), unmet.seen)
            })?;
            tokio::select! {
                _ = news.changed() => {}
                () = tokio::time::sleep(LOOK) => {}
            }
        }
        Ok(())
    }
}
