//! The ledger of the faults that users inject by hand. `squall fault`, `squall cluster` and the web UI change faults only
//! while they hold its lock, and `why` and `chaos judge` read it.
//!
//! An entry is written before its fault is injected, and ends once the cluster no longer shows the fault. A command can
//! therefore be killed at any point, and a member can be restarted in any way.
//!
//! - `entry` defines an entry, and when it is over. `state` is its life, and `log` stores the entries.
//! - `parts` asks the cluster what is broken, and `listing` joins that with the entries.
//! - `obstruction` decides whether a fault keeps a member from becoming ready.
//! - `trigger` waits until an armed fault is due, `injection` injects it, and `healing` ends it.

mod entry;
mod healing;
mod injection;
mod listing;
mod log;
mod obstruction;
mod parts;
mod state;
mod trigger;

use std::fs::File;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, bail};
use rustix::fs::{FlockOperation, flock};
use squall_cluster::{Cluster, Lifetime, MemberName, ProcessState};
use squall_platform::time::{self, Instant};

pub use entry::{Entry, Mechanism, Nature};
pub use healing::{Healed, Selection, heal};
pub use injection::resolve_victims;
pub use listing::ActiveFault;
pub use log::{Log, Written};
pub use obstruction::Obstruction;
pub use parts::Part;
pub use state::State;
pub use trigger::ArmedTrigger;

use super::FaultContext;
use entry::Observed;

/// How long to wait for the lock. This is longer than any injection or healing takes.
const LOCK_TIMEOUT: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The locked ledger of a cluster.
pub struct Ledger {
    dir: PathBuf,
    log: Log,
    /// The first error in writing. It must not keep a cluster on a full disk from being healed or stopped.
    unsaved: Option<anyhow::Error>,
    /// When the cluster was last observed, which dates the changes of entries.
    observed_at: Written,
    lock: File,
}

/// Returns the faults that are armed or in force. Also brings the ledger up to date, unless another command has it.
pub async fn active_faults(cluster: &Cluster) -> Vec<ActiveFault> {
    // The commands that change faults report an unreadable ledger. Without it, the parts are still true.
    let open = Log::read(cluster.dir()).unwrap_or_default().open();
    let (parts, members) = (parts::observe(cluster).await, cluster.members());
    let observed = Observed { open: &open, parts: &parts, members: &members };
    let is_current = |entry: &Entry| {
        !is_overdue(entry) && observed.remaining(entry, is_supervised(entry)).is_some_and(|left| left == entry.members)
    };
    if !open.iter().all(is_current)
        && let Ok(Some(mut ledger)) = Ledger::try_lock(cluster)
    {
        ledger.update(cluster).await;
        return ledger.list(cluster).await;
    }
    // The command that has the lock may be about to inject a fault, or to end its entry.
    let open =
        Vec::from_iter(open.iter().filter(|entry| observed.remaining(entry, is_supervised(entry)).is_some()).cloned());
    listing::list(&Observed { open: &open, parts: &parts, members: &members })
}

