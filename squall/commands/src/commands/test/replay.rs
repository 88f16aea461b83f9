//! Prepares the replay of a failed test in the web UI.

use std::path::PathBuf;
use std::time::Duration;

use squall_cluster::own_name;
use squall_manifest_test::report::{Replay, Report, visible};
use squall_manifest_test::{Options, Outcome};
use squall_objects::escape::shell_word;
use squall_ui::RecordedLoad;

/// Returns the line with the command that shows the most harmful error; `None` if no run shows an error.
pub async fn command(report: &Report, outcome: &Outcome, options: &Options) -> Option<String> {
    // `squall ui` needs Linux.
    let replay = report.replay().filter(|_| squall_platform::linux::IS_AVAILABLE)?;
    let title = replay.check.title();
    Some(match prepare(&replay, outcome, options).await {
        Ok(journal) => format!(
            "see \"{title}\": {} ui {} --revision {}",
            own_name(),
            shell_word(&journal.to_string_lossy()),
            replay.moment.revision
        ),
        Err(error) => visible(&format!("warning: creating the journal of \"{title}\": {error:#}")),
    })
}

/// Returns the journal of the run, to which it adds the requests.
async fn prepare(replay: &Replay<'_>, outcome: &Outcome, options: &Options) -> anyhow::Result<PathBuf> {
    let journal = outcome.runs.journal(replay.moment.run, options).await?;
    let Some(evidence) = replay.row.map(|row| &row.evidence) else { return Ok(journal) };
    let milliseconds = |time: Duration| i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
    let load = RecordedLoad {
        service: evidence.trace.service.clone(),
        requests: replay.requests.iter().map(|(time, error)| (milliseconds(*time), error.map(str::to_owned))).collect(),
        failure_revision: replay.moment.revision,
        failure_time: milliseconds(replay.time),
        last_revision: evidence.revisions[1],
    };
    load.write(&journal).map(|()| journal)
}
