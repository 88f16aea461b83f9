//! The steps of an update: the writes of its run without faults. Each is a column of the map.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_lab::runner::{Record, Write, Writer};
use squall_lab::tap::Position;

/// A write at which faults strike.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Step {
    /// The value of `at` that starts a fault here in a scenario.
    pub position: Position,
    /// Who writes what.
    pub text: String,
}

/// Which writes are steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Writes {
    /// Those that decide something. Their number does not depend on timing.
    Decisions,
    /// Also those that only report: statuses and endpoints.
    All,
}

/// Returns the steps of a run without faults.
#[must_use]
pub fn of_run(record: &Record, writes: Writes) -> Vec<Step> {
    let end = record.arms.iter().flat_map(|arm| &arm.steps).map(|step| step.to).max();
    let is_report =
        |resource: &str| resource.ends_with("/status") || ["endpoints", "endpointslices"].contains(&resource);
    let is_step = |write: &&Write| {
        // A token is not stored.
        Some(write.at) <= end
            && write.position.resource != "serviceaccounts/token"
            && (writes == Writes::All || write.writer == Writer::Client || !is_report(&write.position.resource))
    };
    record
        .writes
        .iter()
        .filter(is_step)
        .map(|write| Step { position: write.position.clone(), text: describe(write) })
        .collect()
}

fn describe(Write { position, writer, object, replicas, .. }: &Write) -> String {
    let writer = match writer {
        Writer::Client => "client",
        Writer::Controller => "controller",
        Writer::Kubelet => "kubelet",
    };
    let size = replicas.map(|count| format!(" (replicas: {count})")).unwrap_or_default();
    match (position.method.as_str(), position.resource.split_once('/').map(|(_, part)| part)) {
        (_, Some("binding")) => format!("scheduler places {object}"),
        (_, Some("eviction")) => format!("{writer} evicts {object}"),
        (_, Some("status")) => format!("{writer} reports on {object}"),
        ("POST", _) => format!("{writer} creates {object}{size}"),
        ("DELETE", _) => format!("{writer} deletes {object}"),
        _ => format!("{writer} changes {object}{size}"),
    }
}
