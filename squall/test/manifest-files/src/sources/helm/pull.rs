//! Downloads a chart with `helm pull`, through a cache in the user's cache directory.

use std::fmt::{self, Display};
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use futures_util::FutureExt;
use serde_json::{Value, json};

use crate::boundary::Boundary;
use crate::downloads::{Download, Item};
use crate::sources::contents::Contents;
use crate::sources::tool::{Invocation, Network, Tool};
use crate::sources::workspace::Workspace;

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
    pub async fn get(&self, boundary: &Boundary, workspace: &Workspace) -> anyhow::Result<PathBuf> {
        let (bytes, path) =
            (self.archive(boundary).await.map_err(anyhow::Error::msg)?, workspace.directory()?.join("chart.tgz"));
        fs::write(&path, bytes).context("writing to the temporary directory")?;
        Ok(path)
    }

    /// Returns the chart's archive.
    pub async fn archive(&self, boundary: &Boundary) -> Download {
        let title = format!("the chart {self}");
        let arguments = self.arguments().map_err(|error| format!("{title} cannot be downloaded: {error}"))?;
        let Self { repository, name, version, is_plain_http } = self;
        let key = json!(["chart", repository, name, version, is_plain_http]).to_string();
        let [source, name, version] = [repository, name, version].map(|text| json!(text));
        let unversioned_key = Some(format!(
            "RemoteChart {{ repository: {source}, name: {name}, version: {version}, is_plain_http: {is_plain_http} }}"
        ));
        let item = Item { title, source: repository.clone(), key, unversioned_key, is_pinned: self.is_pinned() };
        let check = |bytes: &[u8]| Contents::of_archive(bytes).map(drop);
        boundary.downloads.get(item, boundary.is_offline, &|| self.download(&arguments).boxed(), check).await
    }

    async fn download(&self, arguments: &[String]) -> anyhow::Result<Vec<u8>> {
        let result = pull(arguments).await;
        // Retry with the name that the repository got in `helm repo add`. Given a URL, Helm does not send the
        // credentials stored for that name.
        if result.is_err()
            && let Some(alias) = self.repository_alias().await
        {
            return pull(&[format!("--version={}", self.version), "--".into(), format!("{alias}/{}", self.name)]).await;
        }
        result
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
        // As in Docker, a registry on this machine needs no TLS.
        let is_local = ["oci://127.0.0.1:", "oci://localhost:"].iter().any(|start| repository.starts_with(start))
            && !repository.contains('@');
        let mut arguments = Vec::from_iter((self.is_plain_http || is_local).then(|| "--plain-http".to_owned()));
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
}

/// Runs `helm pull`, and returns the file that it downloads.
pub async fn pull(arguments: &[String]) -> anyhow::Result<Vec<u8>> {
    let workspace = Workspace::default();
    let directory = workspace.directory()?;
    Invocation::download(Tool::Helm).args(["pull", "--destination"]).arg(&directory).args(arguments).output().await?;
    Ok(squall_client::files::large_bytes(fs::read_dir(&directory)?.next().context("helm wrote no file")??.path())?)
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
