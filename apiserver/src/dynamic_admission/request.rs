//! The admission request that webhooks and policies receive. Pure functions.

use serde_json::{Value, json};
use squall_api::{KindInfo, Object};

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

    /// Returns the `AdmissionRequest` fields for an object in the `served` version.
    pub fn fields(&self, served: &ServedKind, object: Option<&Object>) -> Value {
        let info = served.kind.info();
        let requested = self.resource.kind.info();
        let caller = &self.options.caller;
        let name = object.map_or("", |object| &object.meta().name);
        let mut fields = json!({
            "kind": kind(info), "resource": resource(info), "requestKind": kind(requested),
            "requestResource": resource(requested), "operation": self.operation.as_str(),
            "name": if self.name().is_empty() { name } else { self.name() },
            "userInfo": {"username": caller.user(), "groups": caller.groups()},
            "dryRun": self.options.dry_run, "options": self.options(),
        });
        for (field, value) in [("subResource", self.subresource()), ("requestSubResource", self.subresource())] {
            if !value.is_empty() {
                fields[field] = value.into();
            }
        }
        if self.operation == Operation::Connect {
            fields["kind"]["kind"] = self.connect_kind().into();
            fields["requestKind"] = fields["kind"].clone();
        }
        if !self.resource.namespace.is_empty() {
            fields["namespace"] = self.resource.namespace.as_str().into();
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

fn kind(info: &KindInfo) -> Value {
    json!({"group": info.group, "version": info.version, "kind": info.kind})
}

fn resource(info: &KindInfo) -> Value {
    json!({"group": info.group, "version": info.version, "resource": info.plural})
}
