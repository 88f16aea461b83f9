//! An index of the pods, attachments and nodes that use each volume, so that the attach/detach controller does not have
//! to scan all objects for every volume.

use std::collections::{BTreeSet, HashMap};

use squall_api::core::v1::{Node, Pod};

use super::persistent_volume::pods;

/// A key of the index. Each variant maps to a different kind of object.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum IndexKey {
    /// A claim's namespace and name. Maps to the pods that use the claim.
    Claim(String, String),
    /// A volume name. Maps to its VolumeAttachments.
    Volume(String),
    /// The name that a volume has in a node's status, for example `kubernetes.io/csi/DRIVER^HANDLE`. Maps to the nodes
    /// that list the volume as attached.
    AttachedName(String),
    /// A node name. Maps to the volumes that have an attachment to the node.
    Node(String),
}

/// Object names by key. Entries can be stale, because deleted objects are removed lazily.
#[derive(Debug, Default)]
pub struct VolumeIndex(HashMap<IndexKey, BTreeSet<String>>);

impl VolumeIndex {
    /// Adds an object name under a key.
    pub fn add(&mut self, key: IndexKey, name: &str) {
        self.0.entry(key).or_default().insert(name.to_owned());
    }

    /// Indexes a pod under each of its claims.
    pub fn add_pod(&mut self, pod: &Pod) {
        for claim in pods::claims(pod) {
            self.add(IndexKey::Claim(pod.metadata.namespace.clone(), claim.name), &pod.metadata.name);
        }
    }

    /// Indexes a node under each volume that it lists as attached.
    pub fn add_node(&mut self, node: &Node) {
        for attached in &node.status.volumes_attached {
            self.add(IndexKey::AttachedName(attached.name.clone()), &node.metadata.name);
        }
    }

    /// Returns the objects under a key. `find` looks up an object by name; names for which it returns `None` are
    /// removed from the index.
    pub fn lookup<T>(&mut self, key: &IndexKey, mut find: impl FnMut(&str) -> Option<T>) -> Vec<T> {
        let Some(names) = self.0.get_mut(key) else { return Vec::new() };
        let mut found = Vec::new();
        names.retain(|name| find(name).map(|object| found.push(object)).is_some());
        if names.is_empty() {
            self.0.remove(key);
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deleted_objects_are_removed_on_lookup() {
        let mut index = VolumeIndex::default();
        let volume = IndexKey::Volume("v".to_owned());
        ["a", "b"].iter().for_each(|name| index.add(volume.clone(), name));
        assert_eq!(index.lookup(&volume, |name| (name != "a").then(|| name.to_owned())), ["b"]);
        assert_eq!(index.lookup(&volume, |name| Some(name.to_owned())), ["b"]);
        assert_eq!(index.lookup(&volume, |_| None::<()>), []);
        assert!(index.0.is_empty());
    }
}
