//! Finds the Services that have ready pods, and chooses those that get requests: those of the workloads that an update
//! changes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::time::Duration;

use squall_api::core::v1::{Pod, Service};
use squall_lab::runner::Record;
use squall_referee::history::World;

/// Each Service adds to the cost of every cell.
pub const MAX_SERVICES: usize = 4;

/// Services, and the images of their ready pods.
pub type Serving = BTreeMap<ServiceName, BTreeSet<String>>;

/// The name of a Service.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServiceName {
    /// The namespace.
    pub namespace: String,
    /// The name in that namespace.
    pub name: String,
}

impl Display for ServiceName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.namespace == "default" {
            f.write_str(&self.name)
        } else {
            write!(f, "{}.{}", self.name, self.namespace)
        }
    }
}

/// Returns the Services that have ready pods before and after the update in a run, but not the same pods. Of those with
/// the same pods, only one is returned, and one with an address if possible.
#[must_use]
pub fn of_changed_workloads(record: &Record) -> Vec<ServiceName> {
    let Some(client) = &record.client else { return Vec::new() };
    let [before, after] = [client.from, record.duration].map(|time| record.history.state_at(time));
    let mut changed = BTreeSet::new();
    for old in before.services().filter(|old| old.spec.ports.first().is_some_and(|port| port.protocol == "TCP")) {
        let name = ServiceName { namespace: old.metadata.namespace.clone(), name: old.metadata.name.clone() };
        let Some(new) = after.service(&name.namespace, &name.name) else { continue };
        let pods = [serving_pods(&before, old), serving_pods(&after, new)];
        if pods.iter().all(|pods| !pods.is_empty()) && (pods[0] != pods[1] || old.spec != new.spec) {
            changed.insert((old.spec.cluster_ip == "None", name, pods));
        }
    }
    let mut seen = BTreeSet::new();
    changed.into_iter().filter(|(.., pods)| seen.insert(pods.clone())).map(|(_, name, _)| name).collect()
}

/// Returns the Services that have ready pods at some time of a run.
#[must_use]
pub fn serving(record: &Record, time: Duration) -> Serving {
    let world = record.history.state_at(time);
    let with_images = |service: &Service| {
        let name = ServiceName { namespace: service.metadata.namespace.clone(), name: service.metadata.name.clone() };
        let containers = ready_pods(&world, service).flat_map(|pod| &pod.spec.containers);
        (name, containers.map(|container| container.image.clone()).collect::<BTreeSet<_>>())
    };
    world.services().map(with_images).filter(|(_, images)| !images.is_empty()).collect()
}

/// Returns the Service that the user means by `NAME` or `NAME.NAMESPACE`. `namespace` is preferred for the first form.
#[must_use]
pub fn named(text: &str, namespace: &str, record: &Record) -> ServiceName {
    let (name, stated) = text.split_once('.').map_or((text, None), |(name, namespace)| (name, Some(namespace)));
    let world = record.history.state_at(record.duration);
    let found = world.service(namespace, name).or_else(|| world.services().find(|it| it.metadata.name == name));
    let namespace = stated.or(found.map(|service| service.metadata.namespace.as_str())).unwrap_or(namespace);
    ServiceName { namespace: namespace.to_owned(), name: name.to_owned() }
}

/// Returns the UIDs of the ready pods that a Service selects.
fn serving_pods<'a>(world: &'a World, service: &Service) -> BTreeSet<&'a str> {
    ready_pods(world, service).map(|pod| pod.metadata.uid.as_str()).collect()
}

fn ready_pods<'a>(world: &'a World, service: &Service) -> impl Iterator<Item = &'a Pod> {
    let selector = &service.spec.selector;
    let is_serving = move |pod: &&Pod| {
        pod.metadata.namespace == service.metadata.namespace
            && squall_api::kinds::is_pod_ready(pod)
            && !selector.is_empty()
            && selector.iter().all(|(key, value)| pod.metadata.labels.get(key) == Some(value))
    };
    world.active_pods().filter(is_serving)
}
