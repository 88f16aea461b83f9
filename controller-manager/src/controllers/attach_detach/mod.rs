//! Attaches volumes to the nodes that run their pods, and detaches volumes that no pod needs. A `ReadWriteOnce` volume
//! is attached to one node at a time.
//!
//! This controller only manages VolumeAttachments and node status. The driver (`volume_attacher`) performs the
//! attachment.
//!
//! `observed` collects the nodes that have or need a volume, and `plan` decides what to attach and detach. `objects`
//! reads the fields of claims, volumes and attachments.

#[cfg(test)]
mod exhaustive_tests;
#[cfg(test)]
mod fixtures;
mod objects;
mod observed;
mod plan;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use squall_api::Kind;
use squall_api::core::v1::PersistentVolumeClaim;
use squall_api::kinds::{Meta, OneKind};
use squall_platform::time::Instant;
use squall_server::Timing;

use super::persistent_volume::volume::Volume;
use super::volume_attacher::attachment_kind;
use super::volume_users::{IndexKey, VolumeIndex};
use crate::runtime::{CachedKind, Caches, Controller, Key, ObjectChange, Plan, Untyped};
use objects::{all_attachments, attachment_name, bound_volume, find, string_at, volume_of, volumes_of};
use observed::{Observed, observe};
use plan::{VolumeWaits, plan};

/// Attaches and detaches volumes.
pub struct AttachDetachController {
    /// How long to wait before force-detaching a volume from a node that is down. Such a node may still write to the
    /// volume.
    force_detach_timeout: Duration,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The names of the volumes that each pod or attachment uses, by its UID. A deletion event carries only the
    /// object's metadata, so the names must be remembered.
    volumes: HashMap<String, Vec<String>>,
    /// The pending detaches and blocked attaches of each volume, by volume name.
    waits: HashMap<String, VolumeWaits>,
    users: VolumeIndex,
}

impl AttachDetachController {
    /// Creates a controller with no pending waits.
    pub fn new(timing: Timing) -> Self {
        // Kubernetes also waits 6 minutes.
        Self { force_detach_timeout: timing.seconds(360), state: Mutex::default() }
    }

    /// Records the volumes of a pod or attachment, so that they are still known after it is deleted. Returns `volumes`
    /// unchanged.
    fn remember_volumes(&self, uid: &str, volumes: Vec<String>) -> Vec<String> {
        if !volumes.is_empty() {
            self.state.lock().volumes.insert(uid.to_owned(), volumes.clone());
        }
        volumes
    }
}

impl State {
    fn add_attachment(&mut self, attachment: &Untyped) {
        let volume = volume_of(attachment);
        let node = string_at(attachment, "spec.nodeName");
        self.users.add(IndexKey::Node(node.to_owned()), &volume);
        self.users.add(IndexKey::Volume(volume), &attachment.meta().name);
    }

    /// Indexes a changed node and returns the volumes that have an attachment to it.
    fn volumes_on_node(&mut self, caches: &Caches, name: &str) -> Vec<String> {
        if let Some(node) = caches.nodes.get("", name) {
            self.users.add_node(&node);
        }
        self.users.lookup(&IndexKey::Node(name.to_owned()), |volume| {
            find(caches, attachment_kind(), "", &attachment_name(volume, name)).map(|_| volume.to_owned())
        })
    }
}

impl Controller for AttachDetachController {
    type Observed = Observed;
    const NAME: &'static str = "attachdetach-controller";

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        [Some(PersistentVolumeClaim::kind()), Volume::kind(), attachment_kind()].into_iter().flatten().collect()
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let is_replaced = |uid: &str| change.new.as_ref().is_none_or(|new| new.uid != uid);
        let deleted = change.old.as_ref().filter(|old| is_replaced(&old.uid));
        let mut volumes = deleted.and_then(|old| self.state.lock().volumes.remove(&old.uid)).unwrap_or_default();
        if let Some(meta) = &change.new {
            let kind = change.kind.kind();
            let found = match change.kind {
                CachedKind::Pod => caches.pods.get(&meta.namespace, &meta.name).map(|pod| {
                    self.state.lock().users.add_pod(&pod);
                    volumes_of(&pod, caches)
                }),
                CachedKind::Node => {
                    volumes.extend(self.state.lock().volumes_on_node(caches, &meta.name));
                    None
                }
                CachedKind::Untyped(_) if Some(kind) == attachment_kind() => find(caches, Some(kind), "", &meta.name)
                    .map(|attachment| {
                        self.state.lock().add_attachment(&attachment);
                        vec![volume_of(&attachment)]
                    }),
                CachedKind::Untyped(_) if kind == PersistentVolumeClaim::kind() => {
                    volumes.extend(bound_volume(caches, &meta.namespace, &meta.name));
                    None
                }
                CachedKind::Untyped(_) if Some(kind) == Volume::kind() => {
                    volumes.push(meta.name.clone());
                    None
                }
                _ => None,
            };
            volumes.extend(found.map(|found| self.remember_volumes(&meta.uid, found)).unwrap_or_default());
        }
        volumes.into_iter().map(|volume| Key::new("", volume)).collect()
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        let pods = caches.pods.all();
        let attached = all_attachments(caches);
        {
            let mut state = self.state.lock();
            state.users = VolumeIndex::default();
            pods.iter().for_each(|pod| state.users.add_pod(pod));
            caches.nodes.all().iter().for_each(|node| state.users.add_node(node));
            attached.iter().for_each(|attachment| state.add_attachment(attachment));
        }
        let pod_volumes = pods.iter().map(|pod| (pod.metadata.uid.clone(), volumes_of(pod, caches)));
        let attached = attached.iter().map(|object| (object.meta().uid.clone(), vec![volume_of(object)]));
        let found: HashMap<String, Vec<String>> =
            pod_volumes.chain(attached).filter(|(_, volumes)| !volumes.is_empty()).collect();
        let names: BTreeSet<String> = found.values().flatten().cloned().collect();
        self.state.lock().volumes = found;
        names.into_iter().map(|volume| Key::new("", volume)).collect()
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let mut state = self.state.lock();
        let observed = observe(caches, &mut state.users, &key.name);
        if observed.is_none() {
            state.waits.remove(&key.name);
        }
        observed
    }

    fn plan(&self, observed: Observed, _: Timestamp) -> Plan {
        let mut state = self.state.lock();
        let waits = state.waits.entry(observed.volume.clone()).or_default();
        let plan = plan(&observed, waits, Instant::now(), self.force_detach_timeout);
        if waits.is_empty() {
            state.waits.remove(&observed.volume);
        }
        plan
    }
}
