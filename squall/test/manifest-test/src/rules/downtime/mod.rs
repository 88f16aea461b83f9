//! The rule `downtime`.

use std::collections::BTreeSet;

use squall_manifest_model::{Availability, Workload};

use crate::check::Check;
use crate::finding::Finding;
use crate::observation::describe_cause_kind;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::UpgradeCase;

pub const RULE: Rule = Rule(&Declaration {
    id: "downtime",
    problem: "A workload is down for longer than `maxDowntime` in the project file allows.",
    remedy: "Fix the other findings of the workload, run more pods, or raise `maxDowntime`.",
    page: include_str!("page.md"),
    checks: &[
        Check::Upgrade,
        Check::Rollback,
        Check::Rollout,
        Check::Undo,
        Check::Scale,
        Check::Drain,
        Check::Failover,
        Check::NodeDies,
        Check::NodeLost,
        Check::Zone,
        Check::Autoscaler,
    ],
    proof: Proof::Run,
    properties: &[Property::CountsAllLosses],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Containers(in_one_version), Detector::BothDirections(in_upgrade)];

/// Reports each downtime limit in `squall.yaml` that the workload exceeds. The finding names the first check in which
/// the limit was exceeded.
fn in_one_version(case: &Case<'_>) -> Vec<Finding> {
    let mut occasions = BTreeSet::new();
    let checks = RULE.checks.iter().filter(|check| !check.has_two_versions());
    checks.filter_map(|check| exceeded(case, *check).filter(|_| occasions.insert(check.occasion()))).collect()
}

fn in_upgrade(upgrade: &UpgradeCase<'_>, index: usize, _: &Workload, workload: &Workload) -> Option<Finding> {
    let case = Case { model: upgrade.transition.new.model, index, workload, behavior: upgrade.behaviors.get(index)? };
    exceeded(&case, upgrade.check).filter(|_| exceeded(&case, Check::Rollout).is_none())
}

fn exceeded(case: &Case<'_>, check: Check) -> Option<Finding> {
    let limit = check.occasion().limit(Availability::of(&case.model.availability, case.workload)?)?;
    let observation =
        case.behavior.observations.get(&check).filter(|observation| observation.downtime(check) > limit)?;
    let message = format!("the downtime {} exceeds its limit of {} s", check.when(), limit.as_secs_f64());
    let through_edge = observation.edge().into_iter().flat_map(|edge| &edge.causes);
    let causes: BTreeSet<&str> =
        observation.causes.iter().chain(through_edge).map(|cause| describe_cause_kind(cause.breaker)).collect();
    let finding = case.finding(RULE, "", message, vec![check]).caused_by(check.name());
    // The finding's impact names only the longest outage, which may be within the limit.
    let total = format!("the failed requests add up to {:.1} s", observation.downtime(check).as_secs_f64());
    Some(Finding { details: causes.into_iter().map(str::to_owned).chain([total]).collect(), ..finding })
}
