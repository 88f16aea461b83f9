//! Plans the next actions for a CronJob: notes what has happened, deletes old Jobs, and starts the one that is due.

use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::{TimeZone, TimeZoneDatabase};
use squall_api::batch::v1::{CronJob, CronJobStatus, Job};
use squall_api::happening::EventType::{self, Normal, Warning};
use squall_api::metav1::v1::Time;
use squall_api::schedule::Schedule;
use squall_process::Timing;
use squall_process::faults::mutants::Mutant;

use super::{Observed, jobs, status};
use crate::runtime::{Action, Plan};

/// From this number of missed starts on, a clock may be wrong.
const MANY: usize = 100;
/// The longest time in seconds without a look at the clock, which can jump while the wait goes by another one.
const LOOK: i64 = 60;

/// Decides what to do for a CronJob.
pub fn plan(observed: &Observed, timing: &Timing, now: Timestamp) -> Plan {
    let cron_job = &observed.cron_job;
    let (mut status, mut actions) = status::noted(cron_job, &observed.jobs);
    let mut plan = Plan::default();
    let is_over = cron_job.metadata.deletion_timestamp.is_some() || cron_job.spec.suspend == Some(true);
    if !is_over && let Some(schedule) = schedule(cron_job, &mut plan.actions) {
        Look { observed, schedule, timing, now }.start(&mut status, &mut plan);
    }
    // The status records a start before the Job that shows it can be deleted.
    if status != cron_job.status {
        actions.push(Action::UpdateStatus(Box::new(CronJob { status, ..cron_job.clone() }.into())));
    }
    actions.extend(forget(cron_job, &observed.jobs));
    actions.append(&mut plan.actions);
    Plan { actions, ..plan }
}

fn event(cron_job: &CronJob, event_type: EventType, reason: &'static str, message: String) -> Action {
    Action::Record(jobs::happening(cron_job, event_type, reason, message))
}

/// Returns the last start that there was a Job for.
fn noted(status: &CronJobStatus) -> Option<Time> {
    status.last_schedule_time.filter(|_| !Mutant::ForgetTimes.is_on())
}

/// Returns the schedule in its time zone. Reports one that cannot be read.
fn schedule(cron_job: &CronJob, actions: &mut Vec<Action>) -> Option<Schedule> {
    let mut warn = |reason, message| actions.push(event(cron_job, Warning, reason, message));
    let text = &cron_job.spec.schedule;
    let zone = match &cron_job.spec.time_zone {
        None => TimeZone::UTC,
        Some(name) => match TimeZoneDatabase::bundled().get(name) {
            Ok(zone) => zone,
            Err(_) => {
                warn("UnknownTimeZone", format!("invalid timeZone: {name:?}: unknown time zone {name}"));
                return None;
            }
        },
    };
    // Kubernetes: only a CronJob from before this was refused can have it. It counts more than `timeZone`.
    let has_own_zone = text.contains("TZ");
    if has_own_zone {
        let message = format!(
            "CRON_TZ or TZ used in schedule {text:?} is not officially supported, see \
             https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/ for more details"
        );
        warn("UnsupportedSchedule", message);
    }
    match Schedule::parse(text) {
        Ok(schedule) if has_own_zone => Some(schedule),
        Ok(schedule) => Some(schedule.in_zone(zone)),
        Err(problem) => {
            warn("UnparseableSchedule", format!("unparseable schedule: {text:?} : {problem}"));
            None
        }
    }
}

/// One look at the clock for a CronJob.
struct Look<'a> {
    observed: &'a Observed,
    schedule: Schedule,
    timing: &'a Timing,
    now: Timestamp,
}

