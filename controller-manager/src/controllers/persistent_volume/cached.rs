//! Reads claims, volumes and StorageClasses from the caches, and maps their changes to the keys to reconcile.

use std::time::Duration;

use serde_json::Value;
use squall_api::core::v1::PersistentVolumeClaim;
use squall_api::kinds::{OneKind, SchemaDefinedObject, is_pod_terminal};
use squall_api::meta::parse_resource_version;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};

use super::annotations::{BIND_COMPLETED, SELECTED_NODE};
use super::class::{StorageClass, class_of, default_class, has_class};
use super::volume::Volume;
use super::{claims, pods, provision, volumes};
use crate::runtime::{CachedKind, Caches, Key, ObjectChange};

/// Returns the storage kinds that must be cached.
pub fn kinds() -> Vec<Kind> {
    [Some(PersistentVolumeClaim::kind()), Volume::kind(), StorageClass::kind()].into_iter().flatten().collect()
}

/// Calls `read` with each object of a kind, and returns the results.
fn read_all<T>(caches: &Caches, kind: Option<Kind>, read: impl Fn(&SchemaDefinedObject) -> Option<T>) -> Vec<T> {
    let objects = kind.map(|kind| caches.untyped.all(kind)).unwrap_or_default();
    let found = objects.iter().filter_map(|object| match &object.0 {
        Object::Kept(object) => read(object),
        _ => None,
    });
    found.collect()
}

fn string_at<'a>(object: &'a SchemaDefinedObject, path: &str) -> &'a str {
    object.at(path).and_then(Value::as_str).unwrap_or_default()
}

fn key(meta: &ObjectMeta) -> Key {
    Key::new(&meta.namespace, &meta.name)
}

/// Returns the keys of the claims and volumes affected by a change.
pub fn keys(change: &ObjectChange, caches: &Caches) -> Vec<Key> {
    let (CachedKind::Untyped(kind), Some(meta)) = (change.kind, change.latest()) else { return Vec::new() };
    let others = match () {
        () if kind == PersistentVolumeClaim::kind() && change.new.is_some() => Vec::new(),
        () if kind == PersistentVolumeClaim::kind() => volumes_of(caches, &meta.uid),
        () if Some(kind) == Volume::kind() => claims_of(caches, &meta.name),
        () if Some(kind) == StorageClass::kind() => return unbound_claims(caches),
        () => return Vec::new(),
    };
    [key(meta)].into_iter().chain(others).collect()
}

/// Returns the keys of all claims and volumes.
pub fn all_keys(caches: &Caches) -> Vec<Key> {
    let volumes = Volume::kind().map(|kind| caches.untyped_keys(kind)).unwrap_or_default();
    caches.untyped_keys(PersistentVolumeClaim::kind()).into_iter().chain(volumes).collect()
}

/// Returns the volumes that refer to a claim.
fn volumes_of(caches: &Caches, uid: &str) -> Vec<Key> {
    let refers = |volume: &SchemaDefinedObject| string_at(volume, "spec.claimRef.uid") == uid;
    read_all(caches, Volume::kind(), |volume| refers(volume).then(|| key(&volume.metadata)))
}

/// Returns the claims affected by a change to a volume:
/// - If the volume references a claim, that claim.
/// - If the volume is free, all unbound claims.
/// - If the volume was deleted, the claims that reference it.
fn claims_of(caches: &Caches, volume: &str) -> Vec<Key> {
    match find_volume(caches, volume) {
        Some(Volume { claim: Some(claim), .. }) => vec![Key::new(claim.namespace, claim.name)],
        Some(_) => unbound_claims(caches),
        None => read_all(caches, Some(PersistentVolumeClaim::kind()), |claim| {
            (string_at(claim, "spec.volumeName") == volume).then(|| key(&claim.metadata))
        }),
    }
}

/// Returns the claims that have no volume.
fn unbound_claims(caches: &Caches) -> Vec<Key> {
    let is_bound = |claim: &SchemaDefinedObject| string_at(claim, "status.phase") == "Bound";
    read_all(caches, Some(PersistentVolumeClaim::kind()), |claim| (!is_bound(claim)).then(|| key(&claim.metadata)))
}

/// Returns the volume with the given name.
pub fn find_volume(caches: &Caches, name: &str) -> Option<Volume> {
    Volume::read(&caches.find(CachedKind::Untyped(Volume::kind()?), "", name)?)
}

