//! Detects when this member (one apiserver of the Raft group) has lost contact with the quorum. Its watches would then
//! silently miss changes. Its watches therefore end, its requests fail, and clients move to another member.

use std::convert::Infallible;
use std::pin::pin;
use std::time::Duration;

use squall_api::Error;
use squall_api::timing::later;
use squall_server::recovery;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use super::Registry;
use crate::raft::ProposeError;

/// The quorum is checked when no entry has been committed for this long. That is unusual, because even an idle cluster
/// renews its Leases every second.
const IDLE_PERIOD: Duration = Duration::from_millis(1_100);
/// The minimum interval between checks after a failed check.
const RECHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Even while entries arrive, the quorum is checked after this many times [`IDLE_PERIOD`], because a member may be able
/// to receive but not send.
const PERIODS_PER_CHECK: u32 = 2;
/// The quorum counts as lost if it does not respond for this long. A normal election is shorter, so it ends no watch.
const CHECK_TIMEOUT: Duration = Duration::from_millis(1_500);
/// A request that has waited for this long has the quorum checked at once.
const SUSPICIOUS_WAIT: Duration = Duration::from_millis(300);
/// The least time that a request gets while the quorum is not lost. It is real time, so that a busy machine fails none.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// How long Kubernetes lets a read wait for a quorum: `--request-timeout` of kube-apiserver.
pub const READ_LIMIT: Duration = Duration::from_mins(1);
/// How long Kubernetes lets a write wait for a quorum: `ReqTimeout` of etcd.
pub const WRITE_LIMIT: Duration = Duration::from_secs(7);

/// Whether contact with the quorum has been lost, as of the last check.
pub struct Contact {
    lost: watch::Sender<bool>,
    /// Asks for a check.
    suspicion: Notify,
}

impl Default for Contact {
    fn default() -> Self {
        Self { lost: watch::Sender::new(false), suspicion: Notify::new() }
    }
}

impl Registry {
    /// Checks repeatedly whether a quorum is reachable.
    pub async fn monitor_quorum(&self) -> Infallible {
        let mut lost = false;
        let mut applied = self.member().view().watch_applied();
        loop {
            let group_changed = self.member().group_changed();
            // A leader that is the only voter is a quorum by itself.
            if !lost && self.is_leader() && self.member().status().voters.len() == 1 {
                group_changed.await;
                continue;
            }
            drop(group_changed);
            let is_due = async {
                for _ in 0..if lost { 0 } else { PERIODS_PER_CHECK } {
                    applied.mark_unchanged();
                    tokio::time::sleep(IDLE_PERIOD).await;
                    if !applied.has_changed().unwrap_or(false) {
                        break;
                    }
                }
            };
            let is_suspected = tokio::select! {
                biased;
                () = is_due => false,
                () = self.inner.contact.suspicion.notified() => true,
            };
            let started = Instant::now();
            lost = self.is_quorum_lost(later(started, CHECK_TIMEOUT), is_suspected).await;
            let changed = self.inner.contact.lost.send_if_modified(|current| std::mem::replace(current, lost) != lost);
            match (changed, lost) {
                (true, true) => tracing::warn!("lost the quorum: a majority of the apiservers does not respond"),
                (true, false) => tracing::info!("regained the quorum"),
                (false, _) => {}
            }
            if lost {
                tokio::time::sleep_until(later(started, RECHECK_INTERVAL)).await;
            }
        }
    }

    /// Checks the quorum. If a request is waiting, the check does not wait for members that have exited.
    async fn is_quorum_lost(&self, deadline: Instant, is_suspected: bool) -> bool {
        tokio::select! {
            biased;
            is_reached = self.member().can_reach_quorum(deadline) => !is_reached,
            true = self.member().has_majority_exited(), if is_suspected => true,
        }
    }

    /// Runs work that needs a quorum, and passes it its deadline. Without a quorum, it fails after `limit` of cluster time,
    /// or at once with `--recovery squall`. A write that had already started may still be applied.
    pub async fn with_quorum<T, F>(&self, limit: Duration, work: impl FnOnce(Instant) -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, ProposeError>>,
    {
        let (started, wait) = (Instant::now(), recovery::timing().map_or(Duration::ZERO, |it| it.real_time(limit)));
        let work = pin!(work(later(started, wait.max(REQUEST_TIMEOUT))));
        tokio::select! {
            biased;
            () = self.give_up(started, wait) => Err(Error::no_quorum()),
            result = work => result.map_err(|error| if self.has_lost_contact() { Error::no_quorum() } else { error.into() }),
        }
    }

    /// Returns when a request has waited for `wait`, and the quorum is lost.
    async fn give_up(&self, started: Instant, wait: Duration) {
        if !self.has_lost_contact() {
            tokio::time::sleep(SUSPICIOUS_WAIT).await;
            // While a cluster starts, the other members may not be listening yet.
            if self.is_caught_up() {
                self.inner.contact.suspicion.notify_one();
            }
        }
        if !wait.is_zero() {
            tokio::time::sleep_until(later(started, wait)).await;
        }
        // This cannot fail, because `self` holds the sender.
        drop(self.contact_lost().wait_for(|lost| *lost).await);
    }

    /// Returns whether this member can serve requests, from local state only. `/readyz` reports this to load balancers.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        !self.has_lost_contact() && self.member().status().leader.is_some() && self.is_bootstrapped()
    }

    fn has_lost_contact(&self) -> bool {
        *self.inner.contact.lost.borrow()
    }

    /// Returns a signal that becomes true when no quorum is reachable.
    #[must_use]
    pub fn contact_lost(&self) -> watch::Receiver<bool> {
        self.inner.contact.lost.subscribe()
    }
}
