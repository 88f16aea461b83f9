//! Heals faults. A fault is healed once its effect is over and its members serve.

use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use squall_cluster::{Cluster, MemberName, ProcessState, Role, own_name};
use squall_platform::time::Instant;
use squall_referee::evidence::Receipt;

use super::entry::{Entry, Mechanism};
use super::listing::ActiveFault;
use super::parts::Part;
use super::{Ledger, Log, POLL_INTERVAL, State, is_overdue, is_supervised};
use crate::faults::pods::writes::restore_all_images;

/// How long a member may take to serve again, and the quorum to return.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a supervisor may take to finish an injection, or to undo its own work.
const SUPERVISOR_TIMEOUT: Duration = Duration::from_secs(10);

/// What to heal.
#[derive(Debug, Clone, Copy)]
pub enum Selection<'a> {
    /// Everything.
    All,
    /// One entry.
    Id(u64),
    /// The faults or the part with this name, or a stopped or frozen member or node.
    Name(&'a str),
}

/// The result of healing one fault.
pub struct Healed {
    /// The fault before healing.
    pub entry: Entry,
    /// What the fault did, or why it is still in force.
    pub effect: anyhow::Result<String>,
    has_effect: bool,
}

impl Healed {
    /// Returns a line for the user, or the error.
    pub fn describe(&self) -> anyhow::Result<String> {
        let Entry { id, name, text, .. } = &self.entry;
        let about =
            if *id == 0 && self.entry.mechanism == Mechanism::Signal { String::new() } else { format!(" ({text})") };
        match &self.effect {
            Ok(effect) if effect.is_empty() => Ok(format!("{name} healed{about}")),
            Ok(effect) => Ok(format!("{name} healed{about}: {effect}")),
            Err(error) => Err(anyhow!("healing {name}{about}: {error:#}")),
        }
    }

    /// Adds to the description of the effect, unless healing has failed.
    fn add(&mut self, more: &str) {
        if let Ok(text) = &mut self.effect {
            text.push_str(if text.is_empty() { "" } else { "; " });
            text.push_str(more);
        }
    }
}

impl Selection<'_> {
    /// Returns whether healing the selection would touch a fault.
    #[must_use]
    pub fn touches(self, fault: &ActiveFault) -> bool {
        self.includes_all_of(&fault.entry) || fault.parts.iter().any(|part| self.includes(&fault.entry, part))
    }

    fn includes_all_of(self, entry: &Entry) -> bool {
        match self {
            Self::All => true,
            Self::Id(id) => entry.id == id,
            Self::Name(name) => entry.name == name || entry.key == name,
        }
    }

    fn includes(self, entry: &Entry, part: &Part) -> bool {
        let is_of_node = |name: &str| {
            matches!(part.member.role, Role::Kubelet | Role::Runtime) && name == format!("node-{}", part.member.index)
        };
        // A kubelet carries out the signals to its runtime.
        let runtime = MemberName { role: Role::Runtime, ..part.member };
        let is_for_runtime = part.member.role == Role::Kubelet && entry.victims == [runtime.to_string()];
        match self {
            _ if self.includes_all_of(entry) => true,
            Self::Name(name) if is_for_runtime => name == runtime.to_string() || is_of_node(name),
            Self::Name(name) => part.name == name || (part.state.is_some() && is_of_node(name)),
            Self::All | Self::Id(_) => false,
        }
    }
}

/// Heals faults, and continues if one of them cannot be healed.
pub async fn heal(cluster: &mut Cluster, selection: Selection<'_>) -> anyhow::Result<Vec<Healed>> {
    let mut ledger = Ledger::lock(cluster).await?;
    let mut healed = ledger.heal(cluster, selection).await;
    // A fault may have become due while its member was frozen.
    if ledger.log.open().iter().any(is_overdue) {
        ledger.update(cluster).await;
    }
    drop(ledger);
    // These supervisors have work of their own to undo, for which they need the lock.
    let has_work = |entry: &Entry| !entry.is_armed() && (entry.is_on_pods() || entry.mechanism == Mechanism::Requests);
    let is_under_way = |entry: &Entry| is_starting(entry) && !has_work(entry) && selection.includes_all_of(entry);
    for result in healed.iter_mut().filter(|it| is_under_way(&it.entry)) {
        *result = heal_after_injection(cluster, result.entry.clone()).await?;
    }
    let start = Instant::now();
    for Healed { entry, effect, .. } in healed.iter_mut().filter(|it| it.effect.is_ok() && has_work(&it.entry)) {
        while is_supervised(entry) && start.elapsed() < SUPERVISOR_TIMEOUT {
            tokio::time::sleep(POLL_INTERVAL).await;
            entry.supervisor = Log::read(cluster.dir())?.entries.get(&entry.id).and_then(|stored| stored.supervisor);
        }
        if is_supervised(entry) {
            *effect = Err(anyhow!("a member that carries the fault does not respond; the fault ends when it does"));
        }
    }
    Ok(healed)
}

