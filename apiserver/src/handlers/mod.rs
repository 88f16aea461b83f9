//! The API operations, shared by gRPC and REST. Each handler authorizes the caller, decodes the body and calls the
//! `registry`. The `grpc` and `rest` modules add no rules of their own.

mod body;
mod delete;
mod events;
mod kubelet;
mod logs;
mod metrics;
mod once;
mod payloads;
mod read;
mod review;
mod slow_path;
mod streams;
mod tapped;
mod traced;
mod usage;
mod versions;
mod write;

use std::time::Duration;

use http::header::USER_AGENT;
use http::{HeaderMap, HeaderValue};
use squall_api::{Error, Kind};
use squall_server::grpc::{AFTER_ERROR, REQUEST_AGE};
use squall_server::identity::Caller;

use crate::authorization::{Action, Target, Verb, effective_caller, impersonate};
use crate::registry::Registry;
use crate::request::ResourceRef;
use crate::store::RequestId;

pub use body::{Body, PROTOBUF_MAGIC};
pub use delete::DeleteRequest;
pub use logs::LogQuery;
pub use metrics::metrics_kind;
pub use read::{ListQuery, WatchQuery};
pub use streams::{Command, Output, Ports};
pub use tapped::{Watch, is_lost_response};
pub use write::{PatchBody, TOKEN_REQUEST, check_patch_type};

/// Performs API operations on behalf of one caller.
#[derive(Clone)]
pub struct Handlers {
    registry: Registry,
    caller: Caller,
    /// The user agent of the request, or `None` for the server's internal requests.
    user_agent: Option<HeaderValue>,
    /// How long ago the client first sent the request, if it says so. It is zero for a first attempt.
    request_age: Option<Duration>,
    /// Whether the client says that an earlier attempt has ended with an error.
    is_after_error: bool,
}

impl Handlers {
    /// Creates the handlers of a caller.
    #[must_use]
    pub fn new(registry: Registry, caller: Caller) -> Self {
        Self { registry, caller, user_agent: None, request_age: None, is_after_error: false }
    }

    /// Returns the handlers for a request with these headers, applying impersonation if the headers request it.
    pub fn for_request(&self, headers: &HeaderMap) -> Result<Self, Error> {
        let caller = effective_caller(self.caller.clone(), headers, |action| self.is_allowed(action))?;
        let user_agent = headers.get(USER_AGENT).cloned().unwrap_or(HeaderValue::from_static(""));
        let request_age =
            headers.get(REQUEST_AGE).and_then(|age| age.to_str().ok()?.parse().ok()).map(Duration::from_millis);
        let is_after_error = request_age.is_some_and(|age| !age.is_zero()) && headers.contains_key(AFTER_ERROR);
        Ok(Self { registry: self.registry.clone(), caller, user_agent: Some(user_agent), request_age, is_after_error })
    }

    /// Returns the handlers for an impersonated user, if the caller may impersonate that user.
    pub fn impersonate(&self, user: &str, groups: &[String]) -> Result<Self, Error> {
        let caller = impersonate(&self.caller, user, groups, |action| self.is_allowed(action))?;
        Ok(Self { caller, ..self.clone() })
    }

    fn user_agent(&self) -> Option<&str> {
        self.user_agent.as_ref().map(|user_agent| user_agent.to_str().unwrap_or_default())
    }

    fn is_allowed(&self, action: &Action<'_>) -> bool {
        self.registry.allow_reason(&self.caller, action).is_some()
    }

    /// Returns the caller on whose behalf these handlers act.
    #[must_use]
    pub fn caller(&self) -> &Caller {
        &self.caller
    }

    /// Returns the registry, which does not check permissions.
    #[must_use]
    pub fn registry(&self) -> &Registry {
        &self.registry
    }

    /// Returns an error if the caller may not use the verb on an object or a collection.
    pub fn authorize(&self, verb: Verb, resource: &ResourceRef) -> Result<(), Error> {
        let info = resource.kind.info();
        let target = Target::Resource {
            group: info.group,
            resource: info.plural,
            subresource: resource.subresource.as_str(),
            // Kubernetes treats a Namespace as being inside itself, so a RoleBinding in the namespace can grant access
            // to it.
            namespace: if resource.kind == Kind::Namespace { &resource.name } else { &resource.namespace },
            name: &resource.name,
        };
        self.authorize_action(&Action { verb: verb.as_str(), target })
    }

    /// Returns an error if the caller may not perform an action.
    pub fn authorize_action(&self, action: &Action<'_>) -> Result<(), Error> {
        if self.is_allowed(action) { Ok(()) } else { Err(action.forbidden(self.caller.user())) }
    }

    /// Returns an error if the caller may not read a path that is not an object.
    pub fn authorize_path(&self, path: &str) -> Result<(), Error> {
        self.authorize_action(&Action { verb: Verb::Get.as_str(), target: Target::Path(path) })
    }
}

/// Derives the ID of write number `number` within a request that makes several writes. A retry of the request derives
/// the same IDs, so the store can deduplicate its writes.
fn derive_request_id(mut id: RequestId, number: usize) -> RequestId {
    for (byte, add) in id.iter_mut().rev().zip(number.to_le_bytes()) {
        *byte ^= add;
    }
    id
}
