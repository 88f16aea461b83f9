//! Finds when pods exited, and when the cluster first learned that each pod was going away.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_terminal;

use crate::history::{ChangeType, History, Subject};

/// The exit code of a process that SIGKILL ended.
const KILLED: i32 = 137;

/// The exit of a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodExit {
    /// The pod's name.
    pub pod: String,
    /// When the recorder saw that the pod was no longer running.
    pub at: Duration,
    /// When the cluster first learned that the pod was going away. This is the time of the deletion request. If there
    /// was none, it is the time of the exit.
    pub announced_at: Duration,
    /// Whether a container was killed with SIGKILL.
    pub was_killed: bool,
}

/// The state of one pod while the history is replayed.
#[derive(Default)]
struct PodTracker {
    runs: bool,
    terminating_since: Option<Duration>,
}

/// Returns the exits of all pods in `namespace` that were once running, in order.
pub fn pod_exits(history: &History, namespace: &str) -> Vec<PodExit> {
    let mut trackers: BTreeMap<String, PodTracker> = BTreeMap::new();
    let mut exits = Vec::new();
    let mut observe = |pod: &Pod, change_type: ChangeType, at: Duration| {
        if pod.metadata.namespace != namespace {
            return;
        }
        let tracker = trackers.entry(pod.metadata.uid.clone()).or_default();
        if pod.metadata.deletion_timestamp.is_some() {
            tracker.terminating_since.get_or_insert(at);
        }
        let runs = change_type == ChangeType::Stored && runs(pod);
        if std::mem::replace(&mut tracker.runs, runs) && !runs {
            exits.push(PodExit {
                pod: pod.metadata.name.clone(),
                at,
                announced_at: tracker.terminating_since.unwrap_or(at),
                was_killed: was_killed(pod),
            });
        }
    };
    history.start.pods().for_each(|pod| observe(pod, ChangeType::Stored, Duration::ZERO));
    for change in &history.changes {
        if let Subject::Pod(pod) = &change.object {
            observe(pod, change.change_type, change.at);
        }
    }
    exits
}

fn was_killed(pod: &Pod) -> bool {
    let mut exits = pod.status.container_statuses.iter().filter_map(|status| status.state.terminated.as_ref());
    exits.any(|exit| exit.exit_code == KILLED)
}

/// Returns whether all containers of a pod are running.
fn runs(pod: &Pod) -> bool {
    let mut statuses = pod.status.container_statuses.iter().peekable();
    statuses.peek().is_some() && statuses.all(|status| status.state.running.is_some()) && !is_pod_terminal(pod)
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{PodState, history, pod};
    use super::*;

    #[test]
    fn pod_exits_when_container_stops_or_pod_is_removed() {
        let mut history = history(vec![
            (1_000, pod("a", "node-0", PodState::Exited)),
            (2_000, pod("a", "node-0", PodState::Running)),
            (3_000, pod("b", "node-1", PodState::Running)),
            (4_000, pod("a", "node-0", PodState::Terminating)),
            (5_000, pod("a", "node-0", PodState::Exited)),
            (6_000, pod("a", "node-0", PodState::Exited)),
            (7_000, pod("b", "node-1", PodState::Running)),
        ]);
        history.changes[6].change_type = ChangeType::Removed;
        let found = pod_exits(&history, "arm");
        let found: Vec<_> =
            found.iter().map(|one| (one.pod.as_str(), one.at.as_secs(), one.announced_at.as_secs())).collect();
        assert_eq!(found, [("a", 5, 4), ("b", 7, 7)]);
        assert_eq!(pod_exits(&history, "other"), []);
    }
}
