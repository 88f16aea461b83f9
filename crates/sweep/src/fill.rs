//! Selects the cells of a sweep, runs them, and adds their results to the map.

use std::collections::BTreeSet;
use std::future::ready;
use std::num::NonZero;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context, ensure};
use futures_util::{StreamExt, stream};
use squall_lab::series::Shard;
use squall_platform::time::Instant;
use squall_referee::verdict::Outcome;
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};

use crate::cause::Cause;
use crate::map::Map;
use crate::plan::{self, Plan, QUICK_SAMPLE, Strike};
use crate::remedy::Trial;
use crate::row::ClientKind;
use crate::sweeper::{CellRun, Sweeper};

/// Which cells run.
#[derive(Debug, Clone, Copy)]
pub struct Selection {
    /// Whether the faults of the cluster are tried at only a few steps.
    pub is_quick: bool,
    /// Whether each cell has two faults.
    pub has_pairs: bool,
    /// The most cells.
    pub sample: Option<NonZero<usize>>,
    /// The share of this machine.
    pub shard: Option<Shard>,
    /// When the sweep has started.
    pub start: Instant,
    /// The time from then after which no cell starts.
    pub time_limit: Option<Duration>,
}

/// How far a sweep has come.
#[derive(Debug, Clone, Copy)]
pub struct Progress {
    /// The cells that have ended.
    pub done: usize,
    /// Those of them that have failed.
    pub failed: usize,
    /// All selected cells.
    pub wanted: usize,
    /// An estimate of the remaining time.
    pub left: Duration,
    /// Whether a remedy is being tried too.
    pub tries_remedy: bool,
}

/// A cell that has left a Helm release pending, and the name of that release.
type Pending = (Vec<Strike>, String);

impl Sweeper {
    /// Runs the selected cells, and meanwhile tries the remedy on those that it concerns. Only their findings are kept.
    pub async fn fill(&self, map: &mut Map, selection: Selection, report: impl FnMut(Progress)) -> anyhow::Result<()> {
        let (sender, pending) = mpsc::unbounded_channel();
        let (filled, trial) =
            tokio::join!(self.run_cells(map, selection, report, sender), self.trial(pending, selection));
        if let Some(Trial { command, findings }) = trial {
            map.updates[0].add_trial(command, findings);
        }
        filled
    }

    async fn trial(&self, mut pending: UnboundedReceiver<Pending>, selection: Selection) -> Option<Trial> {
        let (first, release) = pending.recv().await?;
        let others = stream::poll_fn(|context| pending.poll_recv(context)).map(|(strikes, _)| strikes);
        let is_in_time = |_: &_| ready(selection.time_limit.is_none_or(|limit| selection.start.elapsed() < limit));
        self.try_remedy(&release, stream::iter([first]).chain(others).take_while(is_in_time)).await
    }

