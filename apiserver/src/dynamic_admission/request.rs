//! The admission request that webhooks and policies receive. Pure functions.

use serde_json::{Value, json};
use squall_api::Object;
use squall_objects::admission::Attributes;

use crate::request::{ResourceRef, ServedKind, StreamKind, Subresource, WriteOptions};

/// The type of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    Create,
    Update,
    Delete,
    Connect,
}

impl Operation {
    /// Returns the operation's name in rules and reviews.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Create => "CREATE",
            Self::Update => "UPDATE",
            Self::Delete => "DELETE",
            Self::Connect => "CONNECT",
        }
    }

    /// Returns the kind of the operation's options object.
    const fn options(self) -> Option<&'static str> {
        match self {
            Self::Create => Some("CreateOptions"),
            Self::Update => Some("UpdateOptions"),
            Self::Delete => Some("DeleteOptions"),
            Self::Connect => None,
        }
    }
}

/// A request under admission.
#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    /// Whether the object is created, updated, deleted or connected to.
    pub operation: Operation,
    /// The target of the request, in the API version that the client used.
    pub resource: &'a ResourceRef,
    /// The caller, and the options of the request.
    pub options: &'a WriteOptions,
}

impl Request<'_> {
    /// Returns the subresource, or an empty string for the whole object.
    pub fn subresource(&self) -> &str {
        self.resource.subresource.as_str()
    }

    /// Returns the name of the object, or an empty string if the server generates the name.
    pub fn name(&self) -> &str {
        &self.resource.name
    }

    /// Returns the `AdmissionRequest` fields for an object in the `served` version, or for the `payload` of a subresource.
    pub fn fields(&self, served: &ServedKind, object: Option<&Object>, payload: &Value) -> Value {
        let caller = &self.options.caller;
        let name = object.map_or("", |object| &object.meta().name);
        let name = if self.name().is_empty() { name } else { self.name() };
        let attributes = Attributes { operation: self.operation.as_str(), subresource: self.subresource(), name };
        let mut fields = attributes.to_json(&self.resource.namespace, self.resource.kind, served.kind);
        fields["userInfo"] = json!({"username": caller.user(), "groups": caller.groups()});
        fields["dryRun"] = self.options.dry_run.into();
        fields["options"] = self.options();
        if let Some(api_version) = payload["apiVersion"].as_str() {
            let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
            fields["kind"] = json!({"group": group, "version": version, "kind": payload["kind"]});
            fields["requestKind"] = fields["kind"].clone();
        }
        if !caller.uid().is_empty() {
            fields["userInfo"]["uid"] = caller.uid().into();
        }
        fields
    }

    /// Returns the kind of the object that holds the parameters of a connection, such as `PodExecOptions`.
    pub fn connect_kind(&self) -> String {
        let action = match self.resource.subresource {
            Subresource::Streams(StreamKind::Exec) => "Exec",
            Subresource::Streams(StreamKind::Attach) => "Attach",
            Subresource::Streams(StreamKind::PortForward) => "PortForward",
            _ => "Proxy",
        };
        format!("{}{action}Options", self.resource.kind.info().kind)
    }

    fn options(&self) -> Value {
        let Some(kind) = self.operation.options() else { return Value::Null };
        let mut options = json!({"kind": kind, "apiVersion": "meta.k8s.io/v1"});
        if !self.options.field_manager.is_empty() && self.operation != Operation::Delete {
            options["fieldManager"] = self.options.field_manager.as_str().into();
        }
        if self.options.dry_run {
            options["dryRun"] = json!(["All"]);
        }
        options
    }
}
