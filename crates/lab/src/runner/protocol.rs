//! The messages between the runner and its child process, the simulator.
//!
//! The runner writes the seed and a [`Request`] to the child's standard input. One more byte cancels the run, and the
//! end of the input makes the child exit. The child writes [`Report`]s to its standard output. Each message is a
//! *frame*: its length in eight bytes, and then its encoding.
//!
//! A simulator that has paused reads only the requests of [`squall_fork`]. Each copy then reads a [`Continuation`].

use std::path::PathBuf;

use squall_cluster::{ProcessImages, TimingProfile};
use squall_server::flags::{ClientAccess, SandboxFlags};

use super::client::{Attempt, ClientFailure, ClientRecord};
use super::options::{Backend, ClientOptions};
use super::overlap::Overlapped;
use super::program_logs::{ProgramLine, ProgramLog};
use super::record::{Note, NoteKind, Record};
use super::timeline::{Mark, Point, Timeline};
use super::view::{VersionPods, View};
use super::writes::Write;
use crate::objects::{Deletion, Snapshot, StaleEntry, Written};
use crate::scenario::{Arm, ClusterConfig, Expectation, Images, Scenario, Step};
use crate::wire::{Wire, encode, wire_enum, wire_json, wire_struct};

/// The argument that starts a simulator which real programs can join.
pub const BRIDGED_ARGUMENT: &str = "bridged";

/// What the simulator must run. All paths are absolute, because it changes its working directory.
#[derive(Debug)]
pub struct Request {
    pub scenario: Scenario,
    pub timing: TimingProfile,
    pub mutant: Option<String>,
    pub dir: PathBuf,
    pub process_images: ProcessImages,
    pub program_directory: PathBuf,
    pub client: ClientOptions,
    /// Whether the observer has a callback for views.
    pub wants_views: bool,
    pub ending: Ending,
}

/// What the copy of a paused simulator must run.
#[derive(Debug)]
pub struct Continuation {
    /// The scenario so far, with further steps.
    pub scenario: Scenario,
    /// The directory that receives the files of the checkpoint.
    pub dir: PathBuf,
    pub ending: Ending,
}

/// What the simulator does after the steps of a scenario.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// It judges the run, and exits.
    Finish,
    /// It waits for requests for copies.
    Pause,
}

/// A message from the simulator.
pub enum Report {
    Note(Note),
    View(View),
    /// The steps have run, and the simulator can be copied.
    Paused,
    /// The last message: the record, or why the scenario could not be run.
    Finished(Result<Box<Record>, String>),
}

/// Returns the frame of a message.
pub fn frame(message: &impl Wire) -> Vec<u8> {
    let bytes = encode(message);
    [&(bytes.len() as u64).to_le_bytes(), bytes.as_slice()].concat()
}

wire_struct! {
    Request { scenario, timing, mutant, dir, process_images, program_directory, client, wants_views, ending }
    ClientOptions { access, files, inputs }
    ClientAccess { allow_path, allow_env, sandbox }
    SandboxFlags { allow_network, no_sandbox }
    Continuation { scenario, dir, ending }
    Scenario { name, title, explain, cluster, limit, settle, mutant, arms, faults_may_miss, images, dir }
    Arm { name, namespace, steps, expect, clients_may_fail, rollouts_may_be_stuck, never_fewer }

    Record {
        scenario, title, explain, version, timing, mutant, backend, seed, history_hash, ready_seconds, seconds,
        duration, verdict, arms, faults, terms, notes, logs, journal, history, application, differences, writes,
        timelines, client,
    }
    ClientRecord { from, to, lag, before, first, overlapped, second }
    Attempt { failure, settled_at, objects, has_written, refused_creations }
    Overlapped { failure }
    Snapshot { objects, completed_jobs, deletions, stale, since }
    Written { name, values }
    Deletion { name, is_loss }
    StaleEntry { workload, object, key }
    ClientFailure { text, output, is_interrupted }
    Timeline { points, marks }
    Point { at, ready, active, available }
    Mark { at, is_warning, text }
    Note { at, arm, text, kind }
    ProgramLog { pod, container, address, lines }
    ProgramLine { at, text }
    View { pods, raft_leader, controller_leader, requests, failed }
    VersionPods { ready, active }
}

wire_enum! {
    Report { 0 => Note(note), 1 => View(view), 2 => Finished(result), 3 => Paused }
    Ending { 0 => Finish, 1 => Pause }
    NoteKind {
        0 => CommandStarted { args },
        1 => FaultInjected { name },
        2 => FaultHealed { name },
        3 => LoadStarted,
        4 => Other,
    }
}

