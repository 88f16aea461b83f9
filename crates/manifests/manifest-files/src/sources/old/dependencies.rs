//! Restores the subcharts of a chart in an old revision. They are usually missing, because git ignores them.
//!
//! A dependency that did not change is taken from the work tree. A changed `file://` dependency is taken from the old
//! revision, and any other changed dependency is downloaded.

use std::collections::HashSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::ensure;
use serde_json::Value;
use squall_api::manifest;

use super::tree::OldTree;
use crate::boundary::{self, Boundary};
use crate::sources::contents::Contents;
use crate::sources::helm::{CHART_FILE, RemoteChart};
use crate::sources::paths;
use crate::sources::request::Request;
use crate::sources::workload::items;

/// A `file://` dependency of a chart.
pub struct LocalDependency {
    /// The chart that declares it.
    pub user: PathBuf,
    /// The canonical path of the directory that it names.
    pub source: PathBuf,
    name: String,
}

impl LocalDependency {
    /// Returns whether the `charts/` directory of `user` lacks an up-to-date copy of `source`.
    pub fn is_outdated(&self, boundary: &Boundary) -> bool {
        subcharts(&self.user, &self.name, boundary).iter().all(|copy| is_stale(copy, &self.source, boundary))
    }
}

/// Returns the `file://` dependencies of a chart, including the transitive ones.
pub fn local(chart: &Path, boundary: &Boundary) -> Vec<LocalDependency> {
    let mut found: Vec<LocalDependency> = Vec::new();
    let mut visited = HashSet::from([boundary::resolve(chart)]);
    let mut pending = vec![chart.to_owned()];
    while let Some(user) = pending.pop() {
        for RemoteChart { repository, name, .. } in declared(&user, boundary) {
            let source = repository.strip_prefix("file://").and_then(|path| boundary.check(&user.join(path)).ok());
            let Some(source) = source else { continue };
            pending.extend(visited.insert(source.clone()).then(|| paths::shorten(&source)));
            found.push(LocalDependency { user: user.clone(), source, name });
        }
    }
    found
}

/// Adds the missing subcharts to a chart that was exported from the old revision.
///
/// `visited` holds the charts that were already restored, because local dependencies can form a cycle.
pub async fn restore(
    chart: &Path,
    request: &Request,
    tree: &OldTree,
    visited: &mut HashSet<PathBuf>,
) -> anyhow::Result<()> {
    if !chart.canonicalize().is_ok_and(|real| visited.insert(real)) {
        return Ok(());
    }
    let (current, boundary) = (tree.to_new(chart), &tree.boundary);
    let current_dependencies = declared(&current, boundary);
    let mut missing = declared(chart, boundary);
    missing.retain(|dependency| subcharts(chart, &dependency.name, boundary).is_empty());
    for dependency in missing {
        let mut is_unchanged = current_dependencies.contains(&dependency);
        let local = dependency.repository.strip_prefix("file://").map(|path| paths::normalize(&chart.join(path)));
        let local = local.filter(|path| tree.export.as_ref().is_some_and(|export| path.starts_with(export)));
        if let Some(local) = &local {
            Box::pin(restore(local, request, tree, visited)).await?;
            is_unchanged &= have_same_files(local, &tree.to_new(local), boundary);
        }
        let available = subcharts(&current, &dependency.name, boundary);
        let archive = format!("{}-{}.tgz", dependency.name, dependency.version.replace('/', ""));
        if is_unchanged {
            for subchart in available {
                link(&subchart, chart, &subchart.file_name().unwrap_or_default().to_string_lossy(), tree)?;
            }
        } else if let Some(local) = local {
            if let Some(stale) = available.iter().find(|copy| is_stale(copy, &tree.to_new(&local), boundary)) {
                anyhow::bail!(
                    "{} lacks the changes to its source; run \"helm dependency build\"",
                    paths::display(stale)
                );
            }
            link(&local, chart, &dependency.name, tree)?;
        } else if let Some(kept) = available.iter().find(|path| path.ends_with(&archive)) {
            link(kept, chart, &archive, tree)?;
        } else {
            link(&dependency.get(request, &tree.workspace).await.map_err(anyhow::Error::msg)?, chart, &archive, tree)?;
        }
    }
    Ok(())
}

