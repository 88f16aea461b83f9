//! Reads the *releases*: the Flux and Argo CD objects that install a chart.

use std::sync::Arc;

use super::release::Release;
use super::scope::Scope;
use super::{argo, flux};
use crate::target::Document;

/// Charts often have no template for these kinds, so users define such objects next to the release.
const NEIGHBOR_KINDS: [&str; 3] = ["PodDisruptionBudget", "HorizontalPodAutoscaler", "ScaledObject"];

/// Returns a release for each chart that `object` installs.
pub fn releases(object: &Document, scope: &Scope<'_>) -> Vec<Release> {
    let installations = match object {
        _ if flux::is_release(object) => vec![flux::read(object, scope)],
        _ if argo::is_application(object) => argo::read(object, scope),
        _ => Vec::new(),
    };
    let release = |installation| {
        let neighbors = scope.target.documents.iter().filter(|document| NEIGHBOR_KINDS.contains(&document.kind()));
        Release {
            object: object.clone(),
            parent: scope.target.name.clone(),
            installation,
            neighbors: Arc::new(neighbors.cloned().collect()),
        }
    };
    installations.into_iter().map(release).collect()
}
