//! Runs the stages of an exploration in order, within its budget, and assembles the [`Report`].

use futures_util::future::{self, LocalBoxFuture};
use futures_util::stream::{self, StreamExt};
use squall_platform::time::Instant;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use super::attempts::attempt;
use super::confirmation::confirm;
use super::failure::Failure;
use super::findings::findings;
use super::options::{Options, Progress, ProgressCallback};
use super::startup::Startup;
use crate::baseline::Baseline;
use crate::plan::Plan;
use crate::project::Project;
use crate::report::Report;
use crate::{order, rules, trace};

/// Explores a project.
///
/// # Errors
/// Returns an error if the project cannot run even without faults.
pub fn explore<'a>(
    project: &'a Project,
    options: &'a Options,
    on_progress: ProgressCallback,
) -> LocalBoxFuture<'a, anyhow::Result<Report>> {
    Box::pin(search(project, options, on_progress))
}

async fn search(project: &Project, options: &Options, on_progress: ProgressCallback) -> anyhow::Result<Report> {
    let is_run = |plan: &&Plan| project.phases().iter().any(|(number, _)| *number == plan.phase);
    if let Some(plan) = options.plans.iter().find(|plan| !is_run(plan)) {
        anyhow::bail!(
            "the plan \"{plan}\" refers to a step that is not run; the final cleanup is step {}",
            project.final_phase()
        );
    }
    let started = Instant::now();
    let mut report = Report { program: project.name(), ..Report::default() };
    let mut failures = Vec::new();
    let mut startup = Startup::new(project, options);
    let baseline = match startup.record_baseline().await {
        Err(_) if options.cancel.is_cancelled() => return Ok(Report { interrupted: true, ..report }),
        baseline => baseline?,
    };
    let (project, options) = (&startup.project, &startup.options);
    report.notes = startup.notes;
    match baseline {
        Err(failure) => failures.push(failure),
        Ok(baseline) => {
            let left_over = baseline.traces.iter().find_map(|trace| rules::left_over(trace, &baseline.state_diff));
            failures.extend(left_over.map(|violation| Failure {
                plan: None,
                phase: project.final_phase(),
                violation,
                log: Vec::new(),
            }));
            let plans = select_plans(&baseline, options);
            let writes = baseline.traces.first().map_or(0, |trace| trace::writes(&trace.entries).count());
            let total = plans.len().min(options.max_plans.unwrap_or(usize::MAX));
            on_progress(Progress::BaselineRecorded { writes, plans: total });
            let in_time = |_: &&Plan| {
                future::ready(options.time_budget.is_none_or(|time_budget| started.elapsed() < time_budget))
            };
            let tried = stream::iter(plans.iter().take(total)).take_while(in_time);
            let mut tried =
                tried.map(|plan| attempt(project, plan, &baseline, options)).buffer_unordered(options.parallelism);
            let mut attempts = Vec::new();
            while let Some(Some((tried, failure))) = options.cancel.run_until_cancelled(tried.next()).await {
                on_progress(Progress::PlanFinished { result: &tried, done: attempts.len() + 1, total });
                attempts.push((tried, failure));
            }
            report.notes.extend(confirm(project, &baseline, options, &mut attempts).await);
            for (tried, failure) in attempts {
                report.tried.push(tried);
                failures.extend(failure);
            }
            report.unplanned = baseline.plans.is_empty() && options.plans.is_empty();
            report.untried = plans.len() - report.tried.len();
            report.not_compared = baseline.state_diff.masked();
        }
    }
    report.findings = findings(project, options, failures, on_progress).await?;
    report.interrupted = options.cancel.is_cancelled();
    report.seconds = started.elapsed().as_secs_f64();
    Ok(report)
}

fn select_plans(baseline: &Baseline, options: &Options) -> Vec<Plan> {
    let plans = if options.plans.is_empty() { &baseline.plans } else { &options.plans };
    // The shard of a plan must not depend on the other plans, which may differ between machines.
    let hash = |plan: &Plan| BuildHasherDefault::<DefaultHasher>::default().hash_one(plan.to_string());
    let in_shard = plans.iter().filter(|plan| options.shard.is_none_or(|it| it.contains(hash(plan) % it.total + 1)));
    let in_shard: Vec<Plan> = in_shard.cloned().collect();
    let ordered = if options.plans.is_empty() { order::by_priority(&in_shard) } else { in_shard };
    ordered.into_iter().flat_map(|plan| std::iter::repeat_n(plan, options.repeats)).collect()
}
