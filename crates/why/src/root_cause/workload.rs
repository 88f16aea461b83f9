//! A common view of every workload kind, such as Deployments, StatefulSets and Jobs.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use serde_json::Value;
use squall_api::apps::v1::{ControllerRevision, DaemonSet, Deployment, ReplicaSet, StatefulSet};
use squall_api::controller_revision::REVISION_LABEL;
use squall_api::core::v1::{Container, Pod, PodSpec, PodTemplateSpec};
use squall_api::kinds::{OneKind, is_pod_active, is_pod_ready};
use squall_api::labels::Selector;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::timing::lasts;
use squall_api::{Kind, Object, meta, revision};
use squall_collections::Order;

use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_pod, typed};
use crate::status::urgency;

/// The label in which an Argo Rollout stores the template hash of a ReplicaSet.
pub const ROLLOUT_HASH_LABEL: &str = "rollouts-pod-template-hash";
/// How long a pod may be unready before it counts as stuck. This is the default of `progressDeadlineSeconds`, and
/// applies if the workload does not set that field.
const DEFAULT_UNREADY_SECONDS: i64 = 600;

/// A workload with its pods. A pod without a controller is its own workload.
pub struct Workload<'a> {
    pub snapshot: &'a Snapshot,
    pub object: &'a Object,
    pub json: Value,
    pub controller: Controller<'a>,
    pub template: PodTemplateSpec,
    pub desired: i32,
    pub children: Children<'a>,
    /// The ReplicaSet with the newest template.
    pub new_set: Option<&'a ReplicaSet>,
    /// The UIDs of the workload and its ReplicaSets.
    owner_uids: BTreeSet<&'a str>,
    /// The revision label of the newest pods of a StatefulSet or DaemonSet.
    new_hash: Option<String>,
}

/// How a workload replaces its pods.
pub enum Controller<'a> {
    Deployment(&'a Deployment),
    StatefulSet(Box<StatefulSet>),
    DaemonSet(Box<DaemonSet>),
    /// A ReplicaSet or ReplicationController, whose template applies only to future pods.
    Replicas,
    /// A pod, a Job or a custom kind. No remedy edits its template.
    Other,
}

impl<'a> Workload<'a> {
    /// Returns `None` if the workload's pods could not be read.
    pub fn of(snapshot: &'a Snapshot, object: &'a Object) -> Option<Self> {
        let children = match as_pod(object) {
            Some(pod) => Children { pods: vec![pod], ..Children::default() },
            None => Children::of(snapshot, object)?,
        };
        Some(Self::with_children(snapshot, object, children))
    }

    pub fn with_children(snapshot: &'a Snapshot, object: &'a Object, children: Children<'a>) -> Self {
        let json = object.to_json();
        let template = if object.kind() == Kind::Pod { &json } else { &json["spec"]["template"] };
        let controller = match object {
            Object::Deployment(deployment) => Controller::Deployment(deployment),
            Object::ReplicaSet(_) | Object::ReplicationController(_) => Controller::Replicas,
            other => (typed(other).map(Box::new).map(Controller::StatefulSet))
                .or_else(|| typed(other).map(Box::new).map(Controller::DaemonSet))
                .unwrap_or(Controller::Other),
        };
        let mut workload = Self {
            snapshot,
            object,
            controller,
            template: PodTemplateSpec {
                metadata: serde_json::from_value(template["metadata"].clone()).unwrap_or_default(),
                spec: serde_json::from_value(template["spec"].clone()).unwrap_or_default(),
            },
            desired: json["spec"]["replicas"].as_i64().and_then(|count| count.try_into().ok()).unwrap_or(1),
            owner_uids: children.sets.iter().map(|set| &*set.metadata.uid).chain([&*object.meta().uid]).collect(),
            children,
            json,
            new_set: None,
            new_hash: None,
        };
        workload.find_new_revision();
        workload
    }

    /// Returns the topmost built-in workload that controls a pod or a ReplicaSet, or else the object itself.
    pub fn controlling(snapshot: &'a Snapshot, object: &'a Object) -> Option<Self> {
        Self::of(snapshot, top_workload(snapshot, object))
    }

    fn find_new_revision(&mut self) {
        let mut sets = self.children.sets.clone();
        match &self.controller {
            Controller::Deployment(deployment) => {
                self.new_set = revision::find_new(deployment, &mut sets).and_then(|index| sets.get(index).copied());
            }
            Controller::StatefulSet(set) => self.new_hash = Some(set.status.update_revision.clone()),
            Controller::DaemonSet(set) => {
                self.desired = set.status.desired_number_scheduled;
                self.new_hash =
                    self.revisions().pop().and_then(|mut newest| newest.metadata.labels.remove(REVISION_LABEL));
            }
            Controller::Other => {
                self.new_set = set_with_hash(&sets, &self.json["status"]["currentPodHash"]);
                // A Rollout with a `workloadRef` has no template of its own.
                if let Some(set) = self.new_set {
                    self.template = set.spec.template.clone();
                }
            }
            Controller::Replicas => {}
        }
    }

