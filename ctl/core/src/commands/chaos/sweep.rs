//! `squall chaos sweep`: runs all cells of a sweep and draws their map, or repeats one cell.

use std::collections::BTreeSet;
use std::future::ready;
use std::pin::pin;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use squall_lab::runner::Record;
use squall_platform::time::Instant;
use squall_referee::verdict::{Outcome, Reason};
use squall_sweep::cell::Finding;
use squall_sweep::map::{self, Map};
use squall_sweep::mark::Mark;
use squall_sweep::plan::{self, Plan, QUICK_SAMPLE, Strike};
use squall_sweep::row::ClientKind;
use squall_ui::RecordedLoad;

use super::job::{JOURNAL, Log, keep, print_note};
use super::outputs::{self, Results};
use super::sweeper::{CellRun, Sweeper};
use super::usage_error;
use crate::cli::{Global, SweepArgs, UiArgs};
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
    outputs::check(&args.outputs).map_err(usage_error)?;
    outputs::withdraw_earlier_results(&args.outputs)?;
    let start = Instant::now();
    let (sweeper, mut map) = match interruption.run(Box::pin(Sweeper::prepare(args, global))).await {
        Ok(prepared) => prepared.map_err(usage_error)?,
        Err(interrupted) => return outputs::finish_without_results(&args.outputs, interrupted),
    };
    if let Some(id) = &args.cell {
        let (update, strikes) =
            map.find(id).map_err(|problem| usage_error(Failure::error(format!("invalid cell {id:?}: {problem}"))))?;
        line_error(&format!("running {id}"));
        let run = interruption.run(Box::pin(sweeper.run_cell(update, &strikes, sweeper.capacity.admit().await))).await;
        sweeper.close().await;
        let run = match run {
            Ok(run) => run,
            Err(interrupted) => return outputs::finish_without_results(&args.outputs, interrupted),
        };
        return report_cell(
            id,
            run.map_err(|error| Failure::from(error).with_code(Outcome::Inconclusive.exit_code()))?,
            args,
        )
        .await;
    }
    let plan = select_cells(&mut map, &sweeper, args);
    let filled = interruption.run(Box::pin(fill(&mut map, &plan, &sweeper, args, start))).await;
    sweeper.close().await;
    match filled {
        Ok(filled) => filled?,
        Err(interrupted) => {
            map.interrupted = true;
            map.left_out_by.insert(interrupted.to_string());
        }
    }
    outputs::finish_map(&mut map, None, &args.outputs, args.output, &args.fail_on)
}

/// Returns the cells that the flags select, and records the size of the whole sweep.
fn select_cells(map: &mut Map, sweeper: &Sweeper, args: &SweepArgs) -> Plan {
    let (rows, seed) = (&sweeper.rows, sweeper.options.seed);
    let strikes = map.updates.iter().map(|grid| plan::strikes(&grid.steps, rows, sweeper.client)).collect();
    let mut plan = Plan { strikes, has_pairs: args.pairs };
    map.size = plan.size();
    if args.quick {
        for (strikes, grid) in plan.strikes.iter_mut().zip(&map.updates) {
            *strikes = plan::quick(strikes, &grid.steps, rows, seed);
        }
        map.left_out_by.insert(format!("--quick tries each fault of the cluster at only {QUICK_SAMPLE} steps"));
    }
    plan
}

