//! The record of a run: every object change, and every stage of the controller's requests. The requests come from the
//! *tap*, which intercepts them in the apiserver.
//!
//! The record is divided into *phases*: the controller's startup, each user step, and the final cleanup.

use std::ops::Range;

use squall_lab::objects::{Change, State};
use squall_lab::tap::{TapEntry, is_bookkeeping, is_election, is_write};
use squall_server::faults::taps::{Call, Stage};

/// The user that runs the steps.
pub const STEP_USER: &str = "admin";
/// The prefix of the user group that identifies one process (instance) of the controller. The instance number follows
/// it.
pub const INSTANCE_GROUP_PREFIX: &str = "squall:life:";

/// The record of a run.
#[derive(Debug, Clone, Default)]
pub struct Trace {
    /// The controller's user name.
    pub user: String,
    /// Every object change.
    pub changes: Vec<Change>,
    /// The tap entries for the controller's requests.
    pub entries: Vec<TapEntry>,
    /// The controller's requests for paths that the apiserver does not serve.
    pub unserved: Vec<TapEntry>,
    /// The number of calls to the controller's webhooks.
    pub webhook_calls: usize,
    /// The controller's log around the fault, or the end of the log if there was no fault.
    pub log: Vec<String>,
    /// The completed phases.
    pub phases: Vec<PhaseRecord>,
}

/// A completed phase.
#[derive(Debug, Clone)]
pub struct PhaseRecord {
    /// The number of the phase.
    pub number: usize,
    /// The range of the phase in [`Trace::changes`].
    pub changes: Range<usize>,
    /// The range of the phase in [`Trace::entries`].
    pub entries: Range<usize>,
    /// The settled state at the end of the phase, or `None` if the next phase started before the cluster settled.
    pub settled: Option<State>,
}

impl Trace {
    /// Returns the changes of `phase`.
    pub fn changes_of(&self, phase: &PhaseRecord) -> &[Change] {
        self.changes.get(phase.changes.clone()).unwrap_or_default()
    }

    /// Returns the tap entries of `phase`.
    pub fn entries_of(&self, phase: &PhaseRecord) -> &[TapEntry] {
        self.entries.get(phase.entries.clone()).unwrap_or_default()
    }

    /// Returns the tap entries of the current phase.
    pub fn current_entries(&self) -> &[TapEntry] {
        self.entries.get(self.phases.last().map_or(0, |phase| phase.entries.end)..).unwrap_or_default()
    }

    /// Returns the changes of the current phase.
    pub fn current_changes(&self) -> &[Change] {
        self.changes.get(self.phases.last().map_or(0, |phase| phase.changes.end)..).unwrap_or_default()
    }

    /// Ends the current phase.
    pub fn end_phase(&mut self, number: usize, settled: Option<State>) {
        let (changes, entries) = self.phases.last().map_or((0, 0), |phase| (phase.changes.end, phase.entries.end));
        self.phases.push(PhaseRecord {
            number,
            changes: changes..self.changes.len(),
            entries: entries..self.entries.len(),
            settled,
        });
    }

    /// Returns whether the controller was started more than once.
    pub fn has_restart(&self) -> bool {
        requests_at(&self.entries, Stage::Asked).any(|(_, call)| !["", "0"].contains(&instance(call)))
    }

    /// Returns all changes after the startup phase.
    pub fn after_start(&self) -> &[Change] {
        self.changes.get(self.phases.first().map_or(usize::MAX, |start| start.changes.end)..).unwrap_or_default()
    }
}

/// Returns the requests in `entries` that are at `stage`, except requests for Leases and Events.
pub fn requests_at(entries: &[TapEntry], stage: Stage) -> impl DoubleEndedIterator<Item = (&TapEntry, &Call)> {
    let calls = entries.iter().filter(move |entry| entry.step.stage() == stage);
    calls.filter_map(|entry| Some((entry, entry.step.call.as_ref().filter(|call| !is_bookkeeping(call))?)))
}

