//! The state that all arms of a run share. An arm is one of a scenario's step lists, which run concurrently.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use squall_checkers::traffic::{Tally, Traffic};
use squall_checkers::{Recorder, StateReader};
use squall_client::Client;
use squall_cluster::{CLIENTS, Cluster, TimingProfile, leaders};
use squall_collections::Order;
use squall_platform::time::Instant;
use squall_referee::evidence::FaultRecord;
use tokio::sync::{Mutex as AsyncMutex, Notify};

use super::barriers::Barriers;
use super::client::ClientRecord;
use super::driver::Driver;
use super::edges::Edges;
use super::options::{ClientOptions, FAST_TIMING_DIVISOR, RunOptions};
use super::record::{Note, NoteKind};
use super::view::{View, pods_by_version};
use super::writes::Write;
use crate::faults::Holds;
use crate::objects::Objects;
use crate::scenario::{Arm, Condition, Scenario};

/// How long a step waits for the recording to include a command's changes. The control plane may be unavailable.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(100);

/// Callbacks that receive the progress of a run.
pub struct Observer {
    /// Receives each progress message.
    pub note: Box<dyn Fn(&Note) + Send + Sync>,
    /// Receives a snapshot of the run several times per second.
    pub view: Option<Box<dyn Fn(View) + Send + Sync>>,
}

impl Observer {
    /// Creates an observer that only receives notes.
    pub fn for_notes(note: impl Fn(&Note) + Send + Sync + 'static) -> Self {
        Self { note: Box::new(note), view: None }
    }
}

/// The state that all arms of a run share.
pub struct Runner {
    pub cluster: AsyncMutex<Cluster>,
    /// A client that no fault affects.
    pub client: Client,
    pub state_reader: StateReader,
    /// The objects of every kind, if a condition needs them.
    pub objects: OnceLock<Objects>,
    /// What the step `application` has seen.
    pub application: OnceLock<String>,
    pub application_driver: Option<Driver>,
    pub start: Instant,
    /// The directory that contains the files used by commands.
    pub dir: PathBuf,
    /// The barriers at which arms wait for each other.
    pub barriers: Barriers,
    /// The edges through which loads send their requests.
    pub edges: Edges,
    /// The members that faults keep stopped or frozen.
    pub holds: Holds,
    /// Notified whenever a fault is injected or healed.
    pub fault_changed: Notify,
    /// The writes that the arms have recorded.
    pub writes: Mutex<Vec<Write>>,
    pub timing: TimingProfile,
    pub client_options: ClientOptions,
    /// What an optional `client` step has done.
    pub client_record: Mutex<Option<ClientRecord>>,
    /// The number of client slots in use. A slot is a set of link proxy addresses, so a fault can target the clients of
    /// one slot.
    used_client_slots: AtomicUsize,
    /// The number of acknowledged writes by the checkers, which are the clients that test the store's consistency.
    acknowledged: Arc<AtomicU64>,
    /// The load of each arm.
    loads: Mutex<BTreeMap<String, Traffic>>,
    faults: Mutex<Vec<FaultRecord>>,
    notes: Mutex<Vec<Note>>,
    observer: Observer,
}

impl Runner {
    /// Creates the state for a run of `scenario`.
    pub fn new(
        cluster: Cluster,
        client: &Client,
        recorder: &Recorder,
        scenario: &Scenario,
        options: &RunOptions,
        acknowledged: Arc<AtomicU64>,
        observer: Observer,
    ) -> Self {
        Self {
            objects: OnceLock::new(),
            application: OnceLock::new(),
            application_driver: options.application_driver,
            cluster: AsyncMutex::new(cluster),
            client: client.clone(),
            state_reader: recorder.reader(),
            start: recorder.start_time(),
            dir: scenario.dir.clone(),
            barriers: Barriers::default(),
            edges: Edges::default(),
            holds: Holds::default(),
            fault_changed: Notify::new(),
            writes: Mutex::default(),
            timing: options.timing,
            client_options: options.client.clone(),
            client_record: Mutex::default(),
            used_client_slots: AtomicUsize::default(),
            acknowledged,
            loads: Mutex::default(),
            faults: Mutex::default(),
            notes: Mutex::default(),
            observer,
        }
    }

