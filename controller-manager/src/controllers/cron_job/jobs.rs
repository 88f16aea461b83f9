//! Builds, names and deletes the Jobs of a CronJob, and maps a Job back to its scheduled time.

use jiff::Timestamp;
use jiff::tz::{TimeZone, TimeZoneDatabase};
use squall_api::batch::v1::{CronJob, Job, JobCondition};
use squall_api::event_record::{EventRecord, EventType, ObjectId};
use squall_api::kinds::OneKind;
use squall_api::meta;
use squall_api::metav1::v1::ObjectMeta;

use crate::runtime::Action;

/// The annotation that holds a Job's scheduled time.
const SCHEDULED_TIMESTAMP_ANNOTATION: &str = "batch.kubernetes.io/cronjob-scheduled-timestamp";

/// Returns the name of the Job for a scheduled time. The name is deterministic, which prevents duplicate Jobs.
pub fn job_name(cron_job: &CronJob, start: Timestamp) -> String {
    format!("{}-{}", cron_job.metadata.name, epoch_minute(start))
}

/// Returns the minutes since the Unix epoch, which Job names use as a suffix.
pub fn epoch_minute(start: Timestamp) -> i64 {
    start.as_second().div_euclid(60)
}

/// Builds the Job for a scheduled time.
pub fn build_job(cron_job: &CronJob, start: Timestamp) -> Job {
    let template = &cron_job.spec.job_template;
    let mut job = Job { spec: template.spec.clone(), ..Job::default() };
    job.metadata = ObjectMeta {
        name: job_name(cron_job, start),
        namespace: cron_job.metadata.namespace.clone(),
        labels: template.metadata.labels.clone(),
        annotations: template.metadata.annotations.clone(),
        owner_references: vec![meta::controller_reference(cron_job)],
        ..ObjectMeta::default()
    };
    let zone = cron_job.spec.time_zone.as_deref().and_then(|name| TimeZoneDatabase::bundled().get(name).ok());
    job.metadata
        .annotations
        .insert(SCHEDULED_TIMESTAMP_ANNOTATION.to_owned(), format_rfc3339(start, zone.unwrap_or(TimeZone::UTC)));
    job
}

/// Formats a time as RFC 3339, as Go does.
fn format_rfc3339(time: Timestamp, zone: TimeZone) -> String {
    let text = time.to_zoned_datetime(zone).strftime("%Y-%m-%dT%H:%M:%S%:z").to_string();
    text.strip_suffix("+00:00").map(|text| format!("{text}Z")).unwrap_or(text)
}

/// Returns the scheduled time of a Job, or `None` if the named CronJob did not create the Job.
pub fn scheduled_time(job: &ObjectMeta, cron_job: &str) -> Option<Timestamp> {
    let start: Timestamp = job.annotations.get(SCHEDULED_TIMESTAMP_ANNOTATION)?.parse().ok()?;
    let number = job.name.strip_prefix(cron_job)?.strip_prefix('-')?;
    (number == epoch_minute(start).to_string()).then_some(start)
}

/// Returns the `Complete` or `Failed` condition of a finished Job.
pub fn finished_condition(job: &Job) -> Option<&JobCondition> {
    let is_finished = |condition: &&JobCondition| {
        matches!(condition.r#type.as_str(), "Complete" | "Failed") && condition.status == "True"
    };
    job.status.conditions.iter().find(is_finished)
}

/// Returns the action that deletes a Job and its pods.
pub fn delete(cron_job: &CronJob, job: &Job) -> Action {
    let name = &job.metadata.name;
    Action::WithEvent {
        action: Box::new(Action::Delete {
            kind: Job::kind(),
            namespace: job.metadata.namespace.clone(),
            name: name.clone(),
            uid: job.metadata.uid.clone(),
            propagation: "Background",
        }),
        done: event_record(cron_job, EventType::Normal, "SuccessfulDelete", format!("Deleted job {name}")),
        failed: Some(event_record(cron_job, EventType::Warning, "FailedDelete", "Deleted job: ".to_owned())),
    }
}

/// Builds an event about a CronJob.
pub fn event_record(cron_job: &CronJob, event_type: EventType, reason: &'static str, message: String) -> EventRecord {
    EventRecord { object: ObjectId::of(cron_job), event_type, reason, message }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn job_records_its_scheduled_time() {
        let mut cron_job = CronJob::default();
        cron_job.metadata.name = "tick".to_owned();
        let start: Timestamp = "2026-01-01T00:00:00Z".parse().unwrap();
        for (zone, text) in [
            (None, "2026-01-01T00:00:00Z"),
            (Some("Europe/London"), "2026-01-01T00:00:00Z"),
            (Some("Asia/Kolkata"), "2026-01-01T05:30:00+05:30"),
        ] {
            cron_job.spec.time_zone = zone.map(str::to_owned);
            let mut job = build_job(&cron_job, start).metadata;
            assert_eq!(
                (job.name.as_str(), job.annotations[SCHEDULED_TIMESTAMP_ANNOTATION].as_str()),
                ("tick-29453760", text)
            );
            assert_eq!(scheduled_time(&job, "tick"), Some(start));
            assert_eq!(scheduled_time(&job, "ti"), None);
            // A Job copied from a scheduled Job with `kubectl create job --from`.
            job.name = "by-hand".to_owned();
            assert_eq!(scheduled_time(&job, "tick"), None);
        }
    }
}
