//! Golden traces of the controller's writes while a Job's pods finish one by one. The order matches Kubernetes 1.36.

use std::sync::Arc;

use serde_json::{Value, json};
use squall_api::batch::v1::Job;
use squall_api::meta;
use squall_api::metav1::v1::Time;
use squall_server::Timing;

use super::backoff::Failures;
use super::pods::{COMPLETION_INDEX, TRACKING_FINALIZER};
use super::simulation::Simulation;
use super::{ObservedJob, plan};
use crate::runtime::Action;

/// Runs a Job and lets the controller settle after each step. Returns the simulation and its traces: one for the Job's
/// creation, then one for each step.
fn run(spec: &Value, steps: &[Step]) -> (Simulation, Vec<String>) {
    let mut sim = Simulation::new(spec);
    let mut traces = vec![sim.settle()];
    for step in steps {
        match *step {
            Exits(pod, exit_code) => sim.exit_pod(&pod.to_string(), exit_code),
            Deleted(pod) => sim.delete(&pod.to_string()),
            Waits(seconds) => sim.second += seconds,
        }
        traces.push(sim.settle());
    }
    (sim, traces)
}

#[derive(Clone, Copy)]
enum Step {
    Exits(usize, i32),
    Deleted(usize),
    Waits(i64),
}
use Step::{Deleted, Exits, Waits};

/// A trace lists pod creations (`+0`), finalizer removals (`~0`), pod deletions (`-0`) and status updates. A status
/// update is written as `active/succeeded/failed`, with uncounted pods after a plus.
#[test]
fn job_steps_match_kubernetes() {
    const DONE: &str = "SuccessCriteriaMet,Complete Completed";
    let exhausted = "0/0/1+1,FailureTarget ~1 0/0/2,FailureTarget,Failed BackoffLimitExceeded";
    let expired = ["0/0/0+1,FailureTarget -0 ~0 0/0/1,FailureTarget", "0/0/1,FailureTarget,Failed DeadlineExceeded"];
    for (spec, steps, expected) in [
        (
            json!({}),
            &[Exits(0, 0)][..],
            vec!["+0 1/0/0".to_owned(), format!("0/0+1/0,SuccessCriteriaMet ~0 0/1/0,{DONE}")],
        ),
        (
            json!({"backoffLimit": 1}),
            &[Exits(0, 1), Waits(9), Waits(1), Exits(1, 1)],
            ["+0 1/0/0", "0/0/0+1 ~0 0/0/1", "", "+1 1/0/1", exhausted].map(str::to_owned).to_vec(),
        ),
        (
            json!({"completions": 3, "parallelism": 2}),
            &[Exits(0, 0), Exits(1, 0)],
            ["+0 +1 2/0/0", "+2 2/0+1/0 ~0 2/1/0", "1/1+1/0 ~1 1/2/0"].map(str::to_owned).to_vec(),
        ),
        // A work queue: one success is enough, and the other pods run until they exit.
        (
            json!({"parallelism": 2}),
            &[Exits(0, 0), Exits(1, 1)],
            vec![
                "+0 +1 2/0/0".to_owned(),
                "1/0+1/0 ~0 1/1/0".to_owned(),
                format!("0/1/0+1,SuccessCriteriaMet ~1 0/1/1,{DONE}"),
            ],
        ),
        (
            json!({"activeDeadlineSeconds": 30}),
            &[Waits(29), Waits(1), Exits(0, 143)],
            ["+0 1/0/0", "", expired[0], expired[1]].map(str::to_owned).to_vec(),
        ),
        (
            json!({"completions": 3, "parallelism": 3, "completionMode": "Indexed",
                "successPolicy": {"rules": [{"succeededIndexes": "0"}]}}),
            &[Exits(0, 0), Exits(1, 143), Exits(2, 143)],
            vec![
                "+0 +1 +2 3/0/0".to_owned(),
                "0/1/0,SuccessCriteriaMet -1 -2 ~0 ~1 ~2".to_owned(),
                "0/1/0,SuccessCriteriaMet".to_owned(),
                format!("0/1/0,{DONE}"),
            ],
        ),
    ] {
        assert_eq!(run(&spec, steps).1, expected, "{spec}");
    }
}

#[test]
fn deleted_pod_is_replaced_according_to_replacement_policy() {
    let steps = [Deleted(0), Exits(0, 143), Waits(10)];
    for (policy, expected) in [
        ("TerminatingOrFailed", ["+0 1/0/0", "0/0/0+1 ~0 0/0/1", "0/0/1", "+1 1/0/1"]),
        ("Failed", ["+0 1/0/0", "0/0/0", "0/0/0+1 ~0 0/0/1", "+1 1/0/1"]),
    ] {
        assert_eq!(run(&json!({"podReplacementPolicy": policy}), &steps).1, expected, "{policy}");
    }
}

#[test]
fn suspend_deletes_pods_and_resume_restarts_deadline() {
    let (mut sim, _) = run(&json!({"activeDeadlineSeconds": 30}), &[]);
    sim.job.spec.suspend = Some(true);
    assert_eq!(sim.settle(), "~0 -0 0/0/0,Suspended Suspended");
    assert_eq!(sim.job.status.start_time, None);
    sim.stop_one();
    sim.second += 60;
    assert_eq!(sim.settle(), "0/0/0,Suspended", "no pod is terminating any more");
    sim.job.spec.suspend = Some(false);
    assert_eq!(sim.settle(), "+1 1/0/0 Resumed");
    assert_eq!(sim.job.status.start_time.unwrap().seconds, 160);
    assert_eq!(sim.requeue_after.map(|wait| wait.as_secs()), Some(30));
}

