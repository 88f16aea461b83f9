//! The checks: events that can happen to a deployed workload. `plan::steps` defines the steps of each check.

use std::borrow::Cow;
use std::fmt::{self, Display};
use std::str::FromStr;
use std::time::Duration;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Serialize, Serializer};
use squall_lab::scenario::WorkloadKind;
use squall_manifest_model::{
    AdmissionRequest, Amounts, Availability, Hang, Model, NAMESPACE_NAME_LABEL, Role, Strategy, Webhook, Workload,
};

/// Declares [`Check`] from a table. Each row gives the return values of the methods `name`, `title`, `occasion`, `when`
/// and `description`.
macro_rules! checks {
    ($($variant:ident { $name:literal, $title:literal, $occasion:ident, $when:literal, $description:literal })*) => {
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

            /// Returns the kind of event that the check simulates.
            #[must_use]
            pub const fn occasion(self) -> Occasion {
                match self { $(Self::$variant => Occasion::$occasion),* }
            }

            /// Returns the phrase by which a report refers to the check's event, such as `in every rollout`.
            #[must_use]
            pub const fn when(self) -> &'static str {
                match self { $(Self::$variant => $when),* }
            }

            /// Returns a description of what happens during the check.
            #[must_use]
            pub const fn description(self) -> &'static str {
                match self { $(Self::$variant => $description),* }
            }
        }
    };
}

checks! {
    Upgrade { "upgrade", "upgrade to the new version", Rollout, "in this upgrade",
        "The old version of the manifests is deployed. The new version is then applied as your deploy tool would." }
    Rollback { "rollback", "rollback of the upgrade", Rollout, "in a rollback",
        "After the upgrade has finished, the old version of the manifests is applied again." }
    Rollout { "rollout", "rollout without faults", Rollout, "in every rollout",
        "A new version that behaves like the current one is rolled out." }
    NeverReady { "never-ready", "new version never ready", BrokenVersion, "if a new version never listens",
        "The new version runs but never listens. The rollout is undone after 20 seconds." }
    Crash { "crash", "new version crashes", BrokenVersion, "if a new version crashes",
        "The new version listens, but exits eight seconds after each start. \
         The rollout is undone after 30 seconds." }
    Errors { "errors", "new version returns errors", BrokenVersion, "if a new version returns errors",
        "The new version passes its probes but fails all client requests. The rollout is undone after 20 seconds." }
    NoImage { "no-image", "new image does not exist", BrokenVersion, "if a new image does not exist",
        "The new image was never pushed. The rollout is undone after 20 seconds." }
    SlowStart { "slow-start", "new version starts slowly", BrokenVersion, "if a new version starts slowly",
        "The new version takes 40 seconds to start listening. \
         The rollout is undone when its first pod is ready. If that pod has no probe, Squall waits 30 more seconds." }
    Undo { "undo", "undone in the middle", Rollout, "when a rollout is undone",
        "The rollout is undone while it is in progress." }
    Scale { "scale", "scaled in the middle", Rollout, "when a rollout is scaled",
        "Two pods are added during a rollout, and removed afterwards." }
    Drain { "drain", "each node is drained", Drain, "when nodes are drained",
        "Each node is drained in turn, as in a cluster upgrade. \
         Then all are drained at once, as when new nodes replace them." }
    NoRoom { "no-room", "no room for a surge pod", Other, "when the cluster is full",
        "A new version is rolled out while the cluster has room for exactly the current pods." }
    Failover { "failover", "control plane fails over", Rollout, "in a rollout with a control plane failover",
        "The leading apiserver and the leading controller-manager are killed during a rollout." }
    NodeDies { "node-dies", "node dies in the rollout", NodeFailure, "when a node dies",
        "The node with the most pods loses power during a rollout, and returns after 70 seconds." }
    NodeLost { "node-lost", "node stays dead", NodeFailure, "when a node stays dead",
        "A node loses power, and stays down until its pods are replaced. \
         By default, Kubernetes replaces them after almost six minutes." }
    Zone { "zone", "a zone fails", ZoneFailure, "when a zone fails",
        "All nodes of one zone lose power for 65 seconds. By default, these are two of four nodes." }
    BackEnd { "back-end", "back ends are down", Other, "while a back end is down",
        "The databases and queues that a workload connects to are down for a minute." }
    Webhook { "webhook", "webhooks are down", Other, "while a webhook is down",
        "The admission webhooks do not respond during a rollout." }
    Quota { "quota", "the quota is full", Other, "while the quota is full",
        "A new version is rolled out while the namespace's quota allows no additional pod." }
    Autoscaler { "autoscaler", "applied while autoscaled", Rollout, "in a deploy after a scale-up",
        "An autoscaler has added pods, and the same manifests are applied again." }
    Application { "application", "all workloads together", Rollout, "in a deploy",
        "All workloads and Jobs are deployed together, run their scripts, call each other and keep data. \
         They are then restarted, drained and rolled back." }
    ColdStart { "cold-start", "everything starts from zero", Other, "after all pods were down",
        "All pods of the application are lost at once, and have to start again." }
}

