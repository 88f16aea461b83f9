//! Discovers the targets to test. Walks the given paths, reads the manifests, renders charts and kustomizations, and
//! gives each target a unique name.

use std::collections::HashSet;
use std::path::PathBuf;

use anyhow::{bail, ensure};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt, stream};

use super::entry::Entry;
use super::program::Rendered;
use super::request::{Discovery, Request};
use super::{background, helm, kustomize, plain, walk, workload};
use crate::target::{Target, TargetKind};

/// The maximum number of charts and kustomizations in one run.
const MAX_RENDERED: usize = 1_000;
/// The number of Helm and kustomize processes that run at the same time.
const CONCURRENT_PROGRAMS: usize = 4;

/// The charts, overlays and plain manifests that were found, before Helm or kustomize runs.
struct Inventory {
    charts: Vec<Entry>,
    overlays: Vec<kustomize::Overlay>,
    plain: plain::Manifests,
}

/// Finds, renders and groups the manifests of a request. Dropping the future kills the processes that it started.
///
/// # Errors
///
/// Fails on a usage error, such as a path that does not exist, and when a limit is exceeded. Errors in a manifest are
/// reported in [`Target::errors`] instead.
pub async fn discover(request: &Request) -> anyhow::Result<Discovery> {
    ensure!(
        !request.paths.is_empty(),
        "name the manifests to test: a file, a directory, a chart, or - for standard input"
    );
    let owned = request.clone();
    let Inventory { charts, overlays, plain } = background::run(move || take_inventory(&owned)).await??;
    let plain::Manifests { mut targets, mut named, mut skipped, other_files } = plain;

    let mut jobs: Vec<BoxFuture<'_, anyhow::Result<Rendered>>> = Vec::new();
    let mut is_named = Vec::new();
    for chart in charts {
        is_named.push(chart.is_named);
        jobs.push(helm::render(chart, request).boxed());
    }
    for overlay in overlays {
        is_named.push(overlay.is_named);
        jobs.push(kustomize::build(overlay, request).boxed());
    }
    let is_alone = request.paths.len() == 1 && is_named == [true] && targets.is_empty() && named.is_none();
    let results: Vec<_> = stream::iter(jobs).buffered(CONCURRENT_PROGRAMS).collect::<Vec<_>>().boxed().await;

    // Files without workloads supplement a chart. For example, in `squall test chart secret.yaml`, the file supplies a
    // Secret that the chart expects to exist.
    let supplement = named.as_mut().filter(|named| !named.documents.iter().any(workload::is_workload));
    let mut supplement = supplement.map(|named| Supplement { named, is_used: false });
    for (result, is_named) in results.into_iter().zip(is_named) {
        match result? {
            Rendered::Target(mut target) => {
                if let Some(supplement) = supplement.as_mut().filter(|_| is_named) {
                    supplement.add_to(&mut target);
                }
                targets.push(target);
            }
            Rendered::NotInstalled(reason) if is_alone => bail!("{}: {}", reason.what, reason.reason),
            Rendered::NotInstalled(reason) | Rendered::Skipped(reason) => skipped.push(reason),
            Rendered::Nothing => {}
        }
    }
    if !supplement.is_some_and(|supplement| supplement.is_used) {
        targets.extend(named);
    }
    make_names_unique(&mut targets);
    targets.sort_by(|left, right| left.name.cmp(&right.name));
    skipped.sort_by(|left, right| left.location.cmp(&right.location));
    Ok(Discovery { targets, skipped, other_files })
}

fn take_inventory(request: &Request) -> anyhow::Result<Inventory> {
    let mut found = walk::walk(request)?;
    let selection = kustomize::select(&found.kustomizations);
    let count = found.charts.len() + selection.overlays.len();
    ensure!(
        count <= MAX_RENDERED,
        "found {count} charts and kustomizations, and the limit is {MAX_RENDERED}: name a subdirectory, or exclude some"
    );
    if !found.charts.is_empty() {
        helm::check_values_files(&request.helm)?;
    }
    let values: HashSet<PathBuf> = request.helm.values.iter().filter_map(|file| file.canonicalize().ok()).collect();
    found.files.retain(|file| !selection.uses(file) && (file.is_named || !values.contains(&file.real)));
    let mut plain = plain::read(&found, request)?;
    plain.skipped.extend(found.skipped);
    plain.skipped.extend(selection.skipped);
    Ok(Inventory { charts: found.charts, overlays: selection.overlays, plain })
}

/// The files that the user named and that contain no workloads. Their objects are added to each chart or kustomization
/// that the user named.
struct Supplement<'a> {
    named: &'a mut Target,
    is_used: bool,
}

impl Supplement<'_> {
    fn add_to(&mut self, target: &mut Target) {
        target.documents.splice(0..0, self.named.documents.iter().cloned());
        target.assumptions.extend(self.named.assumptions.iter().cloned());
        target.errors.append(&mut self.named.errors);
        self.is_used = true;
    }
}

/// Renames targets that have the same name because they share a directory. An example is a kustomization and the other
/// files in its directory. Charts and kustomizations keep their names.
fn make_names_unique(targets: &mut [Target]) {
    targets.sort_by_key(|target| target.kind == TargetKind::Manifests);
    let mut taken = HashSet::new();
    for target in targets {
        let is_plain = target.kind == TargetKind::Manifests;
        let main =
            target.documents.iter().find(|document| workload::is_workload(document)).or(target.documents.first());
        let file = main.map(|document| &document.file).or(target.errors.first().map(|error| &error.location.file));
        let numbered = (2..).map(|number| format!("{} ({number})", target.name));
        let mut candidates =
            [target.name.clone()].into_iter().chain(file.filter(|_| is_plain).cloned()).chain(numbered);
        let name = candidates.find(|name| !taken.contains(name)).unwrap_or_default();
        taken.insert(name.clone());
        target.name = name;
    }
}
