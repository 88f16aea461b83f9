//! Diagnoses a pod that should run to completion, but has failed or does not end.

use squall_api::core::v1::{ContainerStatus, Pod};

use super::workload::{Workload, container};
use super::{connection, output};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::status::{self, container_statuses};
use crate::text::{format_duration, mentions, trimmed};

/// Diagnoses a pod that has ended with a failure.
pub fn failed_pod(workload: &Workload<'_>, pod: &Pod) -> Finding {
    let mut ends = container_statuses(pod).filter_map(|status| Some((&status.name, status.state.terminated.as_ref()?)));
    let message = match ends.find(|(_, end)| end.exit_code != 0).filter(|_| pod.status.reason.is_empty()) {
        Some((name, end)) => format!(
            "has failed: its container {name} exited with {} ({}) {}",
            end.exit_code,
            end.reason,
            workload.snapshot.quoter(pod).quote_end(end)
        ),
        None => format!("has failed: {} {}", pod.status.reason, trimmed(&pod.status.message)),
    };
    let log = status::last_output(workload.snapshot, pod);
    let own = Finding::stuck(Reason::Failed, Target::of(pod), message.trim_end_matches([' ', ':']));
    connection::follow(workload, pod, own.because(output::known_cause(workload, pod, log)).with_log(log))
}

/// Diagnoses a pod that should run to completion but is still running. Returns `None` if a container is still waiting
/// to start.
pub fn unfinished_pod(workload: &Workload<'_>, pod: &Pod) -> Option<Finding> {
    let snapshot = workload.snapshot;
    let statuses = &pod.status.container_statuses;
    let is_task = matches!(pod.spec.restart_policy.as_str(), "Never" | "OnFailure");
    let running: Vec<&ContainerStatus> = statuses.iter().filter(|it| is_task && it.state.running.is_some()).collect();
    let first = running.first().filter(|_| statuses.iter().all(|it| it.state.waiting.is_none()))?;
    let names = running.iter().map(|status| status.name.as_str()).collect::<Vec<_>>().join(", ");
    let mut ends = statuses.iter().filter_map(|status| Some((status, status.state.terminated.as_ref()?)));
    if let Some((ended, end)) = ends.find(|(_, end)| end.exit_code == 0 || pod.spec.restart_policy == "Never") {
        let message = format!(
            "does not end, because its container {names} keeps running after {} exited with {}",
            ended.name, end.exit_code
        );
        let failure = (end.exit_code != 0)
            .then(|| format!("correct the failure of {}, which restartPolicy Never does not retry", ended.name));
        let finding =
            failure.into_iter().fold(Finding::stuck(Reason::Sidecar, Target::of(pod), message), Finding::advise);
        let finding = finding.advise(format!(
            "if {names} only assists, make it a native sidecar (an init container with restartPolicy: Always), or \
             stop it when the work ends; for an injected container, configure its injector to do so"
        ));
        // The pod counts as stuck only if all running containers look like sidecars. Any other container may just need
        // more time to finish its work.
        let assists = |status: &&ContainerStatus| {
            mentions(&status.name, &["proxy", "sidecar", "agent", "envoy"])
                || container(&pod.spec, &status.name).is_some_and(|it| !it.ports.is_empty())
        };
        let is_lasting = running.iter().all(assists)
            && workload.has_elapsed(pod, end.finished_at.timestamp(), workload.allowed_seconds());
        return Some(finding.with_log(status::last_output(snapshot, pod)).only_if(is_lasting));
    }
    let since = first.state.running.as_ref()?.started_at.timestamp();
    statuses.iter().all(|status| status.ready).then(|| {
        let time = format_duration(snapshot.now.duration_since(since));
        let log = status::log(snapshot, pod, first);
        Finding::progressing(
            Reason::Running,
            Target::of(pod),
            format!("has been running its container {names} for {time}"),
        )
        .advise("if the work hangs, find out what it waits for; activeDeadlineSeconds limits how long it may run")
        .because(output::known_cause(workload, pod, log))
        .with_log(log)
        .only_if(false)
    })
}
