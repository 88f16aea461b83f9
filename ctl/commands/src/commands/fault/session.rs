//! Takes faults through their life in this process: arms them, injects them, keeps them in force and heals them.

use std::path::Path;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;
use squall_client::Client;
use squall_cluster::{Cluster, Lifetime, MemberName, ProcessState};
use squall_lab::faults::ledger::{self, ArmedTrigger, Entry, Ledger, Log, Mechanism, Selection, resolve_victims};
use squall_lab::faults::{Active, Commands, Fault, FaultContext, Holds, Victim};
use squall_lab::scenario::Trigger;
use tokio::sync::Mutex;

use super::{supervisor, warn};
use crate::cli::FaultFlags;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{line, line_error};

/// How often to check whether another command has ended a fault.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How often the pods that a fault has chosen are entered in the ledger.
const VICTIMS_INTERVAL: Duration = Duration::from_millis(500);

/// The result of injecting one fault.
pub type Injected = Result<(Entry, Active), Failure>;

/// A cluster to break.
pub struct Session<'a> {
    dir: &'a Path,
    namespace: &'a str,
    cluster: Mutex<Cluster>,
    client: Client,
    commands: Commands,
    holds: Holds,
}

impl<'a> Session<'a> {
    pub fn open(dir: &'a Path, namespace: &'a str) -> Result<Self, Failure> {
        // Members restarted by these commands keep running after the command exits.
        let cluster = Cluster::open(dir, Lifetime::Detached)?;
        let client = cluster.client()?;
        Ok(Self {
            dir,
            namespace,
            cluster: Mutex::new(cluster),
            client,
            commands: Commands::default(),
            holds: Holds::default(),
        })
    }

    pub fn context<'b>(&'b self, resolved: &'b [(Victim, Vec<MemberName>)]) -> FaultContext<'b> {
        let Self { cluster, client, commands, holds, namespace, .. } = self;
        FaultContext { cluster, client, commands, holds, slot: 0, namespace, resolved }
    }

    /// Runs faults for as long as they need this process. As a supervisor, it detaches once the user need not wait.
    pub async fn run(&self, faults: &[Fault], flags: &FaultFlags, is_supervisor: bool) -> Result<(), Failure> {
        let detach = || is_supervisor.then(|| line(supervisor::DETACHED));
        let mut interruption = Interruption::listen()?;
        let interrupted = interruption.wait().shared();
        let start = async {
            let Some((trigger, text)) = flags.trigger() else { return self.inject(faults, flags, None).await };
            let (mut trigger, entries) = self.arm(faults, flags, trigger, &text).await?;
            detach();
            tokio::select! {
                () = trigger.fired() => self.inject(faults, flags, Some(entries)).await,
                _ = join_all(entries.iter().map(|entry| self.ended(entry))) => Ok(Vec::new()),
            }
        };
        let injected = tokio::select! {
            injected = start => injected?,
            signal = interrupted.clone() => return Err(Failure::error(format!("interrupted by {signal}"))),
        };
        for (fault, (entry, _)) in
            faults.iter().zip(&injected).filter_map(|(fault, it)| Some((fault, it.as_ref().ok()?)))
        {
            self.announce(fault, entry, flags).await?;
        }
        if flags.duration.is_none() && injected.iter().all(Result::is_ok) && faults.iter().any(Fault::follows_pods) {
            detach();
        }
        let keep = async |(fault, injected): (&Fault, Injected)| {
            let (entry, active) = injected?;
            let end = tokio::time::timeout(flags.duration.unwrap_or(Duration::MAX), interrupted.clone()).map(drop);
            match entry.supervisor {
                Some(_) => self.keep(fault, &entry, active, end).await,
                None => Ok(()),
            }
        };
        let results = join_all(faults.iter().zip(injected).map(keep)).await;
        Failure::all(results.into_iter().filter_map(Result::err).collect())
    }

    async fn arm(
        &self,
        faults: &[Fault],
        flags: &FaultFlags,
        trigger: Trigger,
        text: &str,
    ) -> Result<(ArmedTrigger, Vec<Entry>), Failure> {
        // A role is resolved when the fault starts, but a wrong name must be refused now.
        for victim in
            faults.iter().flat_map(Fault::victims).filter(|it| matches!(it, Victim::Member(_) | Victim::Node(_)))
        {
            self.context(&[]).members(victim).await?;
        }
        let cluster = self.cluster.lock().await;
        let trigger = ArmedTrigger::new(trigger, &cluster, self.namespace).await?;
        let mut ledger = Ledger::lock(&cluster).await?;
        ledger.update(&cluster).await;
        let entries = ledger.arm(faults, flags.name.as_deref(), Some(text))?;
        ledger.check_saved()?;
        entries.iter().for_each(|entry| line(&format!("{}: {}, armed to start {text}", entry.name, entry.text)));
        Ok((trigger, entries))
    }

