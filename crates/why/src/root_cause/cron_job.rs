//! Diagnoses a CronJob: an invalid schedule, a missed start, or a Job that fails or does not end.

use jiff::tz::{TimeZone, TimeZoneDatabase};
use squall_api::Object;
use squall_api::batch::v1::{CronJob, Job};
use squall_api::kinds::OneKind;
use squall_api::schedule::Schedule;
use squall_api::timing::lasts;
use squall_collections::Order;

use super::wait::{self, MAX_FOLLOWED};
use super::{job, reference, staleness};
use crate::finding::{Finding, Outlook};
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::{Snapshot, typed};
use crate::text::format_duration;

/// Diagnoses a CronJob.
pub fn diagnose(snapshot: &Snapshot, object: &Object, cron_job: &CronJob) -> Finding {
    let spec = &cron_job.spec;
    let zone =
        spec.time_zone.as_ref().map_or(Ok(TimeZone::UTC), |name| TimeZoneDatabase::bundled().get(name).or(Err(name)));
    let finding = match (Schedule::parse(&spec.schedule), zone) {
        (Err(problem), _) => {
            Finding::stuck(Reason::Schedule, object, format!("has an invalid schedule {:?}: {problem}", spec.schedule))
                .advise("correct spec.schedule")
        }
        (_, Err(name)) => Finding::stuck(Reason::TimeZone, object, format!("has an unknown time zone: {name:?}"))
            .advise("correct spec.timeZone: it takes names such as Europe/Berlin"),
        _ if spec.suspend == Some(true) => {
            Finding::held(Reason::Suspended, object, "is suspended: no Job starts until spec.suspend is false")
                .advise("set spec.suspend to false")
        }
        (Ok(schedule), Ok(zone)) => {
            // As in Kubernetes, a time zone in the schedule itself takes precedence.
            let schedule = if spec.schedule.contains("TZ") { schedule } else { schedule.in_zone(zone) };
            let mut jobs = snapshot.owned(Job::kind(), object.meta(), "").unwrap_or_default();
            jobs.order_by_key(|job| std::cmp::Reverse(job.meta().creation_timestamp.seconds));
            let own = by_schedule(snapshot, cron_job, &schedule, jobs.first().copied());
            Finding { gate: own.gate, ..with_jobs(snapshot, object, cron_job, &jobs, own) }
        }
    };
    let last = cron_job.status.last_schedule_time.map(|time| format!("last start {}", time.timestamp()));
    let fact = format!("schedule {:?}, {}", spec.schedule, last.as_deref().unwrap_or("no start yet"));
    finding.citing(cron_job, fact).external()
}

/// Compares the last start of a CronJob with its schedule.
fn by_schedule(snapshot: &Snapshot, cron_job: &CronJob, schedule: &Schedule, newest: Option<&Object>) -> Finding {
    let CronJob { metadata, spec, status, .. } = cron_job;
    let (target, now) = (Target::of(cron_job), snapshot.now);
    let next = schedule.next(now).map(|start| format_duration(start.duration_since(now)));
    let next = next.map(|time| format!("; the next start is in {time}")).unwrap_or_default();
    let since = status.last_schedule_time.unwrap_or(metadata.creation_timestamp).timestamp();
    let Some(due) = schedule.latest(since, now) else {
        return match newest.and_then(typed).and_then(|job| job::exceeded_limit(&job)) {
            Some(limit) => {
                Finding::stuck(limit.reason, target, format!("has failed in its last run{next}")).at(limit.reason)
            }
            None => Finding::complete(target, format!("has {} active Jobs{next}", status.active.len())),
        };
    };
    let late = now.duration_since(due);
    let is_past = |seconds: &i64| late.unsigned_abs() > lasts(*seconds, snapshot.nodes().into_iter().flatten().next());
    if let Some(seconds) = spec.starting_deadline_seconds.filter(is_past) {
        let message = format!(
            "has missed its start at {due}, {} ago: it was not started within its startingDeadlineSeconds of \
             {seconds}{next}",
            format_duration(late)
        );
        let advice = "raise spec.startingDeadlineSeconds, or start a Job manually with \"create job --from\"";
        return Finding::stuck(Reason::Missed, target, message).at(Reason::Missed).advise(advice);
    }
    if let Some(active) = status.active.first().filter(|_| spec.concurrency_policy == "Forbid") {
        let message = format!(
            "is waiting for its Job {} to finish before it starts another (concurrencyPolicy Forbid)",
            active.name
        );
        let finding = Finding::progressing(Reason::Concurrency, target, message).at(Reason::Concurrency);
        return finding.advise("wait for that Job, or find out why it does not end");
    }
    Finding::unattended(target, &format!("should have started a Job {} ago", format_duration(late)))
}

/// Follows a CronJob to its `jobs`, which are ordered from the newest. `own` is the result of [`by_schedule`].
fn with_jobs(snapshot: &Snapshot, object: &Object, cron_job: &CronJob, jobs: &[&Object], own: Finding) -> Finding {
    if let Some(stale) = staleness::of_cron_job(snapshot, cron_job) {
        return stale;
    }
    let is_active = |job: &Object| cron_job.status.active.iter().any(|active| active.uid == job.meta().uid);
    let current = jobs.iter().enumerate().filter(|(index, job)| *index == 0 || is_active(job));
    let current = snapshot.at_most(MAX_FOLLOWED, "active Jobs", current);
    let cause = wait::worst(current.filter_map(|(_, job)| wait::blocker(snapshot, job)));
    let replaced = (cron_job.spec.concurrency_policy == "Replace"
        && jobs.len() == 1
        && cron_job.status.last_successful_time.is_none())
    .then(|| snapshot.last_event(object.meta(), &["SuccessfulDelete"]))
    .flatten();
    if replaced.is_some() {
        let message = "has never succeeded, because each start deletes the running Job (concurrencyPolicy Replace)";
        let finding = Finding::stuck(Reason::Concurrency, object, message).advise("use Forbid, or a longer interval");
        return finding.because(cause.filter(Finding::is_fault));
    }
    let is_held = cron_job.spec.concurrency_policy == "Forbid" && !cron_job.status.active.is_empty();
    match cause.filter(|cause| cause.is_fault() || own.outlook != Outlook::Complete) {
        Some(cause) if is_held => {
            cause.so(object, "starts no other Job until this one ends (concurrencyPolicy Forbid)").last_resort(
                "only if that Job cannot finish, correct the CronJob's template and delete the Job; its work is lost",
            )
        }
        None if own.outlook == Outlook::Complete => own
            .also(jobs.iter().filter(|it| is_active(it)).take(1).filter_map(|it| wait::blocker(snapshot, it)))
            .also(reference::last_warning(snapshot, object)),
        cause => own.because(cause.or_else(|| reference::last_warning(snapshot, object))),
    }
}
