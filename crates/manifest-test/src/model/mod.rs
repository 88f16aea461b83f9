//! The typed model of a target (a set of objects that are deployed together). The model is built once and is the only
//! input of plans, rules and reports.
//!
//! - `validation` decides which objects a cluster would accept. `api_versions` lists the removed API versions, and
//!   `custom_validation` applies CustomResourceDefinitions.
//! - `workload` turns each Deployment, StatefulSet and DaemonSet into a [`Workload`].
//! - `stand_in` gives each workload of a custom kind a built-in workload with the same pods, and `custom` maps its fields
//!   back to the manifest. `rollout` and `rollout_validation` read the strategy of an Argo Rollout.
//! - `autoscalers` decides how many pods each workload has.
//! - `profile` is the only code that guesses what an app is and does.
//! - `requests` describes what users send to a workload.
//! - `edge` describes the ingress controller or load balancer in front of it. `route_references` resolves the routes,
//!   `edge_choice` chooses the profile, and `edge_policies` decides whether NetworkPolicies let the edge through.
//!   `node_checks` describes a load balancer that sends only to nodes with pods.
//! - `chain` is the path of a request through a pod, and `mesh` finds the proxy that a service mesh injects.
//! - `cluster` describes the nodes and the storage of the user's cluster.
//! - `permissions` reads a workload's RBAC rules.
//! - `pod_security` finds the Pod Security level of each namespace.
//! - `facts` holds what the user states about an app.
//! - `image_set` holds the real images of a test. `image_inspection` and `image` read their files, and `measured`
//!   interprets what they did when they ran.
//! - `hooks` analyzes container commands.

mod api_versions;
mod autoscalers;
mod chain;
mod cluster;
mod custom;
mod custom_validation;
mod edge;
mod edge_choice;
mod edge_policies;
mod facts;
mod hooks;
mod image;
mod image_inspection;
mod image_set;
mod links;
mod measured;
mod mesh;
mod node_checks;
mod permissions;
mod pod_security;
mod profile;
mod programs;
mod requests;
mod rollout;
mod rollout_validation;
mod route_references;
mod stand_in;
#[cfg(test)]
mod tests;
mod upgrade;
mod validation;
mod workload;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde_json::Value;
use squall_api::Kind;
use squall_api::pod_security::Standard;
use squall_lab::runner::measurement::FailedJob;

pub use autoscalers::Autoscaler;
pub use chain::{Chain, Member, MissingProgram, Position};
pub use cluster::{
    Amount, Amounts, ClusterShape, Disk, Domains, Hang, MAX_REPLICAS, NodeGroup, NodeTaint, Placement,
    StorageClassShape, SurgeConflict, TestNode, VolumeKind, node_name, replace_cluster_block, without_node_names,
};
pub use custom::{Custom, Dialect, Field};
pub use edge::Edge;
pub use edge_choice::{AUTO_MODE_GATE_LABEL, GATE_LABEL};
pub use edge_policies::{BlockReason, NAMESPACE_NAME_LABEL, PolicyBlock};
pub use facts::{ContainerFacts, ContainerRole, Facts, PROCESS_IMAGE, Program, STOP_SIGNALS, Shutdown};
pub use hooks::{MalformedSleep, PreStop, exits_at_once, repository_name};
pub use image::defects::Defect;
pub use image::first_process::FirstProcess;
pub use image_inspection::Inspection;
pub use image_set::{ImageSet, SelectedImage};
pub use links::{Budget, Service, Webhook};
pub use measured::{Measured, Measurement, stop_timeout};
pub use mesh::{CONSUL_GRACE, CONSUL_LIFECYCLE, ISTIO_CONFIG, KUMA_DRAIN, LINKERD_WAIT, Mesh, MeshKind};
pub use node_checks::NodeChecks;
pub use pod_security::{ANY_NAMESPACE, NamespacePolicy};
pub use profile::container_roles::likely_server;
pub use profile::fact::{Evidence, Fact, Setting};
pub use profile::knowledge;
pub use profile::known_images::Tools;
pub use profile::known_shutdown::KnownShutdown;
pub use profile::role::{Role, Singleton};
pub use profile::service_selection::{IntrudingJob, UnreadyAddresses};
pub use profile::summary::{ContainerProfile, Profile};
pub use profile::traffic::{Entry, is_operational_port, probe_port, probes};
pub use programs::{ProgramPolicy, SIMULATED_PROGRAM, images};
pub use requests::{MAX_GRPC_STATUS, Traffic};
pub use rollout::{CanaryStep, Exposure, GATEWAY_PLUGIN, Gate, Method, ROLLOUT_HASH_LABEL, Rollout};
pub use route_references::{FaultKind, Reference, RouteFault, name_stem, references};
pub use upgrade::Upgrade;
pub use validation::{Problem, ProblemKind};
pub use workload::{Exclusion, HOSTNAME_LABEL, Pin, Strategy, Workload, ZONE_LABEL, is_zone_label};

use self::profile::{container_analysis, known_images, known_shutdown, role, settings, traffic};
use crate::target::{Document, Skipped, Target};

/// The maximum number of workloads in one target.
pub const MAX_WORKLOADS: usize = 500;

/// What the user specifies about the apps and the cluster outside the manifests.
#[derive(Debug, Clone, Default)]
pub struct Context {
    /// The facts about each app that the project file states, by workload name or `namespace/name`.
    pub facts: BTreeMap<String, Facts>,
    /// Which real programs may run.
    pub programs: ProgramPolicy,
    /// The minor version of the user's Kubernetes cluster; `None` to assume a current version.
    pub kubernetes_minor: Option<u32>,
    /// The nodes and the storage of the user's cluster.
    pub cluster: ClusterShape,
    /// What the project file states about the edge in front of every app.
    pub edge: squall_edge::Settings,
    /// The Pod Security level of namespaces without a label, by name or [`ANY_NAMESPACE`].
    pub pod_security: BTreeMap<String, Standard>,
}