    pub fn meta(&self) -> &'a ObjectMeta {
        self.object.meta()
    }

    pub fn target(&self) -> Target {
        self.object.into()
    }

    /// Refers to an object in the workload's namespace.
    pub fn neighbor(&self, kind: Kind, name: &str) -> Target {
        Target::new(kind, &self.meta().namespace, name)
    }

    /// Returns the revisions of a StatefulSet or DaemonSet, oldest first.
    pub fn revisions(&self) -> Vec<ControllerRevision> {
        let owned = self.snapshot.owned(ControllerRevision::kind(), self.meta(), &self.children.selector);
        let mut revisions: Vec<ControllerRevision> = owned.into_iter().flatten().filter_map(typed).collect();
        revisions.order_by_key(|revision| revision.revision);
        revisions
    }

    pub fn pods(&self) -> impl Iterator<Item = &'a Pod> {
        self.children.pods.iter().copied()
    }

    /// Returns the pods that have neither ended nor been deleted.
    pub fn active_pods(&self) -> impl Iterator<Item = &'a Pod> {
        self.pods().filter(|pod| is_pod_active(pod))
    }

    /// Returns the active, scheduled pods of earlier revisions.
    pub fn old_pods(&self) -> impl Iterator<Item = &'a Pod> {
        self.active_pods().filter(|pod| self.is_old(pod) && !pod.spec.node_name.is_empty())
    }

    /// Among the unready pods of the newest revision, returns the one that most likely blocks the workload.
    pub fn worst_new_pod(&self) -> Option<&'a Pod> {
        self.active_pods().filter(|pod| !self.is_old(pod) && !is_pod_ready(pod)).max_by_key(|pod| urgency(pod))
    }

    pub fn owns(&self, pod: &Pod) -> bool {
        meta::controller_of(&pod.metadata).is_some_and(|owner| self.owner_uids.contains(owner.uid.as_str()))
    }

    /// Returns whether a pod belongs to an earlier revision of this workload.
    pub fn is_old(&self, pod: &Pod) -> bool {
        let is_other_revision = match (&self.new_hash, self.new_set) {
            (Some(hash), _) => pod.metadata.labels.get(REVISION_LABEL) != Some(hash),
            (None, Some(set)) => meta::controller_of(&pod.metadata).is_some_and(|owner| owner.uid != set.metadata.uid),
            (None, None) => matches!(self.controller, Controller::Deployment(_)),
        };
        is_other_revision && self.owns(pod)
    }

    /// Returns how long a pod may be slow before it counts as stuck.
    pub fn allowed_seconds(&self) -> i64 {
        let deadline = self.json["spec"]["progressDeadlineSeconds"].as_i64();
        deadline.filter(|seconds| *seconds < i32::MAX.into()).unwrap_or(DEFAULT_UNREADY_SECONDS)
    }

    /// Returns how much of a time limit is left. In a Squall cluster, the clocks of the nodes may run faster than real
    /// time, and the limit is then shorter.
    pub fn time_left(&self, since: Timestamp, seconds: i64) -> SignedDuration {
        let node = match self.worst_new_pod().into_iter().chain(self.pods()).find(|pod| !pod.spec.node_name.is_empty())
        {
            Some(pod) => self.snapshot.node(&pod.spec.node_name),
            None => self.snapshot.nodes().and_then(|nodes| nodes.first().copied()),
        };
        let limit = SignedDuration::try_from(lasts(seconds, node)).unwrap_or(SignedDuration::MAX);
        limit.saturating_sub(self.snapshot.now.duration_since(since))
    }

    /// Returns whether `seconds` have passed after `since`, on the clock of the pod's node. In a Squall cluster, that
    /// clock may run faster than real time.
    pub fn has_elapsed(&self, pod: &Pod, since: Timestamp, seconds: i64) -> bool {
        let elapsed = self.snapshot.now.duration_since(since);
        !elapsed.is_negative() && elapsed.unsigned_abs() >= lasts(seconds, self.snapshot.node(&pod.spec.node_name))
    }

    /// Returns whether a pod has been on its node for `seconds`. For an unscheduled pod, the time is measured from its
    /// creation.
    pub fn has_waited(&self, pod: &Pod, seconds: i64) -> bool {
        self.has_elapsed(pod, pod.status.start_time.unwrap_or(pod.metadata.creation_timestamp).timestamp(), seconds)
    }
}

