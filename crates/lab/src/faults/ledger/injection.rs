//! Enters a fault in the ledger, and injects it.

use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use squall_cluster::{Cluster, MemberName, ProcessId, ProcessState, Role, own_name};
use squall_platform::time::Instant;
use squall_referee::evidence::{Harm, Receipt};

use super::entry::{Entry, Mechanism, Nature};
use super::{Ledger, Log, State, healing, now, parts};
use crate::faults::harm::process_harm;
use crate::faults::in_process::{Holder, Survival};
use crate::faults::kind::Injector;
use crate::faults::on_pods::PodAction;
use crate::faults::{Active, Fault, FaultContext, Target, Victim};

const INJECTION_TIMEOUT: Duration = Duration::from_secs(45);
/// How long a fault on pods waits for a majority of running apiservers to elect a leader.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(10);
const ELECTION_POLL_INTERVAL: Duration = Duration::from_millis(50);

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
            let entry = Entry { nature: nature(fault), ..entry };
            self.save(entry.clone());
            entry
        };
        Ok(faults.iter().map(enter).collect())
    }

    fn is_taken(&self, name: &str) -> bool {
        self.log.entries.values().any(|entry| entry.state.is_open() && entry.name == name)
    }

    /// Returns a name such as `cut-1`: the last word of the fault's type, and the lowest free number.
    fn unused_name(&self, fault: &Fault) -> String {
        let kind = fault.name();
        let word = kind.rsplit('-').next().unwrap_or(&kind);
        (1..).map(|number| format!("{word}-{number}")).find(|name| !self.is_taken(name)).unwrap_or_default()
    }

    /// Injects an armed fault, and returns its entry as of then. The caller must heal a fault with a `duration`.
    ///
    /// Other commands have the ledger meanwhile, so that they can heal what the injection waits for. Only a signal is sent
    /// under the lock, because nobody may start a member that is still shutting down.
    pub async fn inject(
        &mut self,
        id: u64,
        fault: &Fault,
        duration: Option<Duration>,
        context: &FaultContext<'_>,
    ) -> anyhow::Result<(Entry, Active)> {
        if fault.is_on_pods() {
            let waiting = async { wait_for_store(&*context.cluster.lock().await, id).await };
            self.unlocked(context, waiting).await?.inspect_err(|error| self.fail(id, error))?;
        }
        let armed = self.open_entry(id).context("the fault was ended by another command")?.clone();
        self.begin(armed.clone(), fault, duration, context).await?;
        let began = self.observed_at;
        let injection = tokio::time::timeout(INJECTION_TIMEOUT, fault.inject(&armed.key, context));
        let injected = match armed.mechanism {
            Mechanism::Signal => injection.await,
            _ => self.unlocked(context, injection).await?,
        };
        let injected =
            injected.unwrap_or_else(|_| Err(anyhow!("injecting the fault took more than {INJECTION_TIMEOUT:?}")));
        // The fault comes before the writes that it has caused.
        self.observed_at = began;
        let members = context.cluster.lock().await.members();
        let mut result = injected.and_then(|active| {
            self.change(id, |entry| confirm(entry, &active, duration, &members));
            if let Active::Process(signalled) = &active {
                signalled.check()?;
            }
            Ok((self.log.entries.get(&id).context("the ledger has lost the fault")?.clone(), active))
        });
        if let (Ok((entry, _)), Fault::Restart(_)) = (&result, fault) {
            let serving = async { healing::wait_until_serving(&*context.cluster.lock().await, &entry.members).await };
            result = self.unlocked(context, serving).await?.and(result);
        }
        if result.is_err() {
            self.change(id, |entry| entry.supervisor = None);
        }
        self.list(&*context.cluster.lock().await).await;
        if let (Err(error), None) = (&result, self.open_entry(id)) {
            self.fail(id, error);
        }
        result
    }

    /// Enters that the injection of a fault begins, and which members it aims at.
    async fn begin(
        &mut self,
        armed: Entry,
        fault: &Fault,
        duration: Option<Duration>,
        context: &FaultContext<'_>,
    ) -> anyhow::Result<()> {
        let (alive, mut stopped) = holders(fault, context).await?;
        let ends_processes = armed.mechanism == Mechanism::Signal && armed.nature != Nature::Freeze;
        let keeps_stopped = ends_processes && !alive.is_empty() && armed.nature != Nature::Instant;
        // A member that another fault has stopped stays stopped until both faults have ended.
        let others = self.log.open();
        let is_held =
            |member: &MemberName| others.iter().any(|it| it.stops_or_freezes() && it.members.contains(member));
        stopped.retain(|member| keeps_stopped && is_held(member));
        let victims = alive.iter().map(MemberName::to_string).collect();
        let state = State::Starting { from: now(), until: due(now(), duration) };
        self.save(Entry { members: [&alive[..], &stopped].concat(), victims, state, ..armed });
        // A freeze ends with its process.
        let is_hit = |it: &&Entry| it.mechanism == Mechanism::Signal && it.members.iter().any(|it| alive.contains(it));
        for other in others.iter().filter(|_| ends_processes).filter(is_hit) {
            self.change(other.id, |other| other.members.retain(|member| !alive.contains(member)));
        }
        Ok(())
    }

    /// Ends a fault that could not be injected. If it was armed, only a verdict can tell its user.
    pub fn fail(&mut self, id: u64, error: &anyhow::Error) {
        let receipt = Receipt::failed(format!("could not be injected: {error:#}"));
        self.change(id, |entry| {
            let at = now();
            entry.state =
                if entry.trigger.is_some() { State::Ended { from: at, to: at } } else { State::Cancelled { at } };
            (entry.receipt, entry.victims) = (Some(receipt), Vec::new());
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
            nature: Nature::Instant,
            state: State::Ended { from: now(), to: now() },
            ..Entry::default()
        });
    }
}