/// The typed model of a target.
#[derive(Debug, Clone, Default)]
pub struct Model {
    /// The documents as the user wrote them. The other fields refer to a document by its index.
    pub target: Target,
    /// The built-in objects that a cluster accepts, in the order of their documents.
    pub objects: Vec<Object>,
    /// The indexes of the documents that have custom kinds.
    pub custom: Vec<usize>,
    /// The indexes of the documents that have no effect, because a duplicate replaces them or because a controller
    /// generated them.
    pub superseded: BTreeSet<usize>,
    /// The indexes of the documents that only provide the pod template of a Rollout, and keep no pods of their own.
    pub template_sources: BTreeSet<usize>,
    /// The workloads that are tested.
    pub workloads: Vec<Workload>,
    /// The Services that select their pods by label.
    pub services: Vec<Service>,
    /// The PodDisruptionBudgets.
    pub budgets: Vec<Budget>,
    /// The admission webhooks.
    pub webhooks: Vec<Webhook>,
    /// The namespaces that have a ResourceQuota.
    pub quota_namespaces: BTreeSet<String>,
    /// The Pod Security policies, by namespace.
    pub pod_security: BTreeMap<String, NamespacePolicy>,
    /// The problems found by static validation.
    pub problems: Vec<Problem>,
    /// The workloads that are not tested.
    pub skipped: Vec<Skipped>,
    /// A one-line description of each real (not simulated) program that the manifests name and that is allowed to run.
    pub programs: Vec<String>,
    /// The real images; `None` unless the user has asked for some.
    pub images: Option<Arc<ImageSet>>,
    /// The Jobs with real images that failed while the workloads were measured.
    pub failed_jobs: Vec<FailedJob>,
    /// The minor version of the user's Kubernetes cluster; `None` to assume a current version.
    pub kubernetes_minor: Option<u32>,
    /// The nodes and the storage of the user's cluster.
    pub cluster: ClusterShape,
    /// The upgrade from or to another version of the target.
    pub upgrade: Option<Upgrade>,
}

/// A built-in object that a cluster accepts.
#[derive(Debug, Clone)]
pub struct Object {
    /// The index of its document.
    pub document: usize,
    /// The kind.
    pub kind: Kind,
    /// The namespace; empty for a cluster-scoped kind.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// The object with Kubernetes' defaults, and without the fields that a server sets.
    pub json: Value,
}

impl Object {
    /// Returns the name of the object's kind.
    #[must_use]
    pub fn kind_name(&self) -> &'static str {
        self.kind.info().kind
    }

    /// Deserializes a field, or returns the default if the field is absent. Validation has already checked the types.
    fn field<T: DeserializeOwned + Default>(&self, pointer: &str) -> T {
        self.json.pointer(pointer).and_then(|value| T::deserialize(value).ok()).unwrap_or_default()
    }
}

impl Model {
    /// Builds the model of a target.
    #[must_use]
    pub fn new(target: Target, context: &Context) -> Self {
        let mut model = Self {
            target,
            kubernetes_minor: context.kubernetes_minor,
            cluster: context.cluster.clone(),
            ..Self::default()
        };
        validation::classify(&mut model);
        custom_validation::check(&mut model);
        workload::collect(&mut model, context);
        programs::check(&mut model, &context.programs);
        links::connect(&mut model);
        settings::read(&mut model);
        role::assign(&mut model);
        edge_choice::attach(&mut model, &context.edge);
        container_analysis::analyze(&mut model);
        model.pod_security = pod_security::policies(&model, context);
        model
    }

    /// Returns a document by its index.
    #[must_use]
    pub fn document(&self, index: usize) -> &Document {
        &self.target.documents[index]
    }

    /// Returns the accepted objects of a kind.
    pub fn objects_of<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Object> {
        self.objects.iter().filter(move |object| object.kind_name() == kind)
    }

    /// Returns the accepted objects, and the built-in stand-ins of the workloads that have custom kinds.
    pub fn objects_and_stand_ins(&self) -> impl Iterator<Item = &Object> {
        let custom = self.workloads.iter().filter(|workload| workload.custom.is_some());
        self.objects.iter().chain(custom.map(|workload| &workload.object))
    }

    /// Returns the documents of custom kinds that are neither a tested workload nor its autoscaler.
    pub fn uninterpreted(&self) -> impl Iterator<Item = &Document> {
        let autoscalers = self.workloads.iter().filter_map(|workload| Some(workload.autoscaler.as_ref()?.document));
        let known: BTreeSet<usize> = self.workloads.iter().map(|one| one.object.document).chain(autoscalers).collect();
        self.custom.iter().filter(move |index| !known.contains(index)).map(|index| self.document(*index))
    }

    /// Returns the admission webhook configurations.
    pub fn webhook_configurations(&self) -> impl Iterator<Item = &Object> {
        self.objects_of("MutatingWebhookConfiguration").chain(self.objects_of("ValidatingWebhookConfiguration"))
    }

    fn skip(&mut self, document: usize, reason: &str) {
        let document = self.document(document);
        let skipped = Skipped { what: document.title(), location: document.location(""), reason: reason.to_owned() };
        self.skipped.push(skipped);
    }
}

/// Returns the items of the list at a JSON pointer. The iterator is empty if there is no list.
pub fn items<'a>(value: &'a Value, pointer: &str) -> std::slice::Iter<'a, Value> {
    value.pointer(pointer).and_then(Value::as_array).map_or(&[][..], Vec::as_slice).iter()
}

/// Returns the string at a JSON pointer; empty if there is none.
#[must_use]
pub fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}
