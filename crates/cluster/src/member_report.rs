//! A point-in-time report on every member (process) of a cluster: the state of the process, whether it is a leader, and
//! the Raft status of each API server.

use std::time::Duration;

use squall_client::{Client, MemberStatus};
use squall_platform::task::JoinSet;

use crate::cluster::Cluster;
use crate::leaders::elected;
use crate::member::{MemberName, Role};
use crate::process::ProcessState;
use crate::usage::Usage;

/// The timeout of a status request to an API server.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// A point-in-time report on one member.
#[derive(Debug, Clone)]
pub struct MemberReport {
    /// The member name.
    pub member: MemberName,
    /// The state of the member's process.
    pub state: ProcessState,
    /// The PID, if the process has not exited.
    pub pid: Option<i32>,
    /// The CPU and memory usage.
    pub usage: Option<Usage>,
    /// `leader`, `follower` or `standby`; empty for members without such a role.
    pub role: &'static str,
    /// The status of an API server, or `None` if it does not respond.
    pub status: Option<MemberStatus>,
    /// The number of log entries by which an API server trails the most advanced API server. This can be nonzero even
    /// for a leader, if it is partitioned and the others have elected a new leader.
    pub lag: u64,
}

impl Cluster {
    /// Returns a report for every member, in start order. `client` needs the admin's certificate.
    pub async fn member_reports(&self, client: &Client) -> Vec<MemberReport> {
        let client = client.with_deadline(STATUS_TIMEOUT);
        let mut requests = JoinSet::new();
        let members: Vec<_> = self.members().into_iter().map(|member| (member, self.state(member))).collect();
        for (member, (state, _)) in &members {
            if member.role == Role::Apiserver && *state == ProcessState::Running {
                let client = client.clone();
                let endpoint = self.apiserver_url(member.index);
                let member = *member;
                requests.spawn(async move { Some((member, client.member_status(&endpoint).await.ok()?)) });
            }
        }
        // Without a quorum, the elected controller-manager is unknown.
        let leading = elected(&client).await.ok().map(|(holder, _)| holder);
        let mut responses = Vec::new();
        while let Some(response) = requests.join_next().await {
            responses.extend(response.ok().flatten());
        }
        let furthest = responses.iter().map(|(_, status)| status.applied_index).max().unwrap_or(0);
        let report = |(member, (state, pid)): (MemberName, (ProcessState, Option<i32>))| {
            let status = responses.iter().find(|(name, _)| *name == member).map(|(_, status)| status.clone());
            MemberReport {
                member,
                state,
                pid,
                usage: pid.and_then(|pid| self.backend.usage(pid)),
                role: role(member, state, status.as_ref(), leading),
                lag: status.as_ref().map_or(0, |status| furthest.saturating_sub(status.applied_index)),
                status,
            }
        };
        members.into_iter().map(report).collect()
    }
}

fn role(
    member: MemberName,
    state: ProcessState,
    status: Option<&MemberStatus>,
    leading: Option<MemberName>,
) -> &'static str {
    match (member.role, status) {
        (Role::Apiserver, Some(status)) if status.leader == status.id => "leader",
        (Role::Apiserver, Some(_)) => "follower",
        (Role::ControllerManager, _) if leading == Some(member) => "leader",
        (Role::ControllerManager, _) if state == ProcessState::Running && leading.is_some() => "standby",
        _ => "",
    }
}
