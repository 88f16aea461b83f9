//! Finds the users, the main container and the dependencies of each workload.

use std::collections::{BTreeMap, BTreeSet};

use squall_workload::fact::Fact;

use super::app::App;
use super::container_roles::likely_server;
use super::service_selection::Intrusions;
use super::settings;
use super::traffic::{self, Entry};
use crate::links::{LinkedWorkload, Links, Service};
use crate::manifests::Manifests;
use crate::route_references::Routes;
use crate::spec::{Strategy, WorkloadSpec};

/// Returns an [`App`] for each workload, based only on the manifests. No real image has been inspected yet. See
/// [`traffic::entry`] for `choice`.
pub fn infer(manifests: &Manifests, links: &Links, routes: &Routes, choice: usize) -> Vec<App> {
    let settings = settings::read(manifests, links);
    let dependencies = settings::dependencies(links, &settings);
    let needed: BTreeSet<usize> = dependencies.iter().flatten().copied().collect();
    let intrusions: Vec<Intrusions> =
        links.workloads.iter().zip(&settings).map(|(one, settings)| Intrusions::find(links, one, settings)).collect();
    let has_peers = |entry: &Entry| {
        let service = &links.services[entry.service];
        service.workloads.iter().filter(|index| !intrusions[**index].contains(service, &entry.port)).count() > 1
    };
    let app = |(index, (settings, dependencies))| {
        let workload: &LinkedWorkload = &links.workloads[index];
        let is_needed = needed.contains(&index);
        let candidate = traffic::entry(&links.services, workload, &intrusions[index], routes, choice);
        let has_entry = match (workload.facts.users, &candidate) {
            (Some(false), _) => Fact::stated(false, "users"),
            (_, Err(objection)) => objection.clone(),
            (Some(true), Ok(_)) => Fact::stated(true, "users"),
            (None, Ok(entry)) if !entry.is_exposed && !is_needed && is_lone_controller(workload) => {
                Fact::guessed(false, "it watches the Kubernetes API, and nothing names its Service")
            }
            (None, Ok(entry)) => of_service(&links.services[entry.service], entry),
        };
        let entry = candidate.ok().filter(|_| has_entry.value);
        App {
            linked: workload.clone(),
            settings,
            dependencies,
            has_peers: entry.as_ref().is_some_and(has_peers),
            main_container_index: main_container(workload, entry.as_ref()),
            entry,
            inspections: BTreeMap::new(),
            measurement: None,
            runs_images: false,
            has_entry,
            is_needed,
            intrusions: intrusions[index].clone(),
        }
    };
    settings.into_iter().zip(dependencies).enumerate().map(app).collect()
}

/// Whether a workload looks like a single-instance controller. The Service of such a controller is assumed to serve
/// only metrics, regardless of the port's name.
fn is_lone_controller(workload: &LinkedWorkload) -> bool {
    workload.permissions.watches && workload.strategy == Strategy::Recreate && workload.claims().next().is_none()
}

fn of_service(service: &Service, entry: &Entry) -> Fact<bool> {
    let predicate = if entry.is_exposed { "is exposed" } else { "sends requests to it" };
    Fact::declared(true, format!("the Service {} {predicate}", service.object.name))
}

fn main_container(workload: &WorkloadSpec, entry: Option<&Entry>) -> usize {
    let port = entry.and_then(|entry| entry.container_port);
    let owner = port.and_then(|port| workload.owner_of_port(port));
    let containers = &workload.pod().containers;
    let declared = owner.and_then(|owner| containers.iter().position(|container| container.name == owner.name));
    declared.unwrap_or_else(|| likely_server(containers, port))
}
