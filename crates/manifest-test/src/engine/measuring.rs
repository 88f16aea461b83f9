//! Runs the real images of a target once, and records in its model how their containers start and stop.

use squall_lab::runner::Backend;
use squall_lab::runner::measurement::PodTrace;
use squall_manifest_model::{Measured, Model, SelectedImage};

use super::backend;
use crate::options::Options;
use crate::plan::MeasurementPlan;
use crate::rules::explains_failed_start;
use crate::runner::{Progress, Runner};

/// Measures both versions of a target. Returns the warnings.
pub async fn measure(model: &mut Model, options: &Options, runner: &mut Runner<'_>) -> Vec<String> {
    if model.images.is_none() || model.workloads.iter().all(|workload| model.is_unaffected(workload)) {
        return Vec::new();
    }
    let mut warnings = measure_version(model, "", runner).await;
    if let Some(old) = model.old_version_mut() {
        warnings.extend(measure_version(old, "the old version of ", runner).await);
    }
    // A cluster that runs in real time anyway gains nothing from simulated containers.
    if backend(model, options) == Backend::Processes {
        *model = model.with_real_containers();
    }
    warnings
}

/// `version` precedes the names of the workloads in messages.
async fn measure_version(model: &mut Model, version: &str, runner: &mut Runner<'_>) -> Vec<String> {
    let Some(plan) = MeasurementPlan::new(model) else { return Vec::new() };
    let titles: Vec<&str> = plan.subjects.iter().map(|subject| subject.arm.as_str()).collect();
    let subject = format!("{version}{}", titles.join(", "));
    (runner.progress)(Progress::Measuring(&subject));
    let results = match runner.measure(&plan).await {
        Ok(results) => results,
        Err(error) => return vec![format!("the test cluster failed while measuring {subject}: {error:#}")],
    };
    let mut warnings = Vec::new();
    let mut measurements = Vec::new();
    for (index, result) in plan.workloads.into_iter().zip(results.workloads) {
        let workload = &model.workloads[index];
        if result.as_ref().is_err_and(|failure| !explains_failed_start(workload, failure)) {
            warnings.push(format!(
                "{version}{} does not work in the test cluster, so its real image was not tested",
                workload.title
            ));
        }
        let classify =
            |pod: PodTrace| pod.into_iter().map(|(name, one)| (name, Measured::new(&one, workload))).collect();
        measurements.push((index, result.map(classify)));
    }
    model.set_measurements(measurements);
    let is_real =
        |name: &String| matches!(model.images.as_ref().and_then(|set| set.get(name)), Some(SelectedImage::Run(_)));
    model.failed_jobs = results.failed_jobs.into_iter().filter(|job| job.images.iter().any(is_real)).collect();
    warnings
}
