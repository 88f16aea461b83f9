//! The arms of the checks `upgrade` and `rollback`.
//!
//! The arm of each namespace imitates the deploy tool: it installs the old version, and applies the new one in stages.
//! The arm of each workload sends requests meanwhile, and waits for the new pods.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use squall_lab::scenario::{Arm, Condition, Step};
use squall_manifest_files::deploy_order::Stage;
use squall_manifest_model::{Strategy, Workload};
use squall_objects::ObjectId;

use super::arms::{Parts, Window, WorkloadArm};
use super::batch::Batch;
use super::objects::{ClusterManifests, append};
use super::setup::Setup;
use super::step::{
    DEPLOYED, allow_failure, apply, apply_objects, arm, barrier, barrier_after, ctl, pause, rolled_out, started, wait,
};
use super::steps::{AFTERMATH_SECONDS, Script, finish};
use super::upgrade_objects::{Adapted, Versions, hook_pod, keeps_address};
use super::{clients, timing};
use crate::check::Check;
use crate::upgrade::{Fate, Transition};

/// How long a hook is assumed to run, in seconds.
const HOOK_SECONDS: u64 = 10;
/// How long requests continue to a workload whose pods the upgrade does not replace, in seconds.
const OBSERVATION_SECONDS: u64 = 10;

/// One run of the deploy tool.
struct Deploy<'a> {
    /// `upgrade` or `rollback`.
    check: Check,
    transition: &'a Transition<'a>,
    from: &'a [Adapted],
    to: &'a [Adapted],
}

/// Builds the arms, and collects the files that they apply.
struct Builder<'a> {
    check: Check,
    files: BTreeMap<String, String>,
    deploys: &'a [Deploy<'a>],
}

/// Returns the arms, the files and the images of a check with two versions.
pub(super) fn parts(transition: &Transition<'_>, batch: &Batch, check: Check, setup: Setup, rate: u32) -> Parts {
    let Versions { old, new, old_batch, images, real_secrets } = Versions::new(transition, batch, check);
    let rollback = (check == Check::Rollback).then(|| transition.reversed());
    let mut deploys = vec![Deploy { check: Check::Upgrade, transition, from: &old, to: &new }];
    deploys.extend(rollback.iter().map(|transition| Deploy { check, transition, from: &new, to: &old }));
    let mut builder = Builder { check, files: BTreeMap::new(), deploys: &deploys };

    let deployment = &ClusterManifests::default();
    let prepare = |model, batch| Script { model, batch, check, setup, rate, deployment }.prepare_cluster();
    let mut preparation = [prepare(transition.old.model, &old_batch), prepare(transition.new.model, batch)].concat();
    let cluster_scoped: BTreeMap<ObjectId, &Adapted> =
        in_namespace(&old, "").chain(in_namespace(&new, "")).map(|object| (object.key(), object)).collect();
    preparation.extend(builder.apply("cluster", cluster_scoped.into_values()));
    let namespaces: BTreeSet<&str> = old.iter().chain(&new).map(|object| object.origin.namespace.as_str()).collect();
    let namespaces = namespaces.into_iter().filter(|namespace| !namespace.is_empty());
    let mut arms: Vec<Arm> =
        namespaces.map(|namespace| builder.namespace_arm(namespace, std::mem::take(&mut preparation))).collect();
    let namespace_arms = arms.len();
    let mut workloads = Vec::new();
    for (index, old, new) in transition.pairs().filter(|(index, ..)| batch.deployed.contains(index)) {
        let is_observed = batch.observed.contains(&index);
        let was_reachable = old.entry.as_ref().is_some_and(|entry| entry.container_port.is_some());
        let load = match keeps_address(transition, batch, old) {
            true => clients::main_load(transition.old.model, old, rate),
            false => clients::main_load(transition.new.model, new, rate),
        };
        let load = load.filter(|_| is_observed && was_reachable);
        let (steps, window) = builder.workload_steps(old, new, load);
        let observed = WorkloadArm {
            workload: index,
            arm: arms.len(),
            window: Some(window),
            setup_steps: window.start,
            has_one_pod: new.has_one_pod(),
        };
        workloads.extend(is_observed.then_some(observed));
        arms.push(arm(new.title.clone(), &new.object.namespace, steps));
    }
    Parts { arms, namespace_arms, workloads, clients: Vec::new(), files: builder.files, images, real_secrets }
}

