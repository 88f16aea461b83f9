//! Drives a test: runs the checks on every target (a chart, an overlay or a group of manifests), derives the findings,
//! and verifies the fixes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use futures_util::future::LocalBoxFuture;

use crate::check::Check;
use crate::finding::{Finding, Remedy};
use crate::model::{Context, Model, Role};
use crate::observation::{Behavior, RunResult};
use crate::plan::{Batch, Variant, batches};
use crate::project::Ignore;
use crate::rule::Rule;
use crate::runner::{Job, Progress, ProgressCallback, Runner};
use crate::{rules, schedule, verification};

/// The maximum number of attempts to verify a fix. On a busy machine, a run may lose a request by chance.
const VERIFICATION_ATTEMPTS: usize = 2;

/// The options of a test.
#[derive(Debug, Clone)]
pub struct Options {
    /// The selected checks. Each runs only on the workloads that it applies to.
    pub checks: Vec<Check>,
    /// The number of clusters to run in parallel.
    pub clusters: usize,
    /// An existing directory for the files of the runs.
    pub directory: PathBuf,
    /// Whether to keep the timeline of each run for an HTML report.
    pub keeps_timelines: bool,
    /// The context that the models were built with.
    pub context: Context,
    /// The findings to ignore.
    pub ignores: Vec<Ignore>,
}

/// The result of a test.
#[derive(Debug, Default)]
pub struct Outcome {
    /// The result of each target.
    pub targets: Vec<TargetOutcome>,
    /// Problems with the test clusters, not with the manifests, that make the result uncertain.
    pub warnings: Vec<String>,
    /// The timeline of each run for the HTML report: the number of the run, and its HTML section.
    pub timelines: Vec<(usize, String)>,
    /// How long the test took.
    pub duration: Duration,
}

/// The result of a test for one target.
#[derive(Debug)]
pub struct TargetOutcome {
    /// The model of the target.
    pub model: Model,
    /// The observed behavior of each workload, in model order.
    pub behaviors: Vec<Behavior>,
    /// The findings.
    pub findings: Vec<Finding>,
}

/// Tests the target of each model. The future is boxed so that its code is compiled in this crate, not in the crate
/// that awaits it.
#[must_use]
pub fn test(models: Vec<Model>, options: &Options, progress: ProgressCallback) -> LocalBoxFuture<'_, Outcome> {
    Box::pin(async move {
        let start = Instant::now();
        let mut runner = Runner {
            clusters: options.clusters,
            directory: &options.directory,
            programs: &options.context.programs,
            timelines: options.keeps_timelines.then(Vec::new),
            runs: 0,
        };
        let mut outcome = observe(models, options, &mut runner, progress).await;
        for target in &mut outcome.targets {
            target.findings = rules::find(&target.model, &target.behaviors);
            target.findings.iter_mut().for_each(|finding| Ignore::apply(&options.ignores, &target.model, finding));
        }
        let fixes = outcome.targets.iter().flat_map(|target| &target.findings).filter_map(Finding::fix).count();
        if fixes > 0 {
            progress(Progress::Verifying(fixes));
        }
        // A later attempt repeats everything that an earlier attempt left unverified, so only the last attempt's
        // warnings apply.
        let mut warnings = BTreeSet::new();
        for _ in 0..VERIFICATION_ATTEMPTS {
            warnings = verify(&mut outcome.targets, options, &mut runner).await;
        }
        outcome.warnings.extend(warnings.iter().map(|warning| format!("while verifying fixes: {warning}")));
        Outcome { timelines: runner.timelines.unwrap_or_default(), duration: start.elapsed(), ..outcome }
    })
}

/// Runs the checks on the unmodified manifests.
async fn observe(
    models: Vec<Model>,
    options: &Options,
    runner: &mut Runner<'_>,
    progress: ProgressCallback,
) -> Outcome {
    let mut jobs = Vec::new();
    for (target, model) in models.iter().enumerate() {
        for batch in batches(model) {
            jobs.push(Job {
                target,
                model,
                checks: batch.applicable(model, &options.checks),
                batch,
                variant: Variant::Usual,
            });
        }
    }
    let has_server =
        |job: &Job<'_>| job.batch.observed.iter().any(|index| job.model.workloads[*index].role == Role::Server);
    let repeated = jobs.iter().filter(|job| job.checks.contains(&Check::NodeDies) && has_server(job));
    let repeated: Vec<Job<'_>> = repeated
        .map(|job| Job { batch: job.batch.clone(), checks: vec![Check::NodeDies], variant: Variant::Retries, ..*job })
        .collect();
    let mut jobs = split(jobs, options.clusters);
    jobs.extend(repeated);
    let results = runner.run(&jobs, progress).await;
    let mut warnings: Vec<String> = results.iter().flat_map(|result| result.warnings.clone()).collect();
    let mut behaviors = merge(&jobs, results);
    drop(jobs);
    let mut targets = Vec::new();
    for (target, model) in models.into_iter().enumerate() {
        let behaviors: Vec<Behavior> =
            (0..model.workloads.len()).map(|index| behaviors.remove(&[target, index]).unwrap_or_default()).collect();
        for (workload, behavior) in
            model.workloads.iter().zip(&behaviors).filter(|(workload, _)| workload.program().is_none())
        {
            let stall = behavior.observations.get(&Check::Rollout).and_then(|observation| observation.stall.as_ref());
            let timeout = stall.filter(|obstacle| obstacle.blocker.is_none());
            warnings.extend(
                timeout.map(|obstacle| format!("the rollout of {} timed out: {}", workload.title, obstacle.state)),
            );
        }
        targets.push(TargetOutcome { model, behaviors, findings: Vec::new() });
    }
    let mut seen = BTreeSet::new();
    warnings.retain(|warning| seen.insert(warning.clone()));
    Outcome { targets, warnings, ..Outcome::default() }
}

