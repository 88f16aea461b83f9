//! Finds the request failures that are specific to an upgrade or a rollback. An ordinary rollout does not have them.

use squall_referee::evidence::CauseKind;

use super::declaration::RULE;
use crate::check::Check;
use crate::finding::{Finding, Severity};
use crate::observation::describe_cause_kind;
use crate::plan::Task;
use crate::rules::diagnosis::with_log;
use crate::rules::transition_findings;
use crate::rules::upgrade_case::{UpgradeCase, stops_first};
use squall_manifest_model::Workload;

/// Reports the first cause of lost requests, ignoring the causes that also occur in an ordinary rollout.
pub fn lost_requests(case: &UpgradeCase<'_>, index: usize, old: &Workload, new: &Workload) -> Option<Finding> {
    if let Some(finding) = harmful_task(case, index, new) {
        return Some(finding);
    }
    let check = case.check;
    let observation = case.observation(index).filter(|observation| observation.stall.is_none())?;
    let rollout = case.behaviors[index].observations.get(&Check::Rollout);
    let finding = |message| transition_findings::failure(case, RULE, index, old, message);
    let is_special = |kind: CauseKind| rollout.is_none_or(|rollout| rollout.lost_to(kind) == 0);
    let causes = observation.causes.iter().filter(|cause| is_special(cause.breaker));
    let cause = causes.min_by_key(|cause| !(new.runs_images && cause.breaker == CauseKind::ErrorResponse))?;
    let deployed = if check == Check::Rollback { old } else { new };
    let why = describe_cause_kind(cause.breaker);
    // With real images, error responses suggest that the two versions are incompatible. But if the upgrade restarts a
    // data store, that restart may explain the errors.
    let restarts_store =
        || case.transition.pairs().any(|(_, old, new)| new.is_back_end && case.transition.replaces_pods(old, new));
    let is_incompatible = new.runs_images && cause.breaker == CauseKind::ErrorResponse && !restarts_store();
    if stops_first(deployed) {
        None
    } else if cause.breaker == CauseKind::Gap || !observation.outage.is_zero() || is_incompatible {
        Some(with_log(finding(format!("in the {check}, {why}{}", case.outage(Some(index)))), &cause.log))
    } else {
        // The old pods lack a `preStop` hook or a probe. The new version cannot change that, so this is only a note.
        let note = finding(format!("{} requests fail in this {check}: {why}", cause.lost));
        Some(Finding { severity: Severity::Note, details: Vec::new(), ..note })
    }
}

/// Reports a Job or a Pod, such as a migration, that breaks the old pods. This is detected only with real images, and
/// only before any workload is updated.
fn harmful_task(case: &UpgradeCase<'_>, index: usize, new: &Workload) -> Option<Finding> {
    let observation = case.observation(index).filter(|_| case.check == Check::Upgrade)?;
    let name = observation.harmful_job.as_ref()?;
    let transition = case.transition;
    let task = Task::all(transition.new.model).find(|task| task.name() == *name)?;
    let replaced = transition.pairs().filter(|(_, old, new)| transition.replaces_pods(old, new));
    let mut stages = replaced.map(|(_, _, new)| transition.tool.stage(transition.new.of(new)));
    if stages.any(|stage| stage <= task.stage()) {
        return None;
    }
    let cause = observation.causes.iter().min_by_key(|cause| cause.at)?;
    let message = format!(
        "after {} has run, the old pods of {} fail their requests{}",
        task.document.title(),
        new.object.name,
        case.outage(Some(index))
    );
    let mut finding = case.finding(RULE, transition.new.item(task.object.document), "", Some(index), message);
    finding.details = vec![format!("first error: {}", cause.error)];
    let finding = with_log(finding, &cause.log);
    let text = "Migrate in two releases. The first only adds what the new version needs. The second removes what the old \
                version used.";
    // If a workload stops its old pods before it starts new ones, an outage is intended.
    let is_intended = stops_first(new) && !observation.ends_in_outage;
    Some(finding.caused_by("migration").advice_if(is_intended).with_decision(text, Vec::new()))
}
