//! Golden traces of DaemonSets: the pods on each node after each change. [`Simulation`] describes the notation.

use serde_json::{Value, json};
use squall_api::core::v1::Pod;

use super::world::{World, node, version};

fn unavailable(number: usize) -> Value {
    json!({"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": number, "maxSurge": 0}})
}

fn surge(number: usize) -> Value {
    json!({"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 0, "maxSurge": number}})
}

/// Returns a simulation in which version 1 is available on every node.
fn settled(nodes: usize, strategy: &Value) -> World {
    let mut world = World::new(nodes, strategy);
    world.settle(|_| true);
    world.trace.clear();
    world.events.clear();
    world
}

fn numbers(world: &World) -> [i32; 7] {
    let status = &world.set.status;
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
fn each_node_gets_a_pod_and_old_pods_go_first() {
    let mut world = World::new(3, &unavailable(1));
    world.settle(|_| true);
    assert_eq!(world.trace.join(" | "), "1? 1? 1? | 1 1? 1? | 1 1 1? | 1 1 1");
    assert_eq!(numbers(&world), [3, 3, 3, 3, 3, 0, 0]);
    assert_eq!(world.events, ["SuccessfulCreate"; 3]);
    world.trace.clear();
    world.set_version(2);
    world.settle(|_| true);
    let expected =
        "1! 1 1 | - 1 1 | 2? 1 1 | 2 1 1 | 2 1! 1 | 2 - 1 | 2 2? 1 | 2 2 1 | 2 2 1! | 2 2 - | 2 2 2? | 2 2 2";
    assert_eq!(world.trace.join(" | "), expected);
    assert_eq!(numbers(&world), [3, 3, 3, 3, 3, 0, 0]);
    assert_eq!(world.set.status.observed_generation, 2);
}

#[test]
fn with_surge_new_pods_come_first() {
    let mut world = settled(3, &surge(1));
    world.set_version(2);
    world.settle(|_| true);
    let expected = "1+2? 1 1 | 1+2 1 1 | 1!+2 1 1 | 1!+2 1+2? 1 | 2 1+2? 1 | 2 1+2 1 | 2 1!+2 1 | 2 1!+2 1+2? | \
                    2 2 1+2? | 2 2 1+2 | 2 2 1!+2 | 2 2 2";
    assert_eq!(world.trace.join(" | "), expected);
}

#[test]
fn with_on_delete_only_deleted_pods_are_replaced() {
    let mut world = settled(2, &json!({"type": "OnDelete"}));
    world.set_version(2);
    world.settle(|_| true);
    assert_eq!(numbers(&world), [2, 2, 2, 0, 2, 0, 0]);
    world.delete("agent-1");
    world.settle(|_| true);
    assert_eq!(world.trace.join(" | "), "1 1 | 1! 1 | - 1 | 2? 1 | 2 1");
}

#[test]
fn pods_follow_the_nodes() {
    let mut world = settled(2, &unavailable(1));
    world.nodes.push(node("c", &json!([])));
    world.settle(|_| true);
    assert_eq!(world.trace.last().unwrap(), "1 1 1");
    // A `NoSchedule` taint only keeps new pods off a node. A `NoExecute` taint also removes existing pods.
    world.nodes[0] = node("a", &json!([{"key": "gpu", "effect": "NoSchedule"}]));
    world.nodes[1] = node("b", &json!([{"key": "gpu", "effect": "NoExecute"}]));
    world.settle(|_| true);
    assert_eq!(world.trace.last().unwrap(), "1 - 1");
    assert_eq!(numbers(&world), [1, 1, 1, 1, 1, 0, 1]);
    // Bound pods of a deleted node are left to the pod garbage collector, but an unbound pod is deleted.
    world.nodes.remove(2);
    world.settle(|_| true);
    assert_eq!(world.pods.len(), 2);
    world.pods[1].spec.node_name.clear();
    world.settle(|_| true);
    assert_eq!(world.pods.len(), 1);
}

#[test]
fn an_earlier_template_is_the_newest_revision_again() {
    let mut world = settled(1, &unavailable(1));
    world.set.spec.revision_history_limit = Some(1);
    for version in [2, 1, 3] {
        world.set_version(version);
        world.settle(|_| true);
    }
    let mut numbers: Vec<i64> = world.revisions.iter().map(|revision| revision.revision).collect();
    numbers.sort_unstable();
    assert_eq!(numbers, [3, 4], "the revision of version 2 is pruned");
}

#[test]
fn a_failed_pod_is_replaced_later_each_time() {
    let mut world = settled(1, &unavailable(1));
    world.pod("agent-1").status.phase = "Failed".to_owned();
    world.settle(|_| false);
    assert_eq!(world.trace.join(" | "), "1! | 1!+1? | 1?");
    assert_eq!(world.events, ["FailedDaemonPod", "SuccessfulDelete", "SuccessfulCreate"]);
    world.pod("agent-2").status.phase = "Failed".to_owned();
    world.settle(|_| false);
    assert_eq!(world.trace.last().unwrap(), "1x", "the second failed pod is in backoff");
    world.wait(1);
    world.settle(|_| true);
    assert_eq!(world.trace.last().unwrap(), "1");
}

/// Kubernetes issue 123232: three updates to versions that never became ready took down all pods, despite
/// `maxUnavailable: 1`.
#[test]
fn a_second_bad_version_replaces_the_first() {
    let mut world = settled(3, &unavailable(1));
    for bad in [2, 3, 4] {
        world.set_version(bad);
        world.settle(|pod| version(pod) == 1);
    }
    assert_eq!(world.trace.last().unwrap(), "4? 1 1");
}

/// Kubernetes issue 118823: an update with surge never finished if a node had a taint that the new pods did not
/// tolerate.
#[test]
fn surge_ends_on_a_node_that_takes_no_new_pod() {
    let mut world = settled(3, &surge(1));
    world.nodes[0] = node("a", &json!([{"key": "maintenance", "effect": "NoSchedule"}]));
    world.set_version(2);
    world.settle(|_| true);
    assert_eq!(world.trace.last().unwrap(), "- 2 2");
    assert_eq!(numbers(&world), [2, 2, 2, 2, 2, 0, 0]);
    // A cordoned node still runs daemon pods.
    world.nodes[1] = node("b", &json!([{"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}]));
    world.nodes[1].spec.unschedulable = true;
    world.set_version(3);
    world.settle(|_| true);
    assert_eq!(world.trace.last().unwrap(), "- 3 3");
}

/// Kubernetes issue 124388: with surge, pods were created without backoff on a node that rejected them.
#[test]
fn a_node_that_refuses_pods_gets_no_more_of_them_with_surge() {
    let mut world = settled(1, &surge(1));
    let mut failures = 0;
    for _ in 0..100 {
        world.settle(|_| false);
        let running = |pod: &&mut Pod| pod.status.phase != "Failed";
        if let Some(pod) = world.pods.iter_mut().find(running) {
            pod.status.phase = "Failed".to_owned();
            failures += 1;
        }
    }
    assert_eq!((failures, world.pods.len()), (2, 1));
}

/// Kubernetes issue 118587: a failed pod that could not be deleted immediately was never replaced.
#[test]
fn a_failed_pod_that_is_held_by_a_finalizer_is_replaced() {
    let mut world = settled(1, &unavailable(1));
    world.pod("agent-1").metadata.finalizers.push("example.com/held".to_owned());
    world.pod("agent-1").status.phase = "Failed".to_owned();
    world.settle(|_| true);
    assert_eq!(world.trace.last().unwrap(), "1!+1");
}
