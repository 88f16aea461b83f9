//! Enters a fault in the ledger, and injects it.

use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use squall_cluster::{MemberName, ProcessId, ProcessState, Role, own_name};
use squall_referee::evidence::{Harm, Receipt};

use super::entry::{Entry, Mechanism};
use super::{Ledger, healing, now};
use crate::faults::harm::process_harm;
use crate::faults::in_process::{Holder, Survival};
use crate::faults::kind::Injector;
use crate::faults::on_pods::PodAction;
use crate::faults::{Active, Fault, FaultContext, Target, Victim};

/// How long an injection may hold the ledger's lock.
const INJECTION_TIMEOUT: Duration = Duration::from_secs(45);

/// Finds the members that these faults aim at, for [`FaultContext::resolved`]. That may wait for a leader, so it must happen
/// before the ledger is locked, and before one of the faults kills that leader.
pub async fn resolve_victims(
    faults: &[Fault],
    context: &FaultContext<'_>,
) -> anyhow::Result<Vec<(Victim, Vec<MemberName>)>> {
    let mut resolved = Vec::new();
    for victim in faults.iter().flat_map(Fault::victims) {
        resolved.push((victim.clone(), context.members(victim).await?));
    }
    Ok(resolved)
}

impl Ledger {
    /// Enters faults that this process will inject, and returns their entries. They share `name`, or else each gets one.
    pub fn arm(&mut self, faults: &[Fault], name: Option<&str>, trigger: Option<&str>) -> anyhow::Result<Vec<Entry>> {
        if let Some(name) = name {
            ensure!(!name.is_empty(), "the name of a fault must not be empty");
            let program = own_name();
            ensure!(
                !self.is_taken(name),
                "a fault named {name:?} is active; choose another name, or run \"{program} fault heal {name}\""
            );
        }
        let supervisor = Some(ProcessId::of(std::process::id())?);
        let enter = |fault: &Fault| {
            let id = self.log.next_id();
            let name = name.map_or_else(|| self.unused_name(fault), str::to_owned);
            // The supervisor of a fault on pods cleans up without the lock, and must not hit a new fault of the same name.
            let key = if fault.is_on_pods() { format!("{name}/{id}") } else { name.clone() };
            let target = match fault.injector() {
                Injector::Process(_, victim) => Some(Target::Members(victim.clone())),
                Injector::InProcess(fault) => fault.stopped_runtime().map(|_| Target::Members(fault.victim.clone())),
                _ => None,
            };
            let (text, mechanism, trigger) = (fault.to_string(), mechanism(fault), trigger.map(str::to_owned));
            let entry = Entry { id, name, key, text, target, mechanism, trigger, supervisor, ..Entry::default() };
            self.save(entry.clone());
            entry
        };
        Ok(faults.iter().map(enter).collect())
    }

    fn is_taken(&self, name: &str) -> bool {
        self.log.entries.values().any(|entry| entry.to.is_none() && entry.name == name)
    }

    /// Returns a name such as `cut-1`: the last word of the fault's type, and the lowest free number.
    fn unused_name(&self, fault: &Fault) -> String {
        let kind = fault.name();
        let word = kind.rsplit('-').next().unwrap_or(&kind);
        (1..).map(|number| format!("{word}-{number}")).find(|name| !self.is_taken(name)).unwrap_or_default()
    }

