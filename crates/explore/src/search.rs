//! Drives an exploration: records the baseline runs, runs the fault plans in parallel, and shrinks the plans that fail.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;
use std::str::FromStr;
use std::time::{Duration, Instant};

use anyhow::Context;
use futures_util::future::{self, LocalBoxFuture};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use squall_api::manifest;
use squall_lab::scenario::command_line;
use squall_lab::tap::Position;
use tokio_util::sync::CancellationToken;

use super::baseline::Baseline;
use super::plan::Plan;
use super::project::Project;
use super::report::{Finding, Outcome, PlanResult, Report};
use super::rules::{self, Violation};
use super::run::{self, RunResult};
use super::trace::{self, Trace};

/// The number of baseline runs. Comparing them shows which fields differ between any two runs.
const BASELINE_RUNS: usize = 3;
/// The maximum number of attempts for a plan whose fault point is not reached.
const MAX_ATTEMPTS: usize = 3;
/// The maximum number of findings to shrink, and of steps to try dropping from each.
const MAX_SHRUNK_FINDINGS: usize = 5;
const MAX_DROPPED_STEPS: usize = 6;

/// Called when an exploration makes progress.
pub type ProgressCallback = fn(Progress<'_>);

/// The options of an exploration.
#[derive(Debug, Clone)]
pub struct Options {
    /// The number of clusters that run in parallel.
    pub parallelism: usize,
    /// The parent directory of the clusters.
    pub dir: PathBuf,
    /// The plans to run. If empty, all plans are run.
    pub plans: Vec<Plan>,
    /// The number of times to run each plan.
    pub repeats: usize,
    /// The shard of the plans that this machine runs.
    pub shard: Option<Shard>,
    /// The maximum number of plans to run.
    pub max_plans: Option<usize>,
    /// The time budget. No plan starts after it has elapsed.
    pub time_budget: Option<Duration>,
    /// Stops the exploration early. The findings so far are still reported.
    pub cancel: CancellationToken,
    /// The command line that explores the same project, split at the point where further flags can be inserted.
    pub command: (Vec<String>, Vec<String>),
}

/// One of several equal parts of the plans, such as `2/4`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shard(u64, u64);

/// A progress event of an exploration.
#[derive(Debug)]
pub enum Progress<'a> {
    /// The baseline is recorded. Holds the number of writes in a baseline run and the number of plans to run.
    BaselineRecorded(usize, usize),
    /// A plan has finished. Holds its result, its number and the total number of plans.
    PlanFinished(&'a PlanResult, usize, usize),
    /// Shrinking has started. Holds the number of findings to shrink.
    Shrinking(usize),
}

/// A run that violated a rule.
struct Failure {
    plan: Option<Plan>,
    phase: usize,
    violation: Violation,
    log: Vec<String>,
}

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

/// Returns an `explore.yaml` for `project`, with comments that list the controller's writes in each phase and the
/// number of plans.
pub fn describe<'a>(project: &'a Project, options: &'a Options) -> LocalBoxFuture<'a, anyhow::Result<String>> {
    Box::pin(async move {
        let baseline =
            record_baseline(project, options).await?.map_err(|failure| anyhow::anyhow!(failure.violation.text))?;
        let watched: Vec<&str> = baseline.watched.iter().map(String::as_str).collect();
        let mut comments = vec![format!(
            "The controller watches {}.",
            if watched.is_empty() { "nothing".into() } else { watched.join(", ") }
        )];
        for (trace, phase) in
            baseline.traces.iter().take(1).flat_map(|it| it.phases.iter().map(move |phase| (it, phase)))
        {
            let mut counts: BTreeMap<String, usize> = BTreeMap::new();
            for write in trace::writes(trace.entries_of(phase)).filter_map(|(note, _)| Position::of(&note.step)) {
                *counts.entry(format!("{} {}", write.method, write.resource)).or_default() += 1;
            }
            let writes: Vec<String> = counts.iter().map(|(write, count)| format!("{count} {write}")).collect();
            let writes = if writes.is_empty() { "no writes".to_owned() } else { writes.join(", ") };
            comments.push(format!("In {}: {writes}.", project.title(phase.number).replace('\n', " ")));
        }
        comments.push(format!(
            "This gives {} fault plans. To test more, add steps that change the objects that users created.",
            baseline.plans.len()
        ));
        let comments: String = comments.iter().map(|note| format!("# {note}\n")).collect();
        Ok(comments + &manifest::to_yaml(&serde_json::to_value(project)?))
    })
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
    match record_baseline(project, options).await? {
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
            on_progress(Progress::BaselineRecorded(writes, total));
            let in_time = |_: &&Plan| {
                future::ready(options.time_budget.is_none_or(|time_budget| started.elapsed() < time_budget))
            };
            let tried = stream::iter(plans.iter().take(total)).take_while(in_time);
            let mut tried =
                tried.map(|plan| attempt(project, plan, &baseline, options)).buffer_unordered(options.parallelism);
            while let Some(Some((tried, failure))) = options.cancel.run_until_cancelled(tried.next()).await {
                on_progress(Progress::PlanFinished(&tried, report.tried.len() + 1, total));
                report.tried.push(tried);
                failures.extend(failure);
            }
            report.unplanned = baseline.plans.is_empty() && options.plans.is_empty();
            (report.untried, report.not_compared) = (plans.len() - report.tried.len(), baseline.state_diff.masked());
        }
    }
    report.findings = findings(project, options, failures, on_progress).await?;
    report.seconds = started.elapsed().as_secs_f64();
    Ok(report)
}

