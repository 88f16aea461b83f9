//! All that the store does not know: the processes, the faults in force, the commands that were run, the load.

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

/// The time between two looks at the members while something happens, and otherwise.
const ALERT: Duration = Duration::from_millis(200);
const CALM: Duration = Duration::from_secs(3);
/// The time between two glances at their processes, which costs them nothing.
const GLANCE: Duration = Duration::from_millis(500);
/// How long after a change more are expected.
const AFTERMATH: Duration = Duration::from_secs(5);

/// What `why` has answered, by the uid of the workload, with the fingerprint that the workload had.
pub type Answers = Arc<BTreeMap<String, (u64, Answer)>>;

/// The surroundings of the store at one moment.
#[derive(Debug, Clone, Default)]
pub struct Surroundings {
    /// Every member.
    pub members: Vec<Standing>,
    /// Whether the lines between members can be cut.
    pub has_links: bool,
    /// Every fault in force.
    pub faults: Vec<Injected>,
    /// The errors for kinds that the user may not read in a cluster that is not Squall's.
    pub left_out: Vec<String>,
    /// The commands that were run from the page, oldest first.
    pub commands: Vec<Command>,
    /// The requests to a service, if there are any.
    pub load: Option<Load>,
    /// The number of the lesson's current step; `None` if there is no lesson.
    pub lesson: Option<usize>,
    /// Which lesson it is, and what its step waits for.
    pub course: (Course, Phase),
    /// Why workloads stand still.
    pub answers: Answers,
}

/// Looks at the members again and again, and tells what it sees. After an act, it looks at once.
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
            Err(error) => tracing::warn!(error = format!("{error:#}"), "cannot look at the cluster"),
        }
        let pause = if stirred.elapsed() < AFTERMATH { ALERT } else { CALM };
        tokio::select! {
            () = acted.notified() => stirred = Instant::now(),
            () = until_one_changes(folder, seen) => {}
            () = sleep(pause) => {}
        }
    }
}

/// Returns when a process is not in the state in which it was seen last.
async fn until_one_changes(folder: &Path, seen: &watch::Sender<Surroundings>) {
    sleep(GLANCE).await;
    // The next look says why it cannot be opened.
    let Ok(cluster) = Cluster::open(folder, Lifetime::Detached) else { return };
    while seen.borrow().members.iter().all(|one| cluster.state(one.member).0 == one.state) {
        sleep(GLANCE).await;
    }
}

/// A command that was run from the page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Command {
    /// Its number.
    pub id: u64,
    /// Its words after `squall`, as the user typed them.
    pub line: String,
    /// The end of its output.
    pub output: String,
    /// Its exit code; `None` while it runs.
    pub code: Option<i32>,
}

/// A lesson.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Course {
    /// Chapter 9: an update that a client drives, and one that is declared.
    #[default]
    Chapter,
    /// The reader's own manifests under `squall test`.
    Manifests,
}

/// A step of a lesson waits for the reader or for the cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Phase {
    /// For the reader.
    #[default]
    Reading,
    /// For the cluster: the button was pressed.
    Doing,
    /// For the reader, since the cluster is not as the text says any more.
    Astray,
    /// For the cluster: the earlier steps are done again.
    SettingUp,
}

/// Requests that users send to a service.
#[derive(Debug, Clone, Default)]
pub struct Load {
    /// `namespace/name` of the service.
    pub service: String,
    /// The latest periods, oldest first.
    pub periods: VecDeque<Period>,
}

impl Surroundings {
    /// Looks at the members of the cluster in a folder. It is opened anew: it may have been scaled.
    pub async fn of(folder: &Path, client: &Client) -> anyhow::Result<Self> {
        let cluster = Cluster::open(folder, Lifetime::Detached)?;
        let (members, faults) = tokio::join!(cluster.standings(client), in_force(&cluster));
        Ok(Self { members, faults, has_links: cluster.options().links, ..Self::default() })
    }

    /// Returns the leader among the members of a role: one that runs, and of apiservers one that a quorum follows.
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
        // A node that shares a process is no member.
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

    /// Whether the containers of a node are gone or frozen.
    pub(crate) fn is_down(&self, node: &str) -> bool {
        self.state_on(node, Role::Runtime) != ProcessState::Running
    }

    /// Whether the members and the faults are drawn as those of another moment.
    pub(crate) fn looks_like(&self, other: &Self) -> bool {
        let member = |one: &Standing| {
            (one.member, one.state, one.role, one.status.as_ref().map(|status| (status.term, status.ready)))
        };
        self.members.iter().map(member).eq(other.members.iter().map(member))
            && self.faults.iter().map(|fault| &fault.name).eq(other.faults.iter().map(|fault| &fault.name))
    }
}

/// Returns the name under which a member is shown: the kubelet and the runtime of a node are that node.
pub fn shown_as(member: MemberName) -> String {
    match member.role {
        Role::Kubelet | Role::Runtime => format!("node-{}", member.index),
        Role::Links | Role::Apiserver | Role::ControllerManager | Role::Crowd => member.to_string(),
    }
}
