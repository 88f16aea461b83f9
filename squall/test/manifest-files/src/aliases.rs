//! Limits the expansion of YAML aliases over all files and rendered charts of a test.

use std::collections::HashMap;
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};

use squall_api::manifest::{self, Footprint};

/// The memory that the aliases of each source need. A source counts once, however often it is read.
#[derive(Debug, Default)]
pub(crate) struct Aliases(Mutex<Counts>);

#[derive(Debug, Default)]
struct Counts {
    by_source: HashMap<String, usize>,
    total: usize,
}

impl Aliases {
    /// Counts a text that is about to be parsed. Fails if it has aliases, and all sources together exceed the limit.
    pub(crate) fn admit(&self, source: &str, text: &str) -> io::Result<()> {
        // The parser refuses a text that exceeds a limit by itself, so that text needs no memory.
        let footprint = text.contains('&').then(|| manifest::footprint(text).ok()).flatten();
        let bytes = footprint.filter(|own| own.check().is_ok()).map_or(0, Footprint::copied_bytes);
        if bytes == 0 {
            return Ok(());
        }
        let mut counts = self.counts();
        let known = counts.by_source.entry(source.to_owned()).or_default();
        let growth = bytes.saturating_sub(*known);
        *known += growth;
        counts.total = counts.total.saturating_add(growth);
        Footprint::check_copies(counts.total).map_err(io::Error::other)
    }

    /// Fails if a text was refused. The test must end then, because it has not read all of its input.
    pub(crate) fn check(&self) -> anyhow::Result<()> {
        let counts = self.counts();
        Footprint::check_copies(counts.total).map_err(|problem| {
            let largest = counts.by_source.iter().map(|(source, bytes)| (bytes, source)).max();
            let source = largest.map_or("", |(_, source)| source);
            anyhow::anyhow!(
                "in all files together, {problem}, for example in {source}: name a subdirectory, or exclude some files"
            )
        })
    }

    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
