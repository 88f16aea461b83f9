//! A live snapshot of a run: its pods, leaders and requests.

use std::collections::BTreeMap;

use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_api::names::image::NameParts;
use squall_referee::history::World;

/// The pod counts of one version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct VersionPods {
    /// The number of ready pods.
    pub ready: usize,
    /// The number of pods that are not terminating.
    pub active: usize,
}

/// A snapshot of a run.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct View {
    /// The pod counts, by version.
    pub pods: BTreeMap<String, VersionPods>,
    /// The name of the Raft leader, or an empty string if there is none.
    pub raft_leader: String,
    /// The name of the leading controller-manager, or an empty string if it is unknown.
    pub controller_leader: String,
    /// The number of successful requests of all arms, by version.
    pub requests: BTreeMap<String, usize>,
    /// The number of failed requests of all arms.
    pub failed: usize,
}

/// Returns the tag of a pod's first image.
pub fn version_of(pod: &Pod) -> &str {
    NameParts::split(pod.spec.containers.first().map_or("", |container| container.image.as_str())).version()
}

/// Counts pods by their versions.
pub fn pods_by_version(world: &World) -> BTreeMap<String, VersionPods> {
    let mut pods: BTreeMap<String, VersionPods> = BTreeMap::new();
    for pod in world.pods().filter(|pod| is_pod_active(pod)) {
        let counts = pods.entry(version_of(pod).to_owned()).or_default();
        counts.active += 1;
        counts.ready += usize::from(is_pod_ready(pod));
    }
    pods
}
