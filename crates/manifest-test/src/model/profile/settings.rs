//! Reads what the arguments, variables and ConfigMaps of a workload reveal: the Services that it connects to, and the
//! ports that it may listen on.

use std::collections::{BTreeSet, HashMap};

use serde_json::Value;
use squall_api::core::v1::Probe;
use squall_lab::scenario::WorkloadKind;

use super::knowledge::COMMANDS;
use crate::model::{Model, Object, Workload};

/// What can be inferred from the configuration of a workload.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// The indexes of the Services that the configuration names.
    pub services: BTreeSet<usize>,
    /// The numbers in the configuration that may be ports.
    pub ports: BTreeSet<u16>,
    /// Whether the configuration mentions SQLite.
    pub uses_sqlite: bool,
    /// Whether leader election is enabled; `None` if the configuration does not mention it.
    pub leader_election: Option<bool>,
}

/// The Services by namespace and name.
struct ServiceIndex<'a>(HashMap<[&'a str; 2], usize>);

impl<'a> ServiceIndex<'a> {
    fn new(model: &'a Model) -> Self {
        let services = model.services.iter().enumerate();
        Self(services.map(|(index, service)| ([&*service.object.namespace, &service.object.name], index)).collect())
    }

    /// Resolves a host name such as `db`, `db.shop.svc` or `db-0.db` to a Service, relative to `namespace`.
    fn resolve(&self, host: &str, namespace: &str) -> Option<usize> {
        let labels: Vec<&str> = host.splitn(4, '.').collect();
        let find = |namespace: &str, name: &str| self.0.get(&[namespace, name]).copied();
        match labels.as_slice() {
            [name] => find(namespace, name),
            [first, second] => find(second, first).or_else(|| find(namespace, second)),
            [first, second, third, ..] => find(second, first).or_else(|| find(third, second)),
            [] => None,
        }
    }
}

impl Settings {
    fn add_text(&mut self, text: &str, namespace: &str, hosts: &ServiceIndex<'_>) {
        let text = text.to_ascii_lowercase();
        for word in text.split(|c: char| !c.is_ascii_alphanumeric() && c != '.' && c != '-') {
            self.services.extend(hosts.resolve(word, namespace));
            self.ports.extend(word.parse::<u16>().ok());
        }
        let compact = text.replace(['-', '_', '.', '"'], "");
        let is_on = |option: &str| {
            let mut values = compact.split(option).skip(1).filter_map(|rest| rest.lines().next().or(Some("")));
            values.next().map(|value| !["=false", ": false", "=0", ": 0"].iter().any(|off| value.contains(off)))
        };
        self.uses_sqlite |= COMMANDS.embedded_databases.occurs_in(&compact);
        self.leader_election = self.leader_election.or_else(|| is_on("leaderelect"));
    }

    fn merge(&mut self, other: &Self) {
        self.services.extend(&other.services);
        self.ports.extend(&other.ports);
        self.leader_election = self.leader_election.or(other.leader_election);
    }
}

/// Fills in the settings and the dependencies of each workload.
pub fn read(model: &mut Model) {
    let hosts = ServiceIndex::new(model);
    let configurations: HashMap<[&str; 2], Settings> =
        (model.objects_of("Secret").chain(model.objects_of("ConfigMap")))
            .map(|object| ([&*object.namespace, &object.name], configuration_settings(object, &hosts)))
            .collect();
    let all: Vec<Settings> =
        model.workloads.iter().map(|workload| workload_settings(workload, &hosts, &configurations)).collect();
    let direct: Vec<BTreeSet<usize>> = (all.iter().enumerate())
        .map(|(own, settings)| {
            let others = settings.services.iter().flat_map(|service| &model.services[*service].workloads);
            others.copied().filter(|other| *other != own).collect()
        })
        .collect();
    let is_leaf: Vec<bool> = (model.workloads.iter().zip(&direct))
        .map(|(workload, others)| others.is_empty() && workload.kind != WorkloadKind::DaemonSet)
        .collect();
    for ((workload, settings), others) in model.workloads.iter_mut().zip(all).zip(direct) {
        workload.settings = settings;
        workload.dependencies = others.into_iter().filter(|other| is_leaf[*other]).collect();
    }
}

