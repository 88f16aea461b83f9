//! Collects the state of one volume from the caches: the nodes that have it attached, and the pods that need it.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;
use squall_api::attachment::{attached_name, name_of};
use squall_api::core::v1::{Node, Pod};
use squall_api::kinds::{Meta, is_pod_terminal};

use super::objects::{
    attachment_name, bound_volume, find, is_listed_as_attached, schema_defined, string_at, volume_of,
};
use crate::controllers::persistent_volume::pods;
use crate::controllers::persistent_volume::volume::Volume;
use crate::controllers::volume_attacher::attachment_kind;
use crate::controllers::volume_users::{IndexKey, VolumeIndex};
use crate::runtime::{Caches, Untyped};

/// Access modes that allow a volume to be attached to several nodes.
const SHARED_ACCESS_MODES: [&str; 2] = ["ReadWriteMany", "ReadOnlyMany"];

/// A volume and the nodes that have it attached or need it.
pub struct Observed {
    pub volume: String,
    pub driver: String,
    /// The driver's ID for the volume.
    pub handle: String,
    pub is_shared: bool,
    pub nodes: Vec<VolumeNode>,
}

/// A node that has the volume attached or needs it.
pub struct VolumeNode {
    pub name: String,
    /// `None` if the node has been deleted.
    pub node: Option<Arc<Node>>,
    pub attachment: Option<Arc<Untyped>>,
    /// The pods that need the volume.
    pub pods: Vec<Arc<Pod>>,
}

/// Returns the state of the volume `name`, or `None` if it has no attachments and needs none.
pub fn observe(caches: &Caches, users: &mut VolumeIndex, name: &str) -> Option<Observed> {
    let attached = users.lookup(&IndexKey::Volume(name.to_owned()), |attachment| {
        // As in Kubernetes, ignore attachments that this controller did not create.
        let is_own = |item: &Arc<Untyped>| {
            volume_of(item) == name && item.meta().name == attachment_name(name, string_at(item, "spec.nodeName"))
        };
        find(caches, attachment_kind(), "", attachment).filter(is_own)
    });
    let volume = find(caches, Volume::kind(), "", name);
    // A volume can be deleted before it is detached. In that case, read the driver and the handle from the attachment.
    let (driver, handle) = match (&volume, attached.first()) {
        (Some(volume), _) => (string_at(volume, "spec.csi.driver"), string_at(volume, "spec.csi.volumeHandle")),
        (None, Some(item)) => {
            (string_at(item, "spec.attacher"), string_at(item, "status.attachmentMetadata.volumeHandle"))
        }
        (None, None) => return None,
    };
    if attached.is_empty() && volume.as_deref().and_then(schema_defined).and_then(attached_name).is_none() {
        return None;
    }
    let modes = volume.as_deref().and_then(|volume| schema_defined(volume)?.at("spec.accessModes")?.as_array());
    let is_shared = modes
        .is_some_and(|modes| modes.iter().filter_map(Value::as_str).any(|item| SHARED_ACCESS_MODES.contains(&item)));
    let unique_name = name_of(driver, handle);
    let pods = volume.as_deref().map(|volume| pods_of(caches, users, volume)).unwrap_or_default();
    let listed = users.lookup(&IndexKey::AttachedName(unique_name.clone()), |node| {
        caches.nodes.get("", node).filter(|node| is_listed_as_attached(node, &unique_name)).map(|_| node.to_owned())
    });
    let names: BTreeSet<String> = listed
        .into_iter()
        .chain(attached.iter().map(|attachment| string_at(attachment, "spec.nodeName").to_owned()))
        .chain(pods.iter().map(|pod| pod.spec.node_name.clone()))
        .collect();
    let volume_node = |name: String| VolumeNode {
        node: caches.nodes.get("", &name),
        attachment: attached.iter().find(|item| string_at(item, "spec.nodeName") == name).cloned(),
        pods: pods.iter().filter(|pod| pod.spec.node_name == name).cloned().collect(),
        name,
    };
    let nodes = names.into_iter().map(volume_node).collect();
    Some(Observed { volume: name.to_owned(), driver: driver.to_owned(), handle: handle.to_owned(), is_shared, nodes })
}

/// Returns the scheduled, unterminated pods that use a volume.
fn pods_of(caches: &Caches, users: &mut VolumeIndex, volume: &Untyped) -> Vec<Arc<Pod>> {
    let namespace = string_at(volume, "spec.claimRef.namespace");
    let claim = string_at(volume, "spec.claimRef.name");
    if bound_volume(caches, namespace, claim).as_deref() != Some(volume.meta().name.as_str()) {
        return Vec::new();
    }
    let used = IndexKey::Claim(namespace.to_owned(), claim.to_owned());
    let mut pods = users.lookup(&used, |pod| caches.pods.get(namespace, pod).filter(|pod| pods::uses(pod, claim)));
    pods.retain(|pod| !pod.spec.node_name.is_empty() && !is_terminated(pod));
    pods
}

/// Returns whether a pod no longer needs its volumes (Kubernetes: `IsPodTerminated`).
fn is_terminated(pod: &Pod) -> bool {
    let is_running = pod.status.container_statuses.iter().any(|status| status.state.running.is_some());
    is_pod_terminal(pod) || (pod.metadata.deletion_timestamp.is_some() && !is_running)
}
