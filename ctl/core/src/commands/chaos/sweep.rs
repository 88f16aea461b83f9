//! `squall chaos sweep`: runs all cells of a sweep and draws their map, or repeats one cell.

use std::pin::pin;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use squall_lab::runner::Record;
use squall_platform::time::Instant;
use squall_referee::verdict::{Outcome, Reason};
use squall_sweep::cell::Finding;
use squall_sweep::map::Map;
use squall_sweep::plan::Plan;
use squall_ui::RecordedLoad;

use super::batch::select_shard;
use super::job::{JOURNAL, Log, keep, print_note};
use super::outputs::{self, Results};
use super::sweeper::{CellRun, Sweeper};
use super::usage_error;
use crate::cli::{SweepArgs, UiArgs};
use crate::commands::ui;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::Live;
use crate::output::line_error;

/// How often the progress is printed if standard error is no terminal.
const PROGRESS_SECONDS: u64 = 15;

/// Runs the command.
pub async fn run(args: &SweepArgs, namespace: Option<&str>) -> Result<(), Failure> {
    outputs::check(&args.outputs).map_err(usage_error)?;
    let mut interruption = Interruption::listen()?;
    let interrupted =
        |signal| Failure::error(format!("interrupted by {signal}")).with_code(Outcome::Inconclusive.exit_code());
    let start = Instant::now();
    let (sweeper, mut map) = tokio::select! {
        prepared = Sweeper::prepare(args, namespace) => prepared.map_err(usage_error)?,
        signal = interruption.wait() => return Err(interrupted(signal)),
    };
    if let Some(id) = &args.cell {
        let (update, strikes) =
            map.find(id).map_err(|problem| usage_error(Failure::error(format!("invalid cell {id:?}: {problem}"))))?;
        line_error(&format!("running {id}"));
        let run = tokio::select! {
            run = sweeper.run_cell(update, &strikes) => run,
            signal = interruption.wait() => return Err(interrupted(signal)),
        };
        sweeper.close().await;
        return report_cell(
            id,
            run.map_err(|error| Failure::from(error).with_code(Outcome::Inconclusive.exit_code()))?,
            args,
        )
        .await;
    }
    let signal = tokio::select! {
        filled = fill(&mut map, &sweeper, args, start) => filled.map(|()| None)?,
        signal = interruption.wait() => Some(signal),
    };
    sweeper.close().await;
    map.left_out_by.extend(signal.map(|signal| format!("interrupted by {signal}")));
    outputs::write_map(&mut map, &args.outputs, args.output)?;
    outputs::exit_with(map.verdict().max(signal.map_or(Outcome::Pass, |_| Outcome::Inconclusive)))
}

/// Runs the selected cells. Only their findings are kept.
async fn fill(map: &mut Map, sweeper: &Sweeper, args: &SweepArgs, start: Instant) -> Result<(), Failure> {
    let steps = map.updates.iter().map(|grid| grid.steps.len()).collect();
    let plan = Plan { steps, faults: map.faults.len(), has_pairs: args.pairs };
    map.size = plan.size();
    let sample = args.sample.map_or(map.size, |count| count.get().min(map.size));
    map.left_out_by.extend((sample < map.size).then(|| format!("a sample of {sample}")));
    let wanted = select_shard(0..sample, args.shard).map_err(usage_error)?.count();
    let cells = select_shard(plan.shuffled(sweeper.options.seed).take(sample), args.shard)?;
    let limit = args.time_limit.unwrap_or(Duration::MAX);
    let runs = stream::iter(cells.take_while(|_| start.elapsed() < limit)).map(|(update, strikes)| async move {
        let run = sweeper.run_cell(update, &strikes).await;
        let failed = |error| (Finding::of_error(&error), Vec::new());
        (update, strikes, run.map_or_else(failed, |run| (run.finding, run.record.differences)))
    });
    let mut runs = pin!(runs.buffer_unordered(sweeper.parallelism));
    let (mut live, first_start) = (Live::new(), Instant::now());
    let (mut done, mut failed) = (0, 0);
    while let Some((update, strikes, (finding, differences))) = runs.next().await {
        done += 1;
        failed += usize::from(finding.outcome.verdict() == Outcome::Fail);
        map.add(update, strikes, finding);
        map.differences.extend(differences);
        let seconds = start.elapsed().as_secs();
        let left = first_start.elapsed().as_secs_f64() * (wanted - done) as f64 / done as f64;
        let left = left.min(limit.saturating_sub(start.elapsed()).as_secs_f64());
        let progress = format!("{done} of {wanted} cells, {failed} failed, about {left:.0} s to go");
        live.show(&format!("{seconds:4} s"), &(seconds / PROGRESS_SECONDS).to_string(), &[progress]);
    }
    map.left_out_by
        .extend((done < wanted).then(|| format!("the time limit of {}", squall_api::duration::format(limit))));
    Ok(())
}

async fn report_cell(id: &str, CellRun { finding, record, dir }: CellRun, args: &SweepArgs) -> Result<(), Failure> {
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
    if record.verdict.outcome != finding.outcome.verdict() {
        let (outcome, meaning) = (finding.outcome.verdict(), finding.outcome.legend().1);
        record.verdict.outcome = outcome;
        record.verdict.reasons = vec![Reason { outcome, text: format!("{meaning}: {}", finding.detail) }];
    }
    let mut results = Results::new(&args.outputs, args.output);
    results.print_and_add(record);
    let runs = results.write()?;
    if args.ui {
        ui::serve(ui::Source::Journal(&journal), &UiArgs { journal: None, revision, port: 0, share: None }).await?;
    }
    outputs::verdict(&runs)
}

/// Returns the requests of a run, as the web UI reads them beside its journal.
fn recorded_load(record: &Record) -> Option<RecordedLoad> {
    let (arm, last) = (record.arms.first()?, record.history.changes.last()?);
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
