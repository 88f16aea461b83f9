//! Names the known differences from Kubernetes that a run has touched.

use std::collections::BTreeSet;

use squall_api::core::v1::{ContainerStatus, Node};
use squall_cluster::{MemberName, Recovery, Role};
use squall_referee::evidence::{FaultRecord, Harm};
use squall_referee::history::{History, Subject, Transition};
use squall_server::flags::LEASE;

const KUBELET_ALONE: &str =
    "pods stayed ready while their kubelet restarted; before 1.35, Kubernetes reports them as not ready";
const RUNTIME_ALONE: &str =
    "containers stopped with their runtime; in Kubernetes they keep running, as with the fault `hang`";
const SCALED_IN_ROLLOUT: &str = "a Deployment was scaled during a rollout; Kubernetes may get stuck";
const PARTIAL_EXIT: &str = "a terminating pod became unready when its first container exited; Kubernetes waits for a \
    failed probe or for the last container";

const NODE_RETURNED: &str = "a silent node reconnected at once; with `--recovery kubernetes`, its watches back off for up \
    to a minute";
const FENCED: &str = "a new controller leader was elected, and the old one could no longer write; with `--recovery \
    kubernetes`, one that was frozen or cut off still can";
const QUORUM_RETURNED: &str = "requests without a quorum failed at once, and the members went on as soon as it returned; \
    with `--recovery kubernetes`, requests wait, the controller leader restarts, and watches back off for up to a minute";
const REPEATED: &str = "Squall's clients repeat a write whose response is lost, except for `rolling-update`; with \
    `--recovery kubernetes`, that write fails";
/// The differences that Kubernetes' recovery removes.
const OF_RECOVERY: [&str; 4] = [NODE_RETURNED, FENCED, QUORUM_RETURNED, REPEATED];

/// The limit for the warnings of nodes, of which each pod can have several.
const MAX_WARNINGS: usize = 5;

/// Returns one sentence for each difference.
pub fn touched(history: &History, faults: &[FaultRecord], recovery: Recovery) -> Vec<String> {
    let mut differences = Differences::default();
    history.walk(|step| differences.observe(&step));
    differences.finish(faults, recovery)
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
    pub fn finish(mut self, faults: &[FaultRecord], recovery: Recovery) -> Vec<String> {
        self.found.extend(faults.iter().filter_map(of_fault));
        self.found.extend(faults.iter().filter(|fault| fault.receipt.took_effect).flat_map(of_api_fault));
        self.found.retain(|difference| recovery == Recovery::Squall || !OF_RECOVERY.contains(difference));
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

/// The victim of a link fault names both ends. A fault on the requests of any client has no victim.
fn of_api_fault(fault: &FaultRecord) -> impl Iterator<Item = &'static str> {
    let mut members = fault.victims.iter().flat_map(|victim| victim.split(' ')).flat_map(str::parse::<MemberName>);
    let hits_apiserver = members.any(|member| member.role == Role::Apiserver);
    let may_lose_response = hits_apiserver || (fault.victims.is_empty() && fault.harm == Harm::ControlPlane);
    let loses_quorum = hits_apiserver && matches!(fault.harm, Harm::StaleEndpoints(_));
    may_lose_response.then_some(REPEATED).into_iter().chain(loses_quorum.then_some(QUORUM_RETURNED))
}

fn of_transition(transition: &Transition<'_>) -> Option<&'static str> {
    let is_silent =
        |node: &Node| node.status.conditions.iter().any(|it| it.r#type == "Ready" && it.status == "Unknown");
    match (transition.previous.as_ref()?, &transition.change.object) {
        (Subject::Node(old), Subject::Node(new)) => (is_silent(old) && !is_silent(new)).then_some(NODE_RETURNED),
        (Subject::Lease(old), Subject::Lease(new)) => {
            let was_held = old.spec.holder_identity.as_ref().is_some_and(|holder| !holder.is_empty());
            (was_held && new.metadata.name == LEASE && old.spec.lease_transitions != new.spec.lease_transitions)
                .then_some(FENCED)
        }
        (Subject::Deployment(old), Subject::Deployment(new)) => {
            let is_rolling = old.status.updated_replicas < old.status.replicas;
            (is_rolling && old.spec.replicas != new.spec.replicas).then_some(SCALED_IN_ROLLOUT)
        }
        _ => None,
    }
}
