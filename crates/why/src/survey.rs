//! Selects the objects that `squall why` examines when the user names none.

use std::collections::BTreeSet;

use squall_api::apps::v1::{DaemonSet, StatefulSet};
use squall_api::batch::v1::{CronJob, Job};
use squall_api::core::v1::PersistentVolumeClaim;
use squall_api::kinds::OneKind;
use squall_api::{Kind, Object, meta};
use squall_collections::Order;

use crate::snapshot::{Snapshot, as_pod};
use crate::status::{claims_of, is_draining, is_node_ready};

/// The kinds that are examined although they run no pods.
const SUPPORTING_KINDS: [&str; 9] = [
    "services",
    "ingresses",
    "configmaps",
    "serviceaccounts",
    "persistentvolumes",
    "volumeattachments",
    "apiservices",
    "mutatingwebhookconfigurations",
    "validatingwebhookconfigurations",
];

/// Returns the built-in kinds that can be explained. If the user gives a name without a kind, the kinds are searched in
/// this order.
pub fn explainable_kinds() -> impl Iterator<Item = Kind> {
    [
        Kind::Deployment,
        StatefulSet::kind(),
        DaemonSet::kind(),
        Job::kind(),
        CronJob::kind(),
        Kind::ReplicationController,
        Kind::Pod,
        Kind::ReplicaSet,
        Kind::Node,
        PersistentVolumeClaim::kind(),
        Kind::PodDisruptionBudget,
        Kind::Namespace,
    ]
    .into_iter()
}

/// Returns the built-in objects to diagnose. An object is left out if another diagnosis covers it. For example, a
/// workload's diagnosis covers its pods. An empty `namespace` means all namespaces.
pub fn built_in_objects<'a>(snapshot: &'a Snapshot, namespace: &str) -> Vec<&'a Object> {
    // One list of events is cheaper than a request for each blocked pod.
    snapshot.list(Kind::Event, namespace);
    let list = |kind: Kind| snapshot.list(kind, if kind.info().is_namespaced() { namespace } else { "" });
    let mut objects: Vec<&Object> = explainable_kinds().filter_map(list).flatten().collect();
    let workloads = objects.iter().filter(|object| !matches!(object.kind(), Kind::Node | Kind::Pod));
    let owners: BTreeSet<&str> = workloads.map(|object| object.meta().uid.as_str()).collect();
    let pods = objects.iter().copied().filter_map(as_pod);
    let used_claims: BTreeSet<(&str, String)> =
        pods.flat_map(|pod| claims_of(pod).map(|name| (pod.metadata.namespace.as_str(), name))).collect();
    objects.retain(|object| {
        let meta = object.meta();
        match object {
            // Skip a node that is merely tainted, because taints are often intentional.
            Object::Node(node) => is_draining(node) || !is_node_ready(node),
            Object::Namespace(_) => namespace.is_empty() || meta.name == namespace,
            // A workload can be complete while one of its old pods never terminates.
            _ if is_long_overdue(snapshot, object)
                || (meta.deletion_timestamp.is_some() && !meta.finalizers.is_empty()) =>
            {
                true
            }
            _ if object.kind() == PersistentVolumeClaim::kind() => {
                meta.deletion_timestamp.is_some()
                    || !used_claims.contains(&(meta.namespace.as_str(), meta.name.clone()))
            }
            // Always examine an active Job, because its CronJob can count as complete while the Job is still running.
            Object::Kept(job) if object.kind() == Job::kind() && job.at(".status.active").is_some() => true,
            _ => meta::controller_of(meta).is_none_or(|owner| !owners.contains(owner.uid.as_str())),
        }
    });
    objects.order_by_key(|object| object.kind().info().is_namespaced());
    objects
}

/// Returns the custom objects of a namespace. If `namespace` is empty, returns all, including cluster-scoped ones.
pub fn custom_objects<'a>(snapshot: &'a Snapshot, namespace: &str) -> Vec<&'a Object> {
    let kinds = snapshot.custom_kinds().iter().map(|served| served.kind);
    let kinds = kinds.filter(|kind| namespace.is_empty() || kind.info().is_namespaced());
    let mut objects: Vec<&Object> = kinds.filter_map(|kind| snapshot.list(kind, namespace)).flatten().collect();
    // Skip an object if its owner is in this list too. Controllers keep failed objects as history, as Argo does with
    // AnalysisRuns. Only the owner's status shows whether the failure still matters.
    let owners: BTreeSet<&str> = objects.iter().map(|object| object.meta().uid.as_str()).collect();
    objects.retain(|object| {
        object.meta().deletion_timestamp.is_some()
            || meta::controller_of(object.meta()).is_none_or(|owner| !owners.contains(owner.uid.as_str()))
    });
    objects
}

/// Returns the objects of [`SUPPORTING_KINDS`] that may hold something up.
pub fn supporting_objects<'a>(snapshot: &'a Snapshot, namespace: &str) -> Vec<&'a Object> {
    // Skip the cluster-scoped kinds if the user may not list nodes, because those requests would be denied too.
    let sees_cluster = snapshot.nodes().is_some();
    let kinds = SUPPORTING_KINDS
        .into_iter()
        .filter(|name| sees_cluster || Kind::from_user_name(name).is_some_and(|kind| kind.info().is_namespaced()));
    // The ConfigMaps of a whole cluster are too large to download.
    let kinds = kinds.filter(|name| *name != "configmaps" || !namespace.is_empty());
    let mut objects: Vec<&Object> = kinds.flat_map(|kind| snapshot.all(kind, namespace)).collect();
    objects.retain(|object| match object {
        _ if object.meta().deletion_timestamp.is_some() => true,
        Object::Service(service) => {
            service.spec.r#type == "LoadBalancer" && service.status.load_balancer.ingress.is_empty()
        }
        _ => !object.kind().info().is_namespaced(),
    });
    objects
}

/// Counts the examined objects of each kind.
pub fn examined(snapshot: &Snapshot, namespace: &str) -> Vec<String> {
    let kinds = explainable_kinds()
        .filter(|kind| *kind != Kind::Namespace)
        .chain(SUPPORTING_KINDS.into_iter().filter_map(Kind::from_user_name));
    let counts =
        kinds.map(|kind| (snapshot.all(kind.info().plural, namespace).len(), kind.info().singular, kind.info().plural));
    let others = [
        (custom_objects(snapshot, namespace).len(), "custom object", "custom objects"),
        (crate::helm::releases(snapshot, namespace, |_| true).len(), "Helm release", "Helm releases"),
    ];
    let counts = counts.chain(others).filter(|(count, ..)| *count > 0);
    counts.map(|(count, one, many)| format!("{count} {}", if count == 1 { one } else { many })).collect()
}

fn is_long_overdue(snapshot: &Snapshot, object: &Object) -> bool {
    object.meta().deletion_timestamp.is_some_and(|deadline| snapshot.seconds_since(deadline.timestamp()) > 60)
}