/// Returns the writes that the controller requested.
pub fn writes(entries: &[TapEntry]) -> impl Iterator<Item = (&TapEntry, &Call)> {
    requests_at(entries, Stage::Asked).filter(|(_, call)| is_write(call))
}

/// Returns the controller's successful Lease writes.
pub fn leases(entries: &[TapEntry]) -> impl Iterator<Item = (&TapEntry, &Call)> {
    let done = entries.iter().filter(|entry| entry.step.stage() == Stage::Done && entry.step.code < 300);
    done.filter_map(|entry| Some((entry, entry.step.call.as_ref().filter(|it| is_election(it) && is_write(it))?)))
}

/// Returns whether the controller has sent a request since the last request that a fault affected.
pub fn has_request_after_fault(entries: &[TapEntry]) -> bool {
    let since = entries.rsplit(|entry| entry.verdict.is_some()).next().filter(|since| since.len() < entries.len());
    since.is_some_and(|since| requests_at(since, Stage::Asked).next().is_some())
}

/// Returns the number of the controller instance that sent `call`.
pub fn instance(call: &Call) -> &str {
    call.groups.iter().find_map(|group| group.strip_prefix(INSTANCE_GROUP_PREFIX)).unwrap_or_default()
}

#[cfg(test)]
pub mod fixtures {
    use squall_platform::time::Instant;
    use std::sync::Arc;

    use serde_json::Value;
    use squall_api::Kind;
    use squall_server::faults::taps::{Sighting, Step};

    use super::*;

    impl Trace {
        /// Returns a trace whose startup phase is complete.
        pub fn started() -> Self {
            let mut trace = Self { user: "explored".to_owned(), ..Self::default() };
            trace.settle(0);
            trace
        }

        /// Records that `user` wrote a pod.
        pub fn push_change(&mut self, user: &str, object: Value) -> &mut Self {
            let key: Arc<str> = format!("pods/default/{}", object["metadata"]["name"].as_str().unwrap()).into();
            let is_new = self.changes.iter().all(|change| change.key != key);
            let revision = self.changes.len() as u64 + 1;
            let at = Instant::now();
            let object = Arc::new(object);
            let kind = Kind::Pod;
            let user = user.to_owned();
            self.changes.push(Change {
                revision,
                at,
                key,
                kind,
                object,
                is_deleted: false,
                is_new,
                user,
                chosen: Vec::new(),
            });
            self
        }

        /// Records that a request of a controller instance reached `stage`.
        pub fn push_request(&mut self, instance: usize, stage: Stage, verb: &str, object: &Value) -> &mut TapEntry {
            let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
            let kind = text(&object["kind"]);
            let meta = &object["metadata"];
            let call = Call {
                groups: vec![format!("{INSTANCE_GROUP_PREFIX}{instance}")],
                verb: verb.to_owned(),
                group: if kind == "Lease" { "coordination.k8s.io".to_owned() } else { String::new() },
                plural: format!("{}s", kind.to_lowercase()),
                kind,
                name: text(&meta["name"]),
                body: object.to_string().into(),
                ..Call::default()
            };
            let name = call.name.clone();
            let uid = text(&meta["uid"]);
            let json = call.body.clone();
            let objects =
                vec![Sighting { name, uid, json, revision: self.entries.len() as u64, ..Sighting::default() }];
            let step = Step { call: Some(call), stage: stage.into(), code: 200, objects, ..Step::default() };
            self.entries.push(TapEntry { at: Instant::now(), step, verdict: None });
            self.entries.last_mut().unwrap()
        }

        /// Returns the current objects.
        pub fn state(&self) -> State {
            let mut state = State::new();
            self.changes.iter().for_each(|change| change.apply(&mut state));
            state
        }

        /// Ends a phase in a settled state.
        pub fn settle(&mut self, number: usize) {
            self.end_phase(number, Some(self.state()));
        }
    }
}
