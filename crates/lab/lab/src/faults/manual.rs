//! Lists and heals the faults that a user injected with `squall fault`. A member may have lost its faults, or have been
//! killed in another way, so every cluster process (member) is queried.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::try_join;
use serde::Serialize;
use squall_cluster::{Cluster, MemberName, ProcessState, Role, member_of};
use squall_referee::evidence::{self, Harm};
use squall_server::faults::{InForce, LinkFault, PodEffect, PodFaultStatus, Receipt, What};

use super::in_process::describe_receipt;
use super::manual_log::FaultLog;
use super::pods::writes::restore_all_images;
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
    /// Whether the fault aims at pods. The member is then only one of those that carry it out.
    #[serde(skip)]
    pub is_on_pods: bool,
    #[serde(skip)]
    has_effect: bool,
    /// The unit of the count in the receipt.
    #[serde(skip)]
    unit: Option<&'static str>,
}

/// Returns all active faults, in member order.
pub async fn active_faults(cluster: &Cluster) -> Vec<InjectedFault> {
    let mut found = shared_link_faults(cluster).await;
    for fault in member_faults(cluster).await {
        match found.iter_mut().find(|known| known.is_part_of(&fault)) {
            Some(known) => append_receipt(&mut known.receipt, &fault.receipt),
            None => found.push(fault),
        }
    }
    found.extend(unreported_pod_faults(cluster, &found.iter().collect::<Vec<_>>()));
    found
}

/// Returns the active faults on pods that no member has reported, for example because they are all frozen.
fn unreported_pod_faults(cluster: &Cluster, reported: &[&InjectedFault]) -> Vec<InjectedFault> {
    // A damaged log is reported when a fault on pods is healed.
    let mut logged = FaultLog::of(cluster.dir()).read(0).unwrap_or_default();
    logged.retain(|fault| {
        fault.is_active()
            && matches!(fault.record.harm, Harm::Pods(_))
            && reported.iter().all(|known| known.name != fault.id)
    });
    let member = MemberName { role: Role::Runtime, index: 0 };
    logged
        .into_iter()
        .map(|fault| InjectedFault { name: fault.id, is_on_pods: true, ..process_fault(member, &fault.record.text) })
        .collect()
}

fn append_receipt(receipts: &mut String, another: &str) {
    if !receipts.is_empty() && !another.is_empty() {
        receipts.push_str("; ");
    }
    receipts.push_str(another);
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
            ProcessState::Running if member.role == Role::Runtime => {
                // A runtime has no other faults. One that an earlier release started may not respond.
                found.extend(query_member(cluster, member).await.into_iter().filter(|fault| fault.is_on_pods));
            }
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
    /// Returns the name without the number that only keeps a fault on pods apart from its predecessors.
    #[must_use]
    pub fn shown_name(&self) -> String {
        if self.is_on_pods { base_name(&self.name) } else { &self.name }.to_owned()
    }

    fn is_part_of(&self, other: &Self) -> bool {
        self.is_on_pods && self.name == other.name
    }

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
        is_on_pods: false,
        has_effect: true,
        unit: None,
    }
}

async fn query_member(cluster: &Cluster, member: MemberName) -> Vec<InjectedFault> {
    let unreachable = |text: String| vec![process_fault(member, &format!("cannot report its faults: {text}"))];
    let fault_client = match cluster.switch(member) {
        Ok(fault_client) => fault_client,
        Err(error) => return unreachable(format!("{error:#}")),
    };
    match tokio::time::timeout(QUERY_TIMEOUT, try_join(fault_client.list(), fault_client.list_pod_faults())).await {
        Ok(Ok((own, on_pods))) => {
            let own = own.into_iter().filter_map(|fault| to_injected_fault(member, fault));
            own.chain(on_pods.into_iter().filter_map(|status| pod_fault(member, status))).collect()
        }
        Ok(Err(error)) => unreachable(format!("{error:#}")),
        Err(_) => unreachable(format!("no response within {QUERY_TIMEOUT:?}")),
    }
}