fn select_plans(baseline: &Baseline, options: &Options) -> Vec<Plan> {
    let plans = if options.plans.is_empty() { &baseline.plans } else { &options.plans };
    let in_shard = plans.iter().filter(|plan| options.shard.is_none_or(|shard| shard.contains(plan)));
    in_shard.flat_map(|plan| std::iter::repeat_n(plan.clone(), options.repeats)).collect()
}

async fn run_once(project: &Project, plan: Option<(&Plan, &Baseline)>, options: &Options) -> anyhow::Result<RunResult> {
    let dir = tempfile::tempdir_in(&options.dir).context("creating a directory for a cluster")?;
    Box::pin(run::run(project, plan, dir.path())).await
}

/// Performs the baseline runs. A rule violation in any of them ends the exploration.
async fn record_baseline(project: &Project, options: &Options) -> anyhow::Result<Result<Baseline, Failure>> {
    let mut runs =
        stream::iter(0..BASELINE_RUNS).map(|_| run_once(project, None, options)).buffer_unordered(options.parallelism);
    let mut traces: Vec<Trace> = Vec::new();
    while let Some(result) = options.cancel.run_until_cancelled(runs.next()).await.context("interrupted")? {
        let RunResult { trace, violation, log, .. } = result?;
        if let Some((phase, violation)) = violation {
            return Ok(Err(Failure { plan: None, phase, violation, log }));
        }
        traces.push(trace);
    }
    Ok(Ok(Baseline::of(traces, project)))
}

/// Runs a plan until its fault takes effect, at most [`MAX_ATTEMPTS`] times.
async fn attempt(
    project: &Project,
    plan: &Plan,
    baseline: &Baseline,
    options: &Options,
) -> (PlanResult, Option<Failure>) {
    let started = Instant::now();
    let tried =
        |outcome, text| PlanResult { plan: plan.to_string(), outcome, text, seconds: started.elapsed().as_secs_f64() };
    let mut missed = format!("the fault point was not reached in {}", project.title(plan.phase));
    for _ in 0..MAX_ATTEMPTS {
        let result = match run_once(project, Some((plan, baseline)), options).await {
            Ok(result) => result,
            Err(error) => {
                missed = format!("the plan could not be run: {error:#}");
                continue;
            }
        };
        match (result.took_effect, result.violation) {
            (true, None) => return (tried(Outcome::Pass, String::new()), None),
            (true, Some((phase, violation))) => {
                let tried = tried(Outcome::Fail, format!("{}: {}", violation.rule, violation.text));
                return (tried, Some(Failure { plan: Some(plan.clone()), phase, violation, log: result.log }));
            }
            (false, Some((_, violation))) => missed = format!("the run diverged before the fault: {}", violation.text),
            (false, None) => {}
        }
    }
    (tried(Outcome::Missed, missed), None)
}

