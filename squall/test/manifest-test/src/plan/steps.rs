//! The steps of each check: what happens to the cluster, and what happens to each workload meanwhile.
//!
//! Steps are grouped into arms, which run in parallel. Each namespace has an arm that deploys its objects, and the
//! first of these arms also injects the faults. Each workload also has an arm, which sends the requests and starts the
//! rollout. All arms synchronize at a barrier before the check. Arms that depend on each other also synchronize after
//! the check.

use std::time::Duration;

use serde_json::json;
use squall_lab::faults::{Fault, Kill, Victim};
use squall_lab::runner::Backend;
use squall_lab::scenario::{
    ALL_NODES, Arm, Await, Condition, Count, Drain, FaultStep, Healing, Step, Trigger, WorkloadKind,
};
use squall_manifest_model::{Hang, Model, Strategy, Workload, node_name};

use super::arms::{Window, WorkloadArm};
use super::batch::Batch;
use super::objects::{CLUSTER_FILE, ClusterManifests, WEBHOOKS_FILE, namespace_file, workload_file};
use super::setup::Setup;
use super::size::{self, ADDED_REPLICAS, tested_replicas};
use super::step::{
    DEPLOYED, STARTED, allow_failure, apply, apply_objects, arm, barrier, barrier_after, barrier_after_workload,
    barrier_in_effect, ctl, kill, pause, resource, rolled_out, scale, set_image, started, undo, wait,
    wait_unless_blocked,
};
use super::{argo, clients, images, nodes, timing};
use crate::check::Check;

/// How long the checks `never-ready`, `errors` and `no-image` keep their broken version deployed, in seconds.
pub const BROKEN_VERSION_SECONDS: u64 = 20;
/// The timeout for draining a node when a PodDisruptionBudget is known to block the drain.
const BLOCKED_DRAIN_TIMEOUT: Duration = Duration::from_secs(6);
/// How long requests continue after a workload has recovered. By then, every node has dropped the old endpoints.
const AFTERMATH_SECONDS: u64 = 2;
/// The time after which Kubernetes has certainly marked a dead node as not ready, in seconds.
const DETECTION_SECONDS: u64 = 60;
/// How long the check `node-dies` keeps a node down, in seconds. The check `failover` adds this time to its timeout
/// too, so its leader outages must be shorter.
const NODE_OUTAGE_SECONDS: u64 = 70;
/// The name of the fault that the check `node-lost` injects.
const LOST_NODE: &str = "lost-node";
/// The ResourceQuota of the check `quota`.
const FULL_QUOTA: &str = "squall-test-full";

/// The inputs for building the arms of a scenario.
pub struct Script<'a> {
    pub model: &'a Model,
    pub batch: &'a Batch,
    pub check: Check,
    pub setup: Setup,
    /// The number of requests per second to each workload under test.
    pub rate: u32,
    pub deployment: &'a ClusterManifests,
}

