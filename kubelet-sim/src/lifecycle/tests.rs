//! Tests of the actions, status and events that are computed for pods at given times.

use std::time::Duration;

use serde_json::{Value, json};
use squall_api::metav1::v1::Time;
use squall_api::{Kind, Object};
use squall_server::Timing;

use super::*;

const ADDRESSES: Addresses<'static> = Addresses { pod_ip: "127.64.64.2", host_ip: "127.64.64.1" };

pub fn pod_of(spec: Value) -> Pod {
    let json = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "kubia", "namespace": "default", "uid": "u"}, "spec": spec});
    Pod::try_from(Object::from_json(Kind::Pod, json).unwrap()).unwrap()
}

fn pod(restart_policy: &str) -> Pod {
    pod_of(json!({"restartPolicy": restart_policy, "containers": [{"name": "nodejs", "image": "x"}]}))
}

/// Builds a pod with an init container, a sidecar and a main container.
fn pod_with_sidecar(restart_policy: &str) -> Pod {
    pod_of(json!({"restartPolicy": restart_policy, "containers": [{"name": "main", "image": "x"}],
        "initContainers": [{"name": "init", "image": "x"}, {"name": "side", "image": "x", "restartPolicy": "Always"}]}))
}

pub fn deleted(mut pod: Pod, grace: i64) -> Pod {
    pod.metadata.deletion_timestamp = Some(Time { seconds: 130, nanos: 0 });
    pod.metadata.deletion_grace_period_seconds = Some(grace);
    pod
}

/// Builds an attempt (one run of a container). If `exit` is `(code, second)`, the attempt ran for one second and exited
/// with `code` at `second`.
pub fn attempt(number: i32, exit: Option<(i32, i64)>) -> cri::Container {
    let nanos = 1_000_000_000;
    let started_at = exit.map_or(0, |(_, second)| (second - 1) * nanos);
    let exit = exit.map(|(code, second)| {
        let reason = "Error".to_owned();
        cri::Exit { code, finished_at: second * nanos, reason, message: String::new() }
    });
    cri::Container {
        id: number.to_string(),
        name: "nodejs".to_owned(),
        image: "x".to_owned(),
        attempt: number,
        started_at,
        exit,
        ..cri::Container::default()
    }
}

pub fn view_with_image() -> ContainerView {
    ContainerView { image: Image::Present, ready: true, started: true, ..ContainerView::default() }
}

pub fn view_with(current: cri::Container) -> ContainerView {
    ContainerView { current: Some(current), ..view_with_image() }
}

pub fn decide_at(pod: &Pod, views: &[ContainerView], second: i64) -> Decision {
    decide(pod, views, ADDRESSES, &Timing::KUBERNETES, Timestamp::from_second(second).unwrap())
}

fn decide_single(pod: &Pod, view: &ContainerView, second: i64) -> Decision {
    decide_at(pod, std::slice::from_ref(view), second)
}

/// Builds a termination at `stage` whose grace period started at second `since`.
fn termination(stage: TerminationStage, since: i64, grace: u64) -> Termination {
    Termination { stage, since: Timestamp::from_second(since).unwrap(), grace: Duration::from_secs(grace) }
}

/// Returns the index and the remaining grace period, in seconds, of each container that is signalled.
pub fn signalled(decision: &Decision, second: i64) -> Vec<(usize, u64)> {
    let now = Timestamp::from_second(second).unwrap();
    let ends = decision.actions.iter().filter_map(|action| match action {
        Action::Terminate(index, termination) if termination.stage == TerminationStage::Signalled => {
            Some((*index, termination.remaining_grace(&Timing::KUBERNETES, now).as_secs()))
        }
        _ => None,
    });
    ends.collect()
}

pub fn waiting_reason(decision: &Decision) -> String {
    decision.status.container_statuses[0]
        .state
        .waiting
        .as_ref()
        .map(|waiting| waiting.reason.clone())
        .unwrap_or_default()
}

