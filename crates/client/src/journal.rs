//! Reads the cluster's journal from any apiserver. The journal is the log of all changes, with a full copy of the state
//! at intervals. The reader fails over to another apiserver when the stream breaks or revisions are missing.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_api::timing::later;
use squall_collections::Order;
use squall_journal::{Player, Step};
use squall_proto::squall::admin::v1::admin_client::AdminClient;
use squall_proto::squall::admin::v1::{JournalPiece, JournalRequest};
use tokio::time::Instant;
use tonic::{Code, Status, Streaming};

use crate::client::Client;
use crate::error::Error;
use crate::transport::{timed_out, unreachable_error};

/// The timeout for opening a stream.
const OPEN_TIMEOUT: Duration = Duration::from_secs(12);
/// The delay before trying another apiserver.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// The maximum number of failovers in search of missing revisions, which bounds the wait for unresponsive apiservers.
const MAX_FAILOVERS: usize = 100;

/// A reader of the cluster's journal.
pub struct Journal {
    client: Client,
    player: Player,
    /// The revision from which to read.
    from: u64,
    follows: bool,
    stream: Option<Streaming<JournalPiece>>,
    /// The index of the current apiserver.
    index: usize,
    /// The indexes of the apiservers whose journals lack the next revision, or are damaged at that revision.
    lacking: BTreeSet<usize>,
    /// The number of failovers since the last step.
    failovers: usize,
    /// The first full state of a journal that starts after the requested revision. It is returned after the missing
    /// revisions have been reported.
    pending_state: Option<Step>,
    /// When to give up, unless `follows` is set. Each response extends the deadline.
    deadline: Instant,
    last_status: Status,
}

impl Client {
    /// Reads the journal, starting at the newest full state at or before revision `from`. Stops at the latest revision
    /// unless `follows` is set. The caller must be an administrator.
    #[must_use]
    pub fn journal(&self, from: u64, follows: bool) -> Journal {
        Journal {
            client: self.clone(),
            player: Player::default(),
            from,
            follows,
            stream: None,
            index: 0,
            lacking: BTreeSet::new(),
            failovers: 0,
            pending_state: None,
            deadline: later(Instant::now(), self.deadline()),
            last_status: timed_out(),
        }
    }
}

impl Journal {
    /// Returns the player, which holds the state replayed so far.
    #[must_use]
    pub fn player(&self) -> &Player {
        &self.player
    }

    /// Waits for the next step, or returns `None` at the latest revision. Missing revisions are reported only if every
    /// apiserver lacks them.
    pub async fn next(&mut self) -> Result<Option<Step>, Error> {
        if let Some(pending_state) = self.pending_state.take() {
            return Ok(Some(pending_state));
        }
        loop {
            let previous = self.player.revision();
            match self.player.next_step() {
                Ok(Some(Step::Missing(revisions))) => {
                    if self.is_missing_everywhere().await {
                        return Ok(Some(Step::Missing(revisions)));
                    }
                }
                Ok(Some(Step::State)) if let Some(first) = self.late_start(previous) => {
                    if self.is_missing_everywhere().await {
                        self.pending_state = Some(Step::State);
                        return Ok(Some(Step::Missing(self.from.saturating_add(1)..=first)));
                    }
                    self.player = Player::default();
                }
                Ok(Some(step)) => {
                    self.lacking.clear();
                    self.failovers = 0;
                    return Ok(Some(step));
                }
                Ok(None) => {
                    if !self.read().await? {
                        return Ok(None);
                    }
                }
                Err(damage) => {
                    if self.is_missing_everywhere().await {
                        return Err(Error::Config(damage.to_string()));
                    }
                }
            }
        }
    }

    /// Returns the revision of the first state if it is later than the requested revision.
    fn late_start(&self, previous: Option<u64>) -> Option<u64> {
        self.player.revision().filter(|first| previous.is_none() && *first > self.from)
    }

    /// Records that the current apiserver lacks the next revision. If another apiserver may have it, fails over and
    /// returns `false`.
    async fn is_missing_everywhere(&mut self) -> bool {
        let count = self.client.endpoints().len();
        self.lacking.insert(self.index.checked_rem(count).unwrap_or(0));
        if self.lacking.len() >= count || self.failovers >= MAX_FAILOVERS {
            self.lacking.clear();
            self.failovers = 0;
            return true;
        }
        self.fail_over_after_delay(Status::out_of_range("its journal lacks revisions")).await;
        false
    }

    /// Reads the next chunk or reconnects. Returns `false` at the latest revision.
    async fn read(&mut self) -> Result<bool, Error> {
        let Some(stream) = &mut self.stream else {
            self.open_stream().await?;
            return Ok(true);
        };
        match stream.message().await {
            Ok(Some(chunk)) => {
                self.player.feed(&chunk.data);
                self.deadline = later(Instant::now(), self.client.deadline());
            }
            Ok(None) if !self.follows => return Ok(false),
            Ok(None) => self.fail_over(timed_out()),
            Err(status) => self.fail_over(status),
        }
        Ok(true)
    }

    async fn open_stream(&mut self) -> Result<(), Error> {
        let mut channels = self.client.channels();
        // The list may have become shorter.
        let index = self.index.checked_rem(channels.len()).unwrap_or(0);
        if !self.follows && Instant::now() >= self.deadline {
            return Err(unreachable_error(&self.client.endpoints(), &self.last_status));
        }
        // Use a fixed order, regardless of which apiserver responded last.
        channels.order_by(|(one, _), (other, _)| one.cmp(other));
        let from = self.player.revision().unwrap_or(self.from);
        let mut admin = AdminClient::new(channels.swap_remove(index).1);
        let request = JournalRequest { from, follow: self.follows };
        match tokio::time::timeout(OPEN_TIMEOUT, admin.journal(request)).await {
            Ok(Ok(stream)) => self.stream = Some(stream.into_inner()),
            Ok(Err(status)) if is_final(&status) => return Err(Error::Config(status.message().to_owned())),
            Ok(Err(status)) => self.fail_over_after_delay(status).await,
            Err(_) => self.fail_over_after_delay(timed_out()).await,
        }
        Ok(())
    }

    async fn fail_over_after_delay(&mut self, status: Status) {
        tokio::time::sleep(RETRY_DELAY).await;
        self.fail_over(status);
    }

    /// Switches to the next apiserver.
    fn fail_over(&mut self, status: Status) {
        tracing::debug!(%status, "the journal stream ended");
        (self.stream, self.last_status, self.index) = (None, status, self.index.wrapping_add(1));
        self.failovers = self.failovers.saturating_add(1);
        self.player.switch_source();
    }
}

fn is_final(status: &Status) -> bool {
    matches!(status.code(), Code::PermissionDenied | Code::Unauthenticated | Code::FailedPrecondition)
}