    /// Injects faults, which may have been armed. An entry has a supervisor only if its fault still needs this process.
    pub async fn inject(
        &self,
        faults: &[Fault],
        flags: &FaultFlags,
        armed: Option<Vec<Entry>>,
    ) -> Result<Vec<Injected>, Failure> {
        let resolved = resolve_victims(faults, &self.context(&[])).await;
        let mut ledger = self.lock_ledger().await?;
        ledger.update(&*self.cluster.lock().await).await;
        let (entries, resolved) = match (armed, resolved) {
            (Some(entries), Ok(resolved)) => (entries, resolved),
            (None, Ok(resolved)) => (ledger.arm(faults, flags.name.as_deref(), None)?, resolved),
            (armed, Err(error)) => {
                armed.iter().flatten().for_each(|entry| ledger.fail(entry.id, &error));
                return Err(error.into());
            }
        };
        // Nothing could end a timed fault that is not in the ledger.
        if flags.duration.is_some() {
            ledger.check_saved()?;
        }
        let mut all = Vec::new();
        for (fault, Entry { id, .. }) in faults.iter().zip(entries) {
            let mut injected = ledger.inject(id, fault, flags.duration, &self.context(&resolved)).await;
            if let Ok((entry, _)) = &mut injected {
                let is_timed = flags.duration.is_some() && ledger.open_entry(id).is_some();
                if !(is_timed || fault.is_on_pods() || fault.needs_polling()) {
                    entry.supervisor = None;
                }
            }
            all.push(injected.map_err(Failure::from));
        }
        ledger.check_saved().unwrap_or_else(warn);
        Ok(all)
    }

    async fn announce(&self, fault: &Fault, entry: &Entry, flags: &FaultFlags) -> Result<(), Failure> {
        let victims = entry.victims.join(", ");
        let remark = match entry.victims.is_empty() {
            true if fault.is_on_pods() => " (no pod matches yet)".to_owned(),
            false if entry.mechanism == Mechanism::Signal && !entry.text.contains(&victims) => format!(" ({victims})"),
            true | false => String::new(),
        };
        line(&format!("{}: {fault}{remark}", entry.name));
        if fault.needs_links() && entry.victims.is_empty() {
            line_error("warning: the fault has no effect, because both ends are the same member");
        }
        let cluster = self.cluster.lock().await;
        if cluster.options().links && fault.is_on_client_link() {
            // A link proxy knows a client only by the addresses in this kubeconfig.
            line_error(&format!(
                "note: this cluster has a link proxy (--links), so the fault affects only clients with the kubeconfig {}",
                cluster.client_kubeconfig(0)?.display()
            ));
        }
        if flags.duration.is_none() && fault.needs_polling() {
            line_error("the fault is active until you press Ctrl-C");
        }
        Ok(())
    }

    /// Keeps a fault in force until `end`, or until another command ends it.
    async fn keep(
        &self,
        fault: &Fault,
        entry: &Entry,
        mut active: Active,
        end: impl Future<Output = ()>,
    ) -> Result<(), Failure> {
        let (Entry { id, name, .. }, context) = (entry, self.context(&[]));
        let is_instant = fault.is_on_pods() && !fault.follows_pods();
        let mut end = std::pin::pin!(end);
        let (mut is_due, mut is_ended, mut victims) = (is_instant, false, entry.victims.clone());
        while !is_due && !is_ended {
            let pause = async {
                tokio::select! {
                    () = &mut end => is_due = true,
                    () = self.ended(entry) => is_ended = true,
                    () = tokio::time::sleep(VICTIMS_INTERVAL) => {}
                }
            };
            active.poll_during(&context, pause).await;
            if active.victims() != victims {
                victims = active.victims();
                self.lock_ledger()
                    .await?
                    .change(*id, |entry| (entry.victims, entry.harm) = (active.victims(), active.harm()));
            }
        }
        let effect = match active {
            Active::Pods(_) | Active::Api(_) => self.undo(entry, active).await?,
            _ if is_ended => None,
            _ => ledger::heal(&mut *self.cluster.lock().await, Selection::Id(*id))
                .await?
                .pop()
                .map(|it| it.effect)
                .transpose()?,
        };
        line(&match effect.filter(|_| !is_ended) {
            Some(effect) => format!("{name} {}: {effect}", if is_instant { "done" } else { "healed" }),
            None => format!("{name} was ended by another command"),
        });
        Ok(())
    }

    /// Ends a fault that this process carries out. Returns its effect, unless the cluster has stopped.
    async fn undo(&self, entry: &Entry, active: Active) -> Result<Option<String>, Failure> {
        if self.is_stopped().await {
            return Ok(None);
        }
        let receipt = active.heal(&self.context(&[])).await?;
        let no_effect = if receipt.took_effect || receipt.failed { "" } else { "no effect: " };
        let effect = format!("{no_effect}{}", receipt.text);
        let mut ledger = self.lock_ledger().await?;
        // A command that healed the fault first has recorded its effect.
        ledger.change(entry.id, |entry| {
            entry.receipt.get_or_insert(receipt);
            entry.supervisor = None;
        });
        ledger.end(entry.id);
        ledger.check_saved().unwrap_or_else(warn);
        Ok(Some(effect))
    }

    async fn lock_ledger(&self) -> anyhow::Result<Ledger> {
        Ledger::lock(&*self.cluster.lock().await).await
    }

    /// Returns whether the cluster is stopped or deleted.
    async fn is_stopped(&self) -> bool {
        let cluster = self.cluster.lock().await;
        cluster.check_present().is_err()
            || cluster.members().into_iter().all(|member| cluster.state(member).0 == ProcessState::Stopped)
    }

    /// Waits until another command has ended a fault, or stopped or removed its cluster.
    async fn ended(&self, entry: &Entry) {
        let is_open = |log: Log| {
            log.entries.get(&entry.id).is_some_and(|it| it.state.is_open() && it.supervisor == entry.supervisor)
        };
        while Log::read(self.dir).is_ok_and(is_open) {
            // A timed signal may have stopped every member. Healing finds out whether it did.
            if self.is_stopped().await && (entry.is_armed() || entry.mechanism != Mechanism::Signal) {
                return;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
