//! The step from one version of the manifests to another: what a deploy tool updates, fails to update, and deletes.

use std::collections::BTreeMap;
use std::ops::Deref;

use squall_collections::CollectMap;
use squall_manifest_files::deploy_order::{Operation, Stage};
use squall_manifest_files::deploy_tool::{DeployTool, Program, Settings};
use squall_manifest_files::target::{Disposal, OtherVersion};
use squall_manifest_model::{Model, Workload};

use super::deploy::{Cluster, Deploy};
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
    /// Maps each new workload to the old workload that it updates or replaces. Both are given by index.
    pub predecessors: BTreeMap<usize, usize>,
    deploy: Deploy,
}

impl Deref for Transition<'_> {
    type Target = Deploy;

    fn deref(&self) -> &Deploy {
        &self.deploy
    }
}

/// What becomes of an object of the old version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fate {
    /// The new version has the object too.
    Continued,
    /// The tool deletes the object.
    Deleted,
    /// The object stays, but only because the tool does not prune.
    Abandoned,
    /// The object stays, because an annotation protects it or because it never was a part of the release.
    Spared,
}

impl<'a> Transition<'a> {
    /// Returns the upgrade that `model` describes; `None` if there is only one version.
    pub fn of(model: &'a Model) -> Option<Self> {
        let upgrade = model.upgrade.as_ref()?;
        let is_version_bump = matches!(model.target.other_version, Some(OtherVersion::Next(_)));
        let (old, new) = if is_version_bump { (model, &*upgrade.other) } else { (&*upgrade.other, model) };
        Some(Self { is_version_bump, ..Self::new(old, new, model.target.tool, upgrade.predecessors.clone()) })
    }

    /// Returns the step between any two models.
    pub fn new(old: &'a Model, new: &'a Model, tool: DeployTool, predecessors: BTreeMap<usize, usize>) -> Self {
        let (old, new) = (Release::new(old), Release::new(new));
        let is_installed = old.items().next().is_some();
        let operation = if is_installed { Operation::Upgrade } else { Operation::Install };
        let deploy = Cluster::with(tool, &old).deploy(operation, &new);
        Self { old, new, tool, is_version_bump: false, predecessors, deploy }
    }

    /// Returns the rollback.
    pub fn reversed(&self) -> Self {
        let predecessors = self.predecessors.iter().map(|(new, old)| (*old, *new)).collect_map();
        let deploy = self.after_upgrade_to(&self.new).deploy(Operation::Rollback, &self.old);
        let (old, new) = (Release::new(self.new.model), Release::new(self.old.model));
        Self { old, new, tool: self.tool, is_version_bump: self.is_version_bump, predecessors, deploy }
    }

    /// Returns the result of the upgrade, assuming that the old version was itself deployed by an upgrade. An earlier
    /// upgrade leaves different hooks in the cluster than an installation does.
    pub fn after_earlier_upgrade(&self) -> Deploy {
        self.after_upgrade_to(&self.old).deploy(Operation::Upgrade, &self.new)
    }

