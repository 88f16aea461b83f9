//! The rule `target-port`.

use squall_api::core::v1::ContainerPort;

use crate::application::old_version;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use squall_manifest_files::change::Change;
use squall_manifest_model::is_operational_port;
use squall_workload::service_ports;

pub const RULE: Rule = Rule(&Declaration {
    id: "target-port",
    problem: "A Service points to a port that the pods do not declare.",
    remedy: "Point `targetPort` to the port on which the app listens, and declare that port.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    properties: &[Property::BreaksObject, Property::Harms(Harm::LastingOutage)],
    overwrites: &["/targetPort"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(target_port), Detector::Containers(undeclared_port_names)];

const CORRECT_OR_REMOVE: &str = "Correct the name, or remove the port if nothing uses it.";

/// Reports a Service whose target port is not mentioned anywhere in the pod. An unknown port name is always a mistake,
/// but an app can listen on an undeclared port number. Reporting a number therefore needs more evidence: the pod must
/// declare another port that no Service uses.
fn target_port(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let entry = workload.entry.as_ref()?;
    let service = &case.model.services[entry.service].object;
    // Clients of a headless Service choose the pod's port themselves. The target port of such a Service matters only if
    // a route names the Service.
    let is_informational = case.model.services[entry.service].is_headless() && !entry.is_exposed;
    let target = &entry.port.target_port;
    let pointer = format!("/spec/ports/{}/targetPort", entry.port_index);
    let forwarded = workload.services.iter().flat_map(|index| &case.model.services[*index].spec.ports);
    let unused = service_ports::unused(workload.pod(), forwarded);
    let finding =
        |message| case.finding_in(service.document, RULE, &pointer, message, Vec::new()).caused_by(&service.name);
    let change = |port: &ContainerPort| {
        let value = if port.name.is_empty() { port.container_port.into() } else { port.name.as_str().into() };
        vec![Change::Set { document: service.document, pointer: pointer.clone(), value }]
    };
    let Some(number) = entry.container_port else {
        let finding = finding(format!(
            "the Service has no endpoints: no container of {} has a port named {target}",
            workload.title
        ));
        if is_informational {
            return Some(finding.advice_if(true).with_decision(CORRECT_OR_REMOVE, Vec::new()));
        }
        let finding = finding.fatal();
        return Some(match unused {
            Some(port) => finding.with_fix(change(port), Symptom::Unreachable, None),
            None => finding.with_decision("Give that name to the port on which the app serves its users.", Vec::new()),
        });
    };
    // A container's `ports` list is only informational, so an undeclared port proves nothing by itself.
    let is_mentioned = workload.owner_of_port(number).is_some()
        || workload.inspections.values().any(|image| image.ports.contains(&number))
        || u16::try_from(number).is_ok_and(|port| workload.settings.ports.contains(&port));
    let has_responded =
        workload.measured_protocol().is_some() || (case.runs_real_program() && case.behavior.start_failure.is_none());
    let port = unused.filter(|_| !is_mentioned && !has_responded && !is_informational)?;
    let declared = port.container_port;
    let message = format!(
        "the Service points to port {number}, but the pods of {} declare only {declared} for users",
        workload.title
    );
    let text = format!(
        "If the app listens on {number}, declare that port. If it listens on {declared}, every request fails until \
         you change the Service:"
    );
    let finding =
        Finding { assumption: Some("the app listens only on the ports that it declares"), ..finding(message) };
    // An old version with the same image shows where the app listens, so `failed-calls` judges a doubtful port.
    let is_proven =
        case.model.predecessor(workload).is_some_and(|old| old.container().image == workload.container().image);
    let is_certain = service_ports::serves_users(workload.pod(), port);
    (is_certain || !is_proven).then(|| finding.advice_if(!is_certain).with_decision(text, change(port)))
}

/// Reports a named `targetPort` that none of the pods declares. Such a Service port has no endpoints. [`target_port`]
/// handles the port that serves users, and this function handles all others.
fn undeclared_port_names(case: &Case<'_>) -> Vec<Finding> {
    let entry = case.workload.entry.as_ref();
    let services = case.workload.services.iter().map(|index| (*index, &case.model.services[*index]));
    // If a Service selects several workloads, report the problem only for the first one.
    let own =
        services.filter(|(_, service)| service.workloads.first() == Some(&case.index) && !service.selects_untested);
    let ports =
        own.flat_map(|(at, service)| service.spec.ports.iter().enumerate().map(move |port| (at, service, port)));
    let findings = ports.filter_map(|(service_index, service, (index, port))| {
        let is_entry = entry.is_some_and(|entry| entry.service == service_index && entry.port_index == index);
        let has_port = |index: &usize| case.model.workloads[*index].resolve_port(&port.target_port).is_some();
        if is_entry || service.workloads.iter().any(has_port) {
            return None;
        }
        let message =
            format!("port {} has no endpoints: no selected container has a port named {}", port.port, port.target_port);
        let finding = case.finding_in(
            service.object.document,
            RULE,
            &format!("/spec/ports/{index}/targetPort"),
            message,
            Vec::new(),
        );
        // Give only advice if the port may be unused. Charts often keep the port of a feature that is switched off.
        let may_be_unused = entry.is_some() || is_operational_port(&port.name) || service.is_headless();
        let finding = finding.caused_by(format!("{}:{}", service.object.name, port.port)).advice_if(may_be_unused);
        // In the test of a change, `failed-calls` judges such a port.
        (!may_be_unused || old_version(case.model).is_none())
            .then(|| finding.with_decision(CORRECT_OR_REMOVE, Vec::new()))
    });
    findings.collect()
}
