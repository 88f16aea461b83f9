//! Takes the releases out of the targets that contain them.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use super::release::Release;
use super::scope::{Catalog, Roots, Scope};
use super::{argo, flux};
use crate::sources::request::Request;
use crate::sources::workload::items;
use crate::target::{Document, Target};

/// A file with one of these words may define an object that affects other targets.
pub const MARKERS: [&str; 2] = ["toolkit.fluxcd.io/v", "repoURL"];
/// The kinds that users add next to a release if the chart lacks them.
const NEIGHBOR_KINDS: [&str; 3] = ["PodDisruptionBudget", "HorizontalPodAutoscaler", "ScaledObject"];

/// Removes the objects that install a chart from the targets, and returns them. `requests` has the request of each
/// target by name.
pub fn take_releases(targets: &mut [Target], requests: &HashMap<String, Arc<Request>>) -> Vec<Release> {
    let is_candidate = |document: &Document| flux::is_release(document) || argo::is_application(document);
    if !targets.iter().flat_map(|target| &target.documents).any(is_candidate) {
        return Vec::new();
    }
    let catalog = Catalog::new(targets);
    let mut releases = Vec::new();
    let mut taken = vec![HashSet::new(); targets.len()];
    for (target, taken) in targets.iter().zip(&mut taken) {
        let Some(request) = requests.get(&target.name) else { continue };
        let scope = Scope { catalog: &catalog, target, roots: Roots::of(request) };
        let neighbors = target.documents.iter().filter(|document| NEIGHBOR_KINDS.contains(&document.kind()));
        let neighbors = Arc::new(neighbors.cloned().collect());
        for (index, object) in target.documents.iter().enumerate().filter(|(_, object)| is_candidate(object)) {
            let installations =
                if flux::is_release(object) { vec![flux::read(object, &scope)] } else { argo::read(object, &scope) };
            for installation in installations {
                taken.insert(index);
                releases.push(Release {
                    object: object.clone(),
                    parent: target.name.clone(),
                    installation,
                    neighbors: Arc::clone(&neighbors),
                });
            }
        }
    }
    for (target, taken) in targets.iter_mut().zip(taken) {
        target.delegate(&taken);
    }
    releases
}

/// Returns whether a `HelmRelease` takes values from an object that none of the targets has.
pub fn lacks_values(targets: &[Target]) -> bool {
    let catalog = Catalog::new(targets);
    targets.iter().any(|target| {
        target.documents.iter().filter(|document| flux::is_release(document)).any(|release| {
            let mut references = items(&release.json, "/spec/valuesFrom").iter();
            references.any(|it| catalog.find(target, &flux::title(it), release.namespace_or("")).is_none())
        })
    })
}
