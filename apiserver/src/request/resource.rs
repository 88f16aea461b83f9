//! The collection or object that a request refers to.

use std::sync::Arc;

use squall_api::decode::ExpectedKind;
use squall_api::kinds::Version;
use squall_api::{Error, Kind};
use squall_proto::squall::api::v1 as proto;

use super::{ServedKind, Subresource};
use crate::keys;

/// The collection or object of a request.
#[derive(Debug, Clone)]
pub struct ResourceRef {
    /// The kind, which determines the group, version and plural name.
    pub kind: Kind,
    /// The namespace. It is empty for cluster-scoped kinds, and for requests across all namespaces.
    pub namespace: String,
    /// Object name; empty for a collection.
    pub name: String,
    /// The subresource, or the whole object.
    pub subresource: Subresource,
    /// The CRD version of a custom kind, with its schema.
    pub version: Option<Arc<Version>>,
}

impl<'a> From<&'a ResourceRef> for ExpectedKind<'a> {
    fn from(resource: &'a ResourceRef) -> Self {
        Self { kind: resource.kind, version: resource.version.as_ref() }
    }
}

impl ResourceRef {
    /// Refers to a whole object.
    #[must_use]
    pub fn object(kind: Kind, namespace: &str, name: &str) -> Self {
        Self {
            kind,
            namespace: namespace.to_owned(),
            name: name.to_owned(),
            subresource: Subresource::Whole,
            version: None,
        }
    }

    /// Refers to a collection. An empty namespace means all namespaces.
    #[must_use]
    pub fn collection(kind: Kind, namespace: &str) -> Self {
        Self::object(kind, namespace, "")
    }

    /// Refers to another subresource of the same object.
    #[must_use]
    pub fn with_subresource(&self, subresource: Subresource) -> Self {
        Self { subresource, ..self.clone() }
    }

    /// Returns the kind with its CRD version.
    #[must_use]
    pub fn served(&self) -> ServedKind {
        ServedKind { kind: self.kind, version: self.version.clone() }
    }

    /// Parses a request's resource. `served` is the result of looking up its kind.
    pub fn parse(resource: proto::Resource, served: Option<ServedKind>) -> Result<Self, Error> {
        let ServedKind { kind, version } =
            served.ok_or_else(|| Error::bad_request("the server could not find the requested resource"))?;
        if !kind.info().is_namespaced() && !resource.namespace.is_empty() {
            return Err(Error::bad_request(format!("{} are not namespaced", kind.info().plural)));
        }
        let subresource = Subresource::parse(kind, version.as_deref(), &resource.subresource);
        Ok(Self { kind, namespace: resource.namespace, name: resource.name, subresource, version })
    }

    /// Returns the store key of the object. Fails if the request has no object name.
    pub fn key(&self) -> Result<String, Error> {
        if self.name.is_empty() {
            return Err(Error::bad_request("the request does not specify an object name"));
        }
        if self.kind.info().is_namespaced() && self.namespace.is_empty() {
            return Err(Error::bad_request("an empty namespace may not be set when a resource name is provided"));
        }
        Ok(keys::object(self.kind, &self.namespace, &self.name))
    }

    /// Returns the error for a verb that this subresource does not support.
    #[must_use]
    pub fn unsupported_verb(&self, verb: &str) -> Error {
        Error::method_not_allowed(verb, &format!("{}/{}", self.kind.info().plural, self.subresource.as_str()))
    }
}
