//! Exhaustive test of rolling updates, from every initial state of up to three nodes.
//!
//! A node is eligible, has a `NoSchedule` or `NoExecute` taint, or is deleted, and it has any mix of old and new pods.
//! From each state, the update must respect the availability limits and end with one new, available pod on each
//! eligible node.

use std::time::Duration;

use super::fit::Fit;
use super::place::{Changes, Daemon, Health, Place};
use super::rolling::{Limits, roll};
use super::upkeep::upkeep;

/// The possible initial pods of a node. `true` marks an updated pod.
const STARTS: [&[(bool, Health)]; 11] = [
    &[],
    &[(false, Health::Available)],
    &[(false, Health::Unready)],
    &[(false, Health::Failed(Duration::ZERO))],
    &[(true, Health::Available)],
    &[(true, Health::Unready)],
    &[(false, Health::Available), (true, Health::Unready)],
    &[(false, Health::Unready), (true, Health::Available)],
    &[(false, Health::Available), (true, Health::Available)],
    &[(false, Health::Unready), (false, Health::Available)],
    &[(true, Health::Unready), (true, Health::Available)],
];
const FITS: [Fit; 4] = [Fit::Runs, Fit::Keeps, Fit::Refuses, Fit::Gone];

struct World {
    places: Vec<Place>,
    limits: Limits,
    pods: usize,
}

impl World {
    fn add(&mut self, place: usize, is_new: bool, health: Health) {
        self.pods += 1;
        self.places[place].pods.push(Daemon { number: self.pods, is_new, is_going: false, is_bound: true, health });
    }

    fn is_served(place: &Place) -> bool {
        place.staying().any(|pod| pod.health == Health::Available)
    }

    /// Returns the number of eligible nodes without an available pod.
    fn unavailable(&self) -> usize {
        self.places.iter().filter(|place| place.fit == Fit::Runs && !Self::is_served(place)).count()
    }

    /// Plans and applies one round of changes. Returns `false` if there was nothing to do.
    fn step(&mut self) -> bool {
        let before = self.unavailable();
        let kept = upkeep(&self.places, self.limits.max_surge > 0);
        let changes = if kept.is_empty() { roll(&self.places, self.limits) } else { kept };
        if changes.is_empty() {
            return false;
        }
        self.act(&changes);
        let allowed = if self.limits.max_surge > 0 { 0 } else { self.limits.max_unavailable };
        assert!(self.unavailable() <= before.max(allowed), "too few available pods: {changes:?} {:?}", self.places);
        let most = if self.limits.max_surge > 0 { 2 } else { 1 };
        for place in changes.create.iter().map(|number| &self.places[*number]) {
            assert!(place.fit == Fit::Runs && place.staying().count() <= most, "too many pods: {changes:?} {place:?}");
        }
        true
    }

    fn act(&mut self, changes: &Changes) {
        for pod in self.places.iter_mut().flat_map(|place| &mut place.pods) {
            pod.is_going |= changes.delete.contains(&pod.number);
        }
        for place in &changes.create {
            self.add(*place, true, Health::Unready);
        }
    }

    /// Removes terminating pods or, if there are none, makes one pod available. Returns `false` if neither is possible.
    fn go_on(&mut self) -> bool {
        let before: usize = self.places.iter().map(|place| place.pods.len()).sum();
        for place in &mut self.places {
            place.pods.retain(|pod| !pod.is_going);
        }
        if self.places.iter().map(|place| place.pods.len()).sum::<usize>() < before {
            return true;
        }
        let lives = self.places.iter_mut().filter(|place| place.fit != Fit::Gone);
        let mut pods = lives.flat_map(|place| &mut place.pods);
        let Some(waiting) = pods.find(|pod| pod.is_new && pod.health == Health::Unready) else { return false };
        waiting.health = Health::Available;
        true
    }

    fn check_end(&self) {
        for place in &self.places {
            let is_right = match (place.fit, place.pods.as_slice()) {
                (Fit::Runs, [pod]) => pod.is_new && pod.health == Health::Available,
                (Fit::Keeps, pods) => pods.len() <= 1 && pods.iter().all(|pod| pod.is_new),
                (Fit::Refuses, pods) => pods.is_empty(),
                (Fit::Gone, _) => true,
                (Fit::Runs, _) => false,
            };
            assert!(is_right, "{:?} ends with {place:?}", self.limits);
        }
    }
}

fn play(limits: Limits, nodes: &[usize]) {
    let mut world = World { places: Vec::new(), limits, pods: 0 };
    for (number, state) in nodes.iter().enumerate() {
        world.places.push(Place { number, fit: FITS[state % FITS.len()], pods: Vec::new() });
        for (is_new, health) in STARTS[state / FITS.len()] {
            world.add(number, *is_new, *health);
        }
    }
    for _ in 0..100 {
        if !world.step() && !world.go_on() {
            return world.check_end();
        }
    }
    unreachable!("{limits:?} {nodes:?} did not complete: {:?}", world.places);
}

#[test]
fn every_small_update_keeps_its_limits_and_ends() {
    let states = STARTS.len() * FITS.len();
    let amounts = (1..=3).flat_map(|number| [(number, 0), (0, number)]);
    let mut count = 0;
    for limits in amounts.map(|(max_unavailable, max_surge)| Limits { max_unavailable, max_surge }) {
        for a in 0..states {
            play(limits, &[a]);
            for b in a..states {
                play(limits, &[a, b]);
                (b..states).for_each(|c| play(limits, &[a, b, c]));
                count += 1;
            }
        }
    }
    assert!(count > 5_000, "only {count} pairs of nodes were tried");
}