/// Returns the topmost built-in workload that controls a pod or a ReplicaSet, or else the object itself.
pub fn top_workload<'a>(snapshot: &'a Snapshot, object: &'a Object) -> &'a Object {
    let controller_of = |child: &&'a Object| {
        let has_template_elsewhere = matches!(child.kind(), Kind::Pod | Kind::ReplicaSet);
        let owner = meta::controller_of(child.meta()).filter(|_| has_template_elsewhere)?;
        let kind = Kind::of_manifest(&owner.api_version, &owner.kind)?;
        let runs_pods = matches!(kind.info().group, "apps" | "batch") || kind == Kind::ReplicationController;
        runs_pods.then(|| snapshot.get(kind, &child.meta().namespace, &owner.name))?
    };
    std::iter::successors(Some(object), controller_of).take(3).last().unwrap_or(object)
}

/// Returns the ReplicaSet whose template hash is `hash`, a value from a Rollout's status.
pub fn set_with_hash<'a>(sets: &[&'a ReplicaSet], hash: &Value) -> Option<&'a ReplicaSet> {
    sets.iter().copied().find(|set| set.metadata.labels.get(ROLLOUT_HASH_LABEL).is_some_and(|label| hash == label))
}

/// Returns the init containers and containers of a pod.
pub fn containers(spec: &PodSpec) -> impl Iterator<Item = &Container> {
    spec.init_containers.iter().chain(&spec.containers)
}

pub fn containers_mut(spec: &mut PodSpec) -> impl Iterator<Item = &mut Container> {
    spec.init_containers.iter_mut().chain(&mut spec.containers)
}

pub fn container<'a>(spec: &'a PodSpec, name: &str) -> Option<&'a Container> {
    containers(spec).find(|container| container.name == name)
}

/// Counts items in the integer type of replica counts.
pub fn count<T>(items: impl Iterator<Item = T>) -> i32 {
    items.count().try_into().unwrap_or(i32::MAX)
}

/// The ReplicaSets and pods of a workload.
#[derive(Debug, Default)]
pub struct Children<'a> {
    /// The workload's label selector.
    pub selector: String,
    pub sets: Vec<&'a ReplicaSet>,
    pub pods: Vec<&'a Pod>,
}

impl<'a> Children<'a> {
    /// Looks up the children of a workload. Returns `None` if they could not be read.
    pub fn of(snapshot: &'a Snapshot, workload: &Object) -> Option<Self> {
        let selector = match workload {
            Object::ReplicationController(controller) => Some(Selector::from_map(&controller.spec.selector)),
            other => {
                let selector = serde_json::from_value(other.to_json()["spec"]["selector"].clone()).ok();
                Selector::from_label_selector(selector.as_ref())
            }
        };
        let selector = selector.map(|selector| selector.to_string()).unwrap_or_default();
        let direct_pods = snapshot.owned(Kind::Pod, workload.meta(), &selector);
        let has_sets = workload.kind() == Kind::Deployment || workload.kind().is_custom();
        let owned_sets =
            if has_sets { snapshot.owned(Kind::ReplicaSet, workload.meta(), &selector)? } else { Vec::new() };
        let mut pods = direct_pods?;
        let mut sets = Vec::new();
        for set in owned_sets {
            if let Object::ReplicaSet(set) = set {
                pods.extend(snapshot.owned(Kind::Pod, &set.metadata, &selector)?);
                sets.push(set.as_ref());
            }
        }
        Some(Self { selector, sets, pods: pods.into_iter().filter_map(as_pod).collect() })
    }
}

pub fn uses_host_path(workload: &Workload<'_>) -> bool {
    workload.template.spec.volumes.iter().any(|volume| volume.volume_source.host_path.is_some())
}

/// Returns the Deployments, StatefulSets and DaemonSets of a namespace.
pub fn workloads<'a>(snapshot: &'a Snapshot, namespace: &str) -> Vec<&'a Object> {
    ["deployments", "statefulsets", "daemonsets"].into_iter().flat_map(|kind| snapshot.all(kind, namespace)).collect()
}

/// Diagnoses a workload that is scaled to zero.
pub fn stopped(workload: &Object) -> Option<Finding> {
    if workload.to_json()["spec"]["replicas"] != 0 {
        return None;
    }
    let scale = Action::Scale { target: workload.into(), replicas: 1 };
    let start = Remedy::new(format!("start {}", workload.meta().name), [scale]).but("it may be stopped on purpose");
    Some(Finding::stuck(Reason::ScaledToZero, workload, "is scaled to 0").remedies([start]).external())
}
