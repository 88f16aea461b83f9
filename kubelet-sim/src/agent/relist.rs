//! Decides when a pod worker notices that a container has started or exited.
//!
//! A kubelet lists the containers of its runtime once a second (Kubernetes: `GenericPLEG`). A sync of a pod waits for a
//! list that is newer than the pod's previous sync (`podWorkerLoop`). Kubernetes 1.36 also lists a pod right after
//! starting a container (`PLEGOnDemandRelist`). Squall does that only when cluster time runs faster than real time.

use std::time::Duration;

use squall_api::timing::later;
use squall_platform::time;
use squall_server::{Timing, until_next_tick};
use tokio::time::Instant;

/// A new pod polls for its volumes at this interval (Kubernetes: `podAttachAndMountRetryInterval`). The first poll comes
/// too early, even for the service account's token.
const MOUNT_POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The syncs of one pod.
pub struct Relist {
    period: Duration,
    is_on_demand: bool,
    /// The time of the first list after the previous sync.
    fresh_from: Instant,
    due: Option<Instant>,
}

impl Relist {
    pub fn new(timing: &Timing) -> Self {
        Self { period: timing.seconds(1), is_on_demand: timing.divisor > 1, fresh_from: Instant::now(), due: None }
    }

    /// Returns how long the first sync waits for the pod's volumes.
    pub const fn mount_time(&self) -> Duration {
        if self.is_on_demand { Duration::ZERO } else { MOUNT_POLL_INTERVAL }
    }

    /// Requests a sync for a container that has started or exited.
    pub fn container_changed(&mut self) {
        self.due = Some(if self.is_on_demand { Instant::now() } else { self.next_list() });
    }

    /// Requests a sync as if the next list came at once.
    pub fn list_now(&mut self) {
        self.due = Some(Instant::now());
    }

    /// Requests a sync for a probe whose verdict has changed.
    pub fn verdict_changed(&mut self) {
        self.due.get_or_insert(self.fresh_from);
    }

    /// Returns the time of the next sync.
    pub const fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Returns whether a sync is due, and if so, records that it takes place.
    pub fn take_due(&mut self) -> bool {
        let is_due = self.due.take_if(|due| *due <= Instant::now()).is_some();
        if is_due {
            let now = Instant::now();
            self.fresh_from = if self.is_on_demand { later(now, self.period) } else { self.next_list() };
        }
        is_due
    }

    fn next_list(&self) -> Instant {
        later(Instant::now(), until_next_tick(self.period, time::system_time()))
    }
}
