//! The state that the UI shows but the cluster's store does not hold: processes, active faults, commands that were run,
//! and load.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use squall_cluster::{MULTI_NODE, MemberName, MemberReport, ProcessState, Role};
use squall_lab::faults::ledger::{ActiveFault, Part};
use squall_why::Explanation;

use crate::load::Period;

/// The explanations from `squall why`, by workload UID.
pub type Explanations = Arc<BTreeMap<String, Explained>>;

/// Why a workload has stalled.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Explained {
    /// The workload's fingerprint, a hash of the state that was explained.
    pub fingerprint: u64,
    pub explanation: Explanation,
    /// The fix that `squall why` recommends first, once it is known.
    pub fix: Option<Fix>,
}

/// A fix with its commands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fix {
    pub summary: String,
    pub commands: Vec<String>,
    pub trade_offs: Vec<String>,
    /// Whether the command box can run the commands.
    pub is_plain: bool,
    /// Whether the fix has worked in a simulated copy of the cluster.
    pub is_verified: bool,
}

/// Whether the timeline has the cluster's current objects.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Freshness {
    #[default]
    Current,
    /// The cluster has made writes that the timeline has not received.
    Behind,
    /// The cluster was deleted. Another one may have its directory now.
    Removed,
}

/// The state outside the store at one point in time.
#[derive(Debug, Clone, Default)]
pub struct Environment {
    /// Every member, which is one process of the cluster.
    pub members: Vec<MemberReport>,
    /// Whether this is a point of the past at which only the faults are known, and not the states of the members.
    pub is_unrecorded: bool,
    /// Whether the objects that are shown with this environment are current.
    pub freshness: Freshness,
    /// The process that drives each unfinished `rolling-update`, by the UID of its new ReplicationController.
    pub update_clients: BTreeMap<String, Option<u32>>,
    /// Every active fault.
    pub faults: Vec<ActiveFault>,
    /// The Forbidden errors for the kinds that the user may not read. This applies only to clusters that Squall does
    /// not run.
    pub left_out: Vec<String>,
    /// Why an external cluster cannot be watched at the moment.
    pub outage: Option<String>,
    /// The commands that were run from the UI, oldest first.
    pub commands: Vec<Command>,
    /// The requests to a service, if there are any.
    pub load: Option<Load>,
    /// The number of the lesson's current step; `None` if there is no lesson.
    pub lesson: Option<usize>,
    /// The current lesson, and what its step is waiting for.
    pub course: (Course, Phase),
    /// The explanations for stalled workloads.
    pub explanations: Explanations,
}

/// A command that was run from the UI.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Command {
    /// The command's ID.
    pub id: u64,
    /// The arguments after `squall`, as the user typed them.
    pub line: String,
    /// The tail of the output.
    pub output: String,
    /// The exit code, or `None` while the command is running.
    pub code: Option<i32>,
}

/// A lesson.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Course {
    /// Compares a client-driven update with a Deployment.
    #[default]
    Chapter,
    /// Runs `squall test` on the user's manifests.
    Manifests,
}

/// What a lesson step is waiting for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Phase {
    /// Waiting for the user to press the button.
    #[default]
    Reading,
    /// Waiting for the cluster after the button was pressed.
    Doing,
    /// Waiting for the user, because the cluster is no longer in the state that the step describes.
    Astray,
    /// Waiting for the cluster while the earlier steps are replayed.
    SettingUp,
}

impl Phase {
    /// Returns the value of the `data-phase` attribute in the page, which the browser tests select on.
    pub const fn attribute(self) -> &'static str {
        match self {
            Self::Reading => "Reading",
            Self::Doing => "Doing",
            Self::Astray => "Astray",
            Self::SettingUp => "SettingUp",
        }
    }
}

/// The requests that are sent to a Service.
#[derive(Debug, Clone, Default)]
pub struct Load {
    /// `namespace/name` of the service.
    pub service: String,
    /// The latest periods, oldest first.
    pub periods: VecDeque<Period>,
    /// Whether the requests are those of an earlier run, which had its own rate.
    pub is_replayed: bool,
}

impl Environment {
    /// Returns the environment of a point at which nothing was recorded about these members.
    pub(crate) fn unrecorded(members: &[MemberName]) -> Self {
        let state = ProcessState::Running;
        let report = |&member| MemberReport { member, state, pid: None, usage: None, role: "", status: None, lag: 0 };
        Self { members: members.iter().map(report).collect(), is_unrecorded: true, ..Self::default() }
    }

