//! Renders the old and the new version of the manifests. An unchanged chart or overlay is rendered only if it interacts
//! with the change.

use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

use anyhow::{bail, ensure};
use serde_json::Value;
use squall_api::manifest;

use super::dependencies;
use super::fingerprint::{Fingerprint, Fingerprints};
use super::ownership::Consequences;
use super::pairing::{TargetKey, gaps};
use super::tree::OldTree;
use crate::base::Base;
use crate::boundary;
use crate::files::{FileUse, FileUses};
use crate::sources::identity::have_same_objects;
use crate::sources::job::{Job, Source};
use crate::sources::request::{Request, Role};
use crate::sources::version::Version;
use crate::sources::{gitops, helm, paths, rounds, surroundings};
use crate::target::{Skipped, Target};

/// Both versions. The old [targets](crate::target) are named after the paths that they would have in the new version.
#[derive(Default)]
pub struct Comparison {
    /// The paths and options for the search of the new version.
    pub requests: Vec<Request>,
    /// The paths and options from the old `squall.yaml`. The paths point into the new version.
    pub earlier_requests: Vec<Request>,
    pub new: Version,
    pub old: Version,
    pub tree: OldTree,
    /// The charts and overlays that are not rendered, because they have the same input in both versions.
    identical: Vec<IdenticalJob>,
    /// The values files of each new chart, by the name of its target.
    pub values: HashMap<String, Vec<PathBuf>>,
    /// The local charts of the new version.
    pub charts: Vec<PathBuf>,
    pub base: Base,
}

struct IdenticalJob {
    job: Job,
    old_name: String,
    print: Fingerprint,
}

impl Comparison {
    /// Renders what the change may affect, and records the other targets as unchanged.
    pub async fn render_both(new: Version, old: Version, tree: OldTree) -> anyhow::Result<Self> {
        let values = new.jobs.iter().filter_map(|job| Some((job.name.clone(), values_files(job)?))).collect();
        let base = Base { name: tree.name.clone(), ..Base::default() };
        let mut comparison = Self { new, old, tree, values, base, ..Self::default() };
        comparison.render().await?;
        comparison.check_named_old_version()?;
        for round in 0..rounds::MAX_ROUNDS {
            let Self { new, old, tree, .. } = &mut comparison;
            let canonical = |path: &Path| boundary::resolve(&tree.to_new(path));
            if !rounds::advance(round, &mut [new, old], &canonical, &tree.workspace).await? {
                break;
            }
            comparison.render().await?;
        }
        comparison.set_unchanged_sets_aside();
        comparison.render_disowned().await?;
        comparison.render_surroundings().await?;
        comparison.base.unchanged.extend(comparison.identical.drain(..).map(|it| it.job.name));
        Ok(comparison)
    }

    /// Renders the pending charts and overlays (*jobs*). An unchanged job is rendered only if its result is needed.
    async fn render(&mut self) -> anyhow::Result<()> {
        if self.new.jobs.is_empty() && self.old.jobs.is_empty() {
            return Ok(());
        }
        self.charts.extend(self.new.jobs.iter().filter_map(Job::local_chart).map(Path::to_owned));
        if self.tree.is_revision() {
            self.restore_dependencies().await;
        }
        self.set_identical_jobs_aside();
        // Render the new version first. `helm::stabilize` relies on this order to detect the timestamps in a chart.
        self.new.render(Role::New, &self.tree.workspace).await?;
        self.old.render(Role::Old, &self.tree.workspace).await?;
        self.render_identical(|it| it.print.affects_others).await?;
        if gitops::lacks_values(&self.new.targets) || gitops::lacks_values(&self.old.targets) {
            self.render_identical(|it| matches!(it.job.source, Source::Overlay(_) | Source::Build(_))).await?;
        }
        Ok(())
    }

    async fn restore_dependencies(&mut self) {
        for job in std::mem::take(&mut self.old.jobs) {
            if let Some(chart) = job.local_chart()
                && let Err(error) = dependencies::restore(chart, &job.request, &self.tree, &mut HashSet::new()).await
            {
                let location = paths::first_line(&chart.join(helm::CHART_FILE));
                let skipped = Skipped { what: job.name.clone(), location, reason: format!("{error:#}") };
                self.old.unrendered.insert(job.name, skipped);
            } else {
                self.old.jobs.push(job);
            }
        }
    }

    /// Moves the jobs with the same input in both versions to `identical`. Also records the input files of every job.
    fn set_identical_jobs_aside(&mut self) {
        let mut fingerprints = Fingerprints::default();
        let mut print_of = |job: &Job, version_files: &mut FileUses| {
            let print = fingerprints.of(job)?;
            print.files.iter().for_each(|file| version_files.insert(file.clone(), FileUse::read_by(&job.name)));
            Some(print)
        };
        let mut old_jobs = HashMap::new();
        for job in &self.old.jobs {
            old_jobs.insert(TargetKey::of(&job.name), (job.name.clone(), print_of(job, &mut self.old.files)));
        }
        for job in std::mem::take(&mut self.new.jobs) {
            match (print_of(&job, &mut self.new.files), old_jobs.remove(&TargetKey::of(&job.name))) {
                (Some(print), Some((old_name, Some(old)))) if print.hash == old.hash && !job.request.is_new => {
                    self.identical.push(IdenticalJob { job, old_name, print });
                }
                _ => self.new.jobs.push(job),
            }
        }
        let identical: HashSet<&String> = self.identical.iter().map(|it| &it.old_name).collect();
        self.old.jobs.retain(|job| !identical.contains(&job.name));
    }

