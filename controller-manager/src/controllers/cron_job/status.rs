//! Computes the status of a CronJob from its Jobs.

use jiff::Timestamp;
use squall_api::batch::v1::{CronJob, CronJobStatus, Job};
use squall_api::core::v1::ObjectReference;
use squall_api::happening::EventType;
use squall_api::kinds::OneKind;
use squall_api::metav1::v1::Time;

use super::jobs::{finished, happening, start_of};
use crate::runtime::Action;

/// Returns the status computed from `jobs`, and the events that report what changed.
pub fn noted(cron_job: &CronJob, jobs: &[Job]) -> (CronJobStatus, Vec<Action>) {
    let mut status = cron_job.status.clone();
    let mut events = Vec::new();
    let mut tell = |event_type, reason, message| {
        events.push(Action::Record(happening(cron_job, event_type, reason, message)));
    };
    for job in jobs {
        let name = &job.metadata.name;
        let start = start_of(&job.metadata, &cron_job.metadata.name);
        status.last_schedule_time = later(status.last_schedule_time, start.map(Time::from_timestamp));
        let place = status.active.iter().position(|active| active.uid == job.metadata.uid);
        match (finished(job), place) {
            (Some(end), Some(place)) => {
                status.active.remove(place);
                let message = format!("Saw completed job: {name}, condition: {}", end.r#type);
                tell(EventType::Normal, "SawCompletedJob", message);
            }
            // The Job was replaced by a newer Job.
            (None, None) if job.metadata.deletion_timestamp.is_some() => {}
            (None, None) if start.is_some() => status.active.push(reference(job)),
            (None, None) => {
                let message = format!("Saw a job that the controller did not create or forgot: {name}");
                tell(EventType::Warning, "UnexpectedJob", message);
            }
            (Some(_), None) | (None, Some(_)) => {}
        }
        if finished(job).is_some_and(|end| end.r#type == "Complete") {
            status.last_successful_time = later(status.last_successful_time, job.status.completion_time);
        }
    }
    status.active.retain(|active| {
        let exists = jobs.iter().any(|job| job.metadata.uid == active.uid);
        if !exists {
            tell(EventType::Normal, "MissingJob", format!("Active job went missing: {}", active.name));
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
    let (info, metadata) = (Job::kind().info(), &job.metadata);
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