    /// Returns the newest revision that an apiserver has reported, or 0.
    pub(crate) fn revision(&self) -> u64 {
        self.members.iter().filter_map(|report| Some(report.status.as_ref()?.revision)).max().unwrap_or(0)
    }

    /// Returns the running leader among the members of a role. Nobody leads unless the apiservers have a quorum.
    #[must_use]
    pub fn leader(&self, role: Role) -> Option<&MemberReport> {
        // The states of processes are more recent than their roles.
        let apiservers = || self.of_role(Role::Apiserver);
        if apiservers().filter(|report| report.state == ProcessState::Running).count() * 2 <= apiservers().count() {
            return None;
        }
        let leads = |report: &&MemberReport| {
            let has_quorum = report.status.as_ref().is_none_or(|status| status.ready);
            report.role == "leader" && report.state == ProcessState::Running && has_quorum
        };
        self.of_role(role).filter(leads).max_by_key(|report| report.status.as_ref().map(|status| status.term))
    }

    /// Returns the fault that was injected under a name.
    #[must_use]
    pub fn fault(&self, name: &str) -> Option<&ActiveFault> {
        self.faults.iter().find(|fault| fault.entry.name == name)
    }

    /// Returns everything that is broken, with its fault.
    pub(crate) fn parts(&self) -> impl Iterator<Item = (&ActiveFault, &Part)> {
        self.faults.iter().flat_map(|fault| fault.parts.iter().map(move |part| (fault, part)))
    }

    /// Returns the faults that have hit a pod itself.
    pub(crate) fn faults_on_pod(&self, namespace: &str, name: &str) -> impl Iterator<Item = &ActiveFault> {
        self.faults.iter().filter(move |fault| fault.hits_pod(namespace, name))
    }

    pub(crate) fn of_role(&self, role: Role) -> impl Iterator<Item = &MemberReport> {
        self.members.iter().filter(move |report| report.member.role == role)
    }

    /// Returns the processes that are stopped or frozen.
    pub(crate) fn outages(&self) -> impl Iterator<Item = (MemberName, ProcessState)> {
        let own = self.members.iter().map(|report| (report.member, report.state));
        // If one process runs all nodes, a single node is not a member. The outage of such a node appears only in the
        // list of faults.
        let shared = self.parts().filter_map(|(_, part)| Some((part.member, part.state?)));
        let shared = shared.filter(|(member, _)| self.members.iter().all(|report| report.member != *member));
        own.filter(|(_, state)| *state != ProcessState::Running).chain(shared)
    }

    /// Returns the state of a node's kubelet or runtime, depending on `role`.
    pub(crate) fn state_on(&self, node: &str, role: Role) -> ProcessState {
        let index = node.strip_prefix("node-").and_then(|index| index.parse().ok());
        let matches = |member: MemberName| member == MULTI_NODE || (member.role == role && Some(member.index) == index);
        self.outages().find(|(member, _)| matches(*member)).map_or(ProcessState::Running, |(_, state)| state)
    }

    /// Returns whether a node's containers are stopped or frozen.
    pub(crate) fn is_down(&self, node: &str) -> bool {
        self.state_on(node, Role::Runtime) != ProcessState::Running
    }

    /// Returns whether the members and faults would be drawn the same as those of `other`.
    pub(crate) fn renders_same(&self, other: &Self) -> bool {
        let member = |report: &MemberReport| {
            (report.member, report.state, report.role, report.status.as_ref().map(|status| (status.term, status.ready)))
        };
        let fault = |it: &ActiveFault| (it.entry.name.clone(), it.entry.state, it.entry.victims.len(), it.parts.len());
        self.members.iter().map(member).eq(other.members.iter().map(member))
            && self.faults.iter().map(fault).eq(other.faults.iter().map(fault))
    }
}

/// Returns the display name of a member. A kubelet and its runtime are both shown as their node.
pub fn display_name(member: MemberName) -> String {
    match member.role {
        Role::Kubelet | Role::Runtime => format!("node-{}", member.index),
        Role::Links | Role::Apiserver | Role::ControllerManager | Role::Crowd => member.to_string(),
    }
}
