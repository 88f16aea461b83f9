//! Decides the [`Standing`] of each finding of a change, and finds the errors that the change fixes.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use squall_application::cause;
use squall_collections::CollectMap;
use squall_manifest_files::base::Base;
use squall_manifest_files::boundary::resolve;
use squall_manifest_model::Model;

use crate::check::Check;
use crate::finding::{Finding, Severity, Standing, Status};
use crate::observation::{Behavior, Observation};
use crate::phrases::rough_seconds;
use crate::rule::{Harm, Proof, Property};
use crate::upgrade::Transition;
use crate::upgrade::difference::has_same_field;
use crate::{application, harm, rules};

/// A downtime is worse if it grows by at least this time, and by at least half. Smaller differences arise by chance.
const MIN_GROWTH: Duration = Duration::from_secs(10);
/// The checks that run on the old version only to show what a change fixes.
const FIX_CHECKS: [Check; 2] = [Check::Rollout, Check::Drain];

/// What the checks observed in both versions.
pub struct Observed<'a> {
    pub transition: &'a Transition<'a>,
    /// The behavior of each old workload.
    pub before: &'a [Behavior],
    /// The behavior of each new workload.
    pub after: &'a [Behavior],
}

/// Returns the workloads of the old version to test, and the checks to run on them.
pub fn needed_runs(
    transition: &Transition<'_>,
    after: &[Behavior],
    findings: &[Finding],
) -> (BTreeSet<usize>, BTreeSet<Check>) {
    let model = transition.new.model;
    let parts = cause::parts(&transition.old.model.target, &model.target);
    let may_fix = parts.iter().any(|part| !part.site.pointer.ends_with("/image"));
    let (mut workloads, mut checks) = (BTreeSet::new(), BTreeSet::new());
    for (index, ..) in transition.pairs().filter(|(_, _, new)| !model.is_unaffected(new)) {
        let behavior = &after[index];
        // Any check would show whether the pods start.
        let mut needed = Vec::from_iter(behavior.start_failure.is_some().then_some(Check::Rollout));
        let is_cheap = |check: &Check| model.programs.is_empty() && behavior.observations.contains_key(check);
        needed.extend(FIX_CHECKS.into_iter().filter(|check| may_fix && is_cheap(check)));
        for finding in findings.iter().filter(|it| it.workload == Some(index) && it.status == Status::New) {
            if finding.severity != Severity::Note && !is_of_upgrade(finding) {
                needed.extend(checks_of(finding));
            }
        }
        workloads.extend((!needed.is_empty()).then(|| transition.predecessors[&index]));
        checks.extend(needed);
    }
    (workloads, checks)
}

/// If the old version of a target cannot be deployed, marks the findings about which no ancestor says anything.
pub fn mark_uncovered(model: &Model, base: &Base, findings: &mut [Finding]) {
    let is_open = |it: &&mut Finding| base.broken.contains_key(&model.target.name) && it.standing == Standing::New;
    for finding in findings.iter_mut().filter(is_open) {
        let is_comparable = match finding.workload {
            Some(index) => model.predecessor(&model.workloads[index]).is_some(),
            None => application::old_version(model).is_some(),
        };
        // In a chart or an overlay, any file may cause a defect.
        let is_untouched =
            model.target.is_plain() && !base.changed_files.contains(&resolve(Path::new(&finding.location.file)));
        let is_uncovered =
            if finding.is_defect() { is_untouched && finding.workload.is_none() } else { !is_comparable };
        if is_uncovered {
            finding.set_standing(Standing::Unknown);
        }
    }
}

