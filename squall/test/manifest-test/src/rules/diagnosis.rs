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
    with_log(Finding { details: diagnosis.map(str::to_owned).collect(), ..finding }, &obstacle.log)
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

/// Appends the end of `log` to the details of a finding.
pub fn with_log(mut finding: Finding, log: &[String]) -> Finding {
    let lines = log.iter().skip(log.len().saturating_sub(MAX_LOG_LINES));
    finding.log = lines.map(|line| line.replace('\t', " ")).collect();
    finding.details.extend((!log.is_empty()).then(|| "the end of the log:".to_owned()));
    finding.details.extend_from_slice(&finding.log);
    finding
}
