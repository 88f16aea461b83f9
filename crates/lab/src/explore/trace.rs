//! The record of a run: every object change and every stage of the controller's requests, divided into phases.

use std::ops::Range;

use squall_process::faults::taps::{Call, Stage};

use crate::objects::{Change, State};
use crate::tap::{Note, is_bookkeeping, is_election, is_write};

/// The user that runs the steps.
pub const USERS: &str = "admin";
/// The prefix of the group that identifies one instance of the controller.
pub const LIFE: &str = "squall:life:";

/// The record of a run.
#[derive(Debug, Clone, Default)]
pub struct Trace {
    /// The controller's user name.
    pub user: String,
    /// Every object change.
    pub changes: Vec<Change>,
    /// The tap entries for the controller's requests.
    pub notes: Vec<Note>,
    /// The completed phases.
    pub scenes: Vec<Played>,
}

/// A completed phase.
#[derive(Debug, Clone)]
pub struct Played {
    /// The number of the phase.
    pub number: usize,
    /// The range of the phase in [`Trace::changes`].
    pub changes: Range<usize>,
    /// The range of the phase in [`Trace::entries`].
    pub notes: Range<usize>,
    /// The settled state at the end of the phase, or `None` if the next phase started before the cluster settled.
    pub rest: Option<State>,
}

impl Trace {
    /// Returns the changes of `phase`.
    pub fn changes_of(&self, scene: &Played) -> &[Change] {
        self.changes.get(scene.changes.clone()).unwrap_or_default()
    }

    /// Returns the tap entries of `phase`.
    pub fn notes_of(&self, scene: &Played) -> &[Note] {
        self.notes.get(scene.notes.clone()).unwrap_or_default()
    }

    /// Returns the tap entries of the current phase.
    pub fn latest_notes(&self) -> &[Note] {
        self.notes.get(self.scenes.last().map_or(0, |scene| scene.notes.end)..).unwrap_or_default()
    }

    /// Returns the changes of the current phase.
    pub fn latest_changes(&self) -> &[Change] {
        self.changes.get(self.scenes.last().map_or(0, |scene| scene.changes.end)..).unwrap_or_default()
    }

    /// Ends the current phase.
    pub fn cut(&mut self, number: usize, rest: Option<State>) {
        let (changes, notes) = self.scenes.last().map_or((0, 0), |scene| (scene.changes.end, scene.notes.end));
        self.scenes.push(Played { number, changes: changes..self.changes.len(), notes: notes..self.notes.len(), rest });
    }

    /// Returns all changes after the startup phase.
    pub fn after_start(&self) -> &[Change] {
        self.changes.get(self.scenes.first().map_or(usize::MAX, |start| start.changes.end)..).unwrap_or_default()
    }
}

/// Returns the requests in `entries` that are at `stage`, except requests for Leases and Events.
pub fn at(notes: &[Note], stage: Stage) -> impl DoubleEndedIterator<Item = (&Note, &Call)> {
    let calls = notes.iter().filter(move |note| note.step.stage() == stage);
    calls.filter_map(|note| Some((note, note.step.call.as_ref().filter(|call| !is_bookkeeping(call))?)))
}

/// Returns the writes that the controller requested.
pub fn writes(notes: &[Note]) -> impl Iterator<Item = (&Note, &Call)> {
    at(notes, Stage::Asked).filter(|(_, call)| is_write(call))
}

/// Returns the controller's successful Lease writes.
pub fn leases(notes: &[Note]) -> impl Iterator<Item = (&Note, &Call)> {
    let done = notes.iter().filter(|note| note.step.stage() == Stage::Done && note.step.code < 300);
    done.filter_map(|note| Some((note, note.step.call.as_ref().filter(|it| is_election(it) && is_write(it))?)))
}

/// Returns whether the controller has sent a request since the last request that a fault affected.
pub fn has_asked_again(notes: &[Note]) -> bool {
    let since = notes.rsplit(|note| note.verdict.is_some()).next().filter(|since| since.len() < notes.len());
    since.is_some_and(|since| at(since, Stage::Asked).next().is_some())
}

/// Returns the number of the controller instance that sent `call`.
pub fn life(call: &Call) -> &str {
    call.groups.iter().find_map(|group| group.strip_prefix(LIFE)).unwrap_or_default()
}

#[cfg(test)]
pub mod made_up {
    use std::sync::Arc;
    use std::time::Instant;

    use serde_json::Value;
    use squall_api::Kind;
    use squall_process::faults::taps::{Sighting, Step};

    use super::*;

    impl Trace {
        /// Returns a trace whose startup phase is complete.
        pub fn started() -> Self {
            let mut trace = Self { user: "explored".to_owned(), ..Self::default() };
            trace.rests(0);
            trace
        }

        /// Records that `user` wrote a pod.
        pub fn stores(&mut self, user: &str, object: Value) -> &mut Self {
            let key: Arc<str> = format!("pods/default/{}", object["metadata"]["name"].as_str().unwrap()).into();
            let is_new = self.changes.iter().all(|change| change.key != key);
            let (revision, at, object) = (self.changes.len() as u64 + 1, Instant::now(), Arc::new(object));
            let (kind, user) = (Kind::Pod, user.to_owned());
            self.changes.push(Change { revision, at, key, kind, object, is_gone: false, is_new, user });
            self
        }

        /// Records that a request of a controller instance reached `stage`.
        pub fn asks(&mut self, life: usize, stage: Stage, verb: &str, object: &Value) -> &mut Note {
            let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
            let (kind, meta) = (text(&object["kind"]), &object["metadata"]);
            let call = Call {
                groups: vec![format!("{LIFE}{life}")],
                verb: verb.to_owned(),
                group: if kind == "Lease" { "coordination.k8s.io".to_owned() } else { String::new() },
                plural: format!("{}s", kind.to_lowercase()),
                kind,
                name: text(&meta["name"]),
                body: object.to_string().into(),
                ..Call::default()
            };
            let (name, uid, json) = (call.name.clone(), text(&meta["uid"]), call.body.clone());
            let objects = vec![Sighting { name, uid, json, revision: self.notes.len() as u64, ..Sighting::default() }];
            let step = Step { call: Some(call), stage: stage.into(), code: 200, objects, ..Step::default() };
            self.notes.push(Note { at: Instant::now(), step, verdict: None });
            self.notes.last_mut().unwrap()
        }

        /// Returns the current objects.
        pub fn state(&self) -> State {
            let mut state = State::new();
            self.changes.iter().for_each(|change| change.apply(&mut state));
            state
        }

        /// Ends a phase in a settled state.
        pub fn rests(&mut self, number: usize) {
            self.cut(number, Some(self.state()));
        }
    }
}
