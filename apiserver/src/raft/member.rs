//! One member of the Raft group. It provides the rest of the apiserver with read barriers, status and, in `propose`,
//! writes that are durable on a quorum. Any member accepts calls and forwards them to the leader.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::impls::BasicNode;
use squall_api::timing::later;
use tokio::time::Instant;

use super::config::Config;
use super::folder::DataFolder;
use super::in_flight::InFlight;
use super::log::{CANNOT_RECOVER, LogStorage};
use super::machine::StateMachine;
use super::network::Links;
use super::pace::Pace;
use super::peers::Peers;
use super::promises;
use super::propose::{self, Proposals};
use super::reads::{self, Reads};
use super::snapshot::SnapshotFolder;
use super::tasks;
use super::types::{Leadership, LogId, Raft};
use crate::metrics::{Metrics, Reading};
use crate::platform::Disk;
use crate::store::View;

/// How long to wait for a leadership change before retrying. A new leader that reaches a quorum signals no change.
const LEADER_PATIENCE: Duration = Duration::from_millis(20);

/// Why a write failed, as far as is known.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ProposeError {
    /// This member is not the leader. The given member may be.
    #[error("this member is not the leader")]
    NotLeader(Option<u64>),
    /// Too many bytes of other writes are in flight. This write did not happen.
    #[error("too many bytes of writes are in flight")]
    Overloaded,
    /// No leader, no quorum, or no response in time. The write may have happened; its request ID shows whether it did.
    #[error("{0}")]
    Unavailable(String),
    /// The change would leave a group that cannot commit.
    #[error("{0}")]
    Unsafe(String),
    /// This member has stopped permanently.
    #[error("this member has stopped: {0}")]
    Stopped(String),
}

/// A member's view of itself and its group.
#[derive(Debug, Clone)]
pub struct MemberStatus {
    /// Raft ID.
    pub id: u64,
    /// Known leader, if any.
    pub leader: Option<u64>,
    /// Current Raft term.
    pub term: u64,
    /// Index of the last entry in its log.
    pub last_log_index: u64,
    /// Index of the last applied entry.
    pub applied_index: u64,
    /// Addresses of the voting members, by Raft ID.
    pub voters: BTreeMap<u64, String>,
}

/// A running member. Clones share the same member.
#[derive(Clone)]
pub struct Member {
    inner: Arc<Inner>,
}

struct Inner {
    raft: Raft,
    view: Arc<View>,
    peers: Peers,
    snapshots: SnapshotFolder,
    in_flight: InFlight,
    proposals: Proposals,
    reads: Reads,
    metrics: Arc<Metrics>,
    /// Keeps the data directory locked.
    folder: DataFolder,
}

impl Member {
    /// Recovers the data on disk and joins the group.
    pub async fn start(mut config: Config) -> anyhow::Result<Self> {
        let openraft = Arc::new(config.to_openraft()?);
        let metrics = Metrics::new();
        let disk = config.folder.disk().clone();
        let log = LogStorage::open(config.folder.log(), config.log, metrics.fsync.clone());
        let log = log.context("opening the raft log")?;
        config.folder.log_has_begun()?;
        let snapshots =
            SnapshotFolder::open(disk.clone(), &config.folder.snapshots()).context("opening the snapshots")?;
        let machine = StateMachine::open(config.id, snapshots.clone(), config.log, metrics.apply.clone())
            .context("reading the newest snapshot")?;
        promises::check(log.vote(), log.purged(), machine.applied())
            .map_err(|what| anyhow!("{}: {what}; {CANNOT_RECOVER}", config.folder.path().display()))?;
        let (view, compaction) = (machine.view(), machine.compaction());
        let peers = Peers::new(config.network.clone(), config.link_port);
        let links = Links::new(peers.clone(), disk);
        let raft = Raft::new(config.id, openraft, links, log.clone(), machine).await.context("starting raft")?;
        let founders: BTreeMap<u64, BasicNode> =
            config.founders.into_iter().map(|(id, address)| (id, BasicNode { addr: address })).collect();
        if !founders.is_empty() && !raft.is_initialized().await.context("checking whether raft is initialized")? {
            let is_first = founders.keys().next() == Some(&config.id);
            let patience = if is_first { Duration::ZERO } else { config.election.1 };
            tokio::spawn(tasks::found(raft.clone(), founders, patience));
        }
        tokio::spawn(tasks::compact(raft.clone(), compaction, log, config.log.kept_bytes));
        let pace = Pace { heartbeat: config.heartbeat, election: config.election };
        tokio::spawn(pace.keep(raft.clone()));
        tokio::spawn(tasks::count_leaders(raft.clone(), metrics.leader_changes.clone()));
        let (in_flight, proposals, folder) = (InFlight::new(), propose::proposals(), config.folder);
        let inner = Inner { raft, view, peers, snapshots, in_flight, proposals, reads: reads::none(), metrics, folder };
        Ok(Self { inner: Arc::new(inner) })
    }

    /// Returns the state that this member has applied.
    #[must_use]
    pub fn view(&self) -> &Arc<View> {
        &self.inner.view
    }

    /// Returns the member's counters and timers.
    #[must_use]
    pub fn metrics(&self) -> &Metrics {
        &self.inner.metrics
    }

