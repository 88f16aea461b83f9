//! The barriers at which arms wait for each other. An arm is one of a scenario's step lists, which run concurrently.

use std::collections::BTreeSet;

use tokio::sync::watch;

use crate::scenario::{Arm, Step};

/// A pair of names, `(barrier, arm)`, that stands for the arm's arrival at the barrier.
type Arrival = (String, String);

/// Tracks which arms have reached which barriers.
pub struct Barriers {
    expected: BTreeSet<Arrival>,
    arrived: watch::Sender<BTreeSet<Arrival>>,
}

impl Barriers {
    /// Creates the barriers. Each barrier waits for the arms that have a step with its name.
    pub fn new(arms: &[Arm]) -> Self {
        let arrivals = arms.iter().flat_map(|arm| {
            arm.steps.iter().filter_map(|step| match step {
                Step::Barrier(barrier) => Some((barrier.name.clone(), arm.name.clone())),
                _ => None,
            })
        });
        Self { expected: arrivals.collect(), arrived: watch::Sender::default() }
    }

    /// Waits at `barrier` until every other expected arm has reached it or has finished.
    pub async fn wait(&self, barrier: &str, arm: &str) {
        self.arrived.send_modify(|arrived| {
            arrived.insert((barrier.to_owned(), arm.to_owned()));
        });
        let all_arrived = |arrived: &BTreeSet<Arrival>| {
            let mut expected = self.expected.iter().filter(|(at, _)| at == barrier);
            expected.all(|arrival| arrived.contains(arrival))
        };
        // The sender is in `self`, so this cannot fail.
        drop(self.arrived.subscribe().wait_for(all_arrived).await);
    }

    /// Marks a finished arm as having reached all its barriers.
    pub fn leave(&self, arm: &str) {
        let arrivals = self.expected.iter().filter(|(_, arm_name)| arm_name == arm);
        self.arrived.send_modify(|arrived| arrived.extend(arrivals.cloned()));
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
        let barriers = Barriers::new(&scenario.arms);
        assert!(barriers.wait("x", "a").now_or_never().is_none());
        assert!(barriers.wait("x", "b").now_or_never().is_none(), "c has not reached the barrier");
        barriers.leave("c");
        assert!(barriers.wait("x", "a").now_or_never().is_some());
        assert!(barriers.wait("y", "a").now_or_never().is_none());
        assert!(barriers.wait("y", "b").now_or_never().is_some());
    }
}
