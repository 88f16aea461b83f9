//! Decides how the test covers each changed file: the file is read by a [target](crate::target), has no effect, or
//! stays untested.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};

use super::dependencies;
use super::rendering::Comparison;
use crate::boundary::{self, PROJECT_FILE};
use crate::files::{FileUse, FileUses};
use crate::sources::request::Request;
use crate::sources::{appearance, gitops, helm, kustomize, paths};
use crate::target::Skipped;

/// The changed files.
#[derive(Default)]
pub struct ChangedFiles {
    /// How the test covers each file.
    pub uses: FileUses,
    /// The changed files that should have been tested but were not. Files that are reported elsewhere are left out.
    pub untested: Vec<Skipped>,
}

impl Comparison {
    /// Returns how the test covers each changed file.
    pub fn changed_files(&self) -> ChangedFiles {
        let mut changed = ChangedFiles::default();
        let files = self.changed_paths();
        self.add_outdated_subcharts(&files, &mut changed);
        let skipped = self.new.files.iter().filter(|(_, usage)| matches!(usage, FileUse::Skipped(_)));
        let skipped_directories: HashSet<&Path> = skipped.filter_map(|(file, _)| file.parent()).collect();
        for file in files {
            let old = self.tree.to_old(&file);
            let known = self.new.files.of(&file).or_else(|| self.old.files.of(old.as_ref()?));
            let generators = || {
                self.new.records.iter().filter(|(_, it)| it.generator.as_ref().is_some_and(|it| file.starts_with(it)))
            };
            let usage = match known {
                Some(FileUse::Read(names)) if self.has_unused_values(&file, &names) => {
                    FileUse::LeftOut("no tested target uses these values; give them in squall.yaml or with --values")
                }
                Some(usage @ (FileUse::Read(_) | FileUse::Skipped(_) | FileUse::NoEffect(_))) => usage,
                Some(usage @ FileUse::LeftOut(_)) if self.requests.iter().any(|it| it.covers(&file)) => usage,
                _ if changed.uses.of(&file).is_some() => continue,
                _ if file.ends_with(PROJECT_FILE) => FileUse::NoEffect("it only configures the test"),
                None if generators().next().is_some() => {
                    FileUse::Read(generators().map(|(name, _)| name.clone()).collect())
                }
                _ if gitops::is_override_file(&file) => FileUse::LeftOut("no Application in the tested paths reads it"),
                _ if !self.may_be_input(&file) && !old.is_some_and(|old| self.may_be_input(&old)) => {
                    unknown_file(&file, &skipped_directories)
                }
                _ => self.unread(&file, &mut changed.untested),
            };
            changed.uses.insert(file, usage);
        }
        changed
    }

    /// Returns the absolute paths of the changed files in the new version.
    fn changed_paths(&self) -> Vec<PathBuf> {
        let candidates: HashSet<PathBuf> = self.tree.touched.clone().unwrap_or_else(|| {
            let old = self.old.files.iter().map(|(file, _)| paths::absolute(&self.tree.to_new(file)));
            self.new.files.iter().map(|(file, _)| file.clone()).chain(old).collect()
        });
        let mut changed: Vec<PathBuf> = candidates.into_iter().filter(|file| self.tree.has_changed(file)).collect();
        changed.sort();
        changed
    }

    /// Reports each chart whose `charts/` directory lacks the changes to a `file://` dependency.
    fn add_outdated_subcharts(&self, files: &[PathBuf], changed: &mut ChangedFiles) {
        for chart in &self.charts {
            for dependency in helm::dependencies::all(chart, &self.tree.boundary) {
                let Some(source) = &dependency.source else { continue };
                let touched: Vec<&PathBuf> = files.iter().filter(|file| file.starts_with(source)).collect();
                if touched.is_empty() || dependency.copies(&self.tree.boundary).is_empty() {
                    continue;
                }
                let name = paths::display(chart);
                let mut usage = FileUse::read_by(&name);
                if dependencies::is_outdated(&dependency, &self.tree.boundary) {
                    let reason = format!(
                        "its subcharts lack the changes to {}; run `helm dependency build {}`",
                        paths::shorten(source).display(),
                        paths::as_shell_argument(&paths::display(&dependency.user))
                    );
                    usage = FileUse::Skipped(reason.clone());
                    let location = paths::first_line(&chart.join(helm::CHART_FILE));
                    changed.untested.push(Skipped { what: format!("chart {name}"), location, reason });
                }
                touched.into_iter().for_each(|file| changed.uses.insert(file.clone(), usage.clone()));
            }
        }
    }

