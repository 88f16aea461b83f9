//! Asks a cluster what is broken. Each answer is a *part* of a fault, such as one link or one stopped member.

use std::time::Duration;

use futures_util::future::{join_all, try_join};
use serde::Serialize;
use squall_client::MemberStatus;
use squall_cluster::{Cluster, MemberName, ProcessState, Role, member_of};
use squall_server::faults::{InForce, LinkFault, PodEffect, PodFaultStatus, What};

use crate::faults::in_process::describe_receipt;
use crate::faults::{hang, recognize};

/// The member under which link faults are listed, even if the cluster has no link proxy.
pub(super) const LINKS: MemberName = MemberName { role: Role::Links, index: 0 };
/// The timeout for querying one member.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);

/// One thing that is broken.
#[derive(Debug, Clone, Serialize)]
pub struct Part {
    /// The name in the member, such as `cut-1/0`. For a stopped or frozen process, this is the member's name.
    pub name: String,
    /// The member that has the part.
    pub member: MemberName,
    /// What is broken.
    pub text: String,
    /// The effect so far.
    pub receipt: String,
    /// The affected link, for a link fault.
    #[serde(skip)]
    pub link: Option<LinkFault>,
    /// Whether the fault aims at pods. The member is then only one of those that carry it out.
    #[serde(skip)]
    pub is_on_pods: bool,
    /// The state of the process, if that is what is wrong. A running process does not respond.
    #[serde(skip)]
    pub state: Option<ProcessState>,
    /// Whether the member was stopped with the whole cluster.
    #[serde(skip)]
    pub(super) is_down: bool,
    #[serde(skip)]
    pub(super) unit: Option<&'static str>,
}

/// What healing a part has found.
pub(super) struct Effect {
    pub has_effect: bool,
    pub text: String,
}

/// Returns everything that is broken: the links, and then each member in turn.
pub(super) async fn observe(cluster: &Cluster) -> Vec<Part> {
    let mut parts = match cluster.link_faults().await {
        Ok(faults) => faults.into_iter().filter_map(|fault| Part::of_injection(LINKS, fault)).collect(),
        Err(error) => vec![Part::unreported(LINKS, &format!("{error:#}"))],
    };
    parts.extend(join_all(cluster.members().into_iter().map(|member| ask(cluster, member))).await.concat());
    parts
}

/// Returns the status of each apiserver that responds.
pub(super) async fn statuses(cluster: &Cluster) -> Vec<MemberStatus> {
    let mut running = cluster.members();
    running.retain(|member| member.role == Role::Apiserver && cluster.state(*member).0 == ProcessState::Running);
    let Ok(client) = cluster.client().map(|client| client.with_deadline(QUERY_TIMEOUT)) else { return Vec::new() };
    let ask = async |member: MemberName| client.member_status(&cluster.apiserver_url(member.index)).await.ok();
    join_all(running.into_iter().map(ask)).await.into_iter().flatten().collect()
}

async fn ask(cluster: &Cluster, member: MemberName) -> Vec<Part> {
    match cluster.state(member).0 {
        ProcessState::Paused => return vec![Part::frozen(member)],
        ProcessState::Stopped => return vec![Part { is_down: cluster.is_down(member), ..Part::stopped(member) }],
        ProcessState::Running => {}
    }
    let query = async {
        let client = cluster.fault_client(member)?;
        anyhow::Ok(try_join(client.list(), client.list_pod_faults()).await?)
    };
    let problem = match tokio::time::timeout(QUERY_TIMEOUT, query).await {
        Ok(Ok((own, on_pods))) => {
            let own = own.into_iter().filter_map(|fault| Part::of_injection(member, fault));
            return own.chain(on_pods.into_iter().filter_map(|status| Part::of_pods(member, status))).collect();
        }
        Ok(Err(error)) => format!("{error:#}"),
        Err(_) => format!("no response within {QUERY_TIMEOUT:?}"),
    };
    vec![Part::unreported(member, &problem)]
}

