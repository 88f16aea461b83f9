//! The steps of each check: what happens to the cluster, and what happens to each workload meanwhile.
//!
//! Steps are grouped into arms, which run in parallel. Each namespace has an arm that deploys its objects, and the
//! first of these arms also injects the faults. Each workload has an arm that sends requests to the workload and rolls
//! it out. All arms synchronize at a barrier before and after the check.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::json;
use squall_lab::faults::{Fault, Kill, Victim};
use squall_lab::runner::Backend;
use squall_lab::scenario::{
    ALL_NODES, Apply, Arm, Await, Barrier, Condition, Count, Ctl, Drain, Exit, FaultStep, Healing, Load, Objects, Port,
    Rollout, StartLoad, Step, Trigger, WorkloadKind,
};

use super::objects::{CLUSTER_FILE, ClusterManifests, WEBHOOKS_FILE, namespace_file, workload_file};
use super::size::{self, ADDED_REPLICAS, tested_replicas};
use super::{Batch, Setup, Variant, Window, WorkloadArm, ZONES, images, node_name, timing};
use crate::check::Check;
use crate::model::{HOSTNAME_LABEL, Model, Strategy, Workload, ZONE_LABEL, is_zone_label};

/// How long a Service may take to respond once its pods are ready.
const LOAD_TIMEOUT: Duration = Duration::from_secs(30);
/// How long to try a drain that a budget is known to block.
const BLOCKED_DRAIN_TIMEOUT: Duration = Duration::from_secs(6);
/// How long requests continue after a workload has recovered. By then, every node has dropped the old endpoints.
const AFTERMATH_SECONDS: u64 = 2;
/// The time after which Kubernetes has certainly marked a dead node as not ready, in seconds.
const DETECTION_SECONDS: u64 = 60;
/// The longest time for which a check stops a node or a leader during a rollout, in seconds.
const NODE_OUTAGE_SECONDS: u64 = 70;
/// The fault of the check `node-lost`.
const LOST_NODE: &str = "lost-node";
/// The ResourceQuota of the check `quota`.
const FULL_QUOTA: &str = "squall-test-full";

