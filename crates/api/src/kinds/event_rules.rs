//! Validation of events. The API group `events.k8s.io` has stricter rules than the core group.

use squall_proto::core::v1::{Event, EventSource};

use crate::field::{Errors, Path};
use crate::names;

/// Validates the rules of both groups. `component_field` is the group's name for the reporting component.
pub(super) fn validate(event: &Event, component_field: &str, errors: &mut Errors) {
    let namespace = &event.involved_object.namespace;
    let has_event_time = !event.event_time.is_zero();
    let matches = match (event.metadata.namespace.as_str(), namespace.as_str()) {
        ("default", "") => true,
        ("kube-system", "") => has_event_time,
        (_, "") => false,
        (own, other) => has_event_time || own == other,
    };
    if !matches {
        errors.invalid(&Path::new("involvedObject.namespace"), namespace, "does not match event.namespace");
    }
    if has_event_time {
        validate_reporting_fields(event, component_field, errors);
    }
}

/// Validates an event that is written through `events.k8s.io`: on create, or on update if `old` is set.
pub fn validate_strict_event(event: &Event, old: Option<&Event>, errors: &mut Errors) {
    validate(event, "reportingController", errors);
    if let Some(series) = event.series.as_ref().filter(|_| old.is_none_or(|old| old.series != event.series)) {
        if series.count < 2 {
            errors.invalid(&Path::new("series.count"), &"", "should be at least 2");
        }
        if series.last_observed_time.is_zero() {
            errors.required(&Path::new("series.lastObservedTime"), "");
        }
    }
    match old {
        Some(old) => validate_unchanged(event, old, errors),
        None => validate_new(event, errors),
    }
}

fn validate_new(event: &Event, errors: &mut Errors) {
    if !event.metadata.name.is_empty() {
        errors.named(&Path::new("metadata.name"), &event.metadata.name, names::dns1123_subdomain);
    }
    if event.event_time.is_zero() {
        errors.required(&Path::new("eventTime"), "");
    }
    if !matches!(event.r#type.as_str(), "Normal" | "Warning") {
        errors.invalid(&Path::new("type"), &"", &format!("has invalid value: {}", event.r#type));
    }
    let deprecated = [
        ("firstTimestamp", !event.first_timestamp.is_zero()),
        ("lastTimestamp", !event.last_timestamp.is_zero()),
        ("count", event.count != 0),
        ("source", event.source != EventSource::default()),
    ];
    for (field, _) in deprecated.into_iter().filter(|(_, is_set)| *is_set) {
        errors.invalid(&Path::new(field), &"", "needs to be unset");
    }
}

/// Validates that an update changes only the metadata and the series.
fn validate_unchanged(new: &Event, old: &Event, errors: &mut Errors) {
    errors.immutable(&Path::new("involvedObject"), &new.involved_object, &old.involved_object);
    errors.immutable(&Path::new("reason"), &new.reason, &old.reason);
    errors.immutable(&Path::new("message"), &new.message, &old.message);
    errors.immutable(&Path::new("source"), &new.source, &old.source);
    errors.immutable(&Path::new("firstTimestamp"), &new.first_timestamp, &old.first_timestamp);
    errors.immutable(&Path::new("lastTimestamp"), &new.last_timestamp, &old.last_timestamp);
    errors.immutable(&Path::new("count"), &new.count, &old.count);
    errors.immutable(&Path::new("type"), &new.r#type, &old.r#type);
    errors.immutable(&Path::new("eventTime"), &new.event_time, &old.event_time);
    errors.immutable(&Path::new("action"), &new.action, &old.action);
    errors.immutable(&Path::new("related"), &new.related, &old.related);
    errors.immutable(&Path::new("reportingController"), &new.reporting_component, &old.reporting_component);
    errors.immutable(&Path::new("reportingInstance"), &new.reporting_instance, &old.reporting_instance);
}

/// Validates the fields that Kubernetes requires of an event with an `eventTime`.
fn validate_reporting_fields(event: &Event, component_field: &str, errors: &mut Errors) {
    let component = Path::new(component_field);
    if event.reporting_component.is_empty() {
        errors.required(&component, "");
    }
    errors.named(&component, &event.reporting_component, names::qualified_name);
    let fields =
        [("reportingInstance", &event.reporting_instance), ("action", &event.action), ("reason", &event.reason)];
    for (name, text) in fields {
        if text.is_empty() {
            errors.required(&Path::new(name), "");
        }
        validate_length(name, text, 128, errors);
    }
    validate_length("message", &event.message, 1_024, errors);
}

fn validate_length(field: &str, text: &str, max: usize, errors: &mut Errors) {
    if text.len() > max {
        errors.invalid(&Path::new(field), &"", &format!("can have at most {max} characters"));
    }
}
