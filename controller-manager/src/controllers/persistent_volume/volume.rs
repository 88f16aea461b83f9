//! A typed view of a PersistentVolume. The kind has no generated Rust type, so changes are applied as merge patches to
//! the object's JSON.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::{Value, from_value, json};
use squall_api::core::v1::{Node, NodeSelector, ObjectReference};
use squall_api::metav1::v1::{ObjectMeta, Time};
use squall_api::patch::Patch;
use squall_api::quantity::{self, Milli, Quantity};
use squall_api::{Kind, Object, node_affinity};

use super::annotations::{BETA_STORAGE_CLASS, PROVISIONED_BY};
use crate::runtime::Action;

/// The fields of a PersistentVolume that the controllers use.
#[derive(Debug, Clone, PartialEq)]
pub struct Volume {
    object: Object,
    /// The capacity. The size has the key `storage`.
    pub capacity: BTreeMap<String, Quantity>,
    /// The access modes, such as `ReadWriteOnce`.
    pub access_modes: Vec<String>,
    /// The `claimRef`. If the reference has no UID, the volume is not bound yet, only reserved for a claim with that
    /// name.
    pub claim: Option<ObjectReference>,
    /// The name of the StorageClass, or an empty string.
    pub class: String,
    /// `Filesystem` or `Block`.
    pub mode: String,
    /// The name of the VolumeAttributesClass.
    pub attributes_class: Option<String>,
    pub reclaim_policy: String,
    /// The phase, such as `Available`, `Bound` or `Released`.
    pub phase: String,
    required_nodes: Option<NodeSelector>,
}

impl Volume {
    /// Returns the PersistentVolume kind.
    pub fn kind() -> Option<Kind> {
        Kind::find("", "persistentvolumes")
    }

    /// Reads a volume from an object, or returns `None` if the object is not schema-defined (stored as JSON with a
    /// schema).
    pub fn read(object: &Object) -> Option<Self> {
        let Object::Kept(fields) = object else { return None };
        let value = |path: &str| fields.at(path).cloned().unwrap_or_default();
        let spec_str = |path: &str| fields.at(path).and_then(Value::as_str).unwrap_or_default().to_owned();
        let mode = spec_str("spec.volumeMode");
        Some(Self {
            object: object.clone(),
            capacity: from_value(value("spec.capacity")).unwrap_or_default(),
            access_modes: from_value(value("spec.accessModes")).unwrap_or_default(),
            claim: from_value(value("spec.claimRef")).unwrap_or_default(),
            class: fields
                .metadata
                .annotations
                .get(BETA_STORAGE_CLASS)
                .cloned()
                .unwrap_or_else(|| spec_str("spec.storageClassName")),
            mode: if mode.is_empty() { "Filesystem".to_owned() } else { mode },
            attributes_class: from_value(value("spec.volumeAttributesClassName")).unwrap_or_default(),
            reclaim_policy: spec_str("spec.persistentVolumeReclaimPolicy"),
            phase: spec_str("status.phase"),
            required_nodes: from_value(value("spec.nodeAffinity.required")).unwrap_or_default(),
        })
    }

    /// Returns the object as it was read.
    pub fn object(&self) -> &Object {
        &self.object
    }

    pub fn meta(&self) -> &ObjectMeta {
        self.object.meta()
    }

    pub fn name(&self) -> &str {
        &self.meta().name
    }

    /// Returns the storage capacity.
    pub fn size(&self) -> Milli {
        self.capacity.get("storage").and_then(quantity::parse).unwrap_or_default()
    }

    /// Returns a string field of the spec, such as `hostPath.path`.
    pub fn spec_str(&self, path: &str) -> Option<&str> {
        let Object::Kept(fields) = &self.object else { return None };
        fields.at(&format!("spec.{path}"))?.as_str()
    }

    /// Returns whether the volume's node affinity allows the node.
    pub fn is_accessible_from(&self, node: &Node) -> bool {
        let matches = |required_nodes: &NodeSelector| {
            required_nodes.node_selector_terms.iter().any(|term| node_affinity::matches(term, node))
        };
        self.required_nodes.as_ref().is_none_or(matches)
    }

    /// Returns whether the volume was dynamically provisioned.
    pub fn is_provisioned(&self) -> bool {
        self.meta().annotations.contains_key(PROVISIONED_BY)
    }

    /// Returns the action that deletes the volume.
    pub fn deletion(&self) -> Action {
        let meta = self.meta();
        Action::Delete {
            kind: self.object.kind(),
            namespace: String::new(),
            name: meta.name.clone(),
            uid: meta.uid.clone(),
            propagation: "Background",
        }
    }

    /// Returns the object with a merge patch applied to it.
    pub fn patched(&self, patch: Value) -> Object {
        let mut json = self.object.to_json();
        // A merge patch cannot fail, and the patches used here match the kind's schema.
        drop(Patch::Merge(patch).apply(&mut json, None));
        Object::from_json(self.object.kind(), json).unwrap_or_else(|_| self.object.clone())
    }

    /// Returns the status update that sets the phase, or `None` if the volume is already in that phase.
    pub fn set_phase(&self, phase: &str, message: &str, now: Timestamp) -> Option<Action> {
        let message = if message.is_empty() { Value::Null } else { message.into() };
        let since = json!(Time::from_timestamp(now));
        let status = json!({"phase": phase, "message": message, "lastPhaseTransitionTime": since});
        (self.phase != phase).then(|| Action::UpdateStatus(Box::new(self.patched(json!({"status": status})))))
    }
}
