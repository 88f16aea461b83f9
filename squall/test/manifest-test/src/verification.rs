//! Decides which sets of fixes to try, and judges each fix by the results.
//!
//! A fix must make nothing worse, whether it is applied alone or with the other fixes. Each fix targets a symptom, such
//! as lost requests. That symptom must be gone once all fixes are applied. A fix does not have to remove the symptom
//! alone, because some fixes need each other. For example, a second pod survives a drain only with a
//! PodDisruptionBudget.
//!
//! Most fixes are harmless, so all are tried at once first. A fix is [`Cleared`] if that run shows no harm from it or
//! from a related fix. One fix may hide the harm of another, however. A cleared fix is therefore also tried alone, but
//! only in the checks where its harm could have been hidden. A fix that is not cleared goes through every [`Stage`] in
//! full.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use squall_application::Failure;
use squall_manifest_files::change::{self, Change};
use squall_manifest_files::target::{OtherVersion, Target};
use squall_manifest_model::Model;

use crate::application::{TracedFailure, check_of};
use crate::check::Check;
use crate::comparison;
use crate::finding::{Comparison, Finding, Fix, Remedy, Verification};
use crate::observation::Behavior;
use crate::plan::Variant;
use crate::rule::Property;
use crate::schedule::SeedLimits;

/// A set of fixes that are applied to the same copy of the manifests. All numbers are indexes of findings.
#[derive(Debug, PartialEq, Eq)]
pub struct Experiment {
    /// The findings whose fixes are applied.
    pub applied: Vec<usize>,
    /// The findings whose fixes are judged by the result.
    pub judged: Vec<usize>,
}

/// The stages of verification.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// All fixes are tried at once.
    First,
    /// Each fix is tried without any other fix that could affect the same pods.
    Alone,
    /// All fixes that were harmless in [`Stage::Alone`] are tried at once.
    Together,
    /// Only the verified fixes are tried together, because only they are offered to the user.
    Offered,
}

/// The results of the *cleared* fixes, by the index of their finding. A cleared fix did no harm in [`Stage::First`],
/// and does not interact with a harmful fix. Two fixes interact if they change the same workload, or if one of their
/// workloads can affect the other.
#[derive(Debug, Default)]
pub struct Cleared(BTreeMap<usize, Verification>);

impl Cleared {
    /// Updates the cleared fixes after a stage has judged the findings.
    pub fn update(&mut self, stage: Stage, model: &Model, findings: &mut [Finding]) {
        let suspects = suspects(model, findings);
        let results = findings.iter_mut().enumerate().filter_map(|(index, finding)| match &mut finding.remedy {
            Remedy::Fix(fix) => Some((index, &mut fix.verification)),
            Remedy::None | Remedy::Decision { .. } => None,
        });
        match stage {
            Stage::First => self.0 = results.map(|(index, result)| (index, std::mem::take(result))).collect(),
            Stage::Alone => {
                for (index, result) in results.filter(|(index, _)| !suspects.contains(index)) {
                    if let Some(together) = self.0.get(&index) {
                        let alone = std::mem::replace(result, together.clone());
                        result.costs.extend(alone.costs);
                    }
                }
            }
            Stage::Together | Stage::Offered => {}
        }
        self.0.retain(|index, _| !suspects.contains(index));
    }

    fn contains(&self, index: usize) -> bool {
        self.0.contains_key(&index)
    }
}

/// Returns the fixes that have done harm, and all fixes that interact with them directly or indirectly.
fn suspects(model: &Model, findings: &[Finding]) -> BTreeSet<usize> {
    let is_harmful = |index: &usize| findings[*index].fix().is_some_and(|fix| !fix.verification.is_harmless());
    let mut pending: Vec<usize> = (0..findings.len()).filter(is_harmful).collect();
    let mut suspects: BTreeSet<usize> = pending.iter().copied().collect();
    while let Some(index) = pending.pop() {
        pending.extend(company(model, findings, index).filter(|other| suspects.insert(*other)));
    }
    suspects
}

/// Returns the other findings whose fixes interact with the fix of `findings[index]`.
fn company(model: &Model, findings: &[Finding], index: usize) -> impl Iterator<Item = usize> {
    (0..findings.len())
        .filter(move |other| *other != index && findings[*other].fix().is_some())
        .filter(move |other| interact(model, &findings[index], &findings[*other]))
}

fn interact(model: &Model, first: &Finding, second: &Finding) -> bool {
    first
        .workload
        .zip(second.workload)
        .is_some_and(|(one, other)| affects(model, one, other) || affects(model, other, one))
}