/// Joins a name and its value as `-NAME=VALUE`. The leading dash keeps a name such as `DB` from being mistaken for a
/// host name.
fn assignment(name: &str, value: &str) -> String {
    format!("-{}={value}", name.replace(['_', '.'], "-"))
}

fn configuration_settings(object: &Object, hosts: &ServiceIndex<'_>) -> Settings {
    let mut settings = Settings::default();
    let fields = ["data", "stringData"].into_iter().filter_map(|field| object.json.get(field)?.as_object());
    for (key, value) in fields.flatten() {
        settings.add_text(&assignment(key, value.as_str().unwrap_or_default()), &object.namespace, hosts);
    }
    settings
}

fn workload_settings(
    workload: &Workload,
    hosts: &ServiceIndex<'_>,
    configurations: &HashMap<[&str; 2], Settings>,
) -> Settings {
    let namespace = workload.object.namespace.as_str();
    let mut settings = Settings::default();
    for container in workload.pod().containers.iter().chain(&workload.pod().init_containers) {
        let variables = container.env.iter().map(|variable| assignment(&variable.name, &variable.value));
        for text in container.command.iter().chain(&container.args).cloned().chain(variables) {
            settings.add_text(&text, namespace, hosts);
        }
        let probed = crate::model::probes(container).filter_map(|probe| probed_service(probe, namespace, hosts));
        settings.services.extend(probed);
    }
    workload.facts.probes_need.iter().for_each(|host| settings.add_text(host, namespace, hosts));
    let mut names = BTreeSet::new();
    collect_strings(&workload.object.json["spec"]["template"]["spec"], &mut names);
    names.iter().filter_map(|name| configurations.get(&[namespace, name])).for_each(|other| settings.merge(other));
    settings
}

/// Collects every string in a value. Each may be the name of a ConfigMap or a Secret.
fn collect_strings<'a>(value: &'a Value, strings: &mut BTreeSet<&'a str>) {
    match value {
        Value::String(text) => drop(strings.insert(text)),
        Value::Array(items) => items.iter().for_each(|item| collect_strings(item, strings)),
        Value::Object(fields) => fields.values().for_each(|field| collect_strings(field, strings)),
        _ => {}
    }
}

fn probed_service(probe: &Probe, namespace: &str, hosts: &ServiceIndex<'_>) -> Option<usize> {
    probed_hosts(probe).into_iter().find_map(|host| hosts.resolve(host, namespace))
}

/// Returns the words of an `exec` probe that are in the position of a host name.
fn probed_hosts(probe: &Probe) -> Vec<&str> {
    let command = probe.handler.exec.iter().flat_map(|exec| &exec.command);
    let words: Vec<&str> =
        command.flat_map(|word| word.split([' ', '=', '"', '\''])).filter(|word| !word.is_empty()).collect();
    let after_flag = words.windows(2).filter(|pair| COMMANDS.host_flags.contains(pair[0])).map(|pair| pair[1]);
    let in_url = words.iter().filter_map(|word| word.split_once("://")?.1.rsplit('@').next()?.split([':', '/']).next());
    after_flag.chain(in_url).collect()
}

impl Model {
    /// Returns the Service that an `exec` probe connects to, if that Service belongs to one of the workload's
    /// dependencies.
    #[must_use]
    pub fn probed_dependency(&self, workload: &Workload, probe: &Probe) -> Option<&crate::model::Service> {
        let services = workload.dependencies.iter().flat_map(|index| &self.workloads[*index].services);
        let candidates = services.map(|index| {
            let object = &self.services[*index].object;
            ([&*object.namespace, &*object.name], *index)
        });
        let index = probed_service(probe, &workload.object.namespace, &ServiceIndex(candidates.collect()))?;
        Some(&self.services[index])
    }
}
