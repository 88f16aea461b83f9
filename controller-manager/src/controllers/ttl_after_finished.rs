//! Deletes finished Jobs once their `ttlSecondsAfterFinished` has expired.

use jiff::Timestamp;
use squall_api::batch::v1::{CronJob, Job};
use squall_api::kinds::OneKind;
use squall_api::timing::left;
use squall_api::{Kind, meta};
use squall_server::Timing;

use super::cron_job::{finished_condition, scheduled_time};
use crate::runtime::{Action, CachedKind, Caches, Controller, Key, ObjectChange, Plan};

/// Deletes finished Jobs after their TTL.
pub struct TtlAfterFinishedController {
    pub timing: Timing,
}

/// A Job that may have to be deleted.
pub struct Observed {
    job: Job,
    /// Whether the Job belongs to a CronJob whose status does not record this run yet. If the Job were deleted now, the
    /// CronJob would create it again.
    is_unrecorded: bool,
}

impl Controller for TtlAfterFinishedController {
    type Observed = Observed;
    const NAME: &'static str = "ttl-after-finished-controller";
    const WORKERS: usize = 5;

    fn schema_defined_kinds(&self) -> Vec<Kind> {
        vec![Job::kind(), CronJob::kind()]
    }

    fn keys(&self, change: &ObjectChange, _: &Caches) -> Vec<Key> {
        match (change.kind, &change.new) {
            (CachedKind::Untyped(kind), Some(job)) if kind == Job::kind() => vec![Key::new(&job.namespace, &job.name)],
            _ => Vec::new(),
        }
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        caches.untyped_keys(Job::kind())
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let job: Job = caches.get_as(&key.namespace, &key.name)?;
        job.spec.ttl_seconds_after_finished?;
        let owner = meta::controller_of(&job.metadata).filter(|owner| owner.kind == "CronJob");
        let cron_job = owner.and_then(|owner| caches.get_as::<CronJob>(&key.namespace, &owner.name));
        Some(Observed { is_unrecorded: cron_job.is_some_and(|cron_job| is_unrecorded(&job, &cron_job)), job })
    }

    fn plan(&self, observed: Observed, now: Timestamp) -> Plan {
        plan(observed, &self.timing, now)
    }
}

fn is_unrecorded(job: &Job, cron_job: &CronJob) -> bool {
    let last = cron_job.status.last_schedule_time.map(|time| time.timestamp());
    let is_own = meta::controller_of(&job.metadata).is_some_and(|owner| owner.uid == cron_job.metadata.uid);
    is_own && scheduled_time(&job.metadata, &cron_job.metadata.name).is_some_and(|start| Some(start) > last)
}

fn plan(Observed { job, is_unrecorded }: Observed, timing: &Timing, now: Timestamp) -> Plan {
    let finished_at =
        finished_condition(&job).map(|finished_at| finished_at.last_transition_time).filter(|time| !time.is_zero());
    let (Some(ttl), Some(finished_at), None) =
        (job.spec.ttl_seconds_after_finished, finished_at, job.metadata.deletion_timestamp)
    else {
        return Plan::default();
    };
    let mut wait = left(timing.seconds(ttl.into()), finished_at.timestamp(), now);
    if is_unrecorded {
        wait = wait.max(timing.seconds(1));
    }
    if wait.is_zero() {
        // Do not delete the Job if its TTL was changed in the meantime.
        return Plan::of(vec![Action::DeleteUnchanged { object: Box::new(job.into()), propagation: "Foreground" }]);
    }
    Plan { requeue_after: Some(wait), ..Plan::default() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::batch::v1::JobCondition;
    use squall_api::metav1::v1::Time;
    use std::time::Duration;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn job(ttl: Option<i32>, condition_type: &str, second: i64) -> Job {
        let mut job = Job::default();
        job.spec.ttl_seconds_after_finished = ttl;
        job.status.conditions.push(JobCondition {
            r#type: condition_type.to_owned(),
            status: "True".to_owned(),
            last_transition_time: Time { seconds: second, nanos: 0 },
            ..JobCondition::default()
        });
        job
    }

    #[test]
    fn finished_job_is_deleted_after_ttl() {
        let seconds = |seconds| Some(Duration::from_secs(seconds));
        for (ttl, condition_type, now, is_unrecorded, expected) in [
            (Some(30), "Complete", 129, false, seconds(1)),
            (Some(30), "Complete", 130, false, None),
            (Some(30), "Failed", 500, false, None),
            (Some(0), "Complete", 100, false, None),
            (Some(0), "Complete", 100, true, seconds(1)),
            // The finish time was recorded by a clock that runs ahead of the controller's clock.
            (Some(30), "Complete", 90, false, seconds(40)),
        ] {
            let plan =
                plan(Observed { job: job(ttl, condition_type, 100), is_unrecorded }, &Timing::KUBERNETES, at(now));
            assert_eq!(plan.requeue_after, expected, "{ttl:?} {condition_type} {now}");
            assert_eq!(plan.actions.len(), usize::from(expected.is_none()));
        }
        for retained in [job(None, "Complete", 100), job(Some(0), "Suspended", 100), job(Some(0), "Complete", 0)] {
            let plan = plan(Observed { job: retained, is_unrecorded: false }, &Timing::KUBERNETES, at(500));
            assert_eq!(plan, Plan::default());
        }
    }

    #[test]
    fn job_is_kept_until_cron_job_records_it() {
        let mut cron_job = CronJob::default();
        cron_job.metadata.name = "tick".to_owned();
        cron_job.metadata.uid = "c".to_owned();
        let mut job = Job::default();
        job.metadata.name = "tick-2".to_owned();
        job.metadata.owner_references.push(meta::controller_reference(&cron_job));
        let scheduled = "batch.kubernetes.io/cronjob-scheduled-timestamp".to_owned();
        job.metadata.annotations.insert(scheduled, at(120).to_string());
        assert!(is_unrecorded(&job, &cron_job));
        cron_job.status.last_schedule_time = Some(Time { seconds: 60, nanos: 0 });
        assert!(is_unrecorded(&job, &cron_job));
        cron_job.status.last_schedule_time = Some(Time { seconds: 120, nanos: 0 });
        assert!(!is_unrecorded(&job, &cron_job));
        cron_job.metadata.uid = "another".to_owned();
        cron_job.status.last_schedule_time = None;
        assert!(!is_unrecorded(&job, &cron_job));
    }
}
