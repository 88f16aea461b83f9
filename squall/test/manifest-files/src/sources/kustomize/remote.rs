//! Downloads the remote resources of a kustomization. Squall does this in place of kustomize, so that each download is
//! cached and checked, even one that a remote base names.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, bail, ensure};
use futures_util::FutureExt;
use serde_json::json;

use super::file::FILE_NAMES;
use crate::boundary::{self, Boundary};
use crate::downloads::Item;
use crate::quoted_input::without_url_credentials;
use crate::sources::contents::Contents;
use crate::sources::tool::{Invocation, KUSTOMIZE_COMMANDS, Network, Outcome, Tool};
use crate::sources::workspace::Workspace;
use crate::sources::{appearance, helm};

const WITHOUT_LOGINS: &str = "the old version does not name its server, so git ran without your logins (if you trust \
                              the server, run with --fetch --allow-source URL first)";

/// A remote entry of `resources`, `bases` or `components`. All fields are untrusted.
#[derive(Debug, PartialEq, Eq)]
pub enum Remote {
    /// The URL of a file with manifests.
    File(String),
    /// A directory in a git repository.
    Git { repository: String, revision: String, path: String },
}

/// Whether git may use the user's logins.
#[derive(Clone, Copy)]
enum Logins {
    Sent,
    Withheld,
}

impl Remote {
    /// Parses an entry by the rules of kustomize's `repospec.go`. Returns `None` for a `file://` URL.
    pub fn parse(entry: &str) -> Option<Self> {
        let entry = entry.strip_prefix("git::").unwrap_or(entry);
        let (address, query) = entry.split_once('?').unwrap_or((entry, ""));
        let revision = ["ref=", "version="].iter().find_map(|key| query.split('&').find_map(|it| it.strip_prefix(key)));
        let (host, rest) = match address.split_once("://") {
            Some((scheme, _)) if !["git", "http", "https", "ssh"].contains(&scheme) => return None,
            Some((scheme, rest)) => rest.split_once('/').map(|(host, rest)| (format!("{scheme}://{host}/"), rest))?,
            None => match address.split_once([':', '/'])? {
                (host, rest) if host.contains('@') => (format!("{host}:"), rest),
                (host, rest) => (format!("https://{host}/"), rest),
            },
        };
        let padded = format!("{rest}/");
        let after_marker = |start: usize| Some(start + padded[start..].find('/')?);
        let end = (padded.find("_git/").and_then(|start| after_marker(start + "_git/".len())))
            .or_else(|| rest.find("//"))
            .or_else(|| Some(padded.find(".git/")? + ".git".len()));
        let looks_like_git = end.is_some() || revision.is_some() || host.ends_with("//github.com/");
        if address.starts_with("http") && (appearance::has_manifest_extension(Path::new(rest)) || !looks_like_git) {
            return Some(Self::File(entry.to_owned()));
        }
        let end = end.or_else(|| Some(rest.match_indices('/').nth(1)?.0)).unwrap_or(rest.len());
        let (repository, path) = rest.split_at_checked(end)?;
        let revision = revision.unwrap_or("HEAD").replace("%2F", "/");
        Some(Self::Git { repository: host + repository, revision, path: path.trim_matches('/').to_owned() })
    }

    /// Returns the file, or all files of the repository.
    pub async fn contents(&self, boundary: &Boundary) -> anyhow::Result<Contents> {
        let (item, downloads) = (self.item(), &boundary.downloads);
        match self {
            Self::File(url) => {
                let bytes = downloads.get(item, boundary.is_offline, &|| download_file(url).boxed(), check_text).await;
                let mut contents = Contents::default();
                contents.insert(self.path_in(Path::new("")), &bytes.map_err(Error::msg)?)?;
                Ok(contents)
            }
            Self::Git { repository, revision, .. } => {
                ensure!(!revision.starts_with('-'), "its revision starts with a dash");
                let logins = if downloads.may_log_in(repository) { Logins::Sent } else { Logins::Withheld };
                let download = || download_revision(repository, revision, logins).boxed();
                let bytes =
                    downloads.get(item, boundary.is_offline, &download, |it| Contents::of_archive(it).map(drop)).await;
                Contents::of_repository(&bytes.map_err(Error::msg)?)
            }
        }
    }

    /// Returns the URL of the git repository.
    pub fn into_repository(self) -> Option<String> {
        match self {
            Self::File(_) => None,
            Self::Git { repository, .. } => Some(repository),
        }
    }

    /// Returns the path of the resource, after [`Self::contents`] was written to `root`.
    pub fn path_in(&self, root: &Path) -> PathBuf {
        match self {
            Self::File(_) => root.join("objects.yaml"),
            Self::Git { path, .. } => boundary::clean(&root.join(path)),
        }
    }

    fn item(&self) -> Item {
        match self {
            Self::File(url) => {
                // The version is a part of the path. The source ends before it.
                let is_fixed = |(index, segment): &(usize, &str)| *index <= 2 || !is_version(segment);
                let segments = Vec::from_iter(url.split('/').enumerate().take_while(is_fixed).map(|(_, it)| it));
                Item {
                    title: format!("the file {}", without_url_credentials(url)),
                    source: segments.join("/"),
                    key: url.clone(),
                    unversioned_key: None,
                    is_pinned: false,
                }
            }
            Self::Git { repository, revision, .. } => Item {
                title: format!("the revision {revision} of {}", without_url_credentials(repository)),
                source: repository.clone(),
                key: format!("git {repository} {revision}"),
                unversioned_key: None,
                is_pinned: revision.len() >= 40 && revision.chars().all(|c| c.is_ascii_hexdigit()),
            },
        }
    }
}

