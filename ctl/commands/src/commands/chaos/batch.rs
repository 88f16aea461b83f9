//! Runs a series of jobs and reports them in order. Simulations run in parallel, and runs on processes one at a time.

use std::num::NonZero;
use std::pin::pin;

use futures_util::{StreamExt, stream};
use squall_lab::report::text;
use squall_lab::runner::Backend;
use squall_referee::verdict::Outcome;
use tokio::sync::Semaphore;

use super::job::{Job, Log};
use super::outputs::Results;
use crate::cli::Shard;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::text as print;

/// How many simulations per CPU may finish ahead of an earlier, slower one. Their records wait in memory.
const LOOKAHEAD: usize = 8;

/// Runs the jobs until interrupted, and writes the results. A job that fails does not stop the others.
pub async fn run(
    jobs: impl Iterator<Item = Job>,
    backend: Backend,
    mut results: Results<'_>,
    mut interruption: Interruption,
) -> Result<(), Failure> {
    let mut jobs = jobs.peekable();
    let first = jobs.next();
    let is_parallel = backend == Backend::Simulation && jobs.peek().is_some();
    let cpus = std::thread::available_parallelism().map_or(1, NonZero::get);
    let free_cpus = &Semaphore::new(cpus);
    let running = stream::iter(first.into_iter().chain(jobs)).map(|job| async move {
        // The semaphore is never closed, so this always yields a permit.
        let _permit = free_cpus.acquire().await;
        let mut log = if is_parallel { Log::Deferred(Vec::new()) } else { Log::Live };
        let result = job.run(&mut log).await;
        (job.label, log, result)
    });
    let report_all = async {
        let mut finished = pin!(running.buffered(if is_parallel { cpus * LOOKAHEAD } else { 1 }));
        while let Some((label, log, result)) = finished.next().await {
            match result {
                Ok(record) => {
                    let succeeded = matches!(record.verdict.outcome, Outcome::Pass | Outcome::Degraded);
                    let is_brief = is_parallel && succeeded;
                    if !results.is_json() && !is_brief {
                        print(&text::text(&record));
                    }
                    results.add(label, record);
                }
                Err(failure) => results.add_failure(failure),
            }
            drop(log);
        }
    };
    if let Err(interrupted) = interruption.run(Box::pin(report_all)).await {
        results.add_interruption(interrupted, backend);
    }
    results.finish()
}

/// Returns the items that belong to `shard`. Fails if there are none.
pub fn select_shard<T>(
    items: impl Iterator<Item = T>,
    shard: Option<Shard>,
) -> Result<impl Iterator<Item = T>, Failure> {
    let selected = items.zip(0..).filter(move |(_, index)| shard.is_none_or(|shard| shard.contains(*index)));
    let mut selected = selected.map(|(item, _)| item).peekable();
    if selected.peek().is_none() {
        return Err(Failure::error("this shard is empty: there are fewer runs than shards"));
    }
    Ok(selected)
}
