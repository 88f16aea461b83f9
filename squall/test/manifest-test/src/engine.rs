//! Drives a test: runs the checks on every target (a chart, an overlay or a group of manifests), derives the findings,
//! and verifies the fixes. With real images, `measuring` first records how the containers start and stop, and
//! `confirmation` later repeats some checks and tries some fixes with real containers.

mod applications;
mod assumptions;
mod causes;
mod confirmation;
mod excuses;
mod fixes;
mod guesses;
mod hidden_errors;
mod measuring;
mod other_services;
mod outcome;
mod precedents;
pub mod single_pods;
mod split;
mod unaltered;

use std::collections::BTreeSet;
use std::time::Instant;

use futures_util::future::{LocalBoxFuture, join_all};
use squall_lab::runner::Backend;
use squall_manifest_model::{Model, Role, Shutdown};
use squall_why::masking::Origin;

pub use self::outcome::{Outcome, TargetOutcome};
pub use self::split::select_shard;
use crate::acceptance::accept;
use crate::agreement::Agreement;
use crate::application::{ApplicationResult, old_version};
use crate::check::Check;
use crate::finding::Finding;
use crate::history::History;
use crate::observation::Behavior;
use crate::options::{Options, Selection};
use crate::plan::{Batch, Setup, Variant};
use crate::rule::Proof;
use crate::runner::{Progress, ProgressCallback, Purpose, Runner};
use crate::schedule::{self, Job, SeedLimits, Subject, merge};
use crate::upgrade::Transition;
use crate::{existing, rules, victims};

/// Tests the target of each model. The future is boxed so that its code is compiled in this crate, not in the crate
/// that awaits it.
#[must_use]
pub fn test<'a>(
    models: Vec<Model>,
    options: &'a Options,
    mut history: Option<&'a mut History>,
    progress: ProgressCallback,
) -> LocalBoxFuture<'a, Outcome> {
    Box::pin(async move {
        let start = Instant::now();
        if options.announces_errors {
            for Finding { rule, location, message, .. } in models.iter().flat_map(|one| certain_errors(one, options)) {
                let message = &options.secrets.redacted(&message, Origin::Squall);
                progress(Progress::Found { rule, location: &location, message });
            }
        }
        let mut runner = Runner::new(options, progress);
        let mut outcome = Outcome::default();
        let sizes: Vec<usize> = models.iter().map(split::size).collect();
        let mut models = models.into_iter();
        for count in split::waves(&sizes) {
            let wave =
                test_wave(models.by_ref().take(count).collect(), options, history.as_deref_mut(), &mut runner).await;
            outcome.targets.extend(wave.targets);
            outcome.warnings.extend(wave.warnings);
            let (done, remaining) = sizes.split_at(outcome.targets.len());
            if !remaining.is_empty() {
                let workloads = |sizes: &[usize]| u32::try_from(sizes.iter().sum::<usize>()).unwrap_or(u32::MAX);
                let left = (start.elapsed() / workloads(done).max(1)).saturating_mul(workloads(remaining));
                progress(Progress::Advanced { done: done.len(), total: sizes.len(), left });
            }
        }
        let mut seen = BTreeSet::new();
        outcome.warnings.retain(|warning| seen.insert(warning.clone()));
        Outcome {
            runs: runner.finish().await,
            untested: history.map(|history| history.problems.clone()).unwrap_or_default(),
            seed: options.seed,
            checks: options.checks.clone(),
            duration: start.elapsed(),
            base: options.base.clone(),
            ..outcome
        }
    })
}

