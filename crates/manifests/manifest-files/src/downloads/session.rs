//! The downloads of one run: which are allowed, how long they may take, and what became of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::{Instant, timeout_at};

use super::cache;

/// Why a download fails in an offline test.
pub const NOT_CACHED: &str = "--offline is set, and it is not in the cache; run with --fetch first";
/// The maximum size of one download.
pub const MAX_DOWNLOAD_BYTES: u64 = 256 << 20;
/// The timeout for one download.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout for all downloads, from the start of the first.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(600);
/// How long the cache answers for a version that can move, such as the range `1.x` or a branch.
const UNPINNED_LIFETIME: Duration = Duration::from_secs(3600);

/// The content of a download, or the reason why there is none.
pub type Download = Result<Arc<[u8]>, String>;

/// Something to download.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Item {
    /// The name in messages, such as `the chart web 1.2.0`.
    pub title: String,
    /// The repository, which is the same for all versions.
    pub source: String,
    /// What identifies the content in the cache.
    pub key: String,
    /// The key in a cache without a format version, if it was different.
    pub unversioned_key: Option<String>,
    /// Whether the key always means the same content.
    pub is_pinned: bool,
}

/// The downloads of one run. Each item is downloaded at most once.
#[derive(Debug, Default)]
pub struct Downloads {
    mode: Mutex<Mode>,
    known_sources: Mutex<BTreeSet<String>>,
    results: Mutex<BTreeMap<Item, Arc<OnceCell<Download>>>>,
    started: OnceLock<Instant>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
enum Mode {
    #[default]
    Testing,
    /// A fetch of trusted files. Each source that they name becomes known.
    Fetching,
    /// A fetch that contacts only the known sources, and those at or below these URLs.
    Restricted(Vec<String>),
}

impl Downloads {
    /// Makes this run a fetch.
    pub fn start_fetching(&self) {
        *self.mode.lock() = Mode::Fetching;
    }

    /// From now on, contacts only the sources that were named so far, and those at or below the URLs in `allowed`.
    pub fn restrict(&self, allowed: &[String]) {
        *self.mode.lock() = Mode::Restricted(allowed.to_vec());
    }

    /// Returns each item that was needed, with its result.
    #[must_use]
    pub fn results(&self) -> Vec<(Item, Download)> {
        self.results.lock().iter().filter_map(|(item, cell)| Some((item.clone(), cell.get()?.clone()))).collect()
    }

    /// Records that the files name a source. This has no effect once the fetch is restricted.
    pub(crate) fn learn(&self, source: &str) {
        if *self.mode.lock() == Mode::Fetching {
            self.known_sources.lock().insert(source.trim_end_matches('/').to_owned());
        }
    }

    /// Returns an item from the cache, or else runs `download`. Content that `check` rejects is never used or stored.
    pub(crate) async fn get(
        &self,
        item: Item,
        is_offline: bool,
        download: BoxFuture<'_, anyhow::Result<Vec<u8>>>,
        check: fn(&[u8]) -> anyhow::Result<()>,
    ) -> Download {
        self.learn(&item.source);
        let is_fetch = *self.mode.lock() != Mode::Testing;
        let load = async {
            let permission = self.permit(&item.source, is_offline);
            let max_age = if item.is_pinned || permission.is_err() { Duration::MAX } else { UNPINNED_LIFETIME };
            if let Some(bytes) =
                cache::read(&item.key, item.unversioned_key.as_deref(), max_age).filter(|bytes| check(bytes).is_ok())
            {
                return Ok(bytes.into());
            }
            permission?;
            let deadline = (*self.started.get_or_init(Instant::now) + TOTAL_TIMEOUT).min(Instant::now() + TIMEOUT);
            let bytes = timeout_at(deadline, download).await.map_err(|_| anyhow!("the download timed out"))??;
            check(&bytes)?;
            // For a test, the cache only saves time, so a home directory that is read-only is no error.
            match cache::store(&item.key, &bytes).context("writing to the cache") {
                Err(error) if is_fetch => Err(error),
                Ok(()) | Err(_) => Ok(bytes.into()),
            }
        };
        let cell = Arc::clone(self.results.lock().entry(item.clone()).or_default());
        let describe = |error| format!("{} cannot be downloaded: {error:#}", item.title);
        cell.get_or_init(|| async { load.await.map_err(describe) }).await.clone()
    }

    fn permit(&self, source: &str, is_offline: bool) -> anyhow::Result<()> {
        match &*self.mode.lock() {
            Mode::Testing if is_offline => {
                bail!(NOT_CACHED)
            }
            Mode::Testing | Mode::Fetching => {}
            Mode::Restricted(allowed) => ensure!(
                self.known_sources.lock().contains(source) || allowed.iter().any(|url| is_below(source, url)),
                "the old version does not name its source; if you trust {source}, pass it to --allow-source"
            ),
        }
        Ok(())
    }
}

fn is_below(source: &str, url: &str) -> bool {
    let rest = source.strip_prefix(url.trim_end_matches('/'));
    rest.is_some_and(|rest| rest.is_empty() || (rest.starts_with('/') && !rest.contains("..") && !rest.contains('%')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restricted_fetch_contacts_only_named_sources() {
        let downloads = Downloads::default();
        downloads.start_fetching();
        downloads.learn("https://old.test/charts/");
        downloads.restrict(&["https://flag.test/".to_owned(), "oci://flag.test/team".to_owned()]);
        downloads.learn("https://new.test");
        for (source, is_permitted) in [
            ("https://old.test/charts", true),
            ("https://old.test/other", false),
            ("http://old.test/charts", false),
            ("https://new.test", false),
            ("https://flag.test/any", true),
            ("https://flag.test.new.test", false),
            ("https://flag.test@new.test", false),
            ("https://flag.test:81", false),
            ("oci://flag.test/team/../other", false),
        ] {
            assert_eq!(downloads.permit(source, true).is_ok(), is_permitted, "{source}");
        }
    }
}
