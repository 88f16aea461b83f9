//! Finds when pods exited, and since when the cluster could have expected each exit.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_terminal;

use crate::history::{Fate, History, Subject};

/// The exit of a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ending {
    /// The pod's name.
    pub pod: String,
    /// When the recorder saw that the pod was no longer running.
    pub at: Duration,
    /// When the exit could first be expected: the time of the deletion request, or else of the exit itself.
    pub known: Duration,
}

/// The state of one pod while the history is replayed.
#[derive(Default)]
struct Watched {
    runs: bool,
    leaving: Option<Duration>,
}

/// Returns the exits of all pods in `namespace` that were once running, in order.
pub fn endings(history: &History, namespace: &str) -> Vec<Ending> {
    let mut watched: BTreeMap<String, Watched> = BTreeMap::new();
    let mut endings = Vec::new();
    let mut look = |pod: &Pod, fate: Fate, at: Duration| {
        if pod.metadata.namespace != namespace {
            return;
        }
        let seen = watched.entry(pod.metadata.uid.clone()).or_default();
        if pod.metadata.deletion_timestamp.is_some() {
            seen.leaving.get_or_insert(at);
        }
        let runs = fate == Fate::Stored && runs(pod);
        if std::mem::replace(&mut seen.runs, runs) && !runs {
            endings.push(Ending { pod: pod.metadata.name.clone(), at, known: seen.leaving.unwrap_or(at) });
        }
    };
    history.start.pods().for_each(|pod| look(pod, Fate::Stored, Duration::ZERO));
    for change in &history.changes {
        if let Subject::Pod(pod) = &change.subject {
            look(pod, change.fate, change.at);
        }
    }
    endings
}

/// Returns whether all containers of a pod are running.
fn runs(pod: &Pod) -> bool {
    let mut statuses = pod.status.container_statuses.iter().peekable();
    statuses.peek().is_some() && statuses.all(|status| status.state.running.is_some()) && !is_pod_terminal(pod)
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{Is, history, pod};
    use super::*;

    #[test]
    fn a_pod_ends_when_a_container_stops_or_when_it_is_removed() {
        let mut history = history(vec![
            (1_000, pod("a", "node-0", Is::Ended)),
            (2_000, pod("a", "node-0", Is::Running)),
            (3_000, pod("b", "node-1", Is::Running)),
            (4_000, pod("a", "node-0", Is::Leaving)),
            (5_000, pod("a", "node-0", Is::Ended)),
            (6_000, pod("a", "node-0", Is::Ended)),
            (7_000, pod("b", "node-1", Is::Running)),
        ]);
        history.changes[6].fate = Fate::Removed;
        let found = endings(&history, "arm");
        let found: Vec<_> = found.iter().map(|one| (one.pod.as_str(), one.at.as_secs(), one.known.as_secs())).collect();
        assert_eq!(found, [("a", 5, 4), ("b", 7, 7)]);
        assert_eq!(endings(&history, "other"), []);
    }
}
