//! Imitates a deploy tool, such as Helm. Runs the tool's hooks, updates and deletions on a set of objects, in the order
//! that the real tool uses.
//!
//! The result says where the tool fails, and which objects exist afterwards. `tests/compare/helm` checks the result
//! against real Helm and a real kube-apiserver. Nothing here runs a pod. A pod is assumed to succeed if all its
//! required objects exist.

use std::collections::{BTreeMap, BTreeSet};

use squall_collections::Order;
use squall_manifest_files::deploy_order::{Cleanup, Operation, Phase, Stage};
use squall_manifest_files::deploy_tool::{DeployTool, Program, Settings};
use squall_objects::ObjectId;

use super::admission::{self, Rejection};
use super::needs::Need;
use super::release::{Item, Release};

/// The result of one run of a deploy tool. The real tool stops at its first failure, but this result also lists the
/// later failures.
#[derive(Debug, Default)]
pub struct Deploy {
    /// The updates that the cluster rejects.
    pub rejections: BTreeMap<ObjectId, Rejection>,
    /// The other failures, each with the index of the YAML document that causes it.
    pub obstacles: Vec<(usize, Obstacle)>,
    /// The objects that the tool recreates instead of updating.
    pub recreated: BTreeSet<ObjectId>,
    /// The objects that exist when the tool stops.
    pub survivors: BTreeSet<ObjectId>,
    /// Whether the tool reports a failure.
    pub fails: bool,
}

/// Why a deploy tool fails at an object.
#[derive(Debug, Clone)]
pub enum Obstacle {
    /// The object is invalid, whatever the cluster already contains.
    Invalid,
    /// The release has the CRD for the object's kind, but the cluster does not know that kind yet.
    UnknownKind,
    /// The object exists, and does not belong to the Helm release.
    Foreign,
    /// The object exists in the cluster, but not in the release revision that Helm compares against.
    Unrecorded,
    /// The object is a Helm hook, and already exists in the cluster.
    Exists,
    /// The tool waits for a pod that cannot start.
    Lacks(Need),
}

/// The objects in a cluster, each with the manifest that was applied last.
pub struct Cluster<'r, 'a> {
    tool: DeployTool,
    objects: BTreeMap<ObjectId, &'r Item<'a>>,
    /// The version that was deployed last.
    current: Option<&'r Release<'a>>,
}

/// The state of one run of the tool.
struct Run<'c, 'r, 'a> {
    cluster: &'c mut Cluster<'r, 'a>,
    tool: DeployTool,
    operation: Operation,
    release: &'r Release<'a>,
    /// The objects to apply in each stage.
    stages: BTreeMap<Stage, Vec<&'r Item<'a>>>,
    /// The objects that existed at the start.
    initial: BTreeSet<ObjectId>,
    result: Deploy,
}

impl<'r, 'a> Cluster<'r, 'a> {
    /// Returns a cluster in which `release` is installed.
    pub fn with(tool: DeployTool, release: &'r Release<'a>) -> Self {
        let mut cluster = Self { tool, objects: BTreeMap::new(), current: None };
        cluster.deploy(Operation::Install, release);
        // An object that was read from a live cluster exists, even if the simulated installation did not create it. For
        // tools other than Helm, assume that all objects except hooks exist too.
        let is_given = |item: &&Item<'_>| item.is_from_cluster() || (!tool.is_hook(item) && !tool.is_helm());
        cluster.objects.extend(release.items().filter(is_given).map(|item| (item.key.clone(), item)));
        cluster
    }

    /// Runs the tool. Afterwards, the cluster is in the state that it would have if no step had failed.
    pub fn deploy(&mut self, operation: Operation, release: &'r Release<'a>) -> Deploy {
        let tool = self.tool;
        self.objects.retain(|_, item| !item.expires());
        let mut stages: BTreeMap<Stage, Vec<&Item<'_>>> = BTreeMap::new();
        for item in release.sent_by(tool) {
            tool.stages(item, operation).into_iter().for_each(|stage| stages.entry(stage).or_default().push(item));
        }
        let initial = self.objects.keys().cloned().collect();
        let mut run = Run { cluster: self, tool, operation, release, stages, initial, result: Deploy::default() };
        if tool.is_helm() {
            run.helm();
        } else {
            run.sync();
        }
        let mut result = run.result;
        if !result.fails {
            result.survivors = self.objects.keys().cloned().collect();
        }
        self.current = Some(release);
        result
    }
}

