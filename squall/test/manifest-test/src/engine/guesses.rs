//! Squall guesses facts about a workload, such as whether it has users, and a wrong guess can hide a failure. This
//! module assumes that these guesses are wrong, and runs the checks again.

use squall_manifest_model::Model;

use super::{TargetOutcome, find, subject};
use crate::check::Check;
use crate::finding::Finding;
use crate::options::Options;
use crate::plan::Setup;
use crate::runner::{Purpose, Runner};
use crate::schedule::{self, Subject, merge};

/// Records the errors that each workload would have if Squall's lenient guesses were wrong.
///
/// A guess is *lenient* if it exempts a workload from requests, checks or rules. The recorded errors are reported only
/// as a note. Problems of the test cluster are ignored here, so that these runs cannot affect the verdict.
pub async fn test_opposites(targets: &mut [TargetOutcome], options: &Options, runner: &mut Runner<'_>) {
    let mut opposites = Vec::new();
    for (index, TargetOutcome { model, unaltered, .. }) in
        targets.iter().enumerate().filter(|(_, one)| one.model.programs.is_empty())
    {
        let Some((strict, mut workloads)) = model.without_lenient_guesses(&options.context) else { continue };
        workloads.retain(|index| !unaltered.contains(&(*index, Check::Rollout)));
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
            limits: workloads.iter().flat_map(|index| checks.iter().map(|check| ((*index, *check), 1))).collect(),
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