impl Script<'_> {
    /// Returns an arm for each namespace.
    pub fn namespace_arms(&self) -> Vec<Arm> {
        let namespaces = self.deployment.namespaces.iter().enumerate();
        let arms = namespaces.map(|(index, namespace)| {
            let is_first = index == 0;
            let mut steps = if is_first { self.prepare_cluster() } else { Vec::new() };
            steps.push(barrier("the cluster is prepared"));
            let ordered = self.deployment.installations.get(namespace).cloned();
            steps.extend(ordered.unwrap_or_else(|| vec![apply(&namespace_file(namespace, self.check))]));
            steps.extend(self.forget_field_owners(namespace));
            steps.extend([DEPLOYED, STARTED, self.check.name()].map(barrier));
            steps.extend(self.in_namespace(namespace));
            steps.extend(self.in_cluster().into_iter().filter(|_| is_first));
            steps.push(barrier_after(self.check));
            steps.extend((is_first && self.check == Check::NodeLost).then(|| Step::heal(LOST_NODE)));
            // Workload names cannot contain a plus sign, so this name is unique.
            arm(format!("namespace+{namespace}"), namespace, steps)
        });
        arms.collect()
    }

    /// Gives the nodes their labels, taints and capacity. Then applies the cluster-scoped objects.
    pub fn prepare_cluster(&self) -> Vec<Step> {
        let mut steps = vec![apply_objects(nodes::objects(self.model, self.batch, self.check, self.setup))];
        steps.extend(argo::definitions(self.model, self.batch));
        steps.extend(self.deployment.files.contains_key(CLUSTER_FILE).then(|| apply(CLUSTER_FILE)));
        steps
    }

    /// Clears the `managedFields` of the workloads, because updating them takes a tenth of a simulation's CPU time.
    /// Only the check `autoscaler` keeps these fields, because it applies a workload a second time.
    fn forget_field_owners(&self, namespace: &str) -> Option<Step> {
        let workloads = self.batch.workloads(self.model);
        let names: Vec<String> = (workloads.filter(|workload| workload.object.namespace == namespace))
            .map(|workload| format!("{}/{}", resource(workload), workload.object.name))
            .collect();
        let patch = ["patch", "--type=merge", r#"--patch={"metadata":{"managedFields":[{}]}}"#];
        let args: Vec<&str> = patch.into_iter().chain(names.iter().map(String::as_str)).collect();
        (self.check != Check::Autoscaler && !names.is_empty()).then(|| allow_failure(ctl(&args)))
    }

    fn observed(&self) -> impl Iterator<Item = &Workload> {
        self.batch.observed.iter().map(|index| &self.model.workloads[*index])
    }

    /// Returns the check's steps for one namespace.
    fn in_namespace(&self, namespace: &str) -> Vec<Step> {
        let workloads = self.batch.workloads(self.model);
        match self.check {
            Check::Drain => {
                let is_blocked = self.observed().all(|workload| self.model.blocking_budget(workload).is_some());
                let longest = workloads.map(timing::rollout_timeout).max().unwrap_or_default();
                // Let an only pod start before the next drain. That drain could move it back to a node that has its
                // image, and so hide the pull.
                let single = self.observed().filter(|it| it.has_one_pod() && it.object.namespace == namespace);
                let recovery = single.flat_map(|it| {
                    [
                        wait_unless_blocked(rolled_out(it, None), timing::first_pod_timeout(it)),
                        aftermath(it, Check::Drain),
                    ]
                });
                let within = if is_blocked { BLOCKED_DRAIN_TIMEOUT } else { longest };
                drains(self.model.cluster.node_count(), within, &Vec::from_iter(recovery))
            }
            Check::Quota => {
                let pods: i32 =
                    workloads.filter(|workload| workload.object.namespace == namespace).map(tested_replicas).sum();
                let quota = json!({
                    "apiVersion": "v1",
                    "kind": "ResourceQuota",
                    "metadata": {"name": FULL_QUOTA},
                    "spec": {"hard": {"pods": pods.to_string()}},
                });
                vec![apply_objects([quota]), barrier_in_effect(self.check)]
            }
            _ => Vec::new(),
        }
    }

    /// Returns the check's cluster-wide steps, which run only once.
    fn in_cluster(&self) -> Vec<Step> {
        let check = self.check;
        match check {
            Check::Failover => vec![
                kill("raft-leader", Victim::RaftLeader, 2, 20),
                kill("controller-leader", Victim::ControllerLeader, 2, 20),
                pause(3),
            ],
            Check::NodeDies => {
                vec![kill("dead-node", Victim::BusiestNode, 3, NODE_OUTAGE_SECONDS), pause(NODE_OUTAGE_SECONDS + 4)]
            }
            Check::NodeLost => {
                let victim = if self.observed().any(|workload| workload.has_one_pod()) {
                    Victim::Node(0)
                } else {
                    Victim::BusiestNode
                };
                let fault = Fault::Kill(Kill::of(victim));
                let step =
                    FaultStep { name: LOST_NODE.to_owned(), fault, trigger: Trigger::Now, healing: Healing::AtEnd };
                vec![Step::Fault(Box::new(step))]
            }
            Check::Zone => {
                let nodes = self.model.cluster.failing_nodes();
                let kills = nodes.map(|node| kill(&format!("zone-node-{node}"), Victim::Node(node), 0, 65));
                kills.chain([pause(66)]).collect()
            }
            Check::Webhook => vec![apply(WEBHOOKS_FILE), barrier_in_effect(check)],
            _ => Vec::new(),
        }
    }

    /// Returns the arm of a workload. `position` is the arm's index in the scenario.
    pub fn workload_arm(&self, index: usize, position: usize) -> (Arm, WorkloadArm) {
        let workload = &self.model.workloads[index];
        let timeout = timing::rollout_timeout(workload);
        let check = self.check;
        let mut steps = vec![barrier(DEPLOYED), first_version(workload, check), barrier(STARTED)];
        let is_observed = self.batch.observed.contains(&index);
        // The check `no-room` sends no requests, because it only asks whether a rollout proceeds.
        let has_load = is_observed && check != Check::NoRoom;
        steps.extend(clients::main_load(self.model, workload, self.rate).filter(|_| has_load));
        let applies = check.applies(self.model, workload);
        let start = steps.len();
        steps.push(barrier(check.name()));
        let is_stopped =
            check == Check::BackEnd && !applies && self.observed().any(|other| other.dependencies.contains(&index));
        if is_stopped {
            let restore = scale(workload, tested_replicas(workload));
            steps.extend([scale(workload, 0), barrier_in_effect(check), pause(60), restore]);
        } else if applies && is_observed {
            steps.extend(workload_steps(check, workload, self.setup.backend));
        }
        steps.push(barrier_after_workload(self.model, workload, check));
        // The checks listed below need no final wait for the rollout. Their result is known by now, and the cluster is
        // not reused.
        let is_decided =
            matches!(check, Check::Rollout | Check::NoRoom | Check::Failover | Check::Webhook | Check::Quota);
        if applies && is_observed {
            steps.extend((!is_decided).then(|| wait(rolled_out(workload, None), timeout)));
            steps.push(aftermath(workload, check));
        } else if is_stopped {
            // Otherwise the run may end first, and its replay would report a lasting outage.
            steps.push(wait(rolled_out(workload, None), timeout));
        }
        let window = applies.then_some(Window { start, end: steps.len() - 1 });
        let workload_arm = WorkloadArm {
            workload: index,
            arm: position,
            window,
            setup_steps: start,
            has_one_pod: workload.has_one_pod(),
        };
        (arm(workload.title.clone(), &workload.object.namespace, steps), workload_arm)
    }
}

