//! Keeps the [targets](crate::target) that differ between two versions, and gives each its old version.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, anyhow, ensure};

use super::gaps::obstacle;
use super::ownership::Consequences;
use super::pairing::{self, Pair, Previous, gaps};
use super::rendering::Comparison;
use super::tree::OldTree;
use super::{lasting_errors, objections, pairs, removals, unknown};
use crate::base::{Breakage, Inputs};
use crate::files::FileUse;
use crate::gap::{Cause, Gap};
use crate::sources::job::{Job, Source};
use crate::sources::request::{Discovery, Request, check_aliases};
use crate::sources::version::Version;
use crate::sources::{helm, kustomize, paths, surroundings, workload};
use crate::target::{Input, OtherVersion, Skipped, Target};

/// The version of the manifests before a change.
pub struct OldVersion {
    /// Where its files are.
    pub tree: OldTree,
    /// The paths and options for the search of the old version.
    pub requests: Vec<Request>,
    /// The paths and options from the old `squall.yaml`, with the paths resolved against the new version's directory.
    /// They are used to detect a change that edits a file and also excludes that file from the test.
    pub earlier_requests: Vec<Request>,
    /// The names of the only targets to compare; `None` for all. The result for any other target has no meaning.
    pub only: Option<HashSet<String>>,
}

/// Finds the targets that differ between two versions, and gives each its old version.
///
/// # Errors
/// Fails in the same cases as [`discover`](crate::sources::discover). Also fails if nothing can be read from the old
/// version that the user named.
pub async fn compare(mut requests: Vec<Request>, old: OldVersion) -> anyhow::Result<Discovery> {
    let OldVersion { tree, requests: mut old, earlier_requests, only } = old;
    tree.separate(&mut requests, &mut old);
    // If the user names a single chart and its old version, test the upgrade even if the two are identical. Some charts
    // cannot be upgraded to themselves.
    for request in requests.iter_mut().filter(|_| !tree.is_revision()) {
        request.is_new |= matches!(&request.paths[..], [path] if helm::is_chart(path) || helm::is_archive(path));
    }
    let new = Version::list(&requests, &str::to_owned).await?;
    let has_chart = new.jobs.iter().any(|job| matches!(job.source, Source::Chart(_)));
    ensure!(has_chart || !tree.is_same_files(), "--from-values and --from-set need a chart, and none was found");
    let old = Version::list(&old, &|name| paths::display(&tree.to_new(Path::new(name)))).await;
    let mut old =
        old.map_err(|error| anyhow!(tree.describe(&format!("{error:#}")))).context("reading the old version")?;
    old.remotes.clone_from(&new.remotes);
    let bases = old.jobs.iter().filter_map(Job::overlay).flat_map(kustomize::Overlay::remotes);
    tree.boundary.downloads.limit_logins_to(bases.filter_map(kustomize::Remote::into_repository));
    let mut comparison = Comparison::render_both(new, old, tree, only).await?;
    (comparison.requests, comparison.earlier_requests) = (requests, earlier_requests);
    comparison.account_for_files();
    let definitions = surroundings::definitions(&comparison.requests).await?;
    check_aliases(&comparison.requests)?;
    Ok(comparison.finish(&definitions).await)
}

