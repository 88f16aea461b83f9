//! Requests that fail in an upgrade or a rollback, and not in an ordinary rollout.

use squall_referee::evidence::CauseKind;

use super::declaration::RULE;
use crate::check::Check;
use crate::finding::{Finding, Severity};
use crate::observation::describe_cause_kind;
use crate::rules::transition_findings;
use crate::rules::upgrade_case::{UpgradeCase, stops_first};
use squall_manifest_model::Workload;

/// Reports the first cause of lost requests that an ordinary rollout of the workload does not have.
pub fn lost_requests(case: &UpgradeCase<'_>, index: usize, old: &Workload, new: &Workload) -> Option<Finding> {
    let check = case.check;
    let observation = case.observation(index).filter(|observation| observation.stall.is_none())?;
    let rollout = case.behaviors[index].observations.get(&Check::Rollout);
    let finding = |message| transition_findings::failure(case, RULE, index, old, message);
    let is_special = |kind: CauseKind| rollout.is_none_or(|rollout| rollout.lost_to(kind) == 0);
    let cause = observation.causes.iter().find(|cause| is_special(cause.breaker))?;
    let deployed = if check == Check::Rollback { old } else { new };
    let why = describe_cause_kind(cause.breaker);
    // Real versions can be incompatible with each other. The restart of a data store is another matter.
    let restarts_store =
        || case.transition.pairs().any(|(_, old, new)| new.is_back_end && case.transition.replaces_pods(old, new));
    let is_incompatible = new.runs_images && cause.breaker == CauseKind::ErrorResponse && !restarts_store();
    if stops_first(deployed) {
        None
    } else if cause.breaker == CauseKind::Gap || !observation.outage.is_zero() || is_incompatible {
        Some(finding(format!("in the {check}, {why}{}", case.outage(Some(index)))))
    } else {
        // The old pods lack a hook or a probe, which the new version cannot change.
        let note = finding(format!("{} requests fail in this {check}: {why}", cause.lost));
        Some(Finding { severity: Severity::Note, details: Vec::new(), ..note })
    }
}
