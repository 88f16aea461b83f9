//! Test simulation of a DaemonSet on a few nodes. Pods are bound immediately.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};
use squall_api::Object;
use squall_api::apps::v1::{ControllerRevision, DaemonSet};
use squall_api::core::v1::{Node, Pod, PodCondition};
use squall_api::kinds::{OneKind, is_pod_ready};
use squall_api::metav1::v1::Time;
use squall_platform::time::Instant;
use squall_server::Timing;

use super::backoff::FailureBackoff;
use super::{Observed, plan, pod};
use crate::runtime::{Action, Key};

/// A simulation of one DaemonSet. Its pods are numbered in order of creation.
pub struct Simulation {
    pub set: DaemonSet,
    pub nodes: Vec<Node>,
    /// The pods, oldest first.
    pub pods: Vec<Pod>,
    pub revisions: Vec<ControllerRevision>,
    /// The pod versions on each node after each change. For version 1, `1` is an available pod, `1?` is not ready, `1!`
    /// is terminating, and `1x` has failed. `+` joins the pods of one node, and `-` is a node without pods.
    pub trace: Vec<String>,
    /// The reasons of the recorded events.
    pub events: Vec<&'static str>,
    seconds: i64,
    pods_created: usize,
    failure_backoff: FailureBackoff,
    start: Instant,
}

/// Builds a node with the given taints.
pub fn node(name: &str, taints: &Value) -> Node {
    let metadata = json!({"name": name, "labels": {"kubernetes.io/hostname": name}});
    serde_json::from_value(json!({"metadata": metadata, "spec": {"taints": taints}})).unwrap()
}

impl Simulation {
    /// Creates a DaemonSet at version 1 with the given update strategy, and up to three nodes named `a`, `b` and `c`.
    pub fn new(nodes: usize, strategy: &Value) -> Self {
        let labels = json!({"app": "agent"});
        let template = json!({"metadata": {"labels": labels},
            "spec": {"containers": [{"name": "agent", "image": "agent:v1"}]}});
        let manifest = json!({"apiVersion": "apps/v1", "kind": "DaemonSet",
            "metadata": {"name": "agent", "namespace": "default", "uid": "ds", "generation": 1},
            "spec": {"selector": {"matchLabels": labels}, "template": template, "updateStrategy": strategy}});
        let mut object = Object::from_json(DaemonSet::kind(), manifest).unwrap();
        object.set_defaults();
        // No apiserver counts the template generations here, so pods are compared by their revision hash.
        object.meta_mut().annotations.clear();
        let names = ["a", "b", "c"].into_iter().take(nodes);
        Self {
            set: DaemonSet::try_from(object).unwrap(),
            nodes: names.map(|name| node(name, &json!([]))).collect(),
            pods: Vec::new(),
            revisions: Vec::new(),
            trace: Vec::new(),
            events: Vec::new(),
            seconds: 0,
            pods_created: 0,
            failure_backoff: FailureBackoff::default(),
            start: Instant::now(),
        }
    }

    /// Changes the template.
    pub fn set_version(&mut self, version: usize) {
        self.set.spec.template.spec.containers[0].image = format!("agent:v{version}");
        self.set.metadata.generation += 1;
    }

    /// Advances the clock.
    pub fn wait(&mut self, seconds: i64) {
        self.seconds += seconds;
    }

    /// Runs until nothing changes and every pod that `may_become_ready` accepts is ready.
    pub fn settle(&mut self, may_become_ready: impl Fn(&Pod) -> bool) {
        for _ in 0..500 {
            if !self.step() && !self.advance(&may_become_ready) {
                return;
            }
        }
        unreachable!("the DaemonSet did not settle: {:?}", self.trace);
    }

    /// Reconciles once. Returns `true` if the plan had any action.
    pub fn step(&mut self) -> bool {
        let now = self.start + Duration::from_secs(self.seconds.unsigned_abs());
        let failed = self.pods.iter().filter(|pod| pod.status.phase == "Failed");
        let key = Key::new("default", "agent");
        let generation = self.set.status.observed_generation;
        let observed = Observed {
            set: self.set.clone(),
            nodes: self.nodes.iter().cloned().map(Arc::new).collect(),
            pods: self.pods.iter().cloned().map(Arc::new).collect(),
            revisions: self.revisions.clone(),
            ready_for: HashMap::new(),
            failure_backoff: self.failure_backoff.observe(&key, generation, failed, &Timing::KUBERNETES, now),
        };
        let plan = plan::plan(&observed, &Timing::KUBERNETES, Timestamp::from_second(self.seconds).unwrap());
        let acted = !plan.actions.is_empty();
        plan.actions.into_iter().for_each(|action| self.apply(action));
        self.record_trace();
        acted
    }

