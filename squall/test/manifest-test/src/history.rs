//! Reads the versions before the base of a change, which matter if the base is broken or the change is a revert.
//!
//! This module replaces a base that cannot be deployed at all. `engine::precedents` handles one that can.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use squall_manifest_files::base::{Base, Breakage};
use squall_manifest_files::deploy_tool::Program;
use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources::{self, Discovery, Git, OldTree, OldVersion, Request};
use squall_manifest_files::target::{Input, Target};
use squall_manifest_model::{Context, Model, ProblemKind};

use crate::observation::Behavior;
use crate::project::Project;
use crate::rule::Harm;
use crate::rules;
use crate::upgrade::{Transition, model_of};

/// The number of earlier states of a target that are considered.
const MAX_STATES: usize = 5;
/// The number of commits that one test reads.
const MAX_COMMITS: usize = 10;
/// The number of changed files that are searched for what the change undoes.
const MAX_FILES: usize = 20;
/// A state that ended longer than this before the base says little about what a cluster runs.
const MAX_AGE: Duration = Duration::from_hours(30 * 24);

/// The ancestors of the base revision. Each is read when it is first needed.
pub struct History {
    git: Git,
    base: String,
    changed_files: BTreeSet<PathBuf>,
    project: Project,
    flags: Request,
    repository: Repository,
    /// The names of the changed targets and of their owners.
    names: HashSet<String>,
    /// The comparison of the new version with each commit; `None` if the commit cannot be read.
    compared: BTreeMap<String, Option<Discovery>>,
    /// What could not be read.
    pub problems: Vec<String>,
}

/// One target at an ancestor.
pub struct Ancestor {
    /// The abbreviated commit.
    pub name: String,
    /// The new version, as an upgrade from the ancestor.
    pub upgrade: Model,
    /// Whether the new version has exactly the objects of the ancestor.
    pub is_restored: bool,
}

impl History {
    /// Returns the history of the targets in `found`; `None` unless they were compared with a git revision.
    #[must_use]
    pub fn of(found: &Discovery, project: &Project, flags: &Request, repository: &Repository) -> Option<Self> {
        let base = found.base.as_ref()?;
        Some(Self {
            base: base.commit.clone()?,
            git: Git::containing(flags.paths.first().map_or(Path::new("."), |path| path)).ok()?,
            changed_files: base.changed_files.clone(),
            project: project.clone(),
            flags: flags.clone(),
            repository: repository.clone(),
            names: found.targets.iter().flat_map(|it| it.owners.iter().chain([&it.name])).cloned().collect(),
            compared: BTreeMap::new(),
            problems: Vec::new(),
        })
    }

    /// Compares each target whose old version cannot be deployed with the nearest ancestor that can, because a cluster still
    /// runs that ancestor. Leaves out the targets that are the same as there.
    pub async fn skip_broken(&mut self, models: Vec<Model>, base: &mut Base, context: &Context) -> Vec<Model> {
        // No ancestor can save a change whose own manifests cannot be read.
        if models.iter().any(|model| !model.target.errors.is_empty()) {
            return models;
        }
        let mut kept = Vec::new();
        for model in models {
            let name = &model.target.name;
            let is_repair =
                base.broken.contains_key(name) || (replaces_rejected(&model) && rejected(&model).is_empty());
            let mut commits = if is_repair && !harms_applied_part(&model) {
                self.commits_around(&model.target).await
            } else {
                Vec::new()
            }
            .into_iter();
            let Some(ancestor) = self.next(&mut commits, &model.target, context).await else {
                kept.push(model);
                continue;
            };
            let breakage =
                base.broken.entry(name.clone()).or_insert(Breakage { is_certain: true, ..Breakage::default() });
            base.gaps.retain(|gap| breakage.skipped.as_ref() != Some(&gap.skipped));
            breakage.replaced = model.old_version().map(|old| Arc::new(old.target.clone()));
            breakage.ancestor = Some(ancestor.name);
            match ancestor.is_restored {
                true => base.unchanged.push(model.target.name.clone()),
                false => kept.push(ancestor.upgrade),
            }
        }
        kept
    }

    /// Returns the commits at which a target may have been different, the nearest first.
    async fn commits_around(&mut self, target: &Target) -> Vec<String> {
        let mut paths = BTreeSet::from_iter(target.documents.iter().map(|it| Path::new(&it.file).with_file_name(".")));
        paths.extend(match &target.input {
            Input::Overlay(directory) => Some(directory.clone()),
            Input::Chart(chart) => Some(chart.path.clone()),
            Input::Files | Input::Generated => None,
        });
        // A repair often adds a file that another one in its directory lists.
        paths.extend(self.changed_files.iter().map(|file| file.with_file_name(".")));
        self.commits(paths).await
    }

