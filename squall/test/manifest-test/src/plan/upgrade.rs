//! Plans the checks `upgrade` and `rollback`. A plan consists of [`Arm`]s, which are lists of steps that run in
//! parallel.
//!
//! Each namespace has an arm that imitates the deploy tool, such as Helm. This arm installs the old version, and
//! applies the new one in stages. Each workload has an arm that sends requests meanwhile, and waits for the new pods.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use squall_lab::scenario::{Arm, Condition, Step};
use squall_manifest_files::deploy_order::{Operation, Phase, Stage};
use squall_manifest_files::target::Document;
use squall_manifest_model::{Strategy, Workload};
use squall_objects::ObjectId;

use super::arms::{Parts, Window, WorkloadArm};
use super::batch::Batch;
use super::objects::{ClusterManifests, append};
use super::setup::Setup;
use super::size::tested_replicas;
use super::step::{
    DEPLOYED, allow_failure, apply, apply_objects, arm, barrier, barrier_after, ctl, pause, rolled_out, scale, started,
    wait,
};
use super::steps::{Script, aftermath, finish};
use super::tasks::{self, Task};
use super::upgrade_objects::{Adapted, Versions, hook_pod, keeps_address};
use super::{clients, timing};
use crate::check::Check;
use crate::upgrade::{Fate, Transition};

/// How long a hook of the deploy tool is assumed to run, in seconds.
const HOOK_SECONDS: u64 = 10;
/// How long an autoscaler may take to notice that its workload has too few pods, in seconds.
const AUTOSCALER_SECONDS: u64 = 15;
/// How long to pause after a Job or a hook with real images, in seconds. Requests continue during the pause.
const AFTER_TASK_SECONDS: u64 = 3;
/// If an upgrade replaces none of a workload's pods, requests continue for this many seconds.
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