/// Whether the copy of a subchart has different templates or values than its source.
fn is_stale(copy: &Path, source: &Path, boundary: &Boundary) -> bool {
    let [Ok(copy), Ok(source)] = [copy, source].map(|chart| Contents::read_chart(chart, boundary)) else {
        return false;
    };
    let is_rendered = |path: &&PathBuf| path.iter().any(|name| name == "templates") || path.ends_with("values.yaml");
    copy.files.keys().chain(source.files.keys()).filter(is_rendered).any(|path| {
        match (copy.files.get(path), source.files.get(path)) {
            (Some(copied), Some(original)) => copied != original,
            // An up-to-date copy may still have a different list of files. Packaging renames the directories of
            // subcharts, and omits hidden files and what `.helmignore` lists. A missing or extra file therefore makes
            // the copy stale only if it is one of the chart's own templates.
            (None, _)
                if !path.extension().is_some_and(|it| ["yaml", "yml", "tpl"].iter().any(|known| it == *known)) =>
            {
                false
            }
            _ => path.starts_with("templates") && !path.starts_with("templates/tests"),
        }
    })
}

/// Returns the dependencies of a chart, with the versions of its lock file. An unreadable file counts as empty, because
/// Helm reports it later.
fn declared(chart: &Path, boundary: &Boundary) -> Vec<RemoteChart> {
    let read = |name: &str| {
        let text = boundary.text(&chart.join(name)).unwrap_or_default();
        items(&manifest::parse(&text).unwrap_or_default(), "/dependencies").to_vec()
    };
    let locked = ["Chart.lock", "requirements.lock"].map(read).concat();
    let dependency = |(index, entry): (usize, &Value)| {
        let entry = locked.get(index).filter(|locked| locked["name"] == entry["name"]).unwrap_or(entry);
        let text = |field: &str| entry[field].as_str().unwrap_or_default();
        RemoteChart::new(text("repository"), text("name"), text("version"))
    };
    [CHART_FILE, "requirements.yaml"].map(read).concat().iter().enumerate().map(dependency).collect()
}

/// Returns the directories and archives in `charts/` that hold the subchart `name`.
fn subcharts(chart: &Path, name: &str, boundary: &Boundary) -> Vec<PathBuf> {
    let is_match = |path: &PathBuf| {
        if let Ok(text) = boundary.text(&path.join(CHART_FILE)) {
            return manifest::parse(&text).is_ok_and(|definition| definition["name"] == name);
        }
        let file = path.file_name().unwrap_or_default().to_string_lossy();
        let rest = file.strip_prefix(name).and_then(|rest| rest.strip_suffix(".tgz"));
        rest.is_some_and(|rest| !rest.trim_start_matches(['-', 'v']).starts_with(char::is_alphabetic))
    };
    let listing = boundary.check(&chart.join("charts")).ok().and_then(|_| fs::read_dir(chart.join("charts")).ok());
    listing.into_iter().flatten().flatten().map(|it| it.path()).filter(is_match).collect()
}

fn have_same_files(left: &Path, right: &Path, boundary: &Boundary) -> bool {
    matches!([left, right].map(|it| Contents::read(it, boundary)), [Ok(left), Ok(right)] if left.files == right.files)
}

fn link(subchart: &Path, chart: &Path, name: &str, tree: &OldTree) -> anyhow::Result<()> {
    ensure!(!name.contains('/'), "{name:?} is not the name of a chart");
    let directory = chart.join("charts");
    if tree.is_free_in_export(&directory.join(name)) {
        fs::create_dir_all(&directory)?;
        std::os::unix::fs::symlink(paths::absolute(subchart), directory.join(name))?;
    }
    Ok(())
}
