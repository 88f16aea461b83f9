//! Builds the part of a report that says what happened to each workload.

use std::collections::BTreeSet;

use squall_lab::scenario::WorkloadKind;
use squall_manifest_model::{Method, Model, Workload};
use squall_objects::escape::visible;

use super::data::WorkloadReport;
use super::row::{ClientRow, Row};
use crate::check::Check;
use crate::engine::TargetOutcome;
use crate::finding::{Finding, Severity, Status};
use crate::observation::{Cause, ClientKind, ClientObservation, Observation, describe_cause_kind};
use crate::phrases;

/// Returns the finding that keeps a workload from working at all, if there is one.
pub fn fatal_finding(target: &TargetOutcome, index: usize) -> Option<&Finding> {
    let mut own = target.findings.iter().filter(|finding| finding.workload == Some(index));
    own.find(|finding| finding.is_fatal && !matches!(finding.status, Status::Ignored(_)))
}

/// Returns notes on how the test decided whether a real program was healthy.
///
/// The HTTP status that a program returns before any fault counts as healthy. A note names that status, unless it is
/// 2xx or the user chose it. A program also gets a note if the test fell back to plain TCP connections.
pub fn baseline_notes(target: &TargetOutcome) -> Vec<String> {
    let workloads = target.model.workloads.iter().zip(&target.behaviors).enumerate();
    let notes = workloads.filter_map(|(index, (workload, behavior))| {
        let real = target.real_runs.iter().find(|run| run.workload == index).map(|run| &run.real);
        let observation = real.or(behavior.observations.values().next())?;
        let (traffic, title, name) = (&workload.facts.traffic, &workload.title, &workload.object.name);
        if observation.is_plain_tcp && traffic.protocol.is_none() {
            return Some(format!(
                "{title}: it is tested with plain TCP connections; if it speaks HTTP or gRPC without TLS, set \
                 `traffic.protocol` for it in squall.yaml"
            ));
        }
        let status = observation.healthy_status.filter(|status| !(200..300).contains(status))?;
        let path = traffic.path.as_ref().or(workload.entry.as_ref().map(|entry| &entry.path))?;
        Some(format!(
            "{title}: {path} returns {status} before any fault, so {status} counts as healthy; to choose a path, set \
             `apps: {{{name}: {{traffic: {{path: /PATH}}}}}}` in squall.yaml"
        ))
    });
    notes.collect()
}

/// Returns the report of a workload; `None` if it was not tested.
pub fn workload_report(target: &TargetOutcome, index: usize) -> Option<WorkloadReport> {
    let model = &target.model;
    let workload = &model.workloads[index];
    let failure = fatal_finding(target, index);
    let errors = target.findings.iter().filter(|finding| {
        finding.workload == Some(index)
            && finding.severity == Severity::Error
            && !matches!(finding.status, Status::Ignored(_))
    });
    let bad: BTreeSet<Check> = errors.clone().flat_map(|finding| finding.checks.iter().copied()).collect();
    // Omit the rows of an unreachable workload. They would misleadingly show zero lost requests.
    let observations = target.behaviors[index].observations.iter().filter(|_| failure.is_none());
    let rows: Vec<Row> = observations
        .map(|(check, observation)| {
            let mut row = row(*check, observation, target.behaviors[index].trials(*check), bad.contains(check));
            // An upgrade can fail without losing a request. The row then refers to the error instead.
            let explains = |finding: &&Finding| check.has_two_versions() && finding.checks.contains(check);
            if let Some(finding) = errors.clone().find(explains).filter(|_| row.why.is_empty()) {
                row.why = format!("see the error {}", finding.rule);
            }
            row
        })
        .collect();
    (failure.is_some() || !rows.is_empty()).then(|| WorkloadReport {
        title: visible(&workload.title),
        target: visible(&model.target.name),
        about: visible(&describe_workload(model, workload)),
        at: visible(&model.document(workload.object.document).location("").to_string()),
        rows,
        failure: failure.map(|finding| visible(&finding.message)),
    })
}

fn describe_workload(model: &Model, workload: &Workload) -> String {
    let pods = match workload.kind {
        WorkloadKind::DaemonSet => "a pod on each node".to_owned(),
        WorkloadKind::Deployment | WorkloadKind::StatefulSet => {
            phrases::count(workload.replicas.unsigned_abs() as usize, "pod")
        }
    };
    let pods = match (&workload.custom, workload.rollout().map(|rollout| rollout.method)) {
        (None, _) => pods,
        (Some(_), Some(Method::BlueGreen)) => format!("blue-green Rollout, {pods}"),
        (Some(_), Some(Method::Canary | Method::RoutedCanary)) => format!("canary Rollout, {pods}"),
        (Some(custom), None) => format!("{} tested as a {}, {pods}", custom.title(), workload.object.kind_name()),
    };
    match &workload.entry {
        Some(entry) => {
            let host = if entry.host.is_empty() { String::new() } else { format!(" and {}", entry.host) };
            let edge = workload.edge.as_ref().map(|edge| format!(", through {}", edge.title())).unwrap_or_default();
            format!("{pods} behind service {}{host}{edge}", model.services[entry.service].object.name)
        }
        None if workload.services.is_empty() => format!("{pods} without a service"),
        None => format!("{pods} without user traffic"),
    }
}

fn row(check: Check, observation: &Observation, trials: &[Observation], is_bad: bool) -> Row {
    let why = match (&observation.stall, observation.causes.first()) {
        _ if check == Check::Autoscaler && observation.shrunk > 0 => {
            format!("{} were removed", phrases::count(observation.shrunk, "pod"))
        }
        _ if observation.eviction_rejected => "a budget blocks the drain".to_owned(),
        (Some(obstacle), _) => format!("it does not finish: {}", obstacle.state),
        (None, Some(cause)) => describe_cause_kind(cause.breaker).to_owned(),
        (None, None) if observation.deadline_exceeded => "the rollout exceeds its progress deadline".to_owned(),
        (None, None) => String::new(),
    };
    Row {
        check,
        title: check.title(),
        requests: observation.requests,
        lost: observation.lost(),
        rate: observation.rate,
        outage_seconds: observation.outage.as_secs_f64(),
        stays_down: observation.stays_down(check),
        seeds: trials.len(),
        failed_seeds: trials.iter().filter(|trial| trial.has_failure()).count(),
        why: visible(&why),
        is_bad,
        evidence: observation.evidence.clone(),
        causes: observation.causes.iter().map(visible_cause).collect(),
        clients: observation.clients.iter().map(|(kind, client)| client_row(*kind, client)).collect(),
    }
}

fn client_row(kind: ClientKind, client: &ClientObservation) -> ClientRow {
    let why = match (&client.failure, client.causes.first()) {
        (Some(_), _) => "no request succeeded before the check",
        (None, Some(cause)) => describe_cause_kind(cause.breaker),
        (None, None) => "",
    };
    ClientRow {
        client: kind,
        protocol: visible(&client.protocol),
        requests: client.requests,
        lost: client.lost(),
        avoidable: client.avoidable(),
        why,
        causes: client.causes.iter().map(visible_cause).collect(),
    }
}

fn visible_cause(cause: &Cause) -> Cause {
    Cause {
        first: visible(&cause.first),
        error: visible(&cause.error),
        container: cause.container.as_deref().map(visible),
        log: cause.log.iter().map(|line| visible(line)).collect(),
        ..cause.clone()
    }
}
