//! `squall chaos sweep`: runs all cells of a sweep and draws their map, or repeats one cell.

use std::path::Path;
use std::time::Duration;

use squall_lab::runner::Record;
use squall_lab::scenario::built_in;
use squall_platform::time::Instant;
use squall_referee::verdict::Outcome;
use squall_sweep::fill::{Progress, Selection};
use squall_sweep::map::{self, Map};
use squall_sweep::sweeper::{CellRun, Sweeper};
use squall_ui::RecordedLoad;

use super::job::{JOURNAL, Log, keep, print_note};
use super::map_outputs::MapOutputs;
use super::outputs::{self, Results};
use super::{sweep_inputs, usage_error};
use crate::cli::{Global, ReportArgs, SweepArgs, UiArgs};
use crate::commands::ui;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::Live;
use crate::output::line_error;

/// How often the progress is printed if standard error is no terminal.
const PROGRESS_SECONDS: u64 = 15;

/// Runs the command.
pub async fn run(args: &SweepArgs, global: &Global) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let reports = MapOutputs { files: &args.outputs, map: &args.map, format: args.output, fail_on: &args.fail_on };
    reports.prepare().map_err(usage_error)?;
    outputs::withdraw_earlier_results(&args.outputs)?;
    let (start, files) = (Instant::now(), tempfile::tempdir().map_err(Failure::error)?);
    let (sweeper, mut map) = match interruption.run(Box::pin(prepare(args, global, files.path()))).await {
        Ok(prepared) => prepared.map_err(usage_error)?,
        Err(interrupted) => return reports.finish_without_map(interrupted),
    };
    if let Some(id) = &args.cell {
        let (update, strikes) =
            map.find(id).map_err(|problem| usage_error(Failure::error(format!("invalid cell {id:?}: {problem}"))))?;
        line_error(&format!("running {id}"));
        let run = interruption.run(Box::pin(sweeper.fill_one(&mut map, update, strikes))).await;
        sweeper.close().await;
        drop(files);
        let run = match run {
            Ok(run) => run.map_err(|error| Failure::from(error).with_code(Outcome::Inconclusive.exit_code()))?,
            Err(interrupted) => return reports.finish_without_map(interrupted),
        };
        let grid = &map.updates[update];
        return report_cell(id, run, map.usual_loss(grid, &grid.cells[0]), args, &reports).await;
    }
    let SweepArgs { quick: is_quick, pairs: has_pairs, sample, shard, time_limit, .. } = *args;
    let selection = Selection { is_quick, has_pairs, sample, shard, start, time_limit };
    let mut live = Live::new();
    let show = |Progress { done, failed, wanted, left, tries_remedy }| {
        let seconds = start.elapsed().as_secs();
        let remedy = if tries_remedy { ", plus the trial of a remedy" } else { "" };
        let failed = if failed == 0 { String::new() } else { format!(", {failed} failed") };
        let progress = format!("{done} of {wanted} cells{failed}, about {} s to go{remedy}", left.as_secs());
        live.show(&format!("{seconds:4} s"), &(seconds / PROGRESS_SECONDS).to_string(), &[progress]);
    };
    let filled = interruption.run(Box::pin(sweeper.fill(&mut map, selection, show))).await;
    drop(live);
    sweeper.close().await;
    match filled {
        Ok(filled) => filled.map_err(|error| usage_error(error.into()))?,
        Err(interrupted) => {
            map.interrupted = true;
            map.left_out_by.insert(interrupted.to_string());
        }
    }
    reports.finish(&mut map, None)
}

async fn prepare(args: &SweepArgs, global: &Global, files: &Path) -> Result<(Sweeper, Map), Failure> {
    built_in::unpack(files)?;
    let updates = sweep_inputs::updates(args, global, files).await?;
    let settings = sweep_inputs::settings(args, global, &updates)?;
    Ok(Sweeper::prepare(updates, &settings, files).await?)
}

/// Reports a run as `chaos run` does, but with the verdict that it has in a map.
async fn report_cell(
    id: &str,
    run: CellRun,
    usual_loss: usize,
    args: &SweepArgs,
    reports: &MapOutputs<'_>,
) -> Result<(), Failure> {
    let CellRun { finding, record, dir } = run;
    let mut record = Record { scenario: id.to_owned(), writes: Vec::new(), ..record.with_history_hash() };
    record.notes.iter().for_each(print_note);
    let journal = dir.path().join("cluster").join(JOURNAL);
    let revision = record
        .faults
        .first()
        .and_then(|fault| record.history.changes.iter().find(|change| change.at >= fault.from))
        .map(|change| change.revision);
    if let Some(load) = recorded_load(&record).filter(|_| args.ui || args.keep) {
        load.write(&journal)?;
    }
    if args.keep || finding.outcome.verdict() >= Outcome::Inconclusive {
        record.journal = Some(keep(dir, &mut Log::Live));
    }
    // The referee does not know that an update should finish, or that a fault may find nothing to hit.
    let case = map::test_case(id, &finding, usual_loss, &args.fail_on);
    if record.verdict.outcome != case.outcome || finding.second_run.is_some() {
        (record.verdict.outcome, record.verdict.reasons) = (case.outcome, case.reasons.clone());
    }
    reports.write_junit(vec![case])?;
    let files = ReportArgs { junit: None, report: args.outputs.report.clone(), results: args.outputs.results.clone() };
    let mut results = Results::new(&files, args.output);
    results.print_and_add(record);
    let runs = results.write()?;
    if args.ui {
        ui::serve(ui::Source::Journal(&journal), &UiArgs { revision, ..UiArgs::default() }).await?;
    }
    outputs::verdict(&runs)
}

/// Returns the requests of a run, as the web UI reads them beside its journal.
fn recorded_load(record: &Record) -> Option<RecordedLoad> {
    let (arm, last) = (record.arms.iter().find(|arm| arm.load.is_some())?, record.history.changes.last()?);
    let offset = |time: Duration| i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
    let start = record.history.authors.get(&last.revision)?.time_ms.saturating_sub(offset(last.at));
    let milliseconds = |time| start.saturating_add(offset(time));
    let succeeded =
        arm.requests.all.iter().filter(|request| request.version.is_some()).map(|request| (request.at, None));
    let failed = arm.requests.failures.iter().map(|request| (request.at, Some(request.error.clone())));
    Some(RecordedLoad {
        service: format!("{}/{}", arm.namespace(), arm.load.as_ref()?.service),
        requests: succeeded.chain(failed).map(|(at, error)| (milliseconds(at), error)).collect(),
        failure_revision: last.revision,
        failure_time: milliseconds(last.at),
        last_revision: last.revision,
    })
}