/// Returns `target` with `fixes` applied. For an upgrade test, `target` may include a copy of its chart with the next
/// version number. That copy gets the fixes too.
pub fn apply<'a>(target: &Target, fixes: impl IntoIterator<Item = &'a Fix>) -> Target {
    let mut target = target.clone();
    let changes: Vec<&Change> = fixes.into_iter().flat_map(|fix| &fix.changes).collect();
    change::apply_all(changes.iter().copied(), &mut target.documents);
    if let Some(OtherVersion::Next(next)) = &mut target.other_version {
        change::apply_all(changes, &mut Arc::make_mut(next).documents);
    }
    target
}

/// Returns the experiments of a stage for the findings in `model`.
pub fn experiments(stage: Stage, model: &Model, findings: &[Finding], cleared: &Cleared) -> Vec<Experiment> {
    let is_harmless = |index: &usize| findings[*index].fix().is_some_and(|fix| fix.verification.is_harmless());
    let is_verified = |index: &usize| findings[*index].fix().is_some_and(|fix| fix.verification.is_verified());
    let is_candidate = |index: &usize| if stage == Stage::Offered { is_verified(index) } else { is_harmless(index) };
    let candidates: Vec<usize> = (0..findings.len()).filter(is_candidate).collect();
    let is_judged = |index: &usize| {
        let mut company = company(model, findings, *index);
        match stage {
            Stage::First => true,
            Stage::Alone => !cleared.contains(*index) || company.next().is_some(),
            Stage::Together => !cleared.contains(*index) && company.next().is_some(),
            Stage::Offered => company.any(|other| is_harmless(&other) && !is_verified(&other)),
        }
    };
    let judged: Vec<usize> = candidates.iter().copied().filter(is_judged).collect();
    if stage != Stage::Alone {
        return Vec::from_iter((!judged.is_empty()).then_some(Experiment { applied: candidates, judged }));
    }
    let mut rounds: Vec<Vec<usize>> = Vec::new();
    for index in judged {
        let is_apart = |other: &usize| !interact(model, &findings[index], &findings[*other]);
        match rounds.iter_mut().find(|round| round.iter().all(is_apart)) {
            Some(round) => round.push(index),
            None => rounds.push(vec![index]),
        }
    }
    rounds.into_iter().map(|round| Experiment { judged: round.clone(), applied: round }).collect()
}

/// Whether a change to the workload `changed` can affect the workload `other`.
///
/// It can if `other` is or calls `changed`, or if they share a Service, a PodDisruptionBudget or a quota. A simulated
/// app calls its dependencies only to answer its probes.
fn affects(model: &Model, changed: usize, other: usize) -> bool {
    let (first, second) = (&model.workloads[changed], &model.workloads[other]);
    let makes_calls = second.is_real() || !second.facts.probes_need.is_empty();
    changed == other
        || (makes_calls && second.dependencies.contains(&changed))
        || (first.object.namespace == second.object.namespace
            && model.quota_namespaces.contains(&first.object.namespace))
        || first.services.iter().any(|service| second.services.contains(service))
        || first.budgets.iter().any(|budget| second.budgets.contains(budget))
}

/// Returns the workloads that the fix of a finding can affect.
fn affected(model: &Model, finding: &Finding) -> Vec<usize> {
    let is_affected = |other: &usize| finding.workload.is_some_and(|changed| affects(model, changed, *other));
    (0..model.workloads.len()).filter(is_affected).collect()
}

impl Experiment {
    /// Returns the manifests with the fixes.
    pub fn target(&self, model: &Model, findings: &[Finding]) -> Target {
        apply(&model.target, self.applied.iter().filter_map(|index| findings[*index].fix()))
    }

    /// Returns the workloads to observe.
    pub fn workloads(&self, model: &Model, findings: &[Finding]) -> BTreeSet<usize> {
        self.judged.iter().flat_map(|index| affected(model, &findings[*index])).collect()
    }

    /// Returns the maximum number of seeds for each workload and check. If several fixes affect a workload, the highest
    /// of their limits applies.
    pub fn limits(&self, stage: Stage, model: &Model, findings: &[Finding], cleared: &Cleared) -> SeedLimits {
        let mut limits = SeedLimits::new();
        for index in self.judged.iter().copied() {
            let company: Vec<&Finding> = company(model, findings, index).map(|other| &findings[other]).collect();
            let affected = affected(model, &findings[index]);
            for check in Check::ALL.iter().copied() {
                let needed = match stage {
                    Stage::First if check.is_node_failure() && !is_about_placement(&findings[index]) => 1,
                    // Use at most one seed. The other seeds run when all fixes are tried together.
                    Stage::Alone if !company.is_empty() => {
                        u64::from(!cleared.contains(index) || company.iter().any(|other| may_hide_harm(other, check)))
                    }
                    Stage::First | Stage::Alone | Stage::Together | Stage::Offered => u64::MAX,
                };
                for workload in &affected {
                    let limit = limits.entry((*workload, check)).or_default();
                    *limit = needed.max(*limit);
                }
            }
        }
        limits
    }

