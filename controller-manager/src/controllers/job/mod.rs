//! The Job controller, which runs pods until enough of them have succeeded or too many have failed.
//!
//! `plan` drives one reconciliation. `outcome` decides whether the Job is finished, `parallelism` decides which pods to
//! create or delete, and `tracking` counts each finished pod exactly once. All three read the Job and its pods from a
//! `snapshot`.

mod backoff;
mod conditions;
#[cfg(test)]
mod exhaustive_tests;
mod failure_policy;
mod index_failures;
mod indexes;
mod job_state;
mod orphans;
mod outcome;
mod parallelism;
mod plan;
mod pods;
mod rules;
#[cfg(test)]
mod simulation;
mod snapshot;
mod template;
#[cfg(test)]
mod traces;
mod tracking;

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::batch::v1::Job;
use squall_api::core::v1::Pod;
use squall_api::kinds::OneKind;
use squall_api::{Kind, meta};
use squall_server::Timing;

use backoff::Failures;
use job_state::JobTracker;

use crate::runtime::{CachedKind, Caches, Controller, Key, ObjectChange, Plan};

/// Runs Jobs.
pub struct JobController {
    timing: Timing,
    tracker: JobTracker,
}

/// The object that a work queue key refers to.
pub enum Observed {
    /// An unfinished Job.
    Job(Box<ObservedJob>),
    /// A pod that has the tracking finalizer (`batch.kubernetes.io/job-tracking`), but no Job that would remove the
    /// finalizer.
    AbandonedPod(Arc<Pod>),
}

/// The observed state of a job.
#[derive(Clone)]
pub struct ObservedJob {
    pub job: Job,
    /// The Job's pods, and the orphaned pods in its namespace.
    pub pods: Vec<Arc<Pod>>,
    /// The failures since the last success.
    pub failures: Failures,
    /// When the Job started.
    pub started_at: Option<Timestamp>,
    /// The error of the previous reconciliation, if it failed.
    pub failure: Option<String>,
}

impl JobController {
    /// Creates a controller that has not observed any Job.
    pub fn new(timing: Timing) -> Self {
        Self { timing, tracker: JobTracker::default() }
    }
}

impl Controller for JobController {
    type Observed = Observed;
    const NAME: &'static str = "job-controller";
    const WORKERS: usize = 5;

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        vec![Job::kind()]
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let mut keys = Vec::new();
        for meta in change.old_and_new() {
            match change.kind {
                CachedKind::Pod => match meta::controller_of(meta) {
                    Some(owner) if owner.kind == "Job" => keys.push(Key::new(&meta.namespace, &owner.name)),
                    Some(_) => {}
                    None => keys.extend(caches.keys_selecting(Job::kind(), meta)),
                },
                CachedKind::Untyped(kind) if kind == Job::kind() => keys.push(Key::new(&meta.namespace, &meta.name)),
                _ => {}
            }
        }
        keys.dedup();
        match (change.kind, change.latest()) {
            (CachedKind::Pod, Some(pod)) if orphans::is_abandoned(caches, pod) => keys.push(orphans::key(pod)),
            (CachedKind::Untyped(kind), Some(job)) if kind == Job::kind() => {
                keys.extend(orphans::abandoned_by(caches, job));
            }
            _ => {}
        }
        keys
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        let mut keys = caches.untyped_keys(Job::kind());
        keys.extend(orphans::all_abandoned(caches));
        keys
    }

    fn observe(&self, caches: &Caches, key: &Key, failure: Option<&str>) -> Option<Observed> {
        if let Some(name) = orphans::pod_name(key) {
            let pod = caches.pods.get(&key.namespace, name)?;
            return orphans::is_abandoned(caches, &pod.metadata).then_some(Observed::AbandonedPod(pod));
        }
        let job = caches.get_as::<Job>(&key.namespace, &key.name);
        let Some(job) = job.filter(|job| !conditions::is_finished(job) && !rules::is_managed_externally(job)) else {
            self.tracker.forget(key);
            return None;
        };
        let mut pods = caches.pods.controlled_by(&job.metadata.uid);
        let (failures, started_at) = self.tracker.observe(key, &job, &pods, squall_server::faults::now());
        pods.extend(caches.pods.orphans_in(&key.namespace));
        Some(Observed::Job(Box::new(ObservedJob {
            job,
            pods,
            failures,
            started_at,
            failure: failure.map(str::to_owned),
        })))
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        match observed {
            Observed::Job(observed_job) => plan::plan(&observed_job, &self.timing, now),
            Observed::AbandonedPod(pod) => Plan::of(vec![orphans::release(&pod)]),
        }
    }
}