/// Returns the arms, the files and the images of the check `upgrade` or `rollback`.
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
    let tasks = [transition.old.model, transition.new.model].into_iter().flat_map(Task::running);
    let mut namespaces: BTreeSet<&str> = tasks.map(|task| task.object.namespace.as_str()).collect();
    namespaces.extend(old.iter().chain(&new).map(|object| object.origin.namespace.as_str()));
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
    /// Writes `objects` to new files, and returns the steps that apply those files.
    fn apply<'a>(&mut self, name: &str, objects: impl Iterator<Item = &'a Adapted>) -> Vec<Step> {
        let [services, others] = [".services", ""].map(|part| format!("{}.{name}{part}.yaml", self.check));
        // With an Argo Rollout, apply Services client-side. Server-side apply replaces a selector as a whole, and would
        // drop the pod template hash that the Rollout has added to it.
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
        let Deploy { transition, from, .. } = self.deploys[0];
        let objects = from.iter().map(|object| &object.json);
        let ordered = tasks::install(transition.old.model, namespace, objects, self.check.name(), &mut self.files);
        steps.extend(
            ordered.unwrap_or_else(|| self.apply(&format!("install-in-{namespace}"), in_namespace(from, namespace))),
        );
        steps.push(barrier(DEPLOYED));
        for deploy in self.deploys {
            steps.push(barrier(deploy.check.name()));
            for (number, stage) in (1..).zip(deploy.stages()) {
                let updates =
                    || in_namespace(deploy.to, namespace).filter(|object| deploy.update_stage(object) == Some(stage));
                let recreated = updates().filter(|object| deploy.transition.recreated.contains(&object.origin));
                // Update a Service in place instead of recreating it, where possible. A recreated Service gets a new
                // address. Real clients would look that address up, but the test's clients would keep the old address.
                let keeps_service = |new: &Adapted| {
                    let is_alike = |old: &Adapted| old.json["spec"]["clusterIP"] == new.json["spec"]["clusterIP"];
                    new.origin.is("Service") && deploy.from.iter().any(|old| old.origin == new.origin && is_alike(old))
                };
                steps.extend(recreated.filter(|object| !keeps_service(object)).map(|object| delete(&object.json)));
                let sent: Vec<Adapted> = updates().map(|object| deploy.as_sent(object)).collect();
                steps.extend(self.apply(&format!("{}-{number}-in-{namespace}", deploy.check), sent.iter()));
                let removed =
                    in_namespace(deploy.from, namespace).filter(|object| deploy.deletion_stage(object) == Some(stage));
                steps.extend(removed.map(|object| delete(&object.json)));
                steps.extend(deploy.run_hooks(stage, namespace));
                let file = format!("{}.{}-{number}-in-{namespace}.tasks.yaml", self.check, deploy.check);
                steps.extend(deploy.run_tasks(stage, namespace, file, &mut self.files));
                // Do not wait for a workload if the deploy resets its replica count. The workload's arm restores the
                // count later, as an autoscaler would.
                let awaited = updates()
                    .filter(|it| deploy.transition.tool.waits_for_workloads() && deploy.reset(&it.origin).is_none());
                steps.extend(awaited.filter_map(|object| deploy.wait_for(&object.origin)));
                steps.push(barrier(&format!("stage {number} of the {} is over", deploy.check)));
            }
            steps.push(barrier_applied(deploy.check));
        }
        steps.push(barrier_after(self.check));
        arm(format!("namespace+{namespace}"), namespace, steps)
    }

    /// Returns the steps of a workload's arm, and the range of steps that belongs to the last deploy.
    fn workload_steps(&self, old: &Workload, new: &Workload, load: Option<Step>) -> (Vec<Step>, Window) {
        let mut steps = vec![barrier(DEPLOYED), started(old)];
        steps.extend(load);
        let mut start = 0;
        for (deploy, (from, to)) in self.deploys.iter().zip([(old, new), (new, old)]) {
            start = steps.len();
            steps.extend([barrier(deploy.check.name()), barrier_applied(deploy.check)]);
            let rollout = deploy.wait_for(&deploy.transition.new.of(to).key);
            let has_new_pods = rollout.is_some() && deploy.transition.replaces_pods(from, to);
            if rollout.is_some() && deploy.reset(&deploy.transition.new.of(to).key).is_some() {
                steps.extend([pause(AUTOSCALER_SECONDS), allow_failure(scale(to, tested_replicas(to)))]);
            }
            steps.extend(rollout);
            // Wait for the old pods to exit before the rollback. Otherwise they would keep serving, and hide an outage.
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
            steps.push(if has_new_pods { aftermath(to, deploy.check) } else { pause(OBSERVATION_SECONDS) });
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
        let tasks = self.tasks().filter_map(|task| self.stage_of(task.document));
        updates.chain(deletions).chain(tasks).chain(self.hooks().map(|(stage, _)| stage)).collect()
    }

    /// Returns the first stage in which this deploy applies `object`.
    fn stage_of(&self, object: &Document) -> Option<Stage> {
        let operation = if self.check == Check::Rollback { Operation::Rollback } else { Operation::Upgrade };
        self.transition.tool.stages(object, operation).first().copied()
    }

    /// If the deploy scales an autoscaled workload down, returns the new number of pods.
    fn reset(&self, key: &ObjectId) -> Option<i32> {
        let (_, old, new) = self.transition.pairs().find(|(.., new)| self.transition.new.of(new).key == *key)?;
        self.transition.resets_replicas(old, new).filter(|count| *count < tested_replicas(new))
    }

    fn as_sent(&self, object: &Adapted) -> Adapted {
        let mut object = object.clone();
        self.reset(&object.origin).into_iter().for_each(|count| object.json["spec"]["replicas"] = count.into());
        object
    }

    fn is_reached(&self, stage: Stage) -> bool {
        self.transition.failing_stage().is_none_or(|failing| stage <= failing)
    }

    /// Returns the stage in which `object` is applied. Returns `None` if the object is unchanged or rejected, or if an
    /// earlier stage fails.
    fn update_stage(&self, object: &Adapted) -> Option<Stage> {
        let transition = self.transition;
        let is_unchanged = self.from.iter().any(|old| old.origin == object.origin && old.json == object.json)
            && !transition.recreated.contains(&object.origin);
        let stage = match transition.new.get(&object.origin) {
            _ if is_unchanged || transition.rejections.contains_key(&object.origin) => return None,
            // If pods run real programs, this Job or Pod already ran during the installation, and cannot be updated.
            Some(item) if item.is_task() && self.from.iter().any(|old| old.origin == object.origin) => return None,
            Some(item) if transition.tool.only_creates(item) && transition.old.get(&item.key).is_some() => return None,
            Some(item) => self.stage_of(item)?,
            None => Stage::FIRST,
        };
        Some(stage).filter(|stage| self.is_reached(*stage))
    }

    /// Returns when an old object is deleted; `None` if it stays.
    fn deletion_stage(&self, object: &Adapted) -> Option<Stage> {
        let transition = self.transition;
        let item = transition.old.get(&object.origin).filter(|item| transition.fate(item) == Fate::Deleted)?;
        // If the new version refers to this object without defining it, a placeholder takes the object's place and must
        // not be deleted. Whether the deletion would do harm is left to Squall's static rules.
        let is_replaced = self.to.iter().any(|new| new.key() == object.key());
        let stage = transition.tool.deletion_stage(item);
        (!is_replaced && transition.failing_stage().is_none_or(|failing| stage < failing)).then_some(stage)
    }

    /// Returns a simulated pod for each hook that can affect requests.
    fn hooks(&self) -> impl Iterator<Item = (Stage, Value)> {
        let tool = self.transition.tool;

        let hooks = self.transition.new.items().filter(move |item| tool.is_hook(item) && item.is_task());
        let real = Task::running(self.transition.new.model);
        let hooks = hooks.filter(move |hook| real.iter().all(|task| task.object.document != hook.index));
        let pods = hooks.filter_map(move |hook| self.stage_of(hook).zip(hook_pod(self.transition, hook)));
        pods.filter(|(stage, _)| self.is_reached(*stage))
    }

    /// Returns the Jobs and hook Pods that this deploy starts. Only those with real images are included.
    fn tasks(&self) -> impl Iterator<Item = Task<'_>> {
        let Transition { old, new, tool, .. } = self.transition;
        Task::running(new.model).into_iter().filter(move |task| {
            let key = &new.item(task.object.document).key;
            let is_created = tool.is_hook(task.document)
                || self.transition.recreated.contains(key)
                || old.get(key).is_none_or(|old| !tool.leaves_in_place(old));
            is_created && self.stage_of(task.document).is_some_and(|stage| self.is_reached(stage))
        })
    }

    fn run_tasks(
        &self,
        stage: Stage,
        namespace: &str,
        file: String,
        files: &mut BTreeMap<String, String>,
    ) -> Vec<Step> {
        let due: Vec<_> = self
            .tasks()
            .filter(|task| self.stage_of(task.document) == Some(stage) && task.object.namespace == namespace)
            .collect();
        let updated: Vec<_> =
            self.transition.new.model.workloads.iter().filter(|_| stage.phase == Phase::After).collect();
        let mut steps = tasks::run(&due, &updated, file, files);
        steps.extend((!due.is_empty()).then(|| pause(AFTER_TASK_SECONDS)));
        steps
    }

    fn run_hooks(&self, stage: Stage, namespace: &str) -> Vec<Step> {
        // Skip the hooks if the namespace has a quota. The simulated hook pods have no resource requests, so the quota
        // may reject them.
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
