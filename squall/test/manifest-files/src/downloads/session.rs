//! The downloads of one run: which are allowed, how long they may take, and what became of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep, timeout_at};

use super::cache;
use super::failure::Failure;
use crate::quoted_input::without_url_credentials;

/// Why a download fails in an offline test.
pub const NOT_CACHED: &str = "--offline is set, and it is not in the cache; run with --fetch first";
/// The maximum size of one download.
pub const MAX_DOWNLOAD_BYTES: u64 = 256 << 20;
/// The timeout for one download.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout for all downloads, from the start of the first.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(600);
/// The pauses before a download that has failed temporarily is tried again.
const PAUSES: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(3)];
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
    /// In the test of a change, the git servers that the old version names.
    former_servers: Mutex<Option<BTreeSet<String>>>,
    results: Mutex<BTreeMap<Item, Arc<OnceCell<Download>>>>,
    temporary_failures: Mutex<BTreeSet<String>>,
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

    /// Describes each item that is missing only because its server failed for the moment, in this run or in the last fetch.
    #[must_use]
    pub fn temporary_failures(&self) -> Vec<String> {
        self.temporary_failures.lock().iter().cloned().collect()
    }

    /// Records that the files name a source. This has no effect once the fetch is restricted.
    pub(crate) fn learn(&self, source: &str) {
        if *self.mode.lock() == Mode::Fetching {
            self.known_sources.lock().insert(source.trim_end_matches('/').to_owned());
        }
    }

    /// From now on, only the servers of these git repositories get the user's logins. Each call adds to the earlier ones.
    pub(crate) fn limit_logins_to(&self, repositories: impl Iterator<Item = String>) {
        self.former_servers.lock().get_or_insert_default().extend(repositories.map(|url| server(&url)));
    }

    /// Returns whether git may send the user's logins to a repository. Some logins, such as a script in `GIT_ASKPASS`,
    /// answer any server that asks, so a change must not choose that server.
    pub(crate) fn may_log_in(&self, repository: &str) -> bool {
        // SSH sends no secret, and a fetch contacts only trusted sources.
        let is_checked = repository.starts_with("http") && *self.mode.lock() == Mode::Testing;
        !is_checked || self.former_servers.lock().as_ref().is_none_or(|all| all.contains(&server(repository)))
    }

    /// Returns an item from the cache, or else runs `download`. Content that `check` rejects is never used or stored.
    pub(crate) async fn get<'a>(
        &self,
        item: Item,
        is_offline: bool,
        download: &(dyn Fn() -> BoxFuture<'a, anyhow::Result<Vec<u8>>> + Sync),
        check: fn(&[u8]) -> anyhow::Result<()>,
    ) -> Download {
        self.learn(&item.source);
        let is_fetch = *self.mode.lock() != Mode::Testing;
        let load = async {
            let permission = self.permit(&item, is_offline);
            let max_age = if item.is_pinned || permission.is_err() { Duration::MAX } else { UNPINNED_LIFETIME };
            if let Some(bytes) =
                cache::read(&item.key, item.unversioned_key.as_deref(), max_age).filter(|bytes| check(bytes).is_ok())
            {
                return Ok(bytes.into());
            }
            if let Err(refusal) = permission {
                return Err(Failure::recorded(&item.key).filter(|_| !is_fetch).unwrap_or(Failure::lasting(&refusal)));
            }
            let downloaded = self.with_retries(download).await;
            let checked =
                downloaded.and_then(|bytes| check(&bytes).map(|()| bytes).map_err(|it| Failure::lasting(&it)));
            let stored = match &checked {
                Ok(bytes) => cache::store(&item.key, bytes),
                Err(failure) if is_fetch => failure.record(&item.key),
                Err(_) => Ok(()),
            };
            // For a test, the cache only saves time, so a home directory that is read-only is no error.
            match stored.context("writing to the cache") {
                Err(error) if is_fetch => Err(Failure::lasting(&error)),
                Ok(()) | Err(_) => checked.map(Arc::from),
            }
        };
        let describe = |failure: Failure| {
            let text = without_url_credentials(&format!("{} cannot be downloaded: {}", item.title, failure.reason));
            self.temporary_failures.lock().extend(failure.is_temporary.then(|| format!("{text}; try again later")));
            text
        };
        let cell = Arc::clone(self.results.lock().entry(item.clone()).or_default());
        cell.get_or_init(|| async { load.await.map_err(describe) }).await.clone()
    }

    async fn with_retries<'a>(
        &self,
        download: &(dyn Fn() -> BoxFuture<'a, anyhow::Result<Vec<u8>>> + Sync),
    ) -> Result<Vec<u8>, Failure> {
        let end = *self.started.get_or_init(Instant::now) + TOTAL_TIMEOUT;
        let mut pauses = PAUSES.into_iter();
        loop {
            let attempt = timeout_at(end.min(Instant::now() + TIMEOUT), download()).await;
            let result =
                attempt.unwrap_or_else(|_| Err(anyhow!("the download timed out"))).map_err(|it| Failure::of(&it));
            match (result, pauses.next()) {
                (Err(failure), Some(pause)) if failure.is_temporary && Instant::now() + pause < end => {
                    sleep(pause).await;
                }
                (result, _) => return result,
            }
        }
    }

    fn permit(&self, Item { source, key, .. }: &Item, is_offline: bool) -> anyhow::Result<()> {
        match &*self.mode.lock() {
            Mode::Testing if is_offline => {
                bail!(NOT_CACHED)
            }
            Mode::Testing | Mode::Fetching => {}
            Mode::Restricted(allowed) => {
                ensure!(!may_leave_source(key), "its address has `..`, so it may lead anywhere");
                ensure!(
                    self.known_sources.lock().contains(source) || allowed.iter().any(|url| is_below(source, url)),
                    "the old version does not name its source; if you trust {source}, pass it to --allow-source"
                );
            }
        }
        Ok(())
    }
}

/// Returns the scheme, the host and the port of a URL.
fn server(url: &str) -> String {
    Vec::from_iter(url.split('/').take(3)).join("/")
}

/// Whether a client or a server may take a part of an address for the parent directory.
fn may_leave_source(address: &str) -> bool {
    let decoded =
        address.to_lowercase().replace("%25", "%").replace("%2e", ".").replace("%2f", "/").replace("%5c", "/");
    decoded.split(['/', '\\', ';', '?', '#', '"', ' ']).any(|segment| segment == "..")
}

fn is_below(source: &str, url: &str) -> bool {
    let rest = source.strip_prefix(url.trim_end_matches('/'));
    rest.is_some_and(|rest| rest.is_empty() || (rest.starts_with('/') && !rest.contains("..") && !rest.contains('%')))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn item(source: &str, path: &str) -> Item {
        let (source, key) = (source.to_owned(), format!("{source}{path}"));
        Item { title: String::new(), source, key, unversioned_key: None, is_pinned: true }
    }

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
            assert_eq!(downloads.permit(&item(source, ""), true).is_ok(), is_permitted, "{source}");
        }
        for path in ["/v1/../../other", "/v1/%2E%2e/other", "/v1/..%2fother", "/v1/..\\other", "/v1/..;/other"] {
            assert!(downloads.permit(&item("https://old.test/charts", path), true).is_err(), "{path}");
        }
    }
}