    /// Injects an armed fault, and returns its entry as of then. The caller must heal a fault with a `duration`.
    pub async fn inject(
        &mut self,
        id: u64,
        fault: &Fault,
        duration: Option<Duration>,
        context: &FaultContext<'_>,
    ) -> anyhow::Result<(Entry, Active)> {
        let armed = self.open_entry(id).context("the fault was ended by another command")?.clone();
        let (alive, mut stopped) = holders(fault, context).await?;
        let ends_processes = armed.mechanism == Mechanism::Signal && !matches!(fault, Fault::Pause(_));
        let keeps_stopped = ends_processes && !alive.is_empty() && !matches!(fault, Fault::Restart(_));
        // A member that another fault has stopped stays stopped until both faults have ended.
        let others = self.log.open();
        let is_held =
            |member: &MemberName| others.iter().any(|it| it.stops_or_freezes() && it.members.contains(member));
        stopped.retain(|member| keeps_stopped && is_held(member));
        let victims = alive.iter().map(MemberName::to_string).collect();
        self.save(Entry {
            members: [&alive[..], &stopped].concat(),
            victims,
            ..started(armed.clone(), now(), duration)
        });
        // A freeze ends with its process.
        let is_hit = |it: &&Entry| it.mechanism == Mechanism::Signal && it.members.iter().any(|it| alive.contains(it));
        for other in others.iter().filter(|_| ends_processes).filter(is_hit) {
            self.change(other.id, |other| other.members.retain(|member| !alive.contains(member)));
        }
        let injected = tokio::time::timeout(INJECTION_TIMEOUT, fault.inject(&armed.key, context)).await;
        let injected =
            injected.unwrap_or_else(|_| Err(anyhow!("injecting the fault took more than {INJECTION_TIMEOUT:?}")));
        let cluster = &*context.cluster.lock().await;
        let mut result = injected.and_then(|active| {
            let at = now().saturating_sub(active.since().elapsed().as_millis().try_into().unwrap_or(0));
            self.change(id, |entry| {
                *entry =
                    Entry { victims: active.victims(), harm: active.harm(), ..started(entry.clone(), at, duration) };
                if let Active::Links(links) = &active {
                    entry.affects_clients = links.affects_clients;
                    if links.all.iter().any(|link| matches!(link.holder, Holder::Process(_))) {
                        entry.members = cluster.members();
                        entry.members.retain(|member| matches!(member.role, Role::Links | Role::Crowd));
                    }
                }
            });
            if let Active::Process(signalled) = &active {
                signalled.check()?;
            }
            Ok((self.log.entries[&id].clone(), active))
        });
        if let (Ok((entry, _)), Fault::Restart(_)) = (&result, fault) {
            result = healing::wait_until_serving(cluster, &entry.members).await.and(result);
        }
        if result.is_err() {
            self.change(id, |entry| entry.supervisor = None);
        }
        self.list(cluster).await;
        if let (Err(error), None) = (&result, self.open_entry(id)) {
            self.fail(id, error);
        }
        result
    }

    /// Ends a fault that could not be injected. If it was armed, only a verdict can tell its user.
    pub fn fail(&mut self, id: u64, error: &anyhow::Error) {
        let receipt = Receipt::failed(format!("could not be injected: {error:#}"));
        self.change(id, |entry| {
            entry.from = entry.trigger.is_some().then(now);
            (entry.to, entry.receipt, entry.victims) = (Some(now()), Some(receipt), Vec::new());
        });
    }

    /// Records that members were removed. That is a fault which is over at once. `all` still includes them.
    pub fn record_removal(&mut self, name: &str, removed: &[MemberName], all: &[MemberName]) {
        self.save(Entry {
            id: self.log.next_id(),
            name: name.to_owned(),
            text: format!("{name} removed"),
            mechanism: Mechanism::Signal,
            victims: removed.iter().map(MemberName::to_string).collect(),
            harm: process_harm(Harm::Stops, removed, all),
            from: Some(now()),
            to: Some(now()),
            ..Entry::default()
        });
    }
}

fn started(entry: Entry, at: i64, duration: Option<Duration>) -> Entry {
    let until = duration.map(|duration| at.saturating_add(duration.as_millis().try_into().unwrap_or(i64::MAX)));
    Entry { from: Some(at), until, ..entry }
}

fn mechanism(fault: &Fault) -> Mechanism {
    match fault.injector() {
        Injector::Process(..) | Injector::Command(..) => Mechanism::Signal,
        Injector::InProcess(fault) if fault.survival == Survival::MayExit => Mechanism::FatalToMembers,
        Injector::InProcess(_) | Injector::Link { .. } => Mechanism::Members,
        Injector::Pods(PodAction::Fail, _) => Mechanism::Images,
        Injector::Pods(..) => Mechanism::Pods,
        Injector::Api(_) | Injector::Response(_) => Mechanism::Requests,
    }
}

/// Returns the members that a fault aims at: those that are alive, and those that are stopped.
async fn holders(fault: &Fault, context: &FaultContext<'_>) -> anyhow::Result<(Vec<MemberName>, Vec<MemberName>)> {
    let members = match fault.injector() {
        Injector::Process(_, victim) => context.members(victim).await?,
        Injector::InProcess(fault) => fault.members(context).await?,
        _ => Vec::new(),
    };
    let cluster = context.cluster.lock().await;
    Ok(members.into_iter().partition(|member| cluster.state(*member).0 != ProcessState::Stopped))
}