/// Tests one wave (a group of targets) from start to finish. The simulated checks of all its targets run in parallel.
async fn test_wave(
    models: Vec<Model>,
    options: &Options,
    mut history: Option<&mut History>,
    runner: &mut Runner<'_>,
) -> Outcome {
    let mut outcome = Box::pin(examine(models, options, runner)).await;
    for target in &mut outcome.targets {
        // The checks that were left out may explain an error, or show that it is old. A fix is verified against them too.
        if !target.unaltered.is_empty() && target.findings.iter().any(Finding::fails) {
            let options = Options { selection: Selection::All, ..options.clone() };
            let mut again = Box::pin(examine(vec![std::mem::take(&mut target.model)], &options, runner)).await;
            outcome.warnings.append(&mut again.warnings);
            *target = again.targets.remove(0);
        }
        if let Some(former) = &options.former {
            match excuses::excused(target, former, options, runner).await {
                Ok(errors) => target.excused = errors,
                Err(error) => target.unconfirmed.push(format!("the change with the old project file ({error:#})")),
            }
        }
        if let Some(history) = history.as_deref_mut()
            && let Err(error) = Box::pin(precedents::reconsider(target, history, options, runner)).await
        {
            history.problems.push(format!("the earlier versions of {} ({error:#})", target.model.target.name));
        }
    }
    fixes::withhold_hazardous_fixes(&mut outcome.targets, options);
    let warnings = fixes::verify(&mut outcome.targets, options, runner).await;
    outcome.warnings.extend(warnings.iter().map(|warning| format!("while verifying fixes: {warning}")));
    for target in &mut outcome.targets {
        confirmation::confirm_fixes(target, options, runner).await;
        for run in target.real_runs.iter().filter(|run| run.agreement != Agreement::Confirmed) {
            target.behaviors[run.workload].observations.insert(run.check, run.real.clone());
        }
    }
    outcome
}

/// Runs the checks, and derives the findings.
async fn examine(mut models: Vec<Model>, options: &Options, runner: &mut Runner<'_>) -> Outcome {
    let first_run = runner.next_number();
    let mut unmeasured = Vec::new();
    for model in &mut models {
        unmeasured.extend(measuring::measure(model, options, runner).await);
    }
    let mut outcome = observe(models, options, runner).await;
    outcome.warnings.splice(0..0, unmeasured);
    let behaviors = outcome.targets.iter().flat_map(|target| &target.behaviors);
    let observations = behaviors.flat_map(|behavior| behavior.observations.values());
    runner.keep_only(first_run, &observations.map(|observation| observation.evidence.run).collect());
    guesses::test_opposites(&mut outcome.targets, options, runner).await;
    for target in &mut outcome.targets {
        target.findings = find(&target.model, &target.behaviors, options);
        outcome.warnings.extend(confirmation::confirm_checks(target, options, runner).await);
    }
    for target in &mut outcome.targets {
        let warnings = mark_existing(target, options, runner).await;
        outcome.warnings.extend(warnings.iter().map(|warning| format!("while testing the old version: {warning}")));
        hidden_errors::mark(target, options);
        other_services::test(target, options, runner).await;
    }
    let first_run = runner.next_number();
    let results = join_all(outcome.targets.iter_mut().map(|target| test_application(target, options, runner))).await;
    outcome.warnings.extend(results.into_iter().filter_map(Result::err).map(|error| format!("{error:#}")));
    let failed = outcome.targets.iter().map(|target| &target.application).filter(|it| !it.failures.is_empty());
    runner.keep_only(first_run, &failed.filter_map(|it| it.run).collect());
    for TargetOutcome { model, behaviors, findings, .. } in &mut outcome.targets {
        options.base.iter().for_each(|base| existing::mark_uncovered(model, base, findings));
        assumptions::apply(model, behaviors, options, findings);
    }
    outcome
}

/// Examines a version that the report does not show.
async fn examine_aside(model: Model, options: &Options, runner: &mut Runner<'_>) -> anyhow::Result<TargetOutcome> {
    let first_run = runner.next_number();
    let mut outcome = Box::pin(examine(vec![model], options, runner)).await;
    runner.keep_only(first_run, &BTreeSet::new());
    anyhow::ensure!(outcome.warnings.is_empty(), "{}", outcome.warnings.join("; "));
    Ok(outcome.targets.remove(0))
}