/// Applies all fixes, and reruns the checks for each fix that is not verified yet. Returns the warnings of the runs.
async fn verify(targets: &mut [TargetOutcome], options: &Options, runner: &mut Runner<'_>) -> BTreeSet<String> {
    let is_pending = |finding: &Finding| finding.fix().is_some_and(|fix| !fix.verification.is_verified());
    let fixed: BTreeMap<usize, Model> = (targets.iter().enumerate())
        .filter(|(_, target)| target.findings.iter().any(is_pending))
        .map(|(index, target)| {
            let documents = verification::apply(&target.model.target, target.findings.iter().filter_map(Finding::fix));
            (index, Model::new(documents, &options.context))
        })
        // A fix that makes an object invalid stays unverified.
        .filter(|(index, model)| model.workloads.len() == targets[*index].model.workloads.len())
        .collect();
    let deciding_checks = |model: &Model, finding: &Finding| {
        let workload = finding.workload.map(|index| &model.workloads[index]);
        workload
            .map(|workload| verification::deciding_checks(finding, model, workload, &options.checks))
            .unwrap_or_default()
    };
    let mut jobs = Vec::new();
    for (target, model) in &fixed {
        for batch in batches(model) {
            let is_pending_in_batch = |finding: &&Finding| {
                is_pending(finding) && finding.workload.is_some_and(|index| batch.observed.contains(&index))
            };
            let pending: Vec<&Finding> = targets[*target].findings.iter().filter(is_pending_in_batch).collect();
            let mut checks = verification::guard_checks(&options.checks);
            checks.extend(pending.iter().flat_map(|finding| deciding_checks(model, finding)));
            let variant = if pending.iter().any(|finding| finding.rule == Rule::Spread) {
                Variant::TaintedNode
            } else {
                Variant::Usual
            };
            let batch = Batch::of(model, pending.iter().filter_map(|finding| finding.workload).collect());
            jobs.push(Job {
                target: *target,
                model,
                checks: batch.applicable(model, &Vec::from_iter(checks)),
                batch,
                variant,
            });
        }
    }
    let jobs = split(jobs, options.clusters);
    let results = runner.run(&jobs, |_| {}).await;
    let warnings = results.iter().flat_map(|result| result.warnings.clone()).collect();
    let behaviors = merge(&jobs, results);
    for (target, model) in &fixed {
        let TargetOutcome { findings, behaviors: before, .. } = &mut targets[*target];
        for finding in findings.iter_mut().filter(|finding| is_pending(finding)) {
            let checks = deciding_checks(model, finding);
            if let (Some(index), Remedy::Fix(fix)) = (finding.workload, &mut finding.remedy) {
                let after = behaviors.get(&[*target, index]).cloned().unwrap_or_default();
                fix.verification = verification::compare(fix.symptom, &checks, &before[index], &after);
            }
        }
    }
    warnings
}

/// Splits the checks of each job until there are enough jobs for all clusters. Jobs without checks are dropped.
fn split(mut jobs: Vec<Job<'_>>, clusters: usize) -> Vec<Job<'_>> {
    jobs.retain(|job| !job.checks.is_empty());
    let parts = clusters.div_ceil(jobs.len().max(1));
    let split = jobs.iter().flat_map(|job| {
        schedule::distribute(&job.checks, parts).into_iter().map(|checks| Job {
            batch: job.batch.clone(),
            checks,
            ..*job
        })
    });
    split.collect()
}

/// Merges the results of jobs into one behavior per workload. The key is the index of the target and the index of the
/// workload.
fn merge(jobs: &[Job<'_>], results: Vec<RunResult>) -> BTreeMap<[usize; 2], Behavior> {
    let mut behaviors: BTreeMap<[usize; 2], Behavior> = BTreeMap::new();
    for (job, result) in jobs.iter().zip(results) {
        for (workload, new) in result.behaviors {
            let behavior = behaviors.entry([job.target, workload]).or_default();
            if job.variant == Variant::Retries {
                behavior.with_retries.extend(new.observations);
            } else {
                behavior.observations.extend(new.observations);
                behavior.start_failure = behavior.start_failure.take().or(new.start_failure);
            }
        }
    }
    behaviors
}
