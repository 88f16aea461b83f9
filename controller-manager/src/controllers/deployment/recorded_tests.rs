//! Replays the sequences that `tests/compare/controllers` recorded from kube-controller-manager.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use squall_api::apps::v1::ReplicaSet;
use squall_api::revision::{DESIRED, MAX_REPLICAS, revision};

use super::simulation::Simulation;

const RECORDED: &str = include_str!("../../../../tests/compare/controllers/recorded.txt");

#[test]
fn recorded_sequences_match_kubernetes() {
    for sequence in RECORDED.split("\n\n") {
        let mut sim = Simulation::new(0, "1", "0");
        let mut broken = BTreeSet::from(["bad1", "bad2"]);
        for line in sequence.lines() {
            let (step, state) = line.split_once(" => ").unwrap();
            act(&mut sim, &mut broken, step);
            sim.deployment.metadata.generation += 1;
            sim.settle(|_| false);
            sim.settle(|set| !broken.contains(image(set)));
            // The simulation has no pods, which are the last part of a state.
            assert_eq!(describe(&sim), state.rsplit_once(" |").unwrap().0, "after {step} in\n{sequence}");
        }
    }
}

fn act<'a>(sim: &mut Simulation, broken: &mut BTreeSet<&'a str>, step: &'a str) {
    match step.split(' ').collect::<Vec<_>>()[..] {
        ["Deployment", replicas, _, ref strategy @ ..] => {
            sim.deployment.spec.replicas = replicas.parse().ok();
            sim.set_image("v1");
            set_strategy(sim, strategy);
        }
        ["strategy", ref strategy @ ..] => set_strategy(sim, strategy),
        ["image", name] => sim.set_image(name),
        ["undo"] => {
            let previous = history(sim).into_iter().nth_back(1).map(|set| image(set).to_owned());
            sim.set_image(&previous.unwrap());
        }
        ["scale", replicas] => sim.deployment.spec.replicas = replicas.parse().ok(),
        ["pause" | "resume"] => sim.deployment.spec.paused = step == "pause",
        ["history", limit] => sim.deployment.spec.revision_history_limit = limit.parse().ok(),
        ["repair"] => broken.clear(),
        ["break", name] => {
            broken.insert(name);
            sim.sets.iter_mut().filter(|set| image(set) == name).for_each(|set| set.status.available_replicas = 0);
        }
        _ => unreachable!("the simulation has no step {step}"),
    }
}

fn set_strategy(sim: &mut Simulation, words: &[&str]) {
    let amount = |word: &str| word.parse::<i32>().map_or_else(|_| Value::from(word), Value::from);
    let strategy = match *words {
        [surge, unavailable] => json!({"type": "RollingUpdate",
            "rollingUpdate": {"maxSurge": amount(surge), "maxUnavailable": amount(unavailable)}}),
        _ => json!({"type": "Recreate"}),
    };
    sim.deployment.spec.strategy = serde_json::from_value(strategy).unwrap();
}

fn image(set: &ReplicaSet) -> &str {
    &set.spec.template.spec.containers[0].image
}

fn history(sim: &Simulation) -> Vec<&ReplicaSet> {
    let mut sets: Vec<&ReplicaSet> = sim.sets.iter().collect();
    sets.sort_unstable_by_key(|set| revision(set));
    sets
}

/// Returns the ReplicaSets and the status in the notation of `tests/compare/controllers/workload.py`.
fn describe(sim: &Simulation) -> String {
    let sets = history(sim).into_iter().map(|set| {
        let (name, annotations) = (format!("{}#{}", image(set), revision(set)), &set.metadata.annotations);
        match set.spec.replicas.unwrap() {
            0 => name,
            size => format!("{name}={size}({}/{})", annotations[DESIRED], annotations[MAX_REPLICAS]),
        }
    });
    let status = &sim.deployment.status;
    let reasons: BTreeSet<String> = status.conditions.iter().map(|condition| condition.reason.clone()).collect();
    let counts = [
        status.replicas,
        status.ready_replicas,
        status.available_replicas,
        status.updated_replicas,
        status.unavailable_replicas,
    ];
    let facts = counts.iter().map(i32::to_string).chain(reasons);
    sets.chain(["|".to_owned()]).chain(facts).collect::<Vec<_>>().join(" ")
}
