//! Says which containers were real and which were simulated, and what the runs with real containers showed.

use squall_api::core::v1::Container;
use squall_manifest_model::{Inspection, Model, Workload};
use squall_objects::escape::visible;

use super::container_data::{ContainerMode, ContainerReport, RealRunReport};
use super::data::Report;
use crate::agreement::{Agreement, RealRun, failed_requests};
use crate::engine::TargetOutcome;
use crate::observation::{ClientKind, Observation};
use crate::phrases::count;
use crate::plan::{Task, limits_for_real_containers};
use crate::rules::explains_failed_start;

/// One sentence about a container, or about a check that was repeated with real containers. The text, Markdown, HTML
/// and JUnit outputs print these sentences, whereas JSON and SARIF have separate fields.
pub struct Remark<'a> {
    /// Whether the real container could not run, or contradicts the simulation.
    pub is_shortfall: bool,
    pub label: &'static str,
    pub text: String,
    pub log: &'a [String],
}

impl Remark<'_> {
    /// Returns the text and the log on one line.
    pub fn one_line(&self) -> String {
        if self.log.is_empty() { self.text.clone() } else { format!("{}. Log: {}", self.text, self.log.join(" | ")) }
    }
}

/// Returns a remark for each container, and for each check that was repeated with real containers.
pub fn remarks(report: &Report) -> impl Iterator<Item = Remark<'_>> {
    let containers = report.containers.iter().map(|container| {
        let ContainerReport { target, workload, name, image, about, log, .. } = container;
        let label = match container.mode {
            ContainerMode::Real => "Real",
            ContainerMode::Facts => "Image facts",
            ContainerMode::Simulated => "Simulated",
        };
        let version = if container.is_old { "old " } else { "" };
        let text = format!("{version}{}, container {name} ({image}): {about}", report.with_target(workload, target));
        Remark { label, text, log, is_shortfall: container.mode == ContainerMode::Simulated || !log.is_empty() }
    });
    let runs = report.real_runs.iter().map(|run| Remark {
        label: if run.agreement == Agreement::Confirmed { "Confirmed" } else { "Disagreement" },
        text: format!("{}: {}", report.with_target(&run.workload, &run.target), run.about),
        log: &[],
        is_shortfall: run.agreement != Agreement::Confirmed,
    });
    containers.chain(runs)
}

/// Returns the part of the summary that counts the real containers; `None` if no real image was asked for.
pub fn summarize(report: &Report) -> Option<String> {
    let new = || report.containers.iter().filter(|container| !container.is_old);
    let real = new().filter(|container| container.mode == ContainerMode::Real).count();
    new().next().map(|_| format!("{real} of {} real", count(new().count(), "container")))
}

/// Describes the Jobs that failed or did not run their image in a test with real containers. A Job whose failure fails
/// the whole deploy, such as a Helm hook, is not listed as failed here.
pub fn failed_jobs(model: &Model) -> Vec<String> {
    let describe = |task: Task<'_>| match (task.failure(), task.is_awaited()) {
        (Some(job), false) => {
            Some(format!("what depends on Job {} (it fails in the test cluster: {})", job.name, job.reason))
        }
        _ if task.is_real() => None,
        _ => Some(format!("what depends on {} (its image does not run)", task.document.title())),
    };
    Task::all(model).filter(|_| was_measured(model)).filter_map(describe).collect()
}

/// Whether the Job or the Pod (such as a Helm hook) named by `title` ran its real images.
pub fn ran_real_task(model: &Model, title: &str) -> bool {
    was_measured(model) && Task::all(model).any(|task| task.is_real() && task.document.title() == title)
}

fn was_measured(model: &Model) -> bool {
    model.workloads.iter().any(|workload| workload.measurement.is_some())
}

