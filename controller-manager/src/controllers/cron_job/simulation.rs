//! Test simulation of a CronJob and its Jobs. The test decides when the controller reconciles, and can crash it after
//! any write.

use jiff::Timestamp;
use squall_api::batch::v1::{CronJob, Job, JobCondition};
use squall_api::metav1::v1::Time;
use squall_server::Timing;

use super::{Observed, plan};
use crate::runtime::Action;

/// A simulated CronJob named `tick`. It is created at the Unix epoch, so the Job for minute 3 is named `tick-3`.
#[derive(Clone)]
pub struct Simulation {
    pub cron_job: CronJob,
    pub jobs: Vec<Job>,
    /// The names of all Jobs created so far, including deleted Jobs.
    pub created: Vec<String>,
}

pub fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

impl Simulation {
    pub fn new(schedule: &str, policy: &str) -> Self {
        let mut cron_job = CronJob::default();
        cron_job.metadata.name = "tick".to_owned();
        cron_job.metadata.namespace = "default".to_owned();
        cron_job.metadata.uid = "c".to_owned();
        cron_job.spec.schedule = schedule.to_owned();
        cron_job.spec.concurrency_policy = policy.to_owned();
        cron_job.spec.successful_jobs_history_limit = Some(3);
        cron_job.spec.failed_jobs_history_limit = Some(1);
        Self { cron_job, jobs: Vec::new(), created: Vec::new() }
    }

    /// Reconciles until nothing changes. Returns a trace of what happened: `+3` means that Job `tick-3` was created,
    /// `-2` means that `tick-2` was deleted, and any other word is the reason of an event.
    pub fn settle(&mut self, second: i64) -> String {
        let mut done = Vec::new();
        for _ in 0..9 {
            let before = (self.cron_job.clone(), self.jobs.clone());
            done.extend(self.reconcile(second, usize::MAX));
            if before == (self.cron_job.clone(), self.jobs.clone()) {
                return done.join(" ");
            }
        }
        unreachable!("the CronJob did not settle: {done:?}");
    }

    /// Reconciles once, and crashes after at most `max_writes` writes.
    pub fn reconcile(&mut self, second: i64, max_writes: usize) -> Vec<String> {
        let cron_job = self.cron_job.clone();
        let jobs = self.jobs.clone();
        let observed = Observed { cron_job, jobs, taken_names: Vec::new() };
        let actions = plan::plan(&observed, &Timing::KUBERNETES, at(second)).actions;
        let mut done = Vec::new();
        let mut written = 0;
        for action in actions {
            let action = match action {
                Action::WithEvent { action, .. } => *action,
                Action::Record(event) => {
                    done.push(event.reason.to_owned());
                    continue;
                }
                other => other,
            };
            if written == max_writes {
                break;
            }
            written += 1;
            done.extend(self.write(action, second));
        }
        done
    }

    fn write(&mut self, action: Action, second: i64) -> Option<String> {
        let number = |name: &str| name.trim_start_matches("tick-").to_owned();
        match action {
            Action::Create(object) => {
                let mut job = Job::try_from(*object).unwrap();
                let name = job.metadata.name.clone();
                assert!(self.jobs.iter().all(|other| other.metadata.name != name), "{name} exists");
                job.metadata.uid = format!("{name}/{}", self.created.len());
                job.status.start_time = Some(Time::from_timestamp(at(second)));
                self.jobs.push(job);
                self.created.push(name.clone());
                Some(format!("+{}", number(&name)))
            }
            Action::Delete { name, uid, .. } => {
                self.jobs.retain(|job| job.metadata.uid != uid);
                Some(format!("-{}", number(&name)))
            }
            Action::UpdateStatus(object) => {
                self.cron_job = CronJob::try_from(*object).unwrap();
                None
            }
            other => unreachable!("{other:?}"),
        }
    }

    /// Finishes the Jobs that have run for at least `job_seconds`.
    pub fn finish(&mut self, second: i64, job_seconds: i64, condition_type: &str) {
        for job in self.jobs.iter_mut().filter(|job| job.status.conditions.is_empty()) {
            if job.status.start_time.unwrap().seconds + job_seconds > second {
                continue;
            }
            let condition = JobCondition {
                r#type: condition_type.to_owned(),
                status: "True".to_owned(),
                ..JobCondition::default()
            };
            job.status.conditions.push(condition);
            job.status.completion_time = (condition_type == "Complete").then(|| Time::from_timestamp(at(second)));
        }
    }

    /// Returns the name suffixes of the Jobs in `status.active`.
    pub fn active(&self) -> Vec<&str> {
        self.cron_job.status.active.iter().map(|active| active.name.trim_start_matches("tick-")).collect()
    }
}
