//! Reads simple facts from pods and nodes, such as the claims of a pod or the log of a container.

use squall_api::core::v1::{ContainerStateTerminated, ContainerStatus, Node, Pod};
use squall_api::kinds::{is_pod_ready, pod_condition};

use crate::log::Log;
use crate::query::{LogSpan, Query};
use crate::remedy::Target;
use crate::snapshot::{Response, Snapshot};

/// A container counts as recovered once its current run is this much longer than the run that crashed.
const RECOVERY_SECONDS: i64 = 30;
/// How long a pod may remain after its grace period, while its kubelet or a finalizer's controller cleans up.
const CLEANUP_SECONDS: i64 = 30;
/// A crash loop counts as stuck after this many restarts. Programs often crash once or twice while a dependency is
/// starting.
pub const LASTING_RESTARTS: i32 = 3;
/// How long a kubelet may take to report the readiness of a container that it has restarted.
const REPORT_SECONDS: i64 = 2;
/// A run of this length ends a crash loop.
const STABLE_SECONDS: i64 = 600;

/// Returns the statuses of a pod's init containers and containers.
pub fn container_statuses(pod: &Pod) -> impl Iterator<Item = &ContainerStatus> {
    pod.status.init_container_statuses.iter().chain(&pod.status.container_statuses)
}

/// Returns a sort key for pods. The pod with the greatest key is the most likely to block its workload.
///
/// An unscheduled pod ranks below a starting pod, because it often just waits for the starting pod. Once the starting
/// pod is available, an old pod stops and frees the resources that the unscheduled pod needs.
pub fn urgency(pod: &Pod) -> impl Ord + use<> {
    let is_failing = |status: &ContainerStatus| {
        let has_error = status.state.waiting.as_ref().is_some_and(|waiting| !is_starting(&waiting.reason));
        !status.ready && (status.restart_count > 0 || has_error)
    };
    let age = std::cmp::Reverse(pod.metadata.creation_timestamp.seconds);
    (!is_pod_ready(pod), container_statuses(pod).any(is_failing), !pod.spec.node_name.is_empty(), age)
}

/// Returns the names of the claims that a pod uses.
pub fn claims_of(pod: &Pod) -> impl Iterator<Item = String> {
    pod.spec.volumes.iter().filter_map(move |volume| {
        let source = &volume.volume_source;
        let named = source.persistent_volume_claim.as_ref().map(|source| source.claim_name.clone());
        // In Kubernetes, an ephemeral volume's claim is named after the pod and the volume.
        named.or_else(|| source.ephemeral.as_ref().map(|_| format!("{}-{}", pod.metadata.name, volume.name)))
    })
}

/// Whether `pod` uses the claim named `claim`.
pub fn uses(pod: &Pod, claim: &str) -> bool {
    claims_of(pod).any(|name| name == claim)
}

/// Returns the number at the end of the name of a StatefulSet's pod.
pub fn ordinal(pod: &Pod) -> Option<i32> {
    pod.metadata.name.rsplit_once('-')?.1.parse().ok()
}

pub fn is_starting(waiting_reason: &str) -> bool {
    matches!(waiting_reason, "" | "ContainerCreating" | "PodInitializing")
}

/// Returns the log of the first container that failed.
pub fn last_output<'a>(snapshot: &'a Snapshot, pod: &Pod) -> Option<&'a Log> {
    let has_failed = |status: &&ContainerStatus| status.state.terminated.as_ref().is_some_and(|end| end.exit_code != 0);
    log(snapshot, pod, container_statuses(pod).find(has_failed)?)
}

/// For a crashing container, returns the log of the last finished run. Otherwise returns the log of the current run.
pub fn log<'a>(snapshot: &'a Snapshot, pod: &Pod, status: &ContainerStatus) -> Option<&'a Log> {
    let is_previous = status.state.terminated.is_none() && last_exit(snapshot, pod, status).is_some();
    read_log(snapshot, pod, &status.name, if is_previous { LogSpan::Previous } else { LogSpan::Current })
}

pub fn read_log<'a>(snapshot: &'a Snapshot, pod: &Pod, container: &str, span: LogSpan) -> Option<&'a Log> {
    let query = Query::Log { pod: Target::of(pod), container: container.to_owned(), span };
    if let Response::Log(log) = snapshot.lookup(query)? { Some(log) } else { None }
}

/// Returns how a container last stopped. Returns `None` if it has recovered since then.
pub fn last_exit<'a>(
    snapshot: &Snapshot,
    pod: &Pod,
    status: &'a ContainerStatus,
) -> Option<&'a ContainerStateTerminated> {
    let end = status.state.terminated.as_ref().or(status.last_state.terminated.as_ref())?;
    if was_ready_since_restart(pod, status) {
        return None;
    }
    let lasted = end.finished_at.seconds.saturating_sub(end.started_at.seconds);
    let running_for =
        status.state.running.as_ref().map(|running| snapshot.seconds_since(running.started_at.timestamp()));
    running_for.is_none_or(|seconds| seconds <= lasted.saturating_add(RECOVERY_SECONDS)).then_some(end)
}

/// Returns whether a pod lost its readiness only during the present run of a container that is in no crash loop.
fn was_ready_since_restart(pod: &Pod, status: &ContainerStatus) -> bool {
    let unready = pod_condition(pod, "Ready").filter(|ready| ready.status == "False");
    let Some((unready, running)) = unready.zip(status.state.running.as_ref()) else { return false };
    let needed = if status.restart_count < LASTING_RESTARTS { REPORT_SECONDS } else { STABLE_SECONDS };
    unready.last_transition_time.seconds > running.started_at.seconds.saturating_add(needed)
}

/// Returns whether all containers of a pod are running. Such a pod may hold state even if it is not ready.
pub fn is_working(pod: &Pod) -> bool {
    pod.status.phase == "Running" && pod.status.container_statuses.iter().all(|it| it.state.running.is_some())
}

pub fn is_stateless(pod: &Pod) -> bool {
    claims_of(pod).next().is_none() && pod.spec.volumes.iter().all(|volume| volume.volume_source.host_path.is_none())
}

/// Returns whether a deleted pod should be gone by now.
pub fn is_overdue(snapshot: &Snapshot, pod: &Pod) -> bool {
    pod.metadata
        .deletion_timestamp
        .is_some_and(|deadline| snapshot.seconds_since(deadline.timestamp()) > CLEANUP_SECONDS)
}

pub fn is_stopping_on_time(snapshot: &Snapshot, pod: &Pod) -> bool {
    pod.metadata.deletion_timestamp.is_some() && !is_overdue(snapshot, pod)
}

/// Returns whether a node's kubelet has stopped reporting. A node that reports `Ready=False` still runs its pods.
pub fn is_silent(node: &Node) -> bool {
    node.status.conditions.iter().any(|condition| condition.r#type == "Ready" && condition.status == "Unknown")
}

/// Returns whether a node is cordoned or deleted, or an autoscaler has tainted it for removal.
pub fn is_draining(node: &Node) -> bool {
    let marks_removal = |key: &str| key == "ToBeDeletedByClusterAutoscaler" || key.starts_with("karpenter.sh/disrupt");
    node.spec.unschedulable
        || node.metadata.deletion_timestamp.is_some()
        || node.spec.taints.iter().any(|taint| marks_removal(&taint.key))
}

/// Returns whether a node's Ready condition is true.
pub fn is_node_ready(node: &Node) -> bool {
    node.status.conditions.iter().any(|condition| condition.r#type == "Ready" && condition.status == "True")
}
