//! The Job controller, which runs pods until enough of them have succeeded or too many have failed.
//!
//! `plan` drives one reconciliation. `outcome` decides whether the Job is finished, `parallelism` decides which pods to
//! create or delete, and `tracking` counts each finished pod exactly once. `snapshot` holds their shared input.

mod backoff;
mod conditions;
mod ending;
#[cfg(test)]
mod every_crash;
mod failure_policy;
mod index_failures;
mod indexes;
mod look;
mod memory;
mod orphans;
mod parallelism;
mod plan;
mod pods;
mod rules;
mod template;
#[cfg(test)]
mod traces;
mod tracking;
#[cfg(test)]
mod world;

use std::sync::Arc;

use jiff::Timestamp;
use squall_api::batch::v1::Job;
use squall_api::core::v1::Pod;
use squall_api::kinds::OneKind;
use squall_api::labels::Selector;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, meta};
use squall_process::Timing;

use backoff::Failures;
use memory::Memory;

use crate::runtime::{CachedKind, Caches, Controller, Key, ObjectChange, Plan};

/// Runs Jobs.
pub struct JobController {
    timing: Timing,
    memory: Memory,
}

/// The object that a key names.
pub enum Observed {
    /// An unfinished Job.
    Job(Box<Work>),
    /// A pod that has the tracking finalizer, but no Job that would remove it.
    Forsaken(Arc<Pod>),
}

/// The observed state of a job.
#[derive(Clone)]
pub struct Work {
    pub job: Job,
    /// The Job's pods, and the orphaned pods in its namespace.
    pub pods: Vec<Arc<Pod>>,
    /// The failures since the last success.
    pub failures: Failures,
    /// When the Job started.
    pub begun: Option<Timestamp>,
    /// The error of the previous reconciliation, if it failed.
    pub failure: Option<String>,
}

impl JobController {
    /// Creates a controller that has not observed any Job.
    pub fn new(timing: Timing) -> Self {
        Self { timing, memory: Memory::default() }
    }
}

impl Controller for JobController {
    type Observed = Observed;
    const NAME: &'static str = "job-controller";
    const WORKERS: usize = 5;

    fn kept(&self) -> Vec<Kind> {
        vec![Job::kind()]
    }

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let mut keys = Vec::new();
        for meta in change.both() {
            match change.kind {
                CachedKind::Pod => match meta::controller_of(meta) {
                    Some(owner) if owner.kind == "Job" => keys.push(Key::new(&meta.namespace, &owner.name)),
                    Some(_) => {}
                    None => keys.extend(selecting(caches, meta)),
                },
                CachedKind::Untyped(kind) if kind == Job::kind() => keys.push(Key::new(&meta.namespace, &meta.name)),
                _ => {}
            }
        }
        keys.dedup();
        match (change.kind, change.latest()) {
            (CachedKind::Pod, Some(pod)) if orphans::is_forsaken(caches, pod) => keys.push(orphans::key(pod)),
            (CachedKind::Untyped(kind), Some(job)) if kind == Job::kind() => keys.extend(orphans::left_by(caches, job)),
            _ => {}
        }
        keys
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        let mut keys = caches.kept_keys(Job::kind());
        keys.extend(orphans::all(caches));
        keys
    }

    fn observe(&self, caches: &Caches, key: &Key, failure: Option<&str>) -> Option<Observed> {
        if let Some(name) = orphans::pod_of(key) {
            let pod = caches.pods.get(&key.namespace, name)?;
            return orphans::is_forsaken(caches, &pod.metadata).then_some(Observed::Forsaken(pod));
        }
        let job = caches.kept::<Job>(&key.namespace, &key.name);
        let Some(job) = job.filter(|job| !conditions::is_finished(job) && !rules::is_managed_elsewhere(job)) else {
            self.memory.forget(key);
            return None;
        };
        let mut pods = caches.pods.controlled_by(&job.metadata.uid);
        let (failures, begun) = self.memory.look(key, &job, &pods, squall_process::faults::now());
        let orphans = caches.pods.controlled_by("");
        pods.extend(orphans.into_iter().filter(|pod| pod.metadata.namespace == key.namespace));
        Some(Observed::Job(Box::new(Work { job, pods, failures, begun, failure: failure.map(str::to_owned) })))
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        match observed {
            Observed::Job(work) => plan::plan(&work, &self.timing, now),
            Observed::Forsaken(pod) => Plan::of(vec![orphans::release(&pod)]),
        }
    }
}

/// Returns the Jobs whose selectors match an orphaned pod.
fn selecting(caches: &Caches, pod: &ObjectMeta) -> Vec<Key> {
    let selects = |job: &Job| {
        let selector = Selector::from_label_selector(job.spec.selector.as_ref());
        selector.is_some_and(|selector| selector.matches(&pod.labels))
    };
    let jobs = caches.kept_in::<Job>(&pod.namespace);
    jobs.iter().filter(|job| selects(job)).map(|job| Key::new(&pod.namespace, &job.metadata.name)).collect()
}
