//! A built-in object of the manifests.

use std::sync::Arc;

use serde_json::Value;
use squall_api::Kind;

use crate::reading::content::Content;

/// A built-in object that a cluster accepts.
#[derive(Debug, Clone)]
pub struct Object {
    /// The index of its document.
    pub document: usize,
    /// The kind.
    pub kind: Kind,
    /// The namespace; empty for a cluster-scoped kind.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// What the model and the rules know of the object.
    pub content: Arc<Content>,
    /// The object as a test cluster gets it: with Kubernetes' defaults, and without the fields that a server sets.
    pub json: Value,
}

impl Object {
    /// Returns the name of the object's kind.
    #[must_use]
    pub fn kind_name(&self) -> &'static str {
        self.kind.info().kind
    }
}
