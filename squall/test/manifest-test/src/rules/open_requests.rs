//! Shared code for the rules about keep-alive connections, long requests and streams.

use squall_edge::Targets;
use squall_manifest_model::{FirstProcess, KnownShutdown, Member, PreStop, Shutdown};
use squall_referee::evidence::CauseKind;

use super::basis;
use super::case::Case;
use crate::finding::Symptom;
use crate::observation::{ClientKind, Observation};

/// Counts the keep-alive requests that failed because their pod exited.
///
/// The count includes the requests of an edge (an ingress controller or load balancer) that keeps connections open to
/// the Service's address. Such an edge does not know which pod a connection leads to, so it fails like any other
/// keep-alive client.
pub fn cut_requests(case: &Case<'_>, observation: &Observation) -> usize {
    let cut = |client| Symptom::ClientLost(client, CauseKind::CutShort).measure(observation);
    let mut profiles = case.workload.edge.iter().map(|edge| &edge.profile);
    let is_edge_blind = profiles.any(|profile| profile.keep_alive && profile.targets == Targets::Service);
    cut(ClientKind::Kept) + if is_edge_blind { cut(ClientKind::Edge) } else { 0 }
}

/// Returns the known shutdown behavior of the container that accepts connections, and of the app's container. The two
/// differ if the app is behind a proxy.
pub fn known_shutdowns(case: &Case<'_>) -> impl Iterator<Item = KnownShutdown> {
    [case.workload.shutdown(), case.workload.app_shutdown()].into_iter().flatten()
}

/// Returns the launcher (such as npm) that withholds the stop signal from the program in the container `member`.
/// Returns `None` if the program may stop cleanly even without the signal.
pub fn launcher<'a>(case: &Case<'a>, member: &Member) -> Option<&'a FirstProcess> {
    let process = &case.workload.inspections.get(&member.name)?.first_process;
    let is_abrupt = matches!(member.behavior(), Some(Shutdown::Immediate | Shutdown::Ignore));
    let needs_signal = matches!(member.hook, PreStop::None | PreStop::Sleep { .. });
    (matches!(process, FirstProcess::Launcher { .. }) && is_abrupt && needs_signal).then_some(process)
}

pub fn condition(case: &Case<'_>, effect: &str, affected: &[Shutdown]) -> String {
    format!(
        "{effect} if your app {} on SIGTERM; if it finishes open requests, set `onSigterm: finish` in squall.yaml",
        basis::describe_all(case, affected),
    )
}
