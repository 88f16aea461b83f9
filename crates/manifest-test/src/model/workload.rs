//! A workload, with everything that the other manifests imply about it.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::Path;

use serde_json::Value;
use squall_api::core::v1::{Container, PodSpec, PodTemplateSpec};
use squall_api::intstr::IntOrString;
use squall_api::labels::Selector;
use squall_api::limits::Limits;
use squall_api::metav1::v1::LabelSelector;
use squall_lab::scenario::WorkloadKind;

pub use super::cluster::{HOSTNAME_LABEL, ZONE_LABEL};
use super::custom::Custom;
use super::permissions::Permissions;
use super::settings::Settings;
use super::stand_in::{self, StandIn};
use super::{
    Autoscaler, Chain, Context, Edge, Entry, Facts, Inspection, MAX_WORKLOADS, Measurement, Model, Object, Placement,
    Problem, ProblemKind, Profile, Program, Role, autoscalers, items, probe_port, text,
};
use crate::model::knowledge::NAMES;
use crate::pod_template::Unusable;

/// The taint of a node that does not respond.
const UNREACHABLE_TAINT: &str = "node.kubernetes.io/unreachable";
/// The maximum length of a title. Titles become parts of file names.
const MAX_TITLE_LEN: usize = 100;

/// A workload that is tested.
#[derive(Debug, Clone)]
pub struct Workload {
    /// The name in reports, unique within the target: `web`, or `web-shop-3` if several workloads share the name.
    pub title: String,
    /// The kind of `object`.
    pub kind: WorkloadKind,
    /// The object, with Kubernetes' defaults. For a custom kind, this is its built-in stand-in.
    pub object: Object,
    /// What the manifest has instead of `object`, if its kind is a custom one.
    pub custom: Option<Custom>,
    /// The minimum number of pods: `spec.replicas`, or the minimum of the autoscaler.
    pub replicas: i32,
    /// `spec.replicas`, if the manifest sets it.
    pub declared_replicas: Option<i32>,
    /// `spec.selector`.
    pub selector: LabelSelector,
    /// Whether that selector also matches the pods of another object.
    pub shares_selector: bool,
    /// `spec.template`.
    pub template: PodTemplateSpec,
    /// How a new version replaces the pods.
    pub strategy: Strategy,
    /// `spec.minReadySeconds`.
    pub min_ready_seconds: i32,
    /// `spec.progressDeadlineSeconds` of a Deployment.
    pub progress_deadline_seconds: Option<i32>,
    /// The facts that the user has stated.
    pub facts: Facts,
    /// What their real images say about the containers, by container name.
    pub inspections: BTreeMap<String, Inspection>,
    /// What the real containers did; `None` if they have not run.
    pub measurement: Option<Measurement>,
    /// Whether plans run the real images instead of simulating them.
    pub runs_images: bool,
    /// The index of the main container, which serves users and gets the new versions.
    pub main_container_index: usize,
    /// The indexes of the Services that select the pods.
    pub services: Vec<usize>,
    /// The indexes of the budgets that cover the pods.
    pub budgets: Vec<usize>,
    /// The autoscaler that targets the workload.
    pub autoscaler: Option<Autoscaler>,
    /// Where users reach the workload; `None` if it has no users.
    pub entry: Option<Entry>,
    /// The ingress controller or load balancer in front of `entry`, if there is one.
    pub edge: Option<Edge>,
    /// The path of a request through the pod, and how each container shuts down.
    pub chain: Chain,
    /// Where the pods can run, and how their claims behave.
    pub placement: Placement,
    /// Whether the Service in `entry` also selects other workloads, such as per-zone copies or a canary.
    pub has_peers: bool,
    /// What can be inferred from the workload's configuration.
    pub settings: Settings,
    /// The permissions of the workload's service account.
    pub permissions: Permissions,
    /// The indexes of the workload's databases and queues. These are the workloads that this workload connects to, and
    /// that do not connect to any other workload themselves.
    pub dependencies: Vec<usize>,
    /// What kind of program the workload is.
    pub role: Role,
    /// Whether this is a data store that the user runs but does not develop. The checks that roll out a broken version
    /// skip such a workload.
    pub is_back_end: bool,
    /// Every fact with which the workload is tested, and how each is known.
    pub profile: Profile,
}

/// How a new version replaces the pods of a workload.
#[derive(Debug, Clone, PartialEq)]
pub enum Strategy {
    /// A Deployment replaces a few pods at a time.
    Rolling {
        /// `maxSurge`.
        max_surge: IntOrString,
        /// `maxUnavailable`.
        max_unavailable: IntOrString,
    },
    /// A Deployment removes all pods before it creates new ones.
    Recreate,
    /// A StatefulSet or a DaemonSet replaces one pod after the other.
    InPlace,
    /// Pods are replaced manually or by an operator: `OnDelete`, or a partition.
    Manual,
}

