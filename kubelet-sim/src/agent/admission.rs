//! Node-level pod admission. Pods that set `spec.nodeName` themselves bypass the scheduler, so the kubelet checks for
//! host port conflicts.

use std::sync::Arc;

use squall_api::core::v1::{ContainerPort, Pod, PodStatus};
use squall_api::event_record::EventType;
use squall_api::kinds::is_pod_terminal;

use super::routes::has_host_ports;
use crate::lifecycle::PodEvent;

/// The reason why a node rejects a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rejection {
    reason: &'static str,
    message: String,
}

impl Rejection {
    /// Returns the event that reports the rejection.
    pub fn event(&self) -> PodEvent {
        let event_type = EventType::Warning;
        let message = self.message.clone();
        PodEvent { container: None, event_type, reason: self.reason, message }
    }

    /// Returns the status of the rejected pod, which never runs.
    pub fn status(&self, before: &PodStatus) -> PodStatus {
        PodStatus {
            phase: "Failed".to_owned(),
            reason: self.reason.to_owned(),
            message: format!("Pod was rejected: {}", self.message),
            ..before.clone()
        }
    }
}

/// Checks a new pod for host port conflicts with `others`, the pods that use host ports. `is_admitted` returns whether
/// this node has admitted a given pod.
pub fn rejection(pod: &Pod, others: &[Arc<Pod>], is_admitted: impl Fn(&Pod) -> bool) -> Option<Rejection> {
    let is_new = pod.status.start_time.is_none() && !is_pod_terminal(pod);
    if !is_new || !has_host_ports(pod) {
        return None;
    }
    let others = others.iter().filter(|other| other.metadata.uid != pod.metadata.uid && !is_pod_terminal(other));
    let mut taken = others.filter(|other| is_admitted(other)).flat_map(|other| host_ports(other));
    let is_taken = taken.any(|taken| host_ports(pod).any(|port| ports_conflict(port, taken)));
    is_taken.then(|| Rejection {
        reason: "NodePorts",
        message: "Predicate NodePorts failed: node(s) didn't have free ports for the requested pod ports".to_owned(),
    })
}

fn host_ports(pod: &Pod) -> impl Iterator<Item = &ContainerPort> {
    pod.spec.containers.iter().flat_map(|container| &container.ports).filter(|port| port.host_port != 0)
}

fn ports_conflict(first: &ContainerPort, second: &ContainerPort) -> bool {
    let is_any = |address: &str| ["", "0.0.0.0"].contains(&address);
    let protocol =
        |port: &ContainerPort| if port.protocol.is_empty() { "TCP".to_owned() } else { port.protocol.clone() };
    let share_address = first.host_ip == second.host_ip || is_any(&first.host_ip) || is_any(&second.host_ip);
    first.host_port == second.host_port && protocol(first) == protocol(second) && share_address
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn pod(uid: &str, port: i32, address: &str, phase: &str) -> Arc<Pod> {
        let ports = json!([{"containerPort": 80, "hostPort": port, "hostIP": address, "protocol": "TCP"}]);
        let pod = json!({"metadata": {"name": uid, "uid": uid}, "status": {"phase": phase},
            "spec": {"containers": [{"name": "c", "ports": ports}]}});
        Arc::new(serde_json::from_value(pod).unwrap())
    }

    #[test]
    fn host_port_conflict_rejects_pod() {
        let others = [pod("a", 80, "", "Running"), pod("b", 81, "127.0.0.1", "Running"), pod("c", 82, "", "Failed")];
        for (port, address, is_rejected) in [
            (80, "", true),
            (80, "127.0.0.1", true),
            (81, "127.0.0.2", false),
            (81, "0.0.0.0", true),
            (82, "", false),
            (0, "", false),
        ] {
            let found = rejection(&pod("new", port, address, "Pending"), &others, |_| true);
            assert_eq!(found.is_some(), is_rejected, "{port} {address}");
        }
        let new = pod("new", 80, "", "Pending");
        assert_eq!(rejection(&new, &others, |_| false), None, "pods on other nodes do not conflict");
        let status = rejection(&new, &others, |_| true).unwrap().status(&new.status);
        assert_eq!((status.phase.as_str(), status.reason.as_str()), ("Failed", "NodePorts"));
        let rejected = Pod { status, ..(*new).clone() };
        assert_eq!(rejection(&rejected, &others, |_| true), None, "a pod is rejected only once");
    }
}
