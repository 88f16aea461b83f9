//! Compares the target port of a Service with what a pod declares, probes, configures and logs.

use serde_json::json;
use squall_api::core::v1::{ContainerPort, Pod, Service, ServicePort};
use squall_workload::knowledge::PORTS;
use squall_workload::port_names::is_operational_port;
use squall_workload::probes::{probe_port, probes};
use squall_workload::selection::{Selected, job_intrudes};
use squall_workload::service_ports;

use super::endpoints::Receiver;
use super::workload::{containers, top_workload};
use super::{command, probe, program, service};
use crate::finding::Finding;
use crate::log::Log;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::Snapshot;
use crate::status;
use crate::text::{listed, mentions};

/// A sign that a pod does not listen on a port.
struct Sign {
    /// A sentence about the pod, without its subject.
    text: String,
    is_certain: bool,
}

/// Finds a target port on which the app in a ready pod does not seem to listen. An app can listen on a port that it
/// does not declare, so this is a cause only if another port evidently serves its users.
pub fn closed(snapshot: &Snapshot, service: &Service, port: &ServicePort, receiver: Receiver<'_>) -> Option<Finding> {
    let Receiver { pod, port: number } = receiver;
    if port.protocol != "TCP" {
        return wrong_protocol(service, port, receiver);
    }
    // The kubelet connects to the pod's address, as a client does.
    let mut probed = containers(&pod.spec).flat_map(probes).filter_map(probe_port);
    if probed.any(|port| service_ports::resolve(&pod.spec, &port) == Some(number)) {
        return None;
    }
    let problem = |Sign { text, is_certain }| {
        let message = format!("forwards port {} to port {number}, but {} {text}", port.port, Target::of(pod));
        Finding::stuck(Reason::Service, Target::of(service), message).only_if(is_certain)
    };
    // Without a `command`, the arguments go to the entrypoint of the image, which is unknown.
    let mut running = service_ports::running_containers(&pod.spec).peekable();
    if running.peek().is_some()
        && running.all(|it| !it.command.is_empty() && command::Line::read(pod, it).serves_nothing())
    {
        let text = "has a command that starts no server".to_owned();
        return Some(problem(Sign { text, is_certain: true }).advise("restore the command of the app"));
    }
    let has_other_ports = service_ports::owner(&pod.spec, number).is_none() && declared(pod).next().is_some();
    let is_unknown = has_other_ports && !is_in_settings(snapshot, pod, number);
    let unused = is_unknown.then(|| service::unused_port(snapshot, pod));
    let meant = unused.and_then(|unused| unused.or_else(|| target_of_twin(snapshot, port, pod)));
    let statuses = pod.status.container_statuses.iter().filter(|_| meant.is_some() || !snapshot.is_survey());
    let lines = statuses.filter_map(|it| status::log(snapshot, pod, it)).flat_map(Log::newest_first);
    let listeners: Vec<(i32, &str)> = lines.filter_map(|line| Some((probe::listening_port(line)?, line))).collect();
    let is_logged = |port: i32| listeners.iter().any(|(listened, _)| *listened == port);
    let is_local = |line: &str| mentions(line, &["127.0.0.1", "localhost", "[::1]"]);
    if listeners.iter().any(|(listened, line)| *listened == number && !is_local(line)) {
        return None;
    }
    let by_settings = against_settings(snapshot, receiver, is_logged);
    let is_moved = by_settings.as_ref().is_some_and(|sign| sign.is_certain);
    if is_logged(number) {
        let text = "logs that it listens on localhost, which no other pod can reach".to_owned();
        return Some(problem(Sign { text, is_certain: is_moved }));
    }
    let Some(meant) = meant else {
        let by_ports = (is_unknown && !is_operational_port(&port.name))
            .then(|| format!("declares only {}", listed(declared(pod), " and ")));
        let logged = listeners.first().filter(|_| pod.spec.containers.len() == 1);
        let by_log = logged.map(|(other, _)| format!("logs that it listens on port {other}"));
        let sign = by_settings.or(by_ports.or(by_log).map(|text| Sign { text, is_certain: false }))?;
        return Some(problem(sign).advise(format!("make the app listen on port {number}, or correct the targetPort")));
    };
    let is_certain = is_moved || is_logged(meant.container_port) || service_ports::serves_users(&pod.spec, meant);
    // The patch would break an app that does listen on `number`. A second Service may well lead to a second port.
    let has_evidence = is_logged(meant.container_port)
        || (is_certain && unused.flatten().is_some() && !program::has_unread_settings(snapshot, pod));
    let finding = problem(Sign { text: format!("declares only {} for users", meant.container_port), is_certain })
        .remedies(service::retarget(service, port, meant).filter(|_| has_evidence));
    Some(finding.advise(format!("correct the targetPort, or declare port {number} if the app does listen on it")))
}