    fn after_upgrade_to<'r>(&'r self, release: &'r Release<'a>) -> Cluster<'r, 'a> {
        let mut cluster = Cluster::with(self.tool, &self.old);
        cluster.deploy(Operation::Upgrade, release);
        cluster
    }

    /// Whether the tool changes nothing at all, because its dry run fails.
    pub fn applies_nothing(&self) -> bool {
        self.tool.program == Program::Flux && !self.rejections.is_empty()
    }

    /// Returns the manifest's replica count, if the upgrade writes it over a higher count that an autoscaler has set.
    pub fn resets_replicas(&self, old: &Workload, new: &Workload) -> Option<i32> {
        let (before, after) = (self.old.of(old), self.new.of(new));
        let is_applied = !self.tool.has(Settings::KEEP_REPLICAS) && !self.rejections.contains_key(&after.key);
        new.declared_replicas.filter(|count| is_applied && before.scaled_to.min(after.scaled_to) > Some(*count))
    }

    /// Returns what becomes of an object of the old version.
    pub fn fate(&self, old: &Item<'_>) -> Fate {
        let definitions = self.new.definitions(&old.key);
        // Helm deletes an object that leaves the release. It does so even if the new chart has the object as a hook or
        // in the directory `crds`.
        let leaves_release = self.tool.is_helm()
            && definitions.iter().all(|new| new.stand_in.is_none())
            && self.tool.manages(old)
            && definitions.iter().all(|new| self.tool.stage(new) < Some(Stage::MAIN));
        let tool = self.tool_of(old);
        // Before Helm deletes an object, it looks for `helm.sh/resource-policy: keep` on the live object. If a hook has
        // replaced the object by then, Helm sees the hook's annotation.
        let is_kept_hook =
            definitions.iter().any(|new| tool.is_hook(new) && tool.stage(new).is_some() && tool.spares(new));
        if !definitions.is_empty() && (!leaves_release || is_kept_hook) {
            Fate::Continued
        } else if !(tool.manages(old) || old.document.lender.is_some())
            || tool.spares(old)
            || old.disposal == Some(Disposal::Orphaned)
        {
            Fate::Spared
        } else if tool.prunes() || old.creator().is_some_and(|creator| self.new.get(creator).is_some()) {
            Fate::Deleted
        } else {
            Fate::Abandoned
        }
    }

    /// Returns the old version of an object. The old and the new name may differ in their suffix, such as a hash or a
    /// revision.
    pub fn counterpart(&self, new: &Item<'_>) -> Option<&Item<'a>> {
        self.old.get(&new.key).or_else(|| {
            let (stem, _) = new.key.name.rsplit_once('-')?;
            let mut similar =
                self.old.items().filter(|old| old.key.kind == new.key.kind && old.key.namespace == new.key.namespace);
            similar.find(|old| {
                old.key.name.rsplit_once('-').is_some_and(|it| it.0 == stem) && self.new.get(&old.key).is_none()
            })
        })
    }

    /// Returns the objects of the new version that an upgrade applies. Returns nothing for a first installation.
    pub fn applied(&self) -> impl Iterator<Item = &Item<'a>> {
        let is_upgrade = self.old.items().next().is_some();
        self.new.items().filter(move |item| is_upgrade && item.lender.is_none() && self.tool.stage(item).is_some())
    }

    /// Returns the tool that deploys an object. The manifests may need an object that another chart or overlay defines.
    /// That chart or overlay may use a different tool.
    pub fn tool_of(&self, item: &Item<'_>) -> DeployTool {
        item.document.lender.unwrap_or(self.tool)
    }

    /// Whether the upgrade deletes an old object, or would delete it if the tool pruned.
    pub fn removes(&self, old: &Item<'_>) -> bool {
        matches!(self.fate(old), Fate::Deleted | Fate::Abandoned)
    }

    /// Returns the first stage of the deployment, such as an Argo CD sync wave, in which the cluster rejects an object.
    /// The tool applies the other objects of that stage, but then stops without deleting anything.
    pub fn failing_stage(&self) -> Option<Stage> {
        if self.applies_nothing() {
            return Some(Stage::FIRST);
        }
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

    /// Returns `(index, old, new)` for each new workload that has a predecessor. `index` is the index of `new`.
    pub fn pairs(&self) -> impl Iterator<Item = (usize, &'a Workload, &'a Workload)> {
        let workloads = |new: usize, old: usize| (new, &self.old.model.workloads[old], &self.new.model.workloads[new]);
        self.predecessors.iter().map(move |(new, old)| workloads(*new, *old))
    }

    /// Whether the upgrade from `old` to `new` replaces the pods.
    pub fn replaces_pods(&self, old: &Workload, new: &Workload) -> bool {
        let item = self.old.of(old);
        let is_same = if item.is_from_cluster() { keeps_running_field } else { has_same_field };
        !is_same(&old.object, &new.object, "/spec/template")
            || item.key != self.new.of(new).key
            || self.recreated.contains(&item.key)
    }
}