impl Observed<'_> {
    /// Sets the standing of each finding. Drops one that the change does not answer for if it is only a note, or if the change
    /// does not affect its workload. `known` has the findings of the old version. Returns its errors that are gone.
    pub fn compare(&self, mut known: Vec<Finding>, findings: &mut Vec<Finding>) -> Vec<Finding> {
        let fixed = known.iter().filter(|old| old.fails() && self.is_fixed(old, findings)).cloned().collect();
        known.extend(latent_findings(self.transition, self.before, self.after));
        for finding in findings.iter_mut().filter(|finding| finding.status == Status::New && !finding.is_recurring) {
            self.mark(finding, &known);
        }
        let model = self.transition.new.model;
        findings.retain(|finding| {
            let is_untested = finding.workload.is_some_and(|index| model.is_unaffected(&model.workloads[index]));
            finding.status != Status::Existing || !(is_untested || finding.severity == Severity::Note)
        });
        fixed
    }

    fn mark(&self, finding: &mut Finding, known: &[Finding]) {
        let transition = self.transition;
        let same = known.iter().filter(|old| old.has_same_cause(finding) && self.has_same_subject(old, finding));
        let same = Vec::from_iter(same);
        let mut subjects = finding.subjects.iter().filter(|_| !same.is_empty());
        if let Some((name, location)) =
            subjects.find(|(name, _)| same.iter().all(|old| !old.subjects.contains_key(*name)))
        {
            finding.details.push(format!("the old version has this problem too, but not for {name}"));
            finding.location = location.clone();
            return finding.set_standing(Standing::Worse);
        }
        let is_rolled = || {
            transition
                .pairs()
                .any(|(index, old, new)| finding.workload == Some(index) && transition.replaces_pods(old, new))
        };
        match (same.into_iter().min_by_key(|old| old.severity), self.growth(finding)) {
            (None, _) => finding.set_standing(self.without_counterpart(finding, known)),
            (Some(_), Some(growth)) => {
                finding.details.push(growth);
                finding.severity = finding.severity.min(Severity::Advice);
                finding.set_standing(Standing::Worse);
            }
            (Some(old), None) if old.severity > finding.severity => {
                // If only a guess kept the severity low, the change may just have supplied the evidence.
                let was_in_doubt = !old.guesses.is_empty() && !finding.rule.harm().is_some_and(Harm::is_lasting);
                finding.set_standing(if was_in_doubt { Standing::Unknown } else { Standing::Worse });
            }
            (Some(_), None) if finding.rule.has(Property::BlocksRollout) && is_rolled() => {
                finding.warn_of_old_blocker();
            }
            (Some(_), None) => finding.set_standing(Standing::Existing),
        }
    }

    /// Describes by how much the change lengthens the downtime that a finding causes.
    fn growth(&self, finding: &Finding) -> Option<String> {
        let is_measured = finding.rule.has(Property::NotesOutage)
            || (finding.severity != Severity::Note && !finding.checks.is_empty());
        let new = finding.workload.filter(|_| is_measured)?;
        let old = *self.transition.predecessors.get(&new)?;
        // What a failed node or a broken version costs depends on chance, or on how long the check lasts.
        checks_of(finding).iter().filter(|check| check.is_routine()).find_map(|check| {
            let [before, after] = [&self.before[old], &self.after[new]].map(|it| harm::downtime(finding, *check, it));
            let (before, after) = before.zip(after).filter(|(old, new)| *new >= *old + MIN_GROWTH.max(*old / 2))?;
            Some(format!(
                "this change makes it worse: {}, {} instead of {}",
                check.when(),
                rough_seconds(after),
                rough_seconds(before)
            ))
        })
    }

    /// Returns the standing of a finding that the old version did not show. It is new only if that version could have shown it.
    fn without_counterpart(&self, finding: &Finding, known: &[Finding]) -> Standing {
        let transition = self.transition;
        let Some(index) = finding.workload.filter(|_| !finding.is_defect()) else { return Standing::New };
        let new = &transition.new.model.workloads[index];
        let is_lasting =
            harm::harm(finding, Some(&self.after[index])).is_lasting() && !finding.checks.contains(&Check::Rollback);
        let Some(old_index) = transition.predecessors.get(&index).copied() else {
            // The old workload is invalid, paused or without replicas.
            let existed = transition.old.get(&transition.new.of(new).key).is_some();
            return if existed && !(is_lasting && is_of_upgrade(finding)) { Standing::Unknown } else { Standing::New };
        };
        let (old, before) = (&transition.old.model.workloads[old_index], &self.before[old_index]);
        let is_unreachable = |it: &Observation| it.requests > 0 && it.lost() == it.requests;
        let was_down = before.start_failure.is_some()
            || before.observations.values().any(is_unreachable)
            || known.iter().any(|it| it.workload == Some(old_index) && it.is_fatal);
        let had_no_users = (old.entry.is_none() && new.entry.is_some())
            || (old.edge.as_ref().is_some_and(|it| it.is_broken) && new.edge.as_ref().is_some_and(|it| !it.is_broken));
        let was_stuck = old.hang().is_some()
            || checks_of(finding).iter().all(|check| {
                let [old, new] = [before, &self.after[index]]
                    .map(|it| it.observations.get(check).map(|it| it.stall.is_some() || it.eviction_rejected));
                (old, new) == (Some(true), Some(false))
            });
        let was_hidden = was_down || had_no_users || was_stuck;
        let has_pattern = finding.rule.proof == Proof::PatternAndRun && !is_of_upgrade(finding) && old.role == new.role;
        // A loss of a few requests shows in one run and not in another.
        let may_be_chance = !new.is_real() && has_same_field(&old.object, &new.object, "");
        match (was_hidden, has_pattern && !had_no_users) {
            _ if finding.checks.is_empty() || (is_lasting && (is_of_upgrade(finding) || !was_down)) => Standing::New,
            (true, false) => Standing::Unknown,
            (_, true) if (was_hidden || may_be_chance) && self.has_old_pattern(finding, old_index, index) => {
                Standing::Existing
            }
            _ => Standing::New,
        }
    }

    /// Whether the rule of a finding would report the old manifests, if the old workload behaved like the new one.
    fn has_old_pattern(&self, finding: &Finding, old: usize, new: usize) -> bool {
        let mut borrowed = self.before.to_vec();
        borrowed[old] = self.after[new].clone();
        rules::find(self.transition.old.model, &borrowed)
            .iter()
            .any(|it| it.rule == finding.rule && it.workload == Some(old) && it.severity <= finding.severity)
    }

    /// An error counts as fixed only if the new version had the chance to show it.
    fn is_fixed(&self, old: &Finding, findings: &[Finding]) -> bool {
        let was_tested = old.workload.is_none_or(|index| {
            let after = self
                .transition
                .successor(index)
                .filter(|new| !self.is_merely_hidden(old, index, *new))
                .map(|new| &self.after[new].observations);
            after.is_some_and(|after| !after.is_empty() && old.checks.iter().all(|check| after.contains_key(check)))
        });
        let is_hidden = |new: &Finding| new.is_defect() && (old.workload.is_some() || self.has_same_subject(old, new));
        let remains = || self.transition.new.items().any(|item| item.title() == old.object);
        was_tested
            && (old.workload.is_some() || remains())
            && !old.rule.has(Property::DependsOnPlacement)
            && !findings.iter().any(|new| {
                is_hidden(new)
                    || (self.has_same_subject(old, new) && (new.rule == old.rule || self.loses_as_much(old, new)))
            })
    }

    /// Whether an old error does not show only because the new workload has no users, or behaves differently for another reason.
    fn is_merely_hidden(&self, error: &Finding, old: usize, new: usize) -> bool {
        let (before, after) = (&self.transition.old.model.workloads[old], &self.transition.new.model.workloads[new]);
        let keeps_pattern = || {
            let mut borrowed = self.after.to_vec();
            borrowed[new] = self.before[old].clone();
            rules::find(self.transition.new.model, &borrowed)
                .iter()
                .any(|it| it.rule == error.rule && it.workload == Some(new))
        };
        error.rule.has(Property::NeedsUsers)
            && (before.role != after.role
                || after.entry.is_none()
                || (error.rule.proof == Proof::PatternAndRun && keeps_pattern()))
    }

    /// Whether the requests that `old` lost still fail, although another rule explains them now.
    fn loses_as_much(&self, old: &Finding, new: &Finding) -> bool {
        let remains = |index: usize| harm::loss(old, &[], &self.after[index]).is_some();
        old.symptom.is_some() && new.workload.is_some_and(remains)
    }

    fn has_same_subject(&self, old: &Finding, new: &Finding) -> bool {
        match new.workload {
            Some(new) => old.workload.is_some() && self.transition.predecessors.get(&new) == old.workload.as_ref(),
            None => old.workload.is_none() && old.object == new.object,
        }
    }
}

fn is_of_upgrade(finding: &Finding) -> bool {
    finding.checks.iter().any(|check| check.has_two_versions())
}

/// Returns the checks in which to compare a finding.
fn checks_of(finding: &Finding) -> &[Check] {
    if finding.checks.is_empty() { &[Check::Rollout] } else { &finding.checks }
}

/// Returns the findings that the old version has, although its own checks do not show them.
fn latent_findings(transition: &Transition<'_>, before: &[Behavior], after: &[Behavior]) -> Vec<Finding> {
    let old: &Model = transition.old.model;
    // Apply the upgrade rules to a redeploy of the old version. This finds problems that any upgrade would have,
    // such as a hook that always hangs.
    let same = (0..old.workloads.len()).map(|index| (index, index)).collect_map();
    let mut findings = rules::of_transition(&Transition::new(old, old, transition.tool, same), before);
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
