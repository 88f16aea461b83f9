//! The result of a scenario run, from which all reports are built.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};
use std::path::PathBuf;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use squall_platform::time::Instant;

use squall_checkers::traffic::{Request, Tally};
use squall_referee::evidence::{ArmRecord, FailedRequest, FaultRecord, LeaderTerm, Requests, TimedRequest};
use squall_referee::history::History;
use squall_referee::verdict::Verdict;

use super::client::ClientRecord;
use super::options::Backend;
use super::program_logs::ProgramLog;
use super::timeline::{Timeline, TimelineBuilder};
use super::writes::Write;
use crate::wire::Wire;

/// The result of running a scenario.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Record {
    /// The scenario's name.
    pub scenario: String,
    /// The scenario's one-sentence summary.
    pub title: String,
    /// The scenario's explanation.
    pub explain: String,
    /// Squall's version.
    pub version: String,
    /// The timing profile.
    pub timing: String,
    /// The mutant that was enabled, if any. A mutant deliberately disables one safety mechanism in Squall.
    pub mutant: Option<String>,
    /// What the cluster ran on. All times of a simulation are virtual.
    pub backend: Backend,
    /// The seed of a simulation.
    pub seed: Option<u64>,
    /// A hash of every recorded change, request, note and fault, with their times. Simulations of the same scenario
    /// with the same seed have the same hash.
    pub history_hash: String,
    /// The time from the start of the first process until the cluster was ready, in seconds.
    pub ready_seconds: f64,
    /// The time from the start of the first process until the outcome was known, in seconds.
    pub seconds: f64,
    /// The duration of the recording.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    #[serde(rename = "played")]
    pub duration: Duration,
    /// The outcome with its reasons.
    pub verdict: Verdict,
    /// The results of each arm. An arm is one of the scenario's step lists, which run concurrently.
    pub arms: Vec<ArmRecord>,
    /// Every fault, ordered by start time.
    pub faults: Vec<FaultRecord>,
    /// The leaders over time. Each entry is a period with the same leader.
    #[serde(rename = "lanes")]
    pub terms: Vec<LeaderTerm>,
    /// The progress messages of the run, in order.
    pub notes: Vec<Note>,
    /// The writes that followed the step `record: writes`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub writes: Vec<Write>,
    /// The known differences from Kubernetes that the run has touched.
    pub differences: Vec<String>,
    /// The logs of containers that ran real programs instead of simulated images.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub logs: Vec<ProgramLog>,
    /// The path of an apiserver's journal (its log of all writes), if the cluster directory was kept.
    pub journal: Option<PathBuf>,
    /// Every recorded change of the store.
    #[serde(skip)]
    pub history: History,
    /// What the charts show of each namespace, if the history was too long to keep.
    #[serde(skip)]
    pub timelines: BTreeMap<String, Timeline>,
    /// What the step `application` has seen, in the format of its driver.
    #[serde(skip)]
    pub application: Option<String>,
    /// What an optional `client` step has done.
    #[serde(skip)]
    pub client: Option<ClientRecord>,
}

/// An event during a run.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Note {
    /// When the event happened, relative to the start of the recording.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub at: Duration,
    /// The arm in which the event happened.
    pub arm: String,
    /// A description for the user.
    pub text: String,
    /// The kind of event, for code that reacts to it.
    #[serde(skip)]
    pub kind: NoteKind,
}

/// The kinds of events that code reacts to.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum NoteKind {
    /// A `ctl` step has started its command.
    CommandStarted {
        /// The arguments of the command.
        args: Vec<String>,
    },
    /// A fault was injected.
    FaultInjected {
        /// The fault's name in the scenario.
        name: String,
    },
    /// A fault was healed.
    FaultHealed {
        /// The fault's name in the scenario.
        name: String,
    },
    /// The Service under load responds, and the clients have started to send requests.
    LoadStarted,
    /// Anything else.
    #[default]
    Other,
}

impl Record {
    /// Returns the timeline of a namespace.
    #[must_use]
    pub fn timeline(&self, namespace: &str) -> Timeline {
        self.timelines.get(namespace).cloned().unwrap_or_else(|| {
            let mut timeline = TimelineBuilder::new(&self.history.start, namespace);
            self.history.walk(|step| timeline.observe(&step, namespace));
            timeline.finish()
        })
    }

    /// Computes [`Self::history_hash`].
    #[must_use]
    pub fn with_history_hash(self) -> Self {
        let mut bytes = Vec::new();
        self.history.put(&mut bytes);
        self.arms.iter().for_each(|arm| arm.put(&mut bytes));
        self.faults.iter().for_each(|fault| fault.put(&mut bytes));
        self.notes.iter().for_each(|note| note.put(&mut bytes));
        // A hasher from `new` has fixed keys.
        let mut hasher = DefaultHasher::new();
        hasher.write(&bytes);
        Self { history_hash: format!("{:016x}", hasher.finish()), ..self }
    }
}

/// Summarizes the requests of a `load` step, with times relative to `start`. The causes of failures are filled in
/// later, when the run is judged.
#[must_use]
pub fn summarize_requests(tally: Tally, all: Vec<Request>, start: Instant) -> Requests {
    let succeeded = all.iter().filter(|request| request.response.is_ok());
    let mut times: Vec<Duration> = succeeded.map(|request| request.duration).collect();
    times.sort_unstable();
    let at =
        |percentile: usize| times.get(times.len() * percentile / 100).or(times.last()).copied().unwrap_or_default();
    let milliseconds = |time: Duration| time.as_secs_f64() * 1_000.0;
    let failed = |request: &Request| {
        let error = request.response.as_ref().err()?;
        let at = request.at.saturating_duration_since(start);
        Some(FailedRequest {
            at,
            duration: request.duration,
            error: error.message.clone(),
            mode: error.mode.clone(),
            pod_ip: request.pod,
            container: error.container.as_deref().map(str::to_owned),
            ..FailedRequest::default()
        })
    };
    let timed = |request: Request| TimedRequest {
        at: request.at.saturating_duration_since(start),
        duration: request.duration,
        version: request.response.ok(),
    };
    Requests {
        slowest_ms: milliseconds(times.last().copied().unwrap_or_default()),
        median_ms: milliseconds(at(50)),
        p99_ms: milliseconds(at(99)),
        failures: all.iter().filter_map(failed).collect(),
        failed: tally.failed,
        succeeded: tally.by_version,
        all: all.into_iter().map(timed).collect(),
    }
}
