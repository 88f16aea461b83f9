//! Turns plain manifest files into targets: sets of objects that are deployed together.

use std::path::{Path, PathBuf};

use anyhow::ensure;

use super::file::{self, Content};
use super::group::{self, Group};
use super::unit::{self, Unit};
use crate::files::{FileUse, FileUses};
use crate::sources::entry::Entry;
use crate::sources::kustomize;
use crate::sources::paths;
use crate::sources::placeholders::Assumed;
use crate::sources::request::Request;
use crate::sources::walk::Found;
use crate::target::{Skipped, Target};

/// The maximum size of all plain manifests together.
const MAX_TOTAL_BYTES: usize = 256 << 20;

/// The plain manifests that a [`Request`] finds.
#[derive(Debug, Default)]
pub struct Manifests {
    /// The target that consists only of the files named by the user. `None` if those files were grouped with other
    /// files.
    pub named: Option<Target>,
    /// The other targets.
    pub targets: Vec<Target>,
    /// The files that may contain workloads and cannot be tested.
    pub skipped: Vec<Skipped>,
    /// The files that look like manifests but have no effect.
    pub files: FileUses,
}

/// Reads and groups the files that the search for manifests found.
pub fn read(found: &Found, request: &Request) -> anyhow::Result<Manifests> {
    let mut manifests = Manifests::default();
    let mut named = Vec::new();
    let mut unnamed = Vec::new();
    let mut total_bytes = 0;
    for entry in &found.files {
        match file::read(entry, request) {
            Content::Manifests(file) if !entry.is_named && is_sample(&file) => {
                let reason =
                    "its kustomization does not list it, and it has only Secrets in clear text; name it to test it";
                manifests.files.record(&entry.path, FileUse::LeftOut(reason));
            }
            Content::Manifests(file) => {
                total_bytes += file.bytes;
                if entry.is_named { &mut named } else { &mut unnamed }.push(file);
            }
            Content::Skipped(skipped) => manifests.skipped.push(skipped),
            Content::Inert(reason) => manifests.files.record(&entry.path, FileUse::NoEffect(reason)),
            Content::Other => {}
        }
        ensure!(
            total_bytes <= MAX_TOTAL_BYTES,
            "found more than {} MiB of manifests: name a subdirectory, or exclude some",
            MAX_TOTAL_BYTES >> 20
        );
    }
    let units = unit::divide(named, unnamed);
    for group in group::group(&units, &found.plain_directories, request.default_namespace()) {
        let target = target(&group, &units, request);
        if group.members.iter().all(|member| units[*member].is_named) {
            manifests.named = Some(target);
        } else {
            manifests.targets.push(target);
        }
    }
    Ok(manifests)
}

/// Whether a file only shows how to create Secrets by hand. Its keys then say nothing about the real ones.
fn is_sample(file: &file::ManifestFile) -> bool {
    file.errors.is_empty()
        && !file.documents.is_empty()
        && file.documents.iter().all(|it| it.kind() == "Secret" && it.written().get("sops").is_none())
        && kustomize::file_in(&file.path.with_file_name(".")).is_some()
}

/// Reads files that a deploy tool applies together. The search for manifests has reported those that cannot be tested.
pub fn read_together(files: Vec<PathBuf>, request: &Request) -> Target {
    let mut target = Target { namespace: request.default_namespace().to_owned(), ..Target::default() };
    let mut assumed = Assumed::default();
    for path in files {
        if let Content::Manifests(file) = file::read(&Entry { real: path.clone(), path, is_named: false }, request) {
            target.documents.extend(file.documents);
            target.errors.extend(file.errors);
            assumed.extend(&file.assumed);
        }
    }
    Target { assumptions: assumed.describe(), ..target }
}

fn target(group: &Group, units: &[Unit], request: &Request) -> Target {
    let namespace = request.default_namespace().to_owned();
    let mut target = Target { name: name(group, units), namespace, ..Target::default() };
    let mut assumed = Assumed::default();
    for index in group.borrowed.iter().chain(&group.members) {
        let unit = &units[*index];
        for file in &unit.files {
            target.documents.extend(file.documents.iter().cloned());
            assumed.extend(&file.assumed);
            if group.members.contains(index) {
                target.errors.extend(file.errors.iter().cloned());
            }
        }
        if unit.is_alternative {
            target.assumptions.push(format!(
                "{} defines the same objects as another file in its directory, so the two are not applied together",
                unit.path.display()
            ));
        }
    }
    target.assumptions.extend(assumed.describe());
    target
}

/// Returns the name of a group's target.
///
/// The name is usually the common parent of the group's directories. If that parent also contains another group, the
/// name is this group's first directory with workloads.
fn name(group: &Group, units: &[Unit]) -> String {
    let members: Vec<&Unit> = group.members.iter().map(|member| &units[*member]).collect();
    if let [only] = members[..]
        && let [file] = &only.files[..]
        && only.is_named
    {
        return file.path.display().to_string();
    }
    let found = || members.iter().filter(|unit| !unit.is_named).map(|unit| unit.path.as_path());
    if found().next().is_none() {
        let files = members.iter().flat_map(|unit| &unit.files);
        return paths::display(&common_parent(files.map(|file| file.path.as_path())));
    }
    let parent = common_parent(found());
    let start = units.partition_point(|unit| unit.path < parent);
    let mut below = (start..units.len()).take_while(|index| units[*index].path.starts_with(&parent));
    if below.all(|index| group.members.contains(&index) || group.borrowed.contains(&index)) {
        return paths::display(&parent);
    }
    let main = members.iter().find(|unit| unit.has_workloads && !unit.is_named).map(|unit| unit.path.as_path());
    paths::display(main.or(found().next()).unwrap_or(&parent))
}

fn common_parent<'a>(mut paths: impl Iterator<Item = &'a Path>) -> PathBuf {
    let first = paths.next().map(Path::to_owned).unwrap_or_default();
    paths.fold(first, |parent, path| parent.iter().zip(path).take_while(|(a, b)| a == b).map(|(a, _)| a).collect())
}