/// Heals a fault that another command is injecting, once that has succeeded or failed.
async fn heal_after_injection(cluster: &mut Cluster, entry: Entry) -> anyhow::Result<Healed> {
    let start = Instant::now();
    while Log::read(cluster.dir())?.entries.get(&entry.id).is_some_and(is_starting)
        && start.elapsed() < SUPERVISOR_TIMEOUT
    {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let healed = Ledger::lock(cluster).await?.heal(cluster, Selection::Id(entry.id)).await.pop();
    Ok(healed.unwrap_or_else(|| Healed { entry, effect: Ok("it had not started".to_owned()), has_effect: false }))
}

fn is_starting(entry: &Entry) -> bool {
    matches!(entry.state, State::Starting { .. }) && is_supervised(entry)
}

impl Ledger {
    pub(super) async fn heal(&mut self, cluster: &mut Cluster, selection: Selection<'_>) -> Vec<Healed> {
        let has_fatal = self.log.open().iter().any(|entry| entry.mechanism == Mechanism::FatalToMembers);
        let mut results = self.heal_once(cluster, selection).await;
        // A member that has just met a fatal fault may exit while it is being healed.
        if has_fatal && results.iter().any(|result| result.effect.is_err()) {
            let repeated = self.heal_once(cluster, selection).await;
            // What is still broken has failed again.
            results.retain(|result| result.effect.is_ok() || repeated.is_empty());
            for result in repeated {
                let place = result_of(&mut results, &result.entry);
                *place = result;
            }
        }
        results
    }

    async fn heal_once(&mut self, cluster: &mut Cluster, selection: Selection<'_>) -> Vec<Healed> {
        let mut results = Vec::new();
        // Stopped and frozen members come first, because only a member that runs can end its other faults.
        for (entry, member) in self.revive(cluster, selection, &mut results).await {
            if let Err(error) = wait_until_serving(cluster, &[member]).await {
                result_of(&mut results, &entry).effect = Err(error);
            }
        }
        for fault in self.list(cluster).await {
            for part in fault.parts.iter().filter(|part| part.state.is_none() && selection.includes(&fault.entry, part))
            {
                heal_part(cluster, &fault, part, &mut results).await;
            }
            if selection.includes_all_of(&fault.entry) {
                result_of(&mut results, &fault.entry);
            }
        }
        for result in results.iter_mut().filter(|it| it.effect.is_ok() && selection.includes_all_of(&it.entry)) {
            if let Err(error) = self.conclude(cluster, result).await {
                result.effect = Err(error);
            }
        }
        let left = self.list(cluster).await;
        let is_whole = left.iter().all(|fault| fault.entry.is_armed());
        let quorum = if is_whole && !results.is_empty() { wait_for_quorum(cluster).await } else { Ok(()) };
        for result in results.iter_mut().filter(|result| result.effect.is_ok()) {
            let fault =
                left.iter().find(|fault| fault.entry.id == result.entry.id && fault.entry.name == result.entry.name);
            match (fault.filter(|fault| selection.includes_all_of(&fault.entry)), &quorum) {
                (Some(fault), _) => result.effect = Err(still_in_force(fault)),
                (None, Err(error)) => result.effect = Err(anyhow!("{error:#}")),
                (None, Ok(())) => {}
            }
        }
        results
    }

    /// Starts or resumes the selected members, unless a fault that is not selected holds them too. Returns those that run
    /// again, each with its fault.
    async fn revive(
        &mut self,
        cluster: &mut Cluster,
        selection: Selection<'_>,
        results: &mut Vec<Healed>,
    ) -> Vec<(Entry, MemberName)> {
        let faults = self.list(cluster).await;
        let mut revived: Vec<(Entry, MemberName)> = Vec::new();
        for fault in &faults {
            for part in fault.parts.iter().filter(|part| part.state.is_some() && selection.includes(&fault.entry, part))
            {
                let mut entries = faults.iter().map(|other| &other.entry);
                if let Some(other) = entries.find(|other| other.causes(part) && !selection.includes(other, part)) {
                    self.change(fault.entry.id, |entry| entry.members.retain(|member| *member != part.member));
                    let text = format!("{} is still {} because of {}", part.member, part.text, other.name);
                    result_of(results, &fault.entry).add(&text);
                } else if revived.iter().any(|(_, member)| *member == part.member) {
                    result_of(results, &fault.entry);
                } else if heal_part(cluster, fault, part, results).await {
                    revived.push((fault.entry.clone(), part.member));
                }
            }
        }
        revived
    }

    /// Records the effect of a fault whose parts are healed, and ends what has no parts.
    async fn conclude(&mut self, cluster: &Cluster, result: &mut Healed) -> anyhow::Result<()> {
        let entry = &result.entry;
        if entry.is_armed() {
            result.effect = Ok("it had not started".to_owned());
            self.end(entry.id);
            return Ok(());
        }
        if entry.mechanism == Mechanism::Images {
            restore_all_images(&cluster.client()?, &entry.key).await.context("restoring the images")?;
        }
        let is_counted = matches!(entry.mechanism, Mechanism::Members | Mechanism::FatalToMembers);
        let Ok(text) = &mut result.effect else { return Ok(()) };
        let summary = if text.is_empty() { entry.victims.join(", ") } else { text.clone() };
        let receipt = Receipt { took_effect: result.has_effect, failed: false, text: summary };
        if is_counted && !text.is_empty() {
            self.change(entry.id, |entry| entry.receipt = Some(receipt));
            text.insert_str(0, if result.has_effect { "" } else { "no effect: " });
        } else if result.has_effect && entry.is_on_pods() {
            // The nodes report an effect only once, so the supervisor can no longer learn of it.
            self.change(entry.id, |entry| entry.receipt = Some(receipt));
        }
        if entry.is_on_pods() || entry.mechanism == Mechanism::Requests {
            self.end(entry.id);
        }
        Ok(())
    }
}

/// Heals one part, adds its effect to the result of its fault, and returns whether that succeeded.
async fn heal_part(cluster: &mut Cluster, fault: &ActiveFault, part: &Part, results: &mut Vec<Healed>) -> bool {
    let healed = part.heal(cluster).await.with_context(|| format!("{} ({})", part.member, part.text));
    let result = result_of(results, &fault.entry);
    match healed {
        Err(error) => {
            result.effect = Err(error);
            return false;
        }
        Ok(effect) => {
            result.has_effect |= effect.has_effect;
            if !effect.text.is_empty() {
                result.add(&fault.about(part, &effect.text));
            }
        }
    }
    true
}

fn result_of<'a>(results: &'a mut Vec<Healed>, entry: &Entry) -> &'a mut Healed {
    let known = results.iter().position(|result| result.entry.id == entry.id && result.entry.name == entry.name);
    let index = known.unwrap_or(results.len());
    if known.is_none() {
        results.push(Healed { entry: entry.clone(), effect: Ok(String::new()), has_effect: false });
    }
    &mut results[index]
}

