//! Detects when a member has lost contact with the quorum. Its watches would then silently miss changes, so they are
//! ended and their clients reconnect to another member.

use std::convert::Infallible;
use std::time::Duration;

use squall_api::Error;
use squall_api::timing::later;
use tokio::sync::watch;
use tokio::time::Instant;

use super::Registry;

/// The quorum is checked when no entry has been committed for this long. Even an idle cluster renews its Leases every
/// second.
const QUIET: Duration = Duration::from_millis(1_100);
/// The minimum interval between checks after a failed check.
const PERIOD: Duration = Duration::from_millis(500);
/// While entries arrive, the quorum is still checked after this many idle periods, because a member may be able to
/// receive but not send.
const RARELY: u32 = 2;
/// Timeout of a quorum check.
const LIMIT: Duration = Duration::from_millis(700);
/// The number of consecutive failed checks after which the quorum counts as lost. An election takes less time.
const SILENCES: u32 = 3;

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
    pub async fn keep_contact(&self) -> Infallible {
        let (mut silences, mut applied) = (0_u32, self.member().view().watch_applied());
        loop {
            for _ in 0..if silences == 0 { RARELY } else { 0 } {
                applied.mark_unchanged();
                tokio::time::sleep(QUIET).await;
                if !applied.has_changed().unwrap_or(false) {
                    break;
                }
            }
            let asked = Instant::now();
            let answers = self.member().is_in_touch(later(asked, LIMIT)).await;
            silences = if answers { 0 } else { silences.saturating_add(1) };
            let lost = silences >= SILENCES;
            let changed = self.inner.contact.lost.send_if_modified(|known| std::mem::replace(known, lost) != lost);
            if changed {
                tracing::warn!(lost, "contact with the other apiservers has changed");
            }
            if !answers {
                tokio::time::sleep_until(later(asked, PERIOD)).await;
            }
        }
    }

    /// Returns whether this member can serve requests, from local state only. `/readyz` reports this to load balancers.
    #[must_use]
    pub fn is_in_touch(&self) -> bool {
        !*self.inner.contact.lost.borrow() && self.member().status().leader.is_some() && self.has_begun()
    }

    /// Returns a signal that becomes true when no quorum is reachable.
    #[must_use]
    pub fn contact_lost(&self) -> watch::Receiver<bool> {
        self.inner.contact.lost.subscribe()
    }
}

/// Returns the error for watches of a member that has lost contact.
pub fn out_of_touch() -> Error {
    Error::unavailable("this apiserver has lost contact with the others and would miss changes")
}