#[test]
fn failure_policy_applies_to_exit_codes() {
    let rule = |action: &str, code: i32| json!({"action": action, "onExitCodes": {"operator": "In", "values": [code]}});
    let spec = json!({"backoffLimit": 0, "podFailurePolicy": {"rules": [rule("Ignore", 1), rule("FailJob", 42)]}});
    let (sim, traces) = run(&spec, &[Exits(0, 1), Waits(10), Exits(1, 42)]);
    let last = "0/0/0+1,FailureTarget ~1 0/0/1,FailureTarget,Failed PodFailurePolicy";
    assert_eq!(traces, ["+0 1/0/0", "0/0/0 ~0", "+1 1/0/0", last]);
    let message = "Container main for pod default/1 failed with exit code 42 matching FailJob rule at index 1";
    assert_eq!(sim.job.status.conditions.last().unwrap().message, message);
}

#[test]
fn replacement_pod_inherits_index_failure_count() {
    let spec = json!({"completions": 2, "parallelism": 2, "completionMode": "Indexed", "backoffLimitPerIndex": 1});
    let (sim, traces) = run(&spec, &[Exits(0, 1), Waits(10), Exits(2, 1), Exits(1, 0)]);
    let last = "0/1/2,FailureTarget ~1 0/1/2,FailureTarget,Failed FailedIndexes";
    assert_eq!(traces, ["+0 +1 2/0/0", "1/0/0", "+2 2/0/0 2/0/0+1 ~0 2/0/1", "1/0/1+1 ~2 1/0/2", last]);
    assert_eq!(sim.job.status.failed_indexes.as_deref(), Some("0"));
    let pod = &sim.pods[2];
    let annotation = |name: &str| pod.metadata.annotations[name].as_str();
    assert_eq!((annotation(COMPLETION_INDEX), annotation("batch.kubernetes.io/job-index-failure-count")), ("0", "1"));
    assert_eq!((pod.metadata.generate_name.as_str(), pod.spec.hostname.as_str()), ("j-0-", "j-0"));
    assert_eq!(pod.metadata.labels[COMPLETION_INDEX], "0");
    let variable = &pod.spec.containers[0].env[0];
    let field = variable.value_from.as_ref().unwrap().field_ref.as_ref().unwrap();
    let path = "metadata.labels['batch.kubernetes.io/job-completion-index']";
    assert_eq!((variable.name.as_str(), field.field_path.as_str()), ("JOB_COMPLETION_INDEX", path));
}

#[test]
fn exceeding_max_failed_indexes_fails_job() {
    let spec = json!({"completions": 3, "parallelism": 3, "completionMode": "Indexed", "backoffLimitPerIndex": 0,
        "maxFailedIndexes": 1});
    let (sim, _) = run(&spec, &[Exits(0, 1), Exits(2, 1), Exits(1, 143)]);
    assert_eq!((sim.reason(), sim.job.status.failed_indexes.as_deref()), ("MaxFailedIndexesExceeded", Some("0,2")));
}

#[test]
fn orphan_is_adopted_and_unselected_pod_is_released() {
    let (mut sim, _) = run(&json!({"parallelism": 1}), &[]);
    let pod = &mut sim.pods[0].metadata;
    pod.owner_references.clear();
    pod.finalizers.clear();
    assert_eq!(sim.settle(), "", "the pod is adopted, not replaced");
    let pod = &mut sim.pods[0].metadata;
    assert_eq!(meta::controller_of(pod), Some(&meta::controller_reference(&sim.job)));
    assert_eq!(pod.finalizers, [TRACKING_FINALIZER]);
    pod.labels.clear();
    assert_eq!(sim.settle(), "~0 +1");
    let pod = &sim.pods[0].metadata;
    assert!(pod.owner_references.is_empty() && pod.finalizers.is_empty(), "{pod:?}");
}

#[test]
fn terminating_job_removes_pod_finalizers() {
    let (mut sim, _) = run(&json!({}), &[]);
    sim.job.metadata.deletion_timestamp = Some(Time { seconds: 100, nanos: 0 });
    assert_eq!(sim.settle(), "~0");
}

#[test]
fn pod_creation_failure_does_not_block_other_actions() {
    let (mut sim, _) = run(&json!({"completions": 2, "parallelism": 2}), &[]);
    sim.exit_pod("0", 0);
    sim.pods.pop();
    let pods = sim.pods.iter().cloned().map(Arc::new).collect();
    let failure = Some("exceeded quota".to_owned());
    let observed = ObservedJob { job: sim.job.clone(), pods, failures: Failures::default(), started_at: None, failure };
    let actions = plan::plan(&observed, &Timing::KUBERNETES, sim.now()).actions;
    let [Action::UpdateStatus(job), Action::Concurrent(_), Action::SlowStart(new)] = &actions[..] else {
        unreachable!("{actions:?}")
    };
    let status = Job::try_from(job.as_ref().clone()).unwrap().status;
    assert_eq!((status.active, new.len()), (0, 1));
}

#[test]
fn index_with_a_succeeded_and_a_failed_pod_succeeds() {
    let (mut sim, _) = run(&json!({"completions": 1, "completionMode": "Indexed", "backoffLimitPerIndex": 0}), &[]);
    let mut duplicate = sim.pods[0].clone();
    duplicate.metadata.uid = "duplicate".to_owned();
    sim.pods.push(duplicate);
    sim.exit_pod("0", 0);
    sim.exit_pod("duplicate", 1);
    sim.settle();
    assert!(sim.counts().ends_with(",Complete"), "{}", sim.counts());
}
