//! Shared code that builds findings for several rules about upgrades. Each rule selects the objects that it reports.

use squall_manifest_model::Workload;

use super::upgrade_case::{UpgradeCase, changed_line, describe_changes};
use crate::check::Check;
use crate::finding::Finding;
use crate::rule::Rule;
use crate::upgrade::difference::changed_fields;
use crate::upgrade::{Item, needs};

/// Reports deploy hooks that a workload needs, such as a Secret with a Helm hook annotation.
///
/// `problem` takes the hook and the name of the workload, and returns a message if there is a problem. Only the first
/// problem of each workload is reported.
pub fn needed_hooks(
    case: &UpgradeCase<'_>,
    rule: Rule,
    problem: impl Fn(&Item<'_>, &str) -> Option<String>,
) -> Vec<Finding> {
    let transition = case.transition;
    let tool = transition.tool;
    let findings = transition.new.model.workloads.iter().enumerate().filter_map(|(index, workload)| {
        needs::of_workload(workload).iter().filter(|need| !need.is_optional).find_map(|need| {
            let [hook] = transition.new.definitions(&need.object)[..] else { return None };
            tool.stage(hook).filter(|_| tool.is_hook(hook))?;
            let message = problem(hook, &workload.object.name)?;
            let text = "Give the workload an ordinary object, or one that is a hook only at installation.";
            let finding = case.finding(rule, hook, "/metadata/annotations", Some(index), message);
            Some(finding.caused_by(hook.key.to_string()).with_decision(text, Vec::new()))
        })
    });
    findings.collect()
}

/// Whether a hook is a PersistentVolumeClaim that the deploy tool deletes and recreates in each upgrade.
pub fn is_recreated_claim(case: &UpgradeCase<'_>, hook: &Item<'_>) -> bool {
    hook.key.is("PersistentVolumeClaim") && case.transition.tool.always_recreates(hook)
}

/// Reports each workload that moves to another namespace. `harm` takes the old workload and describes the damage, or
/// returns `None` to skip the workload.
pub fn moved(case: &UpgradeCase<'_>, rule: Rule, harm: impl Fn(&Workload) -> Option<String>) -> Vec<Finding> {
    let transition = case.transition;
    let added =
        transition.new.model.workloads.iter().enumerate().filter(|(index, _)| transition.predecessor(*index).is_none());
    let findings = added.filter_map(|(index, after)| {
        let is_origin = |before: &&Workload| {
            before.object.name == after.object.name
                && before.object.namespace != after.object.namespace
                && transition.removes(transition.old.of(before))
        };
        let before = transition.old.model.workloads.iter().find(is_origin)?;

        let (from, to) = (&before.object.namespace, &after.object.namespace);
        let message = format!("it moves from the namespace {from} to {to}: {}", harm(before)?);
        let finding = case.finding(rule, transition.new.of(after), "/metadata/namespace", Some(index), message);
        let text = "Keep the namespace. Otherwise deploy a second copy there, move any data and then the clients, and \
                    remove the old copy in a later release.";
        Some(finding.caused_by("namespace").with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Returns a finding for a workload whose simulated upgrade or rollback failed. The cause is unknown, so the finding
/// lists the changes to the workload.
pub fn failure(case: &UpgradeCase<'_>, rule: Rule, index: usize, old: &Workload, message: String) -> Finding {
    let transition = case.transition;
    let (before, after) = (transition.old.of(old), transition.new.of(&transition.new.model.workloads[index]));
    let changes = changed_fields(before, after, "/spec");
    let finding = case.finding(rule, after, changed_line(after, &changes), Some(index), message);
    let finding = Finding { details: describe_changes(before, after, &changes), ..finding };
    finding.caused_by(case.check.name()).advice_if(case.check == Check::Rollback)
}
