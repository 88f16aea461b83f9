//! A compact, serializable result of one run. When runs are sharded across machines, their summaries are merged into
//! one report.

use serde::{Deserialize, Serialize};
use squall_referee::verdict::{Outcome, Reason};

use super::html;
use crate::runner::Record;
use crate::series::Series;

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

    /// Returns the summary of a run that could not complete.
    #[must_use]
    pub fn incomplete(error: String) -> Self {
        let outcome = Outcome::Inconclusive;
        let reasons = vec![Reason { outcome, text: error }];
        Self {
            scenario: "(could not run)".to_owned(),
            seconds: 0.0,
            outcome,
            reasons,
            section: String::new(),
            series: None,
        }
    }
}
