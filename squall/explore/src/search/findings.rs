//! Groups failed runs into findings. Then shrinks each finding, by dropping the steps that are not needed to reproduce
//! it.

use futures_util::stream::{self, StreamExt, TryStreamExt};
use squall_collections::Order;

use super::attempts::{BASELINE_RUNS, record_baseline, run_once};
use super::failure::Failure;
use super::options::{Options, Progress, ProgressCallback};
use crate::plan::Plan;
use crate::project::Project;
use crate::report::Finding;
use crate::run::{FaultRun, Purpose, RunResult};

/// The maximum number of findings to shrink, and the maximum number of steps to try dropping from each finding.
const MAX_SHRUNK_FINDINGS: usize = 5;
const MAX_DROPPED_STEPS: usize = 6;

/// Groups the failures by rule and object. Each group becomes one finding, based on its simplest failure.
pub async fn findings(
    project: &Project,
    options: &Options,
    mut failures: Vec<Failure>,
    on_progress: ProgressCallback,
) -> anyhow::Result<Vec<Finding>> {
    failures.order_by_key(|failure| (failure.plan.is_some(), failure.phase, failure.plan.clone()));
    let mut groups: Vec<(Failure, Vec<String>)> = Vec::new();
    for failure in failures {
        match groups.iter_mut().find(|(first, _)| first.is_same_finding(&failure.violation)) {
            Some((_, others)) => others.extend(failure.plan.as_ref().map(Plan::to_string)),
            None => groups.push((failure, Vec::new())),
        }
    }
    // A plan may have been run more than once.
    groups.iter_mut().for_each(|(_, others)| others.dedup());
    let shrunk =
        groups.iter().filter(|(failure, _)| failure.plan.is_some() && options.shrinks).count().min(MAX_SHRUNK_FINDINGS);
    if shrunk > 0 {
        on_progress(Progress::Shrinking(shrunk));
    }
    let findings = groups.into_iter().enumerate().map(|(index, (failure, also))| async move {
        let is_shrunk = index < MAX_SHRUNK_FINDINGS && options.shrinks;
        let steps = match is_shrunk {
            true => options.cancel.run_until_cancelled(shrink(project, &failure, options)).await,
            false => None,
        };
        let steps = steps.unwrap_or_else(|| project.only.clone());
        Ok(failure.into_finding(project, options, steps, also))
    });
    stream::iter(findings).buffered(options.parallelism.div_ceil(BASELINE_RUNS)).try_collect().await
}

/// Returns the fewest steps with which the plan still violates the same rule, or `None` if all steps are needed.
async fn shrink(project: &Project, failure: &Failure, options: &Options) -> Option<Vec<usize>> {
    let Some(plan) = &failure.plan else { return project.only.clone() };
    let all =
        project.phases().into_iter().map(|(number, _)| number).filter(|it| (1..project.final_phase()).contains(it));
    // Steps after the violation cannot have caused it.
    let mut kept: Vec<usize> = all.filter(|number| *number <= failure.phase).collect();
    let is_needed = |step: usize| step == plan.phase || plan.fault.spans_next_step() && step == failure.phase;
    for step in kept.clone().into_iter().rev().filter(|step| !is_needed(*step)).take(MAX_DROPPED_STEPS) {
        let fewer = Project { only: Some(kept.iter().copied().filter(|it| *it != step).collect()), ..project.clone() };
        // Dropping a step that another step depends on causes an error. Keep such a step.
        let Ok(Ok(baseline)) = record_baseline(&fewer, options).await else { continue };
        if let Ok(RunResult { violation: Some((_, violation)), took_effect: true, .. }) =
            run_once(&fewer, Purpose::Fault(FaultRun { plan, baseline: &baseline }), options).await
            && failure.is_same_finding(&violation)
        {
            kept = fewer.only.unwrap_or_default();
        }
    }
    (kept.len() < project.steps.len()).then_some(kept)
}
