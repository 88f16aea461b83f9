//! Reads the state of a measured workload's pods from the recording of the cluster.

use std::time::Duration;

use squall_api::core::v1::{ContainerStatus, Pod};
use squall_api::kinds::is_pod_active;
use squall_platform::time::Instant;

use super::trace::{Failure, Subject};
use crate::runner::program_logs::ProgramLog;
use crate::runner::state::Runner;

/// The interval between two looks at a pod, and between two requests to it.
pub const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The number of lines at the end of a log that are reported.
const LOG_LINES: usize = 10;

/// The pods of one workload.
#[derive(Clone, Copy)]
pub struct Pods<'a> {
    pub runner: &'a Runner,
    pub subject: &'a Subject,
}

impl Pods<'_> {
    /// Returns the pods that are not being deleted.
    pub fn active(&self) -> Vec<Pod> {
        let is_own = |pod: &&Pod| pod.metadata.annotations.get(self.subject.annotation) == Some(&self.subject.arm);
        let reader = &self.runner.state_reader;
        reader.with_state(|world| world.pods().filter(is_own).filter(|pod| is_pod_active(pod)).cloned().collect())
    }

    /// Waits for an active pod that meets a condition.
    pub async fn wait_for(&self, condition: impl Fn(&Pod) -> bool) -> Pod {
        loop {
            if let Some(pod) = self.active().into_iter().find(&condition) {
                return pod;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns how long a container runs until its startup probe succeeds, in a pod that is not one of the `old` ones.
    pub async fn time_probed_start(&self, old: &[Pod], container: &str) -> Duration {
        let is_new = |pod: &Pod| old.iter().all(|old| old.metadata.uid != pod.metadata.uid);
        let has_started = |pod: &Pod| statuses(pod).any(|one| one.name == container && one.started == Some(true));
        loop {
            let pod = self.wait_for(|pod| is_new(pod) && is_running(pod, container)).await;
            let since = Instant::now();
            tokio::select! {
                _ = self.wait_for(|pod| is_new(pod) && has_started(pod)) => return since.elapsed(),
                () = self.wait_for_exit(&pod, container) => {}
            }
        }
    }

    /// Waits until the run of a container that `pod` shows has ended.
    pub async fn wait_for_exit(&self, pod: &Pod, container: &str) {
        let is_same_run = |other: &Pod| {
            other.metadata.uid == pod.metadata.uid
                && is_running(other, container)
                && restarts(other, container) == restarts(pod, container)
        };
        while self.runner.state_reader.with_state(|world| world.pods().any(is_same_run)) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Describes a workload that does not work. A container that has exited or cannot be created explains more than
    /// the `symptom` does. `suspect` names the container whose log is shown otherwise.
    pub async fn failure(&self, symptom: String, suspect: Option<&str>) -> Failure {
        let pods = self.active();
        let all = || pods.iter().flat_map(|pod| statuses(pod).map(move |status| (pod, status)));
        let broken = all().find_map(|(pod, status)| Some(((pod, status), describe_breakage(status)?)));
        let is_suspect = |status: &ContainerStatus| suspect.map_or(!status.ready, |name| name == status.name);
        let (culprit, reason) = match broken {
            Some((culprit, reason)) => (Some(culprit), reason),
            None => (all().find(|(_, status)| is_suspect(status)), symptom),
        };
        let Some((pod, status)) = culprit else { return Failure { reason, ..Failure::default() } };
        let logs = ProgramLog::read(self.runner.cluster.lock().await.dir(), self.runner.now());
        let log = logs.into_iter().rfind(|log| log.pod == pod.metadata.name && log.container == status.name);
        let log = log.as_ref().map(end_of_last_run).unwrap_or_default();
        let has_exited = status.last_state.terminated.is_some() || status.state.terminated.is_some();
        Failure { reason, log, exited: has_exited.then(|| status.name.clone()) }
    }
}

/// Returns the last lines of a log. The log has all runs of its container, which usually begin with the same line.
pub fn end_of_last_run(log: &ProgramLog) -> Vec<String> {
    let lines = &log.lines;
    let last_run = lines.iter().rposition(|line| line.text == lines[0].text).unwrap_or(0);
    lines.iter().skip(lines.len().saturating_sub(LOG_LINES).max(last_run)).map(|line| line.text.clone()).collect()
}

/// Whether a container of a pod runs.
pub fn is_running(pod: &Pod, container: &str) -> bool {
    statuses(pod).any(|status| status.name == container && status.state.running.is_some())
}

fn restarts(pod: &Pod, container: &str) -> Option<i32> {
    statuses(pod).find(|status| status.name == container).map(|status| status.restart_count)
}

/// Returns the statuses of all containers of a pod, those of init containers first.
pub fn statuses(pod: &Pod) -> impl DoubleEndedIterator<Item = &ContainerStatus> {
    pod.status.init_container_statuses.iter().chain(&pod.status.container_statuses)
}

/// Says why a container has exited or cannot start. Returns `None` if it runs.
pub fn describe_breakage(status: &ContainerStatus) -> Option<String> {
    let name = &status.name;
    // An init container that has succeeded counts as ready.
    if status.ready || status.state.running.is_some() {
        return None;
    }
    match status.state.terminated.as_ref().or(status.last_state.terminated.as_ref()) {
        Some(exit) if exit.reason == "OOMKilled" => Some(format!("container {name} exceeds its memory limit")),
        Some(exit) if exit.reason == "StartError" => Some(format!("container {name} cannot start: {}", exit.message)),
        Some(exit) => Some(format!("container {name} exits with code {}", exit.exit_code)),
        None => {
            let waiting = status.state.waiting.as_ref().filter(|waiting| !waiting.message.is_empty())?;
            Some(format!("container {name} cannot start: {}", waiting.message))
        }
    }
}