/// Whether a segment of a path is a commit, or has a version such as `v2` or `release-1.4`. A name such as `k8s-team` is neither:
/// a source that ended before it would include every other account on the server.
fn is_version(segment: &str) -> bool {
    let is_number = |word: &str| word.trim_start_matches('v').split('.').all(|part| part.parse::<u32>().is_ok());
    let has_dotted_number = segment.split(['-', '_', '+']).any(|word| word.contains('.') && is_number(word));
    let is_commit = segment.len() >= 7 && segment.chars().all(|c| c.is_ascii_hexdigit());
    is_number(segment) || has_dotted_number || is_commit
}

fn check_text(bytes: &[u8]) -> anyhow::Result<()> {
    ensure!(str::from_utf8(bytes).is_ok_and(|text| text.contains("kind:")), "it has no manifests");
    Ok(())
}

/// Lets kustomize download a file, so that the user's proxies and certificates apply as in a real build.
async fn download_file(url: &str) -> anyhow::Result<Vec<u8>> {
    let workspace = Workspace::default();
    let directory = workspace.directory()?;
    fs::write(directory.join(FILE_NAMES[0]), json!({"resources": [url]}).to_string())?;
    for (tool, subcommand) in KUSTOMIZE_COMMANDS {
        let command = Invocation::download(tool).arg(subcommand).arg(&directory).env("TMPDIR", &directory);
        // If the URL is no file, kustomize would clone it and follow its remote resources.
        match command.env("GIT_ALLOW_PROTOCOL", "none").run().await {
            Outcome::NotInstalled => {}
            Outcome::Succeeded(text) => return Ok(text.into_bytes()),
            Outcome::Aborted(message) => bail!(message),
            // kustomize takes any error status to mean that the URL is a git repository. Helm reports the status.
            Outcome::Failed(_) => return helm::pull(&["--".to_owned(), url.to_owned()]).await,
        }
    }
    bail!("neither kustomize nor kubectl is installed")
}

/// Returns an archive of one revision. Nothing is checked out, so no hook, filter or submodule takes effect.
async fn download_revision(repository: &str, revision: &str, logins: Logins) -> anyhow::Result<Vec<u8>> {
    let workspace = Workspace::default();
    let directory = workspace.directory()?;
    let local = || Invocation::new(Tool::Git, Network::Denied).directory(&directory);
    local().args(["init", "--quiet", "--bare", "--template="]).output().await?;
    fs::create_dir_all(directory.join("info"))?;
    fs::write(directory.join("info/attributes"), "* -export-ignore -export-subst -filter\n*.go export-ignore\n")?;
    let git =
        || Invocation::download(Tool::Git).directory(&directory).args(["--git-dir=.", "-c", "fetch.unpackLimit=1"]);
    let fetch = |git: Invocation| {
        let git = git.args(["fetch", "--quiet", "--depth=1", "--no-tags", "--no-auto-gc", "--", repository, revision]);
        git.env("GIT_ALLOW_PROTOCOL", "git:http:https:ssh").output()
    };
    match logins {
        Logins::Sent => fetch(git()).await?,
        Logins::Withheld => {
            // An empty value turns off every helper, header and prompt that the user has configured.
            let anonymous = git().args(["-c", "credential.helper=", "-c", "http.extraHeader="]).env("GIT_ASKPASS", "");
            fetch(anonymous).await.context(WITHOUT_LOGINS)?
        }
    };
    git().args(["archive", "--prefix=repository/", "--output=files.tar.gz", "FETCH_HEAD"]).output().await?;
    squall_client::files::large_bytes(directory.join("files.tar.gz")).context("reading the archive")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_split_into_repository_revision_and_path() {
        for (entry, expected) in [
            ("github.com/a/b/c/d?ref=v1", "https://github.com/a/b v1 c/d"),
            ("https://github.com/a/b", "https://github.com/a/b HEAD "),
            ("https://a.test/a/b/c//d/?timeout=9&version=v1", "https://a.test/a/b/c v1 d"),
            ("git::https://a.test:81/a.git/b", "https://a.test:81/a.git HEAD b"),
            ("git@a.test:a/b.git//c", "git@a.test:a/b.git HEAD c"),
            ("ssh://git@a.test/a/b/_git/c/d", "ssh://git@a.test/a/b/_git/c HEAD d"),
            ("https://github.com/a/b/releases/v1/c.yaml", "file of https://github.com/a/b/releases"),
            ("http://a1.test:81/1.2/install", "file of http://a1.test:81"),
            ("file:///a/b", ""),
            ("ext::sh://a/b", ""),
        ] {
            let found = Remote::parse(entry).map(|remote| match &remote {
                Remote::File(_) => format!("file of {}", remote.item().source),
                Remote::Git { repository, revision, path } => format!("{repository} {revision} {path}"),
            });
            assert_eq!(found.unwrap_or_default(), expected);
        }
    }
}
