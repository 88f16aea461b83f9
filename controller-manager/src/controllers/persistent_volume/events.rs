//! Constructors for the events about claims and volumes.

use squall_api::event_record::{EventRecord, EventType, ObjectId};

use crate::runtime::Action;

/// Builds a `Normal` event.
pub fn normal(object: ObjectId, reason: &'static str, message: impl Into<String>) -> EventRecord {
    EventRecord { object, event_type: EventType::Normal, reason, message: message.into() }
}

/// Returns the action that records a `Warning` event.
pub fn warn(object: ObjectId, reason: &'static str, message: impl Into<String>) -> Action {
    Action::Record(EventRecord { event_type: EventType::Warning, ..normal(object, reason, message) })
}