    /// Returns the commits at which the changed files were different, the nearest first.
    pub(crate) async fn commits_of_change(&mut self) -> Vec<String> {
        self.commits(self.changed_files.clone()).await
    }

    async fn commits(&mut self, paths: BTreeSet<PathBuf>) -> Vec<String> {
        self.git.earlier_states(&self.base, &Vec::from_iter(paths), MAX_STATES, MAX_AGE).await.unwrap_or_else(|error| {
            self.problems.push(format!("the history of the change ({error:#})"));
            Vec::new()
        })
    }

    /// Whether the change removes a line that was added since `commit`, or restores one that was removed. This is much faster
    /// than reading the commit. In doubt, the answer is yes.
    pub(crate) async fn may_undo_edits_since(&self, commit: &str) -> bool {
        for file in self.changed_files.iter().take(MAX_FILES) {
            let (Ok(earlier), Ok(base)) =
                (self.git.text_at(commit, file).await, self.git.text_at(&self.base, file).await)
            else {
                return true;
            };
            // A deleted file has no lines.
            let new = self.flags.boundary.text(file).unwrap_or_default();
            let mut counts: HashMap<&str, [usize; 3]> = HashMap::new();
            for (version, text) in [&earlier, &base, &new].into_iter().enumerate() {
                text.lines().for_each(|line| counts.entry(line).or_default()[version] += 1);
            }
            if counts.values().any(|[earlier, base, new]| new != base && earlier.cmp(base) == new.cmp(base)) {
                return true;
            }
        }
        self.changed_files.len() > MAX_FILES
    }

    /// Returns the next of `commits` at which `target` can be deployed.
    pub(crate) async fn next(
        &mut self,
        commits: &mut dyn Iterator<Item = String>,
        target: &Target,
        context: &Context,
    ) -> Option<Ancestor> {
        for commit in commits {
            let Some(found) = self.comparison(&commit).await else { continue };
            if found.base.as_ref()?.broken.contains_key(&target.name) {
                continue;
            }
            let (upgrade, is_restored) = match found.targets.iter().find(|it| it.name == target.name) {
                Some(changed) => (changed.clone(), false),
                None if target.documents.is_empty() || found.base.as_ref()?.unchanged.contains(&target.name) => {
                    (target.replacing(target), true)
                }
                None => continue,
            };
            let upgrade = model_of(upgrade, context);
            if upgrade.old_version().is_some() && !replaces_rejected(&upgrade) {
                return Some(Ancestor { name: format!("{commit:.12}"), upgrade, is_restored });
            }
        }
        None
    }

    async fn comparison(&mut self, commit: &str) -> Option<&Discovery> {
        if !self.compared.contains_key(commit) && self.compared.len() < MAX_COMMITS {
            let result = self.compare(commit).await;
            let found =
                result.map_err(|error| self.problems.push(format!("the comparison with {commit:.12} ({error:#})")));
            self.compared.insert(commit.to_owned(), found.ok());
        }
        self.compared.get(commit)?.as_ref()
    }

    async fn compare(&self, commit: &str) -> anyhow::Result<Discovery> {
        let requests = |project: &Project| project.requests(&self.flags, &self.repository);
        let tree = OldTree::at_revision(commit, &requests(&self.project), &self.flags.boundary).await?;
        let (old_project, _) = self.project.clone().pair_with(&self.project.read_old(&tree)?);
        let old = tree.relocate(requests(&old_project));
        let old = OldVersion { tree, requests: old, earlier_requests: Vec::new(), only: Some(self.names.clone()) };
        sources::compare(requests(&self.project), old).await
    }
}

/// Whether the change would lose data or be refused if the valid objects of the broken version are in the cluster. Only Flux is
/// sure to have applied none of them.
fn harms_applied_part(model: &Model) -> bool {
    Transition::of(model).filter(|it| it.tool.program != Program::Flux).is_some_and(|transition| {
        let findings = rules::of_transition(&transition, &vec![Behavior::default(); model.workloads.len()]);
        !transition.rejections.is_empty()
            || findings.iter().any(|it| it.fails() && it.rule.harm() == Some(Harm::LostData))
    })
}

/// Whether a cluster rejects an object of the old version that it accepts now.
fn replaces_rejected(model: &Model) -> bool {
    model.old_version().is_some_and(|old| !rejected(old).is_subset(&rejected(model)))
}

fn rejected(model: &Model) -> BTreeSet<&String> {
    model.problems.iter().filter(|it| it.kind == ProblemKind::Rejected).map(|it| &it.object).collect()
}
