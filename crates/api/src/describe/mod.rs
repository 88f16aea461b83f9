//! Human-readable descriptions of objects in the layout of `kubectl describe`: the object, its related objects, and its
//! events.
//!
//! This module fetches nothing: the caller passes the related objects as [`Related`]. Kinds without a dedicated layout
//! are shown field by field.

mod access;
mod autoscaler;
mod claim;
mod config;
mod containers;
mod daemon_set;
mod deployment;
mod endpoints;
mod events;
mod generic;
mod job;
mod layout;
mod limits;
mod node;
mod pod;
mod policy;
mod probe;
mod replicas;
mod service;
mod stateful_set;
mod template;
mod volumes;

use jiff::Timestamp;
use squall_proto::apps::v1::{DaemonSet, ReplicaSet, StatefulSet};
use squall_proto::autoscaling::v2::HorizontalPodAutoscaler;
use squall_proto::batch::v1::{CronJob, Job};
use squall_proto::coordination::v1::Lease;
use squall_proto::core::v1::{Event, PersistentVolumeClaim, Pod, PodTemplateSpec, ResourceQuota};
use squall_proto::discovery::v1::EndpointSlice;

use crate::kinds::{Object, SchemaDefinedObject};
use layout::Layout;

const LIMIT_RANGE: &str = "LimitRange";

/// The objects that are shown with an object.
#[derive(Debug, Clone, Default)]
pub struct Related {
    /// The events about the object.
    pub events: Vec<Event>,
    /// The ReplicaSets of a Deployment.
    pub replica_sets: Vec<ReplicaSet>,
    /// The pods of a workload, the pods that may use a claim, or the pods on a node.
    pub pods: Vec<Pod>,
    /// The EndpointSlices of a Service.
    pub endpoint_slices: Vec<EndpointSlice>,
    /// The Lease of a node.
    pub lease: Option<Lease>,
    /// The quotas of a namespace.
    pub quotas: Vec<ResourceQuota>,
    /// The LimitRanges of a namespace.
    pub limits: Vec<SchemaDefinedObject>,
}

/// Describes a pod template, as `kubectl rollout history` does for one revision. The cells are separated by tabs and
/// are not aligned.
#[must_use]
pub fn describe_template(template: &PodTemplateSpec) -> String {
    let mut layout = Layout::default();
    template::describe(&mut layout, template);
    layout.unaligned()
}

/// Describes an object, with ages relative to `now`.
#[must_use]
pub fn describe(object: &Object, related: &Related, now: Timestamp) -> String {
    let mut layout = Layout::default();
    match object {
        Object::Deployment(deployment) => deployment::describe(&mut layout, deployment, &related.replica_sets),
        Object::ReplicaSet(set) => replicas::describe_replica_set(&mut layout, set, &related.pods),
        Object::ReplicationController(controller) => {
            replicas::describe_controller(&mut layout, controller, &related.pods);
        }
        Object::Pod(pod) => pod::describe(&mut layout, pod, now),
        Object::Service(service) => service::describe(&mut layout, service, &related.endpoint_slices),
        Object::Node(node) => node::describe(&mut layout, node, related, now),
        Object::Endpoints(endpoints) => endpoints::describe_endpoints(&mut layout, endpoints),
        Object::EndpointSlice(slice) => endpoints::describe_slice(&mut layout, slice),
        Object::Namespace(namespace) => {
            policy::describe_namespace(&mut layout, namespace, &related.quotas);
            limits::describe_limits(&mut layout, &related.limits);
        }
        Object::ConfigMap(map) => config::describe_config_map(&mut layout, map),
        Object::Secret(secret) => config::describe_secret(&mut layout, secret),
        Object::ServiceAccount(account) => config::describe_service_account(&mut layout, account),
        Object::ResourceQuota(quota) => policy::describe_quota(&mut layout, quota),
        Object::PodDisruptionBudget(budget) => policy::describe_budget(&mut layout, budget),
        Object::Role(role) => access::describe_role(&mut layout, &role.metadata, &role.rules),
        Object::ClusterRole(role) => access::describe_role(&mut layout, &role.metadata, &role.rules),
        Object::RoleBinding(binding) => {
            access::describe_binding(&mut layout, &binding.metadata, &binding.role_ref, &binding.subjects);
        }
        Object::ClusterRoleBinding(binding) => {
            access::describe_binding(&mut layout, &binding.metadata, &binding.role_ref, &binding.subjects);
        }
        Object::Kept(schema_defined) => describe_schema_defined(&mut layout, object, schema_defined, related, now),
        Object::Event(_) | Object::Lease(_) | Object::CustomResourceDefinition(_) | Object::Custom(_) => {
            generic::describe(&mut layout, object);
        }
    }
    if shows_events(object) {
        events::describe(&mut layout, &related.events, now);
    }
    layout.finish()
}

/// Describes an object of a built-in kind that is stored generically by its schema, without its own `Object` variant.
/// The commonly used kinds among these have a dedicated layout.
fn describe_schema_defined(
    layout: &mut Layout,
    object: &Object,
    schema_defined: &SchemaDefinedObject,
    related: &Related,
    now: Timestamp,
) {
    let pods = &related.pods;
    let is_described = match schema_defined.kind().name() {
        LIMIT_RANGE => {
            limits::describe_limit_range(layout, schema_defined);
            true
        }
        "StatefulSet" => describe_as(object, |set: &StatefulSet| stateful_set::describe(layout, set, pods)),
        "DaemonSet" => describe_as(object, |set: &DaemonSet| daemon_set::describe(layout, set, pods)),
        "Job" => describe_as(object, |job: &Job| job::describe(layout, job)),
        "CronJob" => describe_as(object, |job: &CronJob| job::describe_cron_job(layout, job)),
        "PersistentVolumeClaim" => {
            describe_as(object, |claim: &PersistentVolumeClaim| claim::describe(layout, claim, pods, now))
        }
        "HorizontalPodAutoscaler" => {
            describe_as(object, |scaler: &HorizontalPodAutoscaler| autoscaler::describe(layout, scaler))
        }
        _ => false,
    };
    if !is_described {
        generic::describe(layout, object);
    }
}

/// Converts `object` to `K` and describes it. Returns `false` if the conversion fails.
fn describe_as<K: TryFrom<Object>>(object: &Object, describe: impl FnOnce(&K)) -> bool {
    K::try_from(object.clone()).map(|object| describe(&object)).is_ok()
}

/// Returns whether the description includes events. kubectl omits them for some kinds.
fn shows_events(object: &Object) -> bool {
    !matches!(object, Object::Kept(range) if range.kind().name() == LIMIT_RANGE)
        && !matches!(
            object,
            Object::Namespace(_)
                | Object::Secret(_)
                | Object::ResourceQuota(_)
                | Object::Role(_)
                | Object::ClusterRole(_)
                | Object::RoleBinding(_)
                | Object::ClusterRoleBinding(_)
        )
}
