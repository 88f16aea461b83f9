//! Drives a test: runs the checks on every target (a chart, an overlay or a group of manifests), derives the findings,
//! and verifies the fixes. With real images, `measuring` comes before that, and `confirmation` follows each step.

mod confirmation;
mod measuring;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use futures_util::future::LocalBoxFuture;
use squall_lab::runner::Backend;
use squall_manifest_files::base::Base;
use squall_manifest_files::files::FileUses;
use squall_manifest_model::{Model, Role, Shutdown};

use crate::agreement::{Agreement, RealRun};
use crate::check::Check;
use crate::finding::Finding;
use crate::observation::{Behavior, RunResult};
use crate::options::Options;
use crate::plan::{Batch, Setup, Variant};
use crate::project::Ignore;
use crate::runner::{Progress, ProgressCallback, Purpose, Runner};
use crate::schedule::{self, Job, Subject};
use crate::upgrade::{self, Transition};
use crate::verification::{self, Results, Stage};
use crate::{existing, hazard, rules};

/// The result of a test.
#[derive(Debug, Default)]
pub struct Outcome {
    /// The result of each target.
    pub targets: Vec<TargetOutcome>,
    /// Problems with the test clusters, not with the manifests, that make the result uncertain.
    pub warnings: Vec<String>,
    /// What the user asked for and did not get, although the result is certain.
    pub untested: Vec<String>,
    /// What became of each file before the checks ran.
    pub files: FileUses,
    /// The timeline of each run for the HTML report: the number of the run, and its HTML section.
    pub timelines: Vec<(usize, String)>,
    /// The first seed of each simulated check.
    pub seed: u64,
    /// The selected checks.
    pub checks: Vec<Check>,
    /// How long the test took.
    pub duration: Duration,
    /// What the manifests were compared with, if the test is about a change.
    pub base: Option<Base>,
}

/// The result of a test for one target.
#[derive(Debug, Default)]
pub struct TargetOutcome {
    /// The model of the target.
    pub model: Model,
    /// The backend that ran its checks.
    pub backend: Backend,
    /// The observed behavior of each workload, in model order.
    pub behaviors: Vec<Behavior>,
    /// The findings.
    pub findings: Vec<Finding>,
    /// The checks that were repeated with real containers.
    pub real_runs: Vec<RealRun>,
    /// The checks of real workloads that were not repeated, each with the reason.
    pub unconfirmed: Vec<String>,
}

/// Tests the target of each model. The future is boxed so that its code is compiled in this crate, not in the crate
/// that awaits it.
#[must_use]
pub fn test(mut models: Vec<Model>, options: &Options, progress: ProgressCallback) -> LocalBoxFuture<'_, Outcome> {
    Box::pin(async move {
        let start = Instant::now();
        let mut runner = Runner::new(options, progress);
        let mut unmeasured = Vec::new();
        for model in &mut models {
            unmeasured.extend(measuring::measure(model, options, &mut runner).await);
        }
        let mut outcome = observe(models, options, &mut runner).await;
        outcome.warnings.splice(0..0, unmeasured);
        let behaviors = outcome.targets.iter().flat_map(|target| &target.behaviors);
        let observations = behaviors.flat_map(|behavior| behavior.observations.values());
        runner.keep_only(&observations.map(|observation| observation.evidence.run).collect());
        test_opposite_guesses(&mut outcome.targets, options, &mut runner).await;
        for target in &mut outcome.targets {
            target.findings = find(&target.model, &target.behaviors, options);
            outcome.warnings.extend(confirmation::confirm_checks(target, options, &mut runner).await);
            withhold_hazardous_fixes(target, options);
            let warnings = mark_existing(target, options, &mut runner).await;
            outcome.warnings.extend(warnings.iter().map(|warning| format!("while testing the old version: {warning}")));
        }
        let fixes = outcome.targets.iter().flat_map(|target| &target.findings).filter_map(Finding::fix).count();
        if fixes > 0 {
            progress(Progress::Verifying(fixes));
        }
        let mut warnings = BTreeSet::new();
        for stage in [Stage::Alone, Stage::Together, Stage::Offered] {
            warnings.extend(verify(stage, &mut outcome.targets, options, &mut runner).await);
        }
        outcome.warnings.extend(warnings.iter().map(|warning| format!("while verifying fixes: {warning}")));
        for target in &mut outcome.targets {
            confirmation::confirm_fixes(target, options, &mut runner).await;
            for run in target.real_runs.iter().filter(|run| run.agreement != Agreement::Confirmed) {
                target.behaviors[run.workload].observations.insert(run.check, run.real.clone());
            }
        }
        Outcome {
            timelines: runner.timelines,
            seed: options.seed,
            checks: options.checks.clone(),
            duration: start.elapsed(),
            base: options.base.clone(),
            ..outcome
        }
    })
}

