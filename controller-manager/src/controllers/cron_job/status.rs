//! Computes the status of a CronJob from its Jobs.

use jiff::Timestamp;
use squall_api::batch::v1::{CronJob, CronJobStatus, Job};
use squall_api::core::v1::ObjectReference;
use squall_api::event_record::EventType;
use squall_api::kinds::OneKind;
use squall_api::metav1::v1::Time;

use super::jobs::{event_record, finished_condition, scheduled_time};
use crate::runtime::Action;

/// Returns the status computed from `jobs`, and the events that report what changed.
pub fn compute(cron_job: &CronJob, jobs: &[Job]) -> (CronJobStatus, Vec<Action>) {
    let mut status = cron_job.status.clone();
    let mut events = Vec::new();
    let mut record = |event_type, reason, message| {
        events.push(Action::Record(event_record(cron_job, event_type, reason, message)));
    };
    for job in jobs {
        let name = &job.metadata.name;
        let start = scheduled_time(&job.metadata, &cron_job.metadata.name);
        status.last_schedule_time = later(status.last_schedule_time, start.map(Time::from_timestamp));
        let index = status.active.iter().position(|active| active.uid == job.metadata.uid);
        match (finished_condition(job), index) {
            (Some(condition), Some(index)) => {
                status.active.remove(index);
                let message = format!("Saw completed job: {name}, condition: {}", condition.r#type);
                record(EventType::Normal, "SawCompletedJob", message);
            }
            // The Job was replaced by a newer Job.
            (None, None) if job.metadata.deletion_timestamp.is_some() => {}
            (None, None) if start.is_some() => status.active.push(reference(job)),
            (None, None) => {
                let message = format!("Saw a job that the controller did not create or forgot: {name}");
                record(EventType::Warning, "UnexpectedJob", message);
            }
            (Some(_), None) | (None, Some(_)) => {}
        }
        if finished_condition(job).is_some_and(|condition| condition.r#type == "Complete") {
            status.last_successful_time = later(status.last_successful_time, job.status.completion_time);
        }
    }
    status.active.retain(|active| {
        let exists = jobs.iter().any(|job| job.metadata.uid == active.uid);
        if !exists {
            record(EventType::Normal, "MissingJob", format!("Active job went missing: {}", active.name));
        }
        exists
    });
    (status, events)
}

fn later(one: Option<Time>, other: Option<Time>) -> Option<Time> {
    let at = |time: Option<Time>| time.map_or(Timestamp::MIN, |time| time.timestamp());
    if at(other) > at(one) { other } else { one }
}

fn reference(job: &Job) -> ObjectReference {
    let info = Job::kind().info();
    let metadata = &job.metadata;
    ObjectReference {
        kind: info.kind.to_owned(),
        api_version: info.api_version(),
        namespace: metadata.namespace.clone(),
        name: metadata.name.clone(),
        uid: metadata.uid.clone(),
        resource_version: metadata.resource_version.clone(),
        ..ObjectReference::default()
    }
}
