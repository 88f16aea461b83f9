//! Names the known differences from Kubernetes that a run has touched: those of `--recovery squall`, and the limits of the
//! sandbox.

use std::collections::BTreeSet;

use squall_api::core::v1::Node;
use squall_cluster::{MemberName, Recovery, Role};
use squall_referee::evidence::{FaultRecord, Harm};
use squall_referee::history::{History, Subject, Transition};
use squall_server::flags::LEASE;

const NODE_RETURNED: &str = "with `--recovery squall`, a silent node reconnected at once; in Kubernetes, its watches back off for up to a minute";
const FENCED: &str = "with `--recovery squall`, the old controller leader could no longer write after an election; in \
    Kubernetes, one that was frozen or cut off still can";
const QUORUM_RETURNED: &str = "with `--recovery squall`, requests without a quorum failed at once, and the members went on \
    as soon as it returned; in Kubernetes, requests wait, the controller leader restarts, and watches back off for up to a \
    minute";
const REPEATED: &str = "with `--recovery squall`, Squall's clients repeat a write whose response is lost, except for \
    `rolling-update`; in Kubernetes, that write fails";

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
            _ => self.found.extend(of_transition(step)),
        }
    }

    /// Returns one sentence for each difference.
    pub fn finish(mut self, faults: &[FaultRecord], recovery: Recovery) -> Vec<String> {
        self.found.extend(faults.iter().filter(|fault| fault.receipt.took_effect).flat_map(of_api_fault));
        self.found.retain(|_| recovery == Recovery::Squall);
        self.found.into_iter().map(str::to_owned).chain(self.warnings).collect()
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
        _ => None,
    }
}
