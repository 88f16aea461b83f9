//! Restricts a kubelet to its own node, its own Lease and the pods bound to its node (Kubernetes: the NodeRestriction
//! admission plugin).

use std::collections::{BTreeMap, BTreeSet};

use prost_types::Any;
use squall_api::config_source::config_sources;
use squall_api::core::v1::Pod;
use squall_api::{Error, Kind, Object};
use squall_server::identity::Caller;

use crate::request::{ResourceRef, Subresource};

const NODE_LEASE_NAMESPACE: &str = "kube-node-lease";

/// Restricts a kubelet to its own objects. Other callers are allowed. `old` is the stored object, if any.
pub fn restrict_node(caller: &Caller, resource: &ResourceRef, old: Option<&Object>) -> Result<(), Error> {
    let Some(node) = caller.node() else { return Ok(()) };
    let reject = |detail: &str| Err(Error::forbidden(resource.kind, &resource.name, detail));
    match (resource.kind, old) {
        (Kind::Node, _) if resource.name != node => {
            reject(&format!("node {node:?} is not allowed to modify node {:?}", resource.name))
        }
        (Kind::Lease, _) if resource.namespace != NODE_LEASE_NAMESPACE => {
            reject(&format!("can only access leases in the {NODE_LEASE_NAMESPACE:?} system namespace"))
        }
        (Kind::Lease, _) if resource.name != node => {
            reject("can only access node lease with the same name as the requesting node")
        }
        (Kind::Pod, Some(Object::Pod(pod))) if pod.spec.node_name != node => {
            let operation =
                if resource.subresource == Subresource::Status { "update pod status for" } else { "delete" };
            reject(&format!("node {node:?} can only {operation} pods with spec.nodeName set to itself"))
        }
        _ => Ok(()),
    }
}

/// Prevents a kubelet from changing fields that affect scheduling or ownership: administrator-owned node labels,
/// taints, owner references and pod labels. Other callers are allowed.
pub fn restrict_node_change(
    caller: &Caller,
    resource: &ResourceRef,
    old: Option<&Object>,
    new: &Object,
) -> Result<(), Error> {
    let Some(node) = caller.node() else { return Ok(()) };
    let reject = |detail: String| Err(Error::forbidden(resource.kind, &resource.name, &detail));
    match (new, old) {
        (Object::Node(new), old) => {
            let none = BTreeMap::new();
            let before = old.map_or(&none, |old| &old.meta().labels);
            let forbidden = forbidden_labels(before, &new.metadata.labels);
            if !forbidden.is_empty() {
                let operation = if old.is_some() { "modify labels" } else { "set the following labels" };
                return reject(format!("node {node:?} is not allowed to {operation}: {}", forbidden.join(", ")));
            }
            match old {
                Some(Object::Node(old)) if old.spec.taints != new.spec.taints => {
                    reject(format!("node {node:?} is not allowed to modify taints"))
                }
                Some(Object::Node(old)) if old.metadata.owner_references != new.metadata.owner_references => {
                    reject(format!("node {node:?} is not allowed to modify ownerReferences"))
                }
                _ => Ok(()),
            }
        }
        (Object::Pod(new), Some(Object::Pod(old)))
            if resource.subresource == Subresource::Status && old.metadata.labels != new.metadata.labels =>
        {
            reject(format!("node {node:?} cannot update labels through pod status"))
        }
        // The built-in node role cannot create or update pods, but a stored RBAC role may grant a node these
        // permissions.
        (Object::Pod(_), None) => reject(format!(
            "pod does not have {MIRROR_ANNOTATION:?} annotation, node {node:?} can only create mirror pods"
        )),
        (Object::Pod(new), Some(Object::Pod(old)))
            if resource.subresource.is_whole() && !equal_except_deletion(new, old) =>
        {
            reject(format!("unexpected operation \"UPDATE\", node {node:?} can only create and delete mirror pods"))
        }
        _ => Ok(()),
    }
}

/// The annotation of a mirror pod. Squall has no static pods, and therefore no mirror pods.
pub const MIRROR_ANNOTATION: &str = "kubernetes.io/config.mirror";

/// Returns whether two versions of a pod are equal, ignoring the fields that a delete request changes.
fn equal_except_deletion(new: &Pod, old: &Pod) -> bool {
    let meta = &new.metadata;
    let before = &old.metadata;
    new.spec == old.spec
        && (&meta.labels, &meta.annotations) == (&before.labels, &before.annotations)
        && (&meta.owner_references, &meta.finalizers) == (&before.owner_references, &before.finalizers)
}

