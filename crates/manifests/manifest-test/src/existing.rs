//! Decides whether each finding is new in a change, or already exists in the old version.

use std::collections::BTreeSet;

use squall_collections::CollectMap;
use squall_manifest_model::Model;

use crate::check::Check;
use crate::finding::{Finding, Severity, Status};
use crate::observation::Behavior;
use crate::rule::Property;
use crate::rules;
use crate::upgrade::Transition;

/// Returns the workloads of the old version to test, and the checks to run on them. The results show which findings are
/// new.
pub fn needed_runs(transition: &Transition<'_>, findings: &[Finding]) -> (BTreeSet<usize>, BTreeSet<Check>) {
    let mut workloads = BTreeSet::new();
    let mut checks = BTreeSet::new();
    for finding in findings.iter().filter(|finding| finding.severity != Severity::Note && finding.status == Status::New)
    {
        let is_tested = |index: &usize| !transition.new.model.is_unaffected(&transition.new.model.workloads[*index]);
        let Some(old) = finding.workload.filter(is_tested).and_then(|new| transition.predecessors.get(&new)) else {
            continue;
        };
        if !finding.checks.iter().any(|check| check.has_two_versions()) {
            workloads.insert(*old);
            // For a finding without checks, run `rollout`. Any check would show whether the pods start.
            checks.extend(finding.checks.iter().copied().chain(finding.checks.is_empty().then_some(Check::Rollout)));
        }
    }
    (workloads, checks)
}

/// Marks the findings that the old version has too. Drops such a finding if it is only a note, or if the change does
/// not affect its workload. `before` and `after` hold what the checks observed for the old and the new workloads.
pub fn mark(transition: &Transition<'_>, before: &[Behavior], after: &[Behavior], findings: &mut Vec<Finding>) {
    let known = old_findings(transition, before, after);
    for finding in findings.iter_mut().filter(|finding| finding.status == Status::New && !finding.is_recurring) {
        let is_same_subject = |old: &Finding| match finding.workload {
            Some(new) => old.workload.is_some() && transition.predecessors.get(&new) == old.workload.as_ref(),
            None => old.workload.is_none() && old.object == finding.object,
        };
        let is_same = |old: &Finding| old.rule == finding.rule && old.cause == finding.cause && is_same_subject(old);
        if known.iter().any(|old| is_same(old) && old.severity <= finding.severity) {
            let is_rolled = transition
                .pairs()
                .any(|(index, old, new)| finding.workload == Some(index) && transition.replaces_pods(old, new));
            if is_rolled && finding.rule.has(Property::BlocksRollout) {
                finding.warn_of_old_blocker();
            } else {
                finding.status = Status::Existing;
            }
        }
    }
    let model = transition.new.model;
    findings.retain(|finding| {
        let is_untested = finding.workload.is_some_and(|index| model.is_unaffected(&model.workloads[index]));
        finding.status != Status::Existing || !(is_untested || finding.severity == Severity::Note)
    });
}

fn old_findings(transition: &Transition<'_>, before: &[Behavior], after: &[Behavior]) -> Vec<Finding> {
    let old: &Model = transition.old.model;
    let mut findings = rules::find(old, before);
    // Also apply the upgrade rules to a redeploy of the old version. This finds problems that any upgrade would have,
    // such as a hook that always hangs.
    let same = (0..old.workloads.len()).map(|index| (index, index)).collect_map();
    findings.extend(rules::of_transition(&Transition::new(old, old, transition.tool, same), before));
    // The placement of pods depends on their names, and every change alters those names. By chance, pods may share a
    // node in the new version but not in the old one. To avoid blaming the change for that, apply the rules again: to
    // the old manifests, but with the new version's behavior. Keep only the findings that can arise by chance: those
    // that depend on placement, and those of severity `Note`.
    let mut borrowed = before.to_vec();
    for (new, old_workload, new_workload) in transition.pairs() {
        let [old_pod, new_pod] = [old_workload, new_workload].map(|workload| workload.pod());
        if old_pod.affinity == new_pod.affinity
            && old_pod.topology_spread_constraints == new_pod.topology_spread_constraints
        {
            borrowed[transition.predecessors[&new]] = after[new].clone();
        }
    }
    let is_by_chance =
        |finding: &Finding| finding.rule.has(Property::DependsOnPlacement) || finding.severity == Severity::Note;
    findings.extend(rules::find(old, &borrowed).into_iter().filter(is_by_chance));
    findings
}
