//! The checks: events that can happen to a deployed workload. `plan::steps` defines the steps of each check.

use std::borrow::Cow;
use std::fmt::{self, Display};
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Serialize, Serializer};
use serde_json::Value;
use squall_lab::scenario::WorkloadKind;

use crate::model::{Model, Role, Strategy, Workload, items};

/// The range of dead-node tolerations, in seconds, for which the `node-lost` check is skipped. These tolerations take
/// too long to wait for, and are no longer than Kubernetes' default.
const SKIPPED_TOLERATION_SECONDS: std::ops::RangeInclusive<i64> = 31..=300;

/// Declares [`Check`] with the name, title, duration and description of each variant.
macro_rules! checks {
    ($($variant:ident { $name:literal, $title:literal, $seconds:literal, $description:literal })*) => {
        /// An event that a workload is tested against.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Check {
            $(#[doc = $description] $variant,)*
        }

        impl Check {
            /// Every check, in report order.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// Returns the name of the check on the command line.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name),* }
            }

            /// Returns the title of the check in reports.
            #[must_use]
            pub const fn title(self) -> &'static str {
                match self { $(Self::$variant => $title),* }
            }

            /// Returns a description of what happens during the check.
            #[must_use]
            pub const fn description(self) -> &'static str {
                match self { $(Self::$variant => $description),* }
            }

            /// Returns the approximate duration in seconds, which is used to balance checks across clusters.
            #[must_use]
            pub const fn estimated_seconds(self) -> u32 {
                match self { $(Self::$variant => $seconds),* }
            }
        }
    };
}

checks! {
    Rollout { "rollout", "rollout without faults", 7,
        "A new version that behaves like the current one is rolled out." }
    NeverReady { "never-ready", "new version never ready", 3,
        "The new version runs but never listens. The rollout is undone after 20 seconds." }
    Crash { "crash", "new version crashes", 4,
        "The new version listens, and exits after eight seconds each time. \
         The rollout is undone after 30 seconds." }
    Errors { "errors", "new version returns errors", 4,
        "The new version passes its probes and fails every other request. The rollout is undone after 20 seconds." }
    NoImage { "no-image", "new image does not exist", 3,
        "The new image was never pushed. The rollout is undone after 20 seconds." }
    SlowStart { "slow-start", "new version starts slowly", 15,
        "The new version takes 40 seconds to start listening. \
         The rollout is undone 30 seconds after its first pod is ready." }
    Undo { "undo", "undone in the middle", 2,
        "The rollout is undone while it is in progress." }
    Scale { "scale", "scaled in the middle", 8,
        "Two pods are added during a rollout, and removed afterwards." }
    Drain { "drain", "each node is drained", 10,
        "Each node is drained in turn, as in a cluster upgrade. \
         Then all are drained at once, as when new nodes replace them." }
    Failover { "failover", "control plane fails over", 7,
        "The leading apiserver and the leading controller-manager are killed during a rollout." }
    NodeDies { "node-dies", "node dies in the rollout", 13,
        "The node with the most pods loses power during a rollout, and returns after 70 seconds." }
    NodeLost { "node-lost", "node stays dead", 15,
        "The node with the most pods loses power for 140 seconds. \
         It applies to pods that tolerate a dead node for more than five minutes, or for at most 30 seconds." }
    Zone { "zone", "a zone fails", 8,
        "One of three zones, with two of four nodes, loses power for 65 seconds." }
    BackEnd { "back-end", "back ends are down", 9,
        "The databases and queues that a workload connects to are down for a minute." }
    Webhook { "webhook", "webhooks are down", 7,
        "The admission webhooks do not respond during a rollout." }
    Quota { "quota", "the quota is full", 8,
        "A new version is rolled out while the namespace may not have any more pods." }
    Autoscaler { "autoscaler", "applied while autoscaled", 7,
        "An autoscaler has added pods, and the same manifests are applied again." }
}

impl Check {
    /// Returns whether the check is relevant to a workload.
    #[must_use]
    pub fn applies(self, model: &Model, workload: &Workload) -> bool {
        let rolls = workload.strategy != Strategy::Manual;
        let has_versions = rolls && !workload.is_back_end;
        let has_users = workload.entry.is_some();
        let is_singleton = matches!(workload.role, Role::Singleton(_));
        match self {
            Self::Rollout | Self::Failover => rolls,
            Self::NeverReady | Self::SlowStart | Self::Undo => has_versions,
            // Skip StatefulSets. After an undo, a StatefulSet keeps waiting for its broken pod, and the `never-ready`
            // check already shows that.
            Self::Crash | Self::NoImage => has_versions && workload.kind != WorkloadKind::StatefulSet,
            Self::Errors => has_versions && has_users,
            Self::Scale => {
                has_versions
                    && !is_singleton
                    && workload.kind != WorkloadKind::DaemonSet
                    && workload.exclusion().is_none()
            }
            Self::Drain | Self::NodeDies => true,
            Self::NodeLost => {
                let is_unusual =
                    |seconds: Option<i64>| seconds.is_none_or(|seconds| !SKIPPED_TOLERATION_SECONDS.contains(&seconds));
                let tolerates = workload.dead_node_toleration().is_some_and(|(_, seconds)| is_unusual(seconds));
                tolerates && workload.kind == WorkloadKind::Deployment && !is_singleton
            }
            Self::Zone => has_users,
            Self::BackEnd => !workload.dependencies.is_empty(),
            Self::Webhook => rolls && model.webhooks.iter().any(|webhook| intercepts(&webhook.json, workload)),
            Self::Quota => rolls && model.quota_namespaces.contains(&workload.object.namespace),
            Self::Autoscaler => workload.autoscaler.is_some(),
        }
    }

    /// Returns whether the check is a routine operation, in which every lost request is avoidable.
    #[must_use]
    pub const fn is_routine(self) -> bool {
        matches!(self, Self::Rollout | Self::Undo | Self::Scale | Self::Drain | Self::Failover | Self::Autoscaler)
    }
}

/// Whether the rules of an admission webhook cover a workload or its pods.
#[must_use]
pub fn intercepts(webhook: &Value, workload: &Workload) -> bool {
    let covered = [("", "pods"), ("apps", workload.object.kind.info().plural)];
    items(webhook, "/rules").any(|rule| {
        let has = |list: &str, name: &str| {
            items(rule, list).filter_map(Value::as_str).any(|item| ["*", name].contains(&item.trim_end_matches("/*")))
        };
        covered.iter().any(|(group, resource)| has("/apiGroups", group) && has("/resources", resource))
    })
}

impl Display for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Check {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        Self::ALL.iter().copied().find(|check| check.name() == name).ok_or_else(|| {
            let names: Vec<&str> = Self::ALL.iter().map(|check| check.name()).collect();
            format!("no check is named {name:?}; there are: {}", names.join(", "))
        })
    }
}

impl Serialize for Check {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl JsonSchema for Check {
    fn schema_name() -> Cow<'static, str> {
        "Check".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let checks: Vec<Schema> = Self::ALL
            .iter()
            .map(|check| json_schema!({"const": check.name(), "description": check.description()}))
            .collect();
        json_schema!({"description": "The name of a check.", "type": "string", "oneOf": checks})
    }
}