/// Waits until the ready pods of a workload really serve, and every node has dropped the old ones.
pub fn aftermath(workload: &Workload, check: Check) -> Step {
    Step::sleep(images::unprobed_time(workload, check) + Duration::from_secs(AFTERMATH_SECONDS))
}

/// Waits for the first version of a workload.
///
/// If the workload's pods compete for one disk, the check `rollout` waits here for only one pod. The wait for the other
/// pods is part of the check itself, so that the check can observe why they are blocked.
fn first_version(workload: &Workload, check: Check) -> Step {
    if check != Check::Rollout || workload.hang() != Some(Hang::SeveralPodsOnDisk) {
        return started(workload);
    }
    let condition = has_ready_pod(images::name(workload, images::CURRENT));
    Step::Await(Await { condition, within: timing::rollout_timeout(workload), optional: false, fail_fast: false })
}

fn has_ready_pod(image: String) -> Condition {
    Condition::Pods { image: Some(image), labels: [].into(), ready: Some(Count::AtLeast(1)), active: None }
}

/// Waits for a fault-free rollout to end.
pub fn finish(workload: &Workload, finished: Condition, within: Duration) -> Step {
    // Do not give up on an unschedulable pod if room may still become free. That can happen when an old pod is removed,
    // or when another workload rolls out.
    let is_limited = workload.placement.capacity.is_some();
    let may_queue = match workload.needs_surge() {
        true => is_limited && !workload.placement.is_full,
        false => is_limited || workload.exclusion().is_some(),
    };
    if may_queue { wait(finished, within) } else { wait_unless_blocked(finished, within) }
}