impl Comparison {
    /// Keeps only the changed files in the new version's `files` and `skipped`.
    fn account_for_files(&mut self) {
        for version in [&mut self.new, &mut self.old] {
            for (name, record) in &version.records {
                record.files().for_each(|file| version.files.insert(file, FileUse::read_by(name)));
            }
            version.record_targets();
        }
        let changed = self.changed_files();
        self.base.changed_files = changed.uses.iter().map(|(file, _)| file.clone()).collect();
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

    async fn finish(mut self, definitions: &Target) -> Discovery {
        self.base.gaps = self.skipped_files();
        self.base.inputs = Arc::new(self.inputs());
        self.assign_tools();
        self.set_unchanged_aside();
        self.base.gaps.extend(removals::untested(&self.new, &self.old, &self.tree));
        lasting_errors::set_aside(&mut self.new, &mut self.old, &self.tree);
        Consequences::of(&self.old, &self.new, &self.tree).mark(&mut self.old.targets);
        let lasting = objections::raise(&mut self.new, &mut self.old, &self.twins).await;
        self.add_overlaps();
        self.base.gaps.extend(self.unrendered_targets());
        let documents = self.new.targets.iter().chain(&self.old.targets).flat_map(|target| &target.documents);
        let secrets = documents.filter(|document| document.kind() == "Secret").cloned().collect();
        let (new, old) = (&mut self.new, &mut self.old);
        let is_single = |version: &Version| version.targets.len() == 1 && gaps(version).is_empty();
        let is_named_pair = self.tree.export.is_none() && self.base.unchanged.is_empty();
        let mut pairs = match is_named_pair && is_single(new) && is_single(old) {
            true => vec![Pair::of(new.targets.remove(0), old.targets.remove(0))],
            false => pairing::pair(new, old, |file| self.tree.to_new(Path::new(file))),
        };
        if self.tree.is_revision() {
            self.base.gaps.extend(unknown::unrendered_lines(&pairs, &self.tree.workspace).await);
        }
        pairs::complete(&mut pairs, &self.new, definitions, &self.tree).await;
        for mut pair in pairs {
            objections::settle(&mut pair, &self.new, &lasting);
            self.add_result(pair);
        }
        self.base.unchanged.sort();
        Discovery { secrets, ..self.new.finish(Some(self.base), self.tree.workspace) }
    }

    /// Returns the inputs of each job and target of the new version, whether it was rendered or not.
    fn inputs(&self) -> BTreeMap<String, Inputs> {
        let is_default_values =
            |file: &PathBuf| file.ends_with("values.yaml") && file.parent().is_some_and(helm::is_chart);
        let mut all = BTreeMap::new();
        for (name, record) in &self.new.records {
            let mut inputs = self.values.get(name).cloned().unwrap_or_default();
            inputs.files.extend(record.print.iter().flat_map(|print| print.paths.iter().cloned()));
            // The directory of a chart may also have the values files of other targets, which Helm does not read.
            inputs.files.extend(record.files().filter(is_default_values));
            all.insert(name.clone(), inputs);
        }
        for target in self.new.targets.iter().filter(|target| !matches!(target.input, Input::Chart(_))) {
            let Some(Inputs { files, .. }) = all.get_mut(&target.name) else { continue };
            files.extend(target.own_documents().map(|document| PathBuf::from(&document.file)));
            files.extend(target.installed_charts.iter().map(|chart| chart.join("values.yaml")));
        }
        all
    }

    /// Records a part of the new version that cannot be tested.
    fn add_gap(&mut self, gap: Gap) {
        self.new.skipped.extend((gap.cause != Cause::UnknownPart).then(|| gap.skipped.clone()));
        self.base.gaps.push(gap);
    }

    /// Reports the objects that one owner defines twice, unless the change leaves them alone.
    fn add_overlaps(&mut self) {
        let old: HashSet<String> = surroundings::overlaps(&self.old.targets).into_iter().map(|it| it.what).collect();
        for skipped in surroundings::overlaps(&self.new.targets) {
            let is_existing = old.contains(&skipped.what);
            if !is_existing || self.tree.has_changed(Path::new(&skipped.location.file)) {
                self.add_gap(obstacle(is_existing).of(skipped));
            }
        }
    }

    /// Records the unchanged jobs that were not rendered, or that cannot be.
    fn set_unchanged_aside(&mut self) {
        let broken = self.new.targets.iter().filter(|it| !it.errors.is_empty() && it.all_documents().next().is_none());
        let failed = broken.map(|target| &target.name).chain(self.new.unrendered.keys());
        let (new, old): (HashSet<_>, HashSet<_>) =
            failed.filter_map(|name| Some((name.clone(), self.twins.get(name)?.clone()))).unzip();
        for (version, names) in [(&mut self.new, &new), (&mut self.old, &old)] {
            version.targets.retain(|target| !names.contains(&target.name));
            version.unrendered.retain(|name, _| !names.contains(name));
        }
        self.base.unchanged.extend(self.new.jobs.iter().map(|job| job.name.clone()).chain(new));
    }

    /// Records which tool deploys each target. Reports each changed `Application` or Flux `Kustomization` that is not
    /// tested.
    fn assign_tools(&mut self) {
        let before = self.old.assign_tools();
        let old: HashSet<_> = self.old.targets.iter().flat_map(|it| &it.delegated).map(|it| &it.json).collect();
        let changed = Vec::from_iter(self.new.assign_tools().into_iter().filter(|sync| !old.contains(&sync.object)));
        for skipped in changed.into_iter().map(|sync| sync.skipped) {
            let mut same = before.iter().map(|sync| &sync.skipped).filter(|old| old.what == skipped.what);
            self.add_gap(obstacle(same.any(|old| self.has_same_reason(old, &skipped))).of(skipped));
        }
    }

    fn add_result(&mut self, pair: Pair) {
        if !self.twins.contains_key(&pair.new.name) {
            self.unknown_parts(&pair).into_iter().for_each(|gap| self.add_gap(gap));
        }
        let Pair { mut new, previous } = pair;
        if let Previous::Known(old) = &previous {
            self.add_owner_changes(old, &new);
        }
        match previous {
            Previous::Known(old) if !pairs::needs_test(&new, &old, &self.new) => {
                self.base.unchanged.extend((!new.documents.is_empty() || !new.unknown.is_empty()).then_some(new.name));
                return;
            }
            Previous::Known(mut old) => {
                if let Some(error) = std::mem::take(&mut old.errors).first() {
                    self.add_breakage(&new, &format!("{}: {}", error.location, error.message));
                }
                old.documents.iter_mut().for_each(|document| document.file = self.tree.describe(&document.file));
                new.other_version = Some(OtherVersion::Previous(Arc::from(old)));
            }
            Previous::Unreadable(reason) => {
                self.add_breakage(&new, &reason);
            }
            Previous::NotCompared(_) => {}
        }
        self.new.targets.push(new);
    }

    fn add_owner_changes(&mut self, old: &Target, new: &Target) {
        // A file may belong to several groups of plain manifests, and to other groups in the other version.
        let is_group = [old, new].iter().all(|it| it.is_plain() && it.owners.is_empty());
        for (is_new, document) in
            old.delegated.iter().map(|it| (false, it)).chain(new.delegated.iter().map(|it| (true, it)))
        {
            let directory = || paths::display(&self.tree.to_new(Path::new(&document.file)).with_file_name(""));
            let place = if is_group { directory() } else { new.place().to_owned() };
            let change = self.base.owner_changes.entry(place).or_default();
            change.is_pruned |= new.tool.prunes();
            if is_new { &mut change.new } else { &mut change.old }.push(document.clone());
        }
    }

    /// Records that the old version of a target cannot be read, or only in part.
    fn add_breakage(&mut self, new: &Target, reason: &str) {
        let skipped = Skipped {
            what: format!("the upgrade of {}", new.name),
            location: workload::main_document(new)
                .map_or_else(|| paths::first_line(Path::new(&new.name)), |document| document.location("")),
            reason: format!("the old version cannot be read: {}", self.tree.describe(reason)),
        };
        self.base.gaps.push(Cause::NoOldVersion.of(skipped.clone()).within(new.environment.as_ref()));
        let is_certain = ![&new.name].into_iter().chain(&new.owners).any(|name| self.old.unrendered.contains_key(name));
        self.base
            .broken
            .insert(new.name.clone(), Breakage { is_certain, skipped: Some(skipped), ..Breakage::default() });
    }
}
