//! Golden traces of the (old, new) ReplicaSet sizes during rollouts. The simulated ReplicaSets resize immediately.

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::apps::v1::{Deployment, ReplicaSet};
use squall_server::Timing;

use super::simulation::Simulation;
use super::{Observed, plan};
use crate::runtime::Action;

/// Rolls out v2 and returns the trace. Each entry of `available` is the number of available new replicas for one round.
fn roll(replicas: i32, surge: &str, unavailable: &str, available: &[i32]) -> String {
    let mut sim = Simulation::new(replicas, surge, unavailable);
    sim.settle(|_| true);
    sim.trace.clear();
    sim.set_image("luksa/kubia:v2");
    sim.settle(|_| false);
    sim.set_available(available);
    sim.trace.join(" ")
}

/// Each trace was observed on Kubernetes 1.36. It lists the sizes of the old and the new ReplicaSet after each change.
#[test]
fn rollout_steps_match_kubernetes() {
    let one_by_one = [1, 2, 3];
    for (replicas, surge, unavailable, available, trace) in [
        (3, "1", "0", &one_by_one[..], "3,1 2,1 2,2 1,2 1,3 0,3"),
        (3, "0", "1", &one_by_one, "3,0 2,0 2,1 1,1 1,2 0,2 0,3"),
        (3, "1", "1", &one_by_one, "3,1 2,1 2,2 1,2 1,3 0,3"),
        (3, "25%", "25%", &one_by_one, "3,1 2,1 2,2 1,2 1,3 0,3"),
        (10, "25%", "25%", &[1, 3, 5, 6, 7, 8, 9, 10], "10,3 8,3 8,5 7,5 7,6 5,6 5,8 3,8 3,10 2,10 1,10 0,10"),
        (10, "3", "2", &[1, 3, 5, 6, 7, 8, 9, 10], "10,3 8,3 8,5 7,5 7,6 5,6 5,8 3,8 3,10 2,10 1,10 0,10"),
        (4, "100%", "0", &[1, 4], "4,4 3,4 0,4"),
        (4, "0", "100%", &[4], "4,0 0,0 0,4"),
        (1, "25%", "25%", &[1], "1,1 0,1"),
        (0, "25%", "25%", &[], "0,0"),
    ] {
        assert_eq!(roll(replicas, surge, unavailable, available), trace, "{replicas} {surge} {unavailable}");
    }
}

/// Like the previous test, but v4 is applied halfway through the rollout of v2 (a rollover). In Kubernetes issues 28145
/// and 98457, a rollover counted the same pods twice.
#[test]
fn rollover_steps_match_kubernetes() {
    let mut sim = Simulation::new(10, "25%", "25%");
    sim.settle(|_| true);
    sim.trace.clear();
    sim.set_image("luksa/kubia:v2");
    sim.settle(|_| false);
    sim.set_available(&[1, 5]);
    assert_eq!(sim.trace.join(" "), "10,3 8,3 8,5 7,5 7,6 3,6 3,10");
    sim.trace.clear();
    sim.set_image("luksa/kubia:v4");
    sim.settle(|_| false);
    assert_eq!(sim.trace.join(" "), "3,10,0 3,5,0 3,5,5");
    sim.trace.clear();
    sim.set_available(&[1, 2, 3, 4, 5, 6, 7, 8, 10]);
    let expected = "2,5,5 2,5,6 1,5,6 1,5,7 0,5,7 0,5,8 0,4,8 0,4,9 0,3,9 0,3,10 0,2,10 0,1,10 0,0,10";
    assert_eq!(sim.trace.join(" "), expected);
}

#[test]
fn recreate_stops_old_version_before_starting_new() {
    let mut sim = Simulation::new(3, "1", "0");
    sim.settle(|_| true);
    sim.trace.clear();
    sim.deployment.spec.strategy.r#type = "Recreate".to_owned();
    sim.deployment.spec.strategy.rolling_update = None;
    sim.set_image("luksa/kubia:v2");
    sim.settle(|_| true);
    assert_eq!(sim.trace.join(" "), "0 0,3");
}

fn condition<'a>(sim: &'a Simulation, kind: &str) -> &'a str {
    sim.deployment
        .status
        .conditions
        .iter()
        .find(|condition| condition.r#type == kind)
        .map_or("", |condition| &condition.reason)
}

#[test]
fn unavailable_version_times_out_and_can_be_rolled_back() {
    let mut sim = Simulation::new(3, "1", "0");
    sim.settle(|_| true);
    assert_eq!(condition(&sim, "Progressing"), "NewReplicaSetAvailable");
    sim.set_image("luksa/kubia:v3");
    let good = |set: &ReplicaSet| !set.spec.template.spec.containers[0].image.ends_with("v3");
    sim.settle(good);
    assert_eq!(sim.trace.last().unwrap(), "3,1");
    sim.seconds += 601;
    sim.settle(good);
    assert_eq!(condition(&sim, "Progressing"), "ProgressDeadlineExceeded");
    assert_eq!(condition(&sim, "Available"), "MinimumReplicasAvailable");
    sim.set_image("luksa/kubia:v1");
    sim.settle(good);
    assert_eq!(sim.trace.last().unwrap(), "3,0");
    let revisions: Vec<i64> = sim.sets.iter().map(squall_api::revision::revision).collect();
    assert_eq!(revisions, [3, 2], "the old ReplicaSet is reused with a new revision");
}

