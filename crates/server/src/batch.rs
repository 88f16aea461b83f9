//! Groups items that are ready at the same time into batches, because the overhead of a request or log entry usually
//! exceeds the cost of its contents.

use std::sync::Arc;

use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::sync::oneshot;

/// The limits of a batch. An item larger than the byte limit is sent alone.
#[derive(Debug, Clone, Copy)]
pub struct Bounds {
    /// The maximum number of items.
    pub items: usize,
    /// The maximum total size of the items, in bytes.
    pub bytes: usize,
}

/// An item whose caller is waiting for a response.
#[derive(Debug)]
pub struct Pending<I, A> {
    /// The item.
    pub item: I,
    bytes: usize,
    /// The channel for the response. The caller may have been cancelled.
    pub response: oneshot::Sender<A>,
}

/// Collects items for one destination into batches.
#[derive(Debug)]
pub struct Batcher<I, A> {
    bounds: Bounds,
    pending: Mutex<Vec<Pending<I, A>>>,
}

impl<I: Send + 'static, A: Send + 'static> Batcher<I, A> {
    /// Creates an empty batcher.
    #[must_use]
    pub fn new(bounds: Bounds) -> Arc<Self> {
        Arc::new(Self { bounds, pending: Mutex::default() })
    }

    /// Sends an item of size `bytes` together with the other items that are ready, and returns the item's response. The
    /// whole batch is sent with the `send` function of the caller that submitted first. Returns `None` if the item was
    /// dropped without a response.
    pub async fn submit<S>(
        self: &Arc<Self>,
        item: I,
        bytes: usize,
        send: impl Fn(Vec<Pending<I, A>>) -> S + Send + 'static,
    ) -> Option<A>
    where
        S: Future<Output = ()> + Send + 'static,
    {
        let (response, receiver) = oneshot::channel();
        let is_first = {
            let mut pending = self.pending.lock();
            pending.push(Pending { item, bytes, response });
            pending.len() == 1
        };
        if is_first {
            let batcher = self.clone();
            // Send from a separate task, so that cancelling this caller does not drop the other items.
            squall_platform::task::spawn(async move {
                // Yield so that other ready tasks can add their items.
                tokio::task::yield_now().await;
                let pending = std::mem::take(&mut *batcher.pending.lock());
                join_all(split(pending, batcher.bounds).into_iter().map(send)).await;
            });
        }
        receiver.await.ok()
    }
}

fn split<I, A>(pending: Vec<Pending<I, A>>, bounds: Bounds) -> Vec<Vec<Pending<I, A>>> {
    let mut batches: Vec<Vec<Pending<I, A>>> = Vec::new();
    let mut bytes = 0_usize;
    for item in pending {
        bytes = bytes.saturating_add(item.bytes);
        match batches.last_mut().filter(|last| last.len() < bounds.items && bytes <= bounds.bytes) {
            Some(last) => last.push(item),
            None => {
                bytes = item.bytes;
                batches.push(vec![item]);
            }
        }
    }
    batches
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOUNDS: Bounds = Bounds { items: 128, bytes: 1_000 };

    #[test]
    fn batch_is_limited_by_count_and_bytes() {
        let lengths = |items: &[usize]| -> Vec<usize> {
            let pending = |bytes: &usize| Pending { item: (), bytes: *bytes, response: oneshot::channel::<()>().0 };
            split(items.iter().map(pending).collect(), BOUNDS).iter().map(Vec::len).collect()
        };
        assert_eq!(lengths(&[]), [0; 0]);
        assert_eq!(lengths(&[1; 300]), [128, 128, 44]);
        assert_eq!(lengths(&[1, 1_000, 1, 1]), [1, 1, 2]);
        assert_eq!(lengths(&[1, 999, 1]), [2, 1]);
        assert_eq!(lengths(&[1, 9_000, 1]), [1, 1, 1]);
    }

    #[tokio::test]
    async fn concurrent_items_share_batch_and_get_own_responses() {
        let batcher = Batcher::new(BOUNDS);
        let submit = |item: usize| {
            batcher.submit(item, 1, |batch| async move {
                let count = batch.len();
                for pending in batch {
                    // The third item is dropped without a response.
                    if pending.item != 2 {
                        pending.response.send((pending.item, count)).unwrap();
                    }
                }
            })
        };
        let responses = join_all((0..3).map(submit)).await;
        assert_eq!(responses, [Some((0, 3)), Some((1, 3)), None]);
        assert_eq!(submit(7).await, Some((7, 1)), "the next item starts a new batch");
    }
}
