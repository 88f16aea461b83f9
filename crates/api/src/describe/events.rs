//! Describes the events of an object, oldest first.

use jiff::Timestamp;
use squall_collections::Order;
use squall_proto::core::v1::Event;

use super::layout::Layout;
use crate::kinds::{interval, last_seen};

pub fn describe(layout: &mut Layout, events: &[Event], now: Timestamp) {
    if events.is_empty() {
        layout.field("Events", "<none>");
        return;
    }
    layout.flush();
    layout.line("Events:");
    layout.line("  Type\tReason\tAge\tFrom\tMessage");
    layout.line("  ----\t------\t----\t----\t-------");
    let mut sorted: Vec<&Event> = events.iter().collect();
    sorted.order_by_key(|event| {
        let last = last_seen(event);
        (last.seconds, last.nanos)
    });
    for event in sorted {
        let from = if event.source.component.is_empty() { &event.reporting_component } else { &event.source.component };
        let kind = &event.r#type;
        let reason = &event.reason;
        let age = interval(event, now);
        // An event about a container is prefixed with the container's field path.
        let part = match event.involved_object.field_path.as_str() {
            "" => String::new(),
            path => format!("{path}: "),
        };
        layout.line(format_args!("  {kind}\t{reason}\t{age}\t{from}\t{part}{}", event.message.trim()));
    }
}