/// Adds the findings about all workloads together, and the edits that cause each error.
async fn test_application(target: &mut TargetOutcome, options: &Options, runner: &Runner<'_>) -> anyhow::Result<()> {
    let TargetOutcome { model, behaviors, application, findings, .. } = target;
    causes::trace_errors(model, options, findings).await;
    let left_out = rules::broken_objects(model, findings);
    let test = applications::Test { old: old_version(model), left_out: &left_out, options, runner };
    let mut result = test.run(model).await?;
    causes::trace_failures(model, &test, &mut result.failures).await?;
    rules::add_failures(model, &result.failures, findings);
    accept(&options.ignores, model, behaviors, findings);
    *application = ApplicationResult { left_out, ..result };
    Ok(())
}

/// Returns the errors that the manifests alone show. When a change is tested, the result is empty: only running the
/// checks can tell which errors are new.
fn certain_errors(model: &Model, options: &Options) -> Vec<Finding> {
    if Transition::of(model).is_some_and(|transition| !transition.is_version_bump) {
        return Vec::new();
    }
    let behaviors = vec![Behavior::default(); model.workloads.len()];
    let mut findings = rules::find(model, &behaviors);
    accept(&options.ignores, model, &behaviors, &mut findings);
    assumptions::apply(model, &behaviors, options, &mut findings);
    findings.retain(|finding| finding.rule.proof == Proof::Manifests && finding.fails());
    findings
}

/// Returns the backend that runs the checks of a model.
fn backend(model: &Model, options: &Options) -> Backend {
    let mut versions = [model].into_iter().chain(model.upgrade.as_ref().map(|upgrade| &*upgrade.other));
    if versions.all(|model| model.programs.is_empty()) { options.backend } else { Backend::Processes }
}

fn subject<'a>(model: &'a Model, workloads: BTreeSet<usize>, checks: &'a [Check], options: &Options) -> Subject<'a> {
    let setup = Setup { variant: Variant::Usual, backend: backend(model, options) };
    Subject {
        model,
        original: model,
        workloads,
        limits: SeedLimits::new(),
        checks,
        setup,
        is_exhaustive: options.is_exhaustive,
    }
}

/// Runs the checks without any fixes. A [`Subject`] is a set of workloads in one version of the manifests. Returns the
/// behavior of each subject's workloads, and the warnings.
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
    // Some runs try other reactions to SIGTERM, only to add detail to findings. Drop their warnings, which must not
    // affect the verdict.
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
    // The target that defines a called Service answers for it.
    let versions = [model].into_iter().chain(model.old_version());
    let callees = BTreeSet::from_iter(
        versions.flat_map(|it| &it.target.documents).filter(|it| it.is_callee()).map(|it| (it.title(), &it.file)),
    );
    findings.retain(|finding| !callees.contains(&(finding.object.clone(), &finding.location.file)));
    victims::review(model, behaviors, options, &mut findings);
    accept(&options.ignores, model, behaviors, &mut findings);
    findings
}

/// Marks the findings that the old version has too. To find them, repeats the relevant checks on the old version.
/// Returns the warnings of those runs.
async fn mark_existing(target: &mut TargetOutcome, options: &Options, runner: &mut Runner<'_>) -> Vec<String> {
    let Some(transition) = Transition::of(&target.model).filter(|transition| !transition.is_version_bump) else {
        return Vec::new();
    };
    let (workloads, checks) = existing::needed_runs(&transition, &target.behaviors, &target.findings);
    let checks = Vec::from_iter(checks);
    let old = subject(transition.old.model, workloads, &checks, options);
    let (before, warnings) = run_subjects(&[old], Purpose::Verification, runner).await;
    let (old, before) = (transition.old.model, &before[0]);
    let mut known = rules::find(old, before);
    victims::review(old, before, options, &mut known);
    target.fixed = existing::Observed { transition: &transition, before, after: &target.behaviors }
        .compare(known, &mut target.findings);
    let failed = transition.predecessors.iter().filter(|(_, old)| before[**old].start_failure.is_some());
    target.never_started = failed.map(|(new, _)| *new).collect();
    warnings
}

