//! Sorting and collecting that generate little code.
//!
//! The standard library compiles its whole sort again for each closure that is passed to `sort_by_key`, and for each
//! iterator that is collected into a `BTreeMap`. The methods here give the same results, but share that code.

use std::cmp::Ordering;

/// Stable sorts that share one copy of the algorithm.
pub trait Order<T> {
    /// Sorts like [`slice::sort_by`].
    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts like [`slice::sort_by_key`], and computes each key at most once.
    fn order_by_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> Order<T> for [T] {
    fn order_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        if self.len() > 1 {
            let order = sorted_indices(self.len(), &mut |a, b| compare(&self[a], &self[b]));
            rearrange(order, &mut |a, b| self.swap(a, b));
        }
    }

    fn order_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        if self.len() > 1 {
            let mut keys = Vec::with_capacity(self.len());
            for item in &*self {
                keys.push(key(item));
            }
            let order = sorted_indices(keys.len(), &mut |a, b| keys[a].cmp(&keys[b]));
            rearrange(order, &mut |a, b| self.swap(a, b));
        }
    }
}

/// Collects into a sorted map with one copy of the sort for each type of map.
pub trait CollectMap<K, V>: Iterator<Item = (K, V)> + Sized {
    /// Collects like [`Iterator::collect`]. The map reuses the intermediate vector, so this is no slower.
    fn collect_map<M: FromIterator<(K, V)>>(self) -> M {
        M::from_iter(Vec::from_iter(self))
    }
}

impl<K, V, I: Iterator<Item = (K, V)>> CollectMap<K, V> for I {}

fn sorted_indices(length: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut indices = Vec::from_iter(0..length);
    indices.sort_by(|a, b| compare(*a, *b));
    indices
}

/// Moves the item at `sources[i]` to position `i`, one cycle of the permutation at a time.
fn rearrange(mut sources: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..sources.len() {
        let mut position = start;
        loop {
            // A position that is its own source is done.
            let source = std::mem::replace(&mut sources[position], position);
            if source == start {
                break;
            }
            swap(position, source);
            position = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn results_match_the_standard_library_for_all_short_lists() {
        const KEYS: u32 = 5;
        for length in 0..=6 {
            for number in 0..KEYS.pow(length) {
                let items = Vec::from_iter((0..length).map(|position| (number / KEYS.pow(position) % KEYS, position)));
                let [mut expected, mut by_key, mut by_comparison] = [(); 3].map(|()| items.clone());
                expected.sort_by_key(|(key, _)| *key);
                by_key.order_by_key(|(key, _)| *key);
                by_comparison.order_by(|(a, _), (b, _)| a.cmp(b));
                assert_eq!([&by_key, &by_comparison], [&expected; 2]);
                assert_eq!(items.iter().copied().collect_map::<BTreeMap<_, _>>(), BTreeMap::from_iter(items));
            }
        }
    }
}