/// The inputs for building the arms of a scenario.
pub struct Script<'a> {
    pub model: &'a Model,
    pub batch: &'a Batch,
    pub check: Check,
    pub setup: Setup,
    /// The number of requests per second to each observed workload.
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
            steps.extend([barrier("the cluster is prepared"), apply(&namespace_file(namespace, self.check))]);
            steps.extend(self.forget_field_owners(namespace));
            steps.push(barrier("all is deployed"));
            steps.push(barrier(self.check.name()));
            steps.extend(self.in_namespace(namespace));
            steps.extend(self.in_cluster().into_iter().filter(|_| is_first));
            steps.push(barrier_after(self.check));
            steps.extend((is_first && self.check == Check::NodeLost).then(|| Step::heal(LOST_NODE)));
            // Workload names cannot contain a plus sign, so this name is unique.
            arm(format!("namespace+{namespace}"), namespace, steps)
        });
        arms.collect()
    }

    /// Labels the nodes with their zones and with any other topology keys that the pods use. Then applies the
    /// cluster-scoped objects.
    fn prepare_cluster(&self) -> Vec<Step> {
        let mut keys: BTreeSet<&str> = self.batch.workloads(self.model).flat_map(topology_keys).collect();
        keys.insert(ZONE_LABEL);
        keys.remove(HOSTNAME_LABEL);
        let is_tainted = self.setup.variant == Variant::TaintedNode;
        let node = |(index, zone): (usize, &str)| {
            let name = node_name(index);
            let labels: BTreeMap<&str, &str> =
                keys.iter().map(|key| (*key, if is_zone_label(key) { zone } else { &name })).collect();
            let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels}});
            node.as_object().cloned().unwrap_or_default()
        };
        let nodes = ZONES.into_iter().chain(is_tainted.then_some(ZONES[0])).enumerate().map(node);
        let mut steps = vec![Step::Apply(Apply { objects: Objects::Many(nodes.collect()) })];
        if is_tainted {
            steps.push(ctl(&[
                "taint",
                "node",
                &node_name(ZONES.len()),
                "node-role.kubernetes.io/control-plane:NoSchedule",
            ]));
        }
        steps.extend(self.deployment.files.contains_key(CLUSTER_FILE).then(|| apply(CLUSTER_FILE)));
        steps
    }

    /// Clears the `managedFields` of the workloads, because updating them takes a tenth of a simulation's CPU time.
    /// Only the check `autoscaler`, which applies a workload again, depends on them.
    fn forget_field_owners(&self, namespace: &str) -> Option<Step> {
        let objects = self.batch.workloads(self.model).map(|workload| &workload.object);
        let names: Vec<String> = (objects.filter(|object| object.namespace == namespace))
            .map(|object| format!("{}/{}", object.kind.info().singular, object.name))
            .collect();
        let patch = ["patch", "--type=merge", r#"--patch={"metadata":{"managedFields":[{}]}}"#];
        let args: Vec<&str> = patch.into_iter().chain(names.iter().map(String::as_str)).collect();
        (self.check != Check::Autoscaler && !names.is_empty()).then(|| allow_failure(ctl(&args)))
    }

    fn observed(&self) -> impl Iterator<Item = &Workload> {
        self.batch.observed.iter().map(|index| &self.model.workloads[*index])
    }

    /// Returns the steps of the check that run in each namespace.
    fn in_namespace(&self, namespace: &str) -> Vec<Step> {
        let workloads = self.batch.workloads(self.model);
        match self.check {
            Check::Drain => {
                let is_blocked = self.observed().all(|workload| self.model.blocking_budget(workload).is_some());
                let longest = workloads.map(timing::rollout_timeout).max().unwrap_or_default();
                drains(if is_blocked { BLOCKED_DRAIN_TIMEOUT } else { longest })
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
                let objects = Objects::One(quota.as_object().cloned().unwrap_or_default());
                vec![Step::Apply(Apply { objects }), barrier_in_effect(self.check)]
            }
            _ => Vec::new(),
        }
    }

    /// Returns the steps of the check that run once for the whole cluster.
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
                let victim =
                    if self.observed().any(Workload::has_one_pod) { Victim::Node(0) } else { Victim::BusiestNode };
                let fault = Fault::Kill(Kill::of(victim));
                let step =
                    FaultStep { name: LOST_NODE.to_owned(), fault, trigger: Trigger::Now, healing: Healing::AtEnd };
                vec![Step::Fault(Box::new(step))]
            }
            Check::Zone => vec![
                kill("zone-node-0", Victim::Node(0), 0, 65),
                kill("zone-node-1", Victim::Node(1), 0, 65),
                pause(66),
            ],
            Check::Webhook => vec![apply(WEBHOOKS_FILE), barrier_in_effect(check)],
            _ => Vec::new(),
        }
    }

    /// Returns the arm of a workload, which will have the index `position` in the scenario.
    pub fn workload_arm(&self, index: usize, position: usize) -> (Arm, WorkloadArm) {
        let workload = &self.model.workloads[index];
        let timeout = timing::rollout_timeout(workload);
        let started =
            Await { condition: rolled_out(workload, None), within: timeout, optional: false, fail_fast: true };
        let mut steps = vec![barrier("all is deployed"), Step::Await(started)];
        let is_observed = self.batch.observed.contains(&index);
        steps.extend(self.load(workload).filter(|_| is_observed));
        let check = self.check;
        let applies = check.applies(self.model, workload);
        let start = steps.len();
        steps.push(barrier(check.name()));
        if check == Check::BackEnd && !applies && self.observed().any(|other| other.dependencies.contains(&index)) {
            let restore = scale(workload, tested_replicas(workload));
            steps.extend([scale(workload, 0), barrier_in_effect(check), pause(60), restore]);
        } else if applies && is_observed {
            steps.extend(workload_steps(check, workload, self.setup.backend));
        }
        steps.push(barrier_after(check));
        // These checks have already waited for their result, and the cluster is not used again.
        let is_decided = matches!(check, Check::Rollout | Check::Failover | Check::Webhook | Check::Quota);
        if applies && is_observed {
            steps.extend((!is_decided).then(|| wait(rolled_out(workload, None), timeout)));
            steps.push(pause(AFTERMATH_SECONDS));
        }
        let window = applies.then_some(Window { start, end: steps.len() - 1 });
        let workload_arm = WorkloadArm { workload: index, arm: position, window, setup_steps: start };
        (arm(workload.title.clone(), &workload.object.namespace, steps), workload_arm)
    }

    fn load(&self, workload: &Workload) -> Option<Step> {
        let entry = workload.entry.as_ref().filter(|entry| entry.container_port.is_some())?;
        let load = Load {
            port: u16::try_from(entry.port.port).ok().map(Port::Number),
            host: entry.host.clone(),
            path: entry.path.clone(),
            rate: Some(self.rate),
            ..Load::new(&self.model.services[entry.service].object.name, 1)
        };
        Some(Step::Load(StartLoad { load, within: LOAD_TIMEOUT }))
    }
}