fn still_in_force(fault: &ActiveFault) -> anyhow::Error {
    match fault.entry.members.first().filter(|_| fault.parts.is_empty()) {
        Some(member) => {
            anyhow!("{member} is frozen or does not respond; run \"{} fault heal {member}\" first", own_name())
        }
        None => anyhow!("it is still in force: {}", fault.effect()),
    }
}

/// Waits until members that were started or resumed respond to requests. An apiserver may still lack a quorum.
pub(super) async fn wait_until_serving(cluster: &Cluster, members: &[MemberName]) -> anyhow::Result<()> {
    let client = cluster.client()?.with_deadline(REQUEST_TIMEOUT);
    let start = Instant::now();
    // A node inside the multi-node kubelet serves once it has been started.
    for member in members.iter().copied().filter(|member| cluster.members().contains(member)) {
        let ask = async || {
            tokio::time::timeout(REQUEST_TIMEOUT, cluster.fault_client(member)?.list()).await??;
            if member.role == Role::Apiserver {
                client.member_status(&cluster.apiserver_url(member.index)).await?;
            }
            anyhow::Ok(())
        };
        while let Err(error) = ask().await {
            let log = || format!("see \"{} cluster logs {member}\"", own_name());
            ensure!(cluster.state(member).0 != ProcessState::Stopped, "{member} has exited again; {}", log());
            ensure!(start.elapsed() < RECOVERY_TIMEOUT, "{member} does not serve: {error:#}; {}", log());
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    Ok(())
}

/// Waits until each apiserver is in the quorum.
async fn wait_for_quorum(cluster: &Cluster) -> anyhow::Result<()> {
    let client = cluster.client()?.with_deadline(REQUEST_TIMEOUT);
    let start = Instant::now();
    let is_voter =
        |member: &MemberName| member.role == Role::Apiserver && cluster.in_transit() != Some(member.to_string());
    for member in cluster.members().into_iter().filter(is_voter) {
        while !client.member_status(&cluster.apiserver_url(member.index)).await.is_ok_and(|status| status.ready) {
            if start.elapsed() >= RECOVERY_TIMEOUT || cluster.state(member).0 != ProcessState::Running {
                bail!("{member} has not joined a quorum; see \"{} cluster logs {member}\"", own_name());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    Ok(())
}