    /// Returns the kind of cluster to run on. A fix that concerns where pods run gets a cluster with a tainted node,
    /// because a wrong topology spread constraint does harm only there.
    pub fn variant(&self, findings: &[Finding]) -> Variant {
        match self.judged.iter().any(|index| findings[*index].rule.has(Property::DependsOnPlacement)) {
            true => Variant::TaintedNode,
            false => Variant::Usual,
        }
    }
}

/// Whether verifying the fix of `finding` needs several seeds, because the result depends on where the pods run.
fn is_about_placement(finding: &Finding) -> bool {
    finding.rule.has(Property::DependsOnPlacement)
        || (!finding.checks.is_empty() && finding.checks.iter().all(|check| check.is_node_failure()))
}

/// Whether the fix of `finding` could hide another fix's harm during `check`.
///
/// A fix normally affects three checks: the rollout, the drain, and the check that shows the finding's problem most
/// directly (the first in `finding.checks`). Some findings, such as a wrong Service port, come from reading the
/// manifests and have no check. Their fixes may affect any check.
fn may_hide_harm(finding: &Finding, check: Check) -> bool {
    matches!(check, Check::Rollout | Check::Drain) || finding.checks.first().is_none_or(|first| *first == check)
}

/// The result of an [`Experiment`].
pub struct Results<'a> {
    pub stage: Stage,
    /// The selected checks.
    pub checks: &'a [Check],
    pub limits: &'a SeedLimits,
    /// The model and the behavior of each workload without fixes.
    pub original: &'a Model,
    pub before: &'a [Behavior],
    /// The model with the fixes; `None` if they make an object invalid.
    pub fixed: Option<&'a Model>,
    /// The behavior of each workload with the fixes.
    pub after: &'a [Behavior],
}

impl Results<'_> {
    /// Records the result of the experiment in the fix of `finding`.
    pub fn judge(&self, finding: &mut Finding) {
        let affected = affected(self.original, finding);
        let is_partial = self.stage == Stage::Alone && finding.rule.has(Property::FixMovesLoss);
        let (Some(index), Remedy::Fix(fix)) = (finding.workload, &mut finding.remedy) else { return };
        let Some(fixed) = self.fixed else {
            fix.verification.regressions = vec!["the manifests become invalid".to_owned()];
            return;
        };
        let comparisons = comparison::symptoms(fix.symptom, &finding.checks, &self.before[index], &self.after[index]);
        let mut verification = Verification {
            remaining: comparison::remaining(fix.symptom, &comparisons, &self.before[index], &self.after[index]),
            comparisons,
            costs: std::mem::take(&mut fix.verification.costs),
            checks: self.after[index].observations.len(),
            ..Verification::default()
        };
        let company = if self.stage == Stage::Alone { "" } else { " together with the other fixes" };
        for other in affected {
            let (workload, after) = (&fixed.workloads[other], &self.after[other]);
            let whose = if other == index { String::new() } else { format!("{}: ", workload.title) };
            let reduced = is_partial.then(|| after.clone().without_container_losses());
            let regressions = comparison::regressions(&self.before[other], reduced.as_ref().unwrap_or(after));
            verification.regressions.extend(regressions.iter().map(|text| format!("{whose}{text}{company}")));
            for check in self.checks {
                if let Some(cost) = comparison::cost(*check, &self.before[other], after) {
                    let scope = if self.stage == Stage::Alone { "this fix alone" } else { "all fixes" };
                    verification.costs.entry((other, *check)).or_insert_with(|| format!("{whose}{cost} with {scope}"));
                }
            }
            let is_unfinished = |check: &&Check| {
                let limit = self.limits.get(&(other, **check)).copied().unwrap_or(u64::MAX);
                let seeds = limit.min(self.before[other].trials(**check).len().max(1) as u64);
                let has_no_old_pods = check.has_two_versions() && self.before[other].trials(**check).is_empty();
                after.start_failure.is_none()
                    && !has_no_old_pods
                    && check.applies(fixed, workload)
                    && (after.trials(**check).len() as u64) < seeds
            };
            verification.unfinished.extend(self.checks.iter().filter(is_unfinished));
        }
        fix.verification = verification;
    }
}

/// Records whether a fix removes a failure of the whole application without adding another. `after` is `None` if the
/// fixed application did not run.
pub fn judge_in_application(finding: &mut Finding, before: &[TracedFailure], after: Option<&[Failure]>) {
    let (Some(own), Remedy::Fix(Fix { verification, .. })) = (&finding.failure, &mut finding.remedy) else { return };
    let remaining = after.map(|all| all.iter().filter(|it| it.is_same(own)).count());
    verification.comparisons = vec![Comparison { check: check_of(own.event), before: 1, after: remaining }];
    let added = after.into_iter().flatten().filter(|new| before.iter().all(|old| !old.failure.is_same(new)));
    verification.regressions.extend(added.map(Failure::sentence));
}

