//! Finds the pods that a Service selects by mistake. An *intruder* is a workload or a Job that matches the Service's
//! selector but does not listen on the target port.

use std::collections::BTreeSet;

use squall_api::core::v1::ServicePort;
use squall_api::labels::{Labels, Selector};
use squall_workload::content::details::Details;
use squall_workload::object::Object;
use squall_workload::selection::{Selected, job_intrudes, shared_port};

use super::settings::Settings;
use crate::links::{LinkedWorkload, Links, Service};
use crate::manifests::Manifests;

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
        Some((service.object.document, shared_port(&service.spec, port)?))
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
    let Some(number) = shared_port(&service.spec, port) else { return false };
    let all = service.workloads.iter().map(|index| &links.workloads[*index]);
    let others = all.filter(|other| other.object.document != workload.object.document).map(selected);
    let is_mentioned = || u16::try_from(number).is_ok_and(|port| settings.ports.contains(&port));
    workload.facts.users != Some(true)
        && selected(workload).is_intruder(&service.object.name, number, others, is_mentioned)
}

fn selected(workload: &LinkedWorkload) -> Selected<'_> {
    Selected { name: &workload.object.name, pod: workload.pod() }
}

/// Returns the Jobs and CronJobs that `service` selects by mistake. Their running pods receive requests for `port`, and
/// refuse those requests.
pub fn intruding_jobs<'a>(
    manifests: &'a Manifests,
    service: &'a Service,
    port: &ServicePort,
) -> impl Iterator<Item = IntrudingJob<'a>> + use<'a> {
    let number = shared_port(&service.spec, port).filter(|_| service.selects_untested);
    let selector = Selector::from_map(&service.spec.selector);
    manifests.objects.iter().filter_map(move |object| {
        let number = number.filter(|_| object.namespace == service.object.namespace)?;
        let Details::Job { is_suspended } = object.content.details else { return None };
        let template = &object.content.pods.as_ref()?.template;
        let hooks = object.content.metadata.annotations.get("helm.sh/hook").filter(|hooks| !hooks.is_empty());
        let runs = !is_suspended && hooks.is_none_or(|hooks| LIVE_HOOKS.iter().any(|hook| hooks.contains(hook)));
        let labels = &template.metadata.labels;
        (runs && job_intrudes(&template.spec, number) && selector.matches(labels))
            .then(|| IntrudingJob { object, labels: labels.clone() })
    })
}
