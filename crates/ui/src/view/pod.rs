//! The displayed fields of a pod, and pod counts by version and state.

use std::collections::BTreeMap;
use std::net::IpAddr;

use jiff::Timestamp;
use squall_api::core::v1 as core;
use squall_api::kinds::pod_summary::summarize;
use squall_api::kinds::{is_pod_ready, is_pod_terminal};
use squall_api::meta::controller_of;
use squall_why::masking::Quoter;

/// The state of a pod from a rollout's point of view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum PodState {
    /// Ready.
    Ready,
    /// Waiting for a node, an image or a probe, or on a lost node.
    Unready,
    /// Deleted and shutting down.
    Terminating,
    /// Crashed, or its image cannot be pulled.
    Failing,
    /// In a terminal phase.
    Finished,
}

impl PodState {
    /// Every state, in the order in which they are counted.
    pub const ALL: [Self; 5] = [Self::Ready, Self::Unready, Self::Terminating, Self::Failing, Self::Finished];

    /// Returns the name of the state, which is also its CSS class.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Unready => "unready",
            Self::Terminating => "leaving",
            Self::Failing => "failing",
            Self::Finished => "ended",
        }
    }
}

/// The displayed fields of a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pod {
    /// The namespace.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// The node name, or empty if the pod is unscheduled.
    pub node: String,
    /// The address, once the pod has one.
    pub address: Option<IpAddr>,
    /// The first image.
    pub image: String,
    /// The index of the pod in its StatefulSet.
    pub ordinal: Option<u32>,
    /// The tag of the first image, like `v1`.
    pub version: String,
    /// The UID of the pod's controller.
    pub owner: String,
    /// The state.
    pub state: PodState,
    /// The status as kubectl shows it, like `ImagePullBackOff`.
    pub status: String,
    /// The labels.
    pub labels: BTreeMap<String, String>,
    /// When it was created.
    pub created: Timestamp,
    /// Quotes the events about the pod.
    pub quoter: Quoter,
}

impl Pod {
    /// Extracts the displayed fields of a pod.
    #[must_use]
    pub fn of(pod: &core::Pod) -> Self {
        let status = summarize(pod).text;
        let fails = ["Err", "BackOff", "Invalid"].iter().any(|word| status.contains(word));
        let state = match () {
            () if is_pod_terminal(pod) => PodState::Finished,
            () if pod.metadata.deletion_timestamp.is_some() => PodState::Terminating,
            () if is_pod_ready(pod) => PodState::Ready,
            () if fails => PodState::Failing,
            () => PodState::Unready,
        };
        let is_stateful = controller_of(&pod.metadata).is_some_and(|owner| owner.kind == "StatefulSet");
        let suffix = pod.metadata.name.rsplit('-').next().filter(|_| is_stateful);
        Self {
            namespace: pod.metadata.namespace.clone(),
            name: pod.metadata.name.clone(),
            address: pod.status.pod_ip.parse().ok(),
            node: pod.spec.node_name.clone(),
            image: pod.spec.containers.first().map(|first| first.image.clone()).unwrap_or_default(),
            ordinal: suffix.and_then(|suffix| suffix.parse().ok()),
            version: pod.spec.containers.first().map(|first| tag(&first.image).to_owned()).unwrap_or_default(),
            owner: controller_of(&pod.metadata).map(|owner| owner.uid.clone()).unwrap_or_default(),
            state,
            status,
            labels: pod.metadata.labels.clone(),
            created: pod.metadata.creation_timestamp.timestamp(),
            quoter: Quoter::of(pod),
        }
    }
}

/// Returns the tag or digest of an image, such as `v1` for `luksa/kubia:v1`.
#[must_use]
pub fn tag(image: &str) -> &str {
    match image.strip_prefix(repository(image)) {
        Some(rest) if !rest.is_empty() => rest.get(1..).unwrap_or_default(),
        _ => "latest",
    }
}

/// Returns an image without its tag and digest, such as `luksa/kubia`.
#[must_use]
pub fn repository(image: &str) -> &str {
    // A colon before the last slash belongs to the registry's port.
    let name = image.rfind('/').map_or(0, |slash| slash.saturating_add(1));
    let end = image.get(name..).and_then(|rest| rest.find([':', '@'])).map(|end| name.saturating_add(end));
    end.and_then(|end| image.get(..end)).unwrap_or(image)
}

/// How many pods there are of each version and in each state.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Counts(pub BTreeMap<(String, PodState), usize>);

impl Counts {
    /// Counts pods by group. `group_of` returns a pod's group, or `None` to skip the pod.
    pub fn by<'a, K: Ord>(
        pods: impl Iterator<Item = &'a Pod>,
        group_of: impl Fn(&'a Pod) -> Option<K>,
    ) -> BTreeMap<K, Self> {
        let mut all: BTreeMap<K, Self> = BTreeMap::new();
        for pod in pods {
            if let Some(key) = group_of(pod) {
                let count = all.entry(key).or_default().0.entry((pod.version.clone(), pod.state)).or_default();
                *count = count.saturating_add(1);
            }
        }
        all
    }

    /// Counts pods.
    pub fn of<'a>(pods: impl Iterator<Item = &'a Pod>) -> Self {
        Self::by(pods, |_| Some(())).remove(&()).unwrap_or_default()
    }

    /// Returns the number of pods in a state.
    #[must_use]
    pub fn of_state(&self, state: PodState) -> usize {
        self.0.iter().filter(|((_, other), _)| *other == state).map(|(_, count)| count).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_splits_into_repository_and_tag() {
        for (image, name, expected) in [
            ("luksa/kubia:v1", "luksa/kubia", "v1"),
            ("kubia", "kubia", "latest"),
            ("registry:5000/kubia", "registry:5000/kubia", "latest"),
            ("registry:5000/a/kubia:1.2", "registry:5000/a/kubia", "1.2"),
            ("kubia@sha256:ab", "kubia", "sha256:ab"),
            ("", "", "latest"),
        ] {
            assert_eq!((repository(image), tag(image)), (name, expected), "{image}");
        }
    }
}
