//! Where an owner takes its files from, and where it deploys them.

use std::path::PathBuf;

use serde_json::Value;

use super::owner::OwnerKind;
use super::release::scalar;
use super::scope::Scope;
use super::{argo, flux, synced};
use crate::sources::paths;
use crate::sources::workload::items;
use crate::target::Document;

/// The names of the cluster in which Argo CD itself runs.
const OWN_CLUSTER: [&str; 3] =
    ["in-cluster", "https://kubernetes.default.svc", "https://kubernetes.default.svc.cluster.local"];

/// A directory in a branch of a git repository.
pub struct GitPath {
    /// The repository and the branch.
    pub source: String,
    pub path: String,
}

/// Returns the directories that an `Application` or a `Kustomization` takes from git branches.
pub fn git_paths(owner: &Document, scope: &Scope<'_>) -> Vec<GitPath> {
    if argo::is_application(owner) {
        let path = |it: &Value| Some(GitPath { source: argo::branch(it)?, path: scalar(&it["path"])? });
        return argo::sources(owner).iter().filter_map(path).collect();
    }
    if !synced::is_sync(owner) || !synced::reads_work_tree(owner, scope) {
        return Vec::new();
    }
    let reference = &owner.json["spec"]["sourceRef"];
    let source = match flux::find(reference, owner, scope) {
        Ok(source) if source.has("/spec/include") => return Vec::new(),
        Ok(source) => format!("{} {}", source.text("/spec/url"), source.json["spec"]["ref"]),
        Err(_) => flux::title(reference),
    };
    vec![GitPath { source, path: owner.text("/spec/path").to_owned() }]
}

/// Returns the sources of an owner that are this repository. The evidence is that their paths exist here.
pub fn own_sources(owner: &Document, scope: &Scope<'_>) -> Vec<String> {
    let is_news = |it: &GitPath| {
        !scope.own_sources.contains(&it.source)
            && !paths::is_root(&it.path)
            && scope.roots.directory(&it.path).is_some()
    };
    git_paths(owner, scope).into_iter().filter(is_news).map(|it| it.source).collect()
}

/// Returns the cluster that an owner deploys to, unless that is the cluster of the owner itself.
pub fn destination(owner: &Document) -> Option<&str> {
    let fields = [
        "/spec/destination/name",
        "/spec/destination/server",
        "/spec/kubeConfig/secretRef/name",
        "/spec/kubeConfig/configMapRef/name",
    ];
    let named = fields.iter().map(|field| owner.text(field)).find(|name| !name.is_empty());
    named.filter(|name| !OWN_CLUSTER.contains(&name.trim_end_matches('/').trim_end_matches(":443")))
}

/// Returns the references of a Flux object whose best match may be in a target that is not rendered yet.
pub fn open_references<'a>(owner: &'a Document, scope: &Scope<'_>) -> Vec<&'a Value> {
    let lists = ["/spec/valuesFrom", "/spec/postBuild/substituteFrom"].map(|list| items(&owner.json, list));
    let sources = ["/spec/chartRef", "/spec/chart/spec/sourceRef"].into_iter().filter_map(|it| owner.json.pointer(it));
    let is_open = |reference: &&Value| {
        let namespace = reference["namespace"].as_str().unwrap_or(owner.namespace_or(""));
        !scope.catalog.is_settled(scope.target, &flux::title(reference), namespace)
    };
    lists.into_iter().flatten().chain(sources).filter(is_open).collect()
}

/// Returns the directories that an owner may deploy, for an owner whose objects Squall cannot compute.
pub fn possible_directories(owner: &Document, scope: &Scope<'_>) -> Vec<PathBuf> {
    let template = Document { json: owner.json["spec"]["template"].clone(), ..Document::default() };
    let of_sources = |it| Vec::from_iter(argo::sources(it).iter().filter_map(|source| source["path"].as_str()));
    let paths = match OwnerKind::of(owner) {
        Some(OwnerKind::Application) => of_sources(owner),
        Some(OwnerKind::ApplicationSet) => of_sources(&template),
        // An artifact can be made from any directory.
        Some(OwnerKind::Kustomization) if owner.text("/spec/sourceRef/kind") != "GitRepository" => {
            return scope.roots.directories.clone();
        }
        Some(OwnerKind::Kustomization) => vec![owner.text("/spec/path")],
        Some(OwnerKind::HelmRelease) | None => vec![owner.text("/spec/chart/spec/chart")],
    };
    let fixed_part = |path: &str| match path.split_once(['{', '$']) {
        Some((start, _)) => scope.roots.directory(start.rsplit_once('/').map_or("", |(directory, _)| directory)),
        None => scope.roots.directory(path).filter(|_| !paths::is_root(path)),
    };
    paths.into_iter().filter_map(fixed_part).collect()
}
