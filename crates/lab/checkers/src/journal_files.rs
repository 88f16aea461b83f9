//! Reads the history of a cluster from the journals on its disk. The cluster need not be running.

use std::io::Read;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use squall_collections::Order;
use squall_journal::{Player, Step};
use squall_referee::history::{History, RevisionSample};

use crate::recorder::Recorded;

const CHUNK_BYTES: usize = 1 << 16;
/// If a write is dated this much before an earlier one, a clock was wrong, or the write had to wait for a leader.
const MAX_DISORDER: Duration = Duration::from_secs(1);

/// What the journals contain.
pub struct Journals {
    /// The revisions of the history.
    pub revisions: RangeInclusive<u64>,
    /// The changes, timed by the apiservers that accepted them.
    pub history: History,
    /// The time of the first write, in milliseconds since 1970.
    pub start_ms: i64,
    /// The time from the first to the last write.
    pub duration: Duration,
}

/// Reads the journal directories of a cluster's apiservers. Each fills the gaps of the others.
pub fn read(directories: &[PathBuf]) -> anyhow::Result<Journals> {
    let mut files = Vec::new();
    for directory in directories {
        files.extend(squall_journal::list(directory).with_context(|| format!("listing {}", directory.display()))?);
    }
    files.order_by_key(|(first_revision, _)| *first_revision);
    let mut reader = Reader::default();
    for (_, path) in &files {
        let file = std::fs::File::open(path).map_err(anyhow::Error::new);
        file.and_then(|file| reader.read(file)).with_context(|| format!("reading {}", path.display()))?;
    }
    let last = reader.recorded.last_revision()?.context("the journals are empty")?;
    let revisions = reader.first_revision.unwrap_or(last)..=last;
    let revision_samples = if reader.is_disordered { Vec::new() } else { reader.samples };
    let history = History { revision_samples, ..reader.recorded.history(revisions.clone()) };
    Ok(Journals { revisions, history, start_ms: reader.start_ms.unwrap_or(0), duration: reader.now })
}

#[derive(Default)]
struct Reader {
    player: Player,
    recorded: Recorded,
    first_revision: Option<u64>,
    start_ms: Option<i64>,
    now: Duration,
    samples: Vec<RevisionSample>,
    /// Whether the times are too unreliable to check `minReadySeconds`.
    is_disordered: bool,
}

impl Reader {
    fn read(&mut self, mut file: impl Read) -> anyhow::Result<()> {
        self.player.switch_source();
        let mut chunk = vec![0; CHUNK_BYTES];
        while let length @ 1.. = file.read(&mut chunk)? {
            self.player.feed(&chunk[..length]);
            while let Some(step) = self.player.next_step()? {
                if let Step::Changed(change) = &step
                    && change.author.time_ms > 0
                {
                    self.advance(change.revision, change.author.time_ms);
                }
                self.first_revision = self.first_revision.or(self.player.revision());
                self.recorded.apply_step(step, &self.player, self.now)?;
            }
        }
        Ok(())
    }

    fn advance(&mut self, revision: u64, time_ms: i64) {
        let elapsed = time_ms.saturating_sub(*self.start_ms.get_or_insert(time_ms));
        let at = Duration::from_millis(elapsed.try_into().unwrap_or(0));
        self.is_disordered |= self.now.saturating_sub(at) > MAX_DISORDER;
        self.now = self.now.max(at);
        // A write is dated when it is proposed, so the store had an earlier revision then.
        let revision = revision.saturating_sub(1);
        self.samples.push(RevisionSample { requested_at: self.now, responded_at: self.now, revision });
    }
}
