//! Repeats the `rollout` and `upgrade` checks with real containers. Also tries the fixes for a failed rollout with real
//! containers. [`crate::agreement`] judges the results.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use squall_lab::runner::Backend;
use squall_manifest_model::{Model, Workload};
use squall_referee::evidence::CauseKind;

use super::{TargetOutcome, find};
use crate::agreement::{Agreement, RealRun, explaining_overload, failed_requests};
use crate::check::Check;
use crate::finding::{Comparison, Finding, Remedy, Severity, Status, Symptom};
use crate::observation::{Behavior, Observation, StartFailure};
use crate::options::Options;
use crate::plan::{Batch, Setup, tested_replicas};
use crate::real_images::blame;
use crate::runner::{Progress, Purpose, Runner, with_heartbeat};
use crate::schedule::Job;
use crate::{rules, verification};

/// A rollout is not repeated with real containers if its configured delays add up to more than this.
const MAX_WAITING: Duration = Duration::from_secs(5 * 60);

/// What happened to each workload in a run with real containers. An error says why the workload has no result.
type Observations = BTreeMap<usize, Result<Observation, String>>;

/// Repeats checks with real containers, for the workloads whose images have already run successfully. Corrects the
/// findings where the simulation was wrong. Returns the warnings.
pub async fn confirm_checks(target: &mut TargetOutcome, options: &Options, runner: &mut Runner<'_>) -> Vec<String> {
    let mut warnings = Vec::new();
    for check in [Check::Rollout, Check::Upgrade] {
        let workloads = choose_workloads(target, check);
        if workloads.is_empty() {
            continue;
        }
        let real = target.model.with_real_containers();
        (runner.progress)(Progress::Confirming(check));
        for (index, first) in run(&real, check, workloads, Purpose::Report, runner).await {
            let compare = |observation| compare(target, &real, index, check, observation, options);
            let mut result = first.map(compare);
            if !result.as_ref().is_ok_and(|run| run.agreement == Agreement::Confirmed) {
                (runner.progress)(Progress::Confirming(check));
                let second = run_alone(&real, check, index, Purpose::Report, runner).await.map(compare);
                result = second.and_then(|second| repeated(result, second));
            }
            match result {
                Ok(mut run) => {
                    mark_existing(&mut run, &real, runner).await;
                    run.correct(&mut target.findings);
                    target.real_runs.push(run);
                }
                Err(reason) => warnings.push(format!(
                    "real containers could not confirm the {check} of {}: {reason}",
                    real.workloads[index].title
                )),
            }
        }
    }
    warnings
}

/// Returns the workloads for which `check` is repeated with real containers. A workload is a candidate if it gets
/// requests and its images have run successfully. For each skipped candidate, records the reason in `unconfirmed`.
fn choose_workloads(target: &mut TargetOutcome, check: Check) -> BTreeSet<usize> {
    let model = &target.model;
    let is_measured = |workload: &Workload| matches!(workload.measurement, Some(Ok(_))) && !workload.runs_images;
    let has_requests = |index: usize| target.behaviors[index].trials(check).iter().any(|one| one.requests > 0);
    let candidates: Vec<(usize, &Workload)> =
        model.workloads.iter().enumerate().filter(|(index, one)| is_measured(one) && has_requests(*index)).collect();
    let has_app = candidates.iter().any(|(_, workload)| !workload.is_back_end);
    let mut chosen = BTreeSet::new();
    for (index, workload) in candidates {
        let has_error =
            target.findings.iter().any(|one| one.workload == Some(index) && one.fails() && one.checks.contains(&check));
        let reason = if workload.is_back_end && has_app && !has_error {
            "it runs only as a back end"
        } else if workload.chain.simulated_mesh().is_some() {
            "its pods would lack the proxy of their service mesh"
        } else if blame::failed_hook(model).is_some() {
            "a hook fails"
        } else if workload.hang().is_some()
            || target.findings.iter().any(|one| one.workload == Some(index) && one.is_fatal)
        {
            "it cannot finish"
        } else if waiting_time(workload) > MAX_WAITING {
            "its delays add up to more than five minutes"
        } else if check == Check::Upgrade
            && !predecessor(model, index).is_some_and(|(old, at)| is_measured(&old.workloads[at]))
        {
            "the image of the other version did not run"
        } else {
            chosen.insert(index);
            continue;
        };
        target.unconfirmed.push(format!("the {check} of {} with real containers ({reason})", workload.title));
    }
    chosen
}