fn pod_fault(member: MemberName, status: PodFaultStatus) -> Option<InjectedFault> {
    let (fault, receipt) = (status.fault?, status.receipt?);
    let listed =
        InjectedFault { name: status.name, has_effect: receipt.count > 0, ..process_fault(member, &fault.description) };
    // A hang aims at a node rather than at chosen pods.
    if fault.effect() == PodEffect::Hang {
        let unit = Some(super::hang::UNIT);
        return Some(InjectedFault { receipt: describe_receipt(&receipt, unit), unit, ..listed });
    }
    let receipt =
        if fault.link.is_some() && listed.has_effect { format!("{} at {member}", receipt.text) } else { String::new() };
    Some(InjectedFault { receipt, is_on_pods: true, ..listed })
}

fn to_injected_fault(member: MemberName, active: InForce) -> Option<InjectedFault> {
    let fault = active.fault?;
    if let Some(What::Node(node)) = &fault.what {
        return Some(process_fault(member_of(node)?, "not running"));
    }
    let has_effect = active.receipt.as_ref().is_some_and(|receipt| receipt.count > 0);
    let effect = recognize(fault.what.as_ref()?)?;
    let receipt = active.receipt.map(|receipt| describe_receipt(&receipt, effect.unit)).unwrap_or_default();
    let link = if let Some(What::Link(link)) = fault.what { Some(link) } else { None };
    Some(InjectedFault {
        name: fault.name,
        member,
        text: effect.text,
        receipt,
        link,
        is_on_pods: false,
        has_effect,
        unit: effect.unit,
    })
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
            match (receipt(cluster, &fault).await, healed.iter_mut().find(|known| known.fault.is_part_of(&fault))) {
                (Ok(another), Some(HealResult { receipt: Ok(receipts), fault: known })) => {
                    known.has_effect |= fault.has_effect;
                    append_receipt(receipts, &another);
                }
                (receipt, _) => healed.push(HealResult { fault, receipt }),
            }
        }
    }
    let unreported = unreported_pod_faults(cluster, &healed.iter().map(|result| &result.fault).collect::<Vec<_>>());
    healed.extend(
        unreported.into_iter().filter(is_selected).map(|fault| HealResult { fault, receipt: Ok(String::new()) }),
    );
    // Of the parts of one fault, the first that ends gives the receipt.
    for has_effect in [true, false] {
        for HealResult { fault, receipt } in healed.iter_mut().filter(|result| result.fault.has_effect == has_effect) {
            if let Ok(text) = receipt
                && let Err(error) = conclude(cluster, fault, text).await
            {
                *receipt = Err(error);
            }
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

/// Undoes what a healed fault has written to pods, and then records its end.
async fn conclude(cluster: &Cluster, fault: &InjectedFault, text: &str) -> anyhow::Result<()> {
    let log = FaultLog::of(cluster.dir());
    let id = if fault.is_on_pods { &fault.name } else { base_name(&fault.name) };
    let replaces_images =
        fault.is_on_pods && log.read(0)?.iter().any(|logged| logged.id == id && logged.replaces_images);
    if replaces_images {
        restore_all_images(&cluster.client()?, id).await.context("restoring the images; heal the fault again")?;
    }
    let text = if text.is_empty() { &fault.text } else { text }.to_owned();
    let receipt = evidence::Receipt { took_effect: fault.has_effect || replaces_images, failed: false, text };
    log.ended(id, (!fault.is_process_fault()).then_some(receipt))
}

async fn receipt(cluster: &Cluster, fault: &InjectedFault) -> anyhow::Result<String> {
    let receipt = cluster.switch(fault.member)?.heal(&fault.name).await?;
    Ok(if fault.is_on_pods { fault.receipt.clone() } else { describe_effect(&receipt, fault.unit) })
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
