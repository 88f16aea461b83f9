//! Keeps the [targets](crate::target) that differ between two versions, and gives each its old version.

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, anyhow, ensure};

use super::ownership::Consequences;
use super::pairing::{self, Pair, Previous, gaps};
use super::rendering::Comparison;
use super::tree::OldTree;
use super::{lasting_errors, pairs, removals};
use crate::sources::identity::have_same_objects;
use crate::sources::job::Source;
use crate::sources::request::{Discovery, Request};
use crate::sources::version::Version;
use crate::sources::{helm, kustomize, paths, workload};
use crate::target::{OtherVersion, Skipped, Target};

/// The version of the manifests before a change.
pub struct OldVersion {
    /// Where its files are.
    pub tree: OldTree,
    /// The paths and options for the search of the old version.
    pub requests: Vec<Request>,
    /// The paths and options from the old `squall.yaml`, with the paths resolved against the new version's directory.
    /// They are used to detect a change that edits a file and also excludes that file from the test.
    pub earlier_requests: Vec<Request>,
}

/// Finds the targets that differ between two versions, and gives each its old version.
///
/// # Errors
/// Fails in the same cases as [`discover`](crate::sources::discover). Also fails if nothing can be read from the old
/// version that the user named.
pub async fn compare(mut requests: Vec<Request>, old: OldVersion) -> anyhow::Result<Discovery> {
    let OldVersion { tree, requests: mut old, earlier_requests } = old;
    tree.separate(&mut requests, &mut old);
    // If the user names a single chart and its old version, test the upgrade even if the two are identical. Some charts
    // cannot be upgraded to themselves.
    for request in requests.iter_mut().filter(|_| !tree.is_revision()) {
        request.is_new |= matches!(&request.paths[..], [path] if helm::is_chart(path) || helm::is_archive(path));
    }
    let new = Version::list(&requests, str::to_owned).await?;
    let has_chart = new.jobs.iter().any(|job| matches!(job.source, Source::Chart(_)));
    ensure!(has_chart || !tree.is_same_files(), "--from-values and --from-set need a chart, and none was found");
    let old = Version::list(&old, |name| paths::display(&tree.to_new(Path::new(name)))).await;
    let old = old.map_err(|error| anyhow!(tree.describe(&format!("{error:#}")))).context("reading the old version")?;
    let mut comparison = Comparison::render_both(new, old, tree).await?;
    (comparison.requests, comparison.earlier_requests) = (requests, earlier_requests);
    comparison.account_for_files();
    Ok(comparison.finish().await)
}

impl Comparison {
    /// Keeps only the changed files in the new version's `files` and `skipped`.
    fn account_for_files(&mut self) {
        self.new.record_targets();
        self.old.record_targets();
        let changed = self.changed_files();
        let Self { new, tree, .. } = self;
        let is_changed = |skipped: &Skipped| {
            // A skipped kustomization is also reported when a file that it lists has changed.
            let file = Path::new(&skipped.location.file);
            let directory = file.with_file_name(".");
            let is_kustomization = kustomize::file_in(&directory).is_some_and(|it| it.file_name() == file.file_name());
            let listed = if is_kustomization { kustomize::inputs_of(&directory, &tree.boundary) } else { Vec::new() };
            tree.has_changed(file) || listed.iter().any(|file| tree.has_changed(file))
        };
        new.skipped.retain(is_changed);
        new.skipped.extend(changed.untested);
        new.files = changed.uses;
    }

    async fn finish(mut self) -> Discovery {
        self.base.unchanged.retain(|name| !self.new.is_replaced(name));
        self.old.targets.retain(|target| !self.new.is_replaced(&target.name));
        self.assign_tools();
        self.base.tolerated.extend(removals::untested(&self.new, &self.old, &self.tree));
        lasting_errors::set_aside(&mut self.new, &mut self.old, &self.tree);
        Consequences::of(&self.old, &self.new, &self.tree).mark(&mut self.old.targets);
        let (new, old) = (&mut self.new, &mut self.old);
        let is_single = |version: &Version| version.targets.len() == 1 && gaps(version).is_empty();
        let is_named_pair = self.tree.export.is_none() && self.base.unchanged.is_empty();
        let mut pairs = match is_named_pair && is_single(new) && is_single(old) {
            true => vec![Pair::of(new.targets.remove(0), old.targets.remove(0))],
            false => pairing::pair(new, old, |file| self.tree.to_new(Path::new(file))),
        };
        pairs::complete(&mut pairs, &self.new, &self.tree).await;
        for pair in pairs {
            self.add_result(pair);
        }
        self.base.unchanged.sort();
        let unchanged_values = self.base.unchanged.iter().filter_map(|name| self.values.remove(name)).flatten();
        self.base.unchanged_values = unchanged_values.collect();
        self.new.finish(Some(self.base), self.tree.workspace)
    }

    /// Records which tool deploys each target. Reports each changed `Application` or Flux `Kustomization` that is not
    /// tested.
    fn assign_tools(&mut self) {
        self.old.assign_tools(&[]);
        let old: HashSet<_> = self.old.targets.iter().flat_map(|it| &it.delegated).map(|it| &it.json).collect();
        let changed =
            self.new.assign_tools(&self.base.unchanged).into_iter().filter(|sync| !old.contains(&sync.object));
        self.new.skipped.extend(changed.map(|sync| sync.skipped));
    }

    fn add_result(&mut self, Pair { mut new, previous }: Pair) {
        let is_requested = self.new.requests.get(&new.name).is_some_and(|request| request.is_new);
        let is_disowned = |old: &Target| old.documents.iter().any(|document| document.deletion().is_some());
        match previous {
            Previous::Known(old)
                if !is_disowned(&old)
                    && have_same_objects(&new, &old)
                    && !is_requested
                    && !has_upgrade_effect(&new) =>
            {
                self.base.unchanged.extend((!new.documents.is_empty()).then_some(new.name));
                return;
            }
            Previous::Known(mut old) => {
                old.documents.iter_mut().for_each(|document| document.file = self.tree.describe(&document.file));
                new.other_version = Some(OtherVersion::Previous(Arc::from(old)));
            }
            Previous::Unreadable(reason) => self.base.tolerated.push(Skipped {
                what: format!("the upgrade of {}", new.name),
                location: workload::main_document(&new)
                    .map_or_else(|| paths::first_line(Path::new(&new.name)), |document| document.location("")),
                reason: format!("the old version cannot be read: {}", self.tree.describe(&reason)),
            }),
            Previous::NotCompared(_) => {}
        }
        self.new.targets.push(new);
    }
}

/// Whether the upgrade to a chart has an effect that a comparison of the rendered objects would miss.
fn has_upgrade_effect(new: &Target) -> bool {
    new.refusal.as_ref().is_some_and(|it| it.is_caused_by_change) || new.documents.iter().any(|it| it.is_install_only)
}
