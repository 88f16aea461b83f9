//! What a run has left: every change, and every step of the program's requests, scene by scene.

use std::ops::Range;

use squall_process::faults::taps::{Call, Stage};

use crate::objects::{Change, State};
use crate::tap::{Note, is_bookkeeping, is_election, is_write};

/// The user who takes the steps.
pub const USERS: &str = "admin";
/// Begins the group that one life of the program alone is in.
pub const LIFE: &str = "squall:life:";

/// The record of a run.
#[derive(Debug, Clone, Default)]
pub struct Trace {
    /// The user that the program is.
    pub user: String,
    /// Every change.
    pub changes: Vec<Change>,
    /// The steps of the program's requests.
    pub notes: Vec<Note>,
    /// The scenes that are over.
    pub scenes: Vec<Played>,
}

/// A scene that is over.
#[derive(Debug, Clone)]
pub struct Played {
    /// Its number.
    pub number: usize,
    /// Its changes.
    pub changes: Range<usize>,
    /// Its notes.
    pub notes: Range<usize>,
    /// The objects at its end; `None` if the next one began without a rest.
    pub rest: Option<State>,
}

impl Trace {
    /// The changes of a scene.
    pub fn changes_of(&self, scene: &Played) -> &[Change] {
        self.changes.get(scene.changes.clone()).unwrap_or_default()
    }

    /// The notes of a scene.
    pub fn notes_of(&self, scene: &Played) -> &[Note] {
        self.notes.get(scene.notes.clone()).unwrap_or_default()
    }

    /// The notes of the scene that is under way.
    pub fn latest_notes(&self) -> &[Note] {
        self.notes.get(self.scenes.last().map_or(0, |scene| scene.notes.end)..).unwrap_or_default()
    }

    /// The changes of the scene that is under way.
    pub fn latest_changes(&self) -> &[Change] {
        self.changes.get(self.scenes.last().map_or(0, |scene| scene.changes.end)..).unwrap_or_default()
    }

    /// Ends the scene that is under way.
    pub fn cut(&mut self, number: usize, rest: Option<State>) {
        let (changes, notes) = self.scenes.last().map_or((0, 0), |scene| (scene.changes.end, scene.notes.end));
        self.scenes.push(Played { number, changes: changes..self.changes.len(), notes: notes..self.notes.len(), rest });
    }

    /// The changes of the steps, and of all that followed.
    pub fn after_start(&self) -> &[Change] {
        self.changes.get(self.scenes.first().map_or(usize::MAX, |start| start.changes.end)..).unwrap_or_default()
    }
}

/// The requests among notes at one of their stages, without those about Leases and events.
pub fn at(notes: &[Note], stage: Stage) -> impl DoubleEndedIterator<Item = (&Note, &Call)> {
    let calls = notes.iter().filter(move |note| note.step.stage() == stage);
    calls.filter_map(|note| Some((note, note.step.call.as_ref().filter(|call| !is_bookkeeping(call))?)))
}

/// The writes that the program has asked for.
pub fn writes(notes: &[Note]) -> impl Iterator<Item = (&Note, &Call)> {
    at(notes, Stage::Asked).filter(|(_, call)| is_write(call))
}

/// The Leases that the program has written: each note with its request.
pub fn leases(notes: &[Note]) -> impl Iterator<Item = (&Note, &Call)> {
    let done = notes.iter().filter(|note| note.step.stage() == Stage::Done && note.step.code < 300);
    done.filter_map(|note| Some((note, note.step.call.as_ref().filter(|it| is_election(it) && is_write(it))?)))
}

/// Whether the program has made a request since the last one that was broken.
pub fn has_asked_again(notes: &[Note]) -> bool {
    let since = notes.rsplit(|note| note.verdict.is_some()).next().filter(|since| since.len() < notes.len());
    since.is_some_and(|since| at(since, Stage::Asked).next().is_some())
}

/// The life of the program that has made a request.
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
        /// A run whose start is over.
        pub fn started() -> Self {
            let mut trace = Self { user: "explored".to_owned(), ..Self::default() };
            trace.rests(0);
            trace
        }

        /// Somebody stores a pod.
        pub fn stores(&mut self, user: &str, object: Value) -> &mut Self {
            let key: Arc<str> = format!("pods/default/{}", object["metadata"]["name"].as_str().unwrap()).into();
            let is_new = self.changes.iter().all(|change| change.key != key);
            let (revision, at, object) = (self.changes.len() as u64 + 1, Instant::now(), Arc::new(object));
            let (kind, user) = (Kind::Pod, user.to_owned());
            self.changes.push(Change { revision, at, key, kind, object, is_gone: false, is_new, user });
            self
        }

        /// A life of the program comes to a stage of a request about an object.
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

        /// The objects that exist.
        pub fn state(&self) -> State {
            let mut state = State::new();
            self.changes.iter().for_each(|change| change.apply(&mut state));
            state
        }

        /// Ends a scene at rest.
        pub fn rests(&mut self, number: usize) {
            self.cut(number, Some(self.state()));
        }
    }
}
