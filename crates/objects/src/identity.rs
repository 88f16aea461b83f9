//! Recognizes an object in a cluster, or in another version of the manifests.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};
use serde_json::Value;
use squall_api::{Kind, manifest};

use crate::escape::shell_word;

/// What identifies an object in a cluster, whatever its API version. Its kind may be unknown to Squall.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ObjectId {
    /// The API group of a custom kind. It is empty for a built-in kind, some of which have moved between groups.
    pub group: String,
    /// The kind, such as `Deployment`.
    pub kind: String,
    /// The namespace; empty for a cluster-scoped built-in kind.
    pub namespace: String,
    /// The name, or else the `generateName`.
    pub name: String,
}

impl ObjectId {
    /// Returns the identity of an object of a built-in kind.
    #[must_use]
    pub fn built_in(kind: &str, namespace: &str, name: &str) -> Self {
        Self { group: String::new(), kind: kind.to_owned(), namespace: namespace.to_owned(), name: name.to_owned() }
    }

    /// Returns the identity of an object in JSON form.
    #[must_use]
    pub fn of(json: &Value, default_namespace: &str) -> Self {
        let [api_version, kind] = ["apiVersion", "kind"].map(|field| json[field].as_str().unwrap_or_default());
        let group = api_version.split_once('/').map_or("", |(group, _)| group);
        let mut infos = Kind::ALL.iter().map(|kind| kind.info());
        let built_in = infos.find(|info| info.kind == kind && (info.group == group || group == "extensions"));
        let namespace = match manifest::meta(json, "namespace") {
            _ if built_in.is_some_and(|info| !info.is_namespaced()) => "",
            "" => default_namespace,
            namespace => namespace,
        };
        let name = match manifest::meta(json, "name") {
            "" => manifest::meta(json, "generateName"),
            name => name,
        };
        let group = if built_in.is_some() { "" } else { group };
        Self { group: group.to_owned(), ..Self::built_in(kind, namespace, name) }
    }

    /// Whether the object has this built-in kind.
    #[must_use]
    pub fn is(&self, kind: &str) -> bool {
        self.group.is_empty() && self.kind == kind
    }

    /// Returns the arguments that name the object for kubectl, such as `-n shop secret web`, quoted for the shell.
    #[must_use]
    pub fn kubectl_arguments(&self) -> String {
        let namespace =
            if self.namespace.is_empty() { String::new() } else { format!("-n {} ", shell_word(&self.namespace)) };
        // Neither the kind nor the name may become a flag. A role can be named `--all`.
        let kind = shell_word(self.kind.to_lowercase().trim_start_matches('-'));
        let separator = if self.name.starts_with('-') { '/' } else { ' ' };
        format!("{namespace}{kind}{separator}{}", shell_word(&self.name))
    }
}

impl Display for ObjectId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_become_neither_commands_nor_flags() {
        for ([kind, namespace, name], expected) in [
            (["Secret", "shop", "web"], "-n shop secret web"),
            (["Role", "a b", "web; id"], "-n 'a b' role 'web; id'"),
            (["ClusterRole", "", "--all"], "clusterrole/--all"),
            (["--server=$(id)", "", "web"], "'server=$(id)' web"),
        ] {
            assert_eq!(ObjectId::built_in(kind, namespace, name).kubectl_arguments(), expected);
        }
    }

    #[test]
    fn identity_ignores_what_a_cluster_ignores() {
        let id = |[api_version, kind, namespace]: [&str; 3]| {
            let metadata = serde_json::json!({"name": "web", "namespace": namespace});
            ObjectId::of(&serde_json::json!({"apiVersion": api_version, "kind": kind, "metadata": metadata}), "shop")
        };
        for (one, other, is_same) in [
            (["v1", "Service", ""], ["v1", "Service", "shop"], true),
            (["v1", "Service", ""], ["v1", "Service", "bank"], false),
            (["v1", "Service", ""], ["example.com/v1", "Service", ""], false),
            (["v1", "Namespace", ""], ["v1", "Namespace", "bank"], true),
            (["apps/v1", "Deployment", ""], ["extensions/v1beta1", "Deployment", ""], true),
        ] {
            assert_eq!(id(one) == id(other), is_same, "{one:?} {other:?}");
        }
    }
}