/// The part of a cluster to which a workload is restricted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pin {
    /// One node.
    Node,
    /// One zone.
    Zone,
}

/// The part of a cluster that can hold at most one pod of a workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exclusion {
    /// At most one pod per node, because of a host port or required anti-affinity.
    Node,
    /// At most one pod per zone, because of required anti-affinity.
    Zone,
}

/// Adds the workloads of a model's objects, and lists those that cannot be tested.
pub fn collect(model: &mut Model, context: &Context) {
    let stand_ins = stand_in::collect(model);
    let mut referenced = BTreeSet::new();
    for StandIn { object, custom } in stand_ins {
        let source = custom.template.document;
        if source != object.document && referenced.insert(source) {
            set_aside(model, source, object.document);
        }
        add(model, &object, Some(custom), context);
    }
    let objects = std::mem::take(&mut model.objects);
    for object in objects.iter().filter(|object| !referenced.contains(&object.document)) {
        add(model, object, None, context);
    }
    model.objects = objects;
    model.workloads.sort_by_key(|workload| workload.object.document);
    autoscalers::connect(model);
    for workload in std::mem::take(&mut model.workloads) {
        let containers = workload.field("/spec/template/spec/containers");
        let may_get_ports = workload.custom.as_ref().is_some_and(|custom| !custom.has_selector);
        match workload.undeclared_probe_port() {
            Some(_) if may_get_ports => model.skip(containers.document, Unusable::Partial.reason()),
            Some(message) => model.reject(containers.document, &containers.pointer, message),
            None => model.workloads.push(workload),
        }
    }
    if model.workloads.len() > MAX_WORKLOADS {
        let reason = format!("its target has more than {MAX_WORKLOADS} workloads, which is Squall's limit");
        for workload in std::mem::take(&mut model.workloads) {
            model.skip(workload.object.document, &reason);
        }
    }
    make_titles_unique(&mut model.workloads);
}

/// Records that the pod template in the document `source` is tested as a part of the document `rollout`.
fn set_aside(model: &mut Model, source: usize, rollout: usize) {
    let (document, rollout) = (model.document(source), model.document(rollout));
    let is_scaled_down = ["onsuccess", "progressively"].contains(&rollout.text("/spec/workloadRef/scaleDown"));
    if is_scaled_down || document.json["spec"]["replicas"] == 0 || document.kind() == "PodTemplate" {
        model.template_sources.insert(source);
    } else {
        let reason =
            format!("only {} is tested, but it also runs pods of its own, which skip the steps", rollout.title());
        model.skip(source, &reason);
    }
}

/// Adds the workload of an object, if it is one.
fn add(model: &mut Model, object: &Object, custom: Option<Custom>, context: &Context) {
    let document = object.document;
    let kind = match object.kind_name() {
        "Deployment" => WorkloadKind::Deployment,
        "StatefulSet" => WorkloadKind::StatefulSet,
        "DaemonSet" => WorkloadKind::DaemonSet,
        "CronJob" | "Job" | "Pod" | "ReplicaSet" | "ReplicationController" => {
            return model.skip(document, "it has no rollouts, so it is only validated");
        }
        _ => return,
    };
    match Workload::new(model, object, kind, custom, context) {
        Ok(workload) if workload.object.field("/spec/paused") => model.skip(document, "it is paused"),
        Ok(workload) if workload.pod().containers.is_empty() => model.skip(document, "it has no containers"),
        Ok(workload) => model.workloads.push(workload),
        Err(message) => model.reject(document, "/spec/template/metadata/annotations", message),
    }
}

fn make_titles_unique(workloads: &mut [Workload]) {
    let mut counts: HashMap<String, usize> = HashMap::new();
    workloads.iter().for_each(|workload| *counts.entry(workload.title.clone()).or_default() += 1);
    for (index, workload) in workloads.iter_mut().enumerate() {
        if counts[&workload.title] > 1 {
            workload.title = format!("{}-{}-{index}", workload.title, workload.object.namespace);
        }
    }
}

impl Model {
    /// Records that a workload cannot be tested because of a mistake in one of its fields.
    pub(super) fn reject(&mut self, index: usize, pointer: &str, message: String) {
        let document = self.document(index);
        let object = document.title();
        let location = document.location(pointer);
        self.problems.push(Problem { kind: ProblemKind::Rejected, object, location, message });
        self.skip(index, "it has a mistake, which is reported as an error");
    }
}