/// Returns the backend that runs the checks of a model.
fn backend(model: &Model, options: &Options) -> Backend {
    let mut versions = [model].into_iter().chain(model.upgrade.as_ref().map(|upgrade| &*upgrade.other));
    if versions.all(|model| model.programs.is_empty()) { options.backend } else { Backend::Processes }
}

fn subject<'a>(model: &'a Model, workloads: BTreeSet<usize>, checks: &'a [Check], options: &Options) -> Subject<'a> {
    let setup = Setup { variant: Variant::Usual, backend: backend(model, options) };
    Subject { model, original: model, workloads, screened: BTreeSet::new(), checks, setup }
}

/// Runs the checks of subjects without fixes. Returns the behavior of each workload of each subject, and the warnings.
async fn run_subjects(
    subjects: &[Subject<'_>],
    purpose: Purpose,
    runner: &mut Runner<'_>,
) -> (Vec<Vec<Behavior>>, Vec<String>) {
    let mut jobs = schedule::jobs(subjects);
    let repeated: Vec<Job<'_>> =
        jobs.iter().filter_map(with_retries).chain(jobs.iter().flat_map(with_other_shutdowns)).collect();
    jobs.extend(repeated);
    let results = runner.run(&jobs, purpose).await;
    // The runs with other shutdown behaviors only qualify findings, so their problems leave the verdict certain.
    let decisive = jobs.iter().zip(&results).filter(|(job, _)| !matches!(job.setup.variant, Variant::Shutdown(_)));
    let warnings = decisive.flat_map(|(_, result)| result.warnings.clone()).collect();
    (merge(subjects, &jobs, results), warnings)
}

/// Derives the findings of a target from its behavior.
fn find(model: &Model, behaviors: &[Behavior], options: &Options) -> Vec<Finding> {
    let mut findings = rules::find(model, behaviors);
    if let Some(transition) = Transition::of(model) {
        findings.splice(0..0, rules::find_in_upgrade(&transition, behaviors, &options.checks, &findings));
    }
    findings.iter_mut().for_each(|finding| Ignore::apply(&options.ignores, model, finding));
    findings
}

/// Runs the checks that have findings on the old version too, and marks the findings that it shares. Returns the
/// warnings of those runs.
async fn mark_existing(target: &mut TargetOutcome, options: &Options, runner: &mut Runner<'_>) -> Vec<String> {
    let Some(transition) = Transition::of(&target.model).filter(|transition| !transition.is_version_bump) else {
        return Vec::new();
    };
    let (workloads, checks) = existing::needed_runs(&transition, &target.findings);
    let checks = Vec::from_iter(checks);
    let old = subject(transition.old.model, workloads, &checks, options);
    let (before, warnings) = run_subjects(&[old], Purpose::Verification, runner).await;
    existing::mark(&transition, &before[0], &target.behaviors, &mut target.findings);
    warnings
}

/// Runs the checks on the unmodified manifests.
async fn observe(models: Vec<Model>, options: &Options, runner: &mut Runner<'_>) -> Outcome {
    let whole = |model| subject(model, (0..model.workloads.len()).collect(), &options.checks, options);
    let subjects: Vec<Subject<'_>> = models.iter().map(whole).collect();
    let (behaviors, mut warnings) = run_subjects(&subjects, Purpose::Report, runner).await;
    drop(subjects);
    let mut targets = Vec::new();
    for (model, behaviors) in models.into_iter().zip(behaviors) {
        for (workload, behavior) in model.workloads.iter().zip(&behaviors).filter(|(workload, _)| !workload.is_real()) {
            for check in [Check::Rollout, Check::Upgrade, Check::Rollback] {
                let stall = behavior.observations.get(&check).and_then(|observation| observation.stall.as_ref());
                let timeout = stall.filter(|obstacle| obstacle.blocker.is_none());
                warnings.extend(
                    timeout.map(|obstacle| format!("the {check} of {} timed out: {}", workload.title, obstacle.state)),
                );
            }
        }
        targets.push(TargetOutcome { backend: backend(&model, options), model, behaviors, ..TargetOutcome::default() });
    }
    let mut seen = BTreeSet::new();
    warnings.retain(|warning| seen.insert(warning.clone()));
    Outcome { targets, warnings, ..Outcome::default() }
}

/// Tests the workloads that a guess may spare a failure again with the opposite values, and records their errors. Only a
/// note depends on these runs, so their problems leave the verdict certain.
async fn test_opposite_guesses(targets: &mut [TargetOutcome], options: &Options, runner: &mut Runner<'_>) {
    let mut opposites = Vec::new();
    for (index, TargetOutcome { model, .. }) in
        targets.iter().enumerate().filter(|(_, one)| one.model.programs.is_empty())
    {
        let Some((strict, workloads)) = model.without_lenient_guesses(&options.context) else { continue };
        let is_needed = |check: &Check| {
            let applies = |model: &Model, index: usize| check.applies(model, &model.workloads[index]);
            matches!(check, Check::Rollout | Check::Drain)
                || workloads.iter().any(|index| applies(&strict, *index) && !applies(model, *index))
        };
        let checks: Vec<Check> = options.checks.iter().copied().filter(is_needed).collect();
        opposites.push((index, strict, workloads, checks));
    }
    let subjects: Vec<Subject<'_>> = (opposites.iter())
        .map(|(_, strict, workloads, checks)| Subject {
            screened: workloads.clone(),
            setup: Setup::default(),
            ..subject(strict, workloads.clone(), checks, options)
        })
        .collect();
    let jobs = schedule::jobs(&subjects);
    let behaviors = merge(&subjects, &jobs, runner.run(&jobs, Purpose::Verification).await);
    for ((target, strict, workloads, _), behaviors) in opposites.iter().zip(behaviors) {
        for error in find(strict, &behaviors, options).into_iter().filter(Finding::fails) {
            if let Some(index) = error.workload.filter(|index| workloads.contains(index)) {
                targets[*target].behaviors[index].errors_without_guesses.insert(error.rule.id, error.message);
            }
        }
    }
}

/// Returns a job that repeats the death of a node with clients that retry, which shows how much an ingress can hide.
fn with_retries<'a>(job: &Job<'a>) -> Option<Job<'a>> {
    let has_server = job.batch.observed.iter().any(|index| job.model.workloads[*index].role == Role::Server);
    let setup = Setup { variant: Variant::Retries, ..job.setup };
    (job.check == Check::NodeDies && job.trial == 0 && has_server).then(|| Job {
        batch: job.batch.clone(),
        setup,
        ..*job
    })
}

