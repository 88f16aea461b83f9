//! Compares the target port of a Service with what its pods declare, probe and log.

use std::collections::BTreeSet;

use squall_api::core::v1::{ContainerPort, Pod, Service, ServicePort};
use squall_api::meta::controller_of;
use squall_workload::port_names::is_operational_port;
use squall_workload::probes::{probe_port, probes};
use squall_workload::selection::{Selected, job_intrudes};
use squall_workload::service_ports;

use super::workload::{containers, top_workload};
use super::{probe, program, service};
use crate::finding::{Finding, Log};
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::status;
use crate::text::mentions;

/// How many workloads without the target port are examined for each Service.
const MAX_WORKLOADS: usize = 20;

/// Finds a target port on which the app does not seem to listen. An app can listen on a port that it does not declare,
/// so this is a cause only if another port evidently serves its users.
pub fn closed(snapshot: &Snapshot, service: &Service, port: &ServicePort, pods: &[&Pod]) -> Option<Finding> {
    let pod = *pods.first().filter(|_| port.protocol == "TCP")?;
    let number = service_ports::resolve(&pod.spec, &port.target_port)?;
    // The kubelet connects to the pod's address, as a client does.
    let mut probed = containers(&pod.spec).flat_map(probes).filter_map(probe_port);
    if probed.any(|port| service_ports::resolve(&pod.spec, &port) == Some(number)) {
        return None;
    }
    let is_declared = pods.iter().any(|pod| service_ports::owner(&pod.spec, number).is_some());
    let has_other_ports = !is_declared && containers(&pod.spec).any(|it| !it.ports.is_empty());
    let is_unknown = has_other_ports && !is_in_settings(snapshot, pod, number);
    let unused = is_unknown.then(|| service::unused_port(snapshot, pod));
    let meant = unused.and_then(|unused| unused.or_else(|| target_of_twin(snapshot, port, pod)));
    let statuses = pod.status.container_statuses.iter().filter(|_| meant.is_some() || !snapshot.is_survey());
    let lines = statuses.filter_map(|it| status::log(snapshot, pod, it)).flat_map(Log::newest_first);
    let listeners: Vec<(i32, &str)> = lines.filter_map(|line| Some((probe::listening_port(line)?, line))).collect();
    let problem = |contrast: String| {
        let message = format!("forwards port {} to port {number}, but {} {contrast}", port.port, Target::of(pod));
        Finding::stuck(Reason::Service, Target::of(service), message)
    };
    let mut on_port = listeners.iter().filter(|(listened, _)| *listened == number).peekable();
    if on_port.peek().is_some() {
        let is_local = on_port.all(|(_, line)| mentions(line, &["127.0.0.1", "localhost", "[::1]"]));
        return is_local.then(|| {
            problem("logs that it listens on localhost, which no other pod can reach".to_owned()).only_if(false)
        });
    }
    let Some(meant) = meant else {
        let only = service_ports::unused(&pod.spec, std::iter::empty());
        if let Some(only) = only.filter(|_| is_unknown && !is_operational_port(&port.name)) {
            return Some(problem(format!("declares only {} for users", only.container_port)).only_if(false));
        }
        let (other, _) = listeners.first().filter(|_| pod.spec.containers.len() == 1)?;
        return Some(problem(format!("logs that it listens on port {other}")).only_if(false));
    };
    let is_logged = listeners.iter().any(|(listened, _)| *listened == meant.container_port);
    let is_certain = is_logged || service_ports::serves_users(&pod.spec, meant);
    // The patch would break an app that does listen on `number`. A second Service may well lead to a second port.
    let has_evidence =
        is_logged || (is_certain && unused.flatten().is_some() && !program::has_unread_settings(snapshot, pod));
    let finding = problem(format!("declares only {} for users", meant.container_port))
        .remedies(service::retarget(service, port, meant).filter(|_| has_evidence));
    let advice = format!("correct the targetPort, or declare port {number} if the app does listen on it");
    Some(finding.advise(advice).only_if(is_certain))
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

/// Finds a selected pod of another workload, such as a worker, that lacks the target port of the other pods.
pub fn foreign_pod(snapshot: &Snapshot, service: &Service, port: &ServicePort, pods: &[&Pod]) -> Option<Finding> {
    let number = port.target_port.as_int()?;
    let (servers, others): (Vec<&Pod>, Vec<&Pod>) =
        pods.iter().partition(|pod| service_ports::owner(&pod.spec, number).is_some());
    let server = *servers.first()?;
    let workload_of = |pod: &Pod| Target::from(top_workload(snapshot, &pod.clone().into()));
    let mut seen = BTreeSet::new();
    let examples = others.into_iter().filter(|pod| controller_of(&pod.metadata).is_none_or(|it| seen.insert(&it.uid)));
    snapshot.at_most(MAX_WORKLOADS, "workloads behind a Service", examples).find_map(|pod| {
        let (intended, foreign) = (workload_of(server), workload_of(pod));
        let servers = [Selected { name: &intended.name, pod: &server.spec }].into_iter();
        let selected = Selected { name: &foreign.name, pod: &pod.spec };
        let is_intruder = match foreign.kind.info().kind {
            "Job" => job_intrudes(&pod.spec, number),
            _ => {
                selected.is_intruder(&service.metadata.name, number, servers, || is_in_settings(snapshot, pod, number))
            }
        };
        (is_intruder && intended != foreign).then(|| {
            let message = format!(
                "selects {foreign} beside {intended}, but only the latter declares port {number}, so some requests fail"
            );
            Finding::stuck(Reason::Service, Target::of(service), message)
                .advise(format!("select a label that only the pods of {intended} have"))
        })
    })
}
