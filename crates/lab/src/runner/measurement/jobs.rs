//! Finds the Jobs that failed beside the measured workloads.

use squall_api::batch::v1::Job;
use squall_api::core::v1::Pod;
use squall_referee::history::World;

use super::pods::{describe_breakage, end_of_last_run, statuses};
use super::trace::FailedJob;
use crate::runner::program_logs::ProgramLog;

/// Returns the Jobs that have not succeeded.
pub fn failed_jobs(world: &World, logs: &[ProgramLog]) -> Vec<FailedJob> {
    let failed = |job: &Job| {
        let pods = || world.pods_of(&job.metadata.uid);
        let failure = describe_failure(job, pods());
        // A Job that gives up may have deleted its pods.
        let is_own = |log: &&ProgramLog| {
            pods().any(|pod| pod.metadata.name == log.pod)
                || log.pod.rsplit_once('-').is_some_and(|(prefix, _)| prefix == job.metadata.name)
        };
        (failure.is_some() || job.status.succeeded == 0).then(|| FailedJob {
            namespace: job.metadata.namespace.clone(),
            name: job.metadata.name.clone(),
            is_running: failure.is_none(),
            reason: failure.unwrap_or_else(|| "it does not finish in time".to_owned()),
            log: logs.iter().rfind(is_own).map(end_of_last_run).unwrap_or_default(),
        })
    };
    world.jobs().filter_map(failed).collect()
}

fn describe_failure<'a>(job: &Job, pods: impl Iterator<Item = &'a Pod>) -> Option<String> {
    let given_up = (job.status.conditions.iter())
        .find(|condition| matches!(&*condition.r#type, "FailureTarget" | "Failed") && condition.status == "True");
    if job.status.succeeded > 0 && given_up.is_none() {
        return None;
    }
    // Later containers come first, because their failure also stops the native sidecars.
    let breakage = (pods.flat_map(|pod| statuses(pod).rev()))
        .filter(|status| status.state.terminated.as_ref().is_none_or(|exit| exit.exit_code != 0))
        .find_map(describe_breakage);
    // A Job that gives up deletes its unfinished pods.
    breakage.or_else(|| given_up.map(|condition| condition.message.clone()))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn job_has_failed_unless_a_later_attempt_succeeded() {
        let given_up = json!({"conditions": [{"type": "Failed", "status": "True", "message": "backoff limit"}]});
        let exited = Some("container main exits with code 3");
        for (status, exit_codes, expected) in [
            (json!({}), vec![], None),
            (json!({}), vec![0], None),
            (json!({}), vec![3], exited),
            (json!({"succeeded": 1}), vec![3, 0], None),
            (given_up.clone(), vec![0, 3], exited),
            (given_up, vec![], Some("backoff limit")),
        ] {
            let pod = |code: &i32| {
                let container = json!({"name": "main", "state": {"terminated": {"exitCode": code}}});
                from_value(json!({"status": {"containerStatuses": [container]}})).unwrap()
            };
            let pods: Vec<Pod> = exit_codes.iter().map(pod).collect();
            let job: Job = from_value(json!({"status": status})).unwrap();
            assert_eq!(describe_failure(&job, pods.iter()).as_deref(), expected, "{status} {exit_codes:?}");
        }
    }

    #[test]
    fn sidecar_that_was_stopped_afterwards_is_not_the_cause() {
        let exited = |name: &str, code: i32| json!([{"name": name, "state": {"terminated": {"exitCode": code}}}]);
        let status = json!({"initContainerStatuses": exited("proxy", 143), "containerStatuses": exited("main", 3)});
        let pods: [Pod; 1] = [from_value(json!({"status": status})).unwrap()];
        assert_eq!(describe_failure(&Job::default(), pods.iter()).unwrap(), "container main exits with code 3");
    }
}
