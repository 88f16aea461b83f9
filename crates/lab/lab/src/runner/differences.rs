//! Names the known differences from Kubernetes that a run has touched.

use std::collections::BTreeSet;

use squall_api::core::v1::{ContainerStatus, Node};
use squall_cluster::{MemberName, Role};
use squall_referee::evidence::FaultRecord;
use squall_referee::history::{History, Subject, Transition};

const ALL_NODES_SILENT: &str = "no node sent heartbeats, and the pods stayed ready; Kubernetes marks them as not ready, \
    which empties their Services";
const NODE_RETURNED: &str =
    "a silent node reconnected at once; in Kubernetes, its watches can back off for up to a minute";
const KUBELET_ALONE: &str = "a node's Service routes were not updated without its kubelet; in Kubernetes, kube-proxy \
    keeps running, and before 1.35 a restarted kubelet reports its pods as not ready";
const RUNTIME_ALONE: &str =
    "containers stopped with their runtime; in Kubernetes they keep running, as with the fault `hang`";
const SCALED_IN_ROLLOUT: &str =
    "a Deployment was scaled during a rollout; Kubernetes may remove other pods, or get stuck";
const PARTIAL_EXIT: &str = "a terminating pod became unready when its first container exited; Kubernetes waits for a \
    failed probe or for the last container";

/// The limit for the warnings of nodes, of which each pod can have several.
const MAX_WARNINGS: usize = 5;

/// Returns one sentence for each difference.
pub fn touched(history: &History, faults: &[FaultRecord]) -> Vec<String> {
    let mut differences = Differences::default();
    history.walk(|step| differences.observe(&step));
    differences.finish(faults)
}

/// The differences that the changes so far have touched.
#[derive(Default)]
pub struct Differences {
    found: BTreeSet<&'static str>,
    warnings: BTreeSet<String>,
}

impl Differences {
    pub fn observe(&mut self, step: &Transition<'_>) {
        match &step.change.object {
            Subject::Event(event) if event.reason == "NotAsInKubernetes" => {
                self.warnings.insert(event.message.clone());
                if self.warnings.len() > MAX_WARNINGS {
                    self.warnings.pop_last();
                }
            }
            Subject::Pod(pod) if pod.metadata.deletion_timestamp.is_some() => {
                let statuses = &pod.status.container_statuses;
                let is_running = |status: &ContainerStatus| status.state.running.is_some();
                let has_exit = statuses.iter().any(|status| status.state.terminated.is_some());
                let is_partial = has_exit && statuses.iter().chain(&pod.status.init_container_statuses).any(is_running);
                self.found.extend(is_partial.then_some(PARTIAL_EXIT));
            }
            _ => self.found.extend(of_transition(step)),
        }
    }

    /// Returns one sentence for each difference.
    pub fn finish(mut self, faults: &[FaultRecord]) -> Vec<String> {
        self.found.extend(faults.iter().filter_map(of_fault));
        self.found.into_iter().map(str::to_owned).chain(self.warnings).collect()
    }
}

/// Only a fault that sends a signal has plain member names as victims, and harms a node.
fn of_fault(fault: &FaultRecord) -> Option<&'static str> {
    fault.harm.nodes()?;
    let hits =
        |role| fault.victims.iter().any(|name| name.parse::<MemberName>().is_ok_and(|member| member.role == role));
    match (hits(Role::Kubelet), hits(Role::Runtime)) {
        (true, false) => Some(KUBELET_ALONE),
        (false, true) => Some(RUNTIME_ALONE),
        (true, true) | (false, false) => None,
    }
}

fn of_transition(transition: &Transition<'_>) -> Option<&'static str> {
    let is_silent =
        |node: &Node| node.status.conditions.iter().any(|it| it.r#type == "Ready" && it.status == "Unknown");
    match (transition.previous.as_ref()?, &transition.change.object) {
        (Subject::Node(old), Subject::Node(new)) => match (is_silent(old), is_silent(new)) {
            (false, true) => transition.world.nodes().all(is_silent).then_some(ALL_NODES_SILENT),
            (true, false) => Some(NODE_RETURNED),
            (true, true) | (false, false) => None,
        },
        (Subject::Deployment(old), Subject::Deployment(new)) => {
            let is_rolling = old.status.updated_replicas < old.status.replicas;
            (is_rolling && old.spec.replicas != new.spec.replicas).then_some(SCALED_IN_ROLLOUT)
        }
        _ => None,
    }
}
