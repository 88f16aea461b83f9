//! Performs the baseline runs, which have no faults. Also runs a fault plan, and retries it until its fault takes
//! effect.

use std::time::Duration;

use anyhow::Context;
use futures_util::stream::{self, StreamExt};
use squall_platform::time::Instant;

use super::failure::Failure;
use super::options::Options;
use crate::baseline::Baseline;
use crate::plan::Plan;
use crate::project::Project;
use crate::report::{Outcome, PlanResult};
use crate::run::{self, FaultRun, Purpose, RunResult};
use crate::trace::Trace;

/// The number of baseline runs. Comparing them shows which fields differ between any two runs.
pub const BASELINE_RUNS: usize = 3;
/// The delay between the starts of baseline runs, so that a value derived from the current second differs among them.
const BASELINE_STAGGER: Duration = Duration::from_millis(550);
/// The maximum number of attempts for a plan if the request or event that triggers its fault does not occur.
const MAX_ATTEMPTS: usize = 3;

/// Performs one run in a temporary directory.
pub async fn run_once(project: &Project, purpose: Purpose<'_>, options: &Options) -> anyhow::Result<RunResult> {
    let dir = tempfile::tempdir_in(&options.dir).context("creating a directory for a cluster")?;
    let _pod_files = squall_cluster::PodFiles::of(dir.path());
    Box::pin(run::run(project, purpose, dir.path(), options.parallelism)).await
}

/// Performs the baseline runs. A rule violation in any of them ends the exploration.
pub async fn record_baseline(project: &Project, options: &Options) -> anyhow::Result<Result<Baseline, Failure>> {
    match extend_baseline(Vec::new(), project, options).await? {
        Ok(baseline) if baseline.state_diff.may_agree_by_chance() => {
            extend_baseline(baseline.traces, project, options).await
        }
        result => Ok(result),
    }
}

/// Adds [`BASELINE_RUNS`] runs to `traces`.
async fn extend_baseline(
    mut traces: Vec<Trace>,
    project: &Project,
    options: &Options,
) -> anyhow::Result<Result<Baseline, Failure>> {
    let started = Instant::now();
    let runs = stream::iter(0_u32..).take(BASELINE_RUNS).map(|index| async move {
        tokio::time::sleep((BASELINE_STAGGER * index).saturating_sub(started.elapsed())).await;
        run_once(project, Purpose::Baseline, options).await
    });
    let mut runs = runs.buffer_unordered(options.parallelism);
    while let Some(result) = options.cancel.run_until_cancelled(runs.next()).await.context("interrupted")? {
        let RunResult { trace, violation, .. } = result?;
        if let Some((phase, violation)) = violation {
            return Ok(Err(Failure { plan: None, phase, violation, log: trace.log }));
        }
        traces.push(trace);
    }
    Ok(Ok(Baseline::from_traces(traces, project)))
}

/// Runs a plan until its fault takes effect, at most [`MAX_ATTEMPTS`] times.
pub async fn attempt(
    project: &Project,
    plan: &Plan,
    baseline: &Baseline,
    options: &Options,
) -> (PlanResult, Option<Failure>) {
    let started = Instant::now();
    let tried = |outcome, text| PlanResult {
        plan: plan.to_string(),
        outcome,
        text,
        fault_injected: true,
        seconds: started.elapsed().as_secs_f64(),
    };
    let mut missed = format!("the fault point was not reached in {}", project.title(plan.phase));
    for _ in 0..MAX_ATTEMPTS {
        let result = match run_once(project, Purpose::Fault(FaultRun { plan, baseline }), options).await {
            Ok(result) => result,
            Err(error) => {
                missed = format!("the plan could not be run: {error:#}");
                continue;
            }
        };
        match (result.took_effect, result.violation) {
            (true, None) => match baseline.unverified(plan, &result.trace) {
                Some(reason) => return (tried(Outcome::Missed, reason), None),
                None => return (tried(Outcome::Pass, String::new()), None),
            },
            (true, Some((phase, violation))) => {
                let tried = tried(Outcome::Fail, format!("{}: {}", violation.rule, violation.text));
                return (tried, Some(Failure { plan: Some(plan.clone()), phase, violation, log: result.trace.log }));
            }
            (false, Some((_, violation))) => missed = format!("the run diverged before the fault: {}", violation.text),
            (false, None) => {}
        }
    }
    (PlanResult { fault_injected: false, ..tried(Outcome::Missed, missed) }, None)
}