    /// Formats the metrics as text.
    pub fn metrics_text(&self) -> anyhow::Result<String> {
        let (status, state) = (self.status(), self.view().state());
        let reading = Reading {
            term: status.term,
            leads: status.leader == Some(status.id),
            revision: state.revision(),
            objects: state.len(),
            log_bytes: size_of(self.disk(), &self.inner.folder.log().path)?,
            snapshot_bytes: size_of(self.disk(), &self.inner.folder.snapshots())?,
        };
        Ok(self.inner.metrics.text(&reading)?)
    }

    pub(super) fn raft(&self) -> &Raft {
        &self.inner.raft
    }

    pub(super) fn proposals(&self) -> &Proposals {
        &self.inner.proposals
    }

    pub(super) fn disk(&self) -> &Arc<dyn Disk> {
        self.inner.folder.disk()
    }

    pub(super) fn peers(&self) -> &Peers {
        &self.inner.peers
    }

    /// Returns the ID of the last entry in this member's log.
    pub(super) async fn last_log_id(&self) -> Result<Option<LogId>, ProposeError> {
        let last = self.inner.raft.with_raft_state(|state| state.log_ids.last().copied()).await;
        last.map_err(|fatal| ProposeError::Stopped(fatal.to_string()))
    }

    pub(super) fn temporary_snapshot(&self) -> PathBuf {
        self.inner.snapshots.temporary()
    }

    /// Returns the member's current status.
    #[must_use]
    pub fn status(&self) -> MemberStatus {
        let metrics = self.inner.raft.server_metrics().borrow_watched().clone();
        let last_log_index = self.inner.raft.metrics().borrow_watched().last_log_index;
        let membership = metrics.membership_config.membership();
        let voters = membership.voter_ids().filter_map(|id| Some((id, membership.get_node(&id)?.addr.clone())));
        MemberStatus {
            id: metrics.id,
            leader: metrics.current_leader,
            term: metrics.vote.leader_id.term,
            last_log_index: last_log_index.unwrap_or(0),
            // Use the index that readers see; openraft's own index lags behind it.
            applied_index: *self.inner.view.watch_applied().borrow(),
            voters: voters.collect(),
        }
    }

    /// Returns whether this member believes that it is the leader.
    #[must_use]
    pub fn leads(&self) -> bool {
        let leadership = self.inner.raft.server_metrics();
        let known = leadership.borrow_watched();
        known.current_leader == Some(known.id)
    }

    /// Returns a future that resolves when the leader or the membership changes after this call.
    pub fn regrouped(&self) -> impl Future<Output = ()> + use<> {
        let mut leadership = self.inner.raft.server_metrics();
        drop(leadership.borrow_and_update());
        async move {
            if leadership.changed().await.is_err() {
                // Raft has stopped, which makes the process exit.
                std::future::pending::<()>().await;
            }
        }
    }

    pub(super) fn reads(&self) -> &Reads {
        &self.inner.reads
    }

    pub(super) fn in_flight(&self) -> &InFlight {
        &self.inner.in_flight
    }

    pub(super) async fn wait_applied(&self, index: u64, deadline: Instant) -> Result<(), ProposeError> {
        let mut applied = self.inner.view.watch_applied();
        match tokio::time::timeout_at(deadline, applied.wait_for(|applied| *applied >= index)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(ProposeError::Stopped("the state machine has shut down".to_owned())),
            Err(_) => Err(ProposeError::Unavailable("this member lags behind".to_owned())),
        }
    }

    /// Waits until raft stops by itself, for example after a disk error, and returns the reason.
    pub async fn stopped(&self) -> String {
        // Wait on the leadership channel first, because the full metrics change on every write. Both close when Raft
        // stops.
        let mut leadership = self.inner.raft.server_metrics();
        while leadership.changed().await.is_ok() {}
        let mut metrics = self.inner.raft.metrics();
        loop {
            if let Err(fatal) = &metrics.borrow_watched().running_state {
                return fatal.to_string();
            }
            if metrics.changed().await.is_err() {
                return "raft has shut down".to_owned();
            }
        }
    }

    /// Transfers leadership, if this member is the leader, and stops.
    pub async fn stop(&self) {
        self.hand_on().await;
        if let Err(error) = self.inner.raft.shutdown().await {
            tracing::warn!(%error, "raft did not stop cleanly");
        }
    }
}

/// Waits briefly for a leadership change, after which a retry is worthwhile.
pub(super) async fn wait_for_news(leadership: &mut Leadership, deadline: Instant) -> Result<(), ProposeError> {
    let patience = deadline.min(later(Instant::now(), LEADER_PATIENCE));
    match tokio::time::timeout_at(patience, leadership.changed()).await {
        Ok(Ok(())) | Err(_) => Ok(()),
        Ok(Err(_)) => Err(ProposeError::Stopped("raft has shut down".to_owned())),
    }
}

/// Returns the total size of the files in a directory. Ignores files that are removed concurrently.
fn size_of(disk: &Arc<dyn Disk>, folder: &Path) -> std::io::Result<u64> {
    Ok(disk.files(folder)?.iter().filter_map(|file| disk.size(file).ok()).sum())
}
