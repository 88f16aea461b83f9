//! Tests of the actions, status and events that are computed for pods at given times. This file contains the
//! fixtures that the tests share.

mod resizing;
mod restarting;
mod starting;
mod stopping;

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
