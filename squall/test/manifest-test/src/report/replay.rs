//! Chooses the run and the moment that the web UI shows for a finding.

use std::iter::repeat_n;
use std::time::Duration;

use super::data::{FindingReport, Report};
use super::impact::Moment;
use super::problem::{Problem, problems};
use super::row::Row;
use crate::check::Check;
use crate::observation::describe_cause_kind;

/// What the web UI needs to show a failure. Each time is a duration since the Unix epoch, on the cluster's clock.
pub struct Replay<'a> {
    /// The check.
    pub check: Check,
    /// The failure.
    pub moment: Moment,
    /// The row that counts the requests; `None` for a run of the whole application.
    pub row: Option<&'a Row>,
    /// The time of the failure.
    pub time: Duration,
    /// The time of each request, and why it failed if it did.
    pub requests: Vec<(Duration, Option<&'static str>)>,
}

impl Report {
    /// Returns the replay of the most harmful error.
    #[must_use]
    pub fn replay(&self) -> Option<Replay<'_>> {
        problems(self).iter().filter(|problem| problem.first.fails()).find_map(|problem| self.replay_of(problem))
    }

    fn replay_of(&self, problem: &Problem<'_>) -> Option<Replay<'_>> {
        if let Some(moment) = problem.first.impact.moment {
            let check = *problem.first.checks.first()?;
            return Some(Replay { check, moment, row: None, time: Duration::ZERO, requests: Vec::new() });
        }
        let shown = problem.occurrences().filter_map(|finding| Some((finding, self.row_showing(finding)?)));
        let (finding, row) = shown.min_by_key(|(_, row)| row.evidence.same_as.is_some())?;
        let (evidence, trace) = (&row.evidence, &row.evidence.trace);
        let worst =
            trace.streams.iter().find_map(|stream| Some((stream, stream.worst_moment(&finding.impact.causes)?)));
        let mut requests = Vec::new();
        if let Some(stream) = worst.map(|(stream, _)| stream).or(trace.streams.first()) {
            requests
                .extend(stream.successes().flat_map(|(at, count)| repeat_n((trace.start + at, None), count as usize)));
            requests.extend(stream.failed.iter().map(|it| (trace.start + it.at, Some(describe_cause_kind(it.cause)))));
        }
        // If no request failed, show the end of the check. Anything that got stuck is still stuck then.
        let (revision, at) = worst.map_or((evidence.revisions[1], evidence.to), |(_, lost)| (lost.revision, lost.at));
        let moment = Moment { run: evidence.run, revision };
        Some(Replay { check: row.check, moment, row: Some(row), time: trace.start + at, requests })
    }

    /// Returns the row of the check that measured a finding's failed requests. Falls back to the first check that
    /// exposed the finding.
    pub(super) fn row_showing(&self, finding: &FindingReport) -> Option<&Row> {
        let title = finding.workload.as_ref()?;
        let rows = &self.workloads.iter().find(|it| it.title == *title && it.target == finding.target)?.rows;
        let mut checks = finding.impact.loss.iter().map(|loss| &loss.check).chain(&finding.checks);
        checks.find_map(|check| rows.iter().find(|row| row.check == *check))
    }
}
