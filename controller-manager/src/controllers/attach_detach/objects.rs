//! Finds claims, volumes and attachments in the caches, and reads their fields.

use std::sync::Arc;

use squall_api::attachment::attached_name;
use squall_api::core::v1::{Node, PersistentVolumeClaim, Pod};
use squall_api::hash::data_hash;
use squall_api::kinds::{OneKind, SchemaDefinedObject};
use squall_api::{Kind, Object};

use crate::controllers::persistent_volume::pods;
use crate::controllers::persistent_volume::volume::Volume;
use crate::controllers::volume_attacher::attachment_kind;
use crate::runtime::{Caches, Untyped};

pub fn all_attachments(caches: &Caches) -> Vec<Arc<Untyped>> {
    attachment_kind().map(|kind| caches.untyped.all(kind)).unwrap_or_default()
}

pub fn find(caches: &Caches, kind: Option<Kind>, namespace: &str, name: &str) -> Option<Arc<Untyped>> {
    caches.untyped.cache(kind?)?.get(namespace, name)
}

pub fn schema_defined(object: &Untyped) -> Option<&SchemaDefinedObject> {
    if let Object::Kept(schema_defined) = &object.0 { Some(schema_defined) } else { None }
}

/// Returns the string at a field path, or an empty string if there is none.
pub fn string_at<'a>(object: &'a Untyped, path: &str) -> &'a str {
    schema_defined(object).and_then(|schema_defined| schema_defined.at(path)?.as_str()).unwrap_or_default()
}

pub fn volume_of(attachment: &Untyped) -> String {
    string_at(attachment, "spec.source.persistentVolumeName").to_owned()
}

/// Returns the name of the attachment of a volume to a node.
pub fn attachment_name(volume: &str, node: &str) -> String {
    let halves = [format!("{volume}/{node}"), format!("{node}/{volume}")];
    format!("csi-{}", halves.map(|half| data_hash(half.as_bytes(), 0)).concat())
}

/// Returns the volume that a claim is bound to.
pub fn bound_volume(caches: &Caches, namespace: &str, claim: &str) -> Option<String> {
    let claim = find(caches, Some(PersistentVolumeClaim::kind()), namespace, claim)?;
    Some(string_at(&claim, "spec.volumeName").to_owned()).filter(|volume| !volume.is_empty())
}

/// Returns the volumes of a pod that have to be attached to its node.
pub fn volumes_of(pod: &Pod, caches: &Caches) -> Vec<String> {
    let volumes = pods::claims(pod).filter_map(|used| bound_volume(caches, &pod.metadata.namespace, &used.name));
    let needs_attachment = |volume: &String| {
        let volume = find(caches, Volume::kind(), "", volume);
        volume.is_some_and(|volume| schema_defined(&volume).and_then(attached_name).is_some())
    };
    volumes.filter(needs_attachment).collect()
}

/// Returns whether the node's status lists the volume as attached.
pub fn is_listed_as_attached(node: &Node, volume: &str) -> bool {
    node.status.volumes_attached.iter().any(|attached| attached.name == volume)
}
