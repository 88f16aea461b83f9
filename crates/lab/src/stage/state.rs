//! The state that all arms of a run share.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use squall_checkers::traffic::{Tally, Traffic};
use squall_checkers::{Recorder, Witness};
use squall_client::Client;
use squall_cluster::{CLIENTS, Cluster};
use squall_referee::evidence::FaultRecord;
use tokio::sync::{Mutex as AsyncMutex, watch};

use super::record::{Note, NoteKind};
use super::view::{View, by_version};
use crate::objects::Objects;
use crate::scenario::{Arm, Condition, Scenario, Step};

/// Callbacks that receive the progress of a run.
pub struct Audience {
    /// Receives each note.
    pub note: Box<dyn Fn(&Note) + Send + Sync>,
    /// Receives a snapshot of the run several times per second.
    pub view: Option<Box<dyn Fn(View) + Send + Sync>>,
}

impl Audience {
    /// Creates an observer that only receives notes.
    pub fn of_notes(note: impl Fn(&Note) + Send + Sync + 'static) -> Self {
        Self { note: Box::new(note), view: None }
    }
}

/// The state that all arms of a run share.
pub struct Stage {
    pub cluster: AsyncMutex<Cluster>,
    /// A client that no fault affects.
    pub client: Client,
    pub witness: Witness,
    /// The objects of every kind, if a condition needs them.
    pub objects: Option<Objects>,
    pub start: Instant,
    /// The directory that contains the files used by commands.
    pub folder: PathBuf,
    /// The barriers at which arms wait for each other.
    pub meetings: Meetings,
    /// The number of client slots in use.
    clients: AtomicUsize,
    /// The number of acknowledged writes by the checkers.
    acknowledged: Arc<AtomicU64>,
    /// The load of each arm.
    loads: Mutex<BTreeMap<String, Traffic>>,
    faults: Mutex<Vec<FaultRecord>>,
    notes: Mutex<Vec<Note>>,
    audience: Audience,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock()
}

impl Stage {
    /// Creates the state for a run of `scenario`.
    pub fn new(
        cluster: Cluster,
        client: &Client,
        recorder: &Recorder,
        scenario: &Scenario,
        acknowledged: Arc<AtomicU64>,
        audience: Audience,
    ) -> Self {
        let mut conditions = scenario.arms.iter().flat_map(Arm::conditions);
        Self {
            objects: conditions.any(Condition::is_about_any_kind).then(|| Objects::follow(client)),
            cluster: AsyncMutex::new(cluster),
            client: client.clone(),
            witness: recorder.witness(),
            start: recorder.start_time(),
            folder: scenario.folder.clone(),
            meetings: Meetings::of(&scenario.arms),
            clients: AtomicUsize::default(),
            acknowledged,
            loads: Mutex::default(),
            faults: Mutex::default(),
            notes: Mutex::default(),
            audience,
        }
    }

    /// Reserves the first client slots for the arms.
    pub fn take_clients(&self, arms: usize) {
        self.clients.store(arms, Ordering::Relaxed);
    }

    /// Allocates a client slot with its own links for a program. Returns `None` if no slot is left.
    pub fn take_client(&self) -> Option<usize> {
        Some(self.clients.fetch_add(1, Ordering::Relaxed)).filter(|client| *client < CLIENTS)
    }

    /// Returns the time since the start of the recording.
    pub fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Records a note and passes it to the observer.
    pub fn note(&self, arm: &str, kind: NoteKind, text: String) {
        let note = Note { at: self.now(), arm: arm.to_owned(), text, kind };
        (self.audience.note)(&note);
        locked(&self.notes).push(note);
    }

    /// Records a fault that has ended.
    pub fn keep(&self, fault: FaultRecord) {
        locked(&self.faults).push(fault);
    }

    /// Removes and returns all notes and faults, in order.
    pub fn taken(&self) -> (Vec<Note>, Vec<FaultRecord>) {
        let notes = std::mem::take(&mut *locked(&self.notes));
        let mut faults = std::mem::take(&mut *locked(&self.faults));
        faults.sort_by_key(|fault| fault.from);
        (notes, faults)
    }

