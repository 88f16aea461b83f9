//! Tests of how pods stop: deletion, completion and deadlines.

use super::*;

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
    let tearing_down = decide_single(&terminating, &exited, 101);
    assert_eq!(
        (tearing_down.actions.len(), tearing_down.wake_at.is_some(), tearing_down.status.phase.as_str()),
        (0, true, "Succeeded")
    );
    assert_eq!(decide_single(&terminating, &exited, 50).actions, [Action::Finish], "the clock was set back");
    let last = decide_single(&terminating, &exited, 102);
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

#[test]
fn deleted_pod_stays_ready_until_a_probe_fails_or_its_last_container_exits() {
    let probe = json!({"tcpSocket": {"port": 80}, "periodSeconds": 2, "failureThreshold": 3});
    for (probe, ready_later) in [(Value::Null, "True"), (probe, "False")] {
        let mut pod = pod_of(
            json!({"containers": [{"name": "a", "image": "x", "readinessProbe": probe}, {"name": "b", "image": "x"}]}),
        );
        let (running, exited) = (view_with(attempt(0, None)), view_with(attempt(0, Some((0, 101)))));
        pod.status = decide_at(&pod, &[running.clone(), running.clone()], 90).status;
        let ready = |pod: &Pod, other: &ContainerView, second| {
            condition(&decide_at(pod, &[exited.clone(), other.clone()], second), "Ready").0.to_owned()
        };
        assert_eq!(ready(&pod, &running, 102), "False", "a crash is reported at once");
        let pod = deleted(pod, 30);
        assert_eq!([ready(&pod, &running, 106), ready(&pod, &running, 107)], ["True", ready_later]);
        assert_eq!(ready(&pod, &exited, 102), "False");
    }
}
