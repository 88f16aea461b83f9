//! Tests of container restarts: restart policies, back-off, failed probes and node restarts.

use super::*;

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
    // The waits include the mean jitter, rounded down.
    for (times, wait) in [(2, 12), (3, 25), (4, 50), (7, 315), (40, 315)] {
        let early = decide_single(&pod, &crashed(times), 100 + wait - 1);
        assert_eq!((early.actions.len(), early.wake_at.unwrap().as_second()), (0, 100 + wait), "{times}");
        assert_eq!(waiting_reason(&early), "CrashLoopBackOff");
        assert_eq!(early.status.phase, "Running");
        assert_eq!(decide_single(&pod, &crashed(times), 101 + wait).actions, [Action::Start(0, times)]);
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
