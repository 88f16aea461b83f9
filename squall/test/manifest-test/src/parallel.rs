//! Spreads a computation over the CPUs, which are idle between two stages of a test.

use std::panic::resume_unwind;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{iter, thread};

use squall_collections::Order;

/// The same stack size as the main thread's. Reading deeply nested manifests needs more than the default.
const STACK_BYTES: usize = 8 << 20;

/// Returns the result of `compute` for each item, in order.
pub fn map<T: Sync, R: Send>(items: &[T], compute: impl Fn(&T) -> R + Sync) -> Vec<R> {
    static CPUS: LazyLock<usize> = LazyLock::new(|| thread::available_parallelism().map_or(1, usize::from));
    // The cost of the items varies widely, so each thread takes one item at a time.
    let next = AtomicUsize::new(0);
    let compute_next = || {
        let index = next.fetch_add(1, Ordering::Relaxed);
        Some((index, compute(items.get(index)?)))
    };
    let work = || iter::from_fn(compute_next).collect::<Vec<_>>();
    let mut results = thread::scope(|scope| {
        // If a thread cannot be started, continue with fewer threads.
        let spawn = |_| thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, work).ok();
        let others: Vec<_> = (1..items.len().min(*CPUS)).map_while(spawn).collect();
        let mut results = work();
        for thread in others {
            results.extend(thread.join().unwrap_or_else(|panic| resume_unwind(panic)));
        }
        results
    });
    results.order_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn results_keep_the_order_of_the_items() {
        for count in 0..40 {
            let items: Vec<usize> = (0..count).collect();
            assert!(super::map(&items, |item| item * 2).into_iter().eq((0..count).map(|item| item * 2)));
        }
    }
}
