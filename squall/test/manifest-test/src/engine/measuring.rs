//! Runs the real images of a target (such as a chart), and records in its [`Model`] how the containers start and stop.

use squall_lab::runner::Backend;
use squall_lab::runner::measurement::{FailedJob, PodTrace};
use squall_manifest_model::{Measured, Model};
use squall_why::masking::Origin;

use super::backend;
use crate::options::Options;
use crate::plan::{MeasurementPlan, Task};
use crate::real_images::blame::{self, FailedHook};
use crate::rules::explains_failed_start;
use crate::runner::{Progress, Runner};

/// Measures a target and, if there is one, its old version. Returns the warnings.
pub async fn measure(model: &mut Model, options: &Options, runner: &mut Runner<'_>) -> Vec<String> {
    if model.images.is_none() {
        return Vec::new();
    }
    include_workloads_beside_tasks(model);
    if model.workloads.iter().all(|workload| model.is_unaffected(workload)) {
        return Vec::new();
    }
    let mut warnings = Vec::new();
    if let Some(old) = model.old_version_mut() {
        warnings.extend(measure_version(old, "the old version of ", runner).await);
    }
    let unmeasured = model.clone();
    let mut own = measure_version(model, "", runner).await;
    // Real runs are noisy, so a failure is an error only if a second run repeats it.
    let hook = blame::failed_hook(model).filter(|hook| hook.excuse.is_none());
    if hook.is_some() || model.workloads.iter().any(|workload| blame::regression(model, workload).is_some()) {
        let failure = hook.as_ref().map(|it| format!("{} failed: {}", it.task.document.title(), it.failure.reason));
        let failure = failure.map(|text| options.secrets.redacted(&text, Origin::Squall));
        (runner.progress)(Progress::MeasuringAgain(failure.as_deref().unwrap_or("a real container failed")));
        let is_confirmed = match hook {
            Some(hook) => fails_again(&unmeasured, hook.failure, runner).await,
            None => false,
        };
        if !is_confirmed {
            *model = unmeasured;
            own = measure_version(model, "", runner).await;
        }
    }
    warnings.splice(0..0, excused_hook(model).into_iter().chain(own));
    // Simulated containers save no time on a cluster that runs in real time, so use the real containers there.
    if backend(model, options) == Backend::Processes {
        *model = model.with_real_containers();
    }
    warnings
}

/// If the upgrade runs a Job or a deploy hook with its real image, adds the unchanged workloads to the test. A
/// migration can break a workload whose manifests stay the same.
fn include_workloads_beside_tasks(model: &mut Model) {
    let has_task =
        model.old_version().is_some() && Task::all(model).any(|task| task.is_real() && task.stage().is_some());
    if let Some(upgrade) = model.upgrade.as_mut().filter(|_| has_task) {
        let apps = model.workloads.iter().filter(|one| one.simulated_hop().is_none() && one.hang().is_none());
        upgrade.upgraded.extend(apps.filter_map(|app| upgrade.unaffected.take(&app.title)));
    }
}

/// Runs only the Jobs and hooks again, and returns whether `first` fails again. A failure of the cluster is ignored
/// here, because the full measurement that follows reports it.
async fn fails_again(model: &Model, first: &FailedJob, runner: &mut Runner<'_>) -> bool {
    let Some(mut plan) = MeasurementPlan::new(model) else { return false };
    plan.keep_only_tasks();
    let is_same = |job: &FailedJob| (&job.namespace, &job.name) == (&first.namespace, &first.name);
    runner.measure(&plan).await.is_ok_and(|results| results.failed_jobs.iter().any(is_same))
}

fn excused_hook(model: &Model) -> Option<String> {
    let FailedHook { task, failure, excuse } = blame::failed_hook(model)?;
    Some(format!(
        "{} fails in the test cluster ({}), but {}; to leave it out, name its image in --image-facts. Log: {}",
        task.document.title(),
        failure.reason,
        excuse?,
        failure.log.join(" | "),
    ))
}

/// Measures one version, and returns the warnings. `version` precedes the names of the workloads in messages.
async fn measure_version(model: &mut Model, version: &str, runner: &mut Runner<'_>) -> Vec<String> {
    let Some(plan) = MeasurementPlan::new(model) else { return Vec::new() };
    let titles: Vec<&str> = plan.subjects.iter().map(|subject| subject.arm.as_str()).collect();
    let subject = format!("{version}{}", titles.join(", "));
    (runner.progress)(Progress::Measuring(&subject));
    let results = match runner.measure(&plan).await {
        Ok(results) => results,
        Err(error) => return vec![format!("the test cluster failed while measuring {subject}: {error:#}")],
    };
    let mut measurements = Vec::new();
    for (index, result) in plan.workloads.into_iter().zip(results.workloads) {
        let workload = &model.workloads[index];
        let classify =
            |pod: PodTrace| pod.into_iter().map(|(name, one)| (name, Measured::new(&one, workload))).collect();
        measurements.push((index, result.map(classify)));
    }
    model.set_measurements(measurements);
    model.failed_jobs = results.failed_jobs;
    let failed = model.workloads.iter().filter(|workload| matches!(workload.measurement, Some(Err(_))));
    // A workload that did not start needs either a finding or a warning. A failed hook produces a finding only in the
    // new version. If a hook of the old version fails, warn instead.
    let is_reported = |workload| {
        explains_failed_start(model, workload) && (version.is_empty() || blame::failed_hook(model).is_none())
    };
    failed
        .filter(|workload| !is_reported(workload))
        .map(|one| {
            format!("{version}{} does not work in the test cluster, so its real image was not tested", one.title)
        })
        .collect()
}
