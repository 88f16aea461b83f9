//! The typed model of a target (a set of objects that are deployed together). The model is built once. `squall test`
//! plans checks, applies rules and writes reports from the model alone.
//!
//! [`Model::new`] in `assembly` builds the model in layers. Each layer is finished before the next one starts, and uses
//! only earlier layers. The lower-case names below are modules.
//!
//! 1. [`Manifests`]: `reading` decides which objects a cluster accepts, and turns each document into its [`Content`].
//!    No other code sees JSON.
//! 2. [`WorkloadSpec`]: `collection` gathers each workload, its autoscaler and the `facts` that the user states about
//!    it. A workload of a custom kind is tested as a built-in workload with the same pods. `custom` maps the built-in
//!    workload's field paths to those of the user's object. `rollout` describes the strategy of an Argo Rollout, and
//!    `programs` decides which local programs may run in place of containers.
//! 3. [`LinkedWorkload`]: `links` adds the Services, budgets and `permissions`. `cluster` adds the nodes and disks.
//! 4. [`App`]: `profile` infers the users and dependencies of each app. No other code guesses what an app is or does.
//!    `image_inspection` reads the real images, `measured` describes how they ran, and `image_set` adds their results
//!    to the model.
//! 5. [`Workload`]: adds the [`Profile`], the `chain` of containers that a request passes through, and the `edge` (the
//!    ingress controller or load balancer). `route_references` resolves the routes, and `edge_choice` chooses the edge.
//!    `edge_policies` applies NetworkPolicies to the edge. `node_checks` describes the load balancer of a Service with
//!    `externalTrafficPolicy: Local`.
//!
//! `queries` has the lookups that involve several objects.

mod assembly;
mod availability;
mod chain;
mod cluster;
mod collection;
mod configuration;
mod context;
mod custom;
mod durations;
mod edge;
mod edge_choice;
mod edge_policies;
mod facts;
#[cfg(any(test, feature = "testing"))]
pub mod fixtures;
mod image;
mod image_inspection;
mod image_set;
mod links;
mod manifests;
mod measured;
mod mesh;
mod node_checks;
mod permissions;
mod pod_security;
pub(crate) mod profile;
mod programs;
mod queries;
mod reading;
mod requests;
mod rollout;
mod route_references;
mod spec;
#[cfg(any(test, feature = "testing"))]
pub mod table;
#[cfg(test)]
mod tests;
mod workload;

pub use assembly::{Model, Upgrade};
pub use availability::Availability;
pub use chain::{Chain, Member, Position};
pub use cluster::block::replace_cluster_block;
pub use cluster::constraints::{Exclusion, Pin, SurgeConflict, is_zone_label};
pub use cluster::placement::{Domains, Hang, MAX_REPLICAS, Placement, without_node_names};
pub use cluster::shape::{
    Amount, Amounts, ClusterShape, HOSTNAME_LABEL, NodeGroup, NodeTaint, StorageClassShape, TestNode, VolumeKind,
    ZONE_LABEL,
};
pub use cluster::test_nodes::node_name;
pub use cluster::volumes::Disk;
pub use context::{Assumptions, Context};
pub use custom::{Custom, Dialect, Field};
pub use edge::{BlockReason, Edge, PolicyBlock};
pub use edge_choice::{AUTO_MODE_GATE_LABEL, GATE_LABEL};
pub use edge_policies::NAMESPACE_NAME_LABEL;
pub use facts::{ContainerFacts, ContainerRole, Facts, Program, ReadyWhen, STOP_SIGNALS, Shutdown};
pub use image::defects::Defect;
pub use image::first_process::FirstProcess;
pub use image_inspection::{ImageSet, Inspection, SelectedImage};
pub use links::{Budget, LinkedWorkload, Service};
pub use manifests::{MAX_WORKLOADS, Manifests, Problem, ProblemKind};
pub use measured::{Measured, Measurement, stop_timeout};
pub use mesh::{CONSUL_GRACE, CONSUL_LIFECYCLE, ISTIO_CONFIG, KUMA_DRAIN, LINKERD_WAIT, Mesh, MeshKind};
pub use node_checks::NodeChecks;
pub use pod_security::{ANY_NAMESPACE, NamespacePolicy};
pub use profile::app::App;
pub use profile::container_roles::likely_server;
pub use profile::known_shutdown::KnownShutdown;
pub use profile::role::{Role, Singleton};
pub use profile::service_selection::IntrudingJob;
pub use profile::summary::{ContainerProfile, Profile};
pub use profile::traffic::Entry;
pub use programs::{ProgramPolicy, SIMULATED_PROGRAM};
pub use queries::UnreadyAddresses;
pub use reading::autoscalers::Autoscaler;
pub use requests::{MAX_GRPC_STATUS, Traffic};
pub use rollout::{
    CanaryScale, CanaryStep, Exposure, GATEWAY_PLUGIN, Gate, Method, ROLLOUT_HASH_LABEL, Rollout, RolloutOptions,
};
pub use route_references::{DanglingBackend, FaultKind, RouteFault};
pub use spec::{Strategy, WorkloadSpec};
pub use squall_workload::content::data::{Data, DataEntry};
pub use squall_workload::content::definition::KindDefinition;
pub use squall_workload::content::details::{Content, Details};
pub use squall_workload::content::json::{items, text};
pub use squall_workload::content::network_policy::{IngressRule, NetworkPolicy, PolicyPeer};
pub use squall_workload::content::pods::{Pods, images};
pub use squall_workload::content::routes::{ReferenceGrant, Route, RoutedService};
pub use squall_workload::content::storage::{Claim, StorageClass, Volume, VolumeSource};
pub use squall_workload::content::webhooks::{AdmissionRequest, Webhook};
pub use squall_workload::content::workload::{UpdateFields, WorkloadFields};
pub use squall_workload::fact::{Evidence, Fact, Setting};
pub use squall_workload::hooks::{MalformedSleep, MissingProgram, PreStop, exits_at_once};
pub use squall_workload::knowledge;
pub use squall_workload::known_images::{Tools, repository_name};
pub use squall_workload::object::Object;
pub use squall_workload::port_names::is_operational_port;
pub use squall_workload::probes::{probe_port, probes};
pub use workload::Workload;