#[cfg(test)]
mod tests {
    use squall_referee::evidence::CauseKind;

    use super::*;
    use crate::fixtures::{edited, model};
    use crate::observation::fixtures::{behavior, losing};
    use crate::observation::{Observation, StartFailure};
    use crate::rule::Rule;
    use crate::rules;

    /// Returns two unrelated workloads and their behavior in a drain. Each workload needs a second pod and a budget.
    fn two_lone_workloads() -> (Model, Vec<Behavior>) {
        let text = edited(&[["replicas: 3", "replicas: 1"], ["shop/web:1", "nginx"]]);
        let web = text.rsplit_once("---").unwrap().0;
        let model = model(&format!("{web}---\n{}", web.replace("web", "cart")));
        (model, drained(losing(CauseKind::Gap, 50)))
    }

    fn drained(observation: Observation) -> Vec<Behavior> {
        vec![behavior([(Check::Drain, observation)]); 2]
    }

    /// Runs all stages. `simulate` takes the rules of the applied fixes, and returns the resulting behaviors.
    fn verified(simulate: fn(&[Rule]) -> Vec<Behavior>) -> Vec<(Rule, bool)> {
        let (model, before) = two_lone_workloads();
        let mut findings = rules::find(&model, &before);
        let mut cleared = Cleared::default();
        for stage in [Stage::First, Stage::Alone, Stage::Together, Stage::Offered] {
            for experiment in experiments(stage, &model, &findings, &cleared) {
                let applied: Vec<Rule> = experiment.applied.iter().map(|index| findings[*index].rule).collect();
                let after = simulate(&applied);
                let checks = &[Check::Drain];
                let results = Results {
                    stage,
                    checks,
                    limits: &experiment.limits(stage, &model, &findings, &cleared),
                    original: &model,
                    before: &before,
                    fixed: Some(&model),
                    after: &after,
                };
                experiment.judged.iter().for_each(|index| results.judge(&mut findings[*index]));
            }
            cleared.update(stage, &model, &mut findings);
        }
        let own = findings.iter().filter(|finding| finding.workload == Some(0));
        own.filter_map(|finding| Some((finding.rule, finding.fix()?.verification.is_verified()))).collect()
    }

    #[test]
    fn unrelated_workloads_share_the_runs_of_single_fixes() {
        let (model, before) = two_lone_workloads();
        let findings = rules::find(&model, &before);
        let sizes = |stage| {
            let experiments = experiments(stage, &model, &findings, &Cleared::default());
            experiments.iter().map(|experiment| experiment.applied.len()).collect::<Vec<_>>()
        };
        assert_eq!((sizes(Stage::Alone), sizes(Stage::Together)), (vec![2, 2], vec![4]));
    }

    #[test]
    fn fixes_that_need_each_other_are_verified() {
        let results = verified(|rules| {
            let has_both = rules.contains(&Rule::named("replicas")) && rules.contains(&Rule::named("budget"));
            drained(losing(CauseKind::Gap, if has_both { 0 } else { 50 }))
        });
        assert_eq!(results, [(Rule::named("replicas"), true), (Rule::named("budget"), true)]);
    }

    #[test]
    fn fix_that_does_harm_alone_is_withheld_and_left_out() {
        let results = verified(|rules| match rules.contains(&Rule::named("replicas")) {
            true => {
                let start_failure = Some(StartFailure::NoResponse(String::new()));
                vec![Behavior { start_failure, ..Behavior::default() }; 2]
            }
            false => drained(losing(CauseKind::Gap, 0)),
        });
        assert_eq!(results, [(Rule::named("replicas"), false), (Rule::named("budget"), true)]);
    }

    #[test]
    fn harm_that_another_fix_hides_is_found() {
        let results = verified(|rules| {
            let eviction_rejected = !rules.contains(&Rule::named("replicas"));
            drained(Observation { eviction_rejected, ..losing(CauseKind::Gap, 0) })
        });
        assert_eq!(results, [(Rule::named("replicas"), true), (Rule::named("budget"), false)]);
    }

    #[test]
    fn fixes_that_do_harm_together_are_withheld() {
        let results = verified(|rules| {
            let eviction_rejected = rules.contains(&Rule::named("replicas")) && rules.contains(&Rule::named("budget"));
            drained(Observation { eviction_rejected, ..losing(CauseKind::Gap, 0) })
        });
        assert_eq!(results, [(Rule::named("replicas"), false), (Rule::named("budget"), false)]);
    }
}