impl Workload {
    fn new(
        model: &Model,
        object: &Object,
        kind: WorkloadKind,
        custom: Option<Custom>,
        context: &Context,
    ) -> Result<Self, String> {
        let template: PodTemplateSpec = object.field("/spec/template");
        let qualified = format!("{}/{}", object.namespace, object.name);
        let stated = context.facts.get(&qualified).or_else(|| context.facts.get(&object.name));
        let facts = stated.cloned().unwrap_or_default().or(Facts::from_annotations(&template.metadata.annotations)?);
        let pointer = format!("{}/replicas", custom.as_ref().map_or("/spec", |custom| &custom.spec));
        let declared = model.document(object.document).json.pointer(&pointer).filter(|value| !value.is_null());
        let replicas = object.field::<Option<i32>>("/spec/replicas").unwrap_or(1);
        Ok(Self {
            title: object.name.chars().take(MAX_TITLE_LEN).collect::<String>().trim_end_matches(['-', '.']).to_owned(),
            kind,
            object: object.clone(),
            custom,
            replicas,
            declared_replicas: declared.map(|_| replicas),
            selector: object.field("/spec/selector"),
            shares_selector: false,
            template,
            strategy: Strategy::of(object, kind),
            min_ready_seconds: object.field("/spec/minReadySeconds"),
            progress_deadline_seconds: object.field("/spec/progressDeadlineSeconds"),
            facts,
            inspections: BTreeMap::new(),
            measurement: None,
            runs_images: false,
            main_container_index: 0,
            services: Vec::new(),
            budgets: Vec::new(),
            autoscaler: None,
            entry: None,
            edge: None,
            chain: Chain::default(),
            placement: Placement::default(),
            has_peers: false,
            settings: Settings::default(),
            permissions: Permissions::default(),
            dependencies: Vec::new(),
            role: Role::Server,
            is_back_end: false,
            profile: Profile::default(),
        })
    }

    /// Returns an error message if a readiness or startup probe uses a port name that its container does not declare.
    /// Such a probe can never succeed.
    fn undeclared_probe_port(&self) -> Option<String> {
        self.running_containers().find_map(|container| {
            let mut ports =
                container.readiness_probe.iter().chain(&container.startup_probe).filter_map(|probe| probe_port(probe));
            let is_undeclared = |name: &str| !container.ports.iter().any(|port| port.name == name);
            let name = ports.find(|port| port.as_str().is_some_and(is_undeclared))?;
            Some(format!(
                "container {} never becomes ready: it is probed on port \"{name}\", which it does not declare",
                container.name
            ))
        })
    }

    /// Returns the pod spec.
    #[must_use]
    pub fn pod(&self) -> &PodSpec {
        &self.template.spec
    }

    /// Returns the main container, which serves users and gets the new versions.
    #[must_use]
    pub fn container(&self) -> &Container {
        &self.pod().containers[self.main_container_index]
    }

    /// Returns the containers that run as long as the pod: the ordinary ones and the native sidecars.
    pub fn running_containers(&self) -> impl Iterator<Item = &Container> {
        let sidecars = self.pod().init_containers.iter().filter(|container| container.restart_policy.is_some());
        self.pod().containers.iter().chain(sidecars)
    }

    /// Returns the real program of the main container.
    #[must_use]
    pub fn program(&self) -> Option<Program> {
        self.facts.process.clone().or_else(|| Program::from_image(&self.container().image))
    }

    /// Whether the pods elect a leader. If the settings do not say, the permission to write Leases decides.
    #[must_use]
    pub fn elects_leader(&self) -> bool {
        self.settings.leader_election.unwrap_or(self.permissions.holds_leases)
    }

    /// Returns the limits of a rolling Deployment.
    #[must_use]
    pub fn limits(&self) -> Option<Limits> {
        let Strategy::Rolling { max_surge, max_unavailable } = &self.strategy else { return None };
        Some(Limits::resolve(self.replicas, max_surge, max_unavailable))
    }

    /// Returns `terminationGracePeriodSeconds`.
    #[must_use]
    pub fn grace_seconds(&self) -> i64 {
        self.pod().termination_grace_period_seconds.unwrap_or(30)
    }

    /// Whether a label selector matches its pods.
    #[must_use]
    pub fn is_selected_by(&self, selector: Option<&LabelSelector>) -> bool {
        Selector::from_label_selector(selector).is_some_and(|selector| selector.matches(&self.template.metadata.labels))
    }

