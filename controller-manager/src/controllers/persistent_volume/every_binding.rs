//! Exhaustive test of binding two claims and two volumes, with every combination of pre-binding and a crash after each
//! write. [`Simulation`] checks after every write that no volume is bound to two claims.

use serde_json::{Value, json};

use super::matching::{Search, best};
use super::world::{Answer, World};

/// Returns the possible `volumeName` settings of a claim: unset, or one of the volumes.
fn wishes() -> [Value; 3] {
    ["", "v0", "v1"].map(|name| json!({"volumeName": name}))
}

/// Returns the possible `claimRef` settings of a volume: unset, or one of the claims.
fn owners() -> [Value; 3] {
    let kept = |name: &str| json!({"claimRef": {"namespace": "n", "name": name}});
    [json!({}), kept("c0"), kept("c1")]
}

fn worlds() -> Vec<World> {
    let mut worlds = Vec::new();
    for (first, second) in wishes().iter().flat_map(|first| wishes().map(|second| (first.clone(), second))) {
        for (one, other) in owners().iter().flat_map(|one| owners().map(|other| (one.clone(), other))) {
            let world = World::new(Vec::new()).claim("c0", first.clone()).claim("c1", second.clone());
            worlds.push(world.volume("v0", one).volume("v1", other));
        }
    }
    worlds
}

/// Checks that every binding is bidirectional, and that no pending claim has a matching volume.
fn check_end(world: &World) {
    for (name, claim) in &world.claims {
        let volume = world.volumes.get(&claim.spec.volume_name);
        if claim.status.phase == "Bound" {
            let volume = volume.unwrap();
            let uid = volume.claim.as_ref().map(|claim| &claim.uid);
            assert_eq!((volume.phase.as_str(), uid), ("Bound", Some(&claim.metadata.uid)), "{:?}", world.trace);
        } else if claim.spec.volume_name.is_empty() {
            let left = best(claim, world.volumes.values(), Search::Everywhere);
            assert!(left.is_none(), "{name} could have a volume: {:?}", world.trace);
        }
    }
}

#[test]
fn a_binder_that_is_stopped_anywhere_is_continued_by_the_next_one() {
    let mut longest = 0;
    for world in worlds() {
        let mut undisturbed = world.clone();
        undisturbed.run(usize::MAX);
        check_end(&undisturbed);
        let writes = undisturbed.trace.len();
        longest = longest.max(writes);
        for most in 0..writes {
            let mut world = world.clone();
            world.run(most);
            world.run(usize::MAX);
            check_end(&world);
            assert_eq!(world.state(), undisturbed.state(), "stopped after {most}: {:?}", world.trace);
        }
    }
    assert_eq!(longest, 10, "each volume becomes available, and each binding has four writes");
}

#[test]
fn a_binder_that_has_seen_nothing_new_does_no_harm() {
    for mut old in worlds() {
        old.run(2);
        let mut world = old.clone();
        world.run(3);
        for turn in old.turns() {
            for action in old.plan(&turn) {
                if world.perform(action) == Answer::Conflict {
                    break;
                }
            }
        }
        world.run(usize::MAX);
        check_end(&world);
    }
}
