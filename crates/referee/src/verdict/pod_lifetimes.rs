//! Tracks the lifetime of pods by IP address: when each pod ran, and when its program was down.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_collections::Order;

use super::cause::Span;
use crate::history::{ChangeType, History, Subject};

/// The maximum delay between a program's exit and the recorder seeing that exit. The kubelet reports the exit only with
/// its next status update.
const STATUS_REPORT_DELAY: Duration = Duration::from_secs(1);

/// The lifetime of a pod that has an IP address.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PodLifetime {
    /// The pod's name.
    pub pod: String,
    /// The pod's node.
    pub node: String,
    /// The pod's IP address, which another pod may reuse later.
    ip: String,
    /// The ports that the pod's containers declare.
    pub ports: Vec<i32>,
    /// When the pod got its IP address.
    pub from: Duration,
    /// When the pod's deletion was requested, or when it was removed.
    pub terminating_since: Option<Duration>,
    /// The periods in which one of the pod's programs had exited on its own.
    down: Vec<Span>,
}

/// Returns the lifetimes of all pods in `namespace`, ordered by start time.
pub fn pod_lifetimes(history: &History, namespace: &str) -> Vec<PodLifetime> {
    let mut lifetimes: BTreeMap<String, PodLifetime> = BTreeMap::new();
    let mut observe = |pod: &Pod, change_type: ChangeType, at: Duration| {
        if pod.metadata.namespace != namespace || pod.status.pod_ip.is_empty() {
            return;
        }
        let containers = pod.spec.containers.iter().chain(&pod.spec.init_containers);
        let lifetime = lifetimes.entry(pod.metadata.uid.clone()).or_insert_with(|| PodLifetime {
            pod: pod.metadata.name.clone(),
            node: pod.spec.node_name.clone(),
            ip: pod.status.pod_ip.clone(),
            ports: containers.flat_map(|container| &container.ports).map(|port| port.container_port).collect(),
            from: at,
            ..PodLifetime::default()
        });
        if pod.metadata.deletion_timestamp.is_some() || change_type == ChangeType::Removed {
            lifetime.terminating_since.get_or_insert(at);
        }
        // The programs of a terminating pod are expected to exit.
        let is_down = lifetime.terminating_since.is_none()
            && pod.status.container_statuses.iter().any(|status| {
                status.state.running.is_none() && (status.state.terminated.is_some() || status.restart_count > 0)
            });
        match lifetime.down.last_mut().filter(|down| down.to == Duration::MAX) {
            Some(down) if !is_down => down.to = at,
            None if is_down => lifetime.down.push(Span { from: at, to: Duration::MAX }),
            _ => {}
        }
    };
    history.start.pods().for_each(|pod| observe(pod, ChangeType::Stored, Duration::ZERO));
    for change in &history.changes {
        if let Subject::Pod(pod) = &change.object {
            observe(pod, change.change_type, change.at);
        }
    }
    let mut lifetimes: Vec<PodLifetime> = lifetimes.into_values().collect();
    lifetimes.order_by_key(|lifetime| lifetime.from);
    lifetimes
}

/// Returns the pod that had `ip` at the time `at`.
pub fn at<'a>(lifetimes: &'a [PodLifetime], ip: &str, at: Duration) -> Option<&'a PodLifetime> {
    lifetimes.iter().rev().find(|lifetime| lifetime.ip == ip && lifetime.from <= at)
}

/// Returns the pod that had `name` at the time `at`. A StatefulSet reuses the names of its pods.
pub fn named<'a>(lifetimes: &'a [PodLifetime], name: &str, at: Duration) -> Option<&'a PodLifetime> {
    lifetimes.iter().rev().find(|lifetime| lifetime.pod == name && lifetime.from <= at)
}

impl PodLifetime {
    /// Returns whether the pod was terminating at the time `at`, allowing for the delay of the recording.
    pub fn is_terminating_at(&self, at: Duration) -> bool {
        self.terminating_since.is_some_and(|since| since <= at + STATUS_REPORT_DELAY)
    }

    /// Returns whether one of the pod's programs was down at any time in the span.
    pub fn was_down(&self, during: Span) -> bool {
        self.down
            .iter()
            .any(|down| down.from.saturating_sub(STATUS_REPORT_DELAY) <= during.to && during.from <= down.to)
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{PodState, history, pod};
    use super::*;

    fn with_ip(name: &str, state: PodState, ip: &str) -> Subject {
        let Subject::Pod(pod) = pod(name, "node-0", state) else { panic!("not a pod") };
        let mut pod = pod.as_ref().clone();
        ip.clone_into(&mut pod.status.pod_ip);
        if state == PodState::Exited {
            pod.status.container_statuses[0].restart_count = 1;
        }
        Subject::Pod(pod.into())
    }

    #[test]
    fn ip_belongs_to_latest_pod_that_received_it() {
        let found = pod_lifetimes(
            &history(vec![
                (1_000, with_ip("a", PodState::Running, "127.1.0.1")),
                (5_000, with_ip("a", PodState::Exited, "127.1.0.1")),
                (7_000, with_ip("a", PodState::Running, "127.1.0.1")),
                (9_000, with_ip("a", PodState::Terminating, "127.1.0.1")),
                (11_000, with_ip("b", PodState::Running, "127.1.0.1")),
            ]),
            "arm",
        );
        let second = |second| Duration::from_secs(second);
        let pod = |at_second| at(&found, "127.1.0.1", second(at_second)).map(|lifetime| lifetime.pod.as_str());
        assert_eq!([pod(0), pod(10), pod(11)], [None, Some("a"), Some("b")]);
        assert_eq!(at(&found, "127.1.0.9", second(10)), None);
        assert_eq!(found[0].terminating_since, Some(second(9)));
        let down = [2, 4, 6, 8].map(|at| found[0].was_down(Span { from: second(at), to: second(at) }));
        assert_eq!(down, [false, true, true, false]);
    }
}