impl Part {
    pub(super) fn of_process(member: MemberName, state: ProcessState, text: &str) -> Self {
        Self { state: Some(state), ..Self::named(member.to_string(), member, text) }
    }

    pub(super) fn named(name: String, member: MemberName, text: &str) -> Self {
        let (text, receipt) = (text.to_owned(), String::new());
        Self { name, member, text, receipt, link: None, is_on_pods: false, state: None, is_down: false, unit: None }
    }

    pub(super) fn frozen(member: MemberName) -> Self {
        Self::of_process(member, ProcessState::Paused, "frozen")
    }

    pub(super) fn stopped(member: MemberName) -> Self {
        Self::of_process(member, ProcessState::Stopped, "not running")
    }

    fn unreported(member: MemberName, problem: &str) -> Self {
        Self::of_process(member, ProcessState::Running, &format!("cannot report its faults: {problem}"))
    }

    fn of_pods(member: MemberName, status: PodFaultStatus) -> Option<Self> {
        let (fault, receipt) = (status.fault?, status.receipt?);
        let part = Self::named(status.name, member, &fault.description);
        // A hang aims at a node rather than at chosen pods.
        if matches!(fault.effect(), PodEffect::Hang | PodEffect::RuntimeDown) {
            let unit = Some(hang::UNIT);
            return Some(Self { receipt: describe_receipt(&receipt, unit), unit, ..part });
        }
        let is_counted = fault.link.is_some() && receipt.count > 0;
        let receipt = if is_counted { format!("{} at {member}", receipt.text) } else { String::new() };
        Some(Self { receipt, is_on_pods: true, ..part })
    }

    fn of_injection(member: MemberName, active: InForce) -> Option<Self> {
        let fault = active.fault?;
        if let Some(What::Node(node)) = &fault.what {
            return Some(Self::stopped(member_of(node)?));
        }
        let effect = recognize(fault.what.as_ref()?)?;
        let receipt = active.receipt.map(|receipt| describe_receipt(&receipt, effect.unit)).unwrap_or_default();
        let link = if let Some(What::Link(link)) = fault.what { Some(link) } else { None };
        Some(Self { receipt, link, unit: effect.unit, ..Self::named(fault.name, member, &effect.text) })
    }

    /// Ends the part. A member that this starts does not serve yet.
    pub(super) async fn heal(&self, cluster: &mut Cluster) -> anyhow::Result<Effect> {
        let back = |text: &str| Effect { has_effect: true, text: format!("{} {text}", self.member) };
        let receipt = match self.state {
            Some(ProcessState::Stopped) => return cluster.start(self.member).map(|()| back("runs again")),
            Some(ProcessState::Paused) => return cluster.resume(self.member).map(|()| back("has resumed")),
            Some(ProcessState::Running) => return Ok(back("responds")),
            None if cluster.has(self.member) => cluster.fault_client(self.member)?.heal(&self.name).await?,
            None => cluster.heal_link_fault(&self.name).await?.unwrap_or_default(),
        };
        let text = if self.is_on_pods { self.receipt.clone() } else { describe_receipt(&receipt, self.unit) };
        Ok(Effect { has_effect: receipt.count > 0, text })
    }
}

/// Returns the name under which a fault was injected. For example, a fault `cut` on two links is active as `cut/0` and
/// `cut/1`, and both have the base name `cut`.
pub(super) fn base_name(name: &str) -> &str {
    match name.rsplit_once('/') {
        Some((base_name, number)) if number.bytes().all(|byte| byte.is_ascii_digit()) => base_name,
        _ => name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn base_name_strips_link_number() {
        let names = ["cut/0", "a/b/12", "cut/x", "cut"];
        assert_eq!(names.map(base_name), ["cut", "a/b", "cut/x", "cut"]);
    }
}
