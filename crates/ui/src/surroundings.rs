//! The state outside the store: processes, active faults, commands that were run, and load.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_client::Client;
use squall_cluster::{CROWD, Cluster, Lifetime, MemberName, ProcessState, Role, Standing};
use squall_lab::faults::by_hand::{Injected, in_force, whole};
use squall_why::Answer;
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

use crate::users::Period;

/// The interval between polls of the members after a recent change, and when idle.
const ALERT: Duration = Duration::from_millis(200);
const CALM: Duration = Duration::from_secs(3);
/// The interval between checks of the members' process states, which sends them no requests.
const GLANCE: Duration = Duration::from_millis(500);
/// How long after a change to keep polling at the short interval.
const AFTERMATH: Duration = Duration::from_secs(5);

/// The explanations from `why` by workload UID, each with the workload's fingerprint at the time.
pub type Answers = Arc<BTreeMap<String, (u64, Answer)>>;

/// The state outside the store at one point in time.
#[derive(Debug, Clone, Default)]
pub struct Surroundings {
    /// Every member.
    pub members: Vec<Standing>,
    /// Whether the links between members can be cut.
    pub has_links: bool,
    /// Every active fault.
    pub faults: Vec<Injected>,
    /// The errors for the kinds that the user may not read in an external cluster.
    pub left_out: Vec<String>,
    /// The commands that were run from the UI, oldest first.
    pub commands: Vec<Command>,
    /// The requests to a service, if there are any.
    pub load: Option<Load>,
    /// The number of the lesson's current step; `None` if there is no lesson.
    pub lesson: Option<usize>,
    /// The current lesson, and what its step is waiting for.
    pub course: (Course, Phase),
    /// The explanations for stalled workloads.
    pub answers: Answers,
}

/// Polls the members and publishes their state. Polls immediately when `poll_now` is notified.
pub async fn keep_looking(folder: &Path, client: &Client, seen: &watch::Sender<Surroundings>, acted: &Notify) {
    let mut stirred = Instant::now();
    loop {
        match Surroundings::of(folder, client).await {
            Ok(found) => {
                if !found.looks_like(&seen.borrow()) {
                    stirred = Instant::now();
                }
                seen.send_replace(found);
            }
            Err(error) => tracing::warn!(error = format!("{error:#}"), "failed to poll the cluster"),
        }
        let pause = if stirred.elapsed() < AFTERMATH { ALERT } else { CALM };
        tokio::select! {
            () = acted.notified() => stirred = Instant::now(),
            () = until_one_changes(folder, seen) => {}
            () = sleep(pause) => {}
        }
    }
}

/// Completes when a process is no longer in its last polled state.
async fn until_one_changes(folder: &Path, seen: &watch::Sender<Surroundings>) {
    sleep(GLANCE).await;
    // The next poll reports why the cluster cannot be opened.
    let Ok(cluster) = Cluster::open(folder, Lifetime::Detached) else { return };
    while seen.borrow().members.iter().all(|one| cluster.state(one.member).0 == one.state) {
        sleep(GLANCE).await;
    }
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

/// What a lesson step is waiting for. The variant names appear in the page as `data-phase`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Phase {
    /// Waiting for the user to press the button.
    #[default]
    Reading,
    /// Waiting for the cluster after the button was pressed.
    Doing,
    /// Waiting for the user, because the cluster has left the state that the step describes.
    Astray,
    /// Waiting for the cluster while the earlier steps are replayed.
    SettingUp,
}

/// The requests that are sent to a Service.
#[derive(Debug, Clone, Default)]
pub struct Load {
    /// `namespace/name` of the service.
    pub service: String,
    /// The latest periods, oldest first.
    pub periods: VecDeque<Period>,
}

impl Surroundings {
    /// Polls the members of the cluster in `dir`. The cluster is reopened each time, because it may have been scaled.
    pub async fn of(folder: &Path, client: &Client) -> anyhow::Result<Self> {
        let cluster = Cluster::open(folder, Lifetime::Detached)?;
        let (members, faults) = tokio::join!(cluster.standings(client), in_force(&cluster));
        Ok(Self { members, faults, has_links: cluster.options().links, ..Self::default() })
    }

    /// Returns the running leader among the members of a role. An apiserver must also have a quorum.
    #[must_use]
    pub fn leader(&self, role: Role) -> Option<&Standing> {
        let leads = |one: &&Standing| {
            let is_followed = one.status.as_ref().is_none_or(|status| status.ready);
            one.role == "leader" && one.state == ProcessState::Running && is_followed
        };
        self.of_role(role).filter(leads).max_by_key(|one| one.status.as_ref().map(|status| status.term))
    }

    /// Returns the fault that was injected under a name.
    #[must_use]
    pub fn fault(&self, name: &str) -> Option<&Injected> {
        self.faults.iter().find(|fault| whole(&fault.name) == name)
    }

    pub(crate) fn of_role(&self, role: Role) -> impl Iterator<Item = &Standing> {
        self.members.iter().filter(move |one| one.member.role == role)
    }

    /// Returns the processes that are stopped or frozen.
    pub(crate) fn outages(&self) -> impl Iterator<Item = (MemberName, ProcessState)> {
        let own = self.members.iter().map(|one| (one.member, one.state));
        // A node of a multi-node kubelet is not a member, so its outage appears only as a fault.
        let is_shared =
            |fault: &&Injected| fault.is_of_process() && self.members.iter().all(|one| one.member != fault.member);
        let shared = self.faults.iter().filter(is_shared).map(|fault| (fault.member, ProcessState::Stopped));
        own.filter(|(_, state)| *state != ProcessState::Running).chain(shared)
    }

    /// Returns the state of a node's process with this role.
    pub(crate) fn state_on(&self, node: &str, role: Role) -> ProcessState {
        let index = node.strip_prefix("node-").and_then(|index| index.parse().ok());
        let is_it = |member: MemberName| member == CROWD || (member.role == role && Some(member.index) == index);
        self.outages().find(|(member, _)| is_it(*member)).map_or(ProcessState::Running, |(_, state)| state)
    }

    /// Returns whether a node's containers are stopped or frozen.
    pub(crate) fn is_down(&self, node: &str) -> bool {
        self.state_on(node, Role::Runtime) != ProcessState::Running
    }

    /// Returns whether the members and faults would be drawn the same as those of `other`.
    pub(crate) fn looks_like(&self, other: &Self) -> bool {
        let member = |one: &Standing| {
            (one.member, one.state, one.role, one.status.as_ref().map(|status| (status.term, status.ready)))
        };
        self.members.iter().map(member).eq(other.members.iter().map(member))
            && self.faults.iter().map(|fault| &fault.name).eq(other.faults.iter().map(|fault| &fault.name))
    }
}

/// Returns the display name of a member. A kubelet and its runtime are both shown as their node.
pub fn shown_as(member: MemberName) -> String {
    match member.role {
        Role::Kubelet | Role::Runtime => format!("node-{}", member.index),
        Role::Links | Role::Apiserver | Role::ControllerManager | Role::Crowd => member.to_string(),
    }
}
