//! The rule `route`.

mod dangling;
mod declaration;
mod refused;
mod rollout;

pub use declaration::RULE;

use std::collections::BTreeMap;

use serde_json::{Value, json};
use squall_api::duration;

use crate::finding::{Finding, Symptom};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use squall_manifest_files::change::Change;
use squall_manifest_model::{FaultKind, RouteFault};

pub const DETECTORS: &[Detector] =
    &[Detector::Target(dangling::backends), Detector::Workload(rollout::http_route), Detector::Containers(routes)];

/// Reports the routes that cannot deliver their requests to one of the workload's Services. Faults with one remedy share a
/// finding.
fn routes(case: &Case<'_>) -> Vec<Finding> {
    let Some(faults) = case.workload.edge.as_ref().map(|edge| &edge.faults) else { return Vec::new() };
    // A Service may select several workloads. Report each faulty route only for the first affected workload.
    let is_own = |fault: &&RouteFault| {
        let has_it = |index: &&usize| case.model.workloads[**index].edge.iter().any(|edge| edge.faults.contains(fault));
        case.model.services[fault.service].workloads.iter().find(has_it) == Some(&case.index)
    };
    let mut groups: BTreeMap<_, Vec<&RouteFault>> = BTreeMap::new();
    for fault in faults.iter().filter(is_own) {
        let remedy = match fault.kind {
            FaultKind::Port { .. } | FaultKind::Name { .. } => "backend",
            FaultKind::Grant { .. } => "grant",
            FaultKind::Refused(_) => "controller",
            FaultKind::Timeout { .. } => "timeout",
        };
        groups.entry((fault.service, remedy)).or_default().push(fault);
    }
    let findings = groups.into_values().filter_map(|group| {
        let first = group.iter().min_by_key(|fault| !fault.is_certain)?;
        let subjects = group.iter().filter(|fault| fault.is_certain == first.is_certain).flat_map(|fault| {
            let location = case.model.document(fault.document).location(&fault.pointer);
            fault.requests.iter().map(move |request| (request.clone(), location.clone()))
        });
        Some(Finding { subjects: subjects.collect(), ..route(case, first, faults) })
    });
    findings.collect()
}

fn route(case: &Case<'_>, fault: &RouteFault, faults: &[RouteFault]) -> Finding {
    let service = &case.model.services[fault.service];
    let name = &service.object.name;
    let finding = |field: &str, cause: &str, message: String| {
        let pointer = field_pointer(case, fault, field);
        let finding = case.finding_in(fault.document, RULE, &pointer, message, Vec::new());
        finding.caused_by(format!("{name}/{cause}")).advice_if(!fault.is_certain)
    };
    let finding = match &fault.kind {
        FaultKind::Port { written, .. } => {
            let ports: Vec<String> = service.spec.ports.iter().map(|port| port.port.to_string()).collect();
            let named = written.as_ref().map_or("no port".to_owned(), |port| format!("the port {port}"));
            let message = format!("the route names {named}, but the Service {name} has only {}", ports.join(", "));
            let assumption = fault
                .may_be_nginx
                .then_some("the controller is not ingress-nginx, which also accepts the Service's `targetPort`");
            Finding { assumption, ..finding("port", "port", message) }
        }
        FaultKind::Name { written, .. } => {
            let message = format!("the route names the Service {written}, but the manifests define {name}");
            let assumption = Some("no Service with that name is defined elsewhere");
            Finding { assumption, ..finding("name", "name", message) }
        }
        FaultKind::Grant { .. } => {
            let namespace = &service.object.namespace;
            let message = format!("no ReferenceGrant in {namespace} lets the route use the Service {name}");
            let assumption = Some("no such ReferenceGrant is defined elsewhere");
            let text = "The Gateway rejects the reference. If the route's namespace may expose this Service, add:";
            let finding = Finding { assumption, ..finding("namespace", "grant", message) };
            return finding.with_decision(text, vec![Change::Add(reference_grant(case, fault))]);
        }
        FaultKind::Refused(refusal) => return refused::finding(case, fault, refusal),
        FaultKind::Timeout { timeout, needed } => {
            let (timeout, needed) = (duration::format(*timeout), duration::format(*needed));
            let message = format!("the edge gives up after {timeout}, but a request can take {needed}");
            let assumption = (!fault.is_certain).then_some("the edge has its default timeout");
            let text = format!(
                "Raise the timeout above {needed}, or make the request faster. A longer timeout also keeps users \
                 waiting longer for a pod that hangs. If the timeout is set elsewhere, state it as \
                 `edge.requestTimeout` in squall.yaml."
            );
            return Finding { assumption, ..finding("", "timeout", message) }.with_decision(text, Vec::new());
        }
    };
    with_corrected_backends(case, finding, fault, faults)
}

