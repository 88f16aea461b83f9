//! The reasons for which one target needs an object of another.

use serde_json::Value;
use squall_objects::ObjectId;

use crate::sources::references::{self, Reference};
use crate::sources::workload::{self, items};
use crate::target::Document;

/// The kinds that affect all pods in a namespace, or the pods that match a selector.
const NAMESPACE_WIDE_KINDS: [&str; 4] = ["LimitRange", "NetworkPolicy", "ReferenceGrant", "ResourceQuota"];
/// The kinds that other objects refer to by name.
const NAMED_KINDS: [&str; 11] = [
    "ClusterRole",
    "ConfigMap",
    "Gateway",
    "GatewayClass",
    "IngressClass",
    "PersistentVolumeClaim",
    "PriorityClass",
    "Role",
    "Secret",
    "ServiceAccount",
    "StorageClass",
];
/// The kinds that attach to a workload, a Service or a ServiceAccount, through a selector or by name.
pub const ATTACHED_KINDS: [&str; 11] = [
    "ClusterRoleBinding",
    "DestinationRule",
    "GRPCRoute",
    "HTTPRoute",
    "HorizontalPodAutoscaler",
    "Ingress",
    "PodDisruptionBudget",
    "RoleBinding",
    "ScaledObject",
    "Service",
    "VirtualService",
];

/// Why a target may need an object of another target.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Key {
    /// The target has a workload.
    Cluster,
    /// The target has pods in this namespace.
    Namespace(String),
    /// The target has pods with this label, written as `NAMESPACE KEY=VALUE`.
    Label(String),
    /// The target has an object of this group and kind.
    Kind(String, String),
    /// The target refers to this object.
    Names(ObjectId),
    /// The target contains this object.
    Has(ObjectId),
}

/// Returns whether objects of a kind apply to pods by namespace or label, without any reference by name.
pub fn is_namespace_wide(kind: &str) -> bool {
    // Match the suffix, because network plugins have their own kinds of policy, such as `CiliumNetworkPolicy`.
    NAMESPACE_WIDE_KINDS.iter().any(|wide| kind.ends_with(wide))
}

/// Returns the keys under which an object is offered. A selector gives one key for each of its labels.
pub fn of_offer(document: &Document, default_namespace: &str) -> Vec<Key> {
    let namespace = document.namespace_or(default_namespace);
    let named = || named_objects(document, default_namespace).into_iter();
    if let Some(selector) = references::selector(document).filter(|selector| !selector.is_empty()) {
        return selector.iter().map(|(key, value)| label(namespace, key, value)).collect();
    }
    match document.kind() {
        "Namespace" => vec![Key::Namespace(document.name().to_owned())],
        "CustomResourceDefinition" => {
            vec![Key::Kind(document.text("/spec/group").to_owned(), document.text("/spec/names/kind").to_owned())]
        }
        "ValidatingAdmissionPolicy" | "ValidatingAdmissionPolicyBinding" => vec![Key::Cluster],
        "ClusterRoleBinding" | "RoleBinding" => named().filter(|id| id.is("ServiceAccount")).map(Key::Names).collect(),
        kind if NAMED_KINDS.contains(&kind) => vec![Key::Names(id(kind, namespace, document.name()))],
        kind if is_namespace_wide(kind) => vec![Key::Namespace(namespace.to_owned())],
        "PodDisruptionBudget" if references::selector(document).is_some() => vec![Key::Namespace(namespace.to_owned())],
        kind if ATTACHED_KINDS.contains(&kind) => {
            named().filter(|id| !NAMED_KINDS.contains(&&*id.kind)).map(Key::Has).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns what a target needs because it has, or borrows, an object.
pub fn of_need(document: &Document, default_namespace: &str) -> Vec<Key> {
    let (kind, namespace) = (document.kind(), document.namespace_or(default_namespace));
    let mut keys = Vec::from_iter(of_pods(document, default_namespace));
    let is_workload = workload::is_workload(document);
    keys.extend(is_workload.then(|| [Key::Cluster, Key::Namespace(namespace.to_owned())]).into_iter().flatten());
    if document.is_callee() {
        return keys;
    }
    keys.push(Key::Has(id(kind, namespace, document.name())));
    keys.extend(document.lender.is_none().then(|| Key::Kind(document.group().to_owned(), kind.to_owned())));
    let is_needed = |id: &ObjectId| is_workload || !["ConfigMap", "Secret", "ServiceAccount"].contains(&&*id.kind);
    keys.extend(named_objects(document, default_namespace).into_iter().filter(is_needed).map(Key::Names));
    keys
}

/// Returns a key for each label of a workload's pods.
pub fn of_pods(document: &Document, default_namespace: &str) -> impl Iterator<Item = Key> {
    let labels = references::pod_labels(document).into_iter().flatten();
    labels.map(move |(key, value)| label(document.namespace_or(default_namespace), key, value))
}

/// Returns the objects that a document names. Their API groups are left out.
pub fn named_objects(document: &Document, default_namespace: &str) -> Vec<ObjectId> {
    let mut all = references::references(document);
    let (spec, own) = (&document.json["spec"], document.namespace_or(default_namespace));
    for (kind, field) in [("IngressClass", "ingressClassName"), ("GatewayClass", "gatewayClassName")] {
        all.extend(spec[field].as_str().map(|name| Reference { kind, namespace: "", name }));
    }
    for parent in items(spec, "/parentRefs") {
        let namespace = parent["namespace"].as_str().unwrap_or(own);
        all.extend(parent["name"].as_str().map(|name| Reference { kind: "Gateway", namespace, name }));
    }
    if ["DestinationRule", "VirtualService"].contains(&document.kind()) {
        let routes =
            ["/http", "/tcp", "/tls"].iter().flat_map(|list| items(spec, list)).flat_map(|it| items(it, "/route"));
        for host in routes.map(|it| &it["destination"]).chain([spec]).filter_map(|it| it["host"].as_str()) {
            let mut labels = host.split('.');
            all.push(Reference {
                kind: "Service",
                name: labels.next().unwrap_or(host),
                namespace: labels.next().unwrap_or(own),
            });
        }
    }
    all.retain(|reference| !reference.name.is_empty());
    all.iter().map(|it| id(it.kind, if it.namespace.is_empty() { own } else { it.namespace }, it.name)).collect()
}

/// Returns whether an object has no selector, or selects the pods of `workload`. Namespaces are ignored.
pub fn selects(object: &Document, workload: &Document) -> bool {
    let Some(selector) = references::selector(object) else { return true };
    references::pod_labels(workload)
        .is_some_and(|labels| selector.iter().all(|(key, value)| labels.get(key) == Some(value)))
}

fn id(kind: &str, namespace: &str, name: &str) -> ObjectId {
    ObjectId::built_in(kind, if kind.ends_with("Class") || kind == "ClusterRole" { "" } else { namespace }, name)
}

fn label(namespace: &str, key: &str, value: &Value) -> Key {
    Key::Label(format!("{namespace} {key}={}", value.as_str().unwrap_or_default()))
}