/// Asks the workload model whether the settings of a pod leave its target port closed. That is certain if they opened
/// the port in the preceding revision, or if the log agrees.
fn against_settings(snapshot: &Snapshot, receiver: Receiver<'_>, is_logged: impl Fn(i32) -> bool) -> Option<Sign> {
    let Receiver { pod, port: number } = receiver;
    let ports = (!snapshot.is_survey()).then(|| program::ports(snapshot, pod, number))??;
    let is_closed = !ports.preceding.is_empty() && !ports.listening.contains(&number);
    // A setting for a declared port says nothing about the other ports of the pod.
    let other = ports.configured.iter().copied().find(|other| declared(pod).all(|port| port != *other));
    let other = other.filter(|_| !is_in_settings(snapshot, pod, number));
    let text = match other {
        Some(other) => format!("is configured to listen on port {other}"),
        None if is_closed => "does not listen there, judging by the changes since its preceding revision".to_owned(),
        None => return None,
    };
    let is_confirmed = ports.preceding.contains(&number) || ports.listening.iter().copied().any(&is_logged);
    Some(Sign { text, is_certain: (is_closed && is_confirmed) || other.is_some_and(is_logged) })
}

fn declared(pod: &Pod) -> impl Iterator<Item = i32> {
    containers(&pod.spec).flat_map(|container| &container.ports).map(|port| port.container_port)
}

/// Finds a UDP or SCTP port of a Service that leads to a TCP port. Manifests often omit the protocol of a container's
/// port, so this is certain only if the pod speaks HTTP there.
fn wrong_protocol(
    service: &Service,
    port: &ServicePort,
    Receiver { pod, port: number }: Receiver<'_>,
) -> Option<Finding> {
    let declared = || containers(&pod.spec).flat_map(|it| &it.ports).filter(|it| it.container_port == number);
    let has_tcp_twin = service::port(service, port.port).is_some_and(|twin| twin.protocol == "TCP");
    service_ports::owner(&pod.spec, number).filter(|_| !has_tcp_twin && declared().all(|it| it.protocol == "TCP"))?;
    let mut http_probes = containers(&pod.spec).flat_map(probes).filter_map(|probe| probe.handler.http_get.as_ref());
    let is_http = declared().any(|it| PORTS.user_names.contains(&it.name))
        || http_probes.any(|probe| service_ports::resolve(&pod.spec, &probe.port) == Some(number));
    let index = service.spec.ports.iter().position(|own| own == port)?;
    let patch = json!([{"op": "replace", "path": format!("/spec/ports/{index}/protocol"), "value": "TCP"}]);
    let remedy =
        Remedy::new(format!("use TCP for port {}", port.port), [Action::json_patch(Target::of(service), patch)]);
    let (protocol, pod) = (&port.protocol, Target::of(pod));
    let message = format!("forwards only {protocol} on port {}, but port {number} of {pod} is TCP", port.port);
    Some(Finding::stuck(Reason::Service, Target::of(service), message).remedies([remedy]).only_if(is_http))
}

/// Returns the container port to which another Service of `pod` forwards a port with the same number and name.
fn target_of_twin<'a>(snapshot: &Snapshot, port: &ServicePort, pod: &'a Pod) -> Option<&'a ContainerPort> {
    let ports =
        service::selecting(snapshot, &pod.metadata.namespace, &pod.metadata.labels).flat_map(|it| &it.spec.ports);
    ports.filter(|twin| twin.port == port.port && twin.name == port.name).find_map(|twin| {
        let number = service_ports::resolve(&pod.spec, &twin.target_port)?;
        containers(&pod.spec).flat_map(|it| &it.ports).find(|it| it.container_port == number)
    })
}

/// Whether a pod's settings name a port. The port of another host, as in `cart:80`, does not count.
fn is_in_settings(snapshot: &Snapshot, pod: &Pod, port: i32) -> bool {
    let is_of_other_host = |text: &str| {
        text.split_once(&format!(":{port}"))
            .is_some_and(|(host, _)| host.ends_with(char::is_alphabetic) && !host.ends_with("localhost"))
    };
    program::any_setting(snapshot, pod, |text| {
        let words = text.split_whitespace().filter(|word| !is_of_other_host(word));
        words
            .flat_map(|word| word.split(|letter: char| !letter.is_ascii_digit()))
            .any(|digits| digits.parse() == Ok(port))
    })
}

/// Diagnoses `pod` if it belongs to another workload than the `others` behind a Service, and lacks their target port.
/// Such a pod is a worker, for example.
pub fn foreign_pod(
    snapshot: &Snapshot,
    service: &Service,
    port: &ServicePort,
    pod: &Pod,
    others: &[&Pod],
) -> Option<Finding> {
    let number = port.target_port.as_int().filter(|number| service_ports::owner(&pod.spec, *number).is_none())?;
    let server = *others.iter().find(|other| service_ports::owner(&other.spec, number).is_some())?;
    let workload_of = |pod: &Pod| Target::from(top_workload(snapshot, &pod.clone().into()));
    let (intended, foreign) = (workload_of(server), workload_of(pod));
    let servers = [Selected { name: &intended.name, pod: &server.spec }].into_iter();
    let selected = Selected { name: &foreign.name, pod: &pod.spec };
    let is_intruder = match foreign.kind.info().kind {
        "Job" => job_intrudes(&pod.spec, number),
        _ => selected.is_intruder(&service.metadata.name, number, servers, || is_in_settings(snapshot, pod, number)),
    };
    (is_intruder && intended != foreign).then(|| {
        let message = format!("selects {foreign} beside {intended}, but only the latter declares port {number}");
        Finding::stuck(Reason::Service, Target::of(service), message)
            .advise(format!("select a label that only the pods of {intended} have"))
    })
}
