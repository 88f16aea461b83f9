//! Coalesces commit notices. A commit notice is an append request without entries, which only advances a follower's
//! commit index. Sending a notice costs as much as sending an entry. An append with entries also carries the commit
//! index. So while entries arrive in quick succession, a notice is held back briefly, and is dropped if another append
//! follows.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::types::TypeConfig;

/// The maximum delay of a notice. Two entries that are less than this far apart also count as arriving in quick
/// succession.
const COALESCE_WINDOW: Duration = Duration::from_millis(4);
/// How long notices are sent without delay after a follower has forwarded a write.
const NO_DELAY_PERIOD: Duration = Duration::from_millis(100);

type Append = AppendEntriesRequest<TypeConfig>;

/// The time when a follower last forwarded a write. The follower needs the commit notice before it can respond to its
/// client. Clones share the same value.
#[derive(Clone, Default)]
pub struct LastForward(Arc<Mutex<Option<Instant>>>);

impl LastForward {
    /// Records that a follower has just forwarded a write.
    pub fn record(&self) {
        *self.0.lock() = Some(Instant::now());
    }

    fn is_recent(&self) -> bool {
        self.0.lock().is_some_and(|at| at.elapsed() < NO_DELAY_PERIOD)
    }
}

/// Drops each notice that is superseded by another append within [`COALESCE_WINDOW`].
pub fn coalesce(appends: impl Stream<Item = Append> + Unpin, last_forward: LastForward) -> impl Stream<Item = Append> {
    let coalescer = Coalescer { appends: appends.fuse(), last_forward, last_entries: None, is_busy: false };
    stream::unfold(coalescer, |mut coalescer| async move { Some((coalescer.next().await?, coalescer)) })
}

struct Coalescer<S> {
    appends: S,
    last_forward: LastForward,
    last_entries: Option<Instant>,
    /// Whether the last two appends with entries arrived in quick succession.
    is_busy: bool,
}

impl<S: Stream<Item = Append> + Unpin> Coalescer<S> {
    async fn next(&mut self) -> Option<Append> {
        let mut append = self.appends.next().await?;
        if append.entries.is_empty() && self.is_busy && !self.last_forward.is_recent() {
            match timeout(COALESCE_WINDOW, self.appends.next()).await {
                Ok(Some(next)) => append = next,
                Ok(None) | Err(_) => self.is_busy = false,
            }
        }
        if !append.entries.is_empty() {
            self.is_busy = self.last_entries.replace(Instant::now()).is_some_and(|at| at.elapsed() < COALESCE_WINDOW);
        }
        Some(append)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::types::{Entry, LeaderId, LogId, Payload, Vote};

    /// Feeds `appends` into a stream that stays open, one every `gap`, and returns the appends that are sent. `E`
    /// stands for an append with entries, and `n` stands for a notice.
    async fn sent(appends: &str, gap: Duration, last_forward: LastForward) -> String {
        let entry = Entry { log_id: LogId::new(LeaderId { term: 1, node_id: 1 }, 1), payload: Payload::Blank };
        let appends = stream::iter(appends.chars()).then(async |kind| {
            tokio::time::sleep(gap).await;
            let entries = if kind == 'E' { vec![entry.clone()] } else { Vec::new() };
            Append { vote: Vote::new_committed(1, 1), prev_log_id: None, entries, leader_commit: None }
        });
        let sent = coalesce(Box::pin(appends.chain(stream::pending())), last_forward)
            .take_until(tokio::time::sleep(NO_DELAY_PERIOD));
        sent.map(|append| if append.entries.is_empty() { 'n' } else { 'E' }).collect().await
    }

    #[tokio::test(start_paused = true)]
    async fn notice_is_dropped_only_when_superseded_promptly() {
        let short_gap = Duration::from_millis(1);
        let last_forward = LastForward::default();
        assert_eq!(sent("EnEnEnEn", short_gap, last_forward.clone()).await, "EnEEEn");
        assert_eq!(sent("EnEnEnEn", COALESCE_WINDOW, last_forward.clone()).await, "EnEnEnEn");
        last_forward.record();
        assert_eq!(sent("EnEnEnEn", short_gap, last_forward).await, "EnEnEnEn");
    }
}
