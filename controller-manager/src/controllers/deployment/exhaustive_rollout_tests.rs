//! Exhaustive test of one rollout step, from every state of a Deployment with up to eight replicas.
//!
//! For each state, the step must respect `maxSurge` and `maxUnavailable`. It must also make progress, unless a replica
//! is still becoming available. Progress means reducing `old replicas + |new replicas - desired replicas|`, so every
//! rollout finishes after a bounded number of steps.

use squall_api::intstr::IntOrString;

use super::rolling::{Limits, Sizes, new_size, old_sizes};

/// The sizes of the new ReplicaSet and of the old ReplicaSets, oldest first.
#[derive(Debug, Clone, Copy)]
struct State {
    new: Sizes,
    old: [Sizes; 3],
}

const EMPTY: Sizes = Sizes { spec: 0, available: 0 };

impl State {
    fn total(&self) -> i32 {
        self.new.spec + self.old_total()
    }

    fn old_total(&self) -> i32 {
        self.old.iter().map(|set| set.spec).sum()
    }

    fn available(&self) -> i32 {
        self.new.available + self.old.iter().map(|set| set.available).sum::<i32>()
    }

    fn distance(&self, limits: &Limits) -> i32 {
        self.old_total() + (self.new.spec - limits.desired).abs()
    }

    /// Runs one step, which resizes either the new ReplicaSet or the old ReplicaSets. Scaling down removes unavailable
    /// replicas first, as the ReplicaSet controller does.
    fn step(mut self, limits: &Limits) -> Self {
        let desired = new_size(limits, self.new.spec, self.total());
        if desired != self.new.spec {
            self.new = resized(self.new, desired);
            return self;
        }
        let desired = old_sizes(limits, self.new, &self.old);
        for (set, desired) in self.old.iter_mut().zip(desired) {
            *set = resized(*set, desired);
        }
        self
    }
}

fn resized(set: Sizes, spec: i32) -> Sizes {
    Sizes { spec, available: set.available.min(spec) }
}

fn check(limits: &Limits, before: State) {
    let after = before.step(limits);
    let context = || format!("{limits:?}: {before:?} became {after:?}");
    assert!(after.total() <= before.total().max(limits.max_total()), "too many replicas: {}", context());
    let needed = limits.min_available().min(before.available());
    assert!(after.available() >= needed, "too few available replicas: {}", context());
    assert!(
        after.old.iter().zip(&before.old).all(|(after, before)| after.spec <= before.spec),
        "an old ReplicaSet grew: {}",
        context()
    );
    if after.distance(limits) < before.distance(limits) {
        return;
    }
    let unchanged = after.new.spec == before.new.spec && after.old_total() == before.old_total();
    assert!(unchanged, "no progress, {}", context());
    let done = after.new.spec == limits.desired && after.old_total() == 0;
    let waits = after.new.available < after.new.spec;
    assert!(done || waits, "stuck with nothing to wait for, {}", context());
}

/// Visits every state whose total size is within the limit, with any number of available replicas. Returns the number
/// of states.
fn for_each_state(limits: &Limits, old_count: usize, visit: &dyn Fn(&Limits, State)) -> usize {
    let mut count = 0;
    for_each_size(limits.max_total(), &mut |new, remaining| {
        let mut sets = [EMPTY; 3];
        fill(remaining, old_count, &mut sets, 0, &mut |old| {
            count += 1;
            visit(limits, State { new, old });
        });
    });
    count
}

fn for_each_size(max_size: i32, visit: &mut dyn FnMut(Sizes, i32)) {
    for spec in 0..=max_size {
        for available in 0..=spec {
            visit(Sizes { spec, available }, max_size - spec);
        }
    }
}

fn fill(remaining: i32, old_count: usize, sets: &mut [Sizes; 3], index: usize, visit: &mut dyn FnMut([Sizes; 3])) {
    if index == old_count {
        return visit(*sets);
    }
    let mut all = Vec::new();
    for_each_size(remaining, &mut |set, remaining| all.push((set, remaining)));
    for (set, remaining) in all {
        sets[index] = set;
        fill(remaining, old_count, sets, index + 1, visit);
    }
}

#[test]
fn all_small_rollouts_respect_limits_and_make_progress() {
    let mut count = 0;
    for desired in 0..=8 {
        for surge in 0..=4 {
            for unavailable in 0..=4 {
                let limits = Limits::resolve(desired, &IntOrString::int(surge), &IntOrString::int(unavailable));
                count += for_each_state(&limits, 3, &check);
            }
        }
    }
    assert!(count > 3_000_000, "only {count} states were checked");
}

#[test]
fn percentage_limits_are_rounded_and_respected() {
    let percent = |number: i32| IntOrString::string(format!("{number}%"));
    for desired in 0..=8 {
        for surge in [0, 1, 10, 25, 33, 50, 75, 99, 100] {
            for unavailable in [0, 1, 10, 25, 33, 50, 75, 99, 100] {
                let limits = Limits::resolve(desired, &percent(surge), &percent(unavailable));
                assert_eq!(limits.max_surge, (desired * surge + 99) / 100, "maxSurge rounds up");
                let down = desired * unavailable / 100;
                let expected = if limits.max_surge == 0 && down == 0 { 1.min(desired) } else { down };
                assert_eq!(limits.max_unavailable, expected, "maxUnavailable rounds down");
                for_each_state(&limits, 1, &check);
            }
        }
    }
}
