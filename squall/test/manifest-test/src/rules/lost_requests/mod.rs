//! The rule `lost-requests`.

mod declaration;
mod upgrade;

pub use declaration::RULE;

use squall_lab::scenario::{Protocol, WorkloadKind};
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Severity};
use crate::observation::{Cause, ClientKind, Observation, describe_cause_kind};
use crate::rule::{Property, Rule};
use crate::rules::case::{Case, POD};
use crate::rules::detector::Detector;
use crate::rules::stop_times::grace_pointer;
use crate::rules::{kept_connections, network_policy, route};

pub const DETECTORS: &[Detector] =
    &[Detector::Unexplained(lost_requests), Detector::BothDirections(upgrade::lost_requests)];

/// Reports failed requests that none of the workload's `findings` explains. Looks at the requests of all test clients
/// during routine operations, such as a rollout or a drain.
fn lost_requests(case: &Case<'_>, findings: &[Finding]) -> Vec<Finding> {
    let mut found: Vec<(Option<CauseKind>, Finding)> = Vec::new();
    let observations = case.behavior.observations.iter();
    for (check, observation) in observations.filter(|(check, _)| case.is_replicated() && check.is_routine()) {
        let Some((cause_kind, finding)) = unexplained_in(case, *check, observation, findings) else { continue };
        // Advice and notes with the same cause are merged into one finding for all checks.
        let is_minor = |finding: &Finding| finding.severity != Severity::Error;
        match found.iter_mut().find(|(kind, first)| *kind == cause_kind && is_minor(first) && is_minor(&finding)) {
            Some((_, first)) => first.checks.push(*check),
            None => found.push((cause_kind, finding)),
        }
    }
    found.into_iter().map(|(_, finding)| finding).collect()
}

/// Returns a finding for the most serious unexplained loss of requests in a check. Also returns the kind of cause, if
/// the finding has one.
fn unexplained_in(
    case: &Case<'_>,
    check: Check,
    observation: &Observation,
    findings: &[Finding],
) -> Option<(Option<CauseKind>, Finding)> {
    let rules: Vec<Rule> =
        findings.iter().filter(|finding| finding.checks.contains(&check)).map(|finding| finding.rule).collect();
    // A rule about in-flight requests explains only some of the losses in a check, so report the rest here.
    let is_partial = |rule: &Rule| rule.has(Property::AboutOpenRequests);
    if !rules.iter().all(is_partial) || (observation.stall.is_some() && !case.runs_real_program()) {
        return None;
    }
    let main = observation.causes.iter().map(|cause| (None, cause));
    let clients = observation.clients.iter().filter(|(_, client)| !client.spoke(Protocol::Tcp));
    let others = clients.flat_map(|(kind, client)| client.causes.iter().map(|cause| (Some(*kind), cause)));
    let open = main.chain(others).filter(|(client, cause)| match cause.breaker {
        CauseKind::Fault | CauseKind::IdleClosed => false,
        CauseKind::CutShort => rules.is_empty(),
        _ => *client != Some(ClientKind::Kept) || !rules.contains(&kept_connections::RULE),
    });
    let losses = open.map(|(client, cause)| (Some(cause.breaker), loss(case, check, client, cause)));
    losses.min_by_key(|(_, finding)| finding.severity).or_else(|| {
        let is_explained = findings.iter().any(|finding| [route::RULE, network_policy::RULE].contains(&finding.rule));
        silent_client(case, check, observation).filter(|_| !is_explained).map(|finding| (None, finding))
    })
}

fn loss(case: &Case<'_>, check: Check, client: Option<ClientKind>, cause: &Cause) -> Finding {
    let kind = cause.breaker;
    let whose = client.map(|client| format!(" ({})", client.title())).unwrap_or_default();
    let suspect = suspect(case, check, client, cause);
    let why = match &suspect {
        Some(_) => describe_cause_kind(kind),
        None => "Squall does not know the cause",
    };
    // With a simulated app, a loss is an error only if the Service had no ready pod. Other losses may be artifacts of
    // the simulation.
    let severity = match client {
        _ if !case.is_server() => Severity::Note,
        None if kind == CauseKind::Gap || case.runs_real_program() => Severity::Error,
        _ if suspect.is_none() || check == Check::Failover => Severity::Note,
        _ => Severity::Advice,
    };
    let message = format!("{} requests{whose} fail in the check {check}: {why}", cause.lost);
    let finding = match suspect {
        Some(Suspect::Field(pointer)) => {
            let field = pointer.rsplit('/').next().filter(|name| name.parse::<usize>().is_err());
            let details = Vec::from_iter(field.map(|field| format!("the field that decides this is `{field}`")));
            Finding { details, ..case.finding(RULE, &pointer, message, vec![check]) }
        }
        Some(Suspect::Edge { document, hint }) => {
            Finding { details: vec![hint], ..case.finding_in(document, RULE, "", message, vec![check]) }
        }
        None => case.finding(RULE, "", message, vec![check]),
    };
    let first = (!cause.error.is_empty()).then(|| format!("first error: {}", cause.error));
    let excuse = (!case.is_server()).then(|| "the clients of a data store are expected to retry".to_owned());
    let details = finding.details.iter().cloned().chain(first).chain(excuse).collect();
    // Give only advice if other workloads share the Service, because they may have caused the loss.
    Finding { severity, details, ..finding }
        .advice_if(severity == Severity::Error && case.workload.has_peers)
        .caused_by(format!("{check}/{}", cause_key(kind)))
}