/// Returns the StorageClass with the given name.
pub fn find_class(caches: &Caches, name: &str) -> Option<StorageClass> {
    StorageClass::read(&caches.find(CachedKind::Untyped(StorageClass::kind()?), "", name)?)
}

/// Returns the candidate volumes for a claim: the volume provisioned for it, or else all volumes that are free or
/// pre-bound to it.
fn candidate_volumes(caches: &Caches, claim: &PersistentVolumeClaim) -> Vec<Volume> {
    if let Some(provisioned) = find_volume(caches, &provision::volume_name(claim)) {
        return vec![provisioned];
    }
    let meta = &claim.metadata;
    let is_candidate = |volume: &SchemaDefinedObject| {
        volume.at("spec.claimRef").is_none()
            || (string_at(volume, "spec.claimRef.name"), string_at(volume, "spec.claimRef.namespace"))
                == (meta.name.as_str(), meta.namespace.as_str())
    };
    read_all(caches, Volume::kind(), |volume| is_candidate(volume).then(|| read(volume)).flatten())
}

/// Returns the volumes that are not bound yet.
pub fn unbound_volumes(caches: &Caches) -> Vec<Volume> {
    let is_unbound =
        |volume: &SchemaDefinedObject| ["Available", "Pending"].contains(&string_at(volume, "status.phase"));
    read_all(caches, Volume::kind(), |volume| is_unbound(volume).then(|| read(volume)).flatten())
}

fn read(volume: &SchemaDefinedObject) -> Option<Volume> {
    Volume::read(&Object::Kept(Box::new(volume.clone())))
}

/// Returns whether the cache of `kind` has caught up with the resource version of `written`.
fn is_cache_synced(caches: &Caches, kind: Option<Kind>, written: &ObjectMeta) -> bool {
    let version = parse_resource_version(&written.resource_version).unwrap_or_default();
    kind.is_some_and(|kind| caches.has_reached(CachedKind::Untyped(kind), version))
}

/// Collects the state needed to reconcile a claim.
pub fn observe_claim(caches: &Caches, key: &Key) -> Option<claims::Observed> {
    let claim: PersistentVolumeClaim = caches.get_as(&key.namespace, &key.name)?;
    let annotations = &claim.metadata.annotations;
    let is_unbound = claim.spec.volume_name.is_empty() && !annotations.contains_key(BIND_COMPLETED);
    let class = find_class(caches, class_of(&claim)).filter(|_| is_unbound);
    let default_class = if is_unbound && !has_class(&claim) {
        let classes = read_all(caches, StorageClass::kind(), |class| Some(class.clone()));
        default_class(classes.iter())
    } else {
        None
    };
    let is_delayed = class.as_ref().is_some_and(|class| class.waits_for_consumer);
    let mut pods = if is_delayed { caches.pods.in_namespace(&key.namespace) } else { Vec::new() };
    pods.retain(|pod| !is_pod_terminal(pod) && pods::uses(pod, &key.name));
    let waiting = pods.iter().filter(|pod| pod.spec.node_name.is_empty());
    // Earlier releases of Squall ran pods without binding their claims. If such a pod is running, it counts as the
    // claim's first consumer.
    let running = pods.iter().find(|pod| pod.status.phase == "Running");
    let selected_node = annotations.get(SELECTED_NODE).or_else(|| running.map(|pod| &pod.spec.node_name));
    let nodes = match selected_node {
        Some(name) => caches.nodes.get("", name).into_iter().collect(),
        None if class.is_some() && !is_delayed => caches.nodes.all(),
        None => Vec::new(),
    };
    Some(claims::Observed {
        waiting_pods: waiting.map(|pod| pod.metadata.name.clone()).collect(),
        named_volume: find_volume(caches, &claim.spec.volume_name),
        volumes: if is_unbound { candidate_volumes(caches, &claim) } else { Vec::new() },
        cache_synced: is_cache_synced(caches, Volume::kind(), &claim.metadata),
        class,
        default_class,
        nodes,
        claim,
    })
}

/// Collects the state needed to reconcile a volume.
pub fn observe_volume(caches: &Caches, name: &str, resync: Duration) -> Option<volumes::Observed> {
    let volume = find_volume(caches, name)?;
    let claim = volume.claim.as_ref().and_then(|claim| caches.get_as(&claim.namespace, &claim.name));
    let cache_synced = is_cache_synced(caches, Some(PersistentVolumeClaim::kind()), volume.meta());
    Some(volumes::Observed { volume, claim, cache_synced, resync })
}
