//! Golden traces of the controller's writes while a Job's pods finish one by one. The order matches Kubernetes 1.36.

use std::sync::Arc;

use serde_json::{Value, json};
use squall_api::batch::v1::Job;
use squall_api::meta;
use squall_api::metav1::v1::Time;
use squall_process::Timing;

use super::backoff::Failures;
use super::pods::{INDEX, TRACKING};
use super::world::World;
use super::{Work, plan};
use crate::runtime::Action;

/// Runs a Job and lets the controller settle after each step. Returns the simulation and one trace per step, after the
/// initial trace.
fn played(spec: &Value, steps: &[Step]) -> (World, Vec<String>) {
    let mut world = World::new(spec);
    let mut traces = vec![world.settle()];
    for step in steps {
        match *step {
            Ends(pod, exit_code) => world.end(&pod.to_string(), exit_code),
            Deleted(pod) => world.delete(&pod.to_string()),
            Passes(seconds) => world.second += seconds,
        }
        traces.push(world.settle());
    }
    (world, traces)
}

#[derive(Clone, Copy)]
enum Step {
    Ends(usize, i32),
    Deleted(usize),
    Passes(i64),
}
use Step::{Deleted, Ends, Passes};

/// A trace lists created pods (`+0`), status updates (active/succeeded/failed, with uncounted pods after a plus),
/// finalizer removals (`~0`) and deletions (`-0`).
#[test]
fn a_job_takes_the_steps_of_kubernetes() {
    const DONE: &str = "SuccessCriteriaMet,Complete Completed";
    let exhausted = "0/0/1+1,FailureTarget ~1 0/0/2,FailureTarget,Failed BackoffLimitExceeded";
    let expired = ["0/0/0+1,FailureTarget -0 ~0 0/0/1,FailureTarget", "0/0/1,FailureTarget,Failed DeadlineExceeded"];
    for (spec, steps, expected) in [
        (
            json!({}),
            &[Ends(0, 0)][..],
            vec!["+0 1/0/0".to_owned(), format!("0/0+1/0,SuccessCriteriaMet ~0 0/1/0,{DONE}")],
        ),
        (
            json!({"backoffLimit": 1}),
            &[Ends(0, 1), Passes(9), Passes(1), Ends(1, 1)],
            ["+0 1/0/0", "0/0/0+1 ~0 0/0/1", "", "+1 1/0/1", exhausted].map(str::to_owned).to_vec(),
        ),
        (
            json!({"completions": 3, "parallelism": 2}),
            &[Ends(0, 0), Ends(1, 0)],
            ["+0 +1 2/0/0", "+2 2/0+1/0 ~0 2/1/0", "1/1+1/0 ~1 1/2/0"].map(str::to_owned).to_vec(),
        ),
        // A work queue: one success is enough, and the other pods run until they exit.
        (
            json!({"parallelism": 2}),
            &[Ends(0, 0), Ends(1, 1)],
            vec![
                "+0 +1 2/0/0".to_owned(),
                "1/0+1/0 ~0 1/1/0".to_owned(),
                format!("0/1/0+1,SuccessCriteriaMet ~1 0/1/1,{DONE}"),
            ],
        ),
        (
            json!({"activeDeadlineSeconds": 30}),
            &[Passes(29), Passes(1), Ends(0, 143)],
            ["+0 1/0/0", "", expired[0], expired[1]].map(str::to_owned).to_vec(),
        ),
        (
            json!({"completions": 3, "parallelism": 3, "completionMode": "Indexed",
                "successPolicy": {"rules": [{"succeededIndexes": "0"}]}}),
            &[Ends(0, 0), Ends(1, 143), Ends(2, 143)],
            vec![
                "+0 +1 +2 3/0/0".to_owned(),
                "0/1/0,SuccessCriteriaMet -1 -2 ~0 ~1 ~2".to_owned(),
                "0/1/0,SuccessCriteriaMet".to_owned(),
                format!("0/1/0,{DONE}"),
            ],
        ),
    ] {
        assert_eq!(played(&spec, steps).1, expected, "{spec}");
    }
}

#[test]
fn a_deleted_pod_is_replaced_at_once_or_when_it_has_ended() {
    let steps = [Deleted(0), Ends(0, 143), Passes(10)];
    for (policy, expected) in [
        ("TerminatingOrFailed", ["+0 1/0/0", "0/0/0+1 ~0 0/0/1", "0/0/1", "+1 1/0/1"]),
        ("Failed", ["+0 1/0/0", "0/0/0", "0/0/0+1 ~0 0/0/1", "+1 1/0/1"]),
    ] {
        assert_eq!(played(&json!({"podReplacementPolicy": policy}), &steps).1, expected, "{policy}");
    }
}

#[test]
fn a_suspended_job_loses_its_pods_and_begins_anew() {
    let (mut world, _) = played(&json!({"activeDeadlineSeconds": 30}), &[]);
    world.job.spec.suspend = Some(true);
    assert_eq!(world.settle(), "~0 -0 0/0/0,Suspended Suspended");
    assert_eq!(world.job.status.start_time, None);
    world.stop_one();
    world.second += 60;
    assert_eq!(world.settle(), "0/0/0,Suspended", "no pod is terminating any more");
    world.job.spec.suspend = Some(false);
    assert_eq!(world.settle(), "+1 1/0/0 Resumed");
    assert_eq!(world.job.status.start_time.unwrap().seconds, 160);
    assert_eq!(world.wake_after.map(|wait| wait.as_secs()), Some(30));
}