fn in_namespace<'a>(objects: &'a [Adapted], namespace: &'a str) -> impl Iterator<Item = &'a Adapted> {
    objects.iter().filter(move |object| object.origin.namespace == namespace)
}

fn barrier_applied(check: Check) -> Step {
    barrier(&format!("the {check} is applied"))
}

fn delete(object: &Value) -> Step {
    let ObjectId { kind, name, .. } = ObjectId::of(object, "");
    allow_failure(ctl(&["delete", &kind.to_lowercase(), &name, "--wait=false", "--ignore-not-found"]))
}

impl Builder<'_> {
    /// Returns the steps that apply objects from new files.
    fn apply<'a>(&mut self, name: &str, objects: impl Iterator<Item = &'a Adapted>) -> Vec<Step> {
        let [services, others] = [".services", ""].map(|part| format!("{}.{name}{part}.yaml", self.check));
        // Server-side apply replaces a selector as a whole, and would drop the hash that an Argo Rollout has added.
        let has_rollout = self.deploys[0].transition.new.model.workloads.iter().any(|one| one.rollout().is_some());
        for object in objects {
            let file = if has_rollout && object.origin.is("Service") { &services } else { &others };
            append(&mut self.files, file.clone(), &object.json);
        }
        let client_side = self.files.contains_key(&services).then(|| allow_failure(ctl(&["apply", "-f", &services])));
        client_side.into_iter().chain(self.files.contains_key(&others).then(|| apply(&others))).collect()
    }

    fn namespace_arm(&mut self, namespace: &str, mut steps: Vec<Step>) -> Arm {
        steps.push(barrier("the cluster is prepared"));
        steps.extend(self.apply(&format!("install-in-{namespace}"), in_namespace(self.deploys[0].from, namespace)));
        steps.push(barrier(DEPLOYED));
        for deploy in self.deploys {
            steps.push(barrier(deploy.check.name()));
            for (number, stage) in (1..).zip(deploy.stages()) {
                let updates =
                    || in_namespace(deploy.to, namespace).filter(|object| deploy.update_stage(object) == Some(stage));
                let recreated = updates().filter(|object| deploy.transition.recreated.contains(&object.origin));
                steps.extend(recreated.map(|object| delete(&object.json)));
                steps.extend(self.apply(&format!("{}-{number}-in-{namespace}", deploy.check), updates()));
                let removed =
                    in_namespace(deploy.from, namespace).filter(|object| deploy.deletion_stage(object) == Some(stage));
                steps.extend(removed.map(|object| delete(&object.json)));
                steps.extend(deploy.run_hooks(stage, namespace));
                let awaited = updates().filter(|_| deploy.transition.tool.waits_for_workloads());
                steps.extend(awaited.filter_map(|object| deploy.wait_for(&object.origin)));
                steps.push(barrier(&format!("stage {number} of the {} is over", deploy.check)));
            }
            steps.push(barrier_applied(deploy.check));
        }
        steps.push(barrier_after(self.check));
        arm(format!("namespace+{namespace}"), namespace, steps)
    }

    /// Returns the steps of a workload's arm, and the range of them that belongs to the last deploy.
    fn workload_steps(&self, old: &Workload, new: &Workload, load: Option<Step>) -> (Vec<Step>, Window) {
        let mut steps = vec![barrier(DEPLOYED), started(old)];
        steps.extend(load);
        let mut start = 0;
        for (deploy, (from, to)) in self.deploys.iter().zip([(old, new), (new, old)]) {
            start = steps.len();
            steps.extend([barrier(deploy.check.name()), barrier_applied(deploy.check)]);
            let rollout = deploy.wait_for(&deploy.transition.new.of(to).key);
            let has_new_pods = rollout.is_some() && deploy.transition.replaces_pods(from, to);
            steps.extend(rollout);
            // Wait for the old pods to exit, which would otherwise hide an outage of the rollback.
            if has_new_pods && deploy.check != self.check {
                let key = &deploy.transition.old.of(from).key;
                let old_pods = deploy.from.iter().filter(|object| object.origin == *key);
                let ending = old_pods.filter(|object| {
                    deploy.transition.new.get(key).is_some() || deploy.deletion_stage(object).is_some()
                });
                steps.extend(
                    ending.map(|old| wait(Condition::Gone { image: old.image() }, timing::rollout_timeout(from))),
                );
            }
            steps.push(pause(if has_new_pods { AFTERMATH_SECONDS } else { OBSERVATION_SECONDS }));
        }
        steps.push(barrier_after(self.check));
        let end = steps.len() - 1;
        (steps, Window { start, end })
    }
}

