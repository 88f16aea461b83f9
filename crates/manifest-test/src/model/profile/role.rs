//! Infers what kind of program a workload is: whether it has users, and whether a second pod would be safe.

use std::collections::BTreeSet;
use std::fmt;

use squall_lab::scenario::WorkloadKind;

use super::fact::{Fact, Setting};
use super::state;
use super::summary::Profile;
use crate::model::{Model, Strategy, Workload, likely_server, permissions, traffic};

/// What kind of program a workload is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Serves users with interchangeable pods.
    Server,
    /// Must not get a second pod. May have users.
    Singleton(Singleton),
    /// A data store with several replicas. Its clients know all replicas and reconnect by themselves.
    ReplicatedStore,
    /// Watches the Kubernetes API and has no users.
    Controller {
        /// Whether its pods elect a leader.
        elects_leader: bool,
    },
    /// Has no users: a queue worker, an agent or an exporter.
    Worker,
}

/// Why a workload must not get a second pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Singleton {
    /// The user has stated that the workload is a singleton.
    Stated,
    /// The workload is a StatefulSet with one pod, or its image is a data store.
    DataStore,
    /// The workload has a persistent volume.
    Disk,
    /// The workload seems to keep state inside the pod, although its strategy runs two pods during a rollout.
    LocalState,
    /// The workload's strategy never runs two pods at once.
    NoOverlap,
    /// The workload is a controller that writes without leader election.
    NoLeaderElection,
}

impl fmt::Display for Role {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(match self {
            Self::Server => "server",
            Self::Singleton(Singleton::DataStore) => "data store",
            Self::Singleton(_) => "singleton",
            Self::ReplicatedStore => "replicated data store",
            Self::Controller { elects_leader: true } => "controller with leader election",
            Self::Controller { elects_leader: false } => "controller",
            Self::Worker => "worker",
        })
    }
}

/// Fills in the main container and the role of each workload, and its entry: the Service port through which users reach
/// it.
pub fn assign(model: &mut Model) {
    let routes = traffic::routes(model);
    let accounts = permissions::by_account(model);
    let needed: BTreeSet<usize> = model.workloads.iter().flat_map(|workload| workload.dependencies.clone()).collect();
    for index in 0..model.workloads.len() {
        let entry = traffic::entry(model, &model.workloads[index], &routes);
        let has_peers = entry.as_ref().is_ok_and(|entry| model.servers(entry).count() > 1);
        let service = entry.as_ref().map(|entry| model.services[entry.service].object.name.clone()).unwrap_or_default();
        let workload = &mut model.workloads[index];
        let account = Some(workload.pod().service_account_name.as_str()).filter(|name| !name.is_empty());
        let key = [&workload.object.namespace, account.unwrap_or("default")].map(str::to_owned);
        workload.permissions = accounts.get(&key).copied().unwrap_or_default();
        // A workload that watches the API, uses `Recreate`, has no claims and has no dependents is a controller. Its
        // Service exists only for metrics scraping, regardless of the port's name.
        let is_lone_controller = workload.permissions.watches
            && workload.strategy == Strategy::Recreate
            && workload.claims().next().is_none()
            && !needed.contains(&index);
        let entry = entry.and_then(|entry| match workload.facts.users {
            Some(false) => Err(Fact::stated(false, "users")),
            None if is_lone_controller && !entry.is_exposed => {
                Err(Fact::guessed(false, "it watches the Kubernetes API, and nothing names its Service"))
            }
            Some(true) | None => Ok(entry),
        });
        workload.entry = entry.clone().ok();
        workload.has_peers = has_peers && workload.entry.is_some();
        workload.main_container_index = main_container(workload);
        let has_users = match &entry {
            Err(_) if workload.facts.users == Some(false) => Fact::stated(false, "users"),
            Err(objection) => objection.clone(),
            Ok(_) if workload.facts.users.is_some() => Fact::stated(true, "users"),
            Ok(entry) if entry.is_exposed => Fact::declared(true, format!("the Service {service} is exposed")),
            Ok(entry) if entry.container_port.is_some() && traffic::listens(workload, entry).is_guessed() => {
                traffic::listens(workload, entry)
            }
            Ok(_) => Fact::declared(true, format!("the Service {service} sends requests to it")),
        };
        let is_needed = needed.contains(&index);
        workload.profile = profile(workload, has_users, is_needed);
        workload.role = workload.profile.role.value;
        workload.is_back_end = workload.profile.is_data_store.value;
    }
}

