//! Infers the tool that deploys plain manifests and overlays.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::Value;

use super::argo;
use super::scope::Roots;
use super::synced::is_sync;
use crate::deploy_order::{ARGO_HOOK, ARGO_OPTIONS, ARGO_WAVE};
use crate::deploy_tool::DeployTool;
use crate::sources::request::Request;
use crate::sources::{paths, workload};
use crate::target::{Document, Input, Skipped, Target, TargetKind};

/// The annotations that only Argo CD reads.
const ARGO_ANNOTATIONS: [&str; 3] = [ARGO_OPTIONS, ARGO_WAVE, ARGO_HOOK];
/// The fields of a Flux `Kustomization` that modify the applied manifests.
const FLUX_MODIFIERS: [&str; 8] =
    ["patches", "images", "components", "postBuild", "namePrefix", "nameSuffix", "commonMetadata", "targetNamespace"];

/// A directory that Flux or Argo CD applies.
struct SyncedDirectory {
    /// The absolute path. For an artifact, such as an `OCIRepository`, the path is instead relative to the artifact's
    /// root.
    path: PathBuf,
    tool: DeployTool,
    /// Whether the files are applied as they are in the work tree.
    is_verbatim: bool,
}

/// An `Application` or a Flux `Kustomization` whose manifests are not tested in their deployed form.
pub struct UntestedSync {
    /// The object.
    pub object: Value,
    /// How it is reported.
    pub skipped: Skipped,
}

/// Sets the deploy tool of each [target](crate::target), except for charts. `others` has the absolute paths of the
/// targets that were found but not rendered.
///
/// Also removes each remaining `Application` and Flux `Kustomization` from its target, and returns those whose manifests
/// are not tested as deployed.
pub fn infer_tools(
    targets: &mut [Target],
    requests: &HashMap<String, Arc<Request>>,
    others: &[PathBuf],
) -> Vec<UntestedSync> {
    let mut untested = Vec::new();
    let has_syncs = targets.iter().flat_map(|target| &target.documents).any(is_sync);
    let directories =
        Vec::from_iter(targets.iter().map(|it| if has_syncs { directory_of(it) } else { PathBuf::new() }));
    let covered: HashSet<&Path> = directories.iter().chain(others).flat_map(|path| spellings(path)).collect();
    let mut tools = HashMap::new();
    for target in targets.iter_mut() {
        let Some(request) = requests.get(&target.name) else { continue };
        for document in target.documents.iter().filter(|document| is_sync(document)) {
            let synced = synced_directories(document, request);
            if let Some(reason) = reason_to_skip(&synced, &covered) {
                let skipped =
                    Skipped { what: document.title(), location: document.location(""), reason: reason.to_owned() };
                untested.push(UntestedSync { object: document.json.clone(), skipped });
            }
            tools.extend(synced.into_iter().map(|directory| (directory.path, directory.tool)));
        }
        target.delegate(is_sync);
    }
    for (target, directory) in targets.iter_mut().zip(&directories) {
        if !matches!(target.kind, TargetKind::Chart { .. }) && target.owners.is_empty() && !target.tool.is_helm() {
            let synced_by = spellings(directory).find_map(|path| tools.get(path).copied());
            let annotated = || target.documents.iter().any(has_argo_annotation).then_some(DeployTool::ARGOCD);
            target.tool = synced_by.or_else(annotated).unwrap_or_default();
        }
    }
    untested
}

fn reason_to_skip(synced: &[SyncedDirectory], covered: &HashSet<&Path>) -> Option<&'static str> {
    if synced.is_empty() {
        Some("its source is not in this repository")
    } else if synced.iter().any(|directory| !covered.contains(directory.path.as_path())) {
        Some("no target was found at its path; name that path, or pass its manifests to `squall test -`")
    } else if synced.iter().any(|directory| !directory.is_verbatim) {
        Some("its manifests are tested as they are in the work tree, without its own patches and settings")
    } else {
        None
    }
}

/// Generates the paths by which a [`SyncedDirectory`] could refer to `directory` or to one of its ancestors. For
/// `/a/b`, these are first the ancestors (`/a/b`, `/a`, `/`), and then the suffixes (`b`, `a/b`).
fn spellings(directory: &Path) -> impl Iterator<Item = &Path> {
    let suffixes = directory.ancestors().skip(1).filter_map(|ancestor| directory.strip_prefix(ancestor).ok());
    directory.ancestors().chain(suffixes)
}

fn directory_of(target: &Target) -> PathBuf {
    let main = workload::main_document(target);
    let directory = match &target.input {
        Input::Overlay(directory) => Some(directory.as_path()),
        Input::Chart(chart) => Some(chart.path.as_path()),
        Input::Generated => None,
        Input::Files => main.and_then(|document| Path::new(&document.file).parent()),
    };
    paths::absolute(directory.unwrap_or(Path::new(&target.name)))
}

fn has_argo_annotation(document: &Document) -> bool {
    ARGO_ANNOTATIONS.iter().any(|key| document.json["metadata"]["annotations"].get(key).is_some())
}

fn synced_directories(document: &Document, request: &Request) -> Vec<SyncedDirectory> {
    let resolve = |path: &str| Roots::of(request).directory(path).map(|path| paths::absolute(&path));
    if argo::is_application(document) {
        let tool = DeployTool::of_application(document);
        let directories = argo::sources(document).iter().filter_map(|source| {
            let is_pinned = source["targetRevision"].as_str().is_some_and(argo::is_pinned);
            let is_verbatim = !is_pinned && source.get("kustomize").is_none();
            Some(SyncedDirectory { path: resolve(source["path"].as_str()?)?, tool, is_verbatim })
        });
        return directories.collect();
    }
    let spec = &document.json["spec"];
    let written = document.text("/spec/path");
    let path = match document.text("/spec/sourceRef/kind") {
        "GitRepository" => resolve(written),
        _ => Some(paths::normalize(Path::new(written.trim_start_matches('/')))),
    };
    let tool = DeployTool::of_kustomization(document);
    let is_verbatim = FLUX_MODIFIERS.iter().all(|field| spec.get(field).is_none());
    Vec::from_iter(path.map(|path| SyncedDirectory { path, tool, is_verbatim }))
}