/// Runs the selected cells. Only their findings are kept.
async fn fill(map: &mut Map, plan: &Plan, sweeper: &Sweeper, args: &SweepArgs, start: Instant) -> Result<(), Failure> {
    let (rows, seed) = (&sweeper.rows, sweeper.options.seed);
    let sample = args.sample.map_or(plan.size(), |count| count.get().min(plan.size()));
    map.left_out_by.extend((sample < plan.size()).then(|| format!("a sample of {sample}")));
    let grids = &map.updates.clone();
    let is_own = |(index, (update, strikes)): &(usize, (usize, Vec<Strike>))| {
        args.shard.is_none_or(|shard| match sweeper.client {
            ClientKind::Commands => shard.contains(*index as u64),
            ClientKind::Program => shard.contains(plan::shard_key(strikes, &grids[*update].steps, rows.len())),
        })
    };
    let cells = || plan.shuffled(seed).take(sample).enumerate().filter(is_own).map(|(_, cell)| cell);
    let wanted = cells().count();
    if wanted == 0 {
        return Err(usage_error(Failure::error("this shard is empty: there are too few cells for so many shards")));
    }
    sweeper.install(cells()).await;
    let limit = args.time_limit.unwrap_or(Duration::MAX);
    // A program may outwait a fault in real time. The cells of a quick sweep are too few to hide that at the end.
    let is_early = |(update, strikes): &(usize, Vec<Strike>)| {
        let may_wait = |it: &Strike| {
            rows[it.fault].length() > Some(Duration::from_secs(1)) && !grids[*update].steps[it.step].is_after_client
        };
        args.quick && args.time_limit.is_none() && sweeper.client == ClientKind::Program && strikes.iter().any(may_wait)
    };
    let ordered = cells().filter(is_early).chain(cells().filter(|cell| !is_early(cell)));
    let admitted = stream::iter(ordered).then(|cell| async { (cell, sweeper.capacity.admit().await) });
    let runs = admitted.take_while(|_| ready(start.elapsed() < limit)).map(|((update, strikes), slot)| async move {
        let grid = &grids[update];
        let is_too_late = |it: &Strike| rows[it.fault].fault.is_on_client() && grid.steps[it.step].is_after_client;
        if matches!(strikes.as_slice(), [strike] if is_too_late(strike)) {
            return (update, strikes, (grid.without_faults.after_client(), Vec::new()));
        }
        let run = sweeper.run_cell(update, &strikes, slot).await;
        let failed = |error| (Finding::of_error(sweeper.secrets.mask(&format!("{error:#}"))), Vec::new());
        (update, strikes, run.map_or_else(failed, |run| (run.finding, run.record.differences)))
    });
    let mut runs = pin!(runs.buffer_unordered(sweeper.capacity.ceiling()));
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
    measure_usual_losses(map, sweeper).await;
    Ok(())
}

/// Tries each fault that has lost requests without any update.
async fn measure_usual_losses(map: &mut Map, sweeper: &Sweeper) {
    let mut faults = BTreeSet::new();
    for (update, grid) in map.updates.iter().enumerate() {
        let with_loss = grid.cells.iter().filter(|cell| cell.finding.failed_requests > 0);
        faults.extend(with_loss.flat_map(|cell| &cell.strikes).map(|strike| (update, strike.fault)));
    }
    let rows = faults.into_iter().map(|(update, fault)| (update, &sweeper.rows[fault]));
    let runs = stream::iter(rows.filter(|(_, row)| !row.needs_update()))
        .map(|(update, row)| async move { (update, &row.name, sweeper.loss_without_update(update, row).await) });
    let mut runs = pin!(runs.buffered(sweeper.capacity.ceiling()));
    while let Some((update, name, loss)) = runs.next().await {
        let grid = &mut map.updates[update];
        match loss {
            Ok(loss) => drop(grid.without_update.insert(name.clone(), loss)),
            Err(error) => {
                let text = format!("{name} did not run without the update: {error:#}");
                grid.limits.push(sweeper.secrets.mask(&text));
            }
        }
    }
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
    let outcome = map::verdict(&finding, 0, &args.fail_on);
    if record.verdict.outcome != outcome || finding.second_run.is_some() {
        let text = format!("{}: {}", Mark::of(&finding, 0).legend().1, finding.explanation());
        (record.verdict.outcome, record.verdict.reasons) = (outcome, vec![Reason { outcome, text }]);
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
