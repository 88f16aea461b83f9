//! Infers what kind of program a workload is: whether it has users, and whether a second pod would be safe.

use std::fmt;

use squall_lab::scenario::WorkloadKind;
use squall_workload::fact::{Fact, Setting};

use super::app::App;
use super::{state, users};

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
    /// The workload is a controller that writes to the Kubernetes API without leader election.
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

/// Returns the role of a workload.
pub fn role(workload: &App) -> Fact<Role> {
    let is_store = state::data_store(workload).is_some();
    let has_users = users::has_users(workload);
    let watches = workload.permissions.watches && workload.kind != WorkloadKind::DaemonSet;
    match second_pod(workload).0 {
        Some(reason @ Singleton::DataStore) if is_store => {
            state::is_data_store(workload).implies(Role::Singleton(reason))
        }
        Some(reason) => allows_second_pod(workload).implies(Role::Singleton(reason)),
        None if is_store && workload.kind == WorkloadKind::StatefulSet => {
            state::is_data_store(workload).implies(Role::ReplicatedStore)
        }
        None if has_users.value => has_users.implies(Role::Server),
        None if watches => has_users.implies(Role::Controller { elects_leader: workload.elects_leader() }),
        None => has_users.implies(Role::Worker),
    }
}

/// Returns whether two pods of a workload may run at once.
pub fn allows_second_pod(workload: &App) -> Fact<bool> {
    let (objection, fact) = second_pod(workload);
    fact.settled_by(Setting::new(workload.app_key(), "singleton", objection.is_some()))
}

/// Returns the first reason against a second pod, if there is one. Also returns whether a second pod is allowed, with
/// the strongest evidence for that answer.
fn second_pod(workload: &App) -> (Option<Singleton>, Fact<bool>) {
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
        (Singleton::DataStore, state::data_store(workload)),
        (Singleton::DataStore, declared(is_lone_member, "it is a StatefulSet with one pod")),
        (Singleton::Disk, declared(has_disk, "it has one pod with a persistent volume")),
        (Singleton::NoOverlap, declared(never_overlaps, "its strategy never runs two pods at once")),
        (Singleton::LocalState, state::local_state(workload).filter(|_| workload.entry.is_some())),
    ];
    let objections = objections.iter().filter_map(|(reason, fact)| Some((*reason, fact.as_ref()?)));
    let strongest = objections.clone().rev().max_by_key(|(_, fact)| fact.evidence).map(|(_, fact)| fact.implies(false));
    let presumed = || Fact::guessed(true, "it has one pod, and nothing shows that it keeps state");
    (
        objections.map(|(reason, _)| reason).next(),
        strongest.or_else(|| state::stateless(workload)).unwrap_or_else(presumed),
    )
}
