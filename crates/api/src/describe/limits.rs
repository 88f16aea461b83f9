//! Describes LimitRanges, on their own or as part of a namespace.

use serde_json::Value;

use super::layout::Layout;
use crate::kinds::SchemaDefinedObject;

/// The columns, as `(LimitRange field, heading)`.
const COLUMNS: [(&str, &str); 5] = [
    ("min", "Min"),
    ("max", "Max"),
    ("defaultRequest", "Default Request"),
    ("default", "Default Limit"),
    ("maxLimitRequestRatio", "Max Limit/Request Ratio"),
];

pub fn describe_limit_range(layout: &mut Layout, range: &SchemaDefinedObject) {
    layout.identity(&range.metadata);
    head(layout, "");
    rows(layout, range, "");
}

pub fn describe_limits(layout: &mut Layout, ranges: &[SchemaDefinedObject]) {
    if ranges.is_empty() {
        layout.line("\nNo LimitRange resource.");
        return;
    }
    layout.line("\nResource Limits");
    head(layout, " ");
    ranges.iter().for_each(|range| rows(layout, range, " "));
}

fn head(layout: &mut Layout, indent: &str) {
    let names = COLUMNS.map(|(_, name)| name);
    layout.line(format_args!("{indent}Type\tResource\t{}", names.join("\t")));
    let rules = names.map(|name| "-".repeat(name.len()));
    layout.line(format_args!("{indent}----\t--------\t{}", rules.join("\t")));
}

/// Adds a row for each type and resource. An unset limit is shown as `-`.
fn rows(layout: &mut Layout, range: &SchemaDefinedObject, indent: &str) {
    let limits = range.at("spec.limits").and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    for limit in limits {
        let amounts = COLUMNS.map(|(field, _)| limit.get(field).and_then(Value::as_object));
        let mut resources: Vec<&String> = amounts.iter().flatten().flat_map(|amounts| amounts.keys()).collect();
        resources.sort_unstable();
        resources.dedup();
        for resource in resources {
            let cells = amounts.map(|amounts| amounts?.get(resource)?.as_str());
            let cells = cells.map(|cell| cell.unwrap_or("-")).join("\t");
            let limit_type = limit.get("type").and_then(Value::as_str).unwrap_or_default();
            layout.line(format_args!("{indent}{limit_type}\t{resource}\t{cells}"));
        }
    }
}