#[test]
fn paused_rollout_scales_proportionally_without_progressing() {
    let mut sim = Simulation::new(3, "1", "0");
    sim.settle(|_| true);
    sim.set_image("luksa/kubia:v4");
    sim.step();
    sim.deployment.spec.paused = true;
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "3,1");
    assert_eq!(condition(&sim, "Progressing"), "DeploymentPaused");
    sim.deployment.spec.replicas = Some(10);
    sim.settle(|_| true);
    let sum: i32 = sim.sets.iter().map(|set| set.spec.replicas.unwrap()).sum();
    assert_eq!(sum, 11);
    sim.deployment.spec.paused = false;
    sim.settle(|_| true);
    assert_eq!(sim.trace.last().unwrap(), "0,10");
}

/// A Deployment with three ReplicaSets, one of them old and broken, is scaled down by one replica. As in Kubernetes
/// issue 119536, a healthy replica is removed.
#[test]
fn scale_down_ignores_which_replicas_are_available() {
    let mut sim = Simulation::new(5, "0", "1");
    sim.settle(|_| true);
    for image in ["luksa/kubia:v2", "luksa/kubia:v3"] {
        sim.set_image(image);
        sim.step();
    }
    for (set, (size, available)) in sim.sets.iter_mut().zip([(3, 3), (1, 0), (1, 1)]) {
        set.spec.replicas = Some(size);
        set.status.replicas = size;
        set.status.available_replicas = available;
    }
    sim.deployment.spec.replicas = Some(4);
    sim.trace.clear();
    sim.step();
    assert_eq!(sim.trace.last().unwrap(), "2,1,1");
}

#[test]
fn recreate_times_out_while_old_pods_remain() {
    let mut sim = Simulation::new(3, "1", "0");
    sim.settle(|_| true);
    sim.deployment.spec.strategy.r#type = "Recreate".to_owned();
    sim.set_image("luksa/kubia:v2");
    sim.step();
    for (seconds, reason) in [(1, "ReplicaSetUpdated"), (601, "ProgressDeadlineExceeded")] {
        sim.sets[0].status.replicas = 1;
        sim.seconds += seconds;
        sim.step();
        assert_eq!(condition(&sim, "Progressing"), reason);
    }
}

/// Without its ReplicaSet, a terminating pod would no longer hold back the new version.
#[test]
fn recreate_keeps_old_revision_while_its_pods_terminate() {
    let mut sim = Simulation::new(0, "1", "0");
    sim.settle(|_| true);
    sim.deployment.spec.strategy.r#type = "Recreate".to_owned();
    sim.deployment.spec.revision_history_limit = Some(0);
    sim.set_image("luksa/kubia:v2");
    sim.deployment.status.observed_generation = sim.deployment.metadata.generation;
    let observed = Observed {
        deployment: Arc::new(sim.deployment),
        replica_sets: sim.sets.into_iter().map(Arc::new).collect(),
        taken_names: Vec::new(),
        pod_counts: vec![1],
        failure: None,
    };
    let plan = plan::plan(&observed, &Timing::KUBERNETES, Timestamp::UNIX_EPOCH);
    assert!(plan.actions.iter().all(|action| matches!(action, Action::UpdateStatus(_))), "{plan:?}");
}

#[test]
fn replica_set_creation_failure_is_reported() {
    let sim = Simulation::new(3, "1", "0");
    let observed = Observed {
        deployment: Arc::new(sim.deployment),
        replica_sets: Vec::new(),
        taken_names: Vec::new(),
        pod_counts: Vec::new(),
        failure: Some("exceeded quota".to_owned()),
    };
    let plan = plan::plan(&observed, &Timing::KUBERNETES, Timestamp::UNIX_EPOCH);
    let [Action::Record(event), Action::UpdateStatus(object), Action::Create(_), ..] = &plan.actions[..] else {
        unreachable!("{plan:?}");
    };
    assert!(event.message.starts_with("Failed to create new replica set \"kubia-"), "{}", event.message);
    assert!(event.message.ends_with("\": exceeded quota"), "{}", event.message);
    let deployment = Deployment::try_from(object.as_ref().clone()).unwrap();
    let progressing = &deployment.status.conditions[0];
    assert_eq!((progressing.status.as_str(), progressing.reason.as_str()), ("False", "ReplicaSetCreateError"));
}