    /// Registers the running load of an arm.
    pub fn start_load(&self, arm: &str, traffic: Traffic) {
        locked(&self.loads).insert(arm.to_owned(), traffic);
    }

    /// Removes and returns the load of an arm, so that the caller can stop it.
    pub fn take_load(&self, arm: &str) -> Option<Traffic> {
        locked(&self.loads).remove(arm)
    }

    /// Returns the request counts of an arm so far. They are zero if the arm has no load.
    pub fn tally(&self, arm: &str) -> Tally {
        locked(&self.loads).get(arm).map(Traffic::tally).unwrap_or_default()
    }

    /// Returns the number of acknowledged writes by the checkers.
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged.load(Ordering::Relaxed)
    }

    /// Sends a snapshot of the run to the observer, if it has a callback for snapshots.
    pub fn show(&self, raft_leader: &str, elected: &str) {
        let Some(show) = &self.audience.view else { return };
        let mut view = View {
            pods: self.witness.look(by_version),
            raft_leader: raft_leader.to_owned(),
            elected: elected.to_owned(),
            ..View::default()
        };
        for tally in locked(&self.loads).values().map(Traffic::tally) {
            view.failed += tally.failed;
            for (version, count) in tally.by_version {
                *view.requests.entry(version).or_default() += count;
            }
        }
        show(view);
    }
}

/// A barrier name and the name of an arm that reaches the barrier.
type Visit = (String, String);

/// Tracks which arms have reached which barriers.
pub struct Meetings {
    expected: BTreeSet<Visit>,
    come: watch::Sender<BTreeSet<Visit>>,
}

impl Meetings {
    /// Expects each arm at the barriers that its steps name.
    pub fn of(arms: &[Arm]) -> Self {
        let visits = arms.iter().flat_map(|arm| {
            arm.steps.iter().filter_map(|step| match step {
                Step::Meet(meet) => Some((meet.name.clone(), arm.name.clone())),
                _ => None,
            })
        });
        Self { expected: visits.collect(), come: watch::Sender::default() }
    }

    /// Waits at `barrier` until every other expected arm has reached it or has finished.
    pub async fn meet(&self, place: &str, arm: &str) {
        self.come.send_modify(|come| {
            come.insert((place.to_owned(), arm.to_owned()));
        });
        let are_there = |come: &BTreeSet<Visit>| {
            let mut expected = self.expected.iter().filter(|(at, _)| at == place);
            expected.all(|visit| come.contains(visit))
        };
        // The sender is in `self`, so this cannot fail.
        drop(self.come.subscribe().wait_for(are_there).await);
    }

    /// Marks a finished arm as having reached all its barriers.
    pub fn leave(&self, arm: &str) {
        let visits = self.expected.iter().filter(|(_, who)| who == arm);
        self.come.send_modify(|come| come.extend(visits.cloned()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::Scenario;
    use futures_util::FutureExt;
    use std::path::Path;

    #[tokio::test]
    async fn arms_wait_for_all_that_still_come() {
        let arm = |name: &str, places: &str| format!("- {{name: {name}, steps: [{places}]}}\n");
        let arms = [arm("a", "{barrier: x}, {barrier: y}"), arm("b", "{barrier: x}, {barrier: y}"), arm("c", "{barrier: x}")].concat();
        let text = format!("name: n\ntitle: t\nexplain: e\narms:\n{arms}");
        let scenario = Scenario::read(&text, "x.yaml", Path::new(".")).unwrap();
        let meetings = Meetings::of(&scenario.arms);
        assert!(meetings.meet("x", "a").now_or_never().is_none());
        assert!(meetings.meet("x", "b").now_or_never().is_none(), "c has not reached the barrier");
        meetings.leave("c");
        assert!(meetings.meet("x", "a").now_or_never().is_some());
        assert!(meetings.meet("y", "a").now_or_never().is_none());
        assert!(meetings.meet("y", "b").now_or_never().is_some());
    }
}