fn waiting_time(workload: &Workload) -> Duration {
    let seconds = |count: i64| Duration::from_secs(count.unsigned_abs());
    let probes = workload.running_containers().filter_map(|container| container.readiness_probe.as_ref());
    let delay = probes.map(|probe| probe.initial_delay_seconds).max().unwrap_or(0);
    let start = seconds(i64::from(delay) + i64::from(workload.fields.min_ready_seconds));
    let stop = match workload.chain.ignores_signal() {
        true => seconds(workload.grace_seconds()),
        false => workload.chain.members().map(|member| member.serves_for()).max().unwrap_or_default(),
    };
    start.saturating_mul(tested_replicas(workload).unsigned_abs()).saturating_add(stop)
}

/// Returns the old version, and the index that a workload has in it.
fn predecessor(model: &Model, index: usize) -> Option<(&Model, usize)> {
    Some((model.old_version()?, *model.upgrade.as_ref()?.predecessors.get(&index)?))
}

fn compare(
    target: &TargetOutcome,
    model: &Model,
    workload: usize,
    check: Check,
    real: Observation,
    options: &Options,
) -> RealRun {
    let mut behaviors = target.behaviors.clone();
    // Include the earlier real runs, so that the upgrade rules can skip a problem that the rollout already shows.
    for earlier in &target.real_runs {
        behaviors[earlier.workload].observations.insert(earlier.check, earlier.real.clone());
    }
    let simulated = behaviors[workload].observations.insert(check, real.clone()).unwrap_or_default();
    let findings = find(model, &behaviors, options);
    RealRun { workload, check, real, findings, simulated, agreement: Agreement::Confirmed }
        .compared_with(&target.findings)
}

/// Combines two real runs of a check into one result. The `first` run had no result, or disagreed with the simulation.
fn repeated(first: Result<RealRun, String>, second: RealRun) -> Result<RealRun, String> {
    if second.agreement == Agreement::Confirmed {
        return Ok(second);
    }
    let first = first?;
    // In an upgrade, an overloaded machine can affect the verdict only if a finding fails the test.
    let matters = second.check != Check::Upgrade || second.findings.iter().any(Finding::fails);
    let overload = explaining_overload(&first.real).and(explaining_overload(&second.real));
    if first.agreement != second.agreement {
        Err("two runs contradict each other".to_owned())
    } else if let Some(overload) = overload.filter(|_| matters && second.agreement == Agreement::RealFails) {
        let symptom = second.real.all_causes().next().map_or("no pod was ready", |cause| cause.error.as_str());
        Err(format!("it failed twice ({symptom}), but {overload}; try a lower `traffic.rate`"))
    } else {
        Ok(second)
    }
}

/// Sets [`Status::Existing`] on the findings that the old version has too. Only a real rollout showed these findings,
/// so the old version also needs a real run.
async fn mark_existing(run: &mut RealRun, real: &Model, runner: &mut Runner<'_>) {
    let has_news = run.check == Check::Rollout && run.agreement == Agreement::RealFails;
    let Some((old, index)) = predecessor(real, run.workload).filter(|_| has_news) else { return };
    // If the old version fails to run, there is nothing to compare with. The findings then keep the status `New`.
    let Ok(observation) = run_alone(old, run.check, index, Purpose::Verification, runner).await else { return };
    let mut behaviors = vec![Behavior::default(); old.workloads.len()];
    behaviors[index].add(run.check, observation);
    let known = rules::find(old, &behaviors);
    for finding in run.findings.iter_mut().filter(|finding| finding.status == Status::New) {
        if known.iter().any(|old| old.workload == Some(index) && old.rule == finding.rule && old.cause == finding.cause)
        {
            finding.status = Status::Existing;
        }
    }
}

