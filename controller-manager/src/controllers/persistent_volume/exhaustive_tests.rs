//! Exhaustive test of binding two claims and two volumes, with every combination of pre-binding and a crash after each
//! write. [`Simulation`] checks after every write that no volume is bound to two claims.

use serde_json::{Value, json};

use super::matching::{Search, find_best_match};
use super::simulation::{ActionResult, Simulation};

/// Returns the possible `volumeName` settings of a claim: unset, or one of the volumes.
fn claim_specs() -> [Value; 3] {
    ["", "v0", "v1"].map(|name| json!({"volumeName": name}))
}

/// Returns the possible `claimRef` settings of a volume: unset, or one of the claims.
fn volume_specs() -> [Value; 3] {
    let prebound = |name: &str| json!({"claimRef": {"namespace": "n", "name": name}});
    [json!({}), prebound("c0"), prebound("c1")]
}

fn simulations() -> Vec<Simulation> {
    let mut simulations = Vec::new();
    for (first, second) in claim_specs().iter().flat_map(|first| claim_specs().map(|second| (first.clone(), second))) {
        for (one, other) in volume_specs().iter().flat_map(|one| volume_specs().map(|other| (one.clone(), other))) {
            let sim = Simulation::new(Vec::new()).claim("c0", first.clone()).claim("c1", second.clone());
            simulations.push(sim.volume("v0", one).volume("v1", other));
        }
    }
    simulations
}

/// Checks that each bound claim and its volume refer to each other, and that no pending claim has a matching volume.
fn check_final_state(sim: &Simulation) {
    for (name, claim) in &sim.claims {
        let volume = sim.volumes.get(&claim.spec.volume_name);
        if claim.status.phase == "Bound" {
            let volume = volume.unwrap();
            let uid = volume.claim.as_ref().map(|claim| &claim.uid);
            assert_eq!((volume.phase.as_str(), uid), ("Bound", Some(&claim.metadata.uid)), "{:?}", sim.trace);
        } else if claim.spec.volume_name.is_empty() {
            let matching = find_best_match(claim, sim.volumes.values(), Search::Immediate);
            assert!(matching.is_none(), "{name} could have a volume: {:?}", sim.trace);
        }
    }
}

#[test]
fn binding_resumes_after_crash_at_any_write() {
    let mut longest = 0;
    for sim in simulations() {
        let mut undisturbed = sim.clone();
        undisturbed.run(usize::MAX);
        check_final_state(&undisturbed);
        let writes = undisturbed.trace.len();
        longest = longest.max(writes);
        for max_writes in 0..writes {
            let mut sim = sim.clone();
            sim.run(max_writes);
            sim.run(usize::MAX);
            check_final_state(&sim);
            assert_eq!(sim.state(), undisturbed.state(), "stopped after {max_writes}: {:?}", sim.trace);
        }
    }
    assert_eq!(longest, 10, "each volume becomes available, and each binding has four writes");
}

#[test]
fn binder_with_stale_cache_is_safe() {
    for mut stale in simulations() {
        stale.run(2);
        let mut sim = stale.clone();
        sim.run(3);
        for target in stale.targets() {
            for action in stale.plan(&target) {
                if sim.perform(action) == ActionResult::Conflict {
                    break;
                }
            }
        }
        sim.run(usize::MAX);
        check_final_state(&sim);
    }
}
