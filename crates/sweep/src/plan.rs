//! Enumerates the cells of a sweep, without ever listing them: there may be millions of pairs.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::row::{ClientKind, Row};
use crate::step::Step;

/// At how many steps a quick sweep tries each fault of the cluster.
pub const QUICK_SAMPLE: usize = 2;

/// One fault at one step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Strike {
    /// The index in the steps of the update.
    pub step: usize,
    /// The index in the faults of the sweep.
    pub fault: usize,
}

/// The cells of a sweep.
pub struct Plan {
    /// The strikes of each update, in order.
    pub strikes: Vec<Vec<Strike>>,
    /// Whether each cell has two strikes instead of one.
    pub has_pairs: bool,
}

/// Returns each fault at each step. What a killed or cut-off program leaves depends on its own writes, and on how far
/// the cluster has come while it waits, so those faults strike only there.
#[must_use]
pub fn strikes(steps: &[Step], rows: &[Row], client: ClientKind) -> Vec<Strike> {
    let all = (0..steps.len()).flat_map(|step| (0..rows.len()).map(move |fault| Strike { step, fault }));
    let concerns_client = |step: &Step| client == ClientKind::Commands || step.by_client || step.wait.is_some();
    all.filter(|it| concerns_client(&steps[it.step]) || !rows[it.fault].is_on_client()).collect()
}

/// Returns the strikes that hit the client, and a random sample of each row's others. Of a program's wait, only the
/// beginning, the middle and the end are tried.
#[must_use]
pub fn quick(strikes: &[Strike], steps: &[Step], rows: &[Row], seed: u64) -> Vec<Strike> {
    let mut random = Rng::with_seed(seed);
    let hits_client =
        |it: &Strike| rows[it.fault].is_on_client() || rows[it.fault].needs_update() && steps[it.step].by_client;
    let (mut chosen, others): (Vec<Strike>, Vec<Strike>) = strikes.iter().copied().partition(hits_client);
    chosen.retain(|strike| {
        let Some(wait) = steps[strike.step].wait else { return true };
        let within = Vec::from_iter((0..steps.len()).filter(|step| steps[*step].wait == Some(wait)));
        [0, within.len() / 2, within.len() - 1].iter().any(|index| within[*index] == strike.step)
    });
    for fault in 0..rows.len() {
        chosen.extend(random.choose_multiple(others.iter().filter(|strike| strike.fault == fault), QUICK_SAMPLE));
    }
    chosen.sort_unstable();
    chosen
}

/// Returns the number that decides which shard runs a program's cell. The controllers may take a step more or less in
/// each shard, so their steps count by their writes.
#[must_use]
pub fn shard_key(strikes: &[Strike], steps: &[Step], rows: usize) -> u64 {
    let of_strike = |strike: &Strike| match &steps[strike.step] {
        Step { by_client: true, .. } => (strike.step * rows + strike.fault) as u64,
        Step { position, .. } => {
            BuildHasherDefault::<DefaultHasher>::new().hash_one((position.to_string(), strike.fault))
        }
    };
    strikes.iter().map(of_strike).fold(0, u64::wrapping_add)
}

impl Plan {
    /// Returns the number of cells.
    #[must_use]
    pub fn size(&self) -> usize {
        self.sizes().sum()
    }

    /// Returns the update and the strikes of every cell, in a random order. A sweep that ends early is thus a fair sample.
    pub fn shuffled(&self, seed: u64) -> impl Iterator<Item = (usize, Vec<Strike>)> {
        let mut random = Rng::with_seed(seed);
        let range = self.size().next_power_of_two();
        let keys = [(); 4].map(|()| (random.usize(..) | 1, random.usize(..)));
        // Each operation permutes the numbers below `range`.
        let permute = move |index: usize| {
            keys.iter().fold(index, |index, (odd, offset)| {
                let mixed = index.wrapping_mul(*odd).wrapping_add(*offset) % range;
                mixed ^ (mixed >> (range.ilog2() / 2 + 1))
            })
        };
        (0..range).map(permute).filter_map(|index| self.cell(index))
    }

    fn sizes(&self) -> impl Iterator<Item = usize> {
        self.strikes.iter().map(|strikes| if self.has_pairs { pairs(strikes.len()) } else { strikes.len() })
    }

    fn cell(&self, mut index: usize) -> Option<(usize, Vec<Strike>)> {
        for (update, size) in self.sizes().enumerate() {
            let strike = |index: usize| self.strikes[update][index];
            if index >= size {
                index -= size;
            } else if self.has_pairs {
                // The pairs are (0, 1), (0, 2), (1, 2), (0, 3) and so on.
                let second = (8 * index + 1).isqrt().div_ceil(2);
                return Some((update, vec![strike(index - pairs(second)), strike(second)]));
            } else {
                return Some((update, vec![strike(index)]));
            }
        }
        None
    }
}

const fn pairs(items: usize) -> usize {
    items * items.saturating_sub(1) / 2
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn client_of_a_program_is_struck_at_its_writes_and_within_its_waits() {
        let step = |by_client, wait| Step {
            position: "POST pods".parse().unwrap(),
            text: String::new(),
            object: String::new(),
            by_client,
            is_after_client: false,
            wait,
        };
        let waits = [Some(0), Some(1), Some(1), Some(1), Some(1), Some(1), None];
        let steps = Vec::from_iter([step(true, None)].into_iter().chain(waits.map(|wait| step(false, wait))));
        let rows = crate::row::select(&["kill-client".to_owned()], &[], None, ClientKind::Program).unwrap();
        let all = strikes(&steps, &rows, ClientKind::Program);
        let columns = |strikes: &[Strike]| Vec::from_iter(strikes.iter().map(|strike| strike.step));
        assert_eq!(columns(&all), [0, 1, 2, 3, 4, 5, 6]);
        assert_eq!(columns(&quick(&all, &steps, &rows, 1)), [0, 1, 2, 4, 6]);
    }

    #[test]
    fn every_cell_comes_once() {
        for seed in 0..48 {
            let (steps, faults) = ([seed % 6, 1], 1 + seed / 12);
            let grid = |steps| (0..steps * faults).map(|it| Strike { step: it / faults, fault: it % faults }).collect();
            let plan = Plan { strikes: steps.map(grid).into(), has_pairs: seed / 6 % 2 == 1 };
            let cells: Vec<_> = plan.shuffled(seed as u64).collect();
            assert_eq!([cells.len(), BTreeSet::from_iter(&cells).len()], [plan.size(); 2], "seed {seed}");
            for (update, strikes) in cells {
                assert!(strikes.is_sorted_by(|a, b| a < b) && strikes.iter().all(|strike| strike.step < steps[update]));
            }
        }
    }
}
