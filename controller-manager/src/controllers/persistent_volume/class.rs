//! A StorageClass, as decisions read it, and which class a claim has.

use std::cmp::Reverse;

use serde_json::{Value, from_value};
use squall_api::core::v1::{Node, NodeSelectorRequirement, NodeSelectorTerm, PersistentVolumeClaim};
use squall_api::kinds::KeptObject;
use squall_api::{Kind, Object, node_affinity};

use super::words;

/// The provisioner of a class whose volumes people make.
pub const NO_PROVISIONER: &str = "kubernetes.io/no-provisioner";

/// How the volumes of a class are made.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Class {
    /// The name.
    pub name: String,
    /// The provisioner that makes the volumes.
    pub provisioner: String,
    /// The reclaim policy of its volumes.
    pub reclaim_policy: String,
    /// The options with which volumes are mounted.
    pub mount_options: Value,
    /// Whether a claim waits for its first pod (`WaitForFirstConsumer`).
    pub is_delayed: bool,
    /// The places where volumes may be; anywhere if there is no term.
    pub topologies: Vec<NodeSelectorTerm>,
}

impl Class {
    /// Returns the kind of classes.
    pub fn kind() -> Option<Kind> {
        Kind::find("storage.k8s.io", "storageclasses")
    }

    /// Reads a class; `None` for an object of another form.
    pub fn read(object: &Object) -> Option<Self> {
        let Object::Kept(kept) = object else { return None };
        let text = |path: &str| kept.at(path).and_then(Value::as_str).unwrap_or_default().to_owned();
        let terms = kept.at("allowedTopologies").and_then(Value::as_array).into_iter().flatten();
        Some(Self {
            name: kept.metadata.name.clone(),
            provisioner: text("provisioner"),
            reclaim_policy: text("reclaimPolicy"),
            mount_options: kept.at("mountOptions").cloned().unwrap_or_default(),
            is_delayed: text("volumeBindingMode") == "WaitForFirstConsumer",
            topologies: terms.map(term).collect(),
        })
    }

    /// Whether volumes are made for claims that find none.
    pub fn makes_volumes(&self) -> bool {
        !["", NO_PROVISIONER].contains(&self.provisioner.as_str())
    }

    /// Whether a volume may be made for pods on the node.
    pub fn allows(&self, node: &Node) -> bool {
        self.topologies.is_empty() || self.topologies.iter().any(|term| node_affinity::matches(term, node))
    }
}

/// Converts the term of a topology, which means what that of a node selector does.
fn term(term: &Value) -> NodeSelectorTerm {
    let expressions = term.get("matchLabelExpressions").and_then(Value::as_array).into_iter().flatten();
    let requirement = |expression: &Value| NodeSelectorRequirement {
        key: expression.get("key").and_then(Value::as_str).unwrap_or_default().to_owned(),
        operator: "In".to_owned(),
        values: expression.get("values").cloned().and_then(|values| from_value(values).ok()).unwrap_or_default(),
    };
    NodeSelectorTerm { match_expressions: expressions.map(requirement).collect(), ..NodeSelectorTerm::default() }
}

/// Returns the name of a claim's class; empty if it wants none, or has none yet.
pub fn class_of(claim: &PersistentVolumeClaim) -> &str {
    let older = claim.metadata.annotations.get(words::CLASS);
    older.or(claim.spec.storage_class_name.as_ref()).map_or("", String::as_str)
}

/// Whether a claim says which class it wants, if only that it wants none.
pub fn has_class(claim: &PersistentVolumeClaim) -> bool {
    claim.spec.storage_class_name.is_some() || claim.metadata.annotations.contains_key(words::CLASS)
}

/// Returns the class of claims that name none: the newest, if several are marked so.
pub fn default_class<'a>(classes: impl Iterator<Item = &'a KeptObject>) -> Option<String> {
    let age = |class: &&KeptObject| (class.metadata.creation_timestamp.seconds, Reverse(class.metadata.name.clone()));
    classes.filter(|class| class.is_default_class()).max_by_key(age).map(|class| class.metadata.name.clone())
}
