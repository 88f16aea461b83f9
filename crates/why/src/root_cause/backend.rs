//! Follows requests from a Service to its pods, and to what those pods call. `service_port` examines each port.

use squall_api::core::v1::{Pod, Service, ServicePort};
use squall_api::kinds::is_pod_ready;
use squall_collections::Order;
use squall_workload::port_names::is_operational_port;

use super::endpoints::{self, Endpoints};
use super::service_port::{Client, MAX_REVISIONS, Port};
use super::{connection, logged_errors, service, wait};
use crate::finding::{Finding, Loss, Outlook};
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::text::counted;
use crate::walk::Edge;

/// Diagnoses the requests that any client sends to a Service.
pub fn of_service(snapshot: &Snapshot, service: &Service) -> Finding {
    // The clients of a headless Service choose the pod's port themselves.
    let mut ports: Vec<&ServicePort> =
        service.spec.ports.iter().filter(|_| service.spec.cluster_ip != "None").collect();
    ports.order_by_key(|port| is_operational_port(&port.name));
    follow(snapshot, service, &ports, Client::Any)
}

/// Diagnoses the requests that a route sends to one port of a Service.
pub fn of_route(snapshot: &Snapshot, service: &Service, port: i32, edge: &Edge) -> Finding {
    follow(snapshot, service, service::port(service, port).as_slice(), Client::Edge(edge))
}

/// Finds a problem of the ready pods behind a Service: a broken dependency, or else an error that they log.
pub fn behind(snapshot: &Snapshot, service: &Service) -> Option<Finding> {
    wait::worst(of_ready_pods(snapshot, service, &Endpoints::of(snapshot, service)?.pods()))
}

/// Diagnoses the requests for `ports`, of which the first is the main one.
fn follow(snapshot: &Snapshot, service: &Service, ports: &[&ServicePort], client: Client<'_>) -> Finding {
    let (target, spec) = (Target::of(service), &service.spec);
    if spec.r#type == "ExternalName" {
        return Finding::complete(target, format!("is an alias of {}, which was not examined", spec.external_name));
    }
    if spec.selector.is_empty() {
        return without_selector(snapshot, service, ports.first().copied(), client);
    }
    let Some(endpoints) = Endpoints::of(snapshot, service) else {
        let message = "was not examined, because its pods could not be read";
        return Finding::progressing(Reason::Unreadable, target, message);
    };
    let mut pods = endpoints.pods();
    if pods.is_empty()
        && let Some(cause) = service::without_endpoints(snapshot, service)
    {
        return cause.failing(1.0);
    }
    let mut problems = Vec::new();
    for (index, port) in ports.iter().enumerate() {
        let found = Port { snapshot, service, endpoints: &endpoints, port }.problems(client).into_iter();
        // Only the main port must work, because charts often keep the port of a feature that is switched off.
        problems.extend(found.map(|problem| if index == 0 { problem } else { problem.into_doubt() }));
    }
    if let Some(main) = ports.first() {
        pods = endpoints.receivers(main, None).into_iter().map(|receiver| receiver.pod).collect();
    }
    if problems.iter().all(|problem| problem.loss.certain < 1.0) {
        problems.extend(of_ready_pods(snapshot, service, &pods));
    }
    let noun = if pods.iter().copied().all(is_pod_ready) { "ready pod" } else { "pod" };
    combine(problems, Finding::complete(target, format!("leads to {}", counted(pods.len(), noun))))
}

/// Returns the worst of the problems that make requests fail, or else `complete`. The doubts become further causes.
fn combine(problems: Vec<Finding>, complete: Finding) -> Finding {
    let loss = problems.iter().fold(Loss::default(), |sum, problem| sum.plus(problem.loss));
    let (causes, doubts): (Vec<Finding>, Vec<Finding>) = problems.into_iter().partition(Finding::loses_requests);
    let further: Vec<_> = doubts.iter().flat_map(|doubt| doubt.other_causes.clone()).collect();
    Finding { loss, ..wait::worst(causes).unwrap_or(complete).also(doubts).noting(further).external() }
}

/// Follows the calls of each revision among `pods`. Unless one of them fails, also reads the errors in the logs.
fn of_ready_pods(snapshot: &Snapshot, service: &Service, pods: &[&Pod]) -> Vec<Finding> {
    if snapshot.is_survey() {
        return Vec::new();
    }
    let mut revisions = endpoints::examples(pods, |pod| (endpoints::revision(pod), is_pod_ready(pod)));
    revisions.retain(|(pod, _)| is_pod_ready(pod));
    let calls = snapshot.at_most(MAX_REVISIONS, "revisions behind a Service", revisions).filter_map(|(pod, part)| {
        let cause = connection::of_ready_pod(snapshot, pod)?;
        Some(match cause.outlook {
            Outlook::Stuck => part.threatened_by(cause.so(Target::of(service), "sends its requests to this pod")),
            _ => cause.threatening(part.share()),
        })
    });
    let mut problems: Vec<Finding> = calls.collect();
    if !problems.iter().any(Finding::loses_requests) {
        problems.extend(logged_errors::of_servers(snapshot, pods));
    }
    problems
}

fn without_selector(snapshot: &Snapshot, service: &Service, port: Option<&ServicePort>, client: Client<'_>) -> Finding {
    // An idle Service is no problem for a survey, unless a route needs it.
    let is_needed = matches!(client, Client::Edge(_)) || !snapshot.is_survey();
    let lack = is_needed.then(|| Endpoints::of(snapshot, service)).flatten().and_then(|endpoints| match port {
        _ if endpoints.is_empty() => Some("no EndpointSlice lists an address".to_owned()),
        Some(port) if endpoints.in_use(port, None).is_empty() => {
            Some(format!("no EndpointSlice has a ready address and a port with the name {:?}", port.name))
        }
        _ => None,
    });
    let Some(lack) = lack else {
        return Finding::complete(Target::of(service), "has no selector, so what serves it was not examined");
    };
    Finding::stuck(Reason::Service, Target::of(service), format!("has no endpoint: it has no selector, and {lack}"))
        .advise("give it a selector, or create its EndpointSlice")
        .failing(1.0)
        .external()
}
