//! An object of a built-in kind.

use std::sync::Arc;

use serde_json::{Value, json};
use squall_api::Kind;
use squall_objects::ObjectId;

use crate::content::details::Content;
use crate::content::json::text;

/// A built-in object that a cluster accepts.
#[derive(Debug, Clone)]
pub struct Object {
    /// The index of its document in the manifests; zero for a live object.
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
    /// Reads an object of a cluster.
    #[must_use]
    pub fn live(kind: Kind, mut json: Value) -> Self {
        json["kind"] = kind.info().kind.into();
        json["apiVersion"] = json!(kind.info().api_version());
        let [namespace, name] = ["/metadata/namespace", "/metadata/name"].map(|field| text(&json, field).to_owned());
        Self { document: 0, kind, content: Arc::new(Content::read(&json, &namespace)), namespace, name, json }
    }

    /// Returns the kind, the namespace and the name.
    #[must_use]
    pub fn id(&self) -> ObjectId {
        ObjectId::built_in(self.kind_name(), &self.namespace, &self.name)
    }

    /// Returns the name of the object's kind.
    #[must_use]
    pub fn kind_name(&self) -> &'static str {
        self.kind.info().kind
    }
}
