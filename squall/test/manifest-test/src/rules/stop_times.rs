//! Shared code for the rules about the time between a pod's deletion and its exit.

use std::time::Duration;

use squall_manifest_files::change::Change;
use squall_manifest_model::{Edge, NodeChecks, PreStop, Shutdown};
use squall_referee::evidence::CauseKind;

use super::case::{Case, POD};
use crate::check::Check;
use crate::finding::{Finding, Remedy, Symptom};
use crate::observation::ClientKind;

pub const EARLY_END: Symptom = Symptom::Lost(CauseKind::EarlyEnd);
pub const EARLY_END_AT_EDGE: Symptom = Symptom::ClientLost(ClientKind::Edge, CauseKind::EarlyEnd);
/// The checks in which healthy pods are deleted.
const CHECKS: [Check; 7] =
    [Check::Rollout, Check::Drain, Check::Failover, Check::Scale, Check::Undo, Check::Errors, Check::NodeDies];
/// How long a pod should keep serving after its deletion, so that every node has dropped its endpoint.
pub const ENDPOINT_PROPAGATION_SECONDS: u64 = 5;
/// A `preStop` hook of this length is enough for the nodes of the test cluster to drop the endpoint.
pub const MARGINAL_HOOK: Duration = Duration::from_secs(2);
/// Kubernetes' default grace period.
pub const DEFAULT_GRACE_SECONDS: u64 = 30;

/// Raises each grace period proposed for a workload to the longest period that any of its fixes sets. The user can then
/// apply the changes in any order.
pub fn align_grace_periods(case: &Case<'_>, findings: &mut [Finding]) {
    let proposed = findings.iter().filter_map(Finding::fix).flat_map(|fix| &fix.changes);
    let Some(longest) = proposed.filter_map(Change::grace_period).map(|(_, seconds)| seconds).max() else { return };
    for finding in findings {
        let changes = match &mut finding.remedy {
            Remedy::Fix(fix) => &mut fix.changes,
            Remedy::Decision { changes, .. } => changes,
            Remedy::None => continue,
        };
        for change in changes {
            if change.grace_period().is_some_and(|(_, seconds)| seconds < longest) {
                *change = set_grace(case, longest);
            }
        }
    }
}

/// The durations that determine how a pod stops, in seconds.
pub struct StopTimes {
    /// How long the pod must accept connections after its deletion.
    pub needed: u64,
    /// How long the `preStop` hook sleeps.
    pub hook: u64,
    /// How long the app itself is known to accept connections after SIGTERM.
    pub delay: u64,
    /// Whether the app keeps accepting connections after SIGTERM, for as long as they arrive.
    keeps_serving: bool,
    /// The grace period.
    pub grace: u64,
}

impl StopTimes {
    pub fn of(case: &Case<'_>) -> Self {
        let workload = case.workload;
        // If the real program runs, Squall observes its shutdown instead of relying on known behavior. If
        // `explains_early_exit` is true, the known shutdown delay may be that of another container, such as a proxy. It
        // must then not be added to the sleep of the main container's hook.
        let known = workload.shutdown().filter(|_| !case.runs_real_program() && !workload.chain.explains_early_exit());
        let behavior = known.as_ref().map(|known| known.behavior);
        let hook = match PreStop::of(workload.container()) {
            PreStop::None => Duration::ZERO,
            PreStop::Sleep { time, .. } | PreStop::Brief { sleeps: time } | PreStop::Opaque { sleeps: time } => time,
        };
        Self {
            needed: whole_seconds(workload.needed_hook()),
            hook: hook.as_secs(),
            delay: known.filter(|known| known.behavior == Shutdown::Delay).map_or(0, |known| known.delay.as_secs()),
            keeps_serving: matches!(behavior, Some(Shutdown::Drain | Shutdown::Ignore)),
            grace: workload.grace_seconds().max(0).unsigned_abs(),
        }
    }

    /// Returns how long after its deletion the pod starts to shut down.
    pub const fn serving(&self) -> u64 {
        self.hook.saturating_add(self.delay)
    }

    /// Whether the pod would accept connections for long enough, if the grace period let it.
    pub const fn serves_long_enough(&self) -> bool {
        self.keeps_serving || self.serving() >= self.needed
    }
}

/// Rounds a duration up to whole seconds.
pub const fn whole_seconds(time: Duration) -> u64 {
    time.as_secs().saturating_add((time.subsec_nanos() > 0) as u64)
}

/// Returns the change that sets the grace period.
pub fn set_grace(case: &Case<'_>, seconds: u64) -> Change {
    case.set(&grace_pointer(), seconds.min(i32::MAX.unsigned_abs().into()))
}

/// Returns the JSON pointer of the grace period.
pub fn grace_pointer() -> String {
    format!("{POD}/terminationGracePeriodSeconds")
}

/// Returns the checks in which requests reached a pod that had stopped serving; `None` if stopping later cannot help.
pub fn misrouted(case: &Case<'_>) -> Option<Vec<Check>> {
    let has_other_cause =
        case.workload.chain.explains_early_exit() || case.model.unready_addresses(case.workload).is_some();
    if !case.overlaps_during_rollout() || has_other_cause {
        return None;
    }
    let mut checks = case.checks_showing(Symptom::Misrouted, &CHECKS)?;
    // Ignore drains and node failures for a workload that must run as a single pod. No other pod takes over, so a hook
    // cannot prevent the loss.
    checks.retain(|check| case.is_server() || !matches!(check, Check::Drain | Check::NodeDies));
    (!checks.is_empty()).then_some(checks)
}

/// Whether the workload's users expect every request to succeed. That is false for a data store or a singleton, because
/// their users must cope with interruptions anyway.
pub fn has_strict_users(case: &Case<'_>) -> bool {
    case.is_server() && !case.workload.is_back_end
}

/// Returns the edge (the ingress controller or load balancer) if it has lost requests and takes longer than the nodes
/// to stop using a deleted pod.
pub fn slow_edge<'a>(case: &Case<'a>, times: &StopTimes) -> Option<&'a Edge> {
    let has_lost = case.checks_showing(EARLY_END_AT_EDGE, &CHECKS).is_some();
    case.workload.edge.as_ref().filter(|_| has_lost && times.needed > ENDPOINT_PROPAGATION_SECONDS)
}

pub fn describe_edge(case: &Case<'_>, edge: &Edge) -> Vec<String> {
    let (basis, seconds) = (&edge.basis, whole_seconds(edge.profile.removal_delay));
    let delay = match edge.node_checks {
        Some(checks) => format!(
            "{basis}, so a node gets requests after its last pod is deleted, until its health checks fail ({}{seconds} s)",
            if checks == NodeChecks::Assumed { "assumed to take " } else { "" },
        ),
        None => format!("the profile {} ({basis}) sends requests to a deleted pod for {seconds} s", edge.profile.name),
    };
    vec![
        delay,
        format!(
            "if you measured another delay, set `apps: {{{}: {{edge: {{removalDelay: 10s}}}}}}` in squall.yaml",
            case.workload.object.name,
        ),
    ]
}