/// The kind of event that a check simulates. The variants are ordered from the most to the least frequent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Occasion {
    /// A version that works is deployed.
    Rollout,
    /// A version that does not work is deployed.
    BrokenVersion,
    /// Nodes are drained.
    Drain,
    /// A node dies.
    NodeFailure,
    /// A zone fails.
    ZoneFailure,
    /// The workload lacks something that it needs, such as quota or a database.
    Other,
}

impl Occasion {
    /// Returns the `maxDowntime` that the user has set for this kind of event.
    pub(crate) const fn limit(self, stated: &Availability) -> Option<Duration> {
        match self {
            Self::Rollout => stated.max_downtime.rollout,
            Self::Drain => stated.max_downtime.drain,
            Self::NodeFailure => stated.max_downtime.node_failure,
            Self::ZoneFailure => stated.max_downtime.zone_failure,
            Self::BrokenVersion | Self::Other => None,
        }
    }
}

impl Check {
    /// Returns whether the check is relevant to a workload.
    #[must_use]
    pub fn applies(self, model: &Model, workload: &Workload) -> bool {
        if model.is_unaffected(workload) {
            return false;
        }
        // If the workload's rollouts always hang, the `rollout` check is enough to show the problem. Other checks that
        // roll out a version would only wait for their timeouts.
        match workload.hang() {
            Some(_) if self == Self::Rollout => return true,
            Some(Hang::SeveralPodsOnDisk) => return false,
            Some(_) | None => {}
        }
        let rolls = workload.strategy != Strategy::Manual && workload.hang().is_none();
        let nodes = workload.placement.nodes.as_deref();
        let has_other_node = nodes.is_none_or(|nodes| nodes.len() > 1);
        let may_add_pods = workload.contended_disk().is_none()
            && workload.placement.capacity.is_none_or(|capacity| capacity > workload.replicas.saturating_add(2));
        let has_versions = rolls && !workload.is_back_end;
        let has_users = workload.entry.is_some();
        let is_singleton = matches!(workload.role, Role::Singleton(_));
        match self {
            Self::Upgrade => rolls && model.upgrade_of(workload).is_some(),
            Self::Rollback => rolls && model.upgrade_of(workload).is_some_and(|upgrade| upgrade.can_roll_back),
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
                    && may_add_pods
            }
            Self::NoRoom => rolls && depends_on_room(model, workload),
            Self::Drain | Self::NodeDies => has_other_node,
            Self::NodeLost => {
                let tolerates = workload.dead_node_toleration().is_some() && workload.kind == WorkloadKind::Deployment;
                // In this check, the first node dies. If a workload has one replica, its pod is placed on that node.
                // Skip the check if the pod cannot run there.
                let can_be_hit = !workload.has_one_pod() || nodes.is_none_or(|nodes| nodes.contains(&0));
                has_other_node && can_be_hit && ((tolerates && !is_singleton) || (has_users && workload.has_one_pod()))
            }
            Self::Zone => has_users && model.cluster.failing_nodes().count() < model.cluster.node_count(),
            Self::Application | Self::ColdStart => false,
            Self::BackEnd => !workload.dependencies.is_empty(),
            Self::Webhook => rolls && model.webhooks().any(|(.., webhook)| intercepts(webhook, model, workload)),
            Self::Quota => rolls && model.quota_namespaces.contains(&workload.object.namespace),
            Self::Autoscaler => workload.autoscaler.is_some() && workload.contended_disk().is_none(),
        }
    }

    /// Returns whether the check applies to all workloads together, rather than to each workload.
    #[must_use]
    pub const fn is_of_application(self) -> bool {
        matches!(self, Self::Application | Self::ColdStart)
    }

    /// Returns whether the check deploys two versions of the manifests.
    #[must_use]
    pub const fn has_two_versions(self) -> bool {
        matches!(self, Self::Upgrade | Self::Rollback)
    }

    /// Returns whether the check also sends requests through the ingress controller or the load balancer.
    #[must_use]
    pub const fn uses_edge(self) -> bool {
        matches!(self, Self::Rollout | Self::Drain)
    }

    /// Returns whether the check is a routine operation, in which every lost request is avoidable.
    #[must_use]
    pub const fn is_routine(self) -> bool {
        matches!(self, Self::Rollout | Self::Undo | Self::Scale | Self::Drain | Self::Failover | Self::Autoscaler)
    }

    /// Returns whether nodes fail in the check. The result of such a check depends on where the pods run.
    #[must_use]
    pub const fn is_node_failure(self) -> bool {
        matches!(self, Self::NodeDies | Self::NodeLost | Self::Zone)
    }

    /// Returns whether the check changes only the workloads. Shared resources, such as nodes and quotas, stay
    /// unchanged.
    #[must_use]
    pub const fn changes_only_workloads(self) -> bool {
        self.has_broken_version() || matches!(self, Self::Rollout | Self::Undo | Self::Scale | Self::Autoscaler)
    }

    /// Returns whether the check rolls out a version that does not work properly.
    #[must_use]
    pub const fn has_broken_version(self) -> bool {
        matches!(self, Self::NeverReady | Self::Crash | Self::Errors | Self::NoImage | Self::SlowStart)
    }
}

