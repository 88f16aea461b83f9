//! Follows the writes in the namespace of an arm, to list them or to stop at one of them.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use squall_cluster::Cluster;
use squall_platform::time::Instant;
use squall_server::faults::taps::{Askers, Call};
use squall_server::identity::NODES;

use crate::scenario::Recording;
use crate::tap::{Action, AppliedWrites, FaultRule, Position, Tap, TapEntry, Target};

/// The group of commands and programs.
pub const ADMINS: &str = "system:masters";

/// The HTTP status of a write that has created its object.
const CREATED: i32 = 201;
/// The HTTP status of a creation whose name is taken.
const CONFLICT: i32 = 409;

/// A write that has succeeded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Write {
    /// The arm that has recorded it.
    pub arm: String,
    /// When it was applied.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub at: Duration,
    /// The value of `at` that starts a fault at this write.
    pub position: Position,
    /// Who made it.
    pub writer: Writer,
    /// The kind and the name of the object, such as `replicaset/web-5d8f`.
    pub object: String,
    /// Whether it has created the object, as a patch can too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub created: bool,
    /// The object's `spec.replicas` afterwards.
    pub replicas: Option<i64>,
    /// If the object is a Lease, its duration.
    #[serde(default, rename = "leaseSeconds", skip_serializing_if = "Option::is_none")]
    pub lease_seconds: Option<u64>,
}

/// Who made a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Writer {
    /// A command or a program.
    Client,
    /// A controller or the scheduler.
    Controller,
    /// A kubelet.
    Kubelet,
}

/// Records the writes in a namespace.
pub async fn record(cluster: &Cluster, namespace: &str, recording: Recording) -> anyhow::Result<Tap> {
    let group = match recording {
        Recording::Writes => String::new(),
        Recording::ClientWrites => ADMINS.to_owned(),
    };
    Ok(Tap::open(cluster, &Askers { writes_in: namespace.to_owned(), group, ..Askers::default() }).await?.recording())
}

/// Returns a tap that is [suspended](Tap::suspended) once the write at a position has been applied.
pub async fn stop_at(cluster: &Cluster, namespace: &str, position: &Position) -> anyhow::Result<Tap> {
    act_at(cluster, namespace, position, Action::Suspend).await
}

/// Returns a tap that acts on the write at a position.
pub async fn act_at(cluster: &Cluster, namespace: &str, position: &Position, action: Action) -> anyhow::Result<Tap> {
    let tap = Tap::open(cluster, &Askers { writes_in: namespace.to_owned(), ..Askers::default() }).await?;
    tap.activate(FaultRule::new(action, Target { request: Some(position.clone()), ..Target::default() }), 0).await;
    Ok(tap)
}

/// Returns the objects that a client could not create because they exist, with names such as `Job default/migrate`.
pub fn refused_creations(entries: &[TapEntry]) -> Vec<String> {
    let refused = entries.iter().filter(|entry| entry.step.code == CONFLICT).filter_map(|it| it.step.call.as_ref());
    let creations = refused.filter(|call| call.verb == "create" && !call.user.starts_with("system:"));
    let name = |call: &Call| format!("{}/{}", call.namespace, call.name).trim_start_matches('/').to_owned();
    creations.map(|call| format!("{} {}", call.kind, name(call))).collect()
}

/// Numbers the successful writes among the entries of a tap.
pub fn list(entries: &[TapEntry], arm: &str, start: Instant) -> Vec<Write> {
    let mut counts: BTreeMap<Position, usize> = BTreeMap::new();
    let mut applied = AppliedWrites::default();
    let write = |TapEntry { at, step, .. }: &TapEntry| {
        let (call, position) = (step.call.as_ref()?, applied.position(step)?);
        let number = Some(*counts.entry(position.clone()).and_modify(|count| *count += 1).or_insert(1));
        let is_in = |group: &str| call.groups.iter().any(|own| own == group);
        let writer = match (is_in(NODES), is_in("system:controllers")) {
            (true, _) => Writer::Kubelet,
            (false, true) => Writer::Controller,
            (false, false) => Writer::Client,
        };
        let (name, json) = step.objects.first().map_or((&call.name, &call.body), |object| (&object.name, &object.json));
        let object = serde_json::from_slice::<Value>(json).ok();
        Some(Write {
            arm: arm.to_owned(),
            at: at.saturating_duration_since(start),
            position: Position { number, ..position },
            writer,
            object: format!("{}/{name}", call.kind.to_lowercase()),
            created: step.code == CREATED,
            replicas: object.as_ref().and_then(|object| {
                // A Scale omits 0.
                object["spec"]["replicas"].as_i64().or((call.subresource == "scale").then_some(0))
            }),
            lease_seconds: object.and_then(|object| object["spec"]["leaseDurationSeconds"].as_u64()),
        })
    };
    entries.iter().filter_map(write).collect()
}
