//! Exhaustive test of scaling during a rollout. After any number of steps, the user changes the replica count and
//! optionally the strategy. Each rollout must finish, unless it hangs in Kubernetes too, without exceeding the allowed number
//! of replicas.

use squall_api::revision::DESIRED;

use super::rolling::Limits;
use super::simulation::Simulation;

/// A user's change in the middle of a rollout.
#[derive(Debug, Clone, Copy)]
struct Scaling {
    /// Number of steps before the change.
    after: usize,
    replicas: i32,
    recreate: bool,
}

/// Counts the steps of a rollout from v1 to v2. A step is either a reconciliation or one more replica becoming
/// available.
fn count_steps(replicas: i32, surge: &str, unavailable: &str) -> usize {
    let mut sim = Simulation::new(replicas, surge, unavailable);
    sim.settle(|_| true);
    sim.set_image("luksa/kubia:v2");
    let mut count = 0;
    while sim.step() || sim.make_one_available(|_| true) {
        count += 1;
    }
    count
}

fn sizes(sim: &Simulation) -> Vec<i32> {
    sim.sets.iter().map(|set| set.spec.replicas.unwrap()).collect()
}

/// Rolls out v2, applies `change` part way through, and runs until nothing changes. Returns the simulation, the highest
/// total number of replicas that the strategy allowed at any time, and the sizes at the time of the change.
fn run(replicas: i32, surge: &str, unavailable: &str, change: Scaling) -> (Simulation, i32, Vec<i32>) {
    let mut sim = Simulation::new(replicas, surge, unavailable);
    sim.settle(|_| true);
    sim.trace.clear();
    sim.set_image("luksa/kubia:v2");
    for _ in 0..change.after {
        if !sim.step() {
            sim.make_one_available(|_| true);
        }
    }
    let (before, at_change) = (Limits::of(&sim.deployment).max_total(), sizes(&sim));
    sim.deployment.spec.replicas = Some(change.replicas);
    if change.recreate {
        sim.deployment.spec.strategy.r#type = "Recreate".to_owned();
        sim.deployment.spec.strategy.rolling_update = None;
    }
    sim.deployment.metadata.generation += 1;
    sim.settle(|_| true);
    let after = Limits::of(&sim.deployment).max_total();
    (sim, before.max(after), at_change)
}

/// Kubernetes issue 102551: a rollout hangs if its only active ReplicaSet already has the new replica count. Issue 125568: it
/// also hangs if it has two, and its strategy changes to `Recreate` at the same time.
#[test]
fn rollout_scaled_midway_completes_unless_it_hangs_in_kubernetes() {
    let mut hangs = [0, 0];
    for (replicas, new_replicas) in
        (1..=4).flat_map(|replicas| (0..=5).map(move |new_replicas| (replicas, new_replicas)))
    {
        for (surge, unavailable) in [("0", "1"), ("1", "0"), ("1", "1"), ("25%", "25%"), ("100%", "0")] {
            let all_steps = 0..=count_steps(replicas, surge, unavailable);
            for (after, recreate) in all_steps.flat_map(|after| [(after, false), (after, true)]) {
                let change = Scaling { after, replicas: new_replicas, recreate };
                let (sim, max_total, at_change) = run(replicas, surge, unavailable, change);
                let context = format!("{replicas} {surge} {unavailable} {change:?}: {:?}", sim.trace);
                let active: Vec<i32> = at_change.iter().copied().filter(|size| *size > 0).collect();
                if new_replicas != replicas && (active == [new_replicas] || recreate && active.len() == 2) {
                    assert_eq!(sizes(&sim), at_change, "{context}");
                    hangs[active.len() - 1] += 1;
                    continue;
                }
                assert_eq!(sizes(&sim), [0, new_replicas], "{context}");
                let annotated = &sim.sets[1].metadata.annotations[DESIRED];
                assert!(
                    new_replicas == 0 || *annotated == new_replicas.to_string(),
                    "the desired-replicas annotation is {annotated}: {context}"
                );
                let total = |sizes: &str| sizes.split(',').map(|size| size.parse::<i32>().unwrap()).sum::<i32>();
                assert!(sim.trace.iter().all(|sizes| total(sizes) <= max_total), "too many replicas: {context}");
            }
        }
    }
    assert!(!hangs.contains(&0), "{hangs:?}");
}
