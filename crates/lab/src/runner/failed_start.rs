//! Detects a real program that fails to start, so that a step need not sit through the kubelet's back-off.
//!
//! A program has failed to start if it has exited with an error twice without ever passing a probe. It may only be
//! missing a dependency, so it gets more time while other pods are starting, and another run after each of them is up.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::core::v1::{ContainerStatus, Pod};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_platform::is_simulated;
use squall_referee::history::{Subject, World};

use super::arm_state::ArmState;
use super::program_logs::ProgramLog;

/// The number of failed runs that a program gets in any case.
const TOLERATED_RUNS: i32 = 1;
/// The number of lines at the end of a log that are reported.
const LOG_LINES: usize = 12;
/// The waiting reasons of a container that the kubelet could not start.
const START_FAILURES: [&str; 6] = [
    "CreateContainerConfigError",
    "ErrImageNeverPull",
    "ErrImagePull",
    "ImagePullBackOff",
    "InvalidImageName",
    "RunContainerError",
];

/// A real program that has failed to start.
pub struct FailedStart {
    /// Says which container it is.
    pub text: String,
    /// The end of its log.
    pub log: Vec<String>,
}

/// The name of a pod and of one of its containers.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct ContainerName {
    pod: String,
    container: String,
}

/// What has been seen of the pods so far.
#[derive(Default)]
struct Tracker {
    /// The containers that have passed a probe.
    started: BTreeSet<ContainerName>,
    /// The UIDs of the other pods that have been up, or `None` before the first observation.
    dependencies: Option<BTreeSet<String>>,
    /// The number of runs that each container had begun when the latest of the other pods came up.
    excused_runs: BTreeMap<ContainerName, i32>,
}

/// Waits until a real program has failed to start in a pod for which `is_own` returns `true`.
pub async fn wait(state: &ArmState, is_own: impl Fn(&World, &Pod) -> bool) -> FailedStart {
    wait_until(state, is_own, |_| true).await
}

/// Like [`wait`], but keeps waiting while any of those pods is ready.
pub async fn wait_until_none_serves(state: &ArmState, is_own: impl Fn(&World, &Pod) -> bool) -> FailedStart {
    wait_until(state, is_own, is_none_ready).await
}

/// Waits until a program has failed to start while `is_hopeless` holds for the own pods.
async fn wait_until(
    state: &ArmState,
    is_own: impl Fn(&World, &Pod) -> bool,
    is_hopeless: fn(&[&Pod]) -> bool,
) -> FailedStart {
    if is_simulated() {
        return std::future::pending().await;
    }
    let reader = &state.runner.state_reader;
    let changes = reader.subscribe(|update| matches!(update.object, Subject::Pod(_)));
    let mut tracker = Tracker::default();
    loop {
        let failed = reader.with_state(|world| {
            let (own, others): (Vec<&Pod>, Vec<&Pod>) = world.pods().partition(|pod| is_own(world, pod));
            tracker.observe(&own, &others).filter(|_| is_hopeless(&own))
        });
        if let Some(name) = failed {
            // Only a real program has such a log.
            let log = log_end(state, &name).await;
            if !log.is_empty() {
                let text = format!("the container {} of the pod {} exits at its start", name.container, name.pod);
                return FailedStart { text, log };
            }
        }
        changes.changed().await;
    }
}

/// Returns the end of the log of the container that has failed most often, or else of one that is not ready. It is
/// empty unless that container runs a real program.
pub async fn log_of_first_failing(state: &ArmState, is_own: impl Fn(&World, &Pod) -> bool) -> Vec<String> {
    let failing = state.runner.state_reader.with_state(|world| {
        let pods = world.pods().filter(|pod| is_pod_active(pod) && is_own(world, pod));
        let failing = pods.flat_map(containers).filter(|(_, status)| !status.ready || failed_runs(status) > 0);
        failing.min_by_key(|(_, status)| std::cmp::Reverse(failed_runs(status))).map(|(name, _)| name)
    });
    match failing {
        Some(name) if !is_simulated() => log_end(state, &name).await,
        _ => Vec::new(),
    }
}

/// Returns whether the kubelet could not start a container at all.
pub fn cannot_start(status: &ContainerStatus) -> bool {
    status.state.waiting.as_ref().is_some_and(|waiting| START_FAILURES.contains(&waiting.reason.as_str()))
}

impl Tracker {
    /// Takes note of the current pods, and returns a container of the `own` pods that has failed to start.
    fn observe(&mut self, own: &[&Pod], others: &[&Pod]) -> Option<ContainerName> {
        let is_first = self.dependencies.is_none();
        let dependencies = self.dependencies.get_or_insert_default();
        let known = dependencies.len();
        dependencies.extend(others.iter().filter(|pod| is_up(pod)).map(|pod| pod.metadata.uid.clone()));
        let has_new_dependency = !is_first && dependencies.len() > known;
        let mut failed = None;
        for pod in own.iter().filter(|pod| is_pod_active(pod)) {
            for (name, status) in containers(pod) {
                if status.ready && is_probed(pod, &status.name) {
                    self.started.insert(name.clone());
                }
                if has_new_dependency {
                    self.excused_runs.insert(name.clone(), status.restart_count.saturating_add(1));
                }
                let tolerated = self.excused_runs.get(&name).copied().unwrap_or(TOLERATED_RUNS);
                if status.state.running.is_none() && failed_runs(status) > tolerated && !self.started.contains(&name) {
                    failed.get_or_insert(name);
                }
            }
        }
        failed.filter(|_| !others.iter().any(|pod| is_starting(pod)))
    }
}