    async fn run_cells(
        &self,
        map: &mut Map,
        selection: Selection,
        mut report: impl FnMut(Progress),
        pending: UnboundedSender<Pending>,
    ) -> anyhow::Result<()> {
        let Selection { is_quick, sample, shard, start, time_limit, .. } = selection;
        let (rows, seed, plan) = (&self.rows, self.options.seed, self.plan(map, selection));
        let sample = sample.map_or(plan.size(), |count| count.get().min(plan.size()));
        map.left_out_by.extend((sample < plan.size()).then(|| format!("a sample of {sample}")));
        let grids = &map.updates.clone();
        let is_own = |(index, (update, strikes)): &(usize, (usize, Vec<Strike>))| {
            shard.is_none_or(|shard| match self.client {
                ClientKind::Commands => shard.contains(*index as u64),
                ClientKind::Program => shard.contains(plan::shard_key(strikes, &grids[*update].steps, rows.len())),
            })
        };
        let cells = || plan.shuffled(seed).take(sample).enumerate().filter(is_own).map(|(_, cell)| cell);
        let wanted = cells().count();
        ensure!(wanted > 0, "this shard is empty: there are too few cells for so many shards");
        self.install(cells()).await;
        let limit = time_limit.unwrap_or(Duration::MAX);
        // A program may outwait a fault in real time, and the trial of a remedy, which the first row usually starts, waits
        // for a Lease. The cells of a quick sweep are too few to hide that at the end.
        let turn = |(update, strikes): &(usize, Vec<Strike>)| {
            let may_wait = |it: &Strike| {
                rows[it.fault].length() > Some(Duration::from_secs(1)) && !grids[*update].steps[it.step].is_after_client
            };
            match is_quick && time_limit.is_none() && self.client == ClientKind::Program {
                true if strikes.iter().any(|it| it.fault == 0 || may_wait(it)) => 0,
                true if strikes.iter().any(|it| rows[it.fault].needs_update()) => 1,
                _ => 2,
            }
        };
        let ordered = (0..=2).flat_map(|now| cells().filter(move |cell| turn(cell) == now));
        let admitted = stream::iter(ordered).then(|cell| async { (cell, self.capacity.admit().await) });
        let runs =
            admitted.take_while(|_| ready(start.elapsed() < limit)).map(|((update, strikes), slot)| async move {
                let grid = &grids[update];
                let is_too_late = |it: &Strike| rows[it.fault].is_on_client() && grid.steps[it.step].is_after_client;
                if matches!(strikes.as_slice(), [strike] if is_too_late(strike)) {
                    return (update, strikes, (grid.without_faults.after_client(), Vec::new()));
                }
                let run = self.run_cell(update, self.stages(update, &strikes), slot).await;
                let failed = |error| (self.finding_of(&error), Vec::new());
                (update, strikes, run.map_or_else(failed, |run| (run.finding, run.record.differences)))
            });
        let mut runs = pin!(runs.buffer_unordered(self.capacity.ceiling()));
        let (first_start, mut done, mut failed, mut tries_remedy) = (Instant::now(), 0, 0, false);
        while let Some((update, strikes, (finding, differences))) = runs.next().await {
            done += 1;
            failed += usize::from(finding.outcome.verdict() == Outcome::Fail);
            if let (0, Some(Cause::PendingRelease(release))) = (update, finding.cause()) {
                // The trial ends at once if the remedy does not fit the update.
                tries_remedy = pending.send((strikes.clone(), release.clone())).is_ok();
            }
            map.add(update, strikes, finding);
            map.differences.extend(differences);
            let left = first_start.elapsed().mul_f64((wanted - done) as f64 / done as f64);
            report(Progress {
                done,
                failed,
                wanted,
                left: left.min(limit.saturating_sub(start.elapsed())),
                tries_remedy,
            });
        }
        drop(pending);
        map.left_out_by
            .extend((done < wanted).then(|| format!("the time limit of {}", squall_api::duration::format(limit))));
        self.measure_usual_losses(map).await;
        Ok(())
    }

    /// Makes a map of one cell, and also returns the whole run of that cell, whose directory outlives the sweep's.
    pub async fn fill_one(&self, map: &mut Map, update: usize, strikes: Vec<Strike>) -> anyhow::Result<CellRun> {
        let run = self.run_cell(update, self.stages(update, &strikes), self.capacity.admit().await).await?;
        map.add(update, strikes, run.finding.clone());
        self.measure_usual_losses(map).await;
        let dir = tempfile::tempdir().context("creating a temporary directory")?;
        std::fs::rename(&run.dir, &dir).context("keeping the files of the cell")?;
        Ok(CellRun { dir, ..run })
    }

    /// Returns the cells before any sample is drawn, and records the size of the whole sweep.
    fn plan(&self, map: &mut Map, selection: Selection) -> Plan {
        let (rows, seed) = (&self.rows, self.options.seed);
        let strikes = map.updates.iter().map(|grid| plan::strikes(&grid.steps, rows, self.client)).collect();
        let mut plan = Plan { strikes, has_pairs: selection.has_pairs };
        map.size = plan.size();
        if selection.is_quick {
            for (strikes, grid) in plan.strikes.iter_mut().zip(&map.updates) {
                *strikes = plan::quick(strikes, &grid.steps, rows, seed);
            }
            map.left_out_by
                .insert(format!("--quick tries only {QUICK_SAMPLE} steps of a fault that spares the client"));
        }
        plan
    }

    /// Tries each fault that has lost requests without any update.
    async fn measure_usual_losses(&self, map: &mut Map) {
        let mut faults = BTreeSet::new();
        for (update, grid) in map.updates.iter().enumerate() {
            let with_loss = grid.cells.iter().filter(|cell| cell.finding.failed_requests > 0);
            faults.extend(with_loss.flat_map(|cell| &cell.strikes).map(|strike| (update, strike.fault)));
        }
        let alone = faults.into_iter().filter_map(|(update, fault)| {
            let row = &self.rows[fault];
            Some((update, &row.name, self.updates[update].update.without_update(row, self.size)?))
        });
        let runs =
            stream::iter(alone).map(|(update, name, stages)| async move { (update, name, self.loss_of(stages).await) });
        let mut runs = pin!(runs.buffered(self.capacity.ceiling()));
        while let Some((update, name, loss)) = runs.next().await {
            let grid = &mut map.updates[update];
            match loss {
                Ok(loss) => drop(grid.without_update.insert(name.clone(), loss)),
                Err(error) => {
                    let text = format!("{name} did not run without the update: {error:#}");
                    grid.limits.push(self.secrets.mask(&text));
                }
            }
        }
    }
}
