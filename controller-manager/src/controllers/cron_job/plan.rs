//! Plans the next actions for a CronJob: updates the status, deletes old Jobs, and starts the Job that is due.

use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::{TimeZone, TimeZoneDatabase};
use squall_api::batch::v1::{CronJob, CronJobStatus, Job};
use squall_api::event_record::EventType::{self, Normal, Warning};
use squall_api::metav1::v1::Time;
use squall_api::schedule::Schedule;
use squall_collections::Order;
use squall_server::Timing;
use squall_server::faults::mutants::Mutant;

use super::{Observed, jobs, status};
use crate::runtime::{Action, Plan};

/// Missing more than this many scheduled times suggests clock skew.
const MAX_MISSED_STARTS: usize = 100;
/// Maximum time between reconciliations. Timers use the monotonic clock, so they do not notice a jump of the wall
/// clock.
const MAX_REQUEUE_SECONDS: i64 = 60;

/// Decides what to do for a CronJob.
pub fn plan(observed: &Observed, timing: &Timing, now: Timestamp) -> Plan {
    let cron_job = &observed.cron_job;
    let (mut status, mut actions) = status::compute(cron_job, &observed.jobs);
    let mut plan = Plan::default();
    let is_inactive = cron_job.metadata.deletion_timestamp.is_some() || cron_job.spec.suspend == Some(true);
    if !is_inactive && let Some(schedule) = schedule(cron_job, &mut plan.actions) {
        Evaluation { observed, schedule, timing, now }.start_due_job(&mut status, &mut plan);
    }
    // Update the status before deleting old Jobs. Until the status records a scheduled time, its Job is the only
    // evidence that the run happened.
    if status != cron_job.status {
        actions.push(Action::UpdateStatus(Box::new(CronJob { status, ..cron_job.clone() }.into())));
    }
    actions.extend(prune_history(cron_job, &observed.jobs));
    actions.append(&mut plan.actions);
    Plan { actions, ..plan }
}

fn event(cron_job: &CronJob, event_type: EventType, reason: &'static str, message: String) -> Action {
    Action::Record(jobs::event_record(cron_job, event_type, reason, message))
}

/// Returns the last scheduled time for which a Job was created.
fn last_schedule_time(status: &CronJobStatus) -> Option<Time> {
    status.last_schedule_time.filter(|_| !Mutant::ForgetTimes.is_on())
}

/// Parses the schedule in its time zone. Records a warning event if either is invalid.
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
    // As in Kubernetes, validation rejects `TZ` in a schedule, so only a CronJob created before that rule can have it.
    // `TZ` overrides `timeZone`.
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

/// The evaluation of a CronJob's schedule at one point in time.
struct Evaluation<'a> {
    observed: &'a Observed,
    schedule: Schedule,
    timing: &'a Timing,
    now: Timestamp,
}

impl Evaluation<'_> {
    /// Starts the Job that is due and schedules the next reconciliation. `status` is the status computed from the
    /// existing Jobs.
    fn start_due_job(&self, status: &mut CronJobStatus, plan: &mut Plan) {
        let cron_job = &self.observed.cron_job;
        if Mutant::ForgetTimes.is_on() {
            status.last_schedule_time = None;
        }
        // Find the latest due time after the last scheduled time, or after the creation time if no Job has run. An
        // interval such as `@every 5m` is measured from the same point.
        let last = last_schedule_time(status).unwrap_or(cron_job.metadata.creation_timestamp);
        let last = Timestamp::from_second(last.seconds).unwrap_or(Timestamp::MIN);
        let latest_due = self.schedule.latest(last, self.now);
        match self.schedule.next(latest_due.unwrap_or(last)) {
            Some(next) => {
                let wait = Duration::try_from(next.duration_since(self.now)).unwrap_or_default();
                plan.requeue(wait.min(self.timing.seconds(MAX_REQUEUE_SECONDS)));
            }
            None if latest_due.is_none() => {
                let problem = "time difference between two schedules is less than 1 second";
                let message = format!("invalid schedule: {} : {problem}", cron_job.spec.schedule);
                plan.actions.push(event(cron_job, Warning, "InvalidSchedule", message));
            }
            None => {}
        }
        let missed_run_cutoff = self.missed_run_cutoff();
        let Some(due_time) =
            latest_due.filter(|due_time| *due_time > missed_run_cutoff && !self.is_started(*due_time, status))
        else {
            return;
        };
        if self.schedule.has_more_than(MAX_MISSED_STARTS, last.max(missed_run_cutoff), self.now) {
            let message =
                "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew";
            plan.actions.push(event(cron_job, Warning, "TooManyMissedTimes", message.to_owned()));
        }
        self.create_job(due_time, status, plan);
    }

    /// Returns the time at or before which missed runs are skipped. A run starts only if its scheduled time is within
    /// the starting deadline.
    fn missed_run_cutoff(&self) -> Timestamp {
        let deadline = self.observed.cron_job.spec.starting_deadline_seconds;
        let deadline = deadline.map(|seconds| self.now.checked_sub(self.timing.seconds(seconds)));
        deadline.and_then(Result::ok).unwrap_or(Timestamp::MIN)
    }

    /// Returns whether a Job with the name for this scheduled time exists or has existed. Times within the same minute
    /// share a name.
    fn is_started(&self, due_time: Timestamp, status: &CronJobStatus) -> bool {
        let name = jobs::job_name(&self.observed.cron_job, due_time);
        let last = last_schedule_time(status).map(|time| jobs::epoch_minute(time.timestamp()));
        let exists = self.observed.jobs.iter().any(|job| job.metadata.name == name);
        last == Some(jobs::epoch_minute(due_time)) || exists || self.observed.taken_names.contains(&name)
    }

    /// Creates the Job for a scheduled time, if the concurrency policy allows it.
    fn create_job(&self, due_time: Timestamp, status: &mut CronJobStatus, plan: &mut Plan) {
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
        let job = jobs::build_job(cron_job, due_time);
        let created = format!("Created job {}", job.metadata.name);
        plan.actions.push(Action::WithEvent {
            action: Box::new(Action::Create(Box::new(job.into()))),
            done: jobs::event_record(cron_job, Normal, "SuccessfulCreate", created),
            failed: Some(jobs::event_record(cron_job, Warning, "FailedCreate", "Error creating job: ".to_owned())),
        });
    }
}

/// Deletes the oldest finished Jobs that exceed the history limits.
pub fn prune_history(cron_job: &CronJob, all: &[Job]) -> Vec<Action> {
    let spec = &cron_job.spec;
    let limits = [("Complete", spec.successful_jobs_history_limit), ("Failed", spec.failed_jobs_history_limit)];
    let surplus =
        limits.into_iter().filter_map(|(condition_type, limit)| Some(surplus(all, condition_type, limit?))).flatten();
    surplus.filter(|job| job.metadata.deletion_timestamp.is_none()).map(|job| jobs::delete(cron_job, job)).collect()
}

fn surplus<'a>(all: &'a [Job], condition_type: &str, limit: i32) -> Vec<&'a Job> {
    let mut finished: Vec<&Job> = all
        .iter()
        .filter(|job| jobs::finished_condition(job).is_some_and(|condition| condition.r#type == condition_type))
        .collect();
    // As in Kubernetes, Jobs that never started sort last.
    let started = |job: &Job| job.status.start_time.map_or(Timestamp::MAX, |time| time.timestamp());
    finished.order_by_key(|job| (started(job), job.metadata.name.clone()));
    finished.truncate(finished.len().saturating_sub(usize::try_from(limit).unwrap_or(0)));
    finished
}
