//! No pod counts as available before it has been ready for `minReadySeconds`.
//!
//! The recorder receives changes late, with a different delay for each kind, so its timestamps are not exact. Instead,
//! samples of the Raft leader's revision give the earliest and latest time of each write. A pod is reported only if it
//! became available too early even with the most favorable times.
//!
//! A newly elected controller has not seen its pods become ready, so it relies on the times that their kubelets report.
//! After an outage of the store, these are earlier than the writes.
//!
//! The controller reads a cache, and tags each write with the revision that the cache had reached. It may still count a
//! pod that became unready after that revision.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::time::Duration;

use serde::Serialize;
use squall_api::apps::v1::ReplicaSet;
use squall_api::author::Election;
use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_ready, pod_condition};

use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World};

/// The rule, which rests on the times of writes.
pub const RULE: Rule = Rule {
    name: "a pod is available only after it has been ready for minReadySeconds",
    writer: "the ReplicaSet controller",
    scope: Scope::EveryWrite,
};

/// A pod that counts as available too early.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    set: String,
    /// The number of pods that the ReplicaSet counts as available.
    counted: i32,
    /// The maximum number of the ReplicaSet's pods that may have been ready for long enough.
    long_ready: usize,
    /// The required time.
    #[serde(with = "squall_api::duration")]
    #[serde(rename = "wanted")]
    min_ready: Duration,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { set, counted, long_ready, min_ready } = self;
        write!(
            f,
            "{set} counts {counted} pods as available, but only {long_ready} can have been ready for {min_ready:?}"
        )
    }
}

/// The earliest time at which a pod can have become ready. `None` means before the history.
#[derive(Clone, Copy)]
struct Readiness {
    /// For a controller that has seen the write.
    written: Option<Duration>,
    /// For a controller that relies on the kubelet's report.
    reported: Option<Duration>,
}

/// The pods and ReplicaSets, by UID.
#[derive(Default)]
struct Tracker {
    created: BTreeMap<String, Duration>,
    ready: BTreeMap<String, Readiness>,
    sets: BTreeMap<String, Observed>,
}

/// What the controller of a ReplicaSet may know.
#[derive(Default)]
struct Observed {
    /// The election of the controller that last wrote the status.
    election: Option<Election>,
    /// The periods whose end that controller may not have seen yet.
    unseen: Vec<PastReadiness>,
}

/// A period in which a pod was ready, and which has ended.
struct PastReadiness {
    pod: String,
    since: Readiness,
    /// The revision that ended it.
    until: u64,
}

pub(super) fn checker(start: &World) -> impl Checker<Violation> + use<> {
    let long_ago = Readiness { written: None, reported: None };
    let ready = start.pods().filter(|pod| is_pod_ready(pod)).map(|pod| (pod.metadata.uid.clone(), long_ago));
    let mut tracker = Tracker { ready: ready.collect(), ..Tracker::default() };
    move |step: &Write<'_>| match &step.change.object {
        Subject::Pod(pod) => {
            tracker.observe_pod(step, pod);
            None
        }
        Subject::ReplicaSet(set) if step.is_removal() => tracker.sets.remove(&set.metadata.uid).and(None),
        Subject::ReplicaSet(set) => tracker.check_status(step, set),
        _ => None,
    }
}

impl Tracker {
    fn observe_pod(&mut self, step: &Write<'_>, pod: &Pod) {
        let uid = &pod.metadata.uid;
        if step.is_removal() {
            self.created.remove(uid);
        } else if step.previous.is_none() {
            self.created.insert(uid.clone(), step.not_before);
        }
        if !step.is_removal() && is_pod_ready(pod) {
            let reported = self.created.get(uid).map(|created| (*created + reported_age(pod)).min(step.not_before));
            self.ready.entry(uid.clone()).or_insert(Readiness { written: Some(step.not_before), reported });
        } else if let Some((since, set)) = self.ready.remove(uid).zip(step.world.set_of(pod)) {
            let past = PastReadiness { pod: uid.clone(), since, until: step.change.revision };
            self.sets.entry(set.metadata.uid.clone()).or_default().unseen.push(past);
        }
    }

    fn check_status(&mut self, step: &Write<'_>, set: &ReplicaSet) -> Option<Violation> {
        let before = match step.previous {
            Some(Subject::ReplicaSet(previous)) if previous.status != set.status => previous.status.available_replicas,
            _ => return None,
        };
        let observed = self.sets.entry(set.metadata.uid.clone()).or_default();
        let seen = step.author.and_then(|author| author.shown).map_or(step.change.revision, |shown| shown.pods);
        observed.unseen.retain(|past| past.until > seen);
        let election = step.author.and_then(|author| author.elected.as_ref());
        if observed.election.as_ref() != election {
            observed.election = election.cloned();
            observed.unseen.iter_mut().for_each(|past| past.since.written = past.since.reported);
            for pod in step.world.pods_of(&set.metadata.uid) {
                self.ready.get_mut(&pod.metadata.uid).into_iter().for_each(|since| since.written = since.reported);
            }
        }
        let min_ready = step.second * u32::try_from(set.spec.min_ready_seconds).ok().filter(|seconds| *seconds > 0)?;
        let counted = Some(set.status.available_replicas).filter(|counted| *counted > before)?;
        let long_ready = step
            .world
            .pods_of(&set.metadata.uid)
            .filter_map(|pod| self.ready.get_key_value(&pod.metadata.uid))
            .chain(observed.unseen.iter().map(|past| (&past.pod, &past.since)))
            .filter(|(_, since)| since.written.is_none_or(|since| step.not_after.saturating_sub(since) >= min_ready))
            .map(|(uid, _)| uid)
            .collect::<BTreeSet<_>>()
            .len();
        (counted > i32::try_from(long_ready).unwrap_or(i32::MAX)).then(|| Violation {
            set: set.metadata.name.clone(),
            counted,
            long_ready,
            min_ready,
        })
    }
}

