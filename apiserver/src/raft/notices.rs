//! Notices of commits: appends without entries, which tell a follower how far it may apply. Each costs as much as an entry
//! does. While entries follow each other closely, the next one tells the same, so a notice waits a moment for it.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::types::TypeConfig;

/// The longest that a notice waits, and the longest gap between entries that follow each other closely.
const MOMENT: Duration = Duration::from_millis(4);
/// How long after a follower's write no notice waits.
const HASTE: Duration = Duration::from_millis(100);

type Append = AppendEntriesRequest<TypeConfig>;

/// When a follower last passed a write on. It answers its client only once it has the notice. Clones share it.
#[derive(Clone, Default)]
pub struct Haste(Arc<Mutex<Option<Instant>>>);

impl Haste {
    /// Records that a follower passes a write on now.
    pub fn note(&self) {
        *self.0.lock() = Some(Instant::now());
    }

    fn is_on(&self) -> bool {
        self.0.lock().is_some_and(|at| at.elapsed() < HASTE)
    }
}

/// Leaves out the notices that the next append repeats in time.
pub fn merged(appends: impl Stream<Item = Append> + Unpin, haste: Haste) -> impl Stream<Item = Append> {
    let merger = Merger { appends: appends.fuse(), haste, last_entries: None, is_busy: false };
    stream::unfold(merger, |mut merger| async move { Some((merger.next().await?, merger)) })
}

struct Merger<S> {
    appends: S,
    haste: Haste,
    last_entries: Option<Instant>,
    /// Whether the last entries followed those before them closely.
    is_busy: bool,
}

impl<S: Stream<Item = Append> + Unpin> Merger<S> {
    async fn next(&mut self) -> Option<Append> {
        let mut append = self.appends.next().await?;
        if append.entries.is_empty() && self.is_busy && !self.haste.is_on() {
            match timeout(MOMENT, self.appends.next()).await {
                Ok(Some(next)) => append = next,
                Ok(None) | Err(_) => self.is_busy = false,
            }
        }
        if !append.entries.is_empty() {
            self.is_busy = self.last_entries.replace(Instant::now()).is_some_and(|at| at.elapsed() < MOMENT);
        }
        Some(append)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::types::{Entry, LeaderId, LogId, Payload, Vote};

    /// Returns what is sent of entries (`E`) and notices (`n`) that come at these gaps, on a stream that stays open.
    async fn sent(appends: &str, gap: Duration, haste: Haste) -> String {
        let entry = Entry { log_id: LogId::new(LeaderId { term: 1, node_id: 1 }, 1), payload: Payload::Blank };
        let appends = stream::iter(appends.chars()).then(async |sort| {
            tokio::time::sleep(gap).await;
            let entries = if sort == 'E' { vec![entry.clone()] } else { Vec::new() };
            Append { vote: Vote::new_committed(1, 1), prev_log_id: None, entries, leader_commit: None }
        });
        let sent = merged(Box::pin(appends.chain(stream::pending())), haste).take_until(tokio::time::sleep(HASTE));
        sent.map(|append| if append.entries.is_empty() { 'n' } else { 'E' }).collect().await
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_notice_that_is_repeated_at_once_is_left_out() {
        let (close, haste) = (Duration::from_millis(1), Haste::default());
        assert_eq!(sent("EnEnEnEn", close, haste.clone()).await, "EnEEEn");
        assert_eq!(sent("EnEnEnEn", MOMENT, haste.clone()).await, "EnEnEnEn");
        haste.note();
        assert_eq!(sent("EnEnEnEn", close, haste).await, "EnEnEnEn");
    }
}