/// Describes the containers in the old and new manifests. The list is empty unless the user asked for real images.
pub fn container_reports(new: &Model) -> Vec<ContainerReport> {
    let mut reports = Vec::new();
    let versions = new.old_version().map(|old| (old, true)).into_iter().chain([(new, false)]);
    for (model, is_old) in versions.filter(|(model, _)| model.images.is_some()) {
        for workload in model.workloads.iter().filter(|one| one.measurement.is_some() || !new.is_unaffected(one)) {
            let failure = workload.measurement.as_ref().and_then(|measurement| measurement.as_ref().err());
            let failure = failure.filter(|_| !explains_failed_start(model, workload));
            for container in workload.image_containers() {
                let (mode, mut about) = describe(model, workload, container);
                let failure = failure.filter(|_| container.name == workload.container().name);
                if let Some(failure) = failure {
                    let has_liveness = workload.running_containers().any(|one| one.liveness_probe.is_some());
                    let probes = match has_liveness && failure.exited.is_none() {
                        true => " (the liveness probe acts as the startup probe here)",
                        false => "",
                    };
                    about = format!(
                        "{}{probes}. The cause may be in the image or the manifests. It may also be that {}; in that \
                         case, add --image-facts={}",
                        failure.reason.split_whitespace().collect::<Vec<_>>().join(" "),
                        limits_for_real_containers(model, workload).join(", or that "),
                        container.image,
                    );
                }
                reports.push(ContainerReport {
                    target: visible(&new.target.name),
                    workload: visible(&workload.title),
                    name: visible(&container.name),
                    is_old,
                    image: visible(&container.image),
                    image_id: workload.inspections.get(&container.name).map(|inspection| inspection.id.clone()),
                    mode,
                    about: visible(&about),
                    log: failure
                        .iter()
                        .flat_map(|one| &one.log)
                        .map(|line| visible(&line.replace('\t', " ")))
                        .collect(),
                });
            }
        }
    }
    reports
}

fn describe(model: &Model, workload: &Workload, container: &Container) -> (ContainerMode, String) {
    let Some(inspection) = workload.inspections.get(&container.name) else {
        let is_selected = model.images.as_ref().is_some_and(|images| images.contains_key(&container.image));
        let reason = if is_selected { "its image is unavailable" } else { "its image is not selected" };
        return (ContainerMode::Simulated, reason.to_owned());
    };
    let reason = match (&workload.measurement, workload.simulated_hop()) {
        _ if !inspection.may_run => String::new(),
        (Some(Ok(_)), _) => return (ContainerMode::Real, describe_real(workload, container, inspection)),
        (Some(Err(_)), _) => "; its pod does not work in the test cluster".to_owned(),
        (None, _) if workload.has_image_defect() => "; it did not run, because its pod cannot work".to_owned(),
        (None, Some(other)) => format!("; it did not run, because the image of container {other} does not"),
        (None, None) => "; the test cluster could not run it".to_owned(),
    };
    (ContainerMode::Facts, format!("simulated with the stop signal {}{reason}", inspection.stop_signal))
}

fn describe_real(workload: &Workload, container: &Container, inspection: &Inspection) -> String {
    let Some(measured) = workload.measured(&container.name) else { return "it ran as a part of its pod".to_owned() };
    let member = workload.chain.members().find(|member| member.name == container.name);
    let overruled = member.and_then(|member| member.overruled);
    let parts = [
        measured.describe_start(),
        Some(measured.describe_stop(&inspection.stop_signal)),
        overruled.map(|stated| format!("this replaces the stated `onSigterm: {stated}`")),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

/// Describes each check that was repeated with real containers.
pub fn real_run_reports(target: &TargetOutcome) -> impl Iterator<Item = RealRunReport> {
    target.real_runs.iter().map(|RealRun { workload, check, real, simulated, agreement, .. }| {
        let comparison = match agreement {
            Agreement::Confirmed if failed_requests(real) > 0 || real.stall.is_some() => {
                "the simulation fails too".to_owned()
            }
            Agreement::Confirmed => "the simulation agrees".to_owned(),
            Agreement::RealFails | Agreement::RealPasses => {
                format!("in the simulation it {}, but the real result counts", describe_run(simulated, *agreement))
            }
        };
        RealRunReport {
            target: visible(&target.model.target.name),
            workload: visible(&target.model.workloads[*workload].title),
            check: *check,
            agreement: *agreement,
            about: format!("with real containers, the {check} {}; {comparison}", describe_run(real, *agreement)),
        }
    })
}

fn describe_run(observation: &Observation, agreement: Agreement) -> String {
    let kept = observation.clients.get(&ClientKind::Kept).map_or(0, |client| client.avoidable());
    match failed_requests(observation) {
        _ if observation.stall.is_some() => "does not finish".to_owned(),
        0 if kept > 0 && agreement == Agreement::RealFails => format!("loses {kept} on kept connections"),
        0 => "loses no request on a new connection".to_owned(),
        lost => format!("loses {}", count(lost, "request")),
    }
}
