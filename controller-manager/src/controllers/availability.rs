//! Decides whether a pod is available, by measuring how long it has been ready on the controller's clock.
//!
//! The timestamp in a pod's `Ready` condition comes from its node's clock. With clock skew, the pod would become
//! available too early or too late (Kubernetes issue 29229). The controller therefore times every transition that it
//! observes. It uses the node's timestamp only for transitions that happened before the controller started.

use std::collections::HashMap;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use parking_lot::Mutex;
use squall_api::core::v1::Pod;
use squall_api::kinds::pod_condition;
use squall_api::metav1::v1::Time;
use squall_platform::time::Instant;
use squall_server::faults::mutants::Mutant;

use crate::runtime::Key;

/// Returns the time until the pod becomes available, or `None` if it is not ready.
///
/// The pod must be ready for `min_ready`. `ready_for` is how long it has been ready, if the controller observed the
/// transition. Each pod has its own deadline. This avoids Kubernetes issue 108266, where all pods were checked only
/// once, at the first pod's deadline.
pub fn until_available(
    pod: &Pod,
    ready_for: Option<Duration>,
    min_ready: Duration,
    now: Timestamp,
) -> Option<Duration> {
    let ready = pod_condition(pod, "Ready").filter(|condition| condition.status == "True")?;
    let reported_ready_for = || now.duration_since(ready.last_transition_time.timestamp());
    // A node clock that runs ahead must not make the pod wait longer than `min_ready`.
    let elapsed = ready_for
        .unwrap_or_else(|| Duration::try_from(reported_ready_for().max(SignedDuration::ZERO)).unwrap_or_default());
    Some(min_ready.saturating_sub(elapsed))
}

/// Tracks the last observed readiness of each owner's pods.
#[derive(Default)]
pub struct ReadinessTracker {
    owners: Mutex<HashMap<Key, HashMap<String, State>>>,
}

/// The last observed readiness of a pod.
#[derive(Debug, Clone, Copy, PartialEq)]
enum State {
    NotReady,
    /// The pod was already ready when its owner was first observed.
    ReadyBefore(Time),
    /// The controller observed the pod becoming ready. Holds the transition time from the pod's `Ready` condition, and
    /// the time of the observation on the controller's clock.
    Ready(Time, Instant),
}

impl ReadinessTracker {
    /// Records the readiness of an owner's pods. Returns how long each pod has been ready, by UID, for the pods that
    /// were observed becoming ready.
    pub fn observe<'a>(&self, owner: &Key, pods: impl Iterator<Item = &'a Pod>) -> HashMap<String, Duration> {
        let mut owners = self.owners.lock();
        let before = owners.get(owner);
        let now = Instant::now();
        let states: HashMap<String, State> = pods
            .map(|pod| {
                let uid = &pod.metadata.uid;
                let previous = before.map(|pods| pods.get(uid).copied());
                (uid.clone(), next_state(previous, ready_since(pod), now))
            })
            .collect();
        let ready_for = states.iter().filter_map(|(uid, state)| match state {
            State::Ready(_, since) => Some((uid.clone(), now.duration_since(*since))),
            State::NotReady | State::ReadyBefore(_) => None,
        });
        let ready_for = ready_for.collect();
        owners.insert(owner.clone(), states);
        if Mutant::TrustClocks.is_on() { HashMap::new() } else { ready_for }
    }

    /// Removes the state of a deleted owner.
    pub fn forget(&self, owner: &Key) {
        self.owners.lock().remove(owner);
    }
}

/// Returns when the pod became ready, according to its `Ready` condition.
fn ready_since(pod: &Pod) -> Option<Time> {
    pod_condition(pod, "Ready").filter(|ready| ready.status == "True").map(|ready| ready.last_transition_time)
}

/// Returns the new state of a pod. `previous` is `None` if the pod's owner has not been observed before, and
/// `Some(None)` if only the pod is new.
fn next_state(previous: Option<Option<State>>, ready: Option<Time>, now: Instant) -> State {
    match (previous, ready) {
        (_, None) => State::NotReady,
        (None, Some(since)) => State::ReadyBefore(since),
        (Some(Some(state @ (State::ReadyBefore(before) | State::Ready(before, _)))), Some(since))
            if before == since =>
        {
            state
        }
        // The pod was not ready, did not exist, or was briefly unready between two observations.
        (Some(_), Some(since)) => State::Ready(since, now),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::PodCondition;

    fn pod(ready: Option<i64>) -> Pod {
        let mut pod = Pod::default();
        pod.metadata.uid = "p".to_owned();
        pod.status.conditions.extend(ready.map(|seconds| PodCondition {
            r#type: "Ready".to_owned(),
            status: "True".to_owned(),
            last_transition_time: Time { seconds, nanos: 0 },
            ..PodCondition::default()
        }));
        pod
    }

    #[test]
    fn observed_transition_uses_controller_clock() {
        let tracker = ReadinessTracker::default();
        let owner = Key::new("default", "kubia");
        let observe = |ready| tracker.observe(&owner, std::iter::once(&pod(ready))).get("p").copied();
        assert_eq!(observe(None), None);
        let first = observe(Some(1)).unwrap();
        assert!(first < Duration::from_secs(60), "the node's clock must be ignored");
        assert!(observe(Some(1)).unwrap() >= first);
        assert!(observe(Some(2)).is_some(), "the pod was unready between observations");
        assert_eq!(observe(None), None);
    }

    #[test]
    fn unobserved_transition_uses_node_timestamp() {
        let tracker = ReadinessTracker::default();
        let owner = Key::new("default", "kubia");
        let observe = |ready| tracker.observe(&owner, std::iter::once(&pod(ready))).get("p").copied();
        assert_eq!(observe(Some(1)), None);
        assert_eq!(observe(Some(1)), None);
        assert!(observe(Some(5)).is_some());
        tracker.forget(&owner);
        assert_eq!(observe(Some(5)), None);
    }
}