impl Look<'_> {
    /// Starts the Job that is due, and plans the next look. `status` is the one that the Jobs so far lead to.
    fn start(&self, status: &mut CronJobStatus, plan: &mut Plan) {
        let cron_job = &self.observed.cron_job;
        if Mutant::ForgetTimes.is_on() {
            status.last_schedule_time = None;
        }
        // The last start, or the creation, is also what intervals (`@every 5m`) count from.
        let last = noted(status).unwrap_or(cron_job.metadata.creation_timestamp);
        let last = Timestamp::from_second(last.seconds).unwrap_or(Timestamp::MIN);
        let latest = self.schedule.latest(last, self.now);
        match self.schedule.next(latest.unwrap_or(last)) {
            Some(next) => {
                let wait = Duration::try_from(next.duration_since(self.now)).unwrap_or_default();
                plan.wake(wait.min(self.timing.seconds(LOOK)));
            }
            None if latest.is_none() => {
                let problem = "time difference between two schedules is less than 1 second";
                let message = format!("invalid schedule: {} : {problem}", cron_job.spec.schedule);
                plan.actions.push(event(cron_job, Warning, "InvalidSchedule", message));
            }
            None => {}
        }
        let earliest = self.earliest();
        let Some(start) = latest.filter(|start| *start > earliest && !self.is_started(*start, status)) else { return };
        if self.schedule.has_more_than(MANY, last.max(earliest), self.now) {
            let message =
                "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew";
            plan.actions.push(event(cron_job, Warning, "TooManyMissedTimes", message.to_owned()));
        }
        self.make(start, status, plan);
    }

    /// Returns the time from which on a start still counts: after the deadline, and after the schedule was changed.
    fn earliest(&self) -> Timestamp {
        let deadline = self.observed.cron_job.spec.starting_deadline_seconds;
        let deadline = deadline.map(|seconds| self.now.checked_sub(self.timing.seconds(seconds)));
        let earliest = deadline.and_then(Result::ok).unwrap_or(Timestamp::MIN);
        earliest.max(self.observed.changed.unwrap_or(Timestamp::MIN))
    }

    /// Whether there is, or was, a Job with the name of this start. Starts within one minute share their name.
    fn is_started(&self, start: Timestamp, status: &CronJobStatus) -> bool {
        let name = jobs::name_of(&self.observed.cron_job, start);
        let last = noted(status).map(|time| jobs::minute(time.timestamp()));
        let exists = self.observed.jobs.iter().any(|job| job.metadata.name == name);
        last == Some(jobs::minute(start)) || exists || self.observed.taken_names.contains(&name)
    }

    /// Makes the Job of a start, as far as the concurrency policy lets it.
    fn make(&self, start: Timestamp, status: &mut CronJobStatus, plan: &mut Plan) {
        let cron_job = &self.observed.cron_job;
        match cron_job.spec.concurrency_policy.as_str() {
            "Forbid" if !status.active.is_empty() => {
                let message = "Not starting job because prior execution is running and concurrency policy is Forbid";
                plan.actions.push(event(cron_job, Normal, "JobAlreadyActive", message.to_owned()));
                return;
            }
            "Replace" => {
                for active in std::mem::take(&mut status.active) {
                    let job = self.observed.jobs.iter().find(|job| job.metadata.uid == active.uid);
                    plan.actions.extend(job.map(|job| jobs::delete(cron_job, job)));
                }
            }
            _ => {}
        }
        let job = jobs::of_start(cron_job, start);
        let created = format!("Created job {}", job.metadata.name);
        plan.actions.push(Action::WithEvent {
            action: Box::new(Action::Create(Box::new(job.into()))),
            done: jobs::happening(cron_job, Normal, "SuccessfulCreate", created),
            failed: Some(jobs::happening(cron_job, Warning, "FailedCreate", "Error creating job: ".to_owned())),
        });
    }
}

/// Deletes the Jobs that were started first, of those that are beyond the limits.
pub fn forget(cron_job: &CronJob, all: &[Job]) -> Vec<Action> {
    let spec = &cron_job.spec;
    let limits = [("Complete", spec.successful_jobs_history_limit), ("Failed", spec.failed_jobs_history_limit)];
    let surplus = limits.into_iter().filter_map(|(end, limit)| Some(surplus(all, end, limit?))).flatten();
    surplus.filter(|job| job.metadata.deletion_timestamp.is_none()).map(|job| jobs::delete(cron_job, job)).collect()
}

fn surplus<'a>(all: &'a [Job], end: &str, limit: i32) -> Vec<&'a Job> {
    let mut finished: Vec<&Job> =
        all.iter().filter(|job| jobs::finished(job).is_some_and(|condition| condition.r#type == end)).collect();
    // Kubernetes: those that never started come last.
    let started = |job: &Job| job.status.start_time.map_or(Timestamp::MAX, |time| time.timestamp());
    finished.sort_by_key(|job| (started(job), job.metadata.name.clone()));
    finished.truncate(finished.len().saturating_sub(usize::try_from(limit).unwrap_or(0)));
    finished
}
