//! Reads objects from a cluster, and provides access to the fields that all workloads have.

use std::fmt::Display;

use anyhow::Context;
use serde::Deserialize;
use serde_json::Value;
use squall_api::apps::v1::{ControllerRevision, DaemonSet, StatefulSet};
use squall_api::batch::v1::Job;
use squall_api::core::v1::{Container, Node, Pod, PodSpec, PodTemplateSpec};
use squall_api::kinds::OneKind;
use squall_api::labels::Selector;
use squall_api::metav1::v1::LabelSelector;
use squall_api::{Kind, Object, controller_revision};
use squall_client::{Client, Error, ResourceRef};
use squall_why::Target;

/// Reads an object. Returns `None` if it does not exist.
pub async fn get(client: &Client, target: &Target) -> anyhow::Result<Option<Object>> {
    match client.get(&target.resource(), "").await {
        Ok(any) => Ok(Some(Object::from_any(&any)?)),
        Err(error) if error.is_not_found() => Ok(None),
        Err(error) => Err(read_error(error, target)),
    }
}

/// Lists the objects of one resource type, filtered by the label selector `labels`.
pub async fn list(client: &Client, kind: &str, namespace: &str, labels: &str) -> anyhow::Result<Vec<Object>> {
    let collection = ResourceRef::collection(built_in(kind)?, namespace);
    let scope = if namespace.is_empty() && collection.kind.info().is_namespaced() { " in all namespaces" } else { "" };
    let listed = client.list(&collection, labels, "", "").await;
    listed.map(|(_, objects)| objects).map_err(|error| read_error(error, format!("{kind}{scope}")))
}

fn read_error(error: Error, what: impl Display) -> anyhow::Error {
    if error.is(squall_client::Reason::Forbidden) {
        anyhow::anyhow!("the simulation needs permission to read {what}")
    } else {
        anyhow::Error::from(error).context(format!("reading {what}"))
    }
}

pub fn built_in(name: &str) -> anyhow::Result<Kind> {
    Kind::from_user_name(name).with_context(|| format!("the simulation has no controller for {name}"))
}

/// Returns whether objects of this kind manage pods, and are reconciled in the simulation.
pub fn is_workload(kind: Kind) -> bool {
    matches!(kind, Kind::Deployment | Kind::ReplicaSet | Kind::ReplicationController)
        || [StatefulSet::kind(), DaemonSet::kind(), Job::kind()].contains(&kind)
}

/// Returns the field at a JSON pointer, if it exists and has the type `T`.
pub fn field<T: for<'a> Deserialize<'a>>(object: &Object, pointer: &str) -> Option<T> {
    serde_json::from_value(object.to_json().pointer_mut(pointer).map(Value::take)?).ok()
}

/// Returns the label selector of a workload.
pub fn selector(workload: &Object) -> Option<Selector> {
    match workload {
        Object::ReplicationController(controller) => Some(Selector::from_map(&controller.spec.selector)),
        other if is_workload(other.kind()) => {
            Selector::from_label_selector(Some(&field::<LabelSelector>(other, "/spec/selector")?))
        }
        _ => None,
    }
}

/// Returns `object` itself if it is a pod. For a workload or a revision, builds a pod from the template.
pub fn described_pod(object: &Object) -> Option<Pod> {
    let template: PodTemplateSpec = match object {
        Object::Pod(pod) => return Some(pod.as_ref().clone()),
        _ if is_workload(object.kind()) => field(object, "/spec/template")?,
        _ => controller_revision::template_of(&ControllerRevision::try_from(object.clone()).ok()?)?,
    };
    let mut pod = Pod { metadata: template.metadata, spec: template.spec, ..Pod::default() };
    pod.metadata.namespace.clone_from(&object.meta().namespace);
    Some(pod)
}

pub fn containers(spec: &PodSpec) -> impl Iterator<Item = &Container> {
    spec.init_containers.iter().chain(&spec.containers)
}

/// Returns the names of the PersistentVolumeClaims that a pod uses.
pub fn claims(pod: &Pod) -> impl Iterator<Item = String> {
    pod.spec.volumes.iter().filter_map(|volume| {
        let source = &volume.volume_source;
        let ephemeral = || source.ephemeral.as_ref().map(|_| format!("{}-{}", pod.metadata.name, volume.name));
        source.persistent_volume_claim.as_ref().map(|claim| claim.claim_name.clone()).or_else(ephemeral)
    })
}

/// Returns the status of a node's `Ready` condition.
pub fn ready_status(node: &Node) -> &str {
    let ready = node.status.conditions.iter().find(|condition| condition.r#type == "Ready");
    ready.map_or("Unknown", |condition| &condition.status)
}

pub fn is_node_ready(node: &Node) -> bool {
    ready_status(node) == "True"
}

/// Returns whether a drain must remove a pod from its node.
pub fn is_evictable(pod: &Pod) -> bool {
    pod.metadata.owner_references.iter().all(|owner| !matches!(&*owner.kind, "DaemonSet" | "Node"))
}
