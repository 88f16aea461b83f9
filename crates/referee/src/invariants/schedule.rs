//! A CronJob creates at most one Job for each scheduled time, despite clock jumps and leader changes.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use serde::Serialize;
use squall_api::batch::v1::Job;
use squall_api::meta;

use super::{Checker, Rule, Scope, Write};
use crate::history::{Subject, World};

/// The Job annotation that holds the scheduled time.
const SCHEDULED_TIME_ANNOTATION: &str = "batch.kubernetes.io/cronjob-scheduled-timestamp";
/// How many scheduled times of a CronJob are remembered.
const MAX_TIMES: usize = 2_000;

pub const RULE: Rule =
    Rule { name: "a CronJob has one Job for each time", writer: "the CronJob controller", scope: Scope::EveryWrite };

/// A second Job for the same scheduled time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    job: String,
    /// The first Job.
    other: String,
    cron_job: String,
    time: String,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { job, other, cron_job, time } = self;
        write!(f, "{job} was created for {time}, but {cron_job} had already created {other} for that time")
    }
}

pub fn checker(start: &World) -> impl Checker<Violation> + use<> {
    // For each CronJob, the name of the first Job for each of its latest scheduled times.
    let mut first_jobs: BTreeMap<String, BTreeMap<String, String>> = BTreeMap::new();
    for job in start.jobs() {
        if let Some((cron_job, time)) = scheduled_time(job) {
            first_jobs.entry(cron_job.to_owned()).or_default().insert(time.to_owned(), job.metadata.name.clone());
        }
    }
    move |step: &Write<'_>| match &step.change.object {
        object if step.is_removal() => first_jobs.remove(&object.meta().uid).and(None),
        Subject::Job(job) if step.previous.is_none() => {
            let (cron_job, time) = scheduled_time(job)?;
            let times = first_jobs.entry(cron_job.to_owned()).or_default();
            let Some(other) = times.get(time) else {
                times.insert(time.to_owned(), job.metadata.name.clone());
                if times.len() > MAX_TIMES {
                    times.pop_first();
                }
                return None;
            };
            Some(Violation {
                job: job.metadata.name.clone(),
                other: other.clone(),
                cron_job: meta::controller_of(&job.metadata).map(|owner| owner.name.clone()).unwrap_or_default(),
                time: time.to_owned(),
            })
        }
        _ => None,
    }
}

/// Returns the UID of a Job's CronJob and the Job's scheduled time. A Job that a user created from a CronJob has no
/// scheduled time.
fn scheduled_time(job: &Job) -> Option<(&str, &str)> {
    let owner = meta::controller_of(&job.metadata).filter(|owner| owner.kind == "CronJob")?;
    Some((owner.uid.as_str(), job.metadata.annotations.get(SCHEDULED_TIME_ANNOTATION)?.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariants::fixtures::{findings, history, job, owned_by};

    fn at(uid: &str, time: &str) -> Subject {
        job(|job| {
            uid.clone_into(&mut job.metadata.uid);
            uid.clone_into(&mut job.metadata.name);
            job.metadata.owner_references = owned_by("CronJob", "nightly");
            if !time.is_empty() {
                job.metadata.annotations.insert(SCHEDULED_TIME_ANNOTATION.to_owned(), time.to_owned());
            }
        })
    }

    #[test]
    fn second_job_for_same_time_is_violation() {
        let found = |subjects| findings(checker, &history(subjects));
        assert_eq!(found(vec![at("a", "2:00"), at("b", "3:00"), at("c", ""), at("d", "")]), []);
        let expected = "b was created for 2:00, but nightly had already created a for that time";
        assert_eq!(found(vec![at("a", "2:00"), at("a", "2:00"), at("b", "2:00")]), [(3, expected.to_owned())]);
    }
}