/// Groups the failures by rule and object. Each group becomes one finding, based on its simplest failure.
async fn findings(
    project: &Project,
    options: &Options,
    mut failures: Vec<Failure>,
    on_progress: ProgressCallback,
) -> anyhow::Result<Vec<Finding>> {
    failures.sort_by_key(|failure| (failure.plan.is_some(), failure.phase, failure.plan.clone()));
    let mut groups: Vec<(Failure, Vec<String>)> = Vec::new();
    for failure in failures {
        match groups.iter_mut().find(|(first, _)| first.is_same_finding(&failure.violation)) {
            Some((_, others)) => others.extend(failure.plan.as_ref().map(Plan::to_string)),
            None => groups.push((failure, Vec::new())),
        }
    }
    // A plan may have been run more than once.
    groups.iter_mut().for_each(|(_, others)| others.dedup());
    let shrunk = groups
        .iter()
        .filter(|(failure, _)| failure.plan.is_some() && options.plans.is_empty())
        .count()
        .min(MAX_SHRUNK_FINDINGS);
    if shrunk > 0 {
        on_progress(Progress::Shrinking(shrunk));
    }
    let findings = groups.into_iter().enumerate().map(|(index, (failure, also))| async move {
        let is_shrunk = index < MAX_SHRUNK_FINDINGS && options.plans.is_empty();
        let steps = if is_shrunk { shrink(project, &failure, options).await } else { project.only.clone() };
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
            run_once(&fewer, Some((plan, &baseline)), options).await
            && failure.is_same_finding(&violation)
        {
            kept = fewer.only.unwrap_or_default();
        }
    }
    (kept.len() < project.steps.len()).then_some(kept)
}

impl Failure {
    fn is_same_finding(&self, other: &Violation) -> bool {
        (&self.violation.rule, &self.violation.about) == (&other.rule, &other.about)
    }

    fn into_finding(
        self,
        project: &Project,
        options: &Options,
        steps: Option<Vec<usize>>,
        also: Vec<String>,
    ) -> Finding {
        let (mut command, suffix) = options.command.clone();
        if let Some(plan) = &self.plan {
            command.extend(["--plan".to_owned(), plan.to_string()]);
        }
        if let Some(steps) = steps {
            let numbers: Vec<String> = steps.iter().map(usize::to_string).collect();
            command.extend(["--steps".to_owned(), if numbers.is_empty() { "0".to_owned() } else { numbers.join(",") }]);
        }
        command.extend(suffix);
        let when = match &self.plan {
            Some(plan) => format!("in {}, {}", project.title(plan.phase), plan.describe()),
            None => format!("without any fault, in {}", project.title(self.phase)),
        };
        let Violation { rule, about, text } = self.violation;
        Finding { rule, about, text, when, also, log: self.log, repeat: command_line::join(&command) }
    }
}

impl Shard {
    /// Returns whether `plan` belongs to this shard. The result does not depend on the other plans, which may differ
    /// between machines.
    fn contains(self, plan: &Plan) -> bool {
        let mut hasher = DefaultHasher::new();
        plan.to_string().hash(&mut hasher);
        hasher.finish() % self.1 + 1 == self.0
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers = text.split_once('/').and_then(|(one, all)| Some(Self(one.parse().ok()?, all.parse().ok()?)));
        numbers.filter(|Self(one, all)| (1..=*all).contains(one)).ok_or_else(|| "expected a shard like 2/4".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_plan_is_in_one_shard() {
        let shards: Vec<Shard> = (1..=3).map(|number| format!("{number}/3").parse().unwrap()).collect();
        for number in 1..50 {
            let plan: Plan = format!("1 500 POST pods #{number}").parse().unwrap();
            assert_eq!(shards.iter().filter(|shard| shard.contains(&plan)).count(), 1);
        }
        assert!(["0/3", "4/3", "1/0", "2"].iter().all(|text| text.parse::<Shard>().is_err()));
    }
}