/// Runs the checks on the unmodified manifests.
async fn observe(models: Vec<Model>, options: &Options, runner: &mut Runner<'_>) -> Outcome {
    let unaltered = Vec::from_iter(models.iter().map(|model| unaltered::checks(model, options)));
    let subjects = Vec::from_iter(models.iter().zip(&unaltered).map(|(model, left_out)| Subject {
        limits: left_out.iter().map(|check| (*check, 0)).collect(),
        ..subject(model, (0..model.workloads.len()).collect(), &options.checks, options)
    }));
    let (behaviors, mut warnings) = run_subjects(&subjects, Purpose::Report, runner).await;
    drop(subjects);
    let mut targets = Vec::new();
    for ((model, behaviors), unaltered) in models.into_iter().zip(behaviors).zip(unaltered) {
        for (workload, behavior) in model.workloads.iter().zip(&behaviors).filter(|(workload, _)| !workload.is_real()) {
            for check in [Check::Rollout, Check::Upgrade, Check::Rollback] {
                let stall = behavior.observations.get(&check).and_then(|observation| observation.stall.as_ref());
                let timeout = stall.filter(|obstacle| obstacle.blocker.is_none());
                warnings.extend(
                    timeout.map(|obstacle| format!("the {check} of {} timed out: {}", workload.title, obstacle.state)),
                );
            }
        }
        targets.push(TargetOutcome {
            backend: backend(&model, options),
            model,
            behaviors,
            unaltered,
            ..TargetOutcome::default()
        });
    }
    Outcome { targets, warnings, ..Outcome::default() }
}

/// Plans a second run of the `node-dies` check, with retries of refused connections. This shows how many failures an
/// ingress controller can hide.
fn with_retries<'a>(job: &Job<'a>) -> Option<Job<'a>> {
    let has_server = job.batch.observed.iter().any(|index| job.model.workloads[*index].role == Role::Server);
    let setup = Setup { variant: Variant::Retries, ..job.setup };
    (job.check == Check::NodeDies && job.trial == 0 && has_server).then(|| Job {
        batch: job.batch.clone(),
        setup,
        ..*job
    })
}

/// Plans further runs of a simulated rollout, with other reactions to SIGTERM, such as exiting at once. These runs
/// cover only the servers whose real reaction is unknown.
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

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;

    #[test]
    fn certain_errors_are_errors_of_the_finished_test() {
        let list = |directory: &Path| fs::read_dir(directory).into_iter().flatten().map(|entry| entry.unwrap().path());
        let rules = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/rules");
        let mut announced = 0;
        for case in list(&rules).flat_map(|rule| list(&rule.join("cases"))) {
            let Some(text) =
                case.extension().filter(|name| *name == "yaml").map(|_| fs::read_to_string(&case).unwrap())
            else {
                continue;
            };
            // Use only the cases whose sole flag is `--only`, because other flags change the model.
            let is_plain = |line: &str| line.strip_prefix("# flags: --only ").is_some_and(|rest| !rest.contains(' '));
            if !text.lines().any(is_plain) {
                continue;
            }
            let snapshot = fs::read_to_string(case.with_extension("expected")).unwrap();
            let model = Model::new(crate::fixtures::target(&text), &squall_manifest_model::Context::default());
            for error in certain_errors(&model, &Options::default()) {
                assert!(snapshot.contains(&format!("ERROR {}: ", error.rule.id())), "{case:?}: {}", error.message);
                announced += 1;
            }
        }
        assert!(announced >= 10, "{announced}");
    }
}
