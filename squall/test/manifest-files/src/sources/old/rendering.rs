//! Renders the old and the new version of the manifests. An unchanged chart or overlay is rendered only if it interacts
//! with the change.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};

use super::dependencies;
use super::interest::Interest;
use super::ownership::Consequences;
use super::pairing::{TargetKey, gaps};
use super::tree::OldTree;
use crate::base::{Base, Inputs};
use crate::sources::job::{Job, Source};
use crate::sources::request::{Request, Role};
use crate::sources::rounds::Rounds;
use crate::sources::version::Version;
use crate::sources::workspace::Workspace;
use crate::sources::{paths, prerequisites, undeployed};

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
    /// See [`OldVersion::only`](super::OldVersion::only).
    pub only: Option<HashSet<String>>,

    /// The jobs and targets with the same input in both versions. Maps the new name to the old one.
    pub twins: HashMap<String, String>,
    /// The places that have the values of each new chart, by the name of its job.
    pub values: HashMap<String, Inputs>,
    /// The local charts of the new version.
    pub charts: BTreeSet<PathBuf>,
    pub base: Base,
}

/// The names of the jobs to render.
#[derive(Default)]
struct Due {
    new: HashSet<String>,
    old: HashSet<String>,
}

impl Comparison {
    /// Renders what the change may affect. The other jobs stay unrendered.
    pub async fn render_both(
        new: Version,
        old: Version,
        tree: OldTree,
        only: Option<HashSet<String>>,
    ) -> anyhow::Result<Self> {
        let base = Base { name: tree.name.clone(), commit: tree.commit.clone(), ..Base::default() };
        let mut comparison = Self { new, old, tree, only, base, ..Self::default() };
        let mut rounds = Rounds { workspace: &Workspace::default(), own_sources: HashSet::new() };
        let mut restored = HashSet::new();
        loop {
            comparison.scan(&mut restored)?;
            let Self { new, old, tree, .. } = &mut comparison;
            // The old version goes first, because it shows which sources are this repository even if the change breaks a path.
            let before = rounds.advance(old, &|name| paths::display(&tree.to_new(Path::new(name)))).await?;
            let after = rounds.advance(new, &str::to_owned).await?;
            let due = match (after, before) {
                (None, None) if new.undeployed.is_none() => {
                    let edits = &tree.edits();
                    undeployed::set_aside(new, Some(undeployed::Change { old, edits }));
                    continue;
                }
                (None, None) => match comparison.affected().await {
                    Some(due) => due,
                    None => break,
                },
                (new, old) => Due { new: new.unwrap_or_default(), old: old.unwrap_or_default() },
            };
            comparison.render(due).await?;
        }
        comparison.new.check_selection().or_else(|_| comparison.old.check_selection())?;
        comparison.check_named_old_version()?;
        Ok(comparison)
    }

    fn scan(&mut self, restored: &mut HashSet<PathBuf>) -> anyhow::Result<()> {
        self.new.scan(&mut |job| {
            self.values.insert(job.name.clone(), values_of(job));
            self.charts.extend(job.local_chart().map(Path::to_owned));
            Ok(())
        })?;
        self.old.scan(&mut |job| match job
            .local_chart()
            .filter(|it| self.tree.is_revision() && restored.insert(it.into()))
        {
            Some(chart) => dependencies::restore(chart, &self.tree).context("linking the subcharts that git ignores"),
            None => Ok(()),
        })
    }

    fn find_twins(&mut self) {
        let renamed = self.old.records.keys().filter(|name| !self.new.records.contains_key(*name));
        let renamed: HashMap<TargetKey, &String> = renamed.map(|name| (TargetKey::of(name), name)).collect();
        let twins =
            self.new.records.iter().filter(|(_, record)| !record.request.is_new).filter_map(|(name, record)| {
                let (old_name, old) = self
                    .old
                    .records
                    .get_key_value(name)
                    .or_else(|| self.old.records.get_key_value(*renamed.get(&TargetKey::of(name))?))?;
                (record.print.as_ref()?.hash == old.print.as_ref()?.hash).then(|| (name.clone(), old_name.clone()))
            });
        self.twins = twins.collect();
    }

