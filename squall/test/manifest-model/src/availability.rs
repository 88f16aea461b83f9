//! The downtime limits that `squall.yaml` sets for each workload.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::durations::{duration_schema, read_duration};
use crate::workload::Workload;

/// How much downtime some workloads may have. If several of `namespaces`, `labels` and `workloads` are set, a workload
/// must match all of them.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct Availability {
    /// The namespaces of the workloads.
    pub namespaces: Option<Vec<String>>,
    /// The labels that each workload or its pods must have.
    pub labels: BTreeMap<String, String>,
    /// The workloads, by name or `namespace/name`.
    pub workloads: Option<Vec<String>>,
    /// Whether the workloads may be down briefly. A limit in `maxDowntime` takes precedence.
    pub may_be_down: bool,
    /// The limits of the downtime.
    pub max_downtime: MaxDowntime,
}

/// Limits of the downtime, which is the number of failed requests divided by the requests per second.
#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct MaxDowntime {
    /// The limit for a rollout, an upgrade or a rollback. With `0s`, no request may fail.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub rollout: Option<Duration>,
    /// The limit while the nodes are drained.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub drain: Option<Duration>,
    /// The limit when a node dies.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub node_failure: Option<Duration>,
    /// The limit when a zone fails.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub zone_failure: Option<Duration>,
}

impl Availability {
    /// Returns the last of `entries` that matches `workload`. Only that entry applies.
    #[must_use]
    pub fn of<'a>(entries: &'a [Self], workload: &Workload) -> Option<&'a Self> {
        entries.iter().rfind(|entry| entry.matches(workload))
    }

    /// Whether the entry selects `workload`.
    #[must_use]
    pub fn matches(&self, workload: &Workload) -> bool {
        self.namespaces.as_ref().is_none_or(|names| names.contains(&workload.object.namespace))
            && self.workloads.as_ref().is_none_or(|names| names.iter().any(|name| workload.is_named(name)))
            && self.labels.iter().all(|(key, value)| has_label(workload, key, value))
    }

    /// Describes each value in `namespaces` and `labels` that matches no workload.
    #[must_use]
    pub fn unknown_selectors(&self, workloads: &[&Workload]) -> Vec<String> {
        let namespaces =
            self.namespaces.iter().flatten().filter(|name| workloads.iter().all(|it| it.object.namespace != **name));
        let labels = self.labels.iter().filter(|(key, value)| !workloads.iter().any(|it| has_label(it, key, value)));
        let labels = labels.map(|(key, value)| format!("label {key}={value}"));
        namespaces.map(|name| format!("namespace {name}")).chain(labels).collect()
    }
}

fn has_label(workload: &Workload, key: &str, value: &str) -> bool {
    let labels = [&workload.object.content.metadata.labels, &workload.template.metadata.labels];
    labels.iter().any(|labels| labels.get(key).is_some_and(|own| own == value))
}