/// Labels with a reserved Kubernetes prefix that a kubelet may still set on its own Node (Kubernetes:
/// `IsKubeletLabel`).
const KUBELET_LABELS: [&str; 12] = [
    "kubernetes.io/hostname",
    "kubernetes.io/os",
    "kubernetes.io/arch",
    "beta.kubernetes.io/os",
    "beta.kubernetes.io/arch",
    "beta.kubernetes.io/instance-type",
    "node.kubernetes.io/instance-type",
    "node.kubernetes.io/windows-build",
    "topology.kubernetes.io/zone",
    "topology.kubernetes.io/region",
    "failure-domain.beta.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/region",
];
/// Label prefixes under which a kubelet may set any label.
const KUBELET_NAMESPACES: [&str; 2] = ["kubelet.kubernetes.io", "node.kubernetes.io"];

/// Returns the changed labels that a kubelet may not modify.
fn forbidden_labels(before: &BTreeMap<String, String>, after: &BTreeMap<String, String>) -> Vec<String> {
    let keys: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let changed = keys.into_iter().filter(|key| before.get(*key) != after.get(*key));
    changed.filter(|key| is_forbidden(key)).cloned().collect()
}

fn is_forbidden(label: &str) -> bool {
    let namespace = label.split_once('/').map_or("", |(namespace, _)| namespace);
    let is_in =
        |domain: &str| namespace.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
    let is_own = KUBELET_LABELS.contains(&label)
        || KUBELET_NAMESPACES.iter().any(|own| namespace == *own || namespace.ends_with(&format!(".{own}")));
    is_in("node-restriction.kubernetes.io") || ((is_in("kubernetes.io") || is_in("k8s.io")) && !is_own)
}

/// Allows a kubelet to list or watch pods only with a field selector for its own node (Kubernetes: the node authorizer
/// with selectors). Other callers are not restricted.
pub fn restrict_node_list(caller: &Caller, resource: &ResourceRef, fields: &str) -> Result<(), Error> {
    let Some(node) = caller.node().filter(|_| resource.kind == Kind::Pod) else { return Ok(()) };
    let is_own = |term: &str| {
        let value = term.strip_prefix("spec.nodeName=").map(|value| value.trim_start_matches('='));
        value == Some(node)
    };
    if fields.split(',').any(is_own) {
        return Ok(());
    }
    let detail = "can only list/watch pods with spec.nodeName field selector";
    Err(Error::forbidden(resource.kind, &resource.name, detail))
}

/// Allows a kubelet to get a pod only if the pod is bound to the kubelet's node (Kubernetes: the node authorizer with
/// selectors). Other callers are not restricted.
pub fn restrict_node_get(caller: &Caller, resource: &ResourceRef, found: &Any) -> Result<(), Error> {
    let Some(node) = caller.node().filter(|_| resource.kind == Kind::Pod) else { return Ok(()) };
    match Object::from_any(found)? {
        Object::Pod(pod) if pod.spec.node_name == node => Ok(()),
        _ => Err(no_relationship(node, resource)),
    }
}

/// Returns the error for an object that is unrelated to the node.
#[must_use]
pub fn no_relationship(node: &str, resource: &ResourceRef) -> Error {
    let detail = format!("no relationship found between node '{node}' and this object");
    Error::forbidden(resource.kind, &resource.name, &detail)
}

/// The plural names of the storage kinds.
const CLAIMS: &str = "persistentvolumeclaims";
const VOLUMES: &str = "persistentvolumes";

/// Returns whether this kind is restricted: a kubelet may read only the objects that a pod on its node references.
#[must_use]
pub fn requires_pod_reference(kind: Kind) -> bool {
    matches!(kind, Kind::ConfigMap | Kind::Secret | Kind::ServiceAccount)
        || kind.info().plural == CLAIMS
        || is_volume(kind)
}

/// Returns whether the kind is PersistentVolume.
#[must_use]
pub fn is_volume(kind: Kind) -> bool {
    kind.info().plural == VOLUMES
}

/// Returns the claim that a persistent volume is bound to.
#[must_use]
pub fn claim_of(volume: &Object) -> Option<ResourceRef> {
    let Object::Kept(volume) = volume else { return None };
    let text = |path: &str| volume.at(path)?.as_str();
    let kind = Kind::of_manifest("v1", "PersistentVolumeClaim")?;
    Some(ResourceRef::object(kind, text("spec.claimRef.namespace")?, text("spec.claimRef.name")?))
}

