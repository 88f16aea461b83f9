//! A `ReadWriteOnce` volume is used by the pods of only one node. A `ReadWriteOncePod` volume is used by only one pod.
//!
//! A pod holds its volumes from the start of its first container until the pod has terminated. `ReadWriteOnce` is only
//! checked for dynamically provisioned volumes, because a manually created volume may be reachable from every node
//! regardless of its access modes.

use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::attachment::attaches;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_terminal;

use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World, claims_of};

/// The access modes that allow a volume on several nodes.
const SHARED_MODES: [&str; 2] = ["ReadWriteMany", "ReadOnlyMany"];
const READ_WRITE_ONCE_POD: &str = "ReadWriteOncePod";
/// The claim annotations that name the provisioner of the volume.
const PROVISIONER_ANNOTATIONS: [&str; 2] =
    ["volume.kubernetes.io/storage-provisioner", "volume.beta.kubernetes.io/storage-provisioner"];
/// The provisioner that stores volumes in directories on a node.
const LOCAL_PATH_PROVISIONER: &str = "rancher.io/local-path";

pub const RULE: Rule = Rule {
    name: "no two nodes hold a volume with ReadWriteOnce, and no two pods one with ReadWriteOncePod",
    writer: "a kubelet",
    scope: Scope::EveryWrite,
};

/// A pod that runs with a volume that another pod holds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    pod: String,
    node: String,
    claim: String,
    /// The pod that already held the volume.
    other: String,
    other_node: String,
    mode: &'static str,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { pod, node, claim, other, other_node, mode } = self;
        write!(f, "{pod} runs on {node} with {claim} ({mode}), which {other} holds on {other_node}")
    }
}

pub fn checker(_: &World) -> impl Checker<Violation> + use<> {
    |step: &Write<'_>| {
        let Subject::Pod(pod) = &step.change.object else { return Vec::new() };
        let held_before = matches!(step.previous, Some(Subject::Pod(before)) if holds_volumes(before));
        if step.is_removal() || held_before || !holds_volumes(pod) {
            return Vec::new();
        }
        claims_of(pod).filter_map(|claim| find_conflict(step.world, pod, &claim)).collect()
    }
}

/// Returns whether a pod has started and has not terminated.
fn holds_volumes(pod: &Pod) -> bool {
    let mut statuses = pod.status.init_container_statuses.iter().chain(&pod.status.container_statuses);
    let has_started = statuses.any(|status| status.state.running.is_some() || status.state.terminated.is_some());
    has_started && !is_pod_terminal(pod)
}

/// Returns the violation if another pod holds the claim `name` in conflict with `pod`.
fn find_conflict(world: &World, pod: &Pod, name: &str) -> Option<Violation> {
    let namespace = &pod.metadata.namespace;
    let claim = world.claim(namespace, name)?;
    let modes = &claim.status.access_modes;
    if modes.is_empty() || modes.iter().any(|mode| SHARED_MODES.contains(&mode.as_str())) {
        return None;
    }
    let is_single_pod = modes.iter().all(|mode| mode == READ_WRITE_ONCE_POD);
    let provisioned_by = PROVISIONER_ANNOTATIONS.iter().find_map(|key| claim.metadata.annotations.get(*key));
    let is_single_node =
        provisioned_by.is_some_and(|provisioner| provisioner == LOCAL_PATH_PROVISIONER || attaches(provisioner));
    if !is_single_pod && !is_single_node {
        return None;
    }
    let conflicts = |other: &&Pod| {
        let is_apart = is_single_pod || other.spec.node_name != pod.spec.node_name;
        other.metadata.uid != pod.metadata.uid && is_apart && holds_volumes(other)
    };
    let other = world.pods_with_claim(namespace, name).find(conflicts)?;
    Some(Violation {
        pod: pod.metadata.name.clone(),
        node: pod.spec.node_name.clone(),
        claim: name.to_owned(),
        other: other.metadata.name.clone(),
        other_node: other.spec.node_name.clone(),
        mode: if is_single_pod { READ_WRITE_ONCE_POD } else { "ReadWriteOnce" },
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::invariants::fixtures::{findings, history};

    fn provisioned_by(provisioner: &str, mode: &str) -> Subject {
        let claim = json!({"metadata": {"name": "data", "uid": "data", "annotations": {PROVISIONER_ANNOTATIONS[0]: provisioner}},
            "status": {"accessModes": [mode]}});
        Subject::PersistentVolumeClaim(std::sync::Arc::new(serde_json::from_value(claim).unwrap()))
    }

    fn claim(mode: &str) -> Subject {
        provisioned_by("ebs.csi.aws.com", mode)
    }

    fn pod(name: &str, node: &str, phase: &str) -> Subject {
        let pod = json!({
            "metadata": {"name": name, "uid": name},
            "spec": {"nodeName": node, "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]},
            "status": {"phase": phase, "containerStatuses": [{"name": "c", "state": {"running": {}}}]},
        });
        Subject::Pod(std::sync::Arc::new(serde_json::from_value(pod).unwrap()))
    }

    #[test]
    fn volume_held_by_two_nodes_or_pods_is_violation() {
        let count = |mode: &str, node: &str, phase: &str| {
            let subjects = vec![claim(mode), pod("a", "node-0", phase), pod("b", node, "Running")];
            findings(checker, &history(subjects)).len()
        };
        assert_eq!(count("ReadWriteOnce", "node-1", "Running"), 1);
        assert_eq!(count("ReadWriteOnce", "node-0", "Running"), 0);
        assert_eq!(count("ReadWriteOnce", "node-1", "Succeeded"), 0);
        assert_eq!(count("ReadWriteMany", "node-1", "Running"), 0);
        assert_eq!(count("ReadWriteOncePod", "node-0", "Running"), 1);
        for (provisioner, expected) in [(LOCAL_PATH_PROVISIONER, 1), ("efs.csi.aws.com", 0), ("example.com/nfs", 0)] {
            let claim = provisioned_by(provisioner, "ReadWriteOnce");
            let both = vec![claim, pod("a", "node-0", "Running"), pod("b", "node-1", "Running")];
            assert_eq!(findings(checker, &history(both)).len(), expected, "{provisioner}");
        }
        let both = vec![claim("ReadWriteOnce"), pod("a", "node-0", "Running"), pod("b", "node-1", "Running")];
        let found = findings(checker, &history(both));
        assert_eq!(found[0].1, "b runs on node-1 with data (ReadWriteOnce), which a holds on node-0");
    }
}
