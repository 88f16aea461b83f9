//! Lists and heals the faults that a user injected with `squall fault`. There is no central record of these faults, so
//! every cluster process (member) is queried.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use serde::Serialize;
use squall_cluster::{Cluster, MemberName, ProcessState, Role, member_of};
use squall_server::faults::{InForce, LinkFault, Receipt, What};

use super::in_process::describe_receipt;
use super::{Fault, recognize};

/// The member under which link faults are listed, even if the cluster has no link proxy.
const LINKS: MemberName = MemberName { role: Role::Links, index: 0 };

/// The timeout for querying one member.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);

/// The file in the cluster directory that records which fault stopped or froze each process. Such a process cannot
/// report the fault itself.
const NAMES_FILE: &str = "run/faults.json";

/// Maps the name of a fault to the processes that it stopped or froze.
type FaultNames = BTreeMap<String, Vec<MemberName>>;

/// An active fault.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct InjectedFault {
    /// The name to heal the fault by. For a stopped or frozen process, this is the member's name.
    pub name: String,
    /// The member that has the fault.
    pub member: MemberName,
    /// A description of the fault.
    pub text: String,
    /// The fault's effect so far.
    pub receipt: String,
    /// The affected link, for a link fault.
    #[serde(skip)]
    pub link: Option<LinkFault>,
    /// The unit of the count in the receipt.
    #[serde(skip)]
    unit: Option<&'static str>,
}

/// Returns all active faults, in member order.
pub async fn active_faults(cluster: &Cluster) -> Vec<InjectedFault> {
    let mut found = shared_link_faults(cluster).await;
    found.extend(member_faults(cluster).await);
    found
}

/// Returns the link faults that all members apply together.
async fn shared_link_faults(cluster: &Cluster) -> Vec<InjectedFault> {
    match cluster.link_faults().await {
        Ok(faults) => faults.into_iter().filter_map(|fault| to_injected_fault(LINKS, fault)).collect(),
        Err(error) => vec![process_fault(LINKS, &format!("cannot report its faults: {error:#}"))],
    }
}

async fn member_faults(cluster: &Cluster) -> Vec<InjectedFault> {
    let mut found = Vec::new();
    for member in cluster.members() {
        match cluster.state(member).0 {
            ProcessState::Paused => found.push(process_fault(member, "frozen")),
            ProcessState::Stopped => found.push(process_fault(member, "not running")),
            ProcessState::Running if member.role == Role::Runtime => {}
            ProcessState::Running => found.extend(query_member(cluster, member).await),
        }
    }
    found
}

fn fault_names_file(cluster: &Cluster) -> PathBuf {
    cluster.dir().join(NAMES_FILE)
}