impl Deploy<'_> {
    /// Returns the stages in which something happens in the test cluster.
    fn stages(&self) -> BTreeSet<Stage> {
        let updates = self.to.iter().filter_map(|object| self.update_stage(object));
        let deletions = self.from.iter().filter_map(|object| self.deletion_stage(object));
        updates.chain(deletions).chain(self.hooks().map(|(stage, _)| stage)).collect()
    }

    fn is_reached(&self, stage: Stage) -> bool {
        self.transition.failing_stage().is_none_or(|failing| stage <= failing)
    }

    /// Returns when an object is applied; `None` if it is unchanged, rejected, or after the stage that fails.
    fn update_stage(&self, object: &Adapted) -> Option<Stage> {
        let transition = self.transition;
        let is_unchanged = self.from.iter().any(|old| old.origin == object.origin && old.json == object.json)
            && !transition.recreated.contains(&object.origin);
        let stage = match transition.new.get(&object.origin) {
            _ if is_unchanged || transition.rejections.contains_key(&object.origin) => return None,
            // A task of real programs has run with the installation, and cannot be updated.
            Some(item) if item.is_task() && self.from.iter().any(|old| old.origin == object.origin) => return None,
            Some(item) => transition.tool.stage(item)?,
            None => Stage::FIRST,
        };
        Some(stage).filter(|stage| self.is_reached(*stage))
    }

    /// Returns when an old object is deleted; `None` if it stays.
    fn deletion_stage(&self, object: &Adapted) -> Option<Stage> {
        let transition = self.transition;
        let item = transition.old.get(&object.origin).filter(|item| transition.fate(item) == Fate::Deleted)?;
        // Keep what the new version has a stand-in for. The rules say whether it would be missed.
        let is_replaced = self.to.iter().any(|new| new.key() == object.key());
        let stage = transition.tool.deletion_stage(item);
        (!is_replaced && transition.failing_stage().is_none_or(|failing| stage < failing)).then_some(stage)
    }

    /// Returns the pods of the hooks that can affect requests. A rollback runs them only if it is an ordinary sync.
    fn hooks(&self) -> impl Iterator<Item = (Stage, Value)> {
        let tool = self.transition.tool;
        let runs_hooks = self.check == Check::Upgrade || tool.waits_for_workloads();
        let hooks = self.transition.new.items().filter(move |item| runs_hooks && tool.is_hook(item) && item.is_task());
        let pods = hooks.filter_map(move |hook| tool.stage(hook).zip(hook_pod(self.transition, hook)));
        pods.filter(|(stage, _)| self.is_reached(*stage))
    }

    fn run_hooks(&self, stage: Stage, namespace: &str) -> Vec<Step> {
        // A quota may reject the pod, which has no requests.
        let is_admitted = [&self.transition.old, &self.transition.new]
            .iter()
            .all(|release| !release.model.quota_namespaces.contains(namespace));
        let own =
            self.hooks().filter(|(own, pod)| is_admitted && *own == stage && pod["metadata"]["namespace"] == namespace);
        own.flat_map(|(_, pod)| [apply_objects([pod.clone()]), pause(HOOK_SECONDS), delete(&pod)]).collect()
    }

    /// Returns a step that waits for the new version of a workload; `None` if this deploy starts no rollout of it.
    fn wait_for(&self, key: &ObjectId) -> Option<Step> {
        let release = &self.transition.new;
        let object = self.to.iter().find(|object| object.origin == *key && self.update_stage(object).is_some())?;
        let workload = release.model.workloads.iter().find(|workload| release.of(workload).key == *key)?;
        let rolls = workload.strategy != Strategy::Manual && workload.hang().is_none();
        let slowest_old = self.transition.old.model.workloads.iter().filter(|old| old.title == workload.title);
        let timeout = slowest_old.chain([workload]).map(timing::rollout_timeout).sum();
        rolls.then(|| finish(workload, rolled_out(workload, Some(object.image())), timeout))
    }
}