/// Returns whether the pod references this ConfigMap, Secret, ServiceAccount or PersistentVolumeClaim.
#[must_use]
pub fn pod_references(pod: &Pod, resource: &ResourceRef) -> bool {
    if resource.kind == Kind::ServiceAccount {
        return pod.spec.service_account_name == resource.name;
    }
    if resource.kind.info().plural == CLAIMS {
        return pod.spec.volumes.iter().any(|volume| {
            let source = &volume.volume_source;
            let named = source.persistent_volume_claim.as_ref().map(|claim| claim.claim_name.as_str());
            // The claim of an ephemeral volume is named `<pod>-<volume>`.
            let is_ephemeral_claim =
                || source.ephemeral.is_some() && resource.name == format!("{}-{}", pod.metadata.name, volume.name);
            named == Some(resource.name.as_str()) || is_ephemeral_claim()
        });
    }
    let is_secret = resource.kind == Kind::Secret;
    let ephemeral: Vec<_> =
        pod.spec.ephemeral_containers.iter().map(squall_api::kinds::pod_spec::as_container).collect();
    let containers = pod.spec.init_containers.iter().chain(&pod.spec.containers).chain(&ephemeral);
    let mut sources = containers.flat_map(|container| config_sources(pod, container));
    sources.any(|source| (source.is_secret, source.name) == (is_secret, resource.name.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::{ConfigMapEnvSource, Container, EnvFromSource, LocalObjectReference, Node, Taint};
    use squall_api::metav1::v1::OwnerReference;

    fn resource(kind: Kind, namespace: &str, name: &str, subresource: &str) -> ResourceRef {
        ResourceRef::object(kind, namespace, name).with_subresource(Subresource::parse(kind, None, subresource))
    }

    #[test]
    fn kubelet_gets_only_pods_of_its_node() {
        let node = Caller::new("system:node:node-0", &["system:nodes"]);
        let pod = resource(Kind::Pod, "default", "x", "");
        let pod_on = |name: &str| {
            let mut pod = Pod::default();
            name.clone_into(&mut pod.spec.node_name);
            Object::from(pod).to_any()
        };
        assert!(restrict_node_get(&node, &pod, &pod_on("node-0")).is_ok());
        assert_eq!(
            restrict_node_get(&node, &pod, &pod_on("node-1")).unwrap_err().to_string(),
            "pods \"x\" is forbidden: no relationship found between node 'node-0' and this object"
        );
        assert!(restrict_node_get(&node, &pod, &pod_on("")).is_err(), "not bound yet");
        assert!(restrict_node_get(&Caller::server(), &pod, &pod_on("node-1")).is_ok());
    }

    #[test]
    fn kubelet_modifies_only_its_own_objects() {
        let node = Caller::new("system:node:node-0", &["system:nodes"]);
        let mut pod = Pod::default();
        pod.spec.node_name = "node-1".to_owned();
        let other = Object::from(pod);
        let mine = {
            let mut pod = Pod::default();
            pod.spec.node_name = "node-0".to_owned();
            Object::from(pod)
        };
        let check = |resource: &ResourceRef, old: Option<&Object>| {
            restrict_node(&node, resource, old).map_err(|error| error.to_string())
        };
        let status = resource(Kind::Pod, "default", "x", "status");
        assert_eq!(check(&status, Some(&mine)), Ok(()));
        assert_eq!(
            check(&status, Some(&other)),
            Err("pods \"x\" is forbidden: node \"node-0\" can only update pod status for pods with spec.nodeName \
                 set to itself"
                .to_owned())
        );
        assert!(check(&resource(Kind::Pod, "default", "x", ""), Some(&other)).is_err());
        assert_eq!(
            check(&resource(Kind::Node, "", "node-1", "status"), None),
            Err("nodes \"node-1\" is forbidden: node \"node-0\" is not allowed to modify node \"node-1\"".to_owned())
        );
        assert_eq!(check(&resource(Kind::Node, "", "node-0", ""), None), Ok(()));
        assert!(check(&resource(Kind::Lease, "kube-system", "node-0", ""), None).is_err());
        assert!(check(&resource(Kind::Lease, NODE_LEASE_NAMESPACE, "node-1", ""), None).is_err());
        assert_eq!(check(&resource(Kind::Lease, NODE_LEASE_NAMESPACE, "node-0", ""), None), Ok(()));
        assert!(restrict_node(&Caller::server(), &status, Some(&other)).is_ok(), "others are not kubelets");
    }

    #[test]
    fn kubelet_cannot_change_restricted_labels_taints_or_owners() {
        let caller = Caller::new("system:node:node-0", &["system:nodes"]);
        let node = |labels: &[&str]| {
            let mut node = Node::default();
            node.metadata.labels.extend(labels.iter().map(|key| ((*key).to_owned(), "x".to_owned())));
            node
        };
        let own = resource(Kind::Node, "", "node-0", "");
        let check = |old: Option<Node>, new: Node| {
            restrict_node_change(&caller, &own, old.map(Object::from).as_ref(), &new.into())
                .map_err(|error| error.to_string())
        };
        for allowed in
            ["a", "example.com/a", "kubernetes.io/hostname", "node.kubernetes.io/a", "x.kubelet.kubernetes.io/a"]
        {
            assert_eq!(check(None, node(&[allowed])), Ok(()), "{allowed}");
            assert_eq!(check(Some(node(&[])), node(&[allowed])), Ok(()), "{allowed}");
        }
        for label in [
            "node-role.kubernetes.io/a",
            "node-restriction.kubernetes.io/a",
            "x.node-restriction.kubernetes.io/a",
            "kubernetes.io/a",
            "k8s.io/a",
            "x.k8s.io/a",
            "topology.kubernetes.io/rack",
        ] {
            let rejected = |verb: &str| {
                format!("nodes \"node-0\" is forbidden: node \"node-0\" is not allowed to {verb}: {label}")
            };
            assert_eq!(check(None, node(&[label])), Err(rejected("set the following labels")));
            assert_eq!(check(Some(node(&[])), node(&[label])), Err(rejected("modify labels")));
            assert_eq!(check(Some(node(&[label])), node(&[])), Err(rejected("modify labels")), "removed");
            assert_eq!(check(Some(node(&[label])), node(&[label])), Ok(()), "unchanged");
        }
        let mut tainted = node(&[]);
        tainted.spec.taints.push(Taint { key: "a".to_owned(), ..Taint::default() });
        assert!(check(Some(tainted.clone()), node(&[])).unwrap_err().ends_with("is not allowed to modify taints"));
        assert_eq!(check(None, tainted), Ok(()), "a kubelet registers with taints");
        let mut owned = node(&[]);
        owned.metadata.owner_references.push(OwnerReference::default());
        assert!(check(Some(node(&[])), owned).unwrap_err().ends_with("is not allowed to modify ownerReferences"));
        let mut labelled = Pod::default();
        labelled.metadata.labels.insert("app".to_owned(), "x".to_owned());
        let status = resource(Kind::Pod, "default", "x", "status");
        let relabel = restrict_node_change(&caller, &status, Some(&Pod::default().into()), &labelled.clone().into());
        assert!(relabel.unwrap_err().to_string().ends_with("cannot update labels through pod status"));
        let unchanged = restrict_node_change(&caller, &status, Some(&labelled.clone().into()), &labelled.into());
        assert!(unchanged.is_ok());
    }

    #[test]
    fn kubelet_pod_list_requires_node_name_selector() {
        let caller = Caller::new("system:node:node-0", &["system:nodes"]);
        let pods = ResourceRef::collection(Kind::Pod, "");
        for (fields, allowed) in [
            ("spec.nodeName=node-0", true),
            ("spec.nodeName==node-0", true),
            ("status.phase=Running,spec.nodeName=node-0", true),
            ("", false),
            ("spec.nodeName=node-1", false),
            ("spec.nodeName!=node-0", false),
            ("metadata.name=x", false),
        ] {
            assert_eq!(restrict_node_list(&caller, &pods, fields).is_ok(), allowed, "{fields}");
            assert!(restrict_node_list(&Caller::server(), &pods, fields).is_ok(), "others are not kubelets");
        }
        assert!(restrict_node_list(&caller, &ResourceRef::collection(Kind::Service, ""), "").is_ok());
    }

    #[test]
    fn kubelet_reads_config_maps_referenced_by_its_pods() {
        let mut pod = Pod::default();
        let from = ConfigMapEnvSource { local_object_reference: named("settings"), optional: Some(true) };
        let env_from = vec![EnvFromSource { config_map_ref: Some(from), ..EnvFromSource::default() }];
        pod.spec.init_containers.push(Container { env_from, ..Container::default() });
        assert!(pod_references(&pod, &resource(Kind::ConfigMap, "default", "settings", "")));
        assert!(!pod_references(&pod, &resource(Kind::ConfigMap, "default", "others", "")));
        assert!(!pod_references(&pod, &resource(Kind::Secret, "default", "settings", "")));
    }

    #[test]
    fn kubelet_reads_claims_and_volumes_of_its_pods() {
        let kind = |name| Kind::of_manifest("v1", name).unwrap();
        let claim = |name: &str| resource(kind("PersistentVolumeClaim"), "default", name, "");
        let pod: Pod = serde_json::from_value(serde_json::json!({"metadata": {"name": "p"}, "spec": {"volumes": [
            {"name": "a", "persistentVolumeClaim": {"claimName": "data"}}, {"name": "b", "ephemeral": {}}]}}))
        .unwrap();
        assert_eq!(
            ["data", "p-b", "p-a", "b"].map(|name| pod_references(&pod, &claim(name))),
            [true, true, false, false]
        );
        let volume = serde_json::json!({"spec": {"claimRef": {"namespace": "default", "name": "data"}}});
        let bound = Object::from_json(kind("PersistentVolume"), volume).unwrap();
        assert!(claim_of(&bound).is_some_and(|claim| pod_references(&pod, &claim)));
        assert!(requires_pod_reference(bound.kind()) && !requires_pod_reference(Kind::Service));
    }

    fn named(name: &str) -> LocalObjectReference {
        LocalObjectReference { name: name.to_owned() }
    }
}
