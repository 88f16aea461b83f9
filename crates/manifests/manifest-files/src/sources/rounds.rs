//! Finds the Flux and Argo CD objects in the rendered [`Target`]s, and queues the manifests that they deploy. Those
//! manifests may contain further Flux and Argo CD objects, so this repeats in rounds.
//!
//! A Flux or Argo CD object may have *settings*, such as patches, for the kustomize build of the directory that it
//! deploys. Directories with settings are built first, because the settings may change the Flux and Argo CD objects
//! inside. `ApplicationSet` objects are expanded next, and charts come last. The old and the new version of the
//! manifests go through the rounds together, so that both are divided into targets in the same way.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::ensure;

use super::gitops::{self, Build, Synced};
use super::inventory::MAX_RENDERED;
use super::job::{Job, Source};
use super::paths;
use super::request::Request;
use super::version::{Origin, Version, input_of};
use super::workspace::Workspace;
use crate::files::FileUse;
use crate::target::{Document, Input, Target};

/// The maximum number of rounds. Objects that are nested more deeply are reported as not tested.
pub const MAX_ROUNDS: usize = 12;

/// Maps the path of a file in either version to that file's canonical path in the new version.
pub type Canonical<'a> = &'a (dyn Fn(&Path) -> PathBuf + Sync);

/// Prepares the next round for all versions; the new version is first. Returns whether another round is needed.
pub async fn advance(
    round: usize,
    versions: &mut [&mut Version],
    canonical: Canonical<'_>,
    workspace: &Workspace,
) -> anyhow::Result<bool> {
    let count = |versions: &[&mut Version]| versions.iter().map(|version| version.origins.len()).sum::<usize>();
    let before = count(versions);
    versions.iter_mut().for_each(|version| version.drop_installed_charts());
    queue_builds(versions, canonical);
    drop_built_inputs(versions, canonical);
    let has_postponed = versions.iter().any(|version| !version.postponed.is_empty());
    if count(versions) == before || round + 1 == MAX_ROUNDS {
        versions.iter_mut().for_each(|version| version.jobs.append(&mut version.postponed));
    }
    let is_idle = |versions: &[&mut Version]| count(versions) == before && !has_postponed;
    if is_idle(versions) {
        for version in versions.iter_mut() {
            expand_sets(version, workspace).await;
        }
    }
    if is_idle(versions) {
        versions.iter_mut().for_each(|version| version.queue_releases());
    }
    let jobs = versions.iter().map(|version| version.jobs.len()).max().unwrap_or(0);
    ensure!(
        jobs <= MAX_RENDERED,
        "found {jobs} releases, and the limit is {MAX_RENDERED}: name a subdirectory, or exclude some"
    );
    Ok(!is_idle(versions))
}

/// A kustomize build that may be queued.
struct Candidate {
    build: Build,
    request: Arc<Request>,
    /// The directories and files that the build reads.
    inputs: HashSet<PathBuf>,
    /// The overlay or the file that defines the build's Flux or Argo CD object; `None` if that object is itself
    /// deployed by Flux or Argo CD.
    holder: Option<PathBuf>,
}

/// Queues a kustomize build for the directory that a Flux or Argo CD object deploys, in any of these cases:
///
/// - The object has settings.
/// - The directory has no target of its own, because an overlay includes it.
/// - The object had another path or namespace in the old version.
///
/// The build replaces the directory's own target. Every other object that deploys the directory therefore needs a build
/// too.
fn queue_builds(versions: &mut [&mut Version], canonical: Canonical<'_>) {
    let mut waiting: Vec<Vec<Synced>> = versions.iter_mut().map(|version| waiting_directories(version)).collect();
    let key = |synced: &Synced| (synced.parent.clone(), synced.object.id(""));
    let mut destinations: HashMap<_, Vec<Vec<_>>> = HashMap::new();
    for (index, all) in waiting.iter().enumerate() {
        for synced in all.iter().filter(|synced| synced.is_overlay) {
            let by_version = destinations.entry(key(synced)).or_insert_with(|| vec![Vec::new(); versions.len()]);
            by_version[index].push((canonical(&synced.path), synced.namespace.clone()));
        }
    }
    destinations.retain(|_, all| matches!(&all[..], [new, old] if new != old && !new.is_empty() && !old.is_empty()));
    let mut wanted: HashSet<PathBuf> = versions.iter().flat_map(|it| &it.built_inputs).cloned().collect();
    let mut candidates: Vec<Vec<Candidate>> = versions.iter().map(|_| Vec::new()).collect();
    // Make two passes. The first pass chooses directories to build. The second finds the other Flux and Argo CD objects
    // that deploy those directories.
    for index in (0..versions.len()).chain(0..versions.len()) {
        let tested: HashSet<&Path> = versions[index].plain_overlays().collect();
        let is_wanted = |it: &mut Synced| {
            let is_base = it.is_overlay && !tested.contains(paths::absolute(&it.path).as_path());
            is_base
                || !it.customization.is_empty()
                || destinations.contains_key(&key(it))
                || wanted.contains(&canonical(&it.path))
        };
        let chosen = waiting[index].extract_if(.., is_wanted);
        let chosen: Vec<Candidate> = chosen.filter_map(|it| Candidate::new(it, versions[index], canonical)).collect();
        wanted.extend(chosen.iter().flat_map(|candidate| &candidate.inputs).cloned());
        candidates[index].extend(chosen);
    }
    for (version, candidates) in versions.iter_mut().zip(candidates) {
        // Skip a Flux or Argo CD object if another build may change it. The object is read again from the result of
        // that build.
        let is_final = |own: &Candidate| {
            !own.holder.as_ref().is_some_and(|holder| version.built_inputs.contains(holder))
                && !candidates.iter().any(|other| other.contains(own) && !own.contains(other))
        };
        let finals: Vec<bool> = candidates.iter().map(is_final).collect();
        let found = version.found_inputs().filter(|_| !candidates.is_empty());
        let found = Vec::from_iter(found.map(|(name, path)| (name.clone(), canonical(path))));
        for (Candidate { build, request, inputs, .. }, _) in candidates.into_iter().zip(finals).filter(|it| it.1) {
            let Synced { parent, object, path, .. } = &build.synced;
            let name = version.adopt(parent, object, Some(path), &request);
            let replaced = found.iter().filter(|(_, path)| inputs.contains(path));
            version.former_names.insert(name.clone(), replaced.map(|(name, _)| name.clone()).collect());
            version.built_inputs.extend(inputs);
            version.jobs.push(Job::new(name, Source::Build(Box::new(build)), &request));
        }
    }
}

