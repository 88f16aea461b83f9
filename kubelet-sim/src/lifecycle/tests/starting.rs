//! Tests of image pulls, the order in which containers start, and readiness.

use super::*;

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
    let retry = decide_single(&pod("Always"), &view, 110);
    assert_eq!(waiting_reason(&retry), "RunContainerError");
    assert_eq!(retry.actions, [Action::Start(0, 0)]);
}
