//! What conditions can observe, and the helpers that all kinds of conditions use to check it.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_api::apps::v1::{Deployment, ReplicaSet};
use squall_api::core::v1::{Container, Pod};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::metav1::v1::ObjectMeta;
use squall_referee::history::{Subject, World};

use super::count::Count;
use crate::faults::CommandState;
use crate::objects::State;

/// Everything that the conditions of one arm can observe. An arm is one of a scenario's step lists.
pub struct Observation<'a> {
    /// The latest recorded state of the store.
    pub world: &'a World,
    /// The events and the restarted pods that have been removed, and still count.
    pub removed: &'a [Subject],
    /// The objects of every kind, if the scenario needs them and they have been read.
    pub objects: Option<&'a State>,
    /// The arm's namespace.
    pub namespace: &'a str,
    /// The arm's background commands by name.
    pub commands: BTreeMap<String, CommandState>,
    /// The number of successful requests, by version.
    pub responses: BTreeMap<String, usize>,
    /// The number of failed requests.
    pub failed: usize,
    /// The time that each successful request has taken, if the condition needs it.
    pub response_times: Vec<Duration>,
    /// The number of acknowledged writes by the checkers, which are the clients that test the store's consistency.
    pub acknowledged: u64,
    /// The commands that have exited and will not be restarted, with a description of each exit.
    pub exited: BTreeMap<String, String>,
}

impl<'a> Observation<'a> {
    pub(super) fn pods(&self, labels: &'a BTreeMap<String, String>) -> impl Iterator<Item = &'a Pod> + use<'a> {
        let world = self.world;
        let namespace = self.namespace;
        world.pods().filter(move |pod| is_selected(pod, namespace, labels))
    }

    pub(super) fn pods_hold(
        &self,
        image: Option<&str>,
        labels: &'a BTreeMap<String, String>,
        ready: Option<Count>,
        active: Option<Count>,
    ) -> Result<(), String> {
        let pods: Vec<_> = self.pods(labels).filter(|pod| is_pod_active(pod) && has_image(pod, image)).collect();
        let ready_count = count_items(pods.iter().filter(|pod| is_pod_ready(pod)));
        let total = count_items(pods.iter());
        require(matches_count(ready, ready_count) && matches_count(active, total), || {
            format!("{ready_count} of {total} matching pods are ready")
        })
    }

    pub(super) fn image_is_gone(&self, image: &str) -> Result<(), String> {
        let pods = self.world.pods().filter(|pod| pod.metadata.namespace == self.namespace);
        let count = pods.filter(|pod| pod.spec.containers.iter().any(|container| container.image == image)).count();
        require(count == 0, || format!("{count} pods have the image {image}"))
    }

    pub(super) fn endpoints_hold(
        &self,
        service: &str,
        ready: Option<Count>,
        terminating: Option<Count>,
    ) -> Result<(), String> {
        let all: Vec<_> =
            self.world.endpoints_of(self.namespace, service).map(|endpoint| &endpoint.conditions).collect();
        let ready_count = count_items(all.iter().filter(|conditions| conditions.ready.unwrap_or(true)));
        let terminating_count = count_items(all.iter().filter(|conditions| conditions.terminating.unwrap_or(false)));
        require(matches_count(ready, ready_count) && matches_count(terminating, terminating_count), || {
            format!("{service} has {ready_count} ready and {terminating_count} terminating endpoints")
        })
    }

    /// Returns the number of container restarts in the pods with these labels, also in those that are gone.
    pub(super) fn restarts(&self, labels: &BTreeMap<String, String>) -> i64 {
        let removed = self.removed.iter().filter_map(|it| if let Subject::Pod(pod) = it { Some(&**pod) } else { None });
        let pods = self.world.pods().chain(removed).filter(|pod| is_selected(pod, self.namespace, labels));
        pods.flat_map(|pod| &pod.status.container_statuses).map(|status| i64::from(status.restart_count)).sum()
    }

    /// Returns the number of occurrences of events with `reason`. In Kubernetes, an event that occurred once may have
    /// no count.
    pub(super) fn events(&self, reason: &str, object: Option<&str>) -> i64 {
        let removed =
            self.removed.iter().filter_map(|it| if let Subject::Event(event) = it { Some(&**event) } else { None });
        let events = self.world.events().chain(removed).filter(|event| {
            event.metadata.namespace == self.namespace
                && event.reason == reason
                && object.is_none_or(|object| event.involved_object.name == object)
        });
        events.map(|event| i64::from(event.count.max(1))).sum()
    }

    pub(super) fn deployment(&self, name: &str) -> Result<&Deployment, String> {
        let found = self.world.deployments().find(|deployment| has_name(&deployment.metadata, self.namespace, name));
        found.ok_or_else(|| format!("there is no Deployment {name}"))
    }

    pub(super) fn new_and_old_replica_sets(
        &self,
        deployment: &str,
    ) -> Result<(Option<&ReplicaSet>, Vec<&ReplicaSet>), String> {
        let deployment = self.deployment(deployment)?;
        let mut sets: Vec<&ReplicaSet> = self.world.sets_of(&deployment.metadata.uid).collect();
        let new = squall_api::revision::find_new(deployment, &mut sets).map(|index| sets.remove(index));
        Ok((new, sets))
    }
}

pub(super) fn require(holds: bool, describe_actual: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(describe_actual()) }
}

/// Returns whether `number` matches `expected`. `None` matches any number.
pub(super) fn matches_count(expected: Option<Count>, number: i64) -> bool {
    expected.is_none_or(|expected| expected.holds(number))
}

fn count_items(items: impl Iterator) -> i64 {
    i64::try_from(items.count()).unwrap_or(i64::MAX)
}

pub(super) fn has_name(meta: &ObjectMeta, namespace: &str, name: &str) -> bool {
    meta.namespace == namespace && meta.name == name
}

pub(super) fn first_image(containers: &[Container]) -> &str {
    containers.first().map_or("", |container| container.image.as_str())
}

fn is_selected(pod: &Pod, namespace: &str, labels: &BTreeMap<String, String>) -> bool {
    pod.metadata.namespace == namespace && labels.iter().all(|(key, value)| pod.metadata.labels.get(key) == Some(value))
}

fn has_image(pod: &Pod, image: Option<&str>) -> bool {
    image.is_none_or(|image| image == first_image(&pod.spec.containers))
}
