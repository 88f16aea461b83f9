//! Spreads a computation over the CPUs, which are idle between two stages of a test.

use std::panic::resume_unwind;
use std::thread;

/// As much as a main thread has. Reading deeply nested manifests needs more than the default.
const STACK_BYTES: usize = 8 << 20;

/// Returns the result of `compute` for each item, in order.
pub fn map<T: Sync, R: Send>(items: &[T], compute: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let cpus = thread::available_parallelism().map_or(1, usize::from);
    let compute_all = &|chunk: &[T]| chunk.iter().map(&compute).collect::<Vec<R>>();
    let mut chunks = items.chunks(items.len().div_ceil(cpus).max(1));
    let first = chunks.next().unwrap_or_default();
    thread::scope(|scope| {
        let builder = || thread::Builder::new().stack_size(STACK_BYTES);
        let others: Vec<_> =
            chunks.map(|chunk| (chunk, builder().spawn_scoped(scope, move || compute_all(chunk)))).collect();
        let mut results = compute_all(first);
        for (chunk, thread) in others {
            results.extend(match thread {
                Ok(thread) => thread.join().unwrap_or_else(|panic| resume_unwind(panic)),
                // A limit on threads only makes the test slower.
                Err(_) => compute_all(chunk),
            });
        }
        results
    })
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
