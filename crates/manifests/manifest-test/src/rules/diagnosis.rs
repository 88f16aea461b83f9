//! Adds the diagnosis of `squall why` to a finding.

use squall_referee::evidence::{Blocker, Obstacle};

use super::case::Case;
use crate::finding::Finding;

/// The maximum number of diagnosis lines in a finding.
const MAX_DIAGNOSIS_LINES: usize = 3;
/// The maximum number of log lines in a finding.
const MAX_LOG_LINES: usize = 10;

pub fn with_diagnosis(case: &Case<'_>, finding: Finding, obstacle: &Obstacle) -> Finding {
    // The diagnosis lists the workload first and then its pods. Keep only the first pod, because the others usually
    // have the same problem.
    let lines = obstacle.diagnosis.iter().take(2).flat_map(|text| text.lines());
    // If a program exits, the end of its log is more useful than the status `CrashLoopBackOff`.
    let log_explains =
        case.runs_real_program() && obstacle.blocker == Some(Blocker::ContainerFails) && !obstacle.log.is_empty();
    let diagnosis = lines.take(if log_explains { 0 } else { MAX_DIAGNOSIS_LINES });
    Finding { details: diagnosis.map(str::to_owned).chain(quote_log(&obstacle.log)).collect(), ..finding }
        .caused_by(cause_of(obstacle))
}

/// Returns the [`Finding::cause`] for an obstacle.
pub const fn cause_of(obstacle: &Obstacle) -> &'static str {
    match obstacle.blocker {
        Some(Blocker::PodsRejected) => "pods-rejected",
        Some(Blocker::Unschedulable) => "unschedulable",
        Some(Blocker::ContainerFails) => "container-fails",
        Some(Blocker::VolumeInUse) => "volume-in-use",
        None => "not-ready",
    }
}

/// Formats the end of `log` as detail lines for a finding.
pub fn quote_log(log: &[String]) -> Vec<String> {
    let heading = (!log.is_empty()).then(|| "the end of the log:".to_owned());
    let lines = log.iter().skip(log.len().saturating_sub(MAX_LOG_LINES));
    heading.into_iter().chain(lines.map(|line| line.replace('\t', " "))).collect()
}
