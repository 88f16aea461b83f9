//! Decides which checks to repeat after the fixes are applied, and whether each fix worked.

use std::collections::BTreeSet;

use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Comparison, Finding, Fix, Symptom, Verification};
use crate::model::{Model, Workload};
use crate::observation::{Behavior, Observation};
use crate::target::Target;

/// The number of checks that are repeated for one fix.
const CHECKS_PER_FIX: usize = 2;
/// A margin for noise. The second run may lose 50% more requests than the first run, plus this number, before it counts
/// as a regression.
const LOSS_TOLERANCE: usize = 5;

/// Returns a target with some fixes applied.
pub fn apply<'a>(target: &Target, fixes: impl IntoIterator<Item = &'a Fix>) -> Target {
    let mut target = target.clone();
    fixes.into_iter().flat_map(|fix| &fix.changes).for_each(|change| change.apply(&mut target.documents));
    target
}

/// Returns the checks to repeat for a finding. Its fix is verified if the symptom is gone in all of them. `workload`
/// belongs to the model `fixed`, which has the fixes applied.
pub fn deciding_checks(finding: &Finding, fixed: &Model, workload: &Workload, selected: &[Check]) -> Vec<Check> {
    if finding.checks.is_empty() {
        return selected.iter().copied().find(|check| check.applies(fixed, workload)).into_iter().collect();
    }
    // Avoid checks in which a node fails, because it is random which pods are affected.
    let is_repeatable = |check: &Check| !matches!(check, Check::NodeDies | Check::Zone);
    let repeatable: Vec<Check> = finding.checks.iter().copied().filter(is_repeatable).collect();
    let checks = if repeatable.is_empty() { &finding.checks } else { &repeatable };
    checks.iter().copied().take(CHECKS_PER_FIX).collect()
}

/// Returns the checks that are always repeated, because any fix may make them worse. These are the rollout and, if the
/// user has selected it, the drain.
pub fn guard_checks(selected: &[Check]) -> BTreeSet<Check> {
    selected.iter().copied().filter(|check| *check == Check::Drain).chain([Check::Rollout]).collect()
}

/// Compares the behavior of a workload before and after the fixes.
pub fn compare(symptom: Symptom, checks: &[Check], before: &Behavior, after: &Behavior) -> Verification {
    let comparison = |check: &Check| Comparison {
        check: *check,
        before: before.observations.get(check).map_or(1, |observation| symptom.measure(observation)),
        after: after.observations.get(check).map(|observation| symptom.measure(observation)),
    };
    let not_run = Observation::default();
    let pairs = after.observations.iter().filter(|(check, _)| check.is_routine());
    let regressions = pairs.filter_map(|(check, new)| {
        Some(format!("{check}: {}", regression(before.observations.get(check).unwrap_or(&not_run), new)?))
    });
    let broken = after.start_failure.iter().map(|_| "the pods do not start".to_owned());
    Verification {
        comparisons: checks.iter().map(comparison).collect(),
        regressions: broken.chain(regressions).collect(),
    }
}

fn regression(old: &Observation, new: &Observation) -> Option<String> {
    // The length of an outage depends on how often a pod happens to be moved, so only a new outage counts.
    let has_new_outage = old.requests > 0 && old.lost_to(CauseKind::Gap) == 0 && new.lost_to(CauseKind::Gap) > 0;
    let other_losses = |observation: &Observation| observation.lost() - observation.lost_to(CauseKind::Gap);
    // Losses are comparable only if requests were sent and pods were replaced both times.
    let is_comparable = old.requests > 0 && !old.eviction_rejected;
    let loses_more = is_comparable && other_losses(new) > old.lost() + old.lost() / 2 + LOSS_TOLERANCE;
    if new.stall.is_some() && old.stall.is_none() {
        Some("the rollout is stuck".to_owned())
    } else if new.eviction_rejected && !old.eviction_rejected {
        Some("the drain is blocked".to_owned())
    } else if new.deadline_exceeded && !old.deadline_exceeded {
        Some("the rollout exceeds its deadline".to_owned())
    } else if has_new_outage || loses_more {
        Some(format!("{} requests fail instead of {}", new.lost(), old.lost()))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observation::fixtures::{behavior, losing};

    #[test]
    fn fix_is_verified_only_if_symptom_is_gone_and_nothing_regresses() {
        let early = |lost| losing(CauseKind::EarlyEnd, lost);
        let blocked = Observation { eviction_rejected: true, ..early(0) };
        let before = behavior([(Check::Rollout, early(22)), (Check::Drain, early(4))]);
        for (after, expected) in [
            (behavior([(Check::Rollout, early(0)), (Check::Drain, early(0))]), true),
            (behavior([(Check::Rollout, early(19))]), false),
            (behavior([(Check::Drain, early(0))]), false),
            (behavior([(Check::Rollout, early(0)), (Check::Drain, blocked)]), false),
            (behavior([(Check::Rollout, early(0)), (Check::Drain, early(40))]), false),
            (behavior([(Check::Rollout, losing(CauseKind::Gap, 3))]), false),
        ] {
            let verification = compare(Symptom::Lost(CauseKind::EarlyEnd), &[Check::Rollout], &before, &after);
            assert_eq!(verification.is_verified(), expected, "{verification:?}");
        }
    }
}
