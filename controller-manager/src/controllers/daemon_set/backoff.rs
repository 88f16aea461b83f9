//! Exponential backoff for deleting failed daemon pods. Deleting a failed pod triggers its replacement, which the node
//! may reject too. Each successive failed pod is therefore kept longer.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use squall_api::core::v1::Pod;
use squall_platform::time::Instant;
use squall_server::Timing;

use super::pod;
use crate::runtime::Key;

/// The initial and maximum backoff, as in Kubernetes. The backoff doubles after each failure.
const INITIAL_BACKOFF_SECONDS: i64 = 1;
const MAX_BACKOFF_SECONDS: i64 = 15 * 60;

/// Tracks the last failed pod on each node, for each DaemonSet.
#[derive(Default)]
pub struct FailureBackoff {
    owners: Mutex<HashMap<Key, OwnerState>>,
}

/// The backoff state of one DaemonSet. A new generation resets it.
#[derive(Default)]
struct OwnerState {
    generation: i64,
    nodes: HashMap<String, LastFailure>,
}

/// The most recent failed pod on a node whose backoff has expired.
struct LastFailure {
    uid: String,
    released_at: Instant,
    /// Minimum time after `released_at` before the next failed pod on the node is deleted.
    delay: Duration,
}

impl FailureBackoff {
    /// Returns the remaining backoff of each failed pod, by UID. When a pod's backoff has expired, this assumes that
    /// the caller deletes the pod, and starts the backoff for the next failure on its node.
    pub fn observe<'a>(
        &self,
        owner: &Key,
        generation: i64,
        failed: impl Iterator<Item = &'a Pod>,
        timing: &Timing,
        now: Instant,
    ) -> HashMap<String, Duration> {
        let mut owners = self.owners.lock();
        let owner = owners.entry(owner.clone()).or_default();
        if owner.generation != generation {
            *owner = OwnerState { generation, nodes: HashMap::new() };
        }
        let max_delay = timing.seconds(MAX_BACKOFF_SECONDS);
        // As in Kubernetes, old failures expire.
        owner.nodes.retain(|_, last| now.duration_since(last.released_at) <= max_delay.saturating_mul(2));
        let mut waits = HashMap::new();
        for pod in failed {
            let uid = &pod.metadata.uid;
            let node = pod::node_of(pod).unwrap_or_default();
            let wait = match owner.nodes.get(node) {
                Some(last) if last.uid != *uid => last.delay.saturating_sub(now.duration_since(last.released_at)),
                _ => Duration::ZERO,
            };
            if wait.is_zero() && owner.nodes.get(node).is_none_or(|last| last.uid != *uid) {
                let doubled = owner.nodes.get(node).map(|last| last.delay.saturating_mul(2).min(max_delay));
                let delay = doubled.unwrap_or(timing.seconds(INITIAL_BACKOFF_SECONDS));
                owner.nodes.insert(node.to_owned(), LastFailure { uid: uid.clone(), released_at: now, delay });
            }
            waits.insert(uid.clone(), wait);
        }
        waits
    }

    /// Removes the state of a deleted DaemonSet.
    pub fn forget(&self, owner: &Key) {
        self.owners.lock().remove(owner);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_doubles_with_each_failure_on_node() {
        let backoff = FailureBackoff::default();
        let owner = Key::new("default", "agent");
        let start = Instant::now();
        let wait = |uid: &str, generation: i64, seconds: u64| {
            let mut pod = Pod::default();
            pod.metadata.uid = uid.to_owned();
            pod.spec.node_name = "kubelet-0".to_owned();
            let now = start + Duration::from_secs(seconds);
            let waits = backoff.observe(&owner, generation, std::iter::once(&pod), &Timing::KUBERNETES, now);
            waits[uid].as_secs()
        };
        assert_eq!(wait("a", 1, 0), 0);
        assert_eq!(wait("a", 1, 0), 0, "the same pod can still be deleted");
        assert_eq!(wait("b", 1, 0), 1);
        assert_eq!(wait("b", 1, 1), 0);
        assert_eq!(wait("c", 1, 1), 2);
        assert_eq!(wait("c", 1, 2), 1);
        assert_eq!(wait("c", 1, 3), 0);
        assert_eq!(wait("d", 1, 3), 4);
        assert_eq!(wait("d", 2, 3), 0, "a new generation resets the backoff");
        assert_eq!(wait("e", 2, 2_000), 0, "the backoff expires after a long time");
        assert_eq!(wait("f", 2, 2_000), 1);
    }
}