impl Ledger {
    /// Waits for the lock, and reads the ledger. Fails if the cluster has been deleted since it was opened.
    pub async fn lock(cluster: &Cluster) -> anyhow::Result<Self> {
        let start = Instant::now();
        while start.elapsed() < LOCK_TIMEOUT {
            if let Some(mut ledger) = Self::try_lock(cluster)? {
                ledger.observed_at = observe_revision(cluster).await;
                return Ok(ledger);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        bail!(
            "another command has been changing the faults of this cluster for {LOCK_TIMEOUT:?}; end it, and try again"
        )
    }

    /// The lock is on the directory of the file, so that it also works on a full or read-only disk.
    fn try_lock(cluster: &Cluster) -> anyhow::Result<Option<Self>> {
        let cluster_dir = cluster.dir();
        let logs = cluster_dir.join("logs");
        let operation = || format!("locking {}", logs.display());
        let lock = File::open(&logs).with_context(operation);
        // The directory is open by now, so it cannot be that of a later cluster.
        cluster.check_present()?;
        let lock = lock?;
        match flock(&lock, FlockOperation::NonBlockingLockExclusive) {
            Err(rustix::io::Errno::WOULDBLOCK) => return Ok(None),
            locked => locked.with_context(operation)?,
        }
        let (log, observed_at) = (Log::read(cluster_dir)?, Written { time: now(), revision: None });
        Ok(Some(Self { dir: cluster_dir.to_owned(), log, unsaved: None, observed_at, lock }))
    }

    /// Lets other commands have the ledger while `work` waits for the cluster, and then reads it again.
    async fn unlocked<T>(&mut self, context: &FaultContext<'_>, work: impl Future<Output = T>) -> anyhow::Result<T> {
        // On a full disk, only this process knows the entries.
        if self.unsaved.is_some() {
            return Ok(work.await);
        }
        flock(&self.lock, FlockOperation::Unlock).context("unlocking the ledger")?;
        let result = work.await;
        *self = Self::lock(&*context.cluster.lock().await).await?;
        Ok(result)
    }

    /// Returns an entry, unless it has ended.
    #[must_use]
    pub fn open_entry(&self, id: u64) -> Option<&Entry> {
        self.log.entries.get(&id).filter(|entry| entry.state.is_open())
    }

    /// Fails if a change could not be written.
    pub fn check_saved(&mut self) -> anyhow::Result<()> {
        self.unsaved.take().map_or(Ok(()), Err)
    }

    /// Ends the entries of faults that are over, and heals those that are overdue because their supervisor was killed.
    pub async fn update(&mut self, cluster: &Cluster) {
        if self.log.open().is_empty() {
            return;
        }
        self.list(cluster).await;
        for entry in self.log.open().iter().filter(|entry| is_overdue(entry)) {
            if let Ok(mut cluster) = Cluster::open(cluster.dir(), Lifetime::Detached) {
                // A fault that cannot be healed stays listed.
                self.heal(&mut cluster, Selection::Id(entry.id)).await;
            }
        }
    }

    /// Ends the entries of faults that are over, and returns the other faults.
    async fn list(&mut self, cluster: &Cluster) -> Vec<ActiveFault> {
        let (parts, observed_at) = tokio::join!(parts::observe(cluster), observe_revision(cluster));
        self.observed_at = observed_at;
        let (open, members) = (self.log.open(), cluster.members());
        let observed = Observed { open: &open, parts: &parts, members: &members };
        for entry in &open {
            match observed.remaining(entry, is_supervised(entry)) {
                None => self.end(entry.id),
                Some(members) if members != entry.members => self.change(entry.id, |entry| entry.members = members),
                Some(_) => {}
            }
        }
        listing::list(&Observed { open: &self.log.open(), ..observed })
    }

    /// Returns the entries that have not ended.
    #[must_use]
    pub fn open_entries(&self) -> Vec<Entry> {
        self.log.open()
    }

    /// Enters those of the `earlier` faults again that had stopped one of `members`. The caller has started these
    /// members, and is about to undo that.
    pub fn reinstate(&mut self, earlier: &[Entry], members: &[MemberName]) {
        for entry in earlier.iter().filter(|entry| entry.stops_or_freezes()) {
            let mut entry = Entry { supervisor: None, ..entry.clone() };
            entry.members.retain(|member| members.contains(member));
            if !entry.members.is_empty() {
                let state = State::Active { from: now(), until: entry.state.due() };
                self.save(Entry { id: self.log.next_id(), state, ..entry });
            }
        }
    }

    /// Ends the faults of a cluster that has been stopped.
    pub fn end_all(&mut self) {
        for entry in self.log.open().iter().filter(|entry| entry.mechanism != Mechanism::Images || entry.is_armed()) {
            self.end(entry.id);
        }
    }

    /// Ends an entry, unless it has ended before.
    pub fn end(&mut self, id: u64) {
        self.change(id, |entry| entry.state = entry.state.ended(now()));
    }

    /// Changes an entry.
    pub fn change(&mut self, id: u64, change: impl FnOnce(&mut Entry)) {
        if let Some(mut entry) = self.log.entries.get(&id).cloned() {
            change(&mut entry);
            self.save(entry);
        }
    }

    fn save(&mut self, entry: Entry) {
        if let Err(error) = Log::append(&self.dir, &entry, self.observed_at) {
            self.unsaved.get_or_insert(error);
        }
        self.log.entries.insert(entry.id, entry);
    }
}

async fn observe_revision(cluster: &Cluster) -> Written {
    let revision = parts::statuses(cluster).await.iter().map(|status| status.revision).max();
    Written { time: now(), revision }
}

fn is_supervised(entry: &Entry) -> bool {
    entry.supervisor.is_some_and(|supervisor| supervisor.state() != ProcessState::Stopped)
}

/// Returns whether a fault should have been healed, and no process is left to do that.
#[must_use]
pub fn is_overdue(entry: &Entry) -> bool {
    entry.state.due().is_some_and(|until| until <= now()) && !is_supervised(entry)
}

fn now() -> i64 {
    time::now().as_millisecond()
}
