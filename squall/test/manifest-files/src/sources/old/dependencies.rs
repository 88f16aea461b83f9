//! Compares the built subcharts of the work tree with their sources, and lends them to an old revision.
//!
//! git usually ignores those subcharts. Lending them spares a download, and lets an unchanged chart be recognized.

use std::fs;
use std::path::{Path, PathBuf};

use super::tree::OldTree;
use crate::boundary::Boundary;
use crate::sources::contents::Contents;
use crate::sources::helm::dependencies::{self, Dependency};
use crate::sources::paths;

/// Returns whether `charts/` has a copy of a `file://` dependency, and that copy differs from its source.
pub fn is_outdated(dependency: &Dependency, boundary: &Boundary) -> bool {
    let copies = dependency.copies(boundary);
    dependency
        .source
        .as_ref()
        .is_some_and(|source| !copies.is_empty() && copies.iter().all(|copy| is_stale(copy, source, boundary)))
}

/// Links the work tree's subcharts into a chart of the old revision, wherever the old chart needs the same ones.
pub fn restore(chart: &Path, tree: &OldTree) -> std::io::Result<()> {
    let boundary = &tree.boundary;
    // Inner dependencies come first, because they are among the files of the outer ones.
    for dependency in dependencies::all(chart, boundary).iter().rev().filter(|it| it.copies(boundary).is_empty()) {
        let current = tree.to_new(&dependency.user);
        let archive = format!("{}-{}.tgz", dependency.chart.name, dependency.chart.version);
        for copy in dependencies::subcharts(&current, &dependency.chart.name, boundary) {
            let is_same = match &dependency.source {
                Some(source) => have_same_files(source, &tree.to_new(source), boundary),
                None => {
                    copy.ends_with(&archive) || dependencies::declared(&current, boundary).contains(&dependency.chart)
                }
            };
            let link = dependency.user.join("charts").join(copy.file_name().unwrap_or_default());
            if is_same && tree.is_free_in_export(&link) {
                fs::create_dir_all(link.with_file_name(""))?;
                std::os::unix::fs::symlink(paths::absolute(&copy), link)?;
            }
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

fn have_same_files(left: &Path, right: &Path, boundary: &Boundary) -> bool {
    matches!([left, right].map(|it| Contents::read(it, boundary)), [Ok(left), Ok(right)] if left.files == right.files)
}
