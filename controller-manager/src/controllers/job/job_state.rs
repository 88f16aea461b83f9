//! In-memory state for each Job: its pod failures, including those of pods that are already deleted, and its precise
//! start time. After a restart, the controller rebuilds this state from the remaining pods and the Job's status.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use jiff::Timestamp;
use parking_lot::Mutex;
use squall_api::batch::v1::Job;
use squall_api::core::v1::Pod;
use squall_api::metav1::v1::Time;
use squall_api::timing::shifted;

use super::backoff::{Failures, finished_time};
use super::pods::{JobPod, Stage};
use super::rules::Rules;
use crate::runtime::Key;

/// The in-memory state of all Jobs.
#[derive(Default)]
pub struct JobTracker {
    jobs: Mutex<HashMap<Key, Record>>,
}

#[derive(Default)]
struct Record {
    /// The UID of the Job.
    job_uid: String,
    /// The UIDs of the finished pods that `failures` includes.
    added: HashSet<String>,
    failures: Failures,
    /// The start time in the status, and the controller's more precise estimate of it.
    started_at: Option<(Time, Timestamp)>,
}

impl JobTracker {
    /// Updates the state of a Job from its pods. Returns the Job's failures and its start time.
    pub fn observe(&self, key: &Key, job: &Job, pods: &[Arc<Pod>], now: Timestamp) -> (Failures, Option<Timestamp>) {
        let mut jobs = self.jobs.lock();
        let record = jobs.entry(key.clone()).or_default();
        if record.job_uid != job.metadata.uid {
            *record = Record { job_uid: job.metadata.uid.clone(), ..Record::default() };
        }
        record.add_finished_pods(job, pods);
        record.record_start(job.status.start_time, now);
        (record.failures, record.started_at.map(|(_, started_at)| started_at))
    }

    /// Removes the state of a finished or deleted Job.
    pub fn forget(&self, key: &Key) {
        self.jobs.lock().remove(key);
    }
}

impl Record {
    /// Adds the pods that have finished since the last call.
    fn add_finished_pods(&mut self, job: &Job, pods: &[Arc<Pod>]) {
        let rules = Rules::of(job);
        let pods: Vec<JobPod<'_>> = pods.iter().map(|pod| JobPod::of(pod, &rules)).collect();
        let present: HashSet<&str> = pods.iter().map(JobPod::uid).collect();
        self.added.retain(|uid| present.contains(uid.as_str()));
        let mut new = Vec::new();
        for pod in pods.iter().filter(|pod| pod.is_countable) {
            let is_finished = pod.stage == Stage::Succeeded || pod.has_failed(&rules);
            if (pod.was_counted() || (pod.is_tracked && is_finished)) && self.added.insert(pod.uid().to_owned()) {
                new.push((finished_time(pod.pod), pod.stage == Stage::Succeeded));
            }
        }
        self.failures = self.failures.with_finished(new);
    }

    /// Records when the Job started. The start time in the status is rounded down to a second. That is too coarse for
    /// Squall's `fast` timing, where timeouts run ten times faster. This therefore uses the time of the first
    /// observation, clamped to that second.
    fn record_start(&mut self, stored: Option<Time>, now: Timestamp) {
        if self.started_at.map(|(stored, _)| stored) != stored {
            let exact = |stored: Time| now.clamp(stored.timestamp(), shifted(stored.timestamp(), 1));
            self.started_at = stored.map(|stored| (stored, exact(stored)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::job::pods::TRACKING_FINALIZER;
    use serde_json::json;

    #[test]
    fn failure_is_counted_once_and_outlives_pod() {
        let pod = |uid: &str, phase: &str, finalizers: &[&str]| {
            let json = json!({"metadata": {"uid": uid, "finalizers": finalizers}, "status": {"phase": phase}});
            Arc::new(serde_json::from_value::<Pod>(json).unwrap())
        };
        let tracker = JobTracker::default();
        let key = Key::new("default", "j");
        let mut job = Job::default();
        let count = |job: &Job, pods: &[Arc<Pod>]| tracker.observe(&key, job, pods, Timestamp::UNIX_EPOCH).0.count;
        assert_eq!(
            count(&job, &[pod("a", "Failed", &[TRACKING_FINALIZER]), pod("b", "Running", &[TRACKING_FINALIZER])]),
            1
        );
        assert_eq!(count(&job, &[pod("a", "Failed", &[]), pod("b", "Failed", &[TRACKING_FINALIZER])]), 2);
        assert_eq!(count(&job, &[]), 2);
        job.metadata.uid = "another".to_owned();
        assert_eq!(count(&job, &[pod("a", "Failed", &[])]), 1, "the count is rebuilt as after a restart");
        assert_eq!(count(&job, &[pod("c", "Succeeded", &[TRACKING_FINALIZER])]), 0);
        tracker.forget(&key);
        assert_eq!(count(&job, &[]), 0);
    }

    #[test]
    fn start_time_is_refined_by_first_observation() {
        let tracker = JobTracker::default();
        let key = Key::new("default", "j");
        let at = |millis| Timestamp::from_millisecond(millis).unwrap();
        for (stored, seen, expected) in [
            (None, 5_000, None),
            (Some(5), 5_700, Some(5_700)),
            (Some(5), 9_000, Some(5_700)),
            (Some(7), 9_000, Some(8_000)),
            (Some(12), 11_000, Some(12_000)),
            (None, 13_000, None),
        ] {
            let mut job = Job::default();
            job.status.start_time = stored.map(|seconds| Time { seconds, nanos: 0 });
            let (_, started_at) = tracker.observe(&key, &job, &[], at(seen));
            assert_eq!(started_at, expected.map(at), "{stored:?} {seen}");
        }
    }
}
