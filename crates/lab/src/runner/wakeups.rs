//! Decides when a condition must be checked again: after a change to something that it reads.

use std::time::Duration;

use squall_checkers::Subscription;
use tokio::sync::watch;

use super::state::Runner;
use crate::objects::Objects;
use crate::scenario::Condition;

/// How often to check what has no event to wait for: the state of a command, and counters that rise all the time.
pub const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The sources of the changes that can affect one condition.
pub struct Wakeups {
    recorded: Subscription,
    all_objects: Option<watch::Receiver<()>>,
    is_polled: bool,
}

impl Wakeups {
    /// Starts collecting changes. Call this before the first check, so that no change is missed.
    pub fn new(runner: &Runner, namespace: &str, condition: &Condition) -> Self {
        let (namespace, selector) = (namespace.to_owned(), condition.clone());
        Self {
            recorded: runner.state_reader.subscribe(move |update| selector.reads(&namespace, update)),
            all_objects: runner.objects.get().filter(|_| condition.needs_all_objects()).map(Objects::updates),
            is_polled: condition.needs_polling(),
        }
    }

    /// Waits until the condition may have changed, but no longer than `limit`.
    pub async fn next(&mut self, limit: Duration) {
        let all_objects = async { self.all_objects.as_mut()?.changed().await.ok() };
        tokio::select! {
            () = self.recorded.changed() => {}
            Some(()) = all_objects => {}
            () = tokio::time::sleep(if self.is_polled { limit.min(POLL_INTERVAL) } else { limit }) => {}
        }
    }
}
