//! The steps of an update: the writes of its run without faults. Each is a column of the map.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_lab::runner::{Record, Write, Writer};
use squall_lab::tap::Position;

/// A write at which faults strike.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Step {
    /// The value of `at` that starts a fault here in a scenario.
    pub position: Position,
    /// Who writes what.
    pub text: String,
    /// The kind and the name of the object.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub object: String,
    /// Whether the client makes the write.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_client: bool,
    /// Whether the client has ended by then.
    #[serde(skip)]
    pub is_after_client: bool,
    /// If a program waits for the cluster meanwhile, the index of that wait.
    #[serde(skip)]
    pub wait: Option<usize>,
}

/// Which writes are steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Writes {
    /// Those that decide something. Their number does not depend on timing.
    Decisions,
    /// Also those that only report: statuses and endpoints.
    All,
}

/// Replaces the names that a client makes up in each run, such as that of a Job with the time in it, by "any name".
/// `other` has the writes of another run.
pub fn generalize(writes: &mut [Write], other: &[Write]) {
    let known: BTreeSet<_> = other.iter().map(|write| (&write.position.resource, &write.position.name)).collect();
    let mut counts: BTreeMap<(String, String), usize> = BTreeMap::new();
    for Write { position, .. } in writes {
        let count = counts.entry((position.method.clone(), position.resource.clone())).or_default();
        *count += 1;
        if !known.contains(&(&position.resource, &position.name)) {
            (position.name, position.number) = (String::new(), Some(*count));
        }
    }
}

/// Returns the steps of a run without faults. `waits` are the periods in which its program waits.
#[must_use]
pub fn of_run(record: &Record, writes: Writes, waits: &[Range<Duration>]) -> Vec<Step> {
    let end = record.arms.iter().flat_map(|arm| &arm.steps).map(|step| step.to).max();
    let is_report =
        |resource: &str| resource.ends_with("/status") || ["endpoints", "endpointslices"].contains(&resource);
    let is_step = |write: &&Write| {
        // A token is not stored.
        Some(write.at) <= end
            && write.position.resource != "serviceaccounts/token"
            && (writes == Writes::All || write.writer == Writer::Client || !is_report(&write.position.resource))
    };
    let step = |write: &Write| Step {
        position: write.position.clone(),
        text: describe(write),
        object: write.object.clone(),
        by_client: write.writer == Writer::Client,
        is_after_client: record.client.as_ref().is_some_and(|client| write.at > client.to),
        wait: waits.iter().position(|wait| wait.contains(&write.at)).filter(|_| write.writer != Writer::Client),
    };
    record.writes.iter().filter(is_step).map(step).collect()
}

/// Says who writes what.
pub(crate) fn describe(Write { position, writer, object, created, replicas, .. }: &Write) -> String {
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
        (method, _) if method == "POST" || *created => format!("{writer} creates {object}{size}"),
        ("DELETE", _) => format!("{writer} deletes {object}"),
        _ => format!("{writer} changes {object}{size}"),
    }
}
