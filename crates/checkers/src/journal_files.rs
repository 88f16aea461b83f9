//! Reads the history of a cluster from the journals on its disk. The cluster need not be running.

use std::io::Read;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use squall_collections::Order;
use squall_journal::{Player, Step};
use squall_referee::history::{Author, Change, World};

use crate::recorder::Recorded;

const CHUNK_BYTES: usize = 1 << 16;
/// If a write is dated this much before an earlier one, a clock was wrong, or the write had to wait for a leader.
const MAX_DISORDER: Duration = Duration::from_secs(1);

/// What the journals cover.
#[derive(Debug, Clone)]
pub struct Coverage {
    /// The revisions of the history.
    pub revisions: RangeInclusive<u64>,
    /// The time of the first write, in milliseconds since 1970.
    pub start_ms: i64,
    /// The time from the first to the last write.
    pub duration: Duration,
    /// Whether the writes are dated in their order. Otherwise, their times prove nothing.
    pub is_ordered: bool,
}

/// Receives a history as it is read.
pub trait Visitor {
    /// Receives the next write. Its change is there if its kind is recorded, timed by the apiserver that accepted it.
    fn visit(&mut self, revision: u64, author: &Author, change: Option<&Change>);
}

/// Streams the journal directories of a cluster's apiservers to the visitor that `start` makes from the initial state. Each
/// journal fills the gaps of the others.
pub fn read<V: Visitor>(directories: &[PathBuf], start: impl Fn(World) -> V) -> anyhow::Result<(V, Coverage)> {
    let mut files = Vec::new();
    for directory in directories {
        files.extend(squall_journal::list(directory).with_context(|| format!("listing {}", directory.display()))?);
    }
    files.order_by_key(|(first_revision, _)| *first_revision);
    let mut reader = Reader::default();
    let mut visitor = None;
    for (_, path) in &files {
        let mut visit = |recorded: &mut Recorded| {
            let (initial, writes) = recorded.take();
            let visitor = visitor.get_or_insert_with(|| start(initial));
            writes.for_each(|(revision, author, change)| visitor.visit(revision, &author, change.as_ref()));
        };
        let file = std::fs::File::open(path).map_err(anyhow::Error::new);
        file.and_then(|file| reader.read(file, &mut visit)).with_context(|| format!("reading {}", path.display()))?;
    }
    let (last, visitor) = reader.recorded.last_revision()?.zip(visitor).context("the journals are empty")?;
    let revisions = reader.first_revision.unwrap_or(last)..=last;
    let start_ms = reader.start_ms.unwrap_or(0);
    Ok((visitor, Coverage { revisions, start_ms, duration: reader.now, is_ordered: !reader.is_disordered }))
}

#[derive(Default)]
struct Reader {
    player: Player,
    recorded: Recorded,
    first_revision: Option<u64>,
    start_ms: Option<i64>,
    now: Duration,
    is_disordered: bool,
}

impl Reader {
    fn read(&mut self, mut file: impl Read, visit: &mut impl FnMut(&mut Recorded)) -> anyhow::Result<()> {
        self.player.switch_source();
        let mut chunk = vec![0; CHUNK_BYTES];
        while let length @ 1.. = file.read(&mut chunk)? {
            self.player.feed(&chunk[..length]);
            while let Some(step) = self.player.next_step()? {
                if let Step::Changed(change) = &step
                    && change.author.time_ms > 0
                {
                    self.advance(change.author.time_ms);
                }
                self.first_revision = self.first_revision.or(self.player.revision());
                self.recorded.apply_step(step, &self.player, self.now)?;
                visit(&mut self.recorded);
            }
        }
        Ok(())
    }

    fn advance(&mut self, time_ms: i64) {
        let elapsed = time_ms.saturating_sub(*self.start_ms.get_or_insert(time_ms));
        let at = Duration::from_millis(elapsed.try_into().unwrap_or(0));
        self.is_disordered |= self.now.saturating_sub(at) > MAX_DISORDER;
        self.now = self.now.max(at);
    }
}