fn names(cluster: &Cluster) -> anyhow::Result<FaultNames> {
    let path = fault_names_file(cluster);
    match std::fs::read(&path) {
        Ok(text) => serde_json::from_slice(&text).with_context(|| format!("reading {}", path.display())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(FaultNames::new()),
        Err(error) => Err(error).with_context(|| format!("reading {}", path.display())),
    }
}

fn write_fault_names(cluster: &Cluster, names: &FaultNames) -> anyhow::Result<()> {
    let path = fault_names_file(cluster);
    std::fs::write(&path, serde_json::to_vec(names)?).with_context(|| format!("writing {}", path.display()))
}

/// Records `name` as the fault name of the processes that were just stopped or frozen. `before` lists the faults that
/// were already active.
///
/// # Errors
/// Returns an error if the cluster directory cannot be written.
pub async fn record_fault_name(cluster: &Cluster, name: &str, before: &[InjectedFault]) -> anyhow::Result<()> {
    // Compare the text too: a process that was frozen may now be stopped.
    let is_new = |fault: &InjectedFault| before.iter().all(|old| (&old.name, &old.text) != (&fault.name, &fault.text));
    let now = active_faults(cluster).await;
    let members: Vec<MemberName> =
        now.iter().filter(|fault| fault.is_process_fault() && is_new(fault)).map(|fault| fault.member).collect();
    if members.is_empty() {
        return Ok(());
    }
    let mut names = names(cluster)?;
    // Drop the entries of processes that are running again.
    let is_down = |member: &MemberName| now.iter().any(|fault| fault.is_process_fault() && fault.member == *member);
    names.values_mut().for_each(|members| members.retain(is_down));
    names.retain(|_, members| !members.is_empty());
    names.insert(name.to_owned(), members);
    write_fault_names(cluster, &names)
}

impl InjectedFault {
    /// Returns whether the fault is a stopped or frozen process.
    #[must_use]
    pub fn is_process_fault(&self) -> bool {
        self.name == self.member.to_string()
    }
}

fn process_fault(member: MemberName, text: &str) -> InjectedFault {
    InjectedFault {
        name: member.to_string(),
        member,
        text: text.to_owned(),
        receipt: String::new(),
        link: None,
        unit: None,
    }
}

async fn query_member(cluster: &Cluster, member: MemberName) -> Vec<InjectedFault> {
    let unreachable = |text: String| vec![process_fault(member, &format!("cannot report its faults: {text}"))];
    let fault_client = match cluster.switch(member) {
        Ok(fault_client) => fault_client,
        Err(error) => return unreachable(format!("{error:#}")),
    };
    match tokio::time::timeout(QUERY_TIMEOUT, fault_client.list()).await {
        Ok(Ok(faults)) => faults.into_iter().filter_map(|fault| to_injected_fault(member, fault)).collect(),
        Ok(Err(error)) => unreachable(format!("{error:#}")),
        Err(_) => unreachable(format!("no response within {QUERY_TIMEOUT:?}")),
    }
}

fn to_injected_fault(member: MemberName, active: InForce) -> Option<InjectedFault> {
    let fault = active.fault?;
    if let Some(What::Node(node)) = &fault.what {
        return Some(process_fault(member_of(node)?, "not running"));
    }
    let effect = recognize(fault.what.as_ref()?)?;
    let receipt = active.receipt.map(|receipt| describe_receipt(&receipt, effect.unit)).unwrap_or_default();
    let link = if let Some(What::Link(link)) = fault.what { Some(link) } else { None };
    Some(InjectedFault { name: fault.name, member, text: effect.text, receipt, link, unit: effect.unit })
}

/// Returns an unused fault name, such as `cut-1`. The name is the last word of the fault type, followed by a number.
#[must_use]
pub fn unused_name(cluster: &Cluster, fault: &Fault, taken: &[InjectedFault]) -> String {
    let name = fault.name();
    let word = name.rsplit('-').next().unwrap_or(&name);
    // If the file is unreadable, two faults may share a name and are then healed together.
    let remembered = names(cluster).unwrap_or_default();
    let is_taken =
        |name: &String| remembered.contains_key(name) || taken.iter().any(|fault| base_name(&fault.name) == name);
    (1..).map(|number| format!("{word}-{number}")).find(|name| !is_taken(name)).unwrap_or_default()
}

/// The result of healing one fault.
pub struct HealResult {
    /// The fault before healing.
    pub fault: InjectedFault,
    /// The fault's effect, or an error if it could not be healed.
    pub receipt: anyhow::Result<String>,
}

/// Heals the faults called `name` on all members, or all faults if `name` is `None`. Continues if healing one fault
/// fails.
pub async fn heal(cluster: &mut Cluster, name: Option<&str>) -> Vec<HealResult> {
    let mut remembered = names(cluster).unwrap_or_default();
    let members = name.and_then(|name| remembered.remove(name)).unwrap_or_default();
    let is_selected = |fault: &InjectedFault| {
        let is_remembered = fault.is_process_fault() && members.contains(&fault.member);
        is_remembered || name.is_none_or(|name| fault.name == name || base_name(&fault.name) == name)
    };
    let mut healed = Vec::new();
    for fault in shared_link_faults(cluster).await.into_iter().filter(is_selected) {
        let receipt = cluster.heal_link_fault(&fault.name).await;
        let receipt = receipt.map(|receipt| receipt.map(|receipt| describe_effect(&receipt, None)).unwrap_or_default());
        healed.push(HealResult { fault, receipt });
    }
    let mut started = Vec::new();
    // Heal stopped and frozen members first, because only a running member can report its faults.
    for fault in member_faults(cluster).await.into_iter().filter(is_selected) {
        let result = match cluster.state(fault.member).0 {
            ProcessState::Paused => cluster.resume(fault.member),
            ProcessState::Stopped => {
                started.push(fault.member);
                cluster.start(fault.member)
            }
            ProcessState::Running => continue,
        };
        healed.push(HealResult { fault, receipt: result.map(|()| String::new()) });
    }
    // A member that was just started has no faults and cannot respond yet.
    let may_be_broken = |fault: &InjectedFault| is_selected(fault) && !started.contains(&fault.member);
    for fault in member_faults(cluster).await.into_iter().filter(may_be_broken) {
        if cluster.state(fault.member).0 == ProcessState::Running {
            let receipt = receipt(cluster, &fault).await;
            healed.push(HealResult { fault, receipt });
        }
    }
    if name.is_none() {
        remembered.clear();
    }
    if !members.is_empty() || name.is_none() {
        // Ignore write errors: stale names are removed when the next fault name is recorded.
        write_fault_names(cluster, &remembered).ok();
    }
    healed
}

async fn receipt(cluster: &Cluster, fault: &InjectedFault) -> anyhow::Result<String> {
    let receipt = cluster.switch(fault.member)?.heal(&fault.name).await?;
    Ok(describe_effect(&receipt, fault.unit))
}

/// Describes the receipt of a healed fault, and points out if it affected nothing.
fn describe_effect(receipt: &Receipt, unit: Option<&str>) -> String {
    let text = describe_receipt(receipt, unit);
    if receipt.count == 0 { format!("no effect: {text}") } else { text }
}

/// Returns the name under which a fault was injected. For example, a fault `cut` on two links is active as `cut/0` and
/// `cut/1`, and both have the base name `cut`.
#[must_use]
pub fn base_name(name: &str) -> &str {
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
