//! Reads the cluster's journal from any apiserver. Fails over to another apiserver when the stream breaks or revisions
//! are missing.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_api::timing::later;
use squall_process::journal::{Player, Step};
use squall_proto::squall::admin::v1::admin_client::AdminClient;
use squall_proto::squall::admin::v1::{JournalPiece, JournalRequest};
use tokio::time::Instant;
use tonic::{Code, Status, Streaming};

use crate::client::Client;
use crate::error::Error;
use crate::transport::{no_answer, unreachable};

/// The timeout for opening a stream.
const BEGINNING: Duration = Duration::from_secs(12);
/// The delay before trying another apiserver.
const PAUSE: Duration = Duration::from_millis(20);
/// The maximum number of failovers in search of missing revisions, which bounds the wait for unresponsive apiservers.
const ATTEMPTS: usize = 100;

/// A reader of the cluster's journal.
pub struct Journal {
    client: Client,
    player: Player,
    /// The revision from which to read.
    from: u64,
    follows: bool,
    stream: Option<Streaming<JournalPiece>>,
    /// The index of the current apiserver.
    place: usize,
    /// The apiservers whose journals lack the next revision, or are damaged there.
    lacking: BTreeSet<usize>,
    /// The number of failovers since the last step.
    left: usize,
    /// The initial state of a journal that starts late. It is returned after the missing revisions have been reported.
    late: Option<Step>,
    /// When to give up, unless following. Each response extends the deadline.
    deadline: Instant,
    last: Status,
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
            place: 0,
            lacking: BTreeSet::new(),
            left: 0,
            late: None,
            deadline: later(Instant::now(), self.deadline()),
            last: no_answer(),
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
        if let Some(late) = self.late.take() {
            return Ok(Some(late));
        }
        loop {
            let begun = self.player.revision();
            match self.player.next_step() {
                Ok(Some(Step::Missing(revisions))) => {
                    if self.all_lack_it().await {
                        return Ok(Some(Step::Missing(revisions)));
                    }
                }
                Ok(Some(Step::State)) if let Some(first) = self.begins_late(begun) => {
                    if self.all_lack_it().await {
                        self.late = Some(Step::State);
                        return Ok(Some(Step::Missing(self.from.saturating_add(1)..=first)));
                    }
                    self.player = Player::default();
                }
                Ok(Some(step)) => {
                    self.lacking.clear();
                    self.left = 0;
                    return Ok(Some(step));
                }
                Ok(None) => {
                    if !self.read().await? {
                        return Ok(None);
                    }
                }
                Err(damage) => {
                    if self.all_lack_it().await {
                        return Err(Error::Config(damage.to_string()));
                    }
                }
            }
        }
    }

    /// Returns the revision of the first state if it is later than the requested revision.
    fn begins_late(&self, begun: Option<u64>) -> Option<u64> {
        self.player.revision().filter(|first| begun.is_none() && *first > self.from)
    }

    /// Records that the current apiserver lacks the next revision. If another apiserver may have it, fails over and
    /// returns `false`.
    async fn all_lack_it(&mut self) -> bool {
        let count = self.client.endpoints().len();
        self.lacking.insert(self.place.checked_rem(count).unwrap_or(0));
        if self.lacking.len() >= count || self.left >= ATTEMPTS {
            self.lacking.clear();
            self.left = 0;
            return true;
        }
        self.pause_and_leave(Status::out_of_range("its journal lacks revisions")).await;
        false
    }

    /// Reads the next chunk or reconnects. Returns `false` at the latest revision.
    async fn read(&mut self) -> Result<bool, Error> {
        let Some(stream) = &mut self.stream else {
            self.begin().await?;
            return Ok(true);
        };
        match stream.message().await {
            Ok(Some(piece)) => {
                self.player.feed(&piece.data);
                self.deadline = later(Instant::now(), self.client.deadline());
            }
            Ok(None) if !self.follows => return Ok(false),
            Ok(None) => self.leave(no_answer()),
            Err(status) => self.leave(status),
        }
        Ok(true)
    }

    async fn begin(&mut self) -> Result<(), Error> {
        let mut channels = self.client.channels();
        // The list may have become shorter.
        let place = self.place.checked_rem(channels.len()).unwrap_or(0);
        if !self.follows && Instant::now() >= self.deadline {
            return Err(unreachable(&self.client.endpoints(), &self.last));
        }
        // Use a fixed order, regardless of which apiserver responded last.
        channels.sort_by(|(one, _), (other, _)| one.cmp(other));
        let from = self.player.revision().unwrap_or(self.from);
        let mut admin = AdminClient::new(channels.swap_remove(place).1);
        let request = JournalRequest { from, follow: self.follows };
        match tokio::time::timeout(BEGINNING, admin.journal(request)).await {
            Ok(Ok(stream)) => self.stream = Some(stream.into_inner()),
            Ok(Err(status)) if is_final(&status) => return Err(Error::Config(status.message().to_owned())),
            Ok(Err(status)) => self.pause_and_leave(status).await,
            Err(_) => self.pause_and_leave(no_answer()).await,
        }
        Ok(())
    }

    async fn pause_and_leave(&mut self, status: Status) {
        tokio::time::sleep(PAUSE).await;
        self.leave(status);
    }

    /// Switches to the next apiserver.
    fn leave(&mut self, status: Status) {
        tracing::debug!(%status, "the journal stream ended");
        (self.stream, self.last, self.place) = (None, status, self.place.wrapping_add(1));
        self.left = self.left.saturating_add(1);
        self.player.change_over();
    }
}

fn is_final(status: &Status) -> bool {
    matches!(status.code(), Code::PermissionDenied | Code::Unauthenticated | Code::FailedPrecondition)
}
