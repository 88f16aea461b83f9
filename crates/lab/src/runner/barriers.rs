//! The barriers at which arms wait for each other. An arm is one of a scenario's step lists, which run concurrently.

use std::collections::{BTreeMap, BTreeSet};

use tokio::sync::watch;

use crate::scenario::{Arm, Step};

/// Tracks which arms have reached which barriers.
#[derive(Default)]
pub struct Barriers(watch::Sender<BTreeMap<String, Barrier>>);

/// The names of the arms that have a step with the barrier's name.
#[derive(Default)]
struct Barrier {
    missing: BTreeSet<String>,
    arrived: BTreeSet<String>,
}

impl Barriers {
    /// Makes each barrier wait for the arms that have a step with its name, unless they have already arrived.
    pub fn expect(&self, arms: &[Arm]) {
        self.0.send_modify(|barriers| {
            for arm in arms {
                for step in arm.all_steps() {
                    let Step::Barrier(step) = step else { continue };
                    let barrier = barriers.entry(step.name.clone()).or_default();
                    barrier.missing.extend((!barrier.arrived.contains(&arm.name)).then(|| arm.name.clone()));
                }
            }
        });
    }

    /// Waits at `barrier` until every other expected arm has reached it or has finished.
    pub async fn wait(&self, barrier: &str, arm: &str) {
        self.0.send_if_modified(|barriers| barriers.get_mut(barrier).is_some_and(|barrier| barrier.arrive(arm)));
        let is_open =
            |barriers: &BTreeMap<String, Barrier>| barriers.get(barrier).is_none_or(|one| one.missing.is_empty());
        // The sender is in `self`, so this cannot fail.
        drop(self.0.subscribe().wait_for(is_open).await);
    }

    /// Marks a finished arm as having reached all its barriers.
    pub fn leave(&self, arm: &str) {
        self.0.send_if_modified(|barriers| barriers.values_mut().fold(false, |opened, one| one.arrive(arm) | opened));
    }
}

impl Barrier {
    /// Returns whether the arm was the last one to arrive.
    fn arrive(&mut self, arm: &str) -> bool {
        let Some(arm) = self.missing.take(arm) else { return false };
        self.arrived.insert(arm);
        self.missing.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::Scenario;
    use futures_util::FutureExt;
    use std::path::Path;

    #[tokio::test]
    async fn barrier_waits_for_all_unfinished_arms() {
        let arm = |name: &str, steps: &str| format!("- {{name: {name}, steps: [{steps}]}}\n");
        let arms =
            [arm("a", "{barrier: x}, {barrier: y}"), arm("b", "{barrier: x}, {barrier: y}"), arm("c", "{barrier: x}")]
                .concat();
        let text = format!("name: n\ntitle: t\nexplain: e\narms:\n{arms}");
        let scenario = Scenario::read(&text, "x.yaml", Path::new(".")).unwrap();
        let barriers = Barriers::default();
        barriers.expect(&scenario.arms);
        assert!(barriers.wait("x", "a").now_or_never().is_none());
        assert!(barriers.wait("x", "b").now_or_never().is_none(), "c has not reached the barrier");
        barriers.leave("c");
        assert!(barriers.wait("x", "a").now_or_never().is_some());
        assert!(barriers.wait("y", "a").now_or_never().is_none());
        assert!(barriers.wait("y", "b").now_or_never().is_some());
    }
}