impl<'r, 'a> Run<'_, 'r, 'a> {
    /// Follows `pkg/action` of Helm.
    fn helm(&mut self) {
        let operation = self.operation;
        self.stages.remove(&Stage::FIRST).into_iter().flatten().for_each(|item| self.apply(item));
        let mut objects = self.stages.remove(&Stage::MAIN).unwrap_or_default();
        // Restore Helm's order, which is by kind. In `objects`, the documents that the chart renders only in an upgrade
        // come last. Move each of them to where its object is first defined.
        objects.order_by_key(|item| {
            let definitions = self.release.definitions(&item.key);
            definitions.iter().find(|it| self.tool.stage(it) == Some(Stage::MAIN)).map(|it| it.index)
        });
        let mut recorded: BTreeSet<&ObjectId> = self.previous_objects().iter().map(|item| &item.key).collect();
        for item in objects.iter().filter(|_| operation != Operation::Rollback) {
            if self.lacks_kind(item) {
                self.record(item, Obstacle::UnknownKind);
            }
            if self
                .cluster
                .objects
                .get(&item.key)
                .is_some_and(|live| recorded.insert(&item.key) && !self.may_adopt(live))
            {
                self.record(item, Obstacle::Foreign);
            }
        }
        let is_refused = operation == Operation::Upgrade && self.release.model.target.refusal.is_some();
        self.stop_if(is_refused || self.has_failure(), &[]);
        self.helm_hooks(Phase::Before);
        for item in &objects {
            // If the chart defines an object several times, Helm sends each definition. `objects` has only the last
            // one, so assume that an earlier definition has created the object.
            if operation == Operation::Upgrade && self.release.repeats(self.tool, &item.key) && !self.is_invalid(item) {
                self.cluster.objects.entry(item.key.clone()).or_insert(item);
            }
            let exists = self.cluster.objects.contains_key(&item.key);
            let is_unrecorded = exists && !recorded.contains(&item.key) && !self.tool.has(Settings::UPDATE_UNRECORDED);
            if is_unrecorded {
                self.record(item, Obstacle::Unrecorded);
            }
            // Helm stops at once if an object is `Unrecorded` or cannot be created. After a failed update, it continues
            // with the other objects.
            self.stop_if(is_unrecorded || (!exists && self.is_invalid(item)), &[]);
            self.apply(item);
        }
        self.stop_if(self.has_failure(), &[]);
        let kept: BTreeSet<&ObjectId> = objects.iter().map(|item| &item.key).collect();
        recorded.difference(&kept).for_each(|key| self.prune(key));
        self.helm_hooks(Phase::After);
    }

    /// Runs the hooks of one event, such as `pre-upgrade`. Helm waits for each hook, and sorts hooks of equal weight by
    /// name.
    fn helm_hooks(&mut self, phase: Phase) {
        let stages = self.stages.iter().filter(|(stage, _)| stage.phase == phase);
        let mut hooks = Vec::from_iter(stages.flat_map(|(stage, items)| items.iter().map(|item| (stage.wave, *item))));
        hooks.order_by_key(|(weight, hook)| (*weight, hook.name(), hook.is_task()));
        let mut temporary = Vec::new();
        for (_, hook) in hooks {
            let stays = self.cluster.objects.contains_key(&hook.key) && !self.tool.always_recreates(hook);
            if stays && !hook.name().is_empty() && !self.tool.has(Settings::SERVER_SIDE) {
                self.record(hook, Obstacle::Exists);
            } else {
                self.apply(hook);
            }
            self.stop_if(self.has_failure(), &[]);
            if hook.is_task() && !stays {
                self.wait_for(hook);
                let failed = self.tool.cleans_up(hook, Cleanup::Failed).then_some(&hook.key);
                let earlier = temporary.iter().copied().filter(|_| !self.tool.has(Settings::LEAVE_HOOKS));
                self.stop_if(self.has_failure(), &Vec::from_iter(earlier.chain(failed)));
            }
            temporary.extend(self.tool.cleans_up(hook, Cleanup::Succeeded).then_some(&hook.key));
        }
        for key in temporary {
            self.cluster.objects.remove(key);
        }
    }

    /// Applies the stages as Argo CD does. kubectl and Flux have only one stage, and wait for nothing.
    fn sync(&mut self) {
        let tool = self.tool;
        let mut removed: BTreeMap<Stage, Vec<&ObjectId>> = BTreeMap::new();
        for old in self.previous_objects().into_iter().filter(|old| self.release.get(&old.key).is_none()) {
            removed.entry(tool.deletion_stage(old)).or_default().push(&old.key);
            self.stages.entry(tool.deletion_stage(old)).or_default();
        }
        for (stage, items) in std::mem::take(&mut self.stages) {
            items.iter().for_each(|item| self.apply(item));
            self.stop_if(self.has_failure(), &[]);
            removed.remove(&stage).into_iter().flatten().for_each(|key| self.prune(key));
            for item in items.iter().filter(|item| tool.waits_for_workloads() && item.lender.is_none()) {
                self.wait_for(item);
            }
            self.stop_if(self.has_failure(), &[]);
        }
        self.cluster.objects.retain(|_, item| !tool.cleans_up(item, Cleanup::Succeeded));
        // Flux tries all objects in a dry run first, so a failure changes nothing.
        if tool.program == Program::Flux && self.result.fails {
            self.result.survivors.clone_from(&self.initial);
        }
    }

    fn apply(&mut self, item: &'r Item<'a>) {
        if self.tool.always_recreates(item) {
            self.cluster.objects.remove(&item.key);
        }
        let live = self.cluster.objects.get(&item.key).copied();
        if live.is_some() && self.tool.only_creates(item) {
            return;
        }
        if self.is_invalid(item) {
            return self.record(item, Obstacle::Invalid);
        }
        let updated = live.filter(|_| item.lender.is_none() && !item.name().is_empty());
        // If an upgrade only drops `clusterIP: None`, the Service stays headless. A rollback that restores the field
        // then changes nothing, and is not rejected.
        let is_real = |it: &Rejection| {
            self.operation != Operation::Rollback || it.field != "/spec/clusterIP" || self.tool.forces(item)
        };
        match updated.and_then(|live| admission::reject(live, item, self.tool)).filter(is_real) {
            Some(rejection) if !self.tool.forces(item) => {
                self.result.rejections.insert(item.key.clone(), rejection);
            }
            None if live.is_some() || !self.initial.contains(&item.key) => {}
            Some(_) | None => drop(self.result.recreated.insert(item.key.clone())),
        }
        self.cluster.objects.insert(item.key.clone(), item);
    }

    fn prune(&mut self, key: &ObjectId) {
        if self.tool.prunes() && self.cluster.objects.get(key).is_some_and(|live| !self.tool.spares(live)) {
            self.cluster.objects.remove(key);
        }
    }

    /// Records an obstacle if the pods of `item` need a missing object or key. An object is assumed to exist if neither
    /// the old nor the new version defines it.
    fn wait_for(&mut self, item: &Item<'_>) {
        let is_missing = |need: &Need| match self.cluster.objects.get(&need.object) {
            _ if need.is_optional => false,
            // If the object has no data at all, assume that a controller fills it.
            Some(live) => {
                need.key.as_ref().is_some_and(|key| !live.data().is_empty() && !live.data().contains_key(key))
            }
            None => match self.release.get(&need.object) {
                Some(defined) => !self.is_invalid(defined),
                None => {
                    self.cluster.current.is_some_and(|old| old.get(&need.object).is_some())
                        && !self.release.model.may_generate_secret(&need.object)
                }
            },
        };
        let starts_pods = !item.key.is("CronJob") && item.replicas() != Some(0);
        if let Some(need) = item.needs().into_iter().find(|need| starts_pods && is_missing(need)) {
            self.record(item, Obstacle::Lacks(need));
        }
    }

    /// Returns the previous version's objects that the tool manages.
    fn previous_objects(&self) -> Vec<&'r Item<'a>> {
        let items = self.cluster.current.into_iter().flat_map(|release| release.sent_by(self.tool));
        items.filter(|item| self.tool.manages(item) && !item.is_install_only).collect()
    }

    fn may_adopt(&self, live: &Item<'_>) -> bool {
        self.tool.has(Settings::TAKE_OBJECTS)
            || self.tool.manages(live)
            || (live.lender.is_some() && live.creator().is_none())
            || !live.annotation("meta.helm.sh/release-name").is_empty()
    }

    fn lacks_kind(&self, item: &Item<'_>) -> bool {
        let defines = |other: &Item<'_>| {
            other.content.definition().is_some_and(|it| {
                it.kind == item.key.kind && it.api_versions.iter().any(|version| version == item.text("/apiVersion"))
            })
        };
        let definition = || self.release.kind_definitions().find(|other| defines(other));
        item.object.is_none()
            && definition().is_some_and(|it| self.cluster.objects.get(&it.key).is_none_or(|live| !defines(live)))
    }

    /// Whether a cluster rejects an object. The objects of the installed version are assumed to be valid.
    fn is_invalid(&self, item: &Item<'_>) -> bool {
        self.cluster.current.is_some() && self.release.model.refused.contains(&item.index)
    }

    fn record(&mut self, item: &Item<'_>, obstacle: Obstacle) {
        self.result.obstacles.push((item.index, obstacle));
    }

    fn has_failure(&self) -> bool {
        !self.result.obstacles.is_empty() || !self.result.rejections.is_empty()
    }

    /// At the first failure, records which objects the real tool would leave behind. The tool removes the `deleted`
    /// hooks before it stops.
    fn stop_if(&mut self, has_failed: bool, deleted: &[&ObjectId]) {
        if has_failed && !std::mem::replace(&mut self.result.fails, true) {
            self.result.survivors = self.cluster.objects.keys().cloned().collect();
            for key in deleted {
                self.result.survivors.remove(key);
            }
        }
    }
}
