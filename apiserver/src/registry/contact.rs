//! Detects when this member (one apiserver of the Raft group) has lost contact with the quorum. Its watches would then
//! silently miss changes. Its watches therefore end, its requests fail at once, and clients move to another member.

use std::convert::Infallible;
use std::pin::Pin;
use std::time::Duration;

use squall_api::Error;
use squall_api::timing::later;
use squall_server::recovery;
use tokio::sync::watch;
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

/// Whether contact with the quorum has been lost, as of the last check.
pub struct Contact {
    lost: watch::Sender<bool>,
}

impl Default for Contact {
    fn default() -> Self {
        Self { lost: watch::Sender::new(false) }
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
            for _ in 0..if lost { 0 } else { PERIODS_PER_CHECK } {
                applied.mark_unchanged();
                tokio::time::sleep(IDLE_PERIOD).await;
                if !applied.has_changed().unwrap_or(false) {
                    break;
                }
            }
            let started = Instant::now();
            lost = !self.member().can_reach_quorum(later(started, CHECK_TIMEOUT)).await;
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

    /// Runs work that needs a quorum. Fails as soon as this member knows that it has none. A write that had already started
    /// may still be applied. Kubernetes' recovery instead lets the work wait until its deadline.
    pub async fn with_quorum<T>(
        &self,
        work: Pin<&mut impl Future<Output = Result<T, ProposeError>>>,
    ) -> Result<T, Error> {
        let mut lost = self.contact_lost();
        tokio::select! {
            biased;
            _ = lost.wait_for(|lost| *lost), if !recovery::follows_kubernetes() => Err(Error::no_quorum()),
            result = work => result.map_err(|error| if self.has_lost_contact() { Error::no_quorum() } else { error.into() }),
        }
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