/// Returns the steps that a workload's arm runs during a check. The check must apply to the workload.
fn workload_steps(check: Check, workload: &Workload, backend: Backend) -> Vec<Step> {
    let name = workload.object.name.as_str();
    let image = images::for_check(workload, check);
    let replicas = tested_replicas(workload);
    let timeout = timing::rollout_timeout(workload);
    let roll = set_image(workload, &image);

    let finished = rolled_out(workload, Some(image.clone()));
    // Wait for the first new pod. If an Argo Rollout pauses before it creates that pod, wait for the pause instead.
    let first_pod = if argo::starts_paused(workload) { argo::paused(workload) } else { has_ready_pod(image.clone()) };
    let first_pod_timeout = timing::first_pod_timeout(workload);
    // With `Recreate`, the Deployment records the new revision only after the old pods are gone. An earlier undo would
    // fail or skip a revision, so wait for a new pod first.
    let created =
        Condition::Pods { image: Some(image), labels: [].into(), ready: None, active: Some(Count::AtLeast(1)) };
    let recorded = (workload.strategy == Strategy::Recreate).then(|| wait(created, first_pod_timeout));
    let then_undo = |steps: Vec<Step>| steps.into_iter().chain(recorded).chain(undo(workload)).collect();
    let is_probed = workload.container().readiness_probe.is_some() || workload.container().startup_probe.is_some();
    let slow_pull = timing::pull_time(workload).saturating_sub(timing::ASSUMED_PULL);
    let after_pull = |seconds| Step::sleep(slow_pull + Duration::from_secs(seconds));
    let mut steps = match check {
        Check::Rollout if workload.hang() == Some(Hang::SeveralPodsOnDisk) => {
            vec![wait_unless_blocked(rolled_out(workload, None), timeout)]
        }
        Check::Rollout if workload.hang().is_some() => vec![roll, wait_unless_blocked(finished, timeout)],
        Check::Rollout => vec![roll, finish(workload, finished, timing::stuck_timeout(workload, backend))],
        Check::NoRoom => vec![roll, finish(workload, finished, timeout)],
        Check::NodeDies if workload.strategy == Strategy::Manual || workload.hang().is_some() => Vec::new(),
        Check::Failover | Check::NodeDies => {
            vec![roll, wait(finished, timeout + Duration::from_secs(NODE_OUTAGE_SECONDS))]
        }
        // An Argo Rollout starts to pause only when its first new pods are available.
        Check::Errors if workload.rollout().is_some() => then_undo(vec![
            roll,
            wait(first_pod, first_pod_timeout),
            Step::sleep(timing::min_ready_time(workload)),
            pause(BROKEN_VERSION_SECONDS),
        ]),
        Check::NeverReady | Check::Errors | Check::NoImage => then_undo(vec![roll, after_pull(BROKEN_VERSION_SECONDS)]),
        Check::Crash => then_undo(vec![roll, after_pull(30)]),
        Check::SlowStart => then_undo(vec![
            roll,
            wait(first_pod, first_pod_timeout + Duration::from_secs(images::SLOW_START_SECONDS)),
            // Without a probe, the pod counts as ready while it is still starting.
            pause(if is_probed { AFTERMATH_SECONDS } else { images::SLOW_START_SECONDS }),
        ]),
        Check::Undo => then_undo(vec![roll, pause(5)]),
        Check::Scale => {
            vec![
                roll,
                pause(3),
                scale(workload, replicas + ADDED_REPLICAS),
                wait(finished, timeout),
                scale(workload, replicas),
            ]
        }
        Check::NodeLost => vec![
            pause(DETECTION_SECONDS),
            wait(rolled_out(workload, None), timing::replacement_timeout(workload, backend)),
        ],
        Check::BackEnd => vec![barrier_in_effect(check), pause(60)],
        Check::Webhook | Check::Quota => {
            vec![barrier_in_effect(check), allow_failure(roll), wait(first_pod, first_pod_timeout)]
        }
        Check::Autoscaler => {
            let declared = workload.declared_replicas.unwrap_or(0).min(size::capacity(workload));
            let added = if workload.exclusion().is_some() { 1 } else { ADDED_REPLICAS };
            let peak = (replicas.max(declared) + added)
                .min(workload.autoscaler.as_ref().map_or(replicas, |scaler| scaler.max));
            vec![
                scale(workload, peak),
                wait(rolled_out(workload, None), timeout),
                apply(&workload_file(workload)),
                pause(10),
            ]
        }
        Check::Drain | Check::Zone | Check::Upgrade | Check::Rollback | Check::Application | Check::ColdStart => {
            Vec::new()
        }
    };
    if workload.kind == WorkloadKind::StatefulSet && matches!(check, Check::NeverReady | Check::SlowStart) {
        // A StatefulSet waits for its broken pod even after an undo, until an operator deletes the pod.
        let first: i32 = workload.object.json["spec"]["ordinals"]["start"]
            .as_i64()
            .and_then(|start| start.try_into().ok())
            .unwrap_or(0);
        let last = format!("{name}-{}", first.saturating_add(replicas - 1));
        steps.extend([
            wait(rolled_out(workload, None), Duration::from_secs(50)),
            ctl(&["delete", "pod", &last, "--ignore-not-found"]),
        ]);
    }
    steps
}

/// Drains each node in turn, and then all nodes at once. Each namespace's arm runs these steps. The barriers ensure
/// that all arms have drained a node before any arm uncordons it.
fn drains(nodes: usize, within: Duration, recovery: &[Step]) -> Vec<Step> {
    let drain = |node: &str, within| {
        Step::Drain(Drain { node: node.to_owned(), within, name: node.to_owned(), optional: true })
    };
    let each = (0..nodes).map(node_name).flat_map(|node| {
        [drain(&node, within), barrier(&format!("{node} is drained")), Step::heal(&node)]
            .into_iter()
            .chain(recovery.iter().cloned())
            .chain([barrier(&format!("{node} is back"))])
    });
    each.chain([drain(ALL_NODES, Duration::from_secs(20))]).collect()
}
