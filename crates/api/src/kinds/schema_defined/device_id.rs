//! Identifies the devices in the status of a ResourceClaim.

use std::collections::BTreeSet;

use serde_json::Value;

use super::object::SchemaDefinedObject;

/// Returns the ID of the device in an allocation result or a device status.
pub(super) fn of(device: &Value) -> String {
    let parts: Vec<&str> =
        ["driver", "pool", "device", "shareID"].iter().filter_map(|field| device[field].as_str()).collect();
    parts.join("/")
}

/// Returns the IDs of the devices that are allocated to a claim.
pub(super) fn allocated(claim: &SchemaDefinedObject) -> BTreeSet<String> {
    claim.at("status.allocation.devices.results").and_then(Value::as_array).into_iter().flatten().map(of).collect()
}