pub fn condition<'a>(decision: &'a Decision, kind: &str) -> (&'a str, &'a str, &'a str) {
    let found = decision.status.conditions.iter().find(|condition| condition.r#type == kind).unwrap();
    (&found.status, &found.reason, &found.message)
}

#[test]
fn pod_is_pulled_then_started_then_running() {
    let pod = pod("Always");
    let first = decide_single(&pod, &ContainerView::default(), 1);
    assert_eq!((first.actions.as_slice(), first.status.phase.as_str()), (&[Action::Pull(0)][..], "Pending"));
    assert_eq!(waiting_reason(&first), "ContainerCreating");
    assert_eq!(decide_single(&pod, &view_with_image(), 1).actions, [Action::Start(0, 0)]);
    assert!(
        decide_single(&pod, &ContainerView { start_step: StartStep::Starting, ..view_with_image() }, 1)
            .actions
            .is_empty()
    );
    let running = decide_single(&pod, &view_with(attempt(0, None)), 2);
    assert_eq!((running.actions.len(), running.status.phase.as_str()), (0, "Running"));
    assert_eq!(condition(&running, "Ready").0, "True");
    let unready = decide_single(&pod, &ContainerView { ready: false, ..view_with(attempt(0, None)) }, 2);
    assert_eq!(
        condition(&unready, "Ready"),
        ("False", "ContainersNotReady", "containers with unready status: [nodejs]")
    );
    let starting = decide_single(&pod, &ContainerView { started: false, ..view_with(attempt(0, None)) }, 2);
    assert_eq!(starting.status.container_statuses[0].started, Some(false));
    assert_eq!(condition(&starting, "Ready").0, "False", "the pod is not ready until its startup probe succeeds");
}

/// Builds a container that crashed `times` times in a row, each time after one second.
fn crashed(times: i32) -> ContainerView {
    let mut view = view_with_image();
    for number in 0..times {
        view.set_current(attempt(number, Some((1, 100))));
        view.image = Image::Present;
    }
    view
}

#[test]
fn restart_backoff_doubles_up_to_limit() {
    let pod = pod("Always");
    assert_eq!(decide_single(&pod, &crashed(1), 100).actions, [Action::Start(0, 1)], "the first restart is immediate");
    for (times, wait) in [(2, 10), (3, 20), (4, 40), (7, 300), (40, 300)] {
        let early = decide_single(&pod, &crashed(times), 100 + wait - 1);
        assert_eq!((early.actions.len(), early.wake_at.unwrap().as_second()), (0, 100 + wait), "{times}");
        assert_eq!(waiting_reason(&early), "CrashLoopBackOff");
        assert_eq!(early.status.phase, "Running");
        assert_eq!(decide_single(&pod, &crashed(times), 100 + wait).actions, [Action::Start(0, times)]);
    }
}

#[test]
fn crash_loop_event_is_recorded_once() {
    let mut pod = pod("Always");
    let first = decide_single(&pod, &crashed(6), 101);
    assert_eq!(first.events[0].message, "Back-off restarting failed container nodejs in pod kubia_default(u)");
    let waiting = first.status.container_statuses[0].state.waiting.clone().unwrap();
    assert_eq!(waiting.message, "back-off 2m40s restarting failed container=nodejs pod=kubia_default(u)");
    pod.status = first.status;
    assert!(decide_single(&pod, &crashed(6), 102).events.is_empty());
}

#[test]
fn long_run_resets_restart_backoff() {
    let mut view = crashed(5);
    let mut long = attempt(5, Some((1, 1_000)));
    long.started_at = 0;
    view.set_current(long);
    view.image = Image::Present;
    assert_eq!(
        decide_single(&pod("Always"), &view, 1_000).actions,
        [Action::Start(0, 6)],
        "the container ran for more than ten minutes"
    );
}

#[test]
fn restart_policy_determines_phase_after_exit() {
    for (policy, code, phase) in
        [("Never", 0, "Succeeded"), ("Never", 1, "Failed"), ("OnFailure", 0, "Succeeded"), ("OnFailure", 1, "Running")]
    {
        let decision = decide_single(&pod(policy), &view_with(attempt(1, Some((code, 100)))), 100);
        assert_eq!(decision.status.phase, phase, "{policy} {code}");
        let reason = if phase == "Succeeded" { "PodCompleted" } else { condition(&decision, "Ready").1 };
        assert_eq!(condition(&decision, "ContainersReady").1, reason);
    }
}

#[test]
fn deleted_pod_is_stopped_then_removed() {
    let terminating = deleted(pod("Always"), 30);
    let running = view_with(attempt(0, None));
    let first = decide_single(&terminating, &running, 100);
    assert_eq!(signalled(&first, 100), [(0, 30)]);
    assert_eq!(first.events[0].message, "Stopping container nodejs");
    let stopping = ContainerView { termination: Some(termination(TerminationStage::Signalled, 100, 30)), ..running };
    assert!(decide_single(&terminating, &stopping, 110).actions.is_empty());
    let sooner = decide_single(&deleted(pod("Always"), 1), &stopping, 110);
    assert_eq!(signalled(&sooner, 110), [(0, 2)], "the pod was deleted again with a shorter grace period");
    assert!(
        decide_single(&deleted(pod("Always"), 25), &stopping, 110).actions.is_empty(),
        "only 20 s of the old grace period remain"
    );
    assert!(sooner.events.is_empty());
    let exited = view_with(attempt(0, Some((0, 101))));
    let tearing_down = decide_single(&terminating, &exited, 102);
    assert_eq!(
        (tearing_down.actions.len(), tearing_down.wake_at.is_some(), tearing_down.status.phase.as_str()),
        (0, true, "Succeeded")
    );
    assert_eq!(decide_single(&terminating, &exited, 50).actions, [Action::Finish], "the clock was set back");
    let last = decide_single(&terminating, &exited, 103);
    assert_eq!((last.actions, last.status.phase.as_str()), (vec![Action::Finish], "Succeeded"));
}

#[test]
fn pod_deleted_before_start_is_removed_immediately() {
    let terminating = deleted(pod("Always"), 30);
    let pulling = ContainerView { start_step: StartStep::Pulling, ..ContainerView::default() };
    let gone = decide_single(&terminating, &pulling, 100);
    assert_eq!((gone.actions, gone.status.phase.as_str()), (vec![Action::Finish], "Failed"));
    let starting = ContainerView { start_step: StartStep::Starting, ..view_with_image() };
    assert!(
        decide_single(&terminating, &starting, 100).actions.is_empty(),
        "a container that is starting has to be stopped first"
    );
}

#[test]
fn failed_image_pull_is_retried_after_backoff() {
    let mut pod = pod("Always");
    let second = |second| Timestamp::from_second(second).unwrap();
    let failure = |reason| Failure {
        reason,
        message: "not found".to_owned(),
        since: second(100),
        retry_at: second(110),
        failures: 1,
    };
    let failed = |reason| ContainerView { image: Image::Failed(failure(reason)), ..ContainerView::default() };
    let early = decide_single(&pod, &failed("ErrImagePull"), 100);
    assert_eq!((waiting_reason(&early).as_str(), early.wake_at), ("ErrImagePull", Some(second(102))));
    let late = decide_single(&pod, &failed("ErrImagePull"), 102);
    assert_eq!((waiting_reason(&late).as_str(), late.wake_at), ("ImagePullBackOff", Some(second(110))));
    let events: Vec<&str> = late.events.iter().map(|event| event.message.as_str()).collect();
    assert_eq!(events, ["Back-off pulling image \"x\"", "Error: ImagePullBackOff"]);
    pod.status = late.status;
    assert!(decide_single(&pod, &failed("ErrImagePull"), 103).events.is_empty());
    assert_eq!(decide_single(&pod, &failed("ErrImagePull"), 110).actions, [Action::Pull(0)]);
    let never = decide_single(&pod, &failed("ErrImageNeverPull"), 105);
    assert_eq!((waiting_reason(&never).as_str(), never.wake_at), ("ErrImageNeverPull", Some(second(110))));
}

#[test]
fn unhealthy_container_is_stopped_with_probe_grace_period() {
    let unhealthy = |kind, grace_seconds| ContainerView {
        unhealthy: Some(Unhealthy::Probe { kind, grace_seconds }),
        ..view_with(attempt(0, None))
    };
    let liveness = decide_single(&pod("Always"), &unhealthy(ProbeKind::Liveness, Some(5)), 100);
    assert_eq!(signalled(&liveness, 100), [(0, 5)]);
    assert_eq!(liveness.events[0].message, "Container nodejs failed liveness probe, will be restarted");
    let startup = decide_single(&pod("Always"), &unhealthy(ProbeKind::Startup, None), 100);
    assert_eq!(signalled(&startup, 100), [(0, 30)]);
    assert_eq!(startup.events[0].message, "Container nodejs failed startup probe, will be restarted");
    let last = decide_single(&pod("Never"), &unhealthy(ProbeKind::Liveness, None), 100);
    assert_eq!(last.events[0].message, "Container nodejs failed liveness probe");
    // As in Kubernetes, the container restarts even though it exited with code 0.
    for (policy, restarts) in [("OnFailure", true), ("Never", false)] {
        let mut exited = unhealthy(ProbeKind::Liveness, None);
        exited.current = Some(attempt(0, Some((0, 100))));
        exited.termination = Some(termination(TerminationStage::Signalled, 90, 30));
        assert_eq!(decide_single(&pod(policy), &exited, 100).actions.len(), usize::from(restarts), "{policy}");
    }
}

#[test]
fn image_change_restarts_container_immediately() {
    let mut view = crashed(5);
    view.set_current(attempt(5, None));
    let mut pod = pod("Always");
    pod.spec.containers[0].image = "y".to_owned();
    let changed = decide_single(&pod, &view, 100);
    assert_eq!(signalled(&changed, 100), [(0, 30)]);
    assert_eq!(changed.events[0].message, "Container nodejs definition changed, will be restarted");
}

#[test]
fn init_containers_run_in_order_and_sidecars_keep_running() {
    let pod = pod_with_sidecar("Always");
    let nothing = ContainerView::default;
    let first = decide_at(&pod, &[nothing(), nothing(), nothing()], 1);
    assert_eq!(first.actions, [Action::Pull(0)]);
    assert_eq!(waiting_reason(&first), "PodInitializing");
    assert_eq!(
        condition(&first, "Initialized"),
        ("False", "ContainersNotInitialized", "containers with incomplete status: [init side]")
    );
    let done = view_with(attempt(0, Some((0, 2))));
    assert_eq!(decide_at(&pod, &[done.clone(), nothing(), nothing()], 3).actions, [Action::Pull(1)]);
    let side = ContainerView { started: false, ..view_with(attempt(0, None)) };
    assert!(
        decide_at(&pod, &[done.clone(), side.clone(), nothing()], 3).actions.is_empty(),
        "the sidecar has not started yet"
    );
    let side = ContainerView { started: true, ..side };
    let started = decide_at(&pod, &[done.clone(), side.clone(), nothing()], 3);
    assert_eq!((started.actions.as_slice(), condition(&started, "Initialized").0), (&[Action::Pull(2)][..], "True"));
    let running = decide_at(&pod, &[done.clone(), side.clone(), view_with(attempt(0, None))], 4);
    assert_eq!((running.actions.len(), running.status.phase.as_str()), (0, "Running"));
    assert_eq!(condition(&running, "Ready").0, "True");
    let unready = ContainerView { ready: false, ..side };
    let not_ready = decide_at(&pod, &[done, unready, view_with(attempt(0, None))], 4);
    assert_eq!(condition(&not_ready, "ContainersReady").2, "containers with unready status: [side]");
}

#[test]
fn failed_init_container_restarts_or_fails_pod() {
    let failed = view_with(attempt(0, Some((1, 2))));
    let nothing = ContainerView::default;
    assert_eq!(
        decide_at(&pod_with_sidecar("Always"), &[failed.clone(), nothing(), nothing()], 3).actions,
        [Action::Start(0, 1)]
    );
    let never = decide_at(&pod_with_sidecar("Never"), &[failed, nothing(), nothing()], 3);
    assert_eq!((never.actions.len(), never.status.phase.as_str()), (0, "Failed"));
}

#[test]
fn pod_succeeds_only_after_sidecars_exit() {
    let done = view_with(attempt(0, Some((0, 2))));
    let side = view_with(attempt(0, None));
    let exited = view_with(attempt(0, Some((0, 6))));
    let completed = decide_at(&pod_with_sidecar("Never"), &[done.clone(), side, exited.clone()], 7);
    assert_eq!(signalled(&completed, 7), [(1, 30)], "the application has completed on its own");
    assert_eq!(completed.status.phase, "Running");
    assert_eq!(
        decide_at(&pod_with_sidecar("Never"), &[done.clone(), exited.clone(), exited.clone()], 8).status.phase,
        "Succeeded"
    );
    let all = decide_at(&deleted(pod_with_sidecar("Always"), 30), &[done, exited.clone(), exited], 8);
    assert_eq!((all.actions, all.status.phase.as_str()), (vec![Action::Finish], "Succeeded"));
}

#[test]
fn containers_start_in_order_after_post_start_hooks() {
    let hook = json!({"postStart": {"sleep": {"seconds": 20}}});
    let pod = pod_of(json!({"restartPolicy": "Always", "containers": [
        {"name": "a", "image": "x", "lifecycle": hook}, {"name": "b", "image": "x"}]}));
    assert_eq!(decide_at(&pod, &[view_with_image(), view_with_image()], 1).actions, [Action::Start(0, 0)]);
    let in_hook = ContainerView { start_step: StartStep::PostStart, ..view_with(attempt(0, None)) };
    let waits = decide_at(&pod, &[in_hook.clone(), view_with_image()], 2);
    assert!(waits.actions.is_empty());
    let status = &waits.status.container_statuses[0];
    assert_eq!(
        (waiting_reason(&waits).as_str(), status.ready, status.container_id.as_str()),
        ("ContainerCreating", false, "")
    );
    assert_eq!((waits.status.phase.as_str(), condition(&waits, "Ready").0), ("Pending", "False"));
    let up = view_with(attempt(0, None));
    let then = decide_at(&pod, &[up.clone(), view_with_image()], 21);
    assert_eq!((then.actions.as_slice(), then.status.phase.as_str()), (&[Action::Start(1, 0)][..], "Pending"));
    assert_eq!(decide_at(&pod, &[up.clone(), up], 22).status.phase, "Running");
    // A failed hook stops its container with the pod's grace period, and the next container keeps waiting.
    let failed = ContainerView { unhealthy: Some(Unhealthy::PostStart), ..in_hook.clone() };
    let ends = decide_at(&pod, &[failed, view_with_image()], 22);
    assert_eq!((signalled(&ends, 22), ends.events[0].message.as_str()), (vec![(0, 30)], "FailedPostStartHook"));
    let exited = ContainerView { hook_failure: Some("no".to_owned()), ..view_with(attempt(0, Some((137, 52)))) };
    let again = decide_at(&pod, &[exited, view_with_image()], 52);
    assert_eq!(
        (again.actions.as_slice(), waiting_reason(&again).as_str()),
        (&[Action::Start(0, 1)][..], "PostStartHookError")
    );
    // A deleted pod does not wait for its hooks.
    assert_eq!(signalled(&decide_at(&deleted(pod, 30), &[in_hook, view_with_image()], 2), 2), [(0, 30)]);
}

#[test]
fn readiness_gate_blocks_ready_and_is_preserved() {
    let mut pod = pod_of(json!({"restartPolicy": "Always", "containers": [{"name": "nodejs", "image": "x"}],
        "readinessGates": [{"conditionType": "example.com/lb"}]}));
    let view = view_with(attempt(0, None));
    let closed = decide_single(&pod, &view, 1);
    let message = "corresponding condition of pod readiness gate \"example.com/lb\" does not exist.";
    assert_eq!(condition(&closed, "Ready"), ("False", "ReadinessGatesNotReady", message));
    assert_eq!(condition(&closed, "ContainersReady").0, "True");
    pod.status.conditions.push(squall_api::core::v1::PodCondition {
        r#type: "example.com/lb".to_owned(),
        status: "True".to_owned(),
        ..Default::default()
    });
    let open = decide_single(&pod, &view, 2);
    assert_eq!(condition(&open, "Ready").0, "True");
    assert_eq!(condition(&open, "example.com/lb").0, "True", "conditions of other writers stay as they are");
}

#[test]
fn start_failure_is_shown_and_retried() {
    let failure = Failure {
        reason: "RunContainerError",
        message: "address in use".to_owned(),
        since: Timestamp::from_second(100).unwrap(),
        retry_at: Timestamp::from_second(110).unwrap(),
        failures: 1,
    };
    let view = ContainerView { start_failure: Some(failure), ..view_with_image() };
    let decision = decide_single(&pod("Always"), &view, 105);
    assert_eq!((waiting_reason(&decision).as_str(), decision.actions.len()), ("RunContainerError", 0));
    assert_eq!(decide_single(&pod("Always"), &view, 110).actions, [Action::Start(0, 0)]);
}

#[test]
fn active_deadline_fails_pod_and_stops_containers() {
    let mut pod = pod("Always");
    pod.spec.active_deadline_seconds = Some(60);
    pod.status.start_time = Some(Time { seconds: 100, nanos: 0 });
    let running_view = view_with(attempt(0, None));
    let before = decide_single(&pod, &running_view, 159);
    assert_eq!((before.status.phase.as_str(), before.actions.len()), ("Running", 0));
    assert_eq!(before.wake_at, Some(Timestamp::from_second(160).unwrap()));
    let after = decide_single(&pod, &running_view, 160);
    assert_eq!((after.status.phase.as_str(), after.status.reason.as_str()), ("Failed", "DeadlineExceeded"));
    assert_eq!(signalled(&after, 160), [(0, 30)]);
    let events: Vec<_> = after.events.iter().map(|event| (event.container, event.reason)).collect();
    assert_eq!(events, [(None, "DeadlineExceeded"), (Some(0), "Killing")]);
    pod.status = after.status;
    let exited = decide_single(&pod, &view_with(attempt(0, Some((137, 161)))), 999);
    assert_eq!((exited.status.phase.as_str(), exited.actions.len(), exited.events.len()), ("Failed", 0, 0));
    // A pod that completed before the deadline keeps its phase.
    let mut done = pod_of(
        json!({"restartPolicy": "Never", "activeDeadlineSeconds": 60, "containers": [{"name": "c", "image": "x"}]}),
    );
    done.status.start_time = Some(Time { seconds: 100, nanos: 0 });
    done.status.phase = "Succeeded".to_owned();
    assert_eq!(decide_single(&done, &view_with(attempt(0, Some((0, 110)))), 999).status.phase, "Succeeded");
}

/// As in Kubernetes, a pod that has run stays `Running` after a node restart, and its container restarts are counted.
#[test]
fn pod_stays_running_and_reruns_init_containers_after_node_restart() {
    let lost = view_with(attempt(0, Some((137, 9))));
    let decision = decide_at(&pod("Always"), std::slice::from_ref(&lost), 10);
    assert_eq!((decision.actions, decision.status.phase.as_str()), (vec![Action::Start(0, 1)], "Running"));
    let pod = pod_of(json!({"restartPolicy": "Always", "containers": [{"name": "nodejs", "image": "x"}],
        "initContainers": [{"name": "init", "image": "x"}]}));
    let before = decide_at(&pod, &[view_with_image(), lost.clone()], 10);
    assert_eq!((before.actions, before.status.phase.as_str()), (vec![Action::Start(0, 0)], "Running"));
    let after = decide_at(&pod, &[view_with(attempt(0, Some((0, 11)))), lost], 12);
    assert_eq!(after.actions, [Action::Start(1, 1)]);
}

/// Jobs rely on this: a finished pod never runs again, even if its node has lost its state.
#[test]
fn terminal_phase_is_final() {
    for phase in ["Succeeded", "Failed"] {
        let mut pod = pod_with_sidecar("Always");
        pod.status.phase = phase.to_owned();
        let nothing = ContainerView::default;
        let decision = decide_at(&pod, &[nothing(), nothing(), nothing()], 10);
        assert_eq!((decision.actions, decision.status.phase.as_str()), (vec![], phase));
        let late = decide_at(&pod, &[nothing(), nothing(), view_with(attempt(0, None))], 10);
        assert_eq!((signalled(&late, 10), late.status.phase.as_str()), (vec![(2, 30)], phase));
    }
}
