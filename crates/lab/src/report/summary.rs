//! A compact, serializable result of one run. When runs are sharded across machines, their summaries are merged into
//! one report.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use squall_referee::history::History;
use squall_referee::verdict::{Outcome, Reason, Verdict};

use super::html;
use crate::runner::{Backend, Record};
use crate::series::Series;

/// The name of a run that could not complete.
const INCOMPLETE: &str = "(could not run)";

/// The result of one run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    /// The scenario's name.
    pub scenario: String,
    /// The time from the start of the first process until the outcome was known, in seconds.
    pub seconds: f64,
    /// The outcome.
    pub outcome: Outcome,
    /// The reasons for the outcome, worst first.
    pub reasons: Vec<Reason>,
    /// The run's section of the HTML report.
    #[serde(default)]
    pub section: String,
    /// The shard that made the run, if there were shards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series: Option<Series>,
}

impl Summary {
    /// Summarizes a run.
    #[must_use]
    pub fn from_record(record: &Record) -> Self {
        Self {
            scenario: record.scenario.clone(),
            seconds: record.seconds,
            outcome: record.verdict.outcome,
            reasons: record.verdict.reasons.clone(),
            section: html::section(record),
            series: None,
        }
    }

    /// Returns a record that has only the name and the verdict of this run.
    #[must_use]
    pub fn into_record(self, backend: Backend) -> Record {
        Record {
            scenario: self.scenario,
            title: String::new(),
            explain: String::new(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            timing: String::new(),
            mutant: None,
            backend,
            seed: None,
            history_hash: String::new(),
            ready_seconds: 0.0,
            seconds: self.seconds,
            duration: Duration::ZERO,
            verdict: Verdict {
                outcome: self.outcome,
                reasons: self.reasons,
                is_cluster_at_fault: false,
                referee: None,
                checked: None,
                dips: Vec::new(),
                outages: Vec::new(),
                unfinished: Vec::new(),
                agreed: None,
                cpu: None,
            },
            arms: Vec::new(),
            faults: Vec::new(),
            terms: Vec::new(),
            notes: Vec::new(),
            writes: Vec::new(),
            differences: Vec::new(),
            logs: Vec::new(),
            journal: None,
            history: History::default(),
            timelines: BTreeMap::new(),
            application: None,
            client: None,
        }
    }

    /// Returns whether this is an [incomplete](Self::incomplete) run.
    #[must_use]
    pub fn is_incomplete(&self) -> bool {
        self.scenario == INCOMPLETE
    }

    /// Returns the summary of a run that could not complete.
    #[must_use]
    pub fn incomplete(error: String) -> Self {
        let outcome = Outcome::Inconclusive;
        let reasons = vec![Reason { outcome, text: error }];
        Self { scenario: INCOMPLETE.to_owned(), seconds: 0.0, outcome, reasons, section: String::new(), series: None }
    }
}
