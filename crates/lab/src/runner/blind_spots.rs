//! Finds the differences from Kubernetes that can hide an outage or a stuck rollout. A run that touches one is inconclusive.

use squall_cluster::{Recovery, Role};
use squall_referee::evidence::{ArmRecord, FaultRecord, Harm, Routing};
use squall_referee::history::{History, Subject};

use crate::faults::Fault;
use crate::scenario::Scenario;

const SKEWED_READINESS: &str = "a clock was skewed while pods had minReadySeconds; Kubernetes compares the node's clock with \
    the controller's, and can go on too early or wait too long, while Squall uses only the controller's";
const DIRECT_CONNECTIONS: &str = "the links of nodes were broken, but the requests to an edge or a headless Service went \
    straight to the pods; load a cluster IP instead";
const ASSUMED_STEP: &str = "a step of an Argo Rollout that Squall does not run was counted as successful";

/// Returns one sentence for each blind spot that a run has touched.
pub fn touched(scenario: &Scenario, arms: &[ArmRecord], faults: &[FaultRecord], history: &History) -> Vec<String> {
    let took_effect = |is_chosen: &dyn Fn(&Fault, &FaultRecord) -> bool| {
        let is_of = |arm: &str, name: &str, record: &FaultRecord| record.arm == arm && record.name == name;
        let mut effective = faults.iter().filter(|record| record.receipt.took_effect);
        effective
            .any(|it| scenario.faults().any(|(arm, step)| is_of(arm, &step.name, it) && is_chosen(&step.fault, it)))
    };
    let has_object = |is_chosen: &dyn Fn(&Subject) -> bool| history.changes.iter().any(|it| is_chosen(&it.object));
    let skews = |fault: &Fault, _: &FaultRecord| {
        matches!(fault, Fault::Clock(_)) && fault.victims().iter().any(|victim| !victim.has_role(Role::Apiserver))
    };
    let separates_nodes = |fault: &Fault, record: &FaultRecord| {
        fault.needs_links() && matches!(record.harm, Harm::Stalls(_) | Harm::Resets(_))
    };
    let bypasses_nodes = |arm: &ArmRecord| {
        arm.load.as_ref().is_some_and(|load| {
            let is_headless = |object: &Subject| {
                matches!(object, Subject::Service(it) if it.spec.cluster_ip == "None"
                    && (it.metadata.namespace.as_str(), &it.metadata.name) == (arm.namespace(), &load.service))
            };
            load.routing != Routing::Nodes || has_object(&is_headless)
        })
    };
    let is_assumed = |object: &Subject| matches!(object, Subject::Event(event) if event.reason == "AssumedSuccessful");
    // With `--recovery squall`, the user has asked for the sturdier mechanism.
    let is_default = scenario.cluster.recovery == Recovery::Kubernetes;
    let found = [
        (SKEWED_READINESS, is_default && took_effect(&skews) && has_object(&has_min_ready_seconds)),
        (DIRECT_CONNECTIONS, took_effect(&separates_nodes) && arms.iter().any(bypasses_nodes)),
        (ASSUMED_STEP, has_object(&is_assumed)),
    ];
    found.into_iter().filter(|(_, is_touched)| *is_touched).map(|(text, _)| text.to_owned()).collect()
}

fn has_min_ready_seconds(object: &Subject) -> bool {
    match object {
        Subject::ReplicaSet(set) => set.spec.min_ready_seconds > 0,
        Subject::ReplicationController(controller) => controller.spec.min_ready_seconds > 0,
        Subject::StatefulSet(set) => set.spec.min_ready_seconds > 0,
        Subject::DaemonSet(set) => set.spec.min_ready_seconds > 0,
        _ => false,
    }
}