/// Returns jobs that repeat a simulated rollout with each other way in which an unknown server may shut down.
fn with_other_shutdowns<'a>(job: &Job<'a>) -> Vec<Job<'a>> {
    let is_unknown = |index: &usize| {
        let workload = &job.model.workloads[*index];
        let is_server = workload.role == Role::Server && !workload.is_back_end;
        is_server && workload.entry.is_some() && workload.hang().is_none() && workload.has_unknown_shutdown()
    };
    let unknown: BTreeSet<usize> = job.batch.observed.iter().copied().filter(is_unknown).collect();
    if job.check != Check::Rollout || job.setup.backend != Backend::Simulation || unknown.is_empty() {
        return Vec::new();
    }
    let batch = Batch::of(job.model, unknown);
    let repeat = |shutdown| Job {
        batch: batch.clone(),
        setup: Setup { variant: Variant::Shutdown(shutdown), ..job.setup },
        ..*job
    };
    Shutdown::ALTERNATIVES.map(repeat).into()
}

/// Turns each fix that would do harm if a guess were wrong into a decision.
fn withhold_hazardous_fixes(TargetOutcome { model, findings, .. }: &mut TargetOutcome, options: &Options) {
    for experiment in verification::experiments(Stage::Alone, model, findings) {
        let fixed = Model::new(experiment.target(model, findings), &options.context);
        // Verification reports a fix that makes a workload invalid.
        if fixed.workloads.len() == model.workloads.len() {
            for index in experiment.judged {
                hazard::withhold_if_hazardous(&mut findings[index], model, &fixed);
            }
        }
    }
}

