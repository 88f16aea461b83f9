//! Updates `managedFields` for the fields that a write changes.

use jiff::Timestamp;
use squall_api::metav1::v1::Time;
use squall_api::{Object, apply};

use crate::request::{Ownership, ResourceRef, WriteOptions};

/// Records the field manager as the owner of the changed fields, unless ownership is already recorded.
pub(super) fn record_owner(
    old: Option<&Object>,
    new: &mut Object,
    resource: &ResourceRef,
    options: &WriteOptions,
    now: Timestamp,
) {
    match options.ownership {
        Ownership::AlreadyRecorded => {}
        Ownership::Changed => {
            let name = options.field_manager.as_str();
            let subresource = resource.subresource.as_str();
            let manager = apply::Manager { name, subresource, now: Time::from_timestamp(now) };
            apply::updated(old, new, &manager);
        }
    }
}
