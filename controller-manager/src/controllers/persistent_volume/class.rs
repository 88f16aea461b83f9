//! A typed view of a StorageClass, and functions that determine a claim's class.

use std::cmp::Reverse;

use serde_json::{Value, from_value};
use squall_api::core::v1::{Node, NodeSelectorRequirement, NodeSelectorTerm, PersistentVolumeClaim};
use squall_api::kinds::SchemaDefinedObject;
use squall_api::{Kind, Object, node_affinity};

use super::annotations;

/// The provisioner name of a class whose volumes are created manually.
pub const NO_PROVISIONER: &str = "kubernetes.io/no-provisioner";

/// The fields of a StorageClass that the controllers use.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StorageClass {
    pub name: String,
    pub provisioner: String,
    /// The reclaim policy of the provisioned volumes.
    pub reclaim_policy: String,
    /// The mount options of the provisioned volumes.
    pub mount_options: Value,
    /// Whether the binding mode is `WaitForFirstConsumer`.
    pub waits_for_consumer: bool,
    /// The allowed topologies. Empty means no restriction.
    pub topologies: Vec<NodeSelectorTerm>,
}

impl StorageClass {
    /// Returns the StorageClass kind.
    pub fn kind() -> Option<Kind> {
        Kind::find("storage.k8s.io", "storageclasses")
    }

    /// Reads a StorageClass from an object, or returns `None` if the object is not stored as JSON with a schema (a
    /// [`SchemaDefinedObject`]).
    pub fn read(object: &Object) -> Option<Self> {
        let Object::Kept(fields) = object else { return None };
        let text = |path: &str| fields.at(path).and_then(Value::as_str).unwrap_or_default().to_owned();
        let terms = fields.at("allowedTopologies").and_then(Value::as_array).into_iter().flatten();
        Some(Self {
            name: fields.metadata.name.clone(),
            provisioner: text("provisioner"),
            reclaim_policy: text("reclaimPolicy"),
            mount_options: fields.at("mountOptions").cloned().unwrap_or_default(),
            waits_for_consumer: text("volumeBindingMode") == "WaitForFirstConsumer",
            topologies: terms.map(term).collect(),
        })
    }

    /// Returns whether the class provisions volumes dynamically.
    pub fn can_provision(&self) -> bool {
        !["", NO_PROVISIONER].contains(&self.provisioner.as_str())
    }

    /// Returns whether the class's topologies allow a volume for pods on the node.
    pub fn allows(&self, node: &Node) -> bool {
        self.topologies.is_empty() || self.topologies.iter().any(|term| node_affinity::matches(term, node))
    }
}

/// Converts a topology selector term to the equivalent node selector term.
fn term(term: &Value) -> NodeSelectorTerm {
    let expressions = term.get("matchLabelExpressions").and_then(Value::as_array).into_iter().flatten();
    let requirement = |expression: &Value| NodeSelectorRequirement {
        key: expression.get("key").and_then(Value::as_str).unwrap_or_default().to_owned(),
        operator: "In".to_owned(),
        values: expression.get("values").cloned().and_then(|values| from_value(values).ok()).unwrap_or_default(),
    };
    NodeSelectorTerm { match_expressions: expressions.map(requirement).collect(), ..NodeSelectorTerm::default() }
}

/// Returns the name of a claim's StorageClass. The name is empty if the claim requests no class or has none yet.
pub fn class_of(claim: &PersistentVolumeClaim) -> &str {
    let legacy = claim.metadata.annotations.get(annotations::BETA_STORAGE_CLASS);
    legacy.or(claim.spec.storage_class_name.as_ref()).map_or("", String::as_str)
}

/// Returns whether a claim specifies a StorageClass, including the empty name.
pub fn has_class(claim: &PersistentVolumeClaim) -> bool {
    claim.spec.storage_class_name.is_some() || claim.metadata.annotations.contains_key(annotations::BETA_STORAGE_CLASS)
}

/// Returns the name of the default StorageClass. If several classes are marked as default, the newest wins.
pub fn default_class<'a>(classes: impl Iterator<Item = &'a SchemaDefinedObject>) -> Option<String> {
    let creation_order = |class: &&SchemaDefinedObject| {
        (class.metadata.creation_timestamp.seconds, Reverse(class.metadata.name.clone()))
    };
    classes.filter(|class| class.is_default_class()).max_by_key(creation_order).map(|class| class.metadata.name.clone())
}
