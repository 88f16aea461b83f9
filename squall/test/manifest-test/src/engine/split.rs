//! Divides the targets of a test (its charts, overlays and groups of manifests) into shards and into waves.
//!
//! *Shards* run on different machines, and *waves* run one after another on the same machine. The division depends only
//! on the manifests, never on the machine.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use squall_collections::Order;
use squall_manifest_model::Model;

/// A wave is full once it has this many workloads. Smaller waves would leave CPUs idle, because each stage of the test
/// waits for the previous stage to finish.
const WAVE_WORKLOADS: usize = 8;

/// Returns how many of a target's workloads are tested. This number serves as an estimate of the test time.
pub fn size(model: &Model) -> usize {
    model.workloads.iter().filter(|workload| !model.is_unaffected(workload)).count()
}

/// Returns the number of targets in each wave. A wave has consecutive targets, and is finished before the next starts.
pub fn waves(sizes: &[usize]) -> Vec<usize> {
    let mut waves: Vec<usize> = Vec::new();
    let mut workloads = 0;
    for size in sizes {
        match waves.last_mut() {
            Some(targets) if workloads < WAVE_WORKLOADS || *size == 0 => *targets += 1,
            _ => {
                waves.push(1);
                workloads = 0;
            }
        }
        workloads += size;
    }
    waves
}

/// Returns the zero-based shard index of each target. The largest remaining target goes to the shard with the least
/// work.
fn shards(sizes: &[usize], total: u64) -> Vec<u64> {
    let mut order: Vec<usize> = (0..sizes.len()).collect();
    order.order_by_key(|index| Reverse(sizes[*index]));
    let mut loads: BinaryHeap<Reverse<(usize, u64)>> =
        (0..total).take(sizes.len()).map(|shard| Reverse((0, shard))).collect();
    let mut shards = vec![0; sizes.len()];
    for index in order {
        if let Some(mut least) = loads.peek_mut() {
            let Reverse((load, shard)) = &mut *least;
            *load += sizes[index];
            shards[index] = *shard;
        }
    }
    shards
}

/// Returns the targets of shard `index` (zero-based) out of `total` shards. Leaves out each target with real programs
/// or images, because its runs are not reproducible.
#[must_use]
pub fn select_shard(mut models: Vec<Model>, index: u64, total: u64) -> Vec<Model> {
    let is_simulated = |model: &Model| model.programs.is_empty() && !model.workloads.iter().any(|one| one.is_real());
    models.retain(|model| {
        size(model) > 0 && is_simulated(model) && model.upgrade.iter().all(|upgrade| is_simulated(&upgrade.other))
    });
    let shards = shards(&models.iter().map(size).collect::<Vec<_>>(), total);
    models.into_iter().zip(shards).filter(|(_, shard)| *shard == index).map(|(model, _)| model).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wave_ends_once_it_has_enough_workloads() {
        for (sizes, expected) in [
            (&[][..], &[][..]),
            (&[1, 1, 1], &[3]),
            (&[12], &[1]),
            (&[4, 4, 1, 9, 2], &[2, 2, 1]),
            (&[0, 8, 0, 0, 1], &[4, 1]),
        ] {
            assert_eq!(waves(sizes), expected, "{sizes:?}");
        }
    }

    #[test]
    fn shards_get_similar_amounts_of_work() {
        assert_eq!(shards(&[1, 6, 2, 3], 2), [1, 0, 1, 1]);
        assert_eq!(shards(&[1, 1, 1, 1], 3), [0, 1, 2, 0]);
        assert_eq!(shards(&[1, 2], u64::MAX), [1, 0]);
    }
}
