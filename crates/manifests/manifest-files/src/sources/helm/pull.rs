//! Downloads a chart with `helm pull`, through a cache in the user's cache directory.

use std::cmp::Reverse;
use std::fmt::{self, Display};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use ring::digest::{SHA256, digest};
use serde_json::Value;
use squall_collections::Order;

use crate::sources::request::Request;
use crate::sources::tool::{Invocation, Network, Tool};
use crate::sources::workspace::Workspace;

/// How long the cache keeps using a chart for a version range, such as `1.x`.
const RANGE_LIFETIME: Duration = Duration::from_secs(3600);
/// The maximum number of charts in the cache. The oldest are removed first.
const MAX_CACHED_CHARTS: usize = 1_000;
/// The maximum size of the cache.
const MAX_CACHED_BYTES: u64 = 256 << 20;

/// A chart in a Helm repository or an OCI registry. All fields are untrusted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RemoteChart {
    /// The URL of the repository.
    pub repository: String,
    /// The name of the chart.
    pub name: String,
    /// A version, a range or an OCI digest; empty for the latest version.
    pub version: String,
    /// Whether the OCI registry has no TLS.
    pub is_plain_http: bool,
}

impl Display for RemoteChart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(format!("{} {}", self.name, self.version).trim_end())
    }
}

impl RemoteChart {
    /// Returns a chart in a repository.
    pub fn new(repository: &str, name: &str, version: &str) -> Self {
        let repository = repository.trim_end_matches('/').to_owned();
        Self { repository, name: name.to_owned(), version: version.to_owned(), is_plain_http: false }
    }

    /// Returns the chart at a URL such as `oci://example.com/charts/web`.
    pub fn at(url: &str, version: &str) -> Self {
        let (repository, name) = url.trim_end_matches('/').rsplit_once('/').unwrap_or((url, ""));
        Self::new(repository, name, version)
    }

    /// Returns whether the version always means the same chart.
    pub fn is_pinned(&self) -> bool {
        let core = self.version.trim_start_matches('v').split(['-', '+']).next().unwrap_or_default();
        let is_exact = core.split('.').count() == 3 && core.split('.').all(|part| part.parse::<u64>().is_ok());
        self.is_digest() || is_exact && !self.version.contains([' ', '|', ','])
    }

    /// Returns the path of the chart's archive. The file exists until `workspace` is dropped.
    pub async fn get(&self, request: &Request, workspace: &Workspace) -> Result<PathBuf, String> {
        let describe = |error| format!("the chart {self} cannot be downloaded: {error:#}");
        let download = async { self.get_through_cache(request, workspace).await.map_err(describe) };
        workspace.download_once(self.cache_key(), download).await
    }

    async fn get_through_cache(&self, request: &Request, workspace: &Workspace) -> anyhow::Result<PathBuf> {
        let arguments = self.arguments()?;
        let directory = workspace.directory()?;
        let cached =
            crate::user_cache::user_cache().map(|cache| cache.join("charts")).map(|cache| cache.join(self.cache_key()));
        let copy = directory.join("chart.tgz");
        let is_usable = |file: &&PathBuf| {
            self.is_pinned() || request.boundary.is_offline || age(file).is_some_and(|age| age < RANGE_LIFETIME)
        };
        if cached.as_ref().filter(is_usable).is_some_and(|cached| fs::copy(cached, &copy).is_ok()) {
            return Ok(copy);
        }
        ensure!(!request.boundary.is_offline, "--offline is set, and the chart is not in the cache");
        workspace.with_download_timeout(self.download(arguments, &directory)).await??;
        fs::rename(fs::read_dir(&directory)?.next().context("helm wrote no file")??.path(), &copy)?;
        if let Some(cached) = cached {
            // The cache only saves time. A home directory that is read-only must not fail the test.
            store(&copy, &cached).ok();
        }
        Ok(copy)
    }

    async fn download(&self, arguments: Vec<String>, directory: &Path) -> anyhow::Result<()> {
        let Err(error) = pull(arguments, directory).await else { return Ok(()) };
        // Retry with the name that the repository got in `helm repo add`. Given a URL, Helm does not send the
        // credentials stored for that name.
        let Some(alias) = self.repository_alias().await else { return Err(error) };
        pull(vec![format!("--version={}", self.version), "--".into(), format!("{alias}/{}", self.name)], directory)
            .await
    }