#[test]
fn a_failure_policy_decides_what_an_exit_code_means() {
    let rule = |action: &str, code: i32| json!({"action": action, "onExitCodes": {"operator": "In", "values": [code]}});
    let spec = json!({"backoffLimit": 0, "podFailurePolicy": {"rules": [rule("Ignore", 1), rule("FailJob", 42)]}});
    let (world, traces) = played(&spec, &[Ends(0, 1), Passes(10), Ends(1, 42)]);
    let last = "0/0/0+1,FailureTarget ~1 0/0/1,FailureTarget,Failed PodFailurePolicy";
    assert_eq!(traces, ["+0 1/0/0", "0/0/0 ~0", "+1 1/0/0", last]);
    let message = "Container main for pod default/1 failed with exit code 42 matching FailJob rule at index 1";
    assert_eq!(world.job.status.conditions.last().unwrap().message, message);
}

#[test]
fn a_new_pod_takes_over_the_failures_of_its_index() {
    let spec = json!({"completions": 2, "parallelism": 2, "completionMode": "Indexed", "backoffLimitPerIndex": 1});
    let (world, traces) = played(&spec, &[Ends(0, 1), Passes(10), Ends(2, 1), Ends(1, 0)]);
    let last = "0/1/2,FailureTarget ~1 0/1/2,FailureTarget,Failed FailedIndexes";
    assert_eq!(traces, ["+0 +1 2/0/0", "1/0/0", "+2 2/0/0 2/0/0+1 ~0 2/0/1", "1/0/1+1 ~2 1/0/2", last]);
    assert_eq!(world.job.status.failed_indexes.as_deref(), Some("0"));
    let pod = &world.pods[2];
    let annotation = |name: &str| pod.metadata.annotations[name].as_str();
    assert_eq!((annotation(INDEX), annotation("batch.kubernetes.io/job-index-failure-count")), ("0", "1"));
    assert_eq!((pod.metadata.generate_name.as_str(), pod.spec.hostname.as_str()), ("j-0-", "j-0"));
    assert_eq!(pod.metadata.labels[INDEX], "0");
    let variable = &pod.spec.containers[0].env[0];
    let field = variable.value_from.as_ref().unwrap().field_ref.as_ref().unwrap();
    let path = "metadata.labels['batch.kubernetes.io/job-completion-index']";
    assert_eq!((variable.name.as_str(), field.field_path.as_str()), ("JOB_COMPLETION_INDEX", path));
}

#[test]
fn too_many_failed_indexes_end_the_job() {
    let spec = json!({"completions": 3, "parallelism": 3, "completionMode": "Indexed", "backoffLimitPerIndex": 0,
        "maxFailedIndexes": 1});
    let (world, _) = played(&spec, &[Ends(0, 1), Ends(2, 1), Ends(1, 143)]);
    assert_eq!((world.reason(), world.job.status.failed_indexes.as_deref()), ("MaxFailedIndexesExceeded", Some("0,2")));
}

#[test]
fn a_pod_without_a_controller_is_adopted_and_one_that_is_not_selected_is_let_go() {
    let (mut world, _) = played(&json!({"parallelism": 1}), &[]);
    let pod = &mut world.pods[0].metadata;
    pod.owner_references.clear();
    pod.finalizers.clear();
    assert_eq!(world.settle(), "", "the pod is adopted, not replaced");
    let pod = &mut world.pods[0].metadata;
    assert_eq!(meta::controller_of(pod), Some(&meta::controller_reference(&world.job)));
    assert_eq!(pod.finalizers, [TRACKING]);
    pod.labels.clear();
    assert_eq!(world.settle(), "~0 +1");
    let pod = &world.pods[0].metadata;
    assert!(pod.owner_references.is_empty() && pod.finalizers.is_empty(), "{pod:?}");
}

#[test]
fn a_job_that_is_being_deleted_holds_no_pod() {
    let (mut world, _) = played(&json!({}), &[]);
    world.job.metadata.deletion_timestamp = Some(Time { seconds: 100, nanos: 0 });
    assert_eq!(world.settle(), "~0");
}

#[test]
fn pods_that_cannot_be_created_hold_up_nothing() {
    let (mut world, _) = played(&json!({"completions": 2, "parallelism": 2}), &[]);
    world.end("0", 0);
    world.pods.pop();
    let pods = world.pods.iter().cloned().map(Arc::new).collect();
    let failure = Some("exceeded quota".to_owned());
    let work = Work { job: world.job.clone(), pods, failures: Failures::default(), begun: None, failure };
    let actions = plan::plan(&work, &Timing::KUBERNETES, world.now()).actions;
    let [Action::UpdateStatus(job), Action::AtOnce(_), Action::Together(new)] = &actions[..] else {
        unreachable!("{actions:?}")
    };
    let status = Job::try_from(job.as_ref().clone()).unwrap().status;
    assert_eq!((status.active, new.len()), (0, 1));
}