    /// Returns the names of the claims that all of its pods share.
    pub fn claims(&self) -> impl Iterator<Item = &str> {
        let claims =
            self.pod().volumes.iter().filter_map(|volume| volume.volume_source.persistent_volume_claim.as_ref());
        claims.map(|claim| claim.claim_name.as_str())
    }

    /// Whether the workload keeps data in a volume that is not a claim, such as a disk, a network file system or a host
    /// directory.
    #[must_use]
    pub fn has_inline_disk(&self) -> bool {
        items(&self.object.json, "/spec/template/spec/volumes").filter_map(Value::as_object).flatten().any(
            |(kind, source)| match kind.as_str() {
                "name"
                | "configMap"
                | "downwardAPI"
                | "emptyDir"
                | "ephemeral"
                | "image"
                | "persistentVolumeClaim"
                | "projected"
                | "secret" => false,
                "hostPath" => {
                    !NAMES.node_system_paths.iter().any(|system| Path::new(text(source, "/path")).starts_with(system))
                }
                _ => source["readOnly"] != true,
            },
        )
    }

    /// Returns the node or zone restriction of the pods, if they have one. Returns `None` if other workloads share the
    /// Service, because those may serve from another node or zone.
    #[must_use]
    pub fn pin(&self) -> Option<Pin> {
        self.restriction().filter(|_| !self.has_peers)
    }

    /// Returns the node or zone restriction in the pod template.
    #[must_use]
    pub fn restriction(&self) -> Option<Pin> {
        let pod = self.pod();
        let affinity = pod.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
        let required =
            affinity.and_then(|affinity| affinity.required_during_scheduling_ignored_during_execution.as_ref());
        // Several terms are alternatives, so only a single term can pin the pods.
        let terms = required.map(|required| required.node_selector_terms.as_slice()).filter(|terms| terms.len() == 1);
        let expressions = terms.into_iter().flatten().flat_map(|term| &term.match_expressions);
        let single = expressions.filter(|expression| expression.operator == "In" && expression.values.len() == 1);
        let keys: Vec<&String> = pod.node_selector.keys().chain(single.map(|expression| &expression.key)).collect();
        if !pod.node_name.is_empty() || keys.iter().any(|key| *key == HOSTNAME_LABEL) {
            return Some(Pin::Node);
        }
        keys.iter().any(|key| is_zone_label(key)).then_some(Pin::Zone)
    }

    /// Returns the topology domain in which at most one of the pods can run.
    #[must_use]
    pub fn exclusion(&self) -> Option<Exclusion> {
        if self.self_anti_affinity().any(|(_, term)| is_zone_label(&term.topology_key)) {
            return Some(Exclusion::Zone);
        }
        (self.self_anti_affinity().next().is_some() || self.host_port().is_some()).then_some(Exclusion::Node)
    }

    /// Whether the workload runs a single pod in the whole cluster.
    #[must_use]
    pub fn has_one_pod(&self) -> bool {
        self.kind != WorkloadKind::DaemonSet && self.replicas == 1
    }

    /// Finds the toleration that keeps the pods on a dead node. Returns its index and its duration in seconds. A
    /// duration of `None` means forever.
    #[must_use]
    pub fn dead_node_toleration(&self) -> Option<(usize, Option<i64>)> {
        // Kubernetes uses the first toleration that matches a taint.
        let mut tolerations = self.pod().tolerations.iter().enumerate();
        let found = tolerations.find(|(_, toleration)| {
            ["", UNREACHABLE_TAINT].contains(&toleration.key.as_str())
                && ["", "NoExecute"].contains(&&*toleration.effect)
        });
        found.map(|(index, toleration)| (index, toleration.toleration_seconds))
    }
}

/// Whether a node label names a zone, in its current or its deprecated form.
#[must_use]
pub fn is_zone_label(key: &str) -> bool {
    key.ends_with("/zone")
}

impl Strategy {
    fn of(object: &Object, kind: WorkloadKind) -> Self {
        let partition: i32 = object.field("/spec/updateStrategy/rollingUpdate/partition");
        match kind {
            WorkloadKind::Deployment if text(&object.json, "/spec/strategy/type") == "Recreate" => Self::Recreate,
            WorkloadKind::Deployment => Self::Rolling {
                max_surge: object.field("/spec/strategy/rollingUpdate/maxSurge"),
                max_unavailable: object.field("/spec/strategy/rollingUpdate/maxUnavailable"),
            },
            _ if partition > 0 || text(&object.json, "/spec/updateStrategy/type") == "OnDelete" => Self::Manual,
            WorkloadKind::StatefulSet | WorkloadKind::DaemonSet => Self::InPlace,
        }
    }
}