/// Returns the steps that a workload's arm runs during a check. The check must apply to the workload.
fn workload_steps(check: Check, workload: &Workload, backend: Backend) -> Vec<Step> {
    let kind = workload.object.kind.info().singular;
    let name = workload.object.name.as_str();
    let image = images::for_check(workload, check);
    let replicas = tested_replicas(workload);
    let timeout = timing::rollout_timeout(workload);
    let roll = ctl(&["set", "image", kind, name, &format!("{}={image}", workload.container().name)]);

    let finished = rolled_out(workload, Some(image.clone()));
    let first_pod =
        Condition::Pods { image: Some(image.clone()), labels: [].into(), ready: Some(Count::AtLeast(1)), active: None };
    let first_pod_timeout = timing::first_pod_timeout(workload);
    // With `Recreate`, the Deployment records the new revision only after the old pods are gone. An undo before that
    // would fail or skip a revision, so wait for a new pod first.
    let created =
        Condition::Pods { image: Some(image), labels: [].into(), ready: None, active: Some(Count::AtLeast(1)) };
    let recorded = (workload.strategy == Strategy::Recreate).then(|| wait(created, first_pod_timeout));
    let then_undo =
        |steps: Vec<Step>| steps.into_iter().chain(recorded).chain([ctl(&["rollout", "undo", kind, name])]).collect();
    let is_probed = workload.container().readiness_probe.is_some() || workload.container().startup_probe.is_some();
    let mut steps = match check {
        Check::Rollout => {
            let within = timing::stuck_timeout(workload, backend);
            vec![roll, Step::Await(Await { condition: finished, within, optional: true, fail_fast: true })]
        }
        Check::NodeDies if workload.strategy == Strategy::Manual => Vec::new(),
        Check::Failover | Check::NodeDies => {
            vec![roll, wait(finished, timeout + Duration::from_secs(NODE_OUTAGE_SECONDS))]
        }
        Check::NeverReady | Check::Errors | Check::NoImage => then_undo(vec![roll, pause(20)]),
        Check::Crash => then_undo(vec![roll, pause(30)]),
        Check::SlowStart => then_undo(vec![
            roll,
            wait(first_pod, first_pod_timeout + Duration::from_secs(images::SLOW_START_SECONDS)),
            // Without a probe, the pod counts as ready while it is still starting.
            pause(if is_probed { AFTERMATH_SECONDS } else { 30 }),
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
        Check::Drain | Check::Zone => Vec::new(),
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

/// Drains each node in turn, and then all nodes at once. Barriers keep one namespace's arm from uncordoning a node that
/// another arm is still draining.
fn drains(within: Duration) -> Vec<Step> {
    let drain = |node: &str, within| {
        Step::Drain(Drain { node: node.to_owned(), within, name: node.to_owned(), optional: true })
    };
    let each = (0..ZONES.len()).map(node_name).flat_map(|node| {
        [
            drain(&node, within),
            barrier(&format!("{node} is drained")),
            Step::heal(&node),
            barrier(&format!("{node} is back")),
        ]
    });
    each.chain([drain(ALL_NODES, Duration::from_secs(20))]).collect()
}

fn topology_keys(workload: &Workload) -> Vec<&str> {
    let pod = workload.pod();
    let anti_affinity = pod.affinity.iter().filter_map(|affinity| affinity.pod_anti_affinity.as_ref());
    let required = anti_affinity.flat_map(|anti| &anti.required_during_scheduling_ignored_during_execution);
    let spread = pod.topology_spread_constraints.iter().map(|constraint| constraint.topology_key.as_str());
    spread.chain(required.map(|term| term.topology_key.as_str())).collect()
}

fn arm(name: String, namespace: &str, steps: Vec<Step>) -> Arm {
    Arm {
        name,
        namespace: Some(namespace.to_owned()),
        steps,
        expect: Vec::new(),
        clients_may_fail: true,
        never_fewer: Vec::new(),
    }
}

fn ctl(args: &[&str]) -> Step {
    Step::Ctl(Ctl { args: args.iter().map(|word| (*word).to_owned()).collect(), background: None, exit: Exit::Success })
}

/// Lets the arm continue if a command fails.
fn allow_failure(step: Step) -> Step {
    match step {
        Step::Ctl(command) => Step::Ctl(Ctl { exit: Exit::Any, ..command }),
        other => other,
    }
}

/// Applies a file server-side. Client-side apply would reject large objects, because it stores a copy in an annotation.
fn apply(file: &str) -> Step {
    allow_failure(ctl(&["apply", "--server-side", "--force-conflicts", "-f", file]))
}

fn scale(workload: &Workload, replicas: i32) -> Step {
    ctl(&["scale", workload.object.kind.info().singular, &workload.object.name, &format!("--replicas={replicas}")])
}

fn barrier(name: &str) -> Step {
    Step::Barrier(Barrier { name: name.to_owned() })
}

fn barrier_in_effect(check: Check) -> Step {
    barrier(&format!("{check} is in effect"))
}

fn barrier_after(check: Check) -> Step {
    barrier(&format!("{check} is over"))
}

fn pause(seconds: u64) -> Step {
    Step::sleep(Duration::from_secs(seconds))
}

fn wait(condition: Condition, within: Duration) -> Step {
    Step::Await(Await { condition, within, optional: true, fail_fast: false })
}

fn rolled_out(workload: &Workload, image: Option<String>) -> Condition {
    Condition::RolledOut(Rollout { workload_kind: workload.kind, name: workload.object.name.clone(), image })
}

/// Kills a node or a leader after a delay, and restarts it after an outage.
fn kill(name: &str, victim: Victim, delay_seconds: u64, outage_seconds: u64) -> Step {
    Step::Fault(Box::new(FaultStep {
        name: name.to_owned(),
        fault: Fault::Kill(Kill::of(victim)),
        trigger: if delay_seconds == 0 { Trigger::Now } else { Trigger::After(Duration::from_secs(delay_seconds)) },
        healing: Healing::After(Duration::from_secs(outage_seconds)),
    }))
}
