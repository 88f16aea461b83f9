//! The CronJob controller, which creates a Job at each scheduled time.
//!
//! `plan` decides which Job to start and which finished Jobs to delete. `status` computes the status, and `jobs` builds
//! and names the Jobs.
//!
//! A Job's scheduled time is read from the Job itself, never from memory. If the controller crashes between creating a
//! Job and updating the status, its successor still finds the Job.

#[cfg(test)]
mod exhaustive_tests;
mod jobs;
mod plan;
#[cfg(test)]
mod simulation;
mod status;
#[cfg(test)]
mod traces;

use jiff::Timestamp;
use squall_api::batch::v1::{CronJob, Job};
use squall_api::kinds::{Meta, OneKind};
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, meta};
use squall_collections::Order;
use squall_server::Timing;

use crate::runtime::{CachedKind, Caches, Controller, Key, ObjectChange, Plan};

pub use jobs::{finished_condition, scheduled_time};

/// Starts the Jobs of CronJobs.
pub struct CronJobController {
    timing: Timing,
}

impl CronJobController {
    /// Creates the controller.
    pub fn new(timing: Timing) -> Self {
        Self { timing }
    }
}

/// The observed state of a CronJob.
#[derive(Debug, Clone)]
pub struct Observed {
    pub cron_job: CronJob,
    /// The Jobs that the CronJob controls, sorted by name.
    pub jobs: Vec<Job>,
    /// The names of Jobs in the namespace that start with this CronJob's name, but that this CronJob does not control.
    pub taken_names: Vec<String>,
}

impl Controller for CronJobController {
    type Observed = Observed;
    const NAME: &'static str = "cronjob-controller";
    const WORKERS: usize = 5;

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        vec![CronJob::kind(), Job::kind()]
    }

    fn keys(&self, change: &ObjectChange, _: &Caches) -> Vec<Key> {
        let CachedKind::Untyped(kind) = change.kind else { return Vec::new() };
        let mut keys: Vec<Key> = if kind == CronJob::kind() {
            change.old_and_new().map(|meta| Key::new(&meta.namespace, &meta.name)).collect()
        } else if kind == Job::kind() {
            let owners = change.old_and_new().filter_map(|meta| Some((meta, meta::controller_of(meta)?)));
            let owners = owners.filter(|(_, owner)| owner.kind == "CronJob");
            owners.map(|(meta, owner)| Key::new(&meta.namespace, &owner.name)).collect()
        } else {
            Vec::new()
        };
        keys.dedup();
        keys
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        caches.untyped_keys(CronJob::kind())
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let cron_job = caches.get_as::<CronJob>(&key.namespace, &key.name)?;
        // Nothing can be created in a terminating namespace, and its contents are being deleted anyway.
        let namespace = caches.namespaces.get("", &key.namespace);
        if namespace.is_some_and(|namespace| namespace.metadata.deletion_timestamp.is_some()) {
            return None;
        }
        let mut jobs: Vec<Job> = caches.controlled_by_as(&cron_job.metadata.uid);
        jobs.order_by(|one, other| one.metadata.name.cmp(&other.metadata.name));
        Some(Observed { taken_names: taken_names(caches, &cron_job), jobs, cron_job })
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        plan::plan(&observed, &self.timing, now)
    }
}

fn taken_names(caches: &Caches, cron_job: &CronJob) -> Vec<String> {
    let own = &cron_job.metadata;
    let prefix = format!("{}-", cron_job.metadata.name);
    let is_other = |job: &ObjectMeta| meta::controller_of(job).is_none_or(|owner| owner.uid != own.uid);
    let jobs =
        caches.untyped.cache(Job::kind()).map(|cache| cache.with_prefix(&own.namespace, &prefix)).unwrap_or_default();
    jobs.iter().map(|job| job.meta()).filter(|job| is_other(job)).map(|job| job.name.clone()).collect()
}