// Steps have the form of a scenario file, whose durations are whole milliseconds like the ticks of the virtual clock.
wire_json!(Step, Expectation, ClusterConfig, Images, TimingProfile, ProcessImages, Backend, Write);

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::time::Duration;

    use serde_json::json;
    use squall_api::{Kind, Object};
    use squall_referee::evidence::{
        ArmRecord, Blocker, CheckerResults, FailedRequest, FailureMode, Obstacle, Problem, Requests, StepRecord,
        TimedRequest,
    };
    use squall_referee::history::{Author, Change, ChangeType, History, Subject};
    use squall_referee::verdict::{Evidence, compute_verdict};

    use super::*;
    use crate::scenario::built_in;
    use crate::wire::decode;

    fn assert_survives<T: Wire + std::fmt::Debug>(value: &T) {
        assert_eq!(format!("{:#?}", decode::<T>(&encode(value)).unwrap()), format!("{value:#?}"));
    }

    #[test]
    fn built_in_scenarios_survive_the_trip() {
        for name in built_in::names() {
            let scenario = built_in::find(name, Path::new("/a b")).unwrap().unwrap();
            let image = json!({"name": "web", "startup": "1s"}).as_object().unwrap().clone();
            let images = Some(Images::Inline(vec![image]));
            assert_survives(&Scenario { images, faults_may_miss: true, limit: Duration::MAX, ..scenario });
        }
    }

    fn history() -> History {
        let pod = |name: &str| {
            let owner = json!({"kind": "ReplicaSet", "name": "gone", "uid": "gone", "controller": true});
            let metadata = json!({"name": name, "uid": name, "labels": {"app": "web"}, "ownerReferences": [owner]});
            let stored = Object::from_json(Kind::Pod, json!({"metadata": metadata})).unwrap().encode();
            Subject::of(Object::decode(Kind::Pod, &stored).unwrap()).unwrap()
        };
        let at = Duration::from_nanos(1_000_000_007);
        History {
            start: [pod("a")].into_iter().collect(),
            changes: vec![Change { revision: 7, object: pod("b"), change_type: ChangeType::Stored, at }],
            authors: [(7, Author { user: "admin".to_owned(), ..Author::default() })].into(),
            ..History::default()
        }
    }

    #[test]
    fn record_keeps_the_fields_that_its_json_skips() {
        let at = Duration::from_micros(1_500);
        let obstacle = Some(Obstacle { blocker: Some(Blocker::Unschedulable), ..Obstacle::default() });
        let mode = FailureMode::ErrorResponse { pod: Some("b".to_owned()) };
        let mut arms = vec![ArmRecord {
            stopped: Some(Problem::timeout("late".to_owned(), at)),
            steps: vec![StepRecord {
                text: "x".to_owned(),
                from: at,
                to: at,
                missed: None,
                is_mutating: true,
                obstacle,
            }],
            requests: Requests {
                failures: vec![FailedRequest { mode, pod_ip: Some([127, 1, 0, 2].into()), ..FailedRequest::default() }],
                all: vec![TimedRequest { at, duration: at, version: Some("v1".to_owned()) }],
                ..Requests::default()
            },
            ..ArmRecord::default()
        }];
        let (verdict, history) = compute_verdict(Evidence {
            arms: &mut arms,
            faults: &[],
            faults_may_miss: false,
            is_settled: true,
            is_fenced: true,
            agreed: Ok((7, u64::MAX)),
            checked: Ok(CheckerResults { acknowledged: 1, ..CheckerResults::default() }),
            recorded: Ok(squall_referee::verdict::Review::of(1..=7, history())),
            zombies: Vec::new(),
            unexpected_exit: None,
            terms: &[],
            cpu: &[],
        });
        assert_eq!(verdict.referee.as_ref().unwrap().violations.len(), 2, "both pods are orphans");
        let kind = NoteKind::CommandStarted { args: vec!["get".to_owned()] };
        assert_survives(&Record {
            timelines: Default::default(),
            scenario: "name".to_owned(),
            title: "title".to_owned(),
            explain: "explanation".to_owned(),
            version: "1".to_owned(),
            timing: "k8s".to_owned(),
            mutant: None,
            backend: Backend::Simulation,
            seed: Some(u64::MAX),
            history_hash: "00ff".to_owned(),
            application: Some("{}".to_owned()),
            client: None,
            differences: vec!["none".to_owned()],
            writes: Vec::new(),
            ready_seconds: 0.1,
            seconds: 2.5,
            duration: at,
            verdict,
            arms,
            faults: Vec::new(),
            terms: Vec::new(),
            notes: vec![Note { at, arm: "arm".to_owned(), text: "$ squall get".to_owned(), kind }],
            logs: Vec::new(),
            journal: None,
            history,
        });
    }
}
