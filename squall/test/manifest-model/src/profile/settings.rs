//! Interprets the arguments, variables and files of a workload. They reveal which Services the workload connects to,
//! and which ports it may listen on. [`calls`] and [`ports`] find the hosts and the ports in a text.

use std::collections::{BTreeSet, HashMap};

use squall_api::core::v1::Probe;
use squall_lab::scenario::WorkloadKind;
use squall_objects::hosts::Hosts;
use squall_workload::knowledge::COMMANDS;
use squall_workload::probes::probes;
use squall_workload::program::{calls, ports};

use super::leader_election;
use crate::configuration::Configurations;
use crate::links::{Links, Service};
use crate::manifests::Manifests;
use crate::spec::WorkloadSpec;

/// What can be inferred from the configuration of a workload.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// The indexes of the Services that the configuration names.
    pub services: BTreeSet<usize>,
    /// The possible port numbers in the configuration.
    pub ports: BTreeSet<u16>,
    /// Whether the configuration mentions SQLite.
    pub uses_sqlite: bool,
    /// Whether leader election is enabled; `None` if the configuration does not mention it.
    pub leader_election: Option<bool>,
}

/// Resolves host names to the indexes of Services, by the rules of [`Hosts`].
struct ServiceIndex {
    hosts: Hosts,
    indexes: HashMap<String, usize>,
}

impl ServiceIndex {
    fn new(services: &[Service], indexes: impl Iterator<Item = usize>) -> Self {
        let key = |index: usize| format!("{}.{}", services[index].object.name, services[index].object.namespace);
        let indexes = HashMap::from_iter(indexes.map(|index| (key(index), index)));
        let namespaces = services.iter().map(|service| service.object.namespace.clone()).collect();
        Self { hosts: Hosts { services: indexes.keys().cloned().collect(), namespaces, ..Hosts::default() }, indexes }
    }

    fn resolve(&self, host: &str, namespace: &str) -> Option<usize> {
        self.indexes.get(&self.hosts.find(host, namespace)?).copied()
    }
}

impl Settings {
    fn add_text(&mut self, text: &str, namespace: &str, hosts: &ServiceIndex) {
        self.services.extend(calls::possible_hosts(text).filter_map(|host| hosts.resolve(&host, namespace)));
        self.ports.extend(ports::mentioned(text));
    }

    fn merge(&mut self, other: &Self) {
        self.services.extend(&other.services);
        self.ports.extend(&other.ports);
        self.uses_sqlite |= other.uses_sqlite;
        self.leader_election = self.leader_election.or(other.leader_election);
    }
}

/// Returns the settings of each workload.
pub fn read(manifests: &Manifests, links: &Links) -> Vec<Settings> {
    let hosts = ServiceIndex::new(&links.services, 0..links.services.len());
    let mut configurations = Configurations::new(manifests, Settings::merge);
    links.workloads.iter().map(|workload| workload_settings(workload, &hosts, &mut configurations)).collect()
}

/// Returns the indexes of each workload's dependencies. Workload B is a *dependency* of A if A connects to B, and B
/// connects to no other workload. A DaemonSet is never a dependency.
pub fn dependencies(links: &Links, all: &[Settings]) -> Vec<Vec<usize>> {
    let direct: Vec<BTreeSet<usize>> = (all.iter().enumerate())
        .map(|(own, settings)| {
            let others = settings.services.iter().flat_map(|service| &links.services[*service].workloads);
            others.copied().filter(|other| *other != own).collect()
        })
        .collect();
    let is_leaf = |index: &usize| direct[*index].is_empty() && links.workloads[*index].kind != WorkloadKind::DaemonSet;
    direct.iter().map(|others| others.iter().copied().filter(is_leaf).collect()).collect()
}

/// Returns the Service that an `exec` probe connects to. Only the indexes in `candidates` are considered, and host
/// names are resolved relative to `namespace`.
pub fn probed_among<'a>(
    services: &'a [Service],
    candidates: impl Iterator<Item = usize>,
    probe: &Probe,
    namespace: &str,
) -> Option<&'a Service> {
    probed_service(probe, namespace, &ServiceIndex::new(services, candidates)).map(|index| &services[index])
}

fn workload_settings(
    workload: &WorkloadSpec,
    hosts: &ServiceIndex,
    configurations: &mut Configurations<'_, Settings>,
) -> Settings {
    let namespace = workload.object.namespace.as_str();
    let mut settings = Settings::default();
    for container in workload.pod().containers.iter().chain(&workload.pod().init_containers) {
        settings.merge(&configurations.read(workload, container, |settings, name, value| {
            settings.add_text(value, namespace, hosts);
            let text = format!("-{name}={value}").to_ascii_lowercase();
            settings.uses_sqlite |= COMMANDS.embedded_databases.occurs_in(&text);
            settings.leader_election = settings.leader_election.or_else(|| leader_election::switch(&text));
        }));
        let probed = probes(container).filter_map(|probe| probed_service(probe, namespace, hosts));
        settings.services.extend(probed);
    }
    workload.facts.probes_need.iter().for_each(|host| settings.add_text(host, namespace, hosts));
    settings
}

/// Returns the first Service that the command of an `exec` probe names as a host.
fn probed_service(probe: &Probe, namespace: &str, hosts: &ServiceIndex) -> Option<usize> {
    calls::probed_hosts(probe).into_iter().find_map(|host| hosts.resolve(host, namespace))
}
