//! Golden traces of DaemonSets: the pods on each node after each change. [`Simulation`] describes the notation.

use serde_json::{Value, json};
use squall_api::core::v1::Pod;

use super::simulation::{Simulation, node, version};

fn unavailable(number: usize) -> Value {
    json!({"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": number, "maxSurge": 0}})
}

fn surge(number: usize) -> Value {
    json!({"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 0, "maxSurge": number}})
}

/// Returns a simulation in which version 1 is available on every node.
fn settled(nodes: usize, strategy: &Value) -> Simulation {
    let mut sim = Simulation::new(nodes, strategy);
    sim.settle(|_| true);
    sim.trace.clear();
    sim.events.clear();
    sim
}

fn status_counts(sim: &Simulation) -> [i32; 7] {
    let status = &sim.set.status;
    [
        status.desired_number_scheduled,
        status.current_number_scheduled,
        status.number_ready,
        status.updated_number_scheduled,
        status.number_available,
        status.number_unavailable,
        status.number_misscheduled,
    ]
}

#[test]
fn rolling_update_without_surge_deletes_old_pods_first() {
    let mut sim = Simulation::new(3, &unavailable(1));
    sim.settle(|_| true);
    assert_eq!(sim.trace.join(" | "), "1? 1? 1? | 1 1? 1? | 1 1 1? | 1 1 1");
    assert_eq!(status_counts(&sim), [3, 3, 3, 3, 3, 0, 0]);
    assert_eq!(sim.events, ["SuccessfulCreate"; 3]);
    sim.trace.clear();
    sim.set_version(2);
    sim.settle(|_| true);
    let expected =
        "1! 1 1 | - 1 1 | 2? 1 1 | 2 1 1 | 2 1! 1 | 2 - 1 | 2 2? 1 | 2 2 1 | 2 2 1! | 2 2 - | 2 2 2? | 2 2 2";
    assert_eq!(sim.trace.join(" | "), expected);
    assert_eq!(status_counts(&sim), [3, 3, 3, 3, 3, 0, 0]);
    assert_eq!(sim.set.status.observed_generation, 2);
}

#[test]
fn rolling_update_with_surge_creates_new_pods_first() {
    let mut sim = settled(3, &surge(1));
    sim.set_version(2);
    sim.settle(|_| true);
    let expected = "1+2? 1 1 | 1+2 1 1 | 1!+2 1 1 | 1!+2 1+2? 1 | 2 1+2? 1 | 2 1+2 1 | 2 1!+2 1 | 2 1!+2 1+2? | \
                    2 2 1+2? | 2 2 1+2 | 2 2 1!+2 | 2 2 2";
    assert_eq!(sim.trace.join(" | "), expected);
}

#[test]
fn on_delete_strategy_replaces_only_deleted_pods() {
    let mut sim = settled(2, &json!({"type": "OnDelete"}));
    sim.set_version(2);
    sim.settle(|_| true);
    assert_eq!(status_counts(&sim), [2, 2, 2, 0, 2, 0, 0]);
    sim.delete("agent-1");
    sim.settle(|_| true);
    assert_eq!(sim.trace.join(" | "), "1 1 | 1! 1 | - 1 | 2? 1 | 2 1");
}

#[test]
fn pods_follow_node_additions_taints_and_deletions() {
    let mut sim = settled(2, &unavailable(1));
    sim.nodes.push(node("c", &json!([])));
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "1 1 1");
    // A `NoSchedule` taint only keeps new pods off a node. A `NoExecute` taint also removes existing pods.
    sim.nodes[0] = node("a", &json!([{"key": "gpu", "effect": "NoSchedule"}]));
    sim.nodes[1] = node("b", &json!([{"key": "gpu", "effect": "NoExecute"}]));
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "1 - 1");
    assert_eq!(status_counts(&sim), [1, 1, 1, 1, 1, 0, 1]);
    // Bound pods of a deleted node are left to the pod garbage collector, but an unbound pod is deleted.
    sim.nodes.remove(2);
    sim.settle(|_| true);
    assert_eq!(sim.pods.len(), 2);
    sim.pods[1].spec.node_name.clear();
    sim.settle(|_| true);
    assert_eq!(sim.pods.len(), 1);
}

