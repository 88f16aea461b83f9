//! Grows the [tree of owners](super::owners) of one version, and says which jobs have to be rendered for that.
//!
//! Each round takes one step, so that the old and the new version can share the jobs that they have in common. Directories
//! come first, because their settings may change the owners inside. `ApplicationSet` objects are next, and `HelmRelease`
//! objects last. Any job that cannot affect the tree is left to the caller.

use std::collections::HashSet;

use anyhow::ensure;
use serde_json::Value;

use super::adoption::{self, Place};
use super::gitops::{self, Catalog, OwnerKind, Roots, Scope};
use super::version::{Naming, Version};
use super::workspace::Workspace;
use crate::target::may_share_cluster;

/// The maximum number of targets that owners deploy.
const MAX_OWNED: usize = 20_000;

/// What all rounds of a test have in common.
pub struct Rounds<'a> {
    pub workspace: &'a Workspace,
    /// The git sources that either version shows to be this repository.
    pub own_sources: HashSet<String>,
}

impl Rounds<'_> {
    /// Takes one step. Returns the jobs to render before the next, or `None` if the tree is complete. The jobs of `version`
    /// must have been [scanned](Version::scan).
    pub async fn advance(
        &mut self,
        version: &mut Version,
        naming: Naming<'_>,
    ) -> anyhow::Result<Option<HashSet<String>>> {
        ensure!(
            version.owners.lineages.len() <= MAX_OWNED,
            "Flux and Argo CD deploy more than {MAX_OWNED} targets, which is Squall's limit"
        );
        let due = version.select(|job, record| {
            job.plain_files().is_some() || record.print.as_ref().is_none_or(|print| print.may_deploy_files())
        });
        if !due.is_empty() {
            return Ok(Some(due));
        }
        let stages: [&[OwnerKind]; 3] = [
            &[OwnerKind::Application, OwnerKind::Kustomization],
            &[OwnerKind::ApplicationSet],
            &[OwnerKind::HelmRelease],
        ];
        let Some(places) = stages.iter().map(|kinds| waiting(version, kinds)).find(|places| !places.is_empty()) else {
            return Ok(None);
        };
        let (ready, suppliers) = self.sort_out(version, &places);
        if ready.is_empty() && !suppliers.is_empty() {
            return Ok(Some(suppliers));
        }
        let places = if ready.is_empty() { places } else { ready };
        adoption::adopt(version, &places, &self.own_sources, naming, self.workspace).await;
        Ok(Some(HashSet::new()))
    }

    /// Returns the owners whose references are all resolved, and the jobs that may define what the others refer to.
    fn sort_out(&mut self, version: &Version, places: &[Place]) -> (Vec<Place>, HashSet<String>) {
        let catalog = Catalog::new(&version.targets, &version.remotes);
        let (mut ready, mut wanted) = (Vec::new(), HashSet::new());
        for group in places.chunk_by(|one, other| one.target == other.target) {
            let target = &version.targets[group[0].target];
            let Some(roots) = version.records.get(&target.name).map(|it| Roots::of(&it.request)) else { continue };
            for place in group {
                let scope = Scope { catalog: &catalog, target, roots: roots.clone(), own_sources: &self.own_sources };
                let owner = &target.documents[place.document];
                let (open, sources) = (gitops::open_references(owner, &scope), gitops::own_sources(owner, &scope));
                self.own_sources.extend(sources);
                ready.extend(open.is_empty().then_some(*place));
                let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
                wanted
                    .extend(open.iter().map(|it| (target.environment.as_ref(), text(&it["kind"]), text(&it["name"]))));
            }
        }
        let suppliers = version.select(|job, record| {
            let overlay = job.overlay().filter(|_| ready.is_empty());
            overlay.into_iter().flat_map(|it| it.objects()).any(|object| {
                let (own_kind, own_name) = (object.kind(), object.name());
                wanted.iter().any(|(environment, kind, name)| {
                    kind == own_kind
                        && name.contains(own_name)
                        && may_share_cluster(*environment, record.environment.as_ref())
                })
            })
        });
        (ready, suppliers)
    }
}

/// Returns the owners of these kinds that have not been read yet.
fn waiting(version: &Version, kinds: &[OwnerKind]) -> Vec<Place> {
    let mut places = Vec::new();
    for (index, target) in version.targets.iter().enumerate() {
        for (document, owner) in target.documents.iter().enumerate() {
            let is_waiting = OwnerKind::of(owner).is_some_and(|kind| kinds.contains(&kind))
                && version.records.get(&target.name).is_some_and(|it| !it.unresolved.contains(&owner.id("")));
            places.extend(is_waiting.then_some(Place { target: index, document }));
        }
    }
    places
}
