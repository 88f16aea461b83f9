//! The step from one version of a target to another: what a deploy tool updates, fails to update, and deletes.

use std::collections::{BTreeMap, BTreeSet};

use squall_manifest_files::deploy_order::Stage;
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_files::target::OtherVersion;
use squall_manifest_model::{Model, Workload};
use squall_objects::ObjectId;

use super::admission::{self, Rejection};
use super::difference::{has_same_field, keeps_running_field};
use super::release::{Item, Release};

/// An upgrade, or a rollback.
#[derive(Debug)]
pub struct Transition<'a> {
    pub old: Release<'a>,
    pub new: Release<'a>,
    pub tool: DeployTool,
    /// Whether the versions differ only in the version numbers of a chart.
    pub is_version_bump: bool,
    /// For the index of each new workload, the index of the old workload that it updates or replaces.
    pub predecessors: BTreeMap<usize, usize>,
    /// The updates that a cluster rejects.
    pub rejections: BTreeMap<ObjectId, Rejection>,
    /// The objects that the tool deletes and creates instead of updating them.
    pub recreated: BTreeSet<ObjectId>,
}

/// What becomes of an object of the old version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    /// The new version has the object too.
    Continued,
    /// The tool deletes the object.
    Deleted,
    /// The object stays, but only because the tool deletes nothing.
    Abandoned,
    /// The object stays, because an annotation protects it or because it never was a part of the release.
    Spared,
}

impl<'a> Transition<'a> {
    /// Returns the upgrade of a target; `None` if the target has only one version.
    pub fn of(model: &'a Model) -> Option<Self> {
        let upgrade = model.upgrade.as_ref()?;
        let is_version_bump = matches!(model.target.other_version, Some(OtherVersion::Next(_)));
        let (old, new) = if is_version_bump { (model, &*upgrade.other) } else { (&*upgrade.other, model) };
        Some(Self { is_version_bump, ..Self::new(old, new, model.target.tool, upgrade.predecessors.clone()) })
    }

    /// Returns the step between any two models.
    pub fn new(old: &'a Model, new: &'a Model, tool: DeployTool, predecessors: BTreeMap<usize, usize>) -> Self {
        let (old, new) = (Release::new(old), Release::new(new));
        let mut rejections = BTreeMap::new();
        let mut recreated = BTreeSet::new();
        for item in new.items().filter(|item| tool.manages(item)) {
            let before = old.get(&item.key).filter(|before| tool.leaves_in_place(before));
            match before.and_then(|before| admission::reject(before, item)) {
                Some(_) if tool.forces(item) => drop(recreated.insert(item.key.clone())),
                Some(rejection) => drop(rejections.insert(item.key.clone(), rejection)),
                None if tool.always_recreates(item) && before.is_some() => drop(recreated.insert(item.key.clone())),
                None => {}
            }
        }
        Self { old, new, tool, is_version_bump: false, predecessors, rejections, recreated }
    }

    /// Returns the rollback.
    pub fn reversed(&self) -> Self {
        let successors = self.predecessors.iter().map(|(new, old)| (*old, *new)).collect();
        let reversed = Self::new(self.new.model, self.old.model, self.tool, successors);
        Self { is_version_bump: self.is_version_bump, ..reversed }
    }

    /// Returns what becomes of an object of the old version.
    pub fn fate(&self, old: &Item<'_>) -> Fate {
        let definitions = self.new.definitions(&old.key);
        // Helm deletes an object that leaves the release, even if it returns as a hook or in the directory `crds`.
        let leaves_release = self.tool == DeployTool::Helm
            && self.tool.manages(old)
            && definitions.iter().all(|new| self.tool.stage(new) < Some(Stage::MAIN));
        let tool = self.tool_of(old);
        if !definitions.is_empty() && !leaves_release {
            Fate::Continued
        } else if !(tool.manages(old) || old.document.lender.is_some()) || tool.spares(old) {
            Fate::Spared
        } else if tool.prunes() {
            Fate::Deleted
        } else {
            Fate::Abandoned
        }
    }

    /// Returns the tool that deploys an object. For a borrowed object, that is the tool of another target.
    pub fn tool_of(&self, item: &Item<'_>) -> DeployTool {
        item.document.lender.unwrap_or(self.tool)
    }

    /// Whether an object of the old version is deleted, or would be by a tool that prunes.
    pub fn removes(&self, old: &Item<'_>) -> bool {
        matches!(self.fate(old), Fate::Deleted | Fate::Abandoned)
    }

    /// Returns the stage in which the cluster first rejects an object. The tool applies the other objects of that
    /// stage, but then stops without deleting anything.
    pub fn failing_stage(&self) -> Option<Stage> {
        self.rejections.keys().filter_map(|key| self.tool.stage(self.new.get(key)?)).min()
    }

    /// Returns the old workload that a new workload updates or replaces.
    pub fn predecessor(&self, new: usize) -> Option<&'a Workload> {
        self.predecessors.get(&new).map(|old| &self.old.model.workloads[*old])
    }

    /// Returns the index of the new workload that updates or replaces an old workload.
    pub fn successor(&self, old: usize) -> Option<usize> {
        self.predecessors.iter().find(|(_, predecessor)| **predecessor == old).map(|(new, _)| *new)
    }

    /// Returns each new workload that has a predecessor: its index, the old workload and the new workload.
    pub fn pairs(&self) -> impl Iterator<Item = (usize, &'a Workload, &'a Workload)> {
        let workloads = |new: usize, old: usize| (new, &self.old.model.workloads[old], &self.new.model.workloads[new]);
        self.predecessors.iter().map(move |(new, old)| workloads(*new, *old))
    }

    /// Whether a new workload gets other pods than its predecessor has.
    pub fn replaces_pods(&self, old: &Workload, new: &Workload) -> bool {
        let item = self.old.of(old);
        let is_same = if item.is_from_cluster() { keeps_running_field } else { has_same_field };
        !is_same(&old.object, &new.object, "/spec/template") || item.key != self.new.of(new).key
    }
}
