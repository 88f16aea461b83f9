//! The fixed properties of a kind, and the names and storage keys that are derived from them.

use super::Kind;
use crate::names::Rule;

/// The fixed properties of a kind.
#[derive(Debug)]
pub struct KindInfo {
    /// The kind in a manifest, such as `Deployment`.
    pub kind: &'static str,
    /// The API group, such as `apps`. Empty for the core group.
    pub group: &'static str,
    /// The API version, such as `v1`.
    pub version: &'static str,
    /// The plural in URL paths, such as `deployments`.
    pub plural: &'static str,
    /// The singular in output, such as `deployment`.
    pub singular: &'static str,
    /// The abbreviations that users may type, such as `deploy`.
    pub short_names: &'static [&'static str],
    /// Whether objects live in a namespace.
    pub scope: Scope,
    /// The protobuf message name, such as `apps.v1.Deployment`.
    pub message: &'static str,
    /// The validation rule for object names.
    pub name_rule: Rule,
    /// Whether a PUT to a missing name creates the object.
    pub create_on_update: bool,
    /// Whether the category `all`, as in `kubectl get all`, includes the kind.
    pub in_all: bool,
}

/// Whether objects of a kind live in a namespace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Objects live in a namespace.
    Namespaced,
    /// Objects live outside of namespaces.
    Cluster,
}

impl KindInfo {
    /// Returns the `apiVersion`, such as `apps/v1`, or `v1` for the core group.
    #[must_use]
    pub fn api_version(&self) -> String {
        if self.group.is_empty() { self.version.to_owned() } else { format!("{}/{}", self.group, self.version) }
    }

    /// Returns the plural with its group, such as `deployments.apps`, or `pods` for the core group.
    #[must_use]
    pub fn plural_group(&self) -> String {
        qualified(self.plural, self.group)
    }

    /// Returns the kind with its group, such as `Deployment.apps`, or `Pod` for the core group.
    #[must_use]
    pub fn kind_group(&self) -> String {
        qualified(self.kind, self.group)
    }

    /// Returns the prefix of an object's name in output, such as `deployment.apps`.
    #[must_use]
    pub fn singular_group(&self) -> String {
        qualified(self.singular, self.group)
    }

    /// Whether objects live in a namespace.
    #[must_use]
    pub fn is_namespaced(&self) -> bool {
        self.scope == Scope::Namespaced
    }
}

fn qualified(name: &str, group: &str) -> String {
    if group.is_empty() { name.to_owned() } else { format!("{name}.{group}") }
}

impl Kind {
    /// Returns the storage key prefix of a collection, such as `deployments.apps/default/`. An empty namespace means
    /// all namespaces.
    #[must_use]
    pub fn collection(self, namespace: &str) -> String {
        self.key(namespace, "")
    }

    /// Returns the storage key of an object, such as `deployments.apps/default/kubia` or `nodes/node-0`.
    #[must_use]
    pub fn key(self, namespace: &str, name: &str) -> String {
        let KindInfo { plural, group, .. } = *self.info();
        let dot = if group.is_empty() { "" } else { "." };
        let slash = if namespace.is_empty() { "" } else { "/" };
        [plural, dot, group, "/", namespace, slash, name].concat()
    }

    /// Returns whether a delete responds with the object instead of a `Status` (Kubernetes: `ReturnDeletedObject`).
    #[must_use]
    pub const fn is_returned_when_deleted(self) -> bool {
        let Self::Kept(kind) = self else {
            return matches!(
                self,
                Self::Pod | Self::Service | Self::ServiceAccount | Self::ResourceQuota | Self::Namespace
            );
        };
        // A `const fn` can match bytes, but not strings.
        let name = kind.description().kind.as_bytes();
        match kind.description().group.as_bytes() {
            b"" => matches!(name, b"PersistentVolume" | b"PersistentVolumeClaim" | b"PodTemplate"),
            b"storage.k8s.io" => !matches!(name, b"CSIStorageCapacity"),
            b"resource.k8s.io" => true,
            _ => false,
        }
    }
}