    /// Provides what the arms of `scenario` need, and reserves the first client slots for them.
    pub fn prepare(&self, scenario: &Scenario) {
        self.used_client_slots.fetch_max(scenario.arms.len(), Ordering::Relaxed);
        self.barriers.expect(&scenario.arms);
        if scenario.arms.iter().flat_map(Arm::conditions).any(Condition::needs_all_objects) {
            self.objects.get_or_init(|| Objects::follow(&self.client));
        }
    }

    /// Allocates a separate client slot for the program of a `run` step. Returns `None` if no slot is left.
    pub fn allocate_client_slot(&self) -> Option<usize> {
        Some(self.used_client_slots.fetch_add(1, Ordering::Relaxed)).filter(|client| *client < CLIENTS)
    }

    /// Returns the time since the start of the recording.
    pub fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Converts a duration that suits the `fast` timing profile to the profile of this run.
    pub fn scaled(&self, fast: Duration) -> Duration {
        match self.timing {
            TimingProfile::Fast => fast,
            TimingProfile::K8s => fast * FAST_TIMING_DIVISOR,
        }
    }

    /// Waits briefly until the recorded state includes every write so far, so that the next step sees its effects.
    pub async fn catch_up(&self) {
        let caught_up = async {
            if let Ok(leader) = leaders::leading(&self.client.without_checksums()).await {
                self.state_reader.reach(leader.revision).await;
            }
        };
        drop(tokio::time::timeout(CATCH_UP_TIMEOUT, caught_up).await);
    }

    /// Records a note and passes it to the observer.
    pub fn note(&self, arm: &str, kind: NoteKind, text: String) {
        let note = Note { at: self.now(), arm: arm.to_owned(), text, kind };
        (self.observer.note)(&note);
        self.notes.lock().push(note);
    }

    /// Records a fault that has ended.
    pub fn record_fault(&self, fault: FaultRecord) {
        self.faults.lock().push(fault);
    }

    /// Removes and returns all notes and faults, in order.
    pub fn take_records(&self) -> (Vec<Note>, Vec<FaultRecord>) {
        let notes = std::mem::take(&mut *self.notes.lock());
        let mut faults = std::mem::take(&mut *self.faults.lock());
        faults.order_by_key(|fault| fault.from);
        (notes, faults)
    }

    /// Registers the running load of an arm.
    pub fn start_load(&self, arm: &str, traffic: Traffic) {
        self.loads.lock().insert(arm.to_owned(), traffic);
    }

    /// Removes and returns the load of an arm, so that the caller can stop it.
    pub fn take_load(&self, arm: &str) -> Option<Traffic> {
        self.loads.lock().remove(arm)
    }

    /// Returns the request counts of an arm so far. They are zero if the arm has no load.
    pub fn tally(&self, arm: &str) -> Tally {
        self.loads.lock().get(arm).map(Traffic::tally).unwrap_or_default()
    }

    /// Returns the response times of an arm so far.
    pub fn response_times(&self, arm: &str) -> Vec<Duration> {
        self.loads.lock().get(arm).map(Traffic::response_times).unwrap_or_default()
    }

    /// Returns the number of acknowledged writes by the checkers.
    pub fn acknowledged(&self) -> u64 {
        self.acknowledged.load(Ordering::Relaxed)
    }

    /// Returns whether the observer has a callback for snapshots.
    pub fn wants_views(&self) -> bool {
        self.observer.view.is_some()
    }

    /// Sends a snapshot of the run to the observer, if it has a callback for snapshots.
    pub fn publish_view(&self, raft_leader: &str, elected: &str) {
        let Some(callback) = &self.observer.view else { return };
        let mut view = View {
            pods: self.state_reader.with_state(pods_by_version),
            raft_leader: raft_leader.to_owned(),
            controller_leader: elected.to_owned(),
            ..View::default()
        };
        for tally in self.loads.lock().values().map(Traffic::tally) {
            view.failed += tally.failed;
            for (version, count) in tally.by_version {
                *view.requests.entry(version).or_default() += count;
            }
        }
        callback(view);
    }
}