fn is_none_ready(pods: &[&Pod]) -> bool {
    !pods.iter().any(|pod| is_pod_active(pod) && is_pod_ready(pod))
}

fn containers(pod: &Pod) -> impl Iterator<Item = (ContainerName, &ContainerStatus)> {
    let statuses = pod.status.init_container_statuses.iter().chain(&pod.status.container_statuses);
    statuses.map(|status| (ContainerName { pod: pod.metadata.name.clone(), container: status.name.clone() }, status))
}

/// Returns the number of a container's runs that have ended, if the latest of them ended with an error.
pub fn failed_runs(status: &ContainerStatus) -> i32 {
    let latest_exit = status.state.terminated.as_ref().or(status.last_state.terminated.as_ref());
    if latest_exit.is_none_or(|exit| exit.exit_code == 0) {
        return 0;
    }
    status.restart_count.saturating_add(i32::from(status.state.running.is_none()))
}

/// Returns whether being ready proves that a container has started. Without a probe, it is ready whenever it runs.
fn is_probed(pod: &Pod, name: &str) -> bool {
    let mut named = pod.spec.init_containers.iter().chain(&pod.spec.containers).filter(|found| found.name == name);
    named.any(|container| container.readiness_probe.is_some() || container.startup_probe.is_some())
}

/// Returns whether a server is ready, or a task such as a migration has succeeded.
fn is_up(pod: &Pod) -> bool {
    let is_task = matches!(pod.spec.restart_policy.as_str(), "Never" | "OnFailure");
    if is_task { pod.status.phase == "Succeeded" } else { is_pod_ready(pod) }
}

/// Returns whether a pod is not up yet, and has not failed to start either.
fn is_starting(pod: &Pod) -> bool {
    let has_failed = |status: &ContainerStatus| cannot_start(status) || failed_runs(status) > TOLERATED_RUNS;
    is_pod_active(pod) && !is_up(pod) && !containers(pod).any(|(_, status)| has_failed(status))
}

async fn log_end(state: &ArmState, name: &ContainerName) -> Vec<String> {
    let logs = ProgramLog::read(state.runner.cluster.lock().await.dir(), state.runner.now());
    let log = logs.into_iter().rfind(|log| log.pod == name.pod && log.container == name.container);
    let lines = log.map(|log| log.lines).unwrap_or_default();
    let skipped = lines.len().saturating_sub(LOG_LINES);
    lines.into_iter().skip(skipped).map(|line| line.text).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use squall_api::{Kind, Object};

    use super::*;

    fn pod(name: &str, restarts: i32, state: Value) -> Pod {
        let is_ready = state.get("running").is_some();
        let status = json!({"name": "app", "ready": is_ready, "restartCount": restarts, "state": state});
        let pod = json!({
            "metadata": {"name": name, "uid": name},
            "spec": {"containers": [{"name": "app", "readinessProbe": {"tcpSocket": {"port": 80}}}]},
            "status": {
                "phase": "Running",
                "conditions": [{"type": "Ready", "status": if is_ready { "True" } else { "False" }}],
                "containerStatuses": [status],
            },
        });
        let Some(Subject::Pod(pod)) = Subject::of(Object::from_json(Kind::Pod, pod).unwrap()) else { panic!() };
        pod.as_ref().clone()
    }

    fn exited(name: &str, runs: i32) -> Pod {
        pod(name, runs - 1, json!({"terminated": {"exitCode": 1}}))
    }

    fn ready(name: &str) -> Pod {
        pod(name, 0, json!({"running": {}}))
    }

    /// Returns the index of the first state in which the program counts as failed. A state is the own pod and another.
    fn first_failure(states: &[(Pod, Pod)]) -> Option<usize> {
        let mut tracker = Tracker::default();
        states.iter().position(|(own, other)| tracker.observe(&[own], &[other]).is_some())
    }

    #[test]
    fn program_fails_at_its_second_exit() {
        assert_eq!(first_failure(&[(exited("web", 1), ready("db")), (exited("web", 2), ready("db"))]), Some(1));
        assert_eq!(first_failure(&[(exited("web", 2), exited("db", 2))]), Some(0), "two programs fail");
        assert_eq!(first_failure(&[(ready("web"), ready("db")), (exited("web", 2), ready("db"))]), None);
    }

    #[test]
    fn one_ready_pod_keeps_a_load_waiting() {
        assert!(is_none_ready(&[&exited("web-1", 2)]));
        assert!(!is_none_ready(&[&exited("web-1", 2), &ready("web-2")]));
    }

    #[test]
    fn program_gets_another_run_after_a_dependency_is_up() {
        let starting = pod("db", 0, json!({"waiting": {"reason": "ContainerCreating"}}));
        let states = [(exited("web", 2), starting), (exited("web", 2), ready("db")), (exited("web", 3), ready("db"))];
        assert_eq!(first_failure(&states), Some(2));
    }
}
