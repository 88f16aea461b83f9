//! The displayed fields of nodes, Services and events.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use jiff::Timestamp;
use squall_api::core::v1 as core;
use squall_api::kinds::last_seen;
use squall_checkers::service::{Frontend, frontend};

use super::Pod;

/// The displayed fields of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    /// The name.
    pub name: String,
    /// Whether it is ready.
    pub is_ready: bool,
    /// Whether it is cordoned.
    pub is_cordoned: bool,
}

impl Node {
    /// Extracts the displayed fields of a node.
    #[must_use]
    pub fn of(node: &core::Node) -> Self {
        let is_ready = |condition: &core::NodeCondition| condition.r#type == "Ready" && condition.status == "True";
        Self {
            name: node.metadata.name.clone(),
            is_ready: node.status.conditions.iter().any(is_ready),
            is_cordoned: node.spec.unschedulable,
        }
    }
}

/// The displayed fields of a Service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Service {
    /// The namespace.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// The pod selector.
    pub selector: BTreeMap<String, String>,
    /// The address at which clients reach the Service, or the reason why they cannot.
    pub address: Result<SocketAddr, String>,
}

impl Service {
    /// Extracts the displayed fields of a Service.
    #[must_use]
    pub fn of(service: &core::Service) -> Self {
        let namespace = service.metadata.namespace.clone();
        let name = service.metadata.name.clone();
        let address = frontend(service, None).and_then(|found| match found {
            Frontend::Cluster(address) => Ok(address),
            Frontend::Endpoints(_) => Err(format!("the service {name} has no cluster IP")),
        });
        Self { namespace, name, selector: service.spec.selector.clone(), address }
    }

    /// Returns whether the Service selects `pod`.
    #[must_use]
    pub fn selects(&self, pod: &Pod) -> bool {
        let has = |(label, value)| pod.labels.get(label) == Some(value);
        pod.namespace == self.namespace && !self.selector.is_empty() && self.selector.iter().all(has)
    }
}

/// The displayed fields of an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// When it was last seen.
    pub time: Timestamp,
    /// Whether it is a warning.
    pub is_warning: bool,
    /// The involved object, like `pod/kubia-x1`.
    pub about: String,
    /// The reason, like `Pulled`.
    pub reason: String,
    /// The store key of the involved object, if it is a pod.
    pub(super) pod: Option<String>,
    /// The message, which [`ClusterView::message_of`](super::ClusterView::message_of) makes safe to show.
    pub(super) message: String,
    /// How often it was seen.
    pub count: i32,
}

impl Event {
    /// Extracts the displayed fields of an event.
    #[must_use]
    pub fn of(event: core::Event) -> Self {
        let time = last_seen(&event).timestamp();
        let about = event.involved_object;
        Self {
            time,
            is_warning: event.r#type == "Warning",
            about: format!("{}/{}", about.kind.to_lowercase(), about.name),
            pod: (about.kind == "Pod").then(|| format!("pods/{}/{}", about.namespace, about.name)),
            reason: event.reason,
            message: event.message,
            count: event.count.max(1),
        }
    }
}
