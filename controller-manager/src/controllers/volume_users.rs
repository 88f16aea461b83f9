//! An index of the pods, attachments and nodes that use each volume, so that the attach/detach controller does not have
//! to scan all objects for every volume.

use std::collections::{BTreeSet, HashMap};

use squall_api::core::v1::{Node, Pod};

use super::persistent_volume::pods;

/// A key of the index. Each variant maps to a different kind of object.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Used {
    /// A claim's namespace and name. Maps to the pods that use the claim.
    Claim(String, String),
    /// A volume name. Maps to its VolumeAttachments.
    Volume(String),
    /// A volume's unique driver name. Maps to the nodes that list it as attached.
    Listed(String),
    /// A node name. Maps to the volumes that have an attachment to the node.
    Node(String),
}

/// Object names by key. Entries can be stale, because deleted objects are removed lazily.
#[derive(Debug, Default)]
pub struct Users(HashMap<Used, BTreeSet<String>>);

impl Users {
    /// Adds an object name under a key.
    pub fn add(&mut self, used: Used, name: &str) {
        self.0.entry(used).or_default().insert(name.to_owned());
    }

    /// Indexes a pod under each of its claims.
    pub fn add_pod(&mut self, pod: &Pod) {
        for claim in pods::claims(pod) {
            self.add(Used::Claim(pod.metadata.namespace.clone(), claim.name), &pod.metadata.name);
        }
    }

    /// Indexes a node under each volume that it lists as attached.
    pub fn add_node(&mut self, node: &Node) {
        for attached in &node.status.volumes_attached {
            self.add(Used::Listed(attached.name.clone()), &node.metadata.name);
        }
    }

    /// Returns the objects under a key. `find` looks up an object by name; names for which it returns `None` are
    /// removed from the index.
    pub fn of<T>(&mut self, used: &Used, mut find: impl FnMut(&str) -> Option<T>) -> Vec<T> {
        let Some(names) = self.0.get_mut(used) else { return Vec::new() };
        let mut found = Vec::new();
        names.retain(|name| find(name).map(|one| found.push(one)).is_some());
        if names.is_empty() {
            self.0.remove(used);
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_is_gone_is_forgotten() {
        let (mut users, volume) = (Users::default(), Used::Volume("v".to_owned()));
        ["a", "b"].iter().for_each(|name| users.add(volume.clone(), name));
        assert_eq!(users.of(&volume, |name| (name != "a").then(|| name.to_owned())), ["b"]);
        assert_eq!(users.of(&volume, |name| Some(name.to_owned())), ["b"]);
        assert_eq!(users.of(&volume, |_| None::<()>), []);
        assert!(users.0.is_empty());
    }
}
