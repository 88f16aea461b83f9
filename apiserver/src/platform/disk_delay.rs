//! The time for which a slow disk blocks its caller. A real process blocks the disk's thread. A simulation must not
//! block, so it adds up the delays, and the task that did the disk work sleeps afterwards.

use std::time::Duration;

use parking_lot::Mutex;
use squall_platform::is_simulated;
use squall_platform::process::ProcessLocal;

use super::faulty_disk::sync_delay;

/// How soon a blocked thread notices that the disk was healed.
const HEALING_DELAY: Duration = Duration::from_millis(20);

/// The delays for which no task has slept yet.
static PENDING: ProcessLocal<Mutex<Duration>> = ProcessLocal::new(Mutex::default);

/// A delay that has to pass before the result of disk work may be reported.
#[must_use]
pub struct DiskDelay(Duration);

impl DiskDelay {
    /// Delays the disk work that is running.
    pub(super) fn add(delay: Duration) {
        if is_simulated() {
            let mut pending = PENDING.lock();
            *pending = pending.saturating_add(delay);
        } else {
            let mut left = delay;
            while !left.is_zero() && sync_delay().is_some() {
                #[expect(
                    clippy::disallowed_methods,
                    reason = "this blocks only the disk thread, as a slow disk would"
                )]
                std::thread::sleep(left.min(HEALING_DELAY));
                left = left.saturating_sub(HEALING_DELAY);
            }
        }
    }

    /// Returns the delay of the disk work that has just finished. It is always zero in a real process.
    pub fn take() -> Self {
        Self(if is_simulated() { std::mem::take(&mut *PENDING.lock()) } else { Duration::ZERO })
    }

    /// Waits until the delay has passed, or the disk is healed.
    pub async fn wait(self) {
        if !self.0.is_zero() {
            let mut updates = squall_server::faults::process().updates();
            // Either outcome ends the delay.
            drop(tokio::time::timeout(self.0, updates.wait_for(|_| sync_delay().is_none())).await);
        }
    }
}