/// Completes the entry of a fault that has been injected into a cluster with these `members`.
fn confirm(entry: &mut Entry, active: &Active, duration: Option<Duration>, members: &[MemberName]) {
    // If another command has ended the entry meanwhile, the caller undoes the fault, or the cluster has stopped.
    if entry.state.is_open() {
        let from = now().saturating_sub(active.since().elapsed().as_millis().try_into().unwrap_or(0));
        entry.state = State::Active { from, until: due(from, duration) };
    }
    (entry.victims, entry.harm) = (active.victims(), active.harm());
    if let Active::Links(injections) = active {
        entry.affects_clients = injections.affects_clients;
        entry.links.clone_from(&injections.links);
        if injections.all.iter().any(|link| matches!(link.holder, Holder::Process(_))) {
            entry.members = members.to_vec();
            entry.members.retain(|member| matches!(member.role, Role::Links | Role::Crowd));
        }
    }
}

fn due(from: i64, duration: Option<Duration>) -> Option<i64> {
    duration.map(|duration| from.saturating_add(duration.as_millis().try_into().unwrap_or(i64::MAX)))
}

/// Waits until pods can be listed, or until the entry `id` has ended. Fails at once if too few apiservers run.
async fn wait_for_store(cluster: &Cluster, id: u64) -> anyhow::Result<()> {
    let start = Instant::now();
    let mut apiservers = cluster.members();
    apiservers.retain(|member| member.role == Role::Apiserver);
    loop {
        let running = apiservers.iter().filter(|member| cluster.state(**member).0 == ProcessState::Running).count();
        let has_majority = running * 2 > apiservers.len();
        let is_ended = Log::read(cluster.dir())?.entries.get(&id).is_some_and(|entry| !entry.state.is_open());
        if is_ended || (has_majority && parts::statuses(cluster).await.iter().any(|status| status.ready)) {
            return Ok(());
        }
        ensure!(
            has_majority && start.elapsed() < ELECTION_TIMEOUT,
            "finding the pods: the apiservers have no quorum; see \"{} fault list\", and heal them first",
            own_name()
        );
        tokio::time::sleep(ELECTION_POLL_INTERVAL).await;
    }
}

fn nature(fault: &Fault) -> Nature {
    match fault {
        Fault::Pause(_) => Nature::Freeze,
        Fault::Slow(_) => Nature::Delay,
        Fault::Restart(_) => Nature::Instant,
        _ if fault.is_on_pods() && !fault.follows_pods() => Nature::Instant,
        _ => Nature::Outage,
    }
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
