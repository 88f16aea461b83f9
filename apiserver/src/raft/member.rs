//! One member of the Raft group. It provides the rest of the apiserver with its status, with read barriers (see
//! `reads`) and with writes that are durable on a quorum (see `propose`). Any member accepts these calls, and a
//! follower forwards them to the leader.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use openraft::async_runtime::watch::WatchReceiver;
use openraft::impls::BasicNode;
use squall_api::timing::later;
use squall_collections::CollectMap;
use squall_platform::task;
use tokio::time::Instant;

use super::config::Config;
use super::consistency;
use super::enrollment::Enrollment;
use super::in_flight::InFlight;
use super::log::{CANNOT_RECOVER, LogStorage};
use super::machine::{Raft, StateMachine};
use super::network::Links;
use super::peers::Peers;
use super::propose_error::ProposeError;
use super::queues::{self, Proposals, Reads};
use super::snapshot::SnapshotDirectory;
use super::tasks;
use super::ticker::Ticker;
use super::types::{Leadership, LogId};
use crate::metrics::{GaugeValues, Metrics};
use crate::platform::Disk;
use crate::store::View;

/// How long to wait for a leadership change before retrying anyway. The timeout is needed because openraft signals
/// nothing when a new leader first reaches a quorum.
const LEADER_RETRY_DELAY: Duration = Duration::from_millis(20);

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
    snapshots: SnapshotDirectory,
    in_flight: InFlight,
    proposals: Proposals,
    reads: Reads,
    metrics: Arc<Metrics>,
    /// Keeps the data directory locked.
    enrollment: Arc<Enrollment>,
    skips_log: bool,
}

impl Member {
    /// Recovers the data on disk and joins the group.
    pub async fn start(config: Config) -> anyhow::Result<Self> {
        let openraft = Arc::new(config.to_openraft()?);
        let metrics = Metrics::new();
        let disk = config.dir.disk().clone();
        let log = LogStorage::open(config.dir.log(), config.log, metrics.fsync.clone());
        let log = log.context("opening the raft log")?;
        config.dir.mark_log_initialized()?;
        let snapshots =
            SnapshotDirectory::open(disk.clone(), &config.dir.snapshots()).context("opening the snapshots")?;
        let machine = StateMachine::open(config.id, log.clone(), snapshots.clone(), config.log, metrics.apply.clone())
            .context("reading the newest snapshot")?;
        consistency::check(log.vote(), log.purged(), machine.applied())
            .map_err(|detail| anyhow!("{}: {detail}; {CANNOT_RECOVER}", config.dir.path().display()))?;
        let view = machine.view();
        let compaction = machine.compaction();
        let peers = Peers::new(config.network.clone(), config.link_port);
        let links = Links::new(peers.clone(), disk);
        let raft = Raft::new(config.id, openraft, links, log.clone(), machine).await.context("starting raft")?;
        let enrollment = Arc::new(Enrollment::new(config.dir)?);
        let Config { id, initial_members: founders, peers: known, .. } = config;
        if !founders.is_empty() && !raft.is_initialized().await.context("checking whether raft is initialized")? {
            let delay = if founders.keys().next() == Some(&id) { Duration::ZERO } else { config.election.1 };
            let (raft, peers, enrollment) = (raft.clone(), peers.clone(), enrollment.clone());
            // A founder without peers has nobody to ask. If it was wrongly started as new, as with an outdated command or
            // plan, the members that joined it later would soon send it a message.
            let listening = (founders.len() == 1 && known.is_empty()).then(|| config.election.1.saturating_mul(2));
            task::spawn(async move {
                if let Some(duration) = listening {
                    tokio::time::sleep(duration).await;
                }
                // `Member::stopped` reports a failure.
                if enrollment.enroll_founder(&peers, id, &founders, &known).await.is_ok() {
                    let nodes = founders.into_iter().map(|(id, address)| (id, BasicNode { addr: address }));
                    tasks::initialize_group(raft, nodes.collect(), delay).await;
                }
            });
        }
        task::spawn(tasks::compact(raft.clone(), compaction, log, config.log.retained_bytes));
        let ticker = Ticker { heartbeat: config.heartbeat, election: config.election };
        task::spawn(ticker.run(raft.clone()));
        task::spawn(tasks::report_leader_changes(raft.clone(), metrics.leader_changes.clone()));
        let in_flight = InFlight::new();
        let proposals = queues::new_proposals();
        let inner = Inner {
            raft,
            view,
            peers,
            snapshots,
            in_flight,
            proposals,
            reads: queues::new_reads(),
            metrics,
            enrollment,
            skips_log: config.skips_log,
        };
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
        let status = self.status();
        let state = self.view().state();
        let values = GaugeValues {
            term: status.term,
            is_leader: status.leader == Some(status.id),
            revision: state.revision(),
            objects: state.len(),
            log_bytes: dir_size(self.disk(), &self.enrollment().dir().log().path)?,
            snapshot_bytes: dir_size(self.disk(), &self.enrollment().dir().snapshots())?,
        };
        Ok(self.inner.metrics.text(&values)?)
    }

    pub(super) fn raft(&self) -> &Raft {
        &self.inner.raft
    }

    pub(super) fn skips_log(&self) -> bool {
        self.inner.skips_log
    }

    pub(super) fn proposals(&self) -> &Proposals {
        &self.inner.proposals
    }

    pub(super) fn disk(&self) -> &Arc<dyn Disk> {
        self.enrollment().dir().disk()
    }

    pub(super) fn enrollment(&self) -> &Enrollment {
        &self.inner.enrollment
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
            voters: voters.collect_map(),
        }
    }

    /// Returns whether this member believes that it is the leader.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        let leadership = self.inner.raft.server_metrics();
        let current = leadership.borrow_watched();
        current.current_leader == Some(current.id)
    }

    /// Returns a future that resolves when the leader or the membership changes after this call.
    pub fn group_changed(&self) -> impl Future<Output = ()> + use<> {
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

    /// Waits until the member cannot go on, for example after a disk error, and returns the reason.
    pub async fn stopped(&self) -> String {
        tokio::select! {
            reason = self.enrollment().failed() => reason,
            reason = self.raft_stopped() => format!("raft stopped: {reason}"),
        }
    }

    async fn raft_stopped(&self) -> String {
        // Wait for the leadership channel to close before reading the full metrics, which would wake this task on every
        // write. Both channels close when Raft stops.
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
        self.transfer_leadership().await;
        if let Err(error) = self.inner.raft.shutdown().await {
            tracing::warn!(%error, "raft did not stop cleanly");
        }
    }
}

/// Waits briefly for a leadership change, after which a retry is worthwhile.
pub(super) async fn wait_for_leader_change(leadership: &mut Leadership, deadline: Instant) -> Result<(), ProposeError> {
    let retry_at = deadline.min(later(Instant::now(), LEADER_RETRY_DELAY));
    match tokio::time::timeout_at(retry_at, leadership.changed()).await {
        Ok(Ok(())) | Err(_) => Ok(()),
        Ok(Err(_)) => Err(ProposeError::Stopped("raft has shut down".to_owned())),
    }
}

/// Returns the total size of the files in a directory. Ignores files that are removed concurrently.
fn dir_size(disk: &Arc<dyn Disk>, dir: &Path) -> std::io::Result<u64> {
    Ok(disk.files(dir)?.iter().filter_map(|file| disk.size(file).ok()).sum())
}