    fn apply(&mut self, action: Action) {
        match action {
            Action::SlowStart(actions) | Action::Concurrent(actions) | Action::Sequential(actions) => {
                actions.into_iter().for_each(|action| self.apply(action));
            }
            Action::WithEvent { action, done, .. } => {
                self.events.push(done.reason);
                self.apply(*action);
            }
            Action::Record(event) => self.events.push(event.reason),
            Action::UpdateStatus(object) => self.set = DaemonSet::try_from(*object).unwrap(),
            Action::CreateWithGeneratedName { object, created } => {
                self.events.push(created.reason);
                let mut pod = Pod::try_from(*object).unwrap();
                self.pods_created += 1;
                pod.metadata.name = format!("agent-{}", self.pods_created);
                pod.metadata.uid.clone_from(&pod.metadata.name);
                pod.metadata.creation_timestamp = self.now();
                pod.spec.node_name = pod::node_of(&pod).unwrap().to_owned();
                self.pods.push(pod);
            }
            Action::Create(object) => self.revisions.push(ControllerRevision::try_from(*object).unwrap()),
            Action::Update(object) => {
                let changed = ControllerRevision::try_from(*object).unwrap();
                let index = self.revisions.iter().position(|old| old.metadata.name == changed.metadata.name);
                self.revisions[index.unwrap()] = changed;
            }
            Action::Delete { name, .. } if self.pods.iter().any(|pod| pod.metadata.name == name) => {
                self.delete(&name);
            }
            Action::Delete { name, .. } => self.revisions.retain(|revision| revision.metadata.name != name),
            other => unreachable!("{other:?}"),
        }
    }

    fn now(&self) -> Time {
        Time { seconds: self.seconds, nanos: 0 }
    }

    /// Marks a pod as terminating.
    pub fn delete(&mut self, name: &str) {
        let now = self.now();
        self.pod(name).metadata.deletion_timestamp = Some(now);
    }

    /// Returns the pod with the given name.
    pub fn pod(&mut self, name: &str) -> &mut Pod {
        self.pods.iter_mut().find(|pod| pod.metadata.name == name).unwrap()
    }

    /// Removes one terminating pod or, if there is none, makes one pod ready. Returns `false` if neither is possible.
    fn advance(&mut self, may_become_ready: &impl Fn(&Pod) -> bool) -> bool {
        let is_removable = |pod: &Pod| pod.metadata.deletion_timestamp.is_some() && pod.metadata.finalizers.is_empty();
        let now = self.now();
        if let Some(index) = self.pods.iter().position(is_removable) {
            self.pods.remove(index);
        } else if let Some(pod) = self.pods.iter_mut().find(|pod| is_waiting(pod) && may_become_ready(pod)) {
            let condition = PodCondition {
                r#type: "Ready".to_owned(),
                status: "True".to_owned(),
                last_transition_time: now,
                ..PodCondition::default()
            };
            pod.status.conditions.push(condition);
        } else {
            return false;
        }
        self.record_trace();
        true
    }

    fn record_trace(&mut self) {
        let nodes = self.nodes.iter().map(|node| {
            let on_node = self.pods.iter().filter(|pod| pod.spec.node_name == node.metadata.name);
            let on_node: Vec<String> = on_node.map(format_pod).collect();
            if on_node.is_empty() { "-".to_owned() } else { on_node.join("+") }
        });
        let state = nodes.collect::<Vec<_>>().join(" ");
        if self.trace.last() != Some(&state) {
            self.trace.push(state);
        }
    }
}

fn is_waiting(pod: &Pod) -> bool {
    !is_pod_ready(pod) && pod.status.phase != "Failed" && pod.metadata.deletion_timestamp.is_none()
}

/// Returns the version in a pod's image tag.
pub fn version(pod: &Pod) -> usize {
    pod.spec.containers[0].image.trim_start_matches("agent:v").parse().unwrap()
}

fn format_pod(pod: &Pod) -> String {
    let suffix = match pod.metadata.deletion_timestamp {
        Some(_) => "!",
        None if pod.status.phase == "Failed" => "x",
        None if is_pod_ready(pod) => "",
        None => "?",
    };
    format!("{}{suffix}", version(pod))
}
