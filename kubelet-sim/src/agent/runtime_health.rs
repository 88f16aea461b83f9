//! Tracks whether the runtime responds (Kubernetes: `updateRuntimeUp` and `runtimeErrors`).

use std::convert::Infallible;

use parking_lot::Mutex;
use squall_proto::squall::cri::v1 as cri;
use squall_server::Timing;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use super::runtime_client::Runtime;
use super::runtime_faults;

/// The runtime is down if it has not responded for this many seconds (Kubernetes: `maxWaitForContainerRuntime`).
const MAX_SILENCE_SECONDS: i64 = 30;
/// A hanging runtime is reported only after this time (Kubernetes: `runtimeRequestTimeout`), because a kubelet asks for
/// the runtime's version before it writes its node's status.
pub const REQUEST_TIMEOUT_SECONDS: i64 = 120;

/// Whether a runtime responds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum RuntimeState {
    Up,
    Down,
}

/// The health of one runtime.
#[derive(Default)]
pub struct RuntimeHealth {
    /// When the first of the current series of failed checks began.
    failing_since: Mutex<Option<Instant>>,
    requested: Notify,
    late_response: Notify,
}

impl RuntimeHealth {
    /// Starts the next check, and returns the result of the earlier ones.
    pub fn check(&self, timing: &Timing) -> RuntimeState {
        self.requested.notify_one();
        let is_down =
            self.failing_since.lock().is_some_and(|since| since.elapsed() >= timing.seconds(MAX_SILENCE_SECONDS));
        if is_down { RuntimeState::Down } else { RuntimeState::Up }
    }

    /// Waits until the runtime answers a check that took so long that the runtime counts as down.
    ///
    /// In Kubernetes, that answer releases both the check and the blocked status update. If the update is faster, it still
    /// sees the long silence and reports the node as not ready. Squall always takes that worse order.
    pub async fn responded_late(&self) {
        self.late_response.notified().await;
    }

    /// Performs the checks.
    pub async fn run(&self, runtime: &Runtime, timing: &Timing) -> Infallible {
        let mut runtime = runtime.clone();
        loop {
            self.requested.notified().await;
            let start = Instant::now();
            // Without a container, this request does no work.
            let request = Box::pin(runtime.sync_ports(cri::SyncPortsRequest::default()));
            let response = timeout(timing.seconds(REQUEST_TIMEOUT_SECONDS), request);
            let is_up = !runtime_faults::is_down() && matches!(response.await, Ok(Ok(_)));
            if is_up && start.elapsed() >= timing.seconds(MAX_SILENCE_SECONDS) {
                self.late_response.notify_one();
            }
            let mut since = self.failing_since.lock();
            *since = if is_up { None } else { since.or(Some(start)) };
        }
    }
}