    /// Returns the twins that neither version has rendered.
    fn unrendered_twins(&mut self) -> HashMap<String, String> {
        self.find_twins();
        let old: HashSet<&String> = self.old.jobs.iter().map(|job| &job.name).collect();
        let twins = self.new.jobs.iter().filter_map(|job| self.twins.get_key_value(&job.name));
        twins.filter(|(_, name)| old.contains(name)).map(|(new, old)| (new.clone(), old.clone())).collect()
    }

    /// Returns the changed jobs. Once those are rendered, returns the unchanged ones that interact with the change.
    async fn affected(&mut self) -> Option<Due> {
        let twins = self.unrendered_twins();
        let old_names: HashSet<&String> = twins.values().collect();
        let is_wanted = |job: &Job| self.only.as_ref().is_none_or(|names| names.contains(&job.name));
        let mut due = Due {
            new: self.new.select(|job, _| is_wanted(job) && !twins.contains_key(&job.name)),
            old: self.old.select(|job, _| is_wanted(job) && !old_names.contains(&job.name)),
        };
        if due.new.is_empty() && due.old.is_empty() && !self.new.jobs.is_empty() {
            let disowned = Consequences::of(&self.old, &self.new, &self.tree).targets;
            due.old = self.old.select(|job, _| disowned.contains(&job.name));
            for interest in Interest::of_change(&self.new, &self.old, &self.twins) {
                due.new.extend(interest.select(&self.new).await);
            }
            due.new.extend(prerequisites::affected_jobs(&self.new, &self.old));
            due.old.extend(self.old.select(|job, _| due.new.contains(&job.name)));
        }
        (!due.new.is_empty() || !due.old.is_empty()).then_some(due)
    }

    /// Renders the jobs. A job with a twin is rendered once, and both versions share the result.
    async fn render(&mut self, due: Due) -> anyhow::Result<()> {
        if due.new.is_empty() && due.old.is_empty() {
            return Ok(());
        }
        let mut twins = self.unrendered_twins();
        twins.retain(|new, old| due.new.contains(new) || due.old.contains(old));
        let (workspace, old_names) = (&self.tree.workspace, twins.values().collect::<HashSet<_>>());
        self.old.jobs.retain(|job| !old_names.contains(&job.name));
        for (name, rendered) in self.new.run(&twins.keys().cloned().collect(), Role::Old, workspace).await? {
            self.old.add_result(twins[&name].clone(), rendered.clone());
            self.new.add_result(name, rendered);
        }
        // Render the new version first. `helm::stabilize` relies on this order to detect the timestamps in a chart.
        self.new.render(&due.new, Role::New, workspace).await?;
        self.old.render(&due.old, Role::Old, workspace).await
    }

    /// Fails if `--from` names nothing usable. A broken git revision is tolerated, because the change may repair it.
    fn check_named_old_version(&self) -> anyhow::Result<()> {
        if self.tree.is_revision()
            || !self.twins.is_empty()
            || self.new.records.values().any(|it| it.generator.is_some())
        {
            return Ok(());
        }
        if self.old.targets.iter().all(|target| !target.errors.is_empty())
            && let Some(reason) = gaps(&self.old).into_values().next()
        {
            bail!("reading the old version: {reason}");
        }
        let has_objects = self.old.targets.iter().any(|target| target.all_documents().next().is_some());
        ensure!(has_objects, "reading the old version: {} has no manifests", self.tree.name);
        Ok(())
    }
}

fn values_of(job: &Job) -> Inputs {
    let mut inputs = Inputs::default();
    inputs.files.extend(job.local_chart().map(|chart| chart.join("values.yaml")));
    match &job.source {
        Source::Chart(_) | Source::Generator(_) => inputs.files.extend(job.request.helm.values_files()),
        Source::Release(release) => inputs.release = Some(release.object.location("")),
        Source::Overlay(_) | Source::Build(_) | Source::Refused(_) => {}
    }
    inputs
}