/// Whether the `no-room` check can reveal more about the workload than the `rollout` check.
fn depends_on_room(model: &Model, workload: &Workload) -> bool {
    if model.cluster.is_stated() {
        return workload.needs_surge() && workload.placement.is_full;
    }
    match workload.surge_conflict() {
        // Run the check even if `maxUnavailable` lets the rollout proceed without a surge pod. A fix may raise
        // `maxUnavailable`, and this check has to verify that fix.
        Some(_) => workload.limits().is_some_and(|limits| limits.max_surge > 0) && !workload.has_no_spare_domain(),
        // A pod without resource requests fits on a full node.
        None => workload.needs_surge() && workload.placement.requests != Amounts::default(),
    }
}

/// Whether an admission webhook sees any API request of a rollout. These requests update the workload, and create its
/// revisions and pods.
#[must_use]
pub fn intercepts(webhook: &Webhook, model: &Model, workload: &Workload) -> bool {
    let mut namespace_labels =
        model.namespace_of(workload).map(|namespace| namespace.content.metadata.labels.clone()).unwrap_or_default();
    namespace_labels.insert(NAMESPACE_NAME_LABEL.to_owned(), workload.object.namespace.clone());
    let (own, of_pods) = (&workload.object.content.metadata.labels, &workload.template.metadata.labels);
    let revisions = if workload.kind == WorkloadKind::Deployment { "replicasets" } else { "controllerrevisions" };
    let requests = [
        ("CREATE", "", "pods", of_pods),
        ("CREATE", "apps", revisions, of_pods),
        ("UPDATE", "apps", workload.object.kind.info().plural, own),
    ];
    requests.into_iter().any(|(operation, group, resource, labels)| {
        webhook.sees(&AdmissionRequest { operation, group, resource, labels, namespace_labels: &namespace_labels })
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
