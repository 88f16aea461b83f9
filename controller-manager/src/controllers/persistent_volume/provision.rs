//! The planner of the simulated provisioner. It creates a volume immediately, for any provisioner name.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Value, json};
use squall_api::core::v1::{Node, NodeSelectorRequirement, NodeSelectorTerm, PersistentVolumeClaim};
use squall_api::event_record::ObjectId;
use squall_api::kinds::OneKind;
use squall_api::{Object, names};

use super::annotations::{PROVISIONED_BY, SELECTED_NODE, STORAGE_PROVISIONER_KEYS};
use super::claims;
use super::class::{StorageClass, class_of};
use super::events::{normal, warn};
use super::matching::volume_mode;
use super::volume::Volume;
use crate::runtime::{Action, Plan};

const HOSTNAME_LABEL: &str = "kubernetes.io/hostname";
const ZONE_LABEL: &str = "topology.kubernetes.io/zone";
/// The provisioners whose volumes are accessible only from some nodes, each with the topology label that those nodes
/// share.
const TOPOLOGY_LABELS: [(&str, &str); 7] = [
    ("rancher.io/local-path", HOSTNAME_LABEL),
    ("ebs.csi.aws.com", ZONE_LABEL),
    ("kubernetes.io/aws-ebs", ZONE_LABEL),
    ("pd.csi.storage.gke.io", ZONE_LABEL),
    ("kubernetes.io/gce-pd", ZONE_LABEL),
    ("disk.csi.azure.com", ZONE_LABEL),
    ("kubernetes.io/azure-disk", ZONE_LABEL),
];

/// Provisions a volume for a claim, if the binder (the PersistentVolume controller) has requested one.
pub fn provision(observed: &claims::Observed) -> Plan {
    let claim = &observed.claim;
    let requested = STORAGE_PROVISIONER_KEYS.iter().find_map(|annotation| claim.metadata.annotations.get(*annotation));
    let class = observed.class.as_ref().filter(|class| class.can_provision() && requested == Some(&class.provisioner));
    let is_provisioned = observed.volumes.iter().any(|volume| volume.name() == volume_name(claim));
    let Some(class) = class.filter(|_| !is_provisioned && claim.metadata.deletion_timestamp.is_none()) else {
        return Plan::default();
    };
    let object = ObjectId::of(claim);
    if class.waits_for_consumer && observed.nodes.is_empty() {
        // The selected node, if any, no longer exists. Remove the annotation so that the scheduler selects another
        // node.
        let mut changed = claim.clone();
        let Some(node) = changed.metadata.annotations.remove(SELECTED_NODE) else { return Plan::default() };
        let message = format!("failed to get target node: node {node:?} not found");
        return Plan::of(vec![Action::Update(Box::new(changed.into())), warn(object, "ProvisioningFailed", message)]);
    }
    if claim.spec.volume_attributes_class_name.as_ref().is_some_and(|name| !name.is_empty()) && !is_csi(class) {
        let message =
            format!("volumeAttributesClassName needs a CSI driver, but the provisioner is {}", class.provisioner);
        return Plan::of(vec![warn(object, "ProvisioningFailed", message)]);
    }
    let Some(volume) = volume(claim, class, node_affinity_terms(claim, class, &observed.nodes)) else {
        return Plan::default();
    };
    let message = format!("Successfully provisioned volume {}", volume.meta().name);
    let done = normal(object, "ProvisioningSucceeded", message);
    Plan::of(vec![Action::WithEvent { action: Box::new(Action::Create(Box::new(volume))), done, failed: None }])
}

/// Deletes a provisioned volume once the binder has released it.
pub fn delete(volume: &Volume) -> Plan {
    let is_reclaimable = volume.phase == "Released" && volume.reclaim_policy == "Delete" && volume.is_provisioned();
    let is_terminating = volume.meta().deletion_timestamp.is_some();
    Plan::of(if is_reclaimable && !is_terminating { vec![volume.deletion()] } else { Vec::new() })
}

/// Returns the name of the volume provisioned for a claim.
pub fn volume_name(claim: &PersistentVolumeClaim) -> String {
    format!("pvc-{}", claim.metadata.uid)
}

/// Returns the node affinity terms of a new volume. An empty list means that all nodes can access it.
fn node_affinity_terms(
    claim: &PersistentVolumeClaim,
    class: &StorageClass,
    nodes: &[Arc<Node>],
) -> Vec<NodeSelectorTerm> {
    let label = TOPOLOGY_LABELS.iter().find(|(name, _)| *name == class.provisioner).map(|(_, label)| *label);
    let allowed = nodes.iter().filter(|node| class.allows(node));
    let domains: BTreeSet<&String> = allowed.filter_map(|node| node.metadata.labels.get(label?)).collect();
    // As in Kubernetes, a volume that is provisioned before its pod is scheduled goes to an arbitrary zone or host. The
    // claim's UID determines which one.
    let sum = claim.metadata.uid.bytes().map(usize::from).fold(0, usize::wrapping_add);
    let domain = sum.checked_rem(domains.len()).and_then(|nth| domains.into_iter().nth(nth));
    let Some((label, domain)) = label.zip(domain) else { return class.topologies.clone() };
    let requirement =
        NodeSelectorRequirement { key: label.to_owned(), operator: "In".to_owned(), values: vec![domain.clone()] };
    vec![NodeSelectorTerm { match_expressions: vec![requirement], ..NodeSelectorTerm::default() }]
}

fn volume(
    claim: &PersistentVolumeClaim,
    class: &StorageClass,
    affinity_terms: Vec<NodeSelectorTerm>,
) -> Option<Object> {
    let name = volume_name(claim);
    let meta = &claim.metadata;
    let info = PersistentVolumeClaim::kind().info();
    let mut spec = json!({
        "capacity": {"storage": claim.spec.resources.requests.get("storage")},
        "accessModes": claim.spec.access_modes,
        "claimRef": {"kind": info.kind, "apiVersion": info.api_version(), "namespace": meta.namespace,
            "name": meta.name, "uid": meta.uid, "resourceVersion": meta.resource_version},
        "persistentVolumeReclaimPolicy": class.reclaim_policy,
        "storageClassName": class_of(claim),
        "volumeMode": volume_mode(claim),
        "volumeAttributesClassName": claim.spec.volume_attributes_class_name.as_ref().filter(|name| !name.is_empty()),
    });
    let fields = spec.as_object_mut()?;
    // Without a CSI driver, use a host directory, as `kind` clusters do.
    if is_csi(class) {
        fields.insert("csi".to_owned(), json!({"driver": class.provisioner, "volumeHandle": name}));
        fields.insert("mountOptions".to_owned(), class.mount_options.clone());
    } else {
        let path = format!("/var/local-path-provisioner/{name}_{}_{}", meta.namespace, meta.name);
        fields.insert("hostPath".to_owned(), json!({"path": path, "type": "DirectoryOrCreate"}));
    }
    if !affinity_terms.is_empty() {
        fields.insert("nodeAffinity".to_owned(), json!({"required": {"nodeSelectorTerms": affinity_terms}}));
    }
    let annotations: Value = json!({PROVISIONED_BY: class.provisioner});
    let json = json!({"metadata": {"name": name, "annotations": annotations}, "spec": spec});
    Object::from_json(Volume::kind()?, json).ok()
}

/// Returns whether the provisioner's name is a valid CSI driver name. For example, it must have no slash.
fn is_csi(class: &StorageClass) -> bool {
    names::dns1123_subdomain(&class.provisioner.to_lowercase()).is_empty()
}