/// Repeats each failed real rollout with its verified fixes applied. A fix that does not work stops being verified.
pub async fn confirm_fixes(target: &mut TargetOutcome, options: &Options, runner: &mut Runner<'_>) {
    let TargetOutcome { model, findings, real_runs, .. } = target;
    let is_applied = |run: &RealRun, finding: &Finding| {
        run.concerns(finding) && finding.fix().is_some_and(|fix| fix.verification.is_verified())
    };
    let symptom = |run: &RealRun, finding: &Finding| {
        let matters = finding.severity == Severity::Error || run.agreement == Agreement::RealFails;
        let symptom = real_symptom(finding.fix().filter(|_| matters && is_applied(run, finding))?.symptom);
        (symptom.measure(&run.real) > 0).then_some(symptom)
    };
    let runs: BTreeMap<usize, &RealRun> = (real_runs.iter())
        .filter(|run| run.check == Check::Rollout && findings.iter().any(|finding| symptom(run, finding).is_some()))
        .map(|run| (run.workload, run))
        .collect();
    if runs.is_empty() {
        return;
    }
    let applied = findings.iter().filter(|finding| runs.values().any(|run| is_applied(run, finding)));
    let mut fixed = Model::new(verification::apply(&model.target, applied.filter_map(Finding::fix)), &options.context);
    fixed.inherit_images(model);
    let fixed = fixed.with_real_containers();
    (runner.progress)(Progress::ConfirmingFixes);
    let workloads = runs.keys().copied().collect();
    for (index, mut after) in run(&fixed, Check::Rollout, workloads, Purpose::Verification, runner).await {
        if !after.as_ref().is_ok_and(|after| failed_requests(after) == 0 && after.stall.is_none()) {
            after = run_alone(&fixed, Check::Rollout, index, Purpose::Verification, runner).await;
        }
        for finding in findings.iter_mut() {
            if let Some(symptom) = symptom(runs[&index], finding) {
                judge_fix(finding, symptom, runs[&index], &after);
            }
        }
    }
}

/// Returns the [`Symptom`] (measurable effect) to count in a real run. A real proxy does not name the container that it
/// failed to reach. So instead of the failures caused by one container, count all failed requests.
const fn real_symptom(symptom: Symptom) -> Symptom {
    match symptom {
        Symptom::Lost(CauseKind::ContainerEnded | CauseKind::ContainerLate)
        | Symptom::LostByAny(CauseKind::ContainerEnded | CauseKind::ContainerLate) => Symptom::AnyLost,
        other => other,
    }
}

fn judge_fix(finding: &mut Finding, symptom: Symptom, before: &RealRun, after: &Result<Observation, String>) {
    let Remedy::Fix(fix) = &mut finding.remedy else { return };
    let verification = &mut fix.verification;
    let comparison = |after| Some(Comparison { check: before.check, before: symptom.measure(&before.real), after });
    let after = after.as_ref().map_err(String::as_str).and_then(|after| {
        let has_failed = symptom.measure(after) > 0 || after.stall.is_some();
        explaining_overload(after).filter(|_| has_failed).map_or(Ok(after), Err)
    });
    match after {
        Ok(after) if after.stall.is_some() && before.real.stall.is_none() => {
            verification.regressions.push("the rollout of real containers is stuck".to_owned());
        }
        Ok(after) => {
            verification.real = comparison(Some(symptom.measure(after)));
            let others = Some(failed_requests(after)).filter(|lost| *lost > 0 && symptom.measure(after) == 0);
            verification.remaining.extend(others.map(|lost| format!("real containers lose {lost} for another reason")));
        }
        // The simulation did not reproduce the problem, so it cannot verify the fix either.
        Err(_) if symptom.measure(&before.simulated) == 0 => verification.real = comparison(None),
        Err(reason) => verification.remaining.push(format!("real containers could not confirm it ({reason})")),
    }
}

/// Runs a check for one workload alone, so that another workload's rollout cannot cause a failure.
async fn run_alone(
    model: &Model,
    check: Check,
    index: usize,
    purpose: Purpose,
    runner: &mut Runner<'_>,
) -> Result<Observation, String> {
    let mut observations = run(model, check, [index].into(), purpose, runner).await;
    observations.remove(&index).unwrap_or_else(|| Err("it did not run".to_owned()))
}

/// Runs a check for several workloads on one cluster.
async fn run(
    model: &Model,
    check: Check,
    workloads: BTreeSet<usize>,
    purpose: Purpose,
    runner: &mut Runner<'_>,
) -> Observations {
    let setup = Setup { backend: Backend::Processes, ..Setup::default() };
    let job = Job { subject: 0, model, batch: Batch::of(model, workloads.clone()), check, setup, trial: 0 };
    let mut result = with_heartbeat(runner.progress, runner.run(&[job], purpose)).await.pop().unwrap_or_default();
    let observe = |index: usize| {
        let own = result.workloads.remove(&index).unwrap_or_default();
        let observation = match (own.start_failure, result.warnings.first()) {
            (Some(StartFailure::NotReady(obstacle)), _) => {
                let cause = obstacle.diagnosis.iter().take(2).next_back().unwrap_or(&obstacle.state);
                Err(format!("its pods do not become ready ({cause})"))
            }
            (Some(StartFailure::NoResponse(error)), _) => Err(error),
            (None, Some(warning)) => Err(warning.clone()),
            (None, None) => own.observation.ok_or_else(|| "it did not finish".to_owned()),
        };
        (index, observation)
    };
    workloads.into_iter().map(observe).collect()
}
