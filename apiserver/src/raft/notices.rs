//! Coalesces commit notices: appends without entries that only advance a follower's commit index. A notice costs as
//! much as an entry. While entries arrive in quick succession, the next entry carries the same information, so a notice
//! waits briefly for it.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::types::TypeConfig;

/// The maximum delay of a notice, and the maximum gap between entries that counts as quick succession.
const MOMENT: Duration = Duration::from_millis(4);
/// How long notices are sent without delay after a follower has forwarded a write.
const HASTE: Duration = Duration::from_millis(100);

type Append = AppendEntriesRequest<TypeConfig>;

/// The time when a follower last forwarded a write. The follower needs the commit notice before it can respond to its
/// client. Clones share the same value.
#[derive(Clone, Default)]
pub struct Haste(Arc<Mutex<Option<Instant>>>);

impl Haste {
    /// Records that a follower has just forwarded a write.
    pub fn note(&self) {
        *self.0.lock() = Some(Instant::now());
    }

    fn is_on(&self) -> bool {
        self.0.lock().is_some_and(|at| at.elapsed() < HASTE)
    }
}

/// Drops each notice that is superseded by another append within [`COALESCE_WINDOW`].
pub fn merged(appends: impl Stream<Item = Append> + Unpin, haste: Haste) -> impl Stream<Item = Append> {
    let merger = Merger { appends: appends.fuse(), haste, last_entries: None, is_busy: false };
    stream::unfold(merger, |mut merger| async move { Some((merger.next().await?, merger)) })
}

struct Merger<S> {
    appends: S,
    haste: Haste,
    last_entries: Option<Instant>,
    /// Whether the last two appends with entries arrived in quick succession.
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

    /// Feeds entries (`E`) and notices (`n`), `gap` apart, into a stream that stays open, and returns those that are
    /// sent.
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