/// The setting that most likely made the requests fail.
enum Suspect {
    /// The field of the workload at this JSON pointer.
    Field(String),
    /// A setting of the ingress controller or load balancer. `document` is the index of the manifest that defines the
    /// route, or the Service if there is no route.
    Edge { document: usize, hint: String },
}

fn suspect(case: &Case<'_>, check: Check, client: Option<ClientKind>, cause: &Cause) -> Option<Suspect> {
    let workload = case.workload;
    let in_failed_container = |pointer: &str| {
        let mut containers = workload.pod().containers.iter();
        let index = containers.position(|container| Some(&container.name) == cause.container.as_ref())?;
        Some(format!("{POD}/containers/{index}{pointer}"))
    };
    let edge = workload.edge.as_ref().filter(|_| client == Some(ClientKind::Edge));
    let at_edge = |hint: &str| {
        let (edge, entry) = edge.zip(workload.entry.as_ref())?;
        let document = edge.route_document.unwrap_or(case.model.services[entry.service].object.document);
        Some(Suspect::Edge { document, hint: format!("{} {hint}", edge.title()) })
    };
    let drains_briefly = edge
        .and_then(|edge| edge.profile.drain_timeout)
        .is_some_and(|timeout| timeout <= workload.facts.answers_in.unwrap_or_default());
    let pointer = match cause.breaker {
        CauseKind::Gap if check == Check::Drain => "/spec/replicas".to_owned(),
        CauseKind::Gap if workload.kind == WorkloadKind::Deployment => "/spec/strategy".to_owned(),
        CauseKind::Gap => "/spec/updateStrategy".to_owned(),
        CauseKind::EarlyStart => case.in_container("/readinessProbe"),
        CauseKind::EarlyEnd => case.in_container("/lifecycle/preStop"),
        CauseKind::CutShort if drains_briefly => {
            return at_edge("cuts the open requests of a removed pod; raise its timeout for connection draining");
        }
        CauseKind::CutShort => grace_pointer(),
        CauseKind::ErrorResponse | CauseKind::Crash => case.in_container(""),
        CauseKind::ContainerEnded => in_failed_container("/lifecycle/preStop")?,
        CauseKind::ContainerLate => in_failed_container("/readinessProbe")?,
        CauseKind::Unregistered => format!("{POD}/readinessGates"),
        CauseKind::EdgeRejected => return at_edge("found no route, was blocked by a policy, or reached its timeout"),
        CauseKind::IdleClosed | CauseKind::Fault | CauseKind::Blocked | CauseKind::Unknown => return None,
    };
    Some(Suspect::Field(pointer))
}

/// Reports a special-purpose test client, such as the keep-alive client, that never got a healthy response and so
/// tested nothing.
fn silent_client(case: &Case<'_>, check: Check, observation: &Observation) -> Option<Finding> {
    let (kind, failure) =
        observation.clients.iter().find_map(|(kind, client)| Some((kind, client.failure.clone()?)))?;
    let message = format!("{} were not tested, because none succeeded before the check", kind.title());
    let finding = Finding { details: vec![failure], ..case.finding(RULE, "", message, vec![check]) };
    Some(finding.advice_if(true).caused_by("no-response"))
}

/// Returns the name that identifies a cause in the ID of a finding. Baselines and SARIF fingerprints store these names,
/// so they never change.
const fn cause_key(kind: CauseKind) -> &'static str {
    match kind {
        CauseKind::ErrorResponse => "badanswer",
        CauseKind::EarlyStart => "earlystart",
        CauseKind::EarlyEnd => "earlyend",
        CauseKind::Crash => "crash",
        CauseKind::Gap => "gap",
        CauseKind::Fault => "fault",
        CauseKind::CutShort => "cutshort",
        CauseKind::IdleClosed => "idleclosed",
        CauseKind::ContainerEnded => "containerended",
        CauseKind::ContainerLate => "containerlate",
        CauseKind::Unregistered => "unregistered",
        CauseKind::EdgeRejected => "edgerejected",
        CauseKind::Blocked => "blocked",
        CauseKind::Unknown => "unknown",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cause_keys_follow_the_stable_json_names() {
        use CauseKind::*;
        let of_pods = [ErrorResponse, EarlyStart, EarlyEnd, Crash, CutShort, IdleClosed, ContainerEnded, ContainerLate];
        for kind in of_pods.into_iter().chain([Gap, Fault, Unregistered, EdgeRejected, Blocked, Unknown]) {
            let json_name = serde_json::to_value(kind).unwrap();
            assert_eq!(cause_key(kind), json_name.as_str().unwrap().to_lowercase());
        }
    }
}