fn profile(workload: &Workload, has_users: Fact<bool>, is_needed: bool) -> Profile {
    let setting = |key, value: bool| Setting::new(&workload.object.name, key, value);
    let has_users = Fact { setting: Some(setting("users", has_users.value)), ..has_users };
    let store = state::data_store(workload).map(|fact| fact.settled_by(setting("dataStore", true)));
    let (singleton, allows_second_pod) = second_pod(workload, store.as_ref());
    let allows_second_pod = allows_second_pod.settled_by(setting("singleton", singleton.is_some()));
    let watches = workload.permissions.watches && workload.kind != WorkloadKind::DaemonSet;
    let role = match (singleton, &store) {
        (Some(Singleton::DataStore), Some(store)) => store.implies(Role::Singleton(Singleton::DataStore)),
        (Some(reason), _) => allows_second_pod.implies(Role::Singleton(reason)),
        (None, Some(store)) if workload.kind == WorkloadKind::StatefulSet => store.implies(Role::ReplicatedStore),
        _ if has_users.value => has_users.implies(Role::Server),
        _ if watches => has_users.implies(Role::Controller { elects_leader: workload.elects_leader() }),
        _ => has_users.implies(Role::Worker),
    };
    let is_data_store = store.unwrap_or_else(|| match workload.facts.data_store {
        Some(stated) => Fact::stated(stated, "dataStore"),
        None if workload.kind == WorkloadKind::StatefulSet && is_needed => {
            Fact::guessed(true, "it is a StatefulSet that another workload connects to")
        }
        None => Fact::guessed(false, "neither its image nor its name or port suggests one"),
    });
    Profile {
        role,
        is_data_store: Fact { setting: Some(setting("dataStore", is_data_store.value)), ..is_data_store },
        allows_second_pod,
        has_users,
        listens: listens(workload),
        containers: Vec::new(),
    }
}

/// Returns whether the app listens on the port of its entry; `None` if it has no entry.
pub fn listens(workload: &Workload) -> Option<Fact<bool>> {
    let listens = traffic::listens(workload, workload.entry.as_ref()?);
    Some(listens.settled_by(Setting::new(&workload.object.name, "users", true)))
}

fn main_container(workload: &Workload) -> usize {
    let port = workload.entry.as_ref().and_then(|entry| entry.container_port);
    let owner = port.and_then(|port| workload.owner_of_port(port));
    let containers = &workload.pod().containers;
    let declared = owner.and_then(|owner| containers.iter().position(|container| container.name == owner.name));
    declared.unwrap_or_else(|| likely_server(containers, port))
}

/// Returns the first reason against a second pod, and the strongest evidence for or against one.
fn second_pod(workload: &Workload, store: Option<&Fact<bool>>) -> (Option<Singleton>, Fact<bool>) {
    if let Some(is_singleton) = workload.facts.singleton {
        return (is_singleton.then_some(Singleton::Stated), Fact::stated(!is_singleton, "singleton"));
    }
    let most = workload.autoscaler.as_ref().map_or(workload.replicas, |autoscaler| autoscaler.max);
    if workload.kind == WorkloadKind::DaemonSet {
        return (None, Fact::declared(true, "it is a DaemonSet"));
    } else if most > 1 {
        return (None, Fact::declared(true, format!("it runs up to {most} pods")));
    }
    let declared = |applies: bool, reason: &str| applies.then(|| Fact::declared(false, reason));
    let is_controller = workload.entry.is_none() && workload.permissions.watches;
    let may_conflict = is_controller && workload.permissions.writes && !workload.elects_leader();
    let is_lone_member = workload.kind == WorkloadKind::StatefulSet && !is_controller;
    let has_disk = workload.claims().next().is_some() || workload.has_inline_disk();
    let never_overlaps = workload.limits().is_none_or(|limits| limits.max_surge == 0);
    let objections = [
        (
            Singleton::NoLeaderElection,
            may_conflict
                .then(|| Fact::guessed(false, "it may write to the Kubernetes API, and shows no leader election")),
        ),
        (Singleton::DataStore, store.cloned()),
        (Singleton::DataStore, declared(is_lone_member, "it is a StatefulSet with one pod")),
        (Singleton::Disk, declared(has_disk, "it has one pod with a persistent volume")),
        (Singleton::NoOverlap, declared(never_overlaps, "its strategy never runs two pods at once")),
        (Singleton::LocalState, state::local_state(workload).filter(|_| workload.entry.is_some())),
    ];
    let objections = objections.iter().filter_map(|(reason, fact)| Some((*reason, fact.as_ref()?)));
    let strongest = objections.clone().rev().max_by_key(|(_, fact)| fact.evidence).map(|(_, fact)| fact.implies(false));
    let presumed = || Fact::guessed(true, "it has one pod, and nothing shows that it keeps state");
    (objections.map(|(reason, _)| reason).next(), strongest.unwrap_or_else(presumed))
}