/// Adds a remedy that corrects the port or the name of the backend `first`. The remedy also corrects the other faulty
/// backends for the same Service.
fn with_corrected_backends(case: &Case<'_>, finding: Finding, first: &RouteFault, all: &[RouteFault]) -> Finding {
    let wrong = all.iter().filter(|fault| {
        fault.service == first.service && matches!(fault.kind, FaultKind::Port { .. } | FaultKind::Name { .. })
    });
    let Some(changes) = wrong.clone().map(|fault| correction(case, fault)).collect::<Option<Vec<Change>>>() else {
        return finding
            .with_decision("Name the Service and one of its ports, or add the port to the Service.", Vec::new());
    };
    let is_guess = wrong.clone().any(|fault| matches!(fault.kind, FaultKind::Name { is_typo: false, .. }));
    // The test sends requests to only one Service of a workload, so it cannot verify a fix for the other Services.
    let is_entry = case.workload.entry.as_ref().is_some_and(|entry| entry.service == first.service);
    if !first.is_certain && matches!(first.kind, FaultKind::Port { .. }) {
        let text = "ingress-nginx also accepts the Service's `targetPort`, but other controllers fail every request. \
                    To be independent of the controller, name the Service's port:";
        finding.with_decision(text, changes)
    } else if is_guess || !is_entry {
        finding.with_decision("If the route is meant for this Service, change it:", changes)
    } else {
        finding.with_fix(changes, Symptom::EdgeUnreachable, None)
    }
}

/// Returns the change that corrects the name or the port of a backend; `None` if no correction is evident.
fn correction(case: &Case<'_>, fault: &RouteFault) -> Option<Change> {
    // The backends of an AWS load balancer action are part of an annotation's text, so there is no field to set.
    if !fault.pointer.starts_with("/spec/") {
        return None;
    }
    let service = &case.model.services[fault.service];
    let set = |pointer: String, value: Value| Some(Change::Set { document: fault.document, pointer, value });
    if matches!(fault.kind, FaultKind::Name { .. }) {
        return set(field_pointer(case, fault, "name"), service.object.name.as_str().into());
    }
    let port = &service.spec.ports[fault.port_index?];
    let pointer = field_pointer(case, fault, "port");
    let route = case.model.document(fault.document);
    if route.kind() != "Ingress" {
        return set(pointer, port.port.into());
    }
    match route.has(&format!("{pointer}/name")) {
        false => set(format!("{pointer}/number"), port.port.into()).filter(|_| route.has(&pointer)),
        true if port.name.is_empty() => set(pointer, json!({"number": port.port})),
        true => set(format!("{pointer}/name"), port.name.as_str().into()),
    }
}

/// Returns the JSON pointer of a field of a backend. An Ingress nests these fields under `service`; other kinds of
/// route do not.
fn field_pointer(case: &Case<'_>, fault: &RouteFault, field: &str) -> String {
    let nested = format!("{}/service", fault.pointer);
    match case.model.document(fault.document).has(&nested) {
        _ if field.is_empty() => fault.pointer.clone(),
        true => format!("{nested}/{field}"),
        false => format!("{}/{field}", fault.pointer),
    }
}

fn reference_grant(case: &Case<'_>, fault: &RouteFault) -> Value {
    let route = case.model.document(fault.document);
    let service = &case.model.services[fault.service].object;
    let namespace = route.namespace_or(&case.model.target.namespace);
    json!({
        "apiVersion": "gateway.networking.k8s.io/v1beta1",
        "kind": "ReferenceGrant",
        "metadata": {"name": format!("{}-from-{namespace}", service.name), "namespace": service.namespace},
        "spec": {
            "from": [{"group": route.group(), "kind": route.kind(), "namespace": namespace}],
            "to": [{"group": "", "kind": "Service", "name": service.name}],
        },
    })
}