/// Runs one stage of verification, and records the results in the fixes. Returns the warnings of the runs.
async fn verify(
    stage: Stage,
    targets: &mut [TargetOutcome],
    options: &Options,
    runner: &mut Runner<'_>,
) -> Vec<String> {
    let mut experiments = Vec::new();
    for (index, TargetOutcome { model, findings, .. }) in targets.iter().enumerate() {
        for experiment in verification::experiments(stage, model, findings) {
            let mut fixed = Model::new(experiment.target(model, findings), &options.context);
            fixed.inherit_images(model);
            upgrade::attach_like(&mut fixed, model, &options.context);
            let is_valid = fixed.workloads.len() == model.workloads.len();
            experiments.push((index, experiment, is_valid.then_some(fixed)));
        }
    }
    let subjects: Vec<Subject<'_>> = (experiments.iter())
        .map(|(index, experiment, fixed)| {
            let TargetOutcome { model, findings, backend, .. } = &targets[*index];
            Subject {
                model: fixed.as_ref().unwrap_or(model),
                original: model,
                workloads: fixed.as_ref().map(|_| experiment.workloads(model, findings)).unwrap_or_default(),
                screened: experiment.screened(model, findings),
                checks: &options.checks,
                setup: Setup { variant: experiment.variant(findings), backend: *backend },
            }
        })
        .collect();
    let jobs = schedule::jobs(&subjects);
    let results = runner.run(&jobs, Purpose::Verification).await;
    let warnings = results.iter().flat_map(|result| result.warnings.clone()).collect();
    let behaviors = merge(&subjects, &jobs, results);
    drop((jobs, subjects));
    for ((index, experiment, fixed), after) in experiments.iter().zip(&behaviors) {
        let TargetOutcome { model, behaviors: before, findings, .. } = &mut targets[*index];
        let screened = &experiment.screened(model, findings);
        let results =
            Results { stage, checks: &options.checks, screened, original: model, before, fixed: fixed.as_ref(), after };
        experiment.judged.iter().for_each(|finding| results.judge(&mut findings[*finding]));
    }
    warnings
}

/// Merges the results of jobs. Returns the behavior of each workload of each subject.
fn merge(subjects: &[Subject<'_>], jobs: &[Job<'_>], results: Vec<RunResult>) -> Vec<Vec<Behavior>> {
    let mut behaviors: Vec<Vec<Behavior>> =
        subjects.iter().map(|subject| vec![Behavior::default(); subject.model.workloads.len()]).collect();
    for (job, result) in jobs.iter().zip(results) {
        for (workload, new) in result.behaviors {
            let behavior = &mut behaviors[job.subject][workload];
            match job.setup.variant {
                Variant::Retries => behavior.with_retries.extend(new.observations),
                Variant::Shutdown(shutdown) => {
                    behavior
                        .by_shutdown
                        .extend(new.observations.into_values().map(|observation| (shutdown, observation)));
                }
                Variant::Usual | Variant::TaintedNode => {
                    new.observations.into_iter().for_each(|(check, observation)| behavior.add(check, observation));
                    behavior.start_failure = behavior.start_failure.take().or(new.start_failure);
                }
            }
        }
    }
    behaviors
}
