//! The pods that a Service sends requests to although they cannot serve them: pods that are not ready, and *intruders*.
//! An intruder is another workload or a Job whose labels match the selector, and that does not listen on the port.

use squall_api::core::v1::ServicePort;
use squall_api::labels::{Labels, Selector};
use squall_lab::scenario::WorkloadKind;

use super::knowledge::NAMES;
use crate::model::{
    Entry, Model, Object, Service, Workload, is_operational_port, items, name_stem, repository_name, text,
};

/// The Helm hooks that run while a release has users.
const LIVE_HOOKS: [&str; 2] = ["upgrade", "rollback"];

/// Why a Service may publish the addresses of pods that are not ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnreadyAddresses {
    /// Nothing suggests a reason.
    Unneeded,
    /// The workload's configuration names the Service, so its pods may use it to find each other.
    Mentioned,
    /// The setting is probably deliberate: the Service is headless, the pods form a cluster, or they must be reachable
    /// by the apiserver to become ready.
    Deliberate,
}

/// A Job or a CronJob that is an intruder.
#[derive(Debug, Clone)]
pub struct IntrudingJob<'a> {
    /// The object.
    pub object: &'a Object,
    /// The labels of its pods.
    pub labels: Labels,
}

impl Model {
    /// Returns why the Service of a workload's entry publishes pods that are not ready; `None` if it does not.
    #[must_use]
    pub fn unready_addresses(&self, workload: &Workload) -> Option<UnreadyAddresses> {
        let index = workload.entry.as_ref()?.service;
        let service = Some(&self.services[index]).filter(|service| service.spec.publish_not_ready_addresses)?;
        let is_clustered = workload.is_back_end || workload.kind == WorkloadKind::StatefulSet;
        Some(if service.is_headless() || is_clustered || self.is_called_by_apiserver(service) {
            UnreadyAddresses::Deliberate
        } else if workload.settings.services.contains(&index) {
            UnreadyAddresses::Mentioned
        } else {
            UnreadyAddresses::Unneeded
        })
    }

    /// Returns the indexes of the workloads that the Service of an entry selects, without the intruders.
    pub fn servers(&self, entry: &Entry) -> impl Iterator<Item = usize> {
        let service = &self.services[entry.service];
        let selected = service.workloads.iter().copied();
        selected.filter(move |index| !self.is_intruder(service, &entry.port, &self.workloads[*index]))
    }

    /// Whether a workload that a Service selects evidently does not serve a port that another workload serves.
    #[must_use]
    pub fn is_intruder(&self, service: &Service, port: &ServicePort, workload: &Workload) -> bool {
        let Some(number) = shared_port(service, port) else { return false };
        let is_named_alike = |one: &Workload| name_stem(&one.object.name) == name_stem(&service.object.name);
        if service.workloads.len() < 2 || workload.owner_of_port(number).is_some() || is_named_alike(workload) {
            return false;
        }
        let selected = service.workloads.iter().map(|index| &self.workloads[*index]);
        let others = selected.filter(|other| other.object.document != workload.object.document);
        let declaring = others.clone().find(|other| other.owner_of_port(number).is_some());
        let Some(server) = declaring.or_else(|| others.clone().find(|other| is_named_alike(other))) else {
            // No workload shows that it has the port, so only a name or a command can tell them apart.
            return others.clone().any(|other| is_worker_of(workload, other, service));
        };
        if is_worker_of(workload, server, service) {
            return true;
        }
        let is_mentioned = u16::try_from(number).is_ok_and(|port| workload.settings.ports.contains(&port));
        let (own, other) = (&workload.pod().containers[0], &server.pod().containers[0]);
        let is_other_image = repository_name(&own.image) != repository_name(&other.image);
        let mut declared = workload.running_containers().flat_map(|container| &container.ports);
        let has_other_port = declared.any(|port| !is_operational_port(&port.name));
        let is_other_program = is_other_image || own.command != other.command;
        let is_version = words(&workload.object.name).any(|word| NAMES.versions.contains(word) || is_numbered(word));
        (is_other_image && has_other_port) || (declaring.is_some() && is_other_program && !is_mentioned && !is_version)
    }

    /// Returns the Jobs and CronJobs whose pods are endpoints of an entry while they run, and refuse its requests.
    pub fn intruding_jobs(&self, entry: &Entry) -> impl Iterator<Item = IntrudingJob<'_>> {
        let service = &self.services[entry.service];
        let number = shared_port(service, &entry.port).filter(|_| service.selects_untested);
        let selector = Selector::from_map(&service.spec.selector);
        self.objects.iter().filter_map(move |object| {
            let number = number.filter(|_| object.namespace == service.object.namespace)?;
            let template = match object.kind_name() {
                "Job" => &object.json["spec"]["template"],
                "CronJob" => &object.json["spec"]["jobTemplate"]["spec"]["template"],
                _ => return None,
            };
            let labels: Labels = serde_json::from_value(template["metadata"]["labels"].clone()).ok()?;
            let hooks = text(&object.json, "/metadata/annotations/helm.sh~1hook");
            let runs = object.json["spec"]["suspend"] != true
                && (hooks.is_empty() || LIVE_HOOKS.iter().any(|hook| hooks.contains(hook)));
            // A readiness probe may keep the pod out of the Service.
            let may_be_harmless = items(template, "/spec/containers").any(|container| {
                container["readinessProbe"].is_object()
                    || items(container, "/ports").any(|port| port["containerPort"] == number)
            });
            (runs && !may_be_harmless && selector.matches(&labels)).then_some(IntrudingJob { object, labels })
        })
    }
}

/// Returns the port to which a Service sends requests on all pods that it selects. A named port leaves out the pods
/// that do not declare it, and the clients of a headless Service choose their pods themselves.
fn shared_port(service: &Service, port: &ServicePort) -> Option<i32> {
    port.target_port.as_int().filter(|_| port.protocol == "TCP" && !service.is_headless())
}

/// Whether the name or the command of a workload marks it as a worker, with a word that neither `server` nor the
/// Service has.
fn is_worker_of(workload: &Workload, server: &Workload, service: &Service) -> bool {
    let mut words_of_worker = NAMES.workers.iter().filter(|word| has_word(workload, word));
    words_of_worker.any(|word| !has_word(server, word) && !words(&service.object.name).any(|one| one == word))
}

/// Whether a word is in the name of a workload, or in its command outside the options. `--workers 4` marks no worker.
fn has_word(workload: &Workload, word: &str) -> bool {
    let container = &workload.pod().containers[0];
    let arguments = container.command.iter().chain(&container.args).flat_map(|text| text.split_whitespace());
    let arguments = arguments.filter(|argument| !argument.starts_with('-'));
    arguments.chain([workload.object.name.as_str()]).flat_map(words).any(|one| one == word)
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric())
}

/// Whether a word is a version such as `v2`.
fn is_numbered(word: &str) -> bool {
    word.strip_prefix('v').is_some_and(|number| number.parse::<u32>().is_ok())
}
