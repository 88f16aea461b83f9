//! Finds the pods that a Service selects by mistake. An *intruder* is a workload or a Job that matches the Service's
//! selector but does not listen on the target port.

use std::collections::BTreeSet;

use squall_api::core::v1::ServicePort;
use squall_api::labels::{Labels, Selector};
use squall_workload::content::details::Details;
use squall_workload::knowledge::NAMES;
use squall_workload::known_images::repository_name;
use squall_workload::object::Object;
use squall_workload::port_names::is_operational_port;

use super::settings::Settings;
use crate::configuration::operands;
use crate::links::{LinkedWorkload, Links, Service};
use crate::manifests::Manifests;
use crate::route_references::name_stem;

/// The Helm hooks that run while the release is already serving users.
const LIVE_HOOKS: [&str; 2] = ["upgrade", "rollback"];

/// A Job or a CronJob that is an intruder.
#[derive(Debug, Clone)]
pub struct IntrudingJob<'a> {
    /// The object.
    pub object: &'a Object,
    /// The labels of its pods.
    pub labels: Labels,
}

/// The Service ports that send requests to a workload by mistake.
#[derive(Debug, Clone)]
pub struct Intrusions(BTreeSet<(usize, i32)>);

impl Intrusions {
    /// Finds the Service ports for which `workload` is an intruder.
    pub fn find(links: &Links, workload: &LinkedWorkload, settings: &Settings) -> Self {
        let services = workload.services.iter().map(|index| &links.services[*index]);
        let ports = services.flat_map(|service| service.spec.ports.iter().map(move |port| (service, port)));
        let mistaken = ports.filter(|(service, port)| is_intruder(links, settings, service, port, workload));
        Self(mistaken.filter_map(|(service, port)| Self::key(service, port)).collect())
    }

    /// Whether `port` of `service` sends requests to the workload by mistake.
    pub fn contains(&self, service: &Service, port: &ServicePort) -> bool {
        Self::key(service, port).is_some_and(|key| self.0.contains(&key))
    }

    fn key(service: &Service, port: &ServicePort) -> Option<(usize, i32)> {
        Some((service.object.document, shared_port(service, port)?))
    }
}

/// Whether `service` selects `workload` by mistake: another workload serves `port`, and `workload` evidently does not.
fn is_intruder(
    links: &Links,
    settings: &Settings,
    service: &Service,
    port: &ServicePort,
    workload: &LinkedWorkload,
) -> bool {
    let Some(number) = shared_port(service, port) else { return false };
    let is_named_alike = |one: &LinkedWorkload| name_stem(&one.object.name) == name_stem(&service.object.name);
    let serves_it = workload.owner_of_port(number).is_some() || workload.facts.users == Some(true);
    if service.workloads.len() < 2 || serves_it || is_named_alike(workload) {
        return false;
    }
    let selected = service.workloads.iter().map(|index| &links.workloads[*index]);
    let others = selected.filter(|other| other.object.document != workload.object.document);
    let declaring = others.clone().find(|other| other.owner_of_port(number).is_some());
    let Some(server) = declaring.or_else(|| others.clone().find(|other| is_named_alike(other))) else {
        // No workload declares the port or is named like the Service. The only remaining clue is a word such as
        // `worker` in this workload's name or command.
        return others.clone().any(|other| is_worker_of(workload, other, service));
    };
    if is_worker_of(workload, server, service) {
        return true;
    }
    let is_mentioned = u16::try_from(number).is_ok_and(|port| settings.ports.contains(&port));
    let (own, other) = (&workload.pod().containers[0], &server.pod().containers[0]);
    let is_other_image = repository_name(&own.image) != repository_name(&other.image);
    let mut declared = workload.running_containers().flat_map(|container| &container.ports);
    let has_other_port = declared.any(|port| !is_operational_port(&port.name));
    let is_other_program = is_other_image || own.command != other.command;
    let is_version = words(&workload.object.name).any(|word| NAMES.versions.contains(word) || is_numbered(word));
    (is_other_image && has_other_port) || (declaring.is_some() && is_other_program && !is_mentioned && !is_version)
}

/// Returns the Jobs and CronJobs that `service` selects by mistake. Their running pods receive requests for `port`, and
/// refuse those requests.
pub fn intruding_jobs<'a>(
    manifests: &'a Manifests,
    service: &'a Service,
    port: &ServicePort,
) -> impl Iterator<Item = IntrudingJob<'a>> + use<'a> {
    let number = shared_port(service, port).filter(|_| service.selects_untested);
    let selector = Selector::from_map(&service.spec.selector);
    manifests.objects.iter().filter_map(move |object| {
        let number = number.filter(|_| object.namespace == service.object.namespace)?;
        let Details::Job { is_suspended } = object.content.details else { return None };
        let template = &object.content.pods.as_ref()?.template;
        let hooks = object.content.metadata.annotations.get("helm.sh/hook").filter(|hooks| !hooks.is_empty());
        let runs = !is_suspended && hooks.is_none_or(|hooks| LIVE_HOOKS.iter().any(|hook| hooks.contains(hook)));
        // A readiness probe may keep the pod out of the Service.
        let may_be_harmless = template.spec.containers.iter().any(|container| {
            container.readiness_probe.is_some() || container.ports.iter().any(|port| port.container_port == number)
        });
        let labels = &template.metadata.labels;
        (runs && !may_be_harmless && selector.matches(labels)).then(|| IntrudingJob { object, labels: labels.clone() })
    })
}

/// Returns the target port number, to which the Service sends requests on every selected pod.
///
/// Returns `None` for a named port, because the Service then skips the pods that do not declare that name. Also returns
/// `None` for a headless Service, whose clients choose the pods themselves.
fn shared_port(service: &Service, port: &ServicePort) -> Option<i32> {
    port.target_port.as_int().filter(|_| port.protocol == "TCP" && !service.is_headless())
}

/// Whether the name or the command of `workload` has a word such as `worker`. A word is ignored if `server` or the
/// Service's name has it too.
fn is_worker_of(workload: &LinkedWorkload, server: &LinkedWorkload, service: &Service) -> bool {
    let mut own = worker_words(workload).into_iter();
    own.any(|word| !worker_words(server).contains(&word) && !words(&service.object.name).any(|one| one == word))
}

/// Returns the words that mark a worker in the name or the command of `workload`. The option `--workers 4` does not.
fn worker_words(workload: &LinkedWorkload) -> BTreeSet<String> {
    let operands = operands(&workload.pod().containers[0]);
    let all = operands.iter().chain([&workload.object.name]).map(String::as_str).flat_map(words);
    all.filter(|word| NAMES.workers.contains(word)).map(str::to_owned).collect()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric())
}

/// Whether a word is a version such as `v2`.
fn is_numbered(word: &str) -> bool {
    word.strip_prefix('v').is_some_and(|number| number.parse::<u32>().is_ok())
}
