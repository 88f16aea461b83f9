//! The options of a write.

use squall_api::Error;
use squall_api::author::{Election, Shown};
use squall_api::decode::FieldValidation;
use squall_server::identity::Caller;
use uuid::Uuid;

use crate::store::RequestId;

/// The options of a write.
#[derive(Debug, Clone, Default)]
pub struct WriteOptions {
    /// Identifies retries of a request. The server generates an ID if it is missing.
    pub request_id: Option<RequestId>,
    /// Whether the client chose the ID, so that other members may execute the same request.
    pub is_repeatable: bool,
    /// The leader election that the writer won. If set, the write fails once another leader has been elected.
    pub fence: Option<Election>,
    /// The revisions that the writer's watch caches had reached. They are recorded with the change, to show what the
    /// writer knew.
    pub shown: Option<Shown>,
    /// How to treat unknown fields.
    pub validation: FieldValidation,
    /// Whether to validate the request and compute the result without storing it.
    pub dry_run: bool,
    /// The caller on whose behalf the server writes.
    pub caller: Caller,
    /// Recorded as the owner of the written fields; empty for no owner.
    pub field_manager: String,
    /// The error to return if the write would create the object. Set if the caller may update the object but not create
    /// it.
    pub create_denied: Option<Error>,
    /// The UID for a created object. The server generates one if it is missing.
    pub uid: Option<Uuid>,
    /// Whether `managedFields` still has to be updated for this write.
    pub ownership: Ownership,
    /// The API that received the write.
    pub protocol: Protocol,
}

/// The API of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Protocol {
    /// Squall's own API. An object may omit what the request already says, and any update may be unconditional.
    #[default]
    Grpc,
    /// The Kubernetes API, which is as strict as Kubernetes.
    Rest,
}

/// How a write changes the ownership of fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Ownership {
    /// The manager owns the fields that it changes.
    #[default]
    Changed,
    /// Ownership is already recorded, or the write changes no user-owned fields.
    AlreadyRecorded,
}