#[test]
fn rollback_to_earlier_template_reuses_revision() {
    let mut sim = settled(1, &unavailable(1));
    sim.set.spec.revision_history_limit = Some(1);
    for version in [2, 1, 3] {
        sim.set_version(version);
        sim.settle(|_| true);
    }
    let mut revision_numbers: Vec<i64> = sim.revisions.iter().map(|revision| revision.revision).collect();
    revision_numbers.sort_unstable();
    assert_eq!(revision_numbers, [3, 4], "the revision of version 2 is pruned");
}

#[test]
fn failed_pod_is_replaced_with_backoff() {
    let mut sim = settled(1, &unavailable(1));
    sim.pod("agent-1").status.phase = "Failed".to_owned();
    sim.settle(|_| false);
    assert_eq!(sim.trace.join(" | "), "1! | 1!+1? | 1?");
    assert_eq!(sim.events, ["FailedDaemonPod", "SuccessfulDelete", "SuccessfulCreate"]);
    sim.pod("agent-2").status.phase = "Failed".to_owned();
    sim.settle(|_| false);
    assert_eq!(sim.trace.last().unwrap(), "1x", "the second failed pod is in backoff");
    sim.wait(1);
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "1");
}

/// Kubernetes issue 123232: three updates to versions that never became ready took down all pods, despite
/// `maxUnavailable: 1`.
#[test]
fn second_bad_version_replaces_only_first_bad_pod() {
    let mut sim = settled(3, &unavailable(1));
    for bad in [2, 3, 4] {
        sim.set_version(bad);
        sim.settle(|pod| version(pod) == 1);
    }
    assert_eq!(sim.trace.last().unwrap(), "4? 1 1");
}

/// As in Kubernetes issue 117204, the pod on a dead node uses up `maxUnavailable`.
#[test]
fn update_waits_for_pod_on_dead_node() {
    let mut sim = settled(3, &unavailable(1));
    sim.nodes[0] = node("a", &json!([{"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}]));
    // No kubelet removes the pod, as if it had a finalizer.
    sim.pod("agent-1").metadata.finalizers.push("example.com/held".to_owned());
    sim.pod("agent-1").status.conditions.clear();
    sim.set_version(2);
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "1! 1 1");
    sim.nodes.remove(0);
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "1 1", "the pod outlives its node");
    sim.pods.remove(0);
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "2 2");
}

/// Kubernetes issue 118823: an update with surge never finished if a node had a taint that the new pods did not
/// tolerate.
#[test]
fn surge_update_completes_with_tainted_node() {
    let mut sim = settled(3, &surge(1));
    sim.nodes[0] = node("a", &json!([{"key": "maintenance", "effect": "NoSchedule"}]));
    sim.set_version(2);
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "- 2 2");
    assert_eq!(status_counts(&sim), [2, 2, 2, 2, 2, 0, 0]);
    // A cordoned node still runs daemon pods.
    sim.nodes[1] = node("b", &json!([{"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}]));
    sim.nodes[1].spec.unschedulable = true;
    sim.set_version(3);
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "- 3 3");
}

/// Kubernetes issue 124388: with surge, pods were created without backoff on a node that rejected them.
#[test]
fn surge_respects_backoff_on_node_that_rejects_pods() {
    let mut sim = settled(1, &surge(1));
    let mut failures = 0;
    for _ in 0..100 {
        sim.settle(|_| false);
        let running = |pod: &&mut Pod| pod.status.phase != "Failed";
        if let Some(pod) = sim.pods.iter_mut().find(running) {
            pod.status.phase = "Failed".to_owned();
            failures += 1;
        }
    }
    assert_eq!((failures, sim.pods.len()), (2, 1));
}

/// Kubernetes issue 118587: a failed pod that could not be deleted immediately was never replaced.
#[test]
fn failed_pod_with_finalizer_is_replaced() {
    let mut sim = settled(1, &unavailable(1));
    sim.pod("agent-1").metadata.finalizers.push("example.com/held".to_owned());
    sim.pod("agent-1").status.phase = "Failed".to_owned();
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "1!+1");
}