/// Returns how old a pod was at least when it became ready, according to its kubelet. The pod may have been dated up to a
/// second before its creation was committed.
fn reported_age(pod: &Pod) -> Duration {
    let ready = pod_condition(pod, "Ready").map(|condition| condition.last_transition_time.timestamp());
    let age = ready.map(|ready| ready.duration_since(pod.metadata.creation_timestamp.timestamp()));
    age.and_then(|age| Duration::try_from(age).ok()).unwrap_or_default().saturating_sub(Duration::from_secs(1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::PodCondition;

    use crate::history::{Change, ChangeType, History, RevisionSample};
    use crate::invariants::fixtures::{findings, leader, pod, set};

    fn counted(ready_at: u64, counted_at: u64) -> Vec<(u64, String)> {
        findings(checker, &history(ready_at, counted_at))
    }

    /// Returns the history of a pod that became ready and was counted as available at these times, in milliseconds.
    fn history(ready_at: u64, counted_at: u64) -> History {
        let Subject::ReplicaSet(before) = set("set", 1, 0) else { unreachable!("it is a ReplicaSet") };
        let mut before = before.as_ref().clone();
        before.spec.min_ready_seconds = 10;
        let mut after = before.clone();
        after.status.available_replicas = 1;
        let Subject::Pod(ready) = pod("a", "set") else { unreachable!("it is a pod") };
        let mut ready = ready.as_ref().clone();
        let condition =
            PodCondition { r#type: "Ready".to_owned(), status: "True".to_owned(), ..PodCondition::default() };
        ready.status.conditions.push(condition);
        let subjects = [
            (0, Subject::ReplicaSet(before.into())),
            (ready_at, Subject::Pod(ready.into())),
            (counted_at, Subject::ReplicaSet(after.into())),
        ];
        let changes = (1..).zip(subjects).map(|(revision, (at, object))| Change {
            revision,
            object,
            change_type: ChangeType::Stored,
            at: Duration::from_millis(at),
        });
        // The apiserver was polled every 50 ms.
        let revision = |at| {
            if at >= counted_at {
                3
            } else if at >= ready_at {
                2
            } else {
                1
            }
        };
        let sample = |poll: u64| {
            let at = Duration::from_millis(poll * 50);
            RevisionSample { requested_at: at, responded_at: at, revision: revision(poll * 50) }
        };
        let samples = (0..40).map(sample).collect();
        History { changes: changes.collect(), time_divisor: 10, revision_samples: samples, ..History::default() }
    }

    #[test]
    fn new_leader_may_trust_only_the_time_that_the_kubelet_reported() {
        // The pod is created at 0 s, and needs 30 s to become ready.
        let counted_by_new_leader = |counted_at| {
            let mut history = History { revision_samples: Vec::new(), ..history(30_000, counted_at) };
            let Subject::Pod(ready) = &history.changes[1].object else { unreachable!("it is a pod") };
            let mut ready = ready.as_ref().clone();
            ready.status.conditions[0].last_transition_time.seconds = 30;
            let created = Change { object: pod("a", "set"), revision: 2, ..history.changes[0].clone() };
            history.changes[1].object = Subject::Pod(ready.into());
            history.changes[1..].iter_mut().for_each(|change| change.revision += 1);
            history.changes.insert(1, created);
            let samples = history.changes.iter().map(|change| RevisionSample {
                requested_at: change.at,
                responded_at: change.at,
                revision: change.revision,
            });
            let before_ready = Duration::from_millis(29_990);
            history.revision_samples = samples.collect();
            history
                .revision_samples
                .insert(2, RevisionSample { requested_at: before_ready, responded_at: before_ready, revision: 2 });
            history.authors.insert(4, leader("successor", 3));
            history.time_divisor = 1;
            findings(checker, &history).len()
        };
        assert_eq!([32_000, 40_000].map(counted_by_new_leader), [1, 0]);
    }

    #[test]
    fn pod_available_before_min_ready_seconds_is_violation() {
        // With `fast` timing, `minReadySeconds: 10` lasts one second. Each time is known to within 50 ms.
        assert_eq!(counted(100, 1_150), []);
        assert_eq!(counted(100, 1_060), []);
        assert_eq!(counted(100, 900).len(), 1);
        assert_eq!(counted(100, 150).len(), 1);
    }
}
