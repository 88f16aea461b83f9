//! Shared code for the rules about rollouts that have no room for a new pod.

use serde_json::json;
use squall_lab::scenario::WorkloadKind;
use squall_manifest_files::change::Change;
use squall_manifest_model::{Exclusion, Hang, Pin, Workload};
use squall_referee::evidence::{Blocker, Obstacle};

use super::case::Case;
use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::Rule;

const MAX_UNAVAILABLE: &str = "/spec/strategy/rollingUpdate/maxUnavailable";
const ONE_POD_FEWER: &str = "the workload runs with one pod fewer during a rollout, and after a broken one";

/// Whether the rule `host-port` or `anti-affinity` may propose `maxUnavailable: 1`.
pub fn may_allow_unavailable_pod(workload: &Workload) -> bool {
    workload.kind == WorkloadKind::Deployment
        && workload.replicas > 1
        && workload.needs_surge()
        && workload.surge_conflict().is_some()
}

/// Why a new pod cannot run beside an old one.
pub struct Conflict {
    pub rule: Rule,
    /// The field that causes the conflict.
    pub pointer: String,
    pub reason: String,
    /// An alternative remedy that keeps all pods available.
    pub alternative: &'static str,
}

impl Conflict {
    pub fn finding(self, case: &Case<'_>) -> Option<Finding> {
        let workload = case.workload;
        let checks = match workload.hang() {
            Some(Hang::NoSpareDomain) => stuck_checks(case, &[Check::Rollout])?,
            None if workload.needs_surge() && !case.model.cluster.is_stated() => stuck_checks(case, &[Check::NoRoom])?,
            _ => return None,
        };
        let is_certain = workload.hang().is_some();
        let domain = if workload.exclusion() == Some(Exclusion::Zone) { "zone" } else { "node" };
        let eligible =
            format!("{} eligible {domain}{}", workload.replicas, if workload.replicas == 1 { "" } else { "s" });
        let reason = &self.reason;
        let message = match workload.restriction() {
            _ if workload.kind == WorkloadKind::DaemonSet => {
                format!("the rollout is stuck: maxSurge starts the new pod on the same node, where {reason}")
            }
            _ if !is_certain => format!(
                "if the cluster has only {eligible}, the rollout is stuck: the new pod fits in no {domain}, \
                 because {reason}"
            ),
            Some(Pin::Node) => format!("the rollout is stuck: the new pod must run on the same node, where {reason}"),
            Some(Pin::Zone) | None => {
                format!("the rollout is stuck: the new pod has only {eligible}, and in each {reason}")
            }
        };
        let finding = case.finding(self.rule, &self.pointer, message, checks).advice_if(!is_certain);
        // A data store may need all of its pods for a quorum, so leave the choice to the user.
        if may_allow_unavailable_pod(workload) && !workload.is_back_end {
            return Some(finding.with_fix(vec![case.set(MAX_UNAVAILABLE, 1)], Symptom::Stall, Some(ONE_POD_FEWER)));
        }
        let (text, changes) = remove_old_pod_first(case);
        Some(finding.with_decision(format!("{text} {}", self.alternative), changes))
    }
}

/// Describes the strategy that needs no surge pod, and its cost.
pub fn remove_old_pod_first(case: &Case<'_>) -> (&'static str, Vec<Change>) {
    if case.workload.kind == WorkloadKind::DaemonSet {
        let text =
            "`maxSurge: 0` with `maxUnavailable: 1` stops the old pod first, so each node is without one for a while.";
        let limits = json!({"maxSurge": 0, "maxUnavailable": 1});
        return (text, vec![case.set("/spec/updateStrategy/rollingUpdate", limits)]);
    }
    let text = match case.workload.replicas {
        1 => "`maxUnavailable: 1` stops the old pod first, so each rollout costs an outage until the new pod is ready.",
        _ => "`maxUnavailable: 1` stops an old pod first, so the workload runs with one pod fewer during a rollout.",
    };
    (text, vec![case.set(MAX_UNAVAILABLE, 1)])
}

/// Returns what stalled the workload in `check`.
pub fn stall<'a>(case: &Case<'a>, check: Check) -> Option<&'a Obstacle> {
    case.behavior.observations.get(&check)?.stall.as_ref()
}

/// Returns the `checks` in which the rollout stalled. Only stalls from an unschedulable pod or from an unknown cause
/// are included.
pub fn stuck_checks(case: &Case<'_>, checks: &[Check]) -> Option<Vec<Check>> {
    let lacks_room = |obstacle: &Obstacle| obstacle.blocker.is_none_or(|blocker| blocker == Blocker::Unschedulable);
    let stuck: Vec<Check> =
        checks.iter().copied().filter(|check| stall(case, *check).is_some_and(lacks_room)).collect();
    (!stuck.is_empty()).then_some(stuck)
}
