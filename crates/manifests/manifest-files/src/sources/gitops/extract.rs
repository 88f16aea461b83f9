//! Finds the *releases*: the Flux and Argo CD objects that install a chart. Removes each release from its
//! [target](crate::target), the set of objects in which it was found.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::release::Release;
use super::scope::{Catalog, Roots, Scope};
use super::synced::is_sync;
use super::{argo, flux};
use crate::sources::request::Request;
use crate::sources::workload::items;
use crate::target::{Document, Target};

/// A file with one of these strings may define a Flux or Argo CD object. Such an object can affect how the manifests of
/// other targets are deployed.
pub const MARKERS: [&str; 2] = ["toolkit.fluxcd.io/v", "repoURL"];
/// Charts often have no template for these kinds, so users define such objects next to the release.
const NEIGHBOR_KINDS: [&str; 3] = ["PodDisruptionBudget", "HorizontalPodAutoscaler", "ScaledObject"];

/// Removes the releases from `targets`, and returns the releases. `requests` holds the [`Request`] of each target, by
/// target name.
pub fn take_releases(targets: &mut [Target], requests: &HashMap<String, Arc<Request>>) -> Vec<Release> {
    let releases = read_releases(targets, requests);
    for target in targets {
        let own: HashSet<_> = releases.iter().filter(|it| it.parent == target.name).map(|it| &it.object.json).collect();
        target.delegate(|document| own.contains(&document.json));
    }
    releases
}

/// Like [`take_releases`], but leaves the objects where they are.
pub fn read_releases(targets: &[Target], requests: &HashMap<String, Arc<Request>>) -> Vec<Release> {
    let is_candidate = |document: &Document| flux::is_release(document) || argo::is_application(document);
    if !targets.iter().flat_map(|target| &target.documents).any(is_candidate) {
        return Vec::new();
    }
    let catalog = Catalog::new(targets);
    let mut releases = Vec::new();
    for target in targets {
        let Some(request) = requests.get(&target.name) else { continue };
        let scope = Scope { catalog: &catalog, target, roots: Roots::of(request) };
        let neighbors = target.documents.iter().filter(|document| NEIGHBOR_KINDS.contains(&document.kind()));
        let neighbors = Arc::new(neighbors.cloned().collect());
        for object in target.documents.iter().filter(|object| is_candidate(object)) {
            let installations =
                if flux::is_release(object) { vec![flux::read(object, &scope)] } else { argo::read(object, &scope) };
            for installation in installations {
                releases.push(Release {
                    object: object.clone(),
                    parent: target.name.clone(),
                    installation,
                    neighbors: Arc::clone(&neighbors),
                });
            }
        }
    }
    releases
}

/// Returns whether a Flux object takes values from an object outside `targets`. This covers the `valuesFrom` of a
/// `HelmRelease`, and the `substituteFrom` ConfigMaps of a `Kustomization`.
pub fn lacks_values(targets: &[Target]) -> bool {
    let catalog = Catalog::new(targets);
    targets.iter().any(|target| {
        target.documents.iter().filter(|document| flux::is_release(document) || is_sync(document)).any(|release| {
            let variables = items(&release.json, "/spec/postBuild/substituteFrom").iter();
            let variables = variables.filter(|it| it["kind"] == "ConfigMap");
            let mut references = items(&release.json, "/spec/valuesFrom").iter().chain(variables);
            references.any(|it| catalog.find(target, &flux::title(it), release.namespace_or("")).is_none())
        })
    })
}
