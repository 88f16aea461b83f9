//! Event: a human-readable report about an object.

use jiff::Timestamp;
use squall_proto::core::v1::Event;
use squall_proto::meta::v1::Time;

use super::{Kind, KindInfo, Resource, Scope, event_rules};
use crate::field::Errors;
use crate::table::{Column, narrow, wide};
use crate::{age, names};

impl Resource for Event {
    const KIND: Kind = Kind::Event;
    const INFO: KindInfo = KindInfo {
        kind: "Event",
        group: "",
        version: "v1",
        plural: "events",
        singular: "event",
        short_names: &["ev"],
        scope: Scope::Namespaced,
        message: "core.v1.Event",
        name_rule: names::path_segment,
        create_on_update: true,
        in_all: false,
    };
    const COLUMNS: &'static [Column] = &[
        narrow("Last Seen"),
        narrow("Type"),
        narrow("Reason"),
        narrow("Object"),
        wide("Subobject"),
        wide("Source"),
        narrow("Message"),
        wide("First Seen"),
        wide("Count").integer(),
        wide("Name"),
    ];

    fn validate(&self, errors: &mut Errors) {
        event_rules::validate(self, "reportingComponent", errors);
    }

    fn selectable(&self, field: &str) -> Option<String> {
        let object = &self.involved_object;
        let value = match field {
            "involvedObject.kind" => &object.kind,
            "involvedObject.namespace" => &object.namespace,
            "involvedObject.name" => &object.name,
            "involvedObject.uid" => &object.uid,
            "involvedObject.apiVersion" => &object.api_version,
            "involvedObject.resourceVersion" => &object.resource_version,
            "involvedObject.fieldPath" => &object.field_path,
            "reason" => &self.reason,
            "type" => &self.r#type,
            "source" if self.source.component.is_empty() => &self.reporting_component,
            "source" => &self.source.component,
            "reportingComponent" => &self.reporting_component,
            _ => return None,
        };
        Some(value.clone())
    }

    fn row(&self, now: Timestamp) -> Vec<String> {
        let object = format!("{}/{}", self.involved_object.kind.to_ascii_lowercase(), self.involved_object.name);
        let source = match (self.source.component.as_str(), self.source.host.as_str()) {
            ("", _) => self.reporting_component.clone(),
            (component, "") => component.to_owned(),
            (component, host) => format!("{component}, {host}"),
        };
        vec![
            age::since(&last_seen(self), now),
            self.r#type.clone(),
            self.reason.clone(),
            object,
            self.involved_object.field_path.clone(),
            source,
            self.message.trim().to_owned(),
            age::since(&first_seen(self), now),
            occurrences(self).to_string(),
            self.metadata.name.clone(),
        ]
    }
}

/// Returns how often the event has occurred.
fn occurrences(event: &Event) -> i32 {
    event.series.as_ref().map_or(event.count, |series| series.count).max(1)
}

/// Formats the age of an event: `4s`, or `4s (x3 over 10s)` if it has occurred several times.
#[must_use]
pub fn interval(event: &Event, now: Timestamp) -> String {
    let first = age::since(&first_seen(event), now);
    let count = occurrences(event);
    if count == 1 && event.series.is_none() {
        return first;
    }
    format!("{} (x{count} over {first})", age::since(&last_seen(event), now))
}

/// Returns when the event last occurred.
#[must_use]
pub fn last_seen(event: &Event) -> Time {
    if let Some(series) = &event.series {
        return Time { seconds: series.last_observed_time.seconds, nanos: 0 };
    }
    if event.last_timestamp.is_zero() { first_seen(event) } else { event.last_timestamp }
}

/// Returns when the event first occurred.
fn first_seen(event: &Event) -> Time {
    match (event.first_timestamp.is_zero(), event.event_time.is_zero()) {
        (false, _) => event.first_timestamp,
        (true, false) => Time { seconds: event.event_time.seconds, nanos: 0 },
        (true, true) => event.metadata.creation_timestamp,
    }
}