    /// Returns whether `file` is an extra values file of a chart, such as `values-prod.yaml`, and no target in
    /// `readers` passes it to Helm.
    fn has_unused_values(&self, file: &Path, readers: &BTreeSet<String>) -> bool {
        readers.iter().all(|name| {
            self.new.records.get(name).is_some_and(|record| {
                let inner =
                    record.found_at.as_ref().filter(|it| helm::is_chart(it)).and_then(|it| file.strip_prefix(it).ok());
                inner.is_some_and(helm::is_extra_values)
                    && !record
                        .request
                        .helm
                        .values
                        .iter()
                        .any(|values| boundary::resolve(values) == boundary::resolve(file))
            })
        })
    }

    /// Returns whether an unread file could belong to a target that the search for manifests missed.
    fn may_be_input(&self, file: &Path) -> bool {
        let is_values = |request: &Request| request.helm.values.iter().any(|it| paths::absolute(it) == file);
        let mut directories = file.ancestors().skip(1).take_while(|it| self.tree.boundary.permits(it));
        let is_unknown_definition = |directory: &Path| {
            let definition = kustomize::file_in(directory).unwrap_or_else(|| directory.join(helm::CHART_FILE));
            let original = paths::absolute(&self.tree.to_new(&definition));
            definition.is_file() && self.new.files.of(&original).or(self.old.files.of(&definition)).is_none()
        };
        // git reports a directory only for a submodule, which is empty unless it is checked out.
        let is_missing_submodule = || !file.is_symlink() && file.read_dir().is_ok_and(|mut it| it.next().is_none());
        self.earlier_requests.iter().any(is_values)
            || is_missing_submodule()
            || (appearance::may_be_manifest(file) && directories.any(is_unknown_definition))
            || (self.tree.boundary.permits(file) && appearance::describes_objects(file, &appearance::sample(file)))
    }

    /// Classifies a file that no target reads, although [`Self::may_be_input`] is true for it.
    fn unread(&self, file: &Path, untested: &mut Vec<Skipped>) -> FileUse {
        let is_covered = |requests: &[Request]| requests.iter().any(|request| request.covers(file));
        let reason = match (is_covered(&self.requests), is_covered(&self.earlier_requests)) {
            (false, false) => return FileUse::LeftOut("it is excluded, or outside the tested paths"),
            (false, true) => format!("it changes, and the same change to {PROJECT_FILE} takes it out of the test"),
            (true, _) if file.symlink_metadata().is_err() => {
                return FileUse::LeftOut("it is deleted, and its old version was not read");
            }
            (true, _) if file.is_dir() => {
                "it is a submodule that is not checked out; check it out, or exclude it".to_owned()
            }
            (true, _) => {
                "it changes, but the search for manifests does not reach it; name it, or exclude it".to_owned()
            }
        };
        untested.push(paths::skipped("file", &paths::shorten(&boundary::clean(file)), reason.clone()));
        FileUse::Skipped(reason)
    }
}

/// Classifies an unread file that is not a manifest. A pipeline may still pass the file to a tool. It could hold the
/// values of an external chart, an encrypted manifest, or the settings of a nearby template.
fn unknown_file(file: &Path, skipped_directories: &HashSet<&Path>) -> FileUse {
    let is_yaml = file.extension().is_some_and(|extension| extension == "yaml" || extension == "yml");
    // Hidden files and directories configure the repository's own tools.
    let is_hidden = paths::shorten(file).iter().any(|name| name != ".." && name.as_encoded_bytes().starts_with(b"."));
    let is_near_template = file.ancestors().skip(1).any(|directory| skipped_directories.contains(directory));
    match (is_yaml && !is_hidden) || (is_near_template && appearance::may_be_manifest(file)) {
        true => FileUse::LeftOut("no tested target reads it, but a pipeline may"),
        false => FileUse::NoEffect("no manifest, chart or kustomization reads it"),
    }
}