/// Returns the directories for which kustomize has not run yet.
fn waiting_directories(version: &mut Version) -> Vec<Synced> {
    let mut all = gitops::synced_directories(&version.targets, &version.requests);
    all.retain(|synced| synced.is_built() && !version.has_built(synced));
    all.retain(|Synced { parent, object, path, .. }| {
        let directory = Some(path.clone());
        let is_own = |it: &Origin| it.target == *parent && it.directory == directory && it.owner.name == object.name();
        let applies_itself = version.origins.iter().any(is_own);
        let origin = Origin { target: parent.clone(), parent: parent.clone(), owner: object.id(""), directory };
        version.origins.extend(applies_itself.then_some(origin));
        !applies_itself
    });
    all
}

impl Candidate {
    /// Returns `None` for a directory outside the tested paths.
    fn new(synced: Synced, version: &Version, canonical: Canonical<'_>) -> Option<Self> {
        let request = version.request_for(&synced.path)?;
        let parent = version.targets.iter().find(|target| target.name == synced.parent)?;
        let holder = input_of(parent, &synced.object).map(canonical);
        let build = Build::new(synced, &request);
        let inputs = build.overlay.iter().flat_map(|it| it.listed_files().chain(it.directories()));
        let inputs = inputs.map(|path| canonical(path)).collect();
        Some(Self { build, request, inputs, holder })
    }

    fn contains(&self, other: &Self) -> bool {
        other.holder.as_ref().is_some_and(|holder| self.inputs.contains(holder))
    }
}

/// Drops the overlays and plain files that are tested only with Flux or Argo CD settings.
///
/// The old version keeps an overlay or a file if the new version still tests it without settings. Otherwise the new
/// version would seem to add it.
fn drop_built_inputs(versions: &mut [&mut Version], canonical: Canonical<'_>) {
    let [new, older @ ..] = versions else { return };
    let built = new.built_inputs.clone();
    if !built.is_empty() {
        new.drop_inputs(|path| built.contains(&canonical(path)));
    }
    for old in older.iter_mut().filter(|old| !built.is_empty() || !old.built_inputs.is_empty()) {
        let inputs = new.targets.iter().flat_map(|target| target.all_documents().filter_map(|it| input_of(target, it)));
        let kept: HashSet<PathBuf> = inputs.chain(new.plain_overlays()).map(canonical).collect();
        let dropped = &(&old.built_inputs - &kept) | &built;
        old.drop_inputs(|path| dropped.contains(&canonical(path)));
    }
}

/// Replaces each `ApplicationSet` with a target that holds the generated `Application` objects.
async fn expand_sets(version: &mut Version, workspace: &Workspace) {
    let mut sets: Vec<(String, String, Document)> = Vec::new();
    for target in &mut version.targets {
        let own = target.documents.iter().filter(|it| gitops::is_application_set(it));
        sets.extend(own.map(|set| (target.name.clone(), target.namespace.clone(), set.clone())));
        target.delegate(gitops::is_application_set);
    }
    // Skip a set that was already expanded. A set may deploy itself through a generated Application, and would then be
    // expanded in every round.
    sets.retain(|(.., set)| !version.sets.values().any(|earlier| *earlier == set.json));
    for (parent, namespace, set) in sets {
        let Some(request) = version.requests.get(&parent).cloned() else { continue };
        let name = version.adopt(&parent, &set, None, &request);
        let mut files = Vec::new();
        match gitops::expand(&set, &request, workspace, &mut files).await {
            Ok(it) => version.targets.push(Target { name: name.clone(), namespace, input: Input::Generated, ..it }),
            Err(error) => {
                version.unrendered.insert(name.clone(), gitops::skipped(&set, &parent, format!("{error:#}")));
            }
        }
        files.iter().for_each(|file| version.files.record(file, FileUse::read_by(&name)));
        version.sets.insert(name, set.json);
    }
}
