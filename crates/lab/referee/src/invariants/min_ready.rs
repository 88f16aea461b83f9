//! No pod counts as available before it has been ready for `minReadySeconds`.
//!
//! The recorder receives changes late, with a different delay for each kind, so its timestamps are not exact. Instead,
//! samples of the Raft leader's revision give the earliest and latest time of each write. A pod is reported only if it
//! became available too early even with the most favorable times.
//!
//! A newly elected controller has not seen its pods become ready, so it relies on the times that their kubelets report.
//! After an outage of the store, these are earlier than the writes. Such a pod may have been ready since its creation.
//!
//! The controller reads a cache, and tags each write with the revision that the cache had reached. It may still count a
//! pod that became unready after that revision.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::time::Duration;

use serde::Serialize;
use squall_api::kinds::is_pod_ready;
use squall_api::meta;

use super::{Finding, Rule, Scope};
use crate::history::{ChangeType, History, Subject};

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

/// A period in which a pod was ready, and which has ended.
struct PastReadiness {
    pod: String,
    /// The earliest time at which it can have begun, or `None` if that was before the history.
    since: Option<Duration>,
    /// The revision that ended it.
    until: u64,
}

pub fn check(history: &History) -> Vec<Finding<Violation>> {
    let second = Duration::from_secs(1) / history.time_divisor.max(1);
    let mut ready_since: BTreeMap<String, Option<Duration>> = BTreeMap::new();
    for pod in history.start.pods().filter(|pod| is_pod_ready(pod)) {
        ready_since.insert(pod.metadata.uid.clone(), None);
    }
    let mut created = BTreeMap::new();
    // For each ReplicaSet, the periods whose end its controller may not have seen yet.
    let mut unseen: BTreeMap<String, Vec<PastReadiness>> = BTreeMap::new();
    // For each ReplicaSet, the election of the controller that last wrote its status.
    let mut observers = BTreeMap::new();
    let mut findings = Vec::new();
    history.walk(|step| match &step.change.object {
        Subject::Pod(pod) => {
            let uid = &pod.metadata.uid;
            if step.previous.is_none() {
                created.insert(uid.clone(), history.not_before(step.change.revision));
            }
            if step.change.change_type == ChangeType::Removed || !is_pod_ready(pod) {
                if let Some((since, owner)) = ready_since.remove(uid).zip(meta::controller_of(&pod.metadata)) {
                    let past = PastReadiness { pod: uid.clone(), since, until: step.change.revision };
                    unseen.entry(owner.uid.clone()).or_default().push(past);
                }
            } else {
                ready_since.entry(uid.clone()).or_insert_with(|| Some(history.not_before(step.change.revision)));
            }
        }
        Subject::ReplicaSet(set) if set.spec.min_ready_seconds > 0 => {
            let min_ready = second * u32::try_from(set.spec.min_ready_seconds).unwrap_or(0);
            let latest_time = history.not_after(step.change.revision);
            let (before, is_new_status) = match &step.previous {
                Some(Subject::ReplicaSet(previous)) => {
                    (previous.status.available_replicas, previous.status != set.status)
                }
                _ => (0, false),
            };
            if !is_new_status {
                return;
            }
            let author = history.authors.get(&step.change.revision);
            let seen = author.and_then(|author| author.shown).map_or(step.change.revision, |shown| shown.pods);
            let unseen = unseen.entry(set.metadata.uid.clone()).or_default();
            unseen.retain(|past| past.until > seen);
            let election = author.and_then(|author| author.elected.as_ref());
            if observers.insert(set.metadata.uid.clone(), election).flatten() != election {
                for past in unseen.iter_mut() {
                    past.since = created.get(&past.pod).copied();
                }
                for pod in step.world.pods_of(&set.metadata.uid) {
                    if let Some(since) = ready_since.get_mut(&pod.metadata.uid) {
                        *since = created.get(&pod.metadata.uid).copied();
                    }
                }
            }
            let now = set.status.available_replicas;
            let long_ready = step
                .world
                .pods_of(&set.metadata.uid)
                .filter_map(|pod| ready_since.get_key_value(&pod.metadata.uid))
                .chain(unseen.iter().map(|past| (&past.pod, &past.since)))
                .filter(|(_, since)| since.is_none_or(|since| latest_time.saturating_sub(since) >= min_ready))
                .map(|(uid, _)| uid)
                .collect::<BTreeSet<_>>()
                .len();
            if now > before && now > i32::try_from(long_ready).unwrap_or(i32::MAX) {
                let violation = Violation { set: set.metadata.name.clone(), counted: now, long_ready, min_ready };
                findings.push(Finding { revision: step.change.revision, violation });
            }
        }
        _ => {}
    });
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::PodCondition;

    use crate::history::{Change, RevisionSample};
    use crate::invariants::fixtures::{pod, set};

    /// Returns the findings for a pod that became ready and was counted as available at these times, in milliseconds.
    fn counted(ready_at: u64, counted_at: u64) -> Vec<Finding<Violation>> {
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
        let history =
            History { changes: changes.collect(), time_divisor: 10, revision_samples: samples, ..History::default() };
        check(&history)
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