    /// Ignores an `ApplicationSet` that fails to expand in both versions, if the set and its input files are unchanged.
    fn set_unchanged_sets_aside(&mut self) {
        let old: HashMap<TargetKey, _> = self.old.sets.iter().map(|it| (TargetKey::of(it.0), it)).collect();
        for (name, set) in &self.new.sets {
            let Some((old_name, old_set)) = old.get(&TargetKey::of(name)).copied() else { continue };
            let is_changed = |(file, usage): (&PathBuf, &FileUse)| {
                matches!(usage, FileUse::Read(names) if names.contains(name)) && self.tree.has_changed(file)
            };
            let fails_in_both = self.new.unrendered.contains_key(name) && self.old.unrendered.contains_key(old_name);
            if fails_in_both && set == old_set && !self.new.files.iter().any(is_changed) {
                self.new.unrendered.remove(name);
                self.old.unrendered.remove(old_name);
            }
        }
    }

    /// Renders the jobs in `identical` whose objects may lose their Flux or Argo CD owner.
    async fn render_disowned(&mut self) -> anyhow::Result<()> {
        let affected = Consequences::of(&self.old, &self.new, &self.tree);
        let is_affected = |it: &IdenticalJob| match &it.job.source {
            Source::Overlay(overlay) => {
                boundary::resolve(&overlay.path).ancestors().any(|it| affected.directories.contains(it))
            }
            _ => affected.targets.contains(&it.old_name),
        };
        self.render_identical(is_affected).await
    }

    /// Renders the unchanged jobs that interact with the change. For example, a changed NetworkPolicy may select the
    /// pods of an unchanged chart. Or a changed target may need a ConfigMap from an unchanged overlay.
    async fn render_surroundings(&mut self) -> anyhow::Result<()> {
        let [new, old] = [&self.new, &self.old].map(|version| {
            let offered = version.targets.iter().flat_map(surroundings::offered);
            offered.map(|document| &document.json).collect::<HashSet<_>>()
        });
        let changed: Vec<String> = new.symmetric_difference(&old).map(|object| scope_of(object).to_owned()).collect();
        // The namespace of a Flux or Argo CD release is known before rendering. Skipping the releases in unaffected
        // namespaces avoids most downloads of charts.
        let may_be_affected = |job: &Job| match &job.source {
            Source::Release(release) => {
                let installation = release.installation.as_ref();
                installation.is_ok_and(|it| changed.iter().any(|scope| scope.is_empty() || *scope == it.namespace))
            }
            Source::Chart(_) | Source::Overlay(_) | Source::Build(_) | Source::Generator(_) => !changed.is_empty(),
        };
        let old: HashMap<TargetKey, &Target> =
            self.old.targets.iter().map(|it| (TargetKey::of(&it.name), it)).collect();
        let is_same = |new: &Target| old.get(&TargetKey::of(&new.name)).is_some_and(|old| have_same_objects(new, old));
        let has_changes = !self.new.targets.iter().all(is_same);
        self.render_identical(|it| may_be_affected(&it.job) || (has_changes && it.print.may_offer)).await
    }

    /// Renders the jobs that `is_needed` selects from `identical`. Each job is rendered once, and both versions share
    /// the result.
    async fn render_identical(&mut self, is_needed: impl Fn(&IdenticalJob) -> bool) -> anyhow::Result<()> {
        let mut old_names = HashMap::new();
        let mut shared = Version::default();
        let is_needed = |it: &mut IdenticalJob| is_needed(it) && !self.new.is_replaced(&it.job.name);
        for IdenticalJob { job, old_name, .. } in self.identical.extract_if(.., is_needed) {
            old_names.insert(job.name.clone(), old_name);
            shared.jobs.push(job);
        }
        shared.render(Role::Old, &self.tree.workspace).await?;
        for target in shared.targets {
            if !target.errors.is_empty() && target.documents.is_empty() {
                self.base.unchanged.push(target.name);
                continue;
            }
            let name = old_names.remove(&target.name).unwrap_or_default();
            self.old.targets.push(Target { name, ..target.clone() });
            self.new.targets.push(target);
        }
        self.base.unchanged.extend(shared.unrendered.into_keys());
        Ok(())
    }

    /// Fails if `--from` names nothing usable. A broken git revision is tolerated, because the change may repair it.
    fn check_named_old_version(&self) -> anyhow::Result<()> {
        let has_identical = !self.identical.is_empty() || !self.base.unchanged.is_empty();
        if self.tree.is_revision() || has_identical || !self.new.generators.is_empty() || !self.old.postponed.is_empty()
        {
            return Ok(());
        }
        if self.old.targets.iter().all(|target| !target.errors.is_empty())
            && let Some(reason) = gaps(&self.old).into_values().next()
        {
            bail!("reading the old version: {reason}");
        }
        let has_objects = self.old.targets.iter().any(|target| !target.documents.is_empty());
        ensure!(has_objects, "reading the old version: {} has no manifests", self.tree.name);
        Ok(())
    }
}

/// Returns the namespace that an object affects; empty if the object may affect any namespace.
fn scope_of(object: &Value) -> &str {
    manifest::meta(object, if object["kind"] == "Namespace" { "name" } else { "namespace" })
}

fn values_files(job: &Job) -> Option<Vec<PathBuf>> {
    let Source::Chart(chart) = &job.source else { return None };
    Some(job.request.helm.values.iter().cloned().chain([chart.path.join("values.yaml")]).collect())
}
