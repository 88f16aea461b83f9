//! Runs the checks again with the fixes applied. [`crate::verification`] chooses the runs and judges their results.

use std::collections::BTreeSet;

use squall_application::Event;
use squall_manifest_model::Model;

use super::TargetOutcome;
use super::applications::{Scope, Test};
use crate::application::old_version;
use crate::finding::Finding;
use crate::options::Options;
use crate::plan::Setup;
use crate::runner::{Progress, Purpose, Runner};
use crate::schedule::{self, Subject, merge};
use crate::verification::{self, Cleared, Experiment, Results, Stage};
use crate::{hazard, parallel, upgrade};

/// Verifies the fixes of all targets, and records the result in each fix. Returns the warnings of the runs.
pub async fn verify(targets: &mut [TargetOutcome], options: &Options, runner: &mut Runner<'_>) -> BTreeSet<String> {
    let fixes = targets.iter().flat_map(|target| &target.findings).filter_map(Finding::fix).count();
    if fixes > 0 {
        (runner.progress)(Progress::Verifying(fixes));
    }
    let mut cleared: Vec<Cleared> = targets.iter().map(|_| Cleared::default()).collect();
    let mut warnings = BTreeSet::new();
    let first = (!options.is_exhaustive).then_some(Stage::First);
    for stage in first.into_iter().chain([Stage::Alone, Stage::Together, Stage::Offered]) {
        warnings.extend(run_stage(stage, targets, &cleared, options, runner).await);
        for (target, cleared) in targets.iter_mut().zip(&mut cleared) {
            cleared.update(stage, &target.model, &mut target.findings);
        }
    }
    warnings
}

/// Withholds each fix whose safety depends on a guess about the app or the cluster. Such a fix becomes a *decision*: a
/// proposal that Squall leaves to the user.
pub fn withhold_hazardous_fixes(targets: &mut [TargetOutcome], options: &Options) {
    let nothing_cleared: Vec<Cleared> = targets.iter().map(|_| Cleared::default()).collect();
    let experiments = experiments(Stage::Alone, targets, &nothing_cleared);
    let models = parallel::map(&experiments, |(target, experiment)| {
        let TargetOutcome { model, findings, .. } = &targets[*target];
        Model::new(experiment.target(model, findings), &options.context)
    });
    for ((target, experiment), fixed) in experiments.into_iter().zip(models) {
        let TargetOutcome { model, findings, .. } = &mut targets[target];
        // Skip a fix that makes a workload invalid. Verification reports it later.
        if fixed.workloads.len() == model.workloads.len() {
            let judged = findings.iter_mut().enumerate().filter(|(index, _)| experiment.judged.contains(index));
            hazard::withhold_if_rejected(judged.map(|(_, finding)| finding), model, &fixed);
            for index in experiment.judged {
                hazard::withhold_if_hazardous(&mut findings[index], model, &fixed);
            }
        }
    }
}

/// Runs one stage of verification, and records the results in the fixes. Returns the warnings of the runs.
async fn run_stage(
    stage: Stage,
    targets: &mut [TargetOutcome],
    cleared: &[Cleared],
    options: &Options,
    runner: &mut Runner<'_>,
) -> Vec<String> {
    let experiments = experiments(stage, targets, cleared);
    let models = parallel::map(&experiments, |(target, experiment)| {
        let TargetOutcome { model, findings, .. } = &targets[*target];
        let mut fixed = Model::new(experiment.target(model, findings), &options.context);
        fixed.inherit_images(model);
        upgrade::attach_like(&mut fixed, model, &options.context);
        (fixed.workloads.len() == model.workloads.len()).then_some(fixed)
    });
    let subjects: Vec<Subject<'_>> = (experiments.iter().zip(&models))
        .map(|((index, experiment), fixed)| {
            let TargetOutcome { model, findings, backend, .. } = &targets[*index];
            Subject {
                model: fixed.as_ref().unwrap_or(model),
                original: model,
                workloads: fixed.as_ref().map(|_| experiment.workloads(model, findings)).unwrap_or_default(),
                limits: experiment.limits(stage, model, findings, &cleared[*index]),
                checks: &options.checks,
                setup: Setup { variant: experiment.variant(findings), backend: *backend },
                is_exhaustive: options.is_exhaustive,
            }
        })
        .collect();
    let jobs = schedule::jobs(&subjects);
    let results = runner.run(&jobs, Purpose::Verification).await;
    let mut warnings: Vec<String> = results.iter().flat_map(|result| result.warnings.clone()).collect();
    let behaviors = merge(&subjects, &jobs, results);
    drop((jobs, subjects));
    for (((index, experiment), fixed), after) in experiments.iter().zip(&models).zip(&behaviors) {
        let TargetOutcome { model, behaviors: before, application, findings, .. } = &mut targets[*index];
        let limits = &experiment.limits(stage, model, findings, &cleared[*index]);
        let results =
            Results { stage, checks: &options.checks, limits, original: model, before, fixed: fixed.as_ref(), after };
        experiment.judged.iter().for_each(|finding| results.judge(&mut findings[*finding]));
        if let Some(fixed) =
            fixed.as_ref().filter(|_| experiment.judged.iter().any(|it| findings[*it].failure.is_some()))
        {
            let test = Test { old: old_version(model), left_out: &application.left_out, options, runner };
            let after = test.try_out(fixed, Scope::Until(Event::Rollback)).await.unwrap_or_else(|error| {
                warnings.push(format!("{error:#}"));
                None
            });
            for finding in &experiment.judged {
                verification::judge_in_application(&mut findings[*finding], &application.failures, after.as_deref());
            }
        }
    }
    warnings
}

/// Returns the sets of fixes to try in a stage, each with the index of its target.
fn experiments(stage: Stage, targets: &[TargetOutcome], cleared: &[Cleared]) -> Vec<(usize, Experiment)> {
    let of_target = |(index, target): (usize, &TargetOutcome)| {
        let own = verification::experiments(stage, &target.model, &target.findings, &cleared[index]);
        own.into_iter().map(move |experiment| (index, experiment))
    };
    targets.iter().enumerate().flat_map(of_target).collect()
}