    async fn repository_alias(&self) -> Option<String> {
        let command = Invocation::new(Tool::Helm, Network::Allowed).args(["repo", "list", "--output=json"]);
        let known: Vec<Value> = serde_json::from_str(&command.output().await.ok()?).ok()?;
        let is_same = |url: &str| url.trim_end_matches('/') == self.repository;
        known.iter().find(|entry| entry["url"].as_str().is_some_and(is_same))?["name"].as_str().map(str::to_owned)
    }

    /// Returns the arguments of `helm pull`. The fields are validated, so that Helm cannot mistake a field for an
    /// option, a local path or a plugin's URL scheme.
    fn arguments(&self) -> anyhow::Result<Vec<String>> {
        let Self { repository, name, version, .. } = self;
        let scheme = repository.split_once("://").map_or("", |(scheme, _)| scheme);
        ensure!(["https", "http", "oci"].contains(&scheme), "its repository is not an https, http or oci URL");
        let is_word = |word: &str| {
            word.starts_with(|c: char| c.is_ascii_alphanumeric())
                && word.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
        };
        ensure!(name.split('/').all(is_word), "{name:?} is not the name of a chart");
        ensure!(!version.contains(['/', '\\']), "{version:?} is not a version");
        let mut arguments = Vec::from_iter(self.is_plain_http.then(|| "--plain-http".to_owned()));
        arguments.extend(match scheme {
            "oci" if self.is_digest() => vec!["--".into(), format!("{repository}/{name}@{version}")],
            "oci" => vec![format!("--version={version}"), "--".into(), format!("{repository}/{name}")],
            _ => vec![format!("--version={version}"), format!("--repo={repository}"), "--".into(), name.clone()],
        });
        Ok(arguments)
    }

    fn is_digest(&self) -> bool {
        self.version.starts_with("sha256:")
    }

    fn cache_key(&self) -> String {
        let hash = digest(&SHA256, format!("{self:?}").as_bytes());
        hash.as_ref().iter().map(|byte| format!("{byte:02x}")).chain([".tgz".to_owned()]).collect()
    }
}

async fn pull(arguments: Vec<String>, directory: &Path) -> anyhow::Result<()> {
    let command = Invocation::new(Tool::Helm, Network::Allowed).args(["pull", "--destination"]).arg(directory);
    command.args(arguments).output().await.map(drop)
}

fn age(file: &Path) -> Option<Duration> {
    file.metadata().ok()?.modified().ok()?.elapsed().ok()
}

/// Adds an archive to the cache atomically, and removes the oldest charts beyond the limits.
fn store(archive: &Path, cached: &Path) -> anyhow::Result<()> {
    let cache = cached.parent().context("the cache has no directory")?;
    fs::create_dir_all(cache)?;
    let file = tempfile::NamedTempFile::new_in(cache)?;
    fs::copy(archive, &file)?;
    file.persist(cached)?;
    let mut entries = fs::read_dir(cache)?.collect::<Result<Vec<_>, _>>()?;
    entries.order_by_key(|entry| Reverse(entry.metadata().and_then(|metadata| metadata.modified()).ok()));
    let mut bytes = 0_u64;
    for (index, entry) in entries.iter().enumerate() {
        bytes = bytes.saturating_add(entry.metadata()?.len());
        if index >= MAX_CACHED_CHARTS || bytes > MAX_CACHED_BYTES {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_never_become_options_or_paths() {
        for (repository, name, version, expected) in [
            ("https://a.test/", "web", "--untar", "--version=--untar --repo=https://a.test -- web"),
            ("oci://a.test", "org/web", "1.x", "--version=1.x -- oci://a.test/org/web"),
            ("oci://a.test", "web", "sha256:12", "-- oci://a.test/web@sha256:12"),
            ("oci://a.test", "web", "../1", "\"../1\" is not a version"),
            ("https://a.test", "--untar", "", "\"--untar\" is not the name of a chart"),
            ("https://a.test", "a/../b", "", "\"a/../b\" is not the name of a chart"),
            ("file:///charts", "web", "", "its repository is not an https, http or oci URL"),
        ] {
            let arguments = RemoteChart::new(repository, name, version).arguments();
            assert_eq!(arguments.map_or_else(|error| error.to_string(), |words| words.join(" ")), expected);
        }
    }

    #[test]
    fn only_exact_versions_are_pinned() {
        let versions = ["1.2.3", "v1.2.3-rc.1", "sha256:12", "", "1.2", "1.2.x", ">=1.2.3", "1.2.3-0 || 2.0.0"];
        let pinned: Vec<_> = versions.into_iter().filter(|it| RemoteChart::new("", "", it).is_pinned()).collect();
        assert_eq!(pinned, versions[..3]);
    }
}
