//! The rule `grace-period`.

use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::observation::ClientKind;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::basis;
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::stop_times::{
    DEFAULT_GRACE_SECONDS, EARLY_END, StopTimes, describe_edge, grace_pointer, has_strict_users, misrouted, set_grace,
    slow_edge,
};

pub const RULE: Rule = Rule(&Declaration {
    id: "grace-period",
    problem: "Pods are killed before their `preStop` hook has finished.",
    remedy: "Make `terminationGracePeriodSeconds` longer than the hook and the shutdown together.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::Errors, Check::Undo, Check::Scale, Check::Drain, Check::Failover, Check::NodeDies],
    proof: Proof::PatternAndRun,
    properties: &[Property::NeedsUsers, Property::Refutable],
    overwrites: &["/terminationGracePeriodSeconds"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(grace_period)];

/// Reports a grace period that is too short for the `preStop` hook plus the app's own shutdown delay. The kubelet then
/// kills the app while it still serves.
fn grace_period(case: &Case<'_>) -> Option<Finding> {
    let times = StopTimes::of(case);
    let StopTimes { needed, hook, delay, grace, .. } = times;
    let pointer = grace_pointer();
    let message = if hook > grace {
        format!("pods are killed after {grace} s, before their preStop hook of {hook} s has finished")
    } else if delay > 0 {
        format!("pods are killed after {grace} s, but keep serving for {} s before they shut down", times.serving())
    } else {
        format!("pods are killed after {grace} s, but must serve for {needed} s after their deletion")
    };
    let is_cut_short = case.overlaps_during_rollout() && grace < needed && times.serves_long_enough();
    let misrouted = misrouted(case).filter(|_| is_cut_short).map(|checks| (Symptom::Misrouted, checks));
    let cut = Symptom::ClientLost(ClientKind::Kept, CauseKind::CutShort);
    let killed_while_serving = || {
        let checks = case.checks_showing(cut, &[Check::Rollout]).filter(|_| delay > 0 && times.serving() >= grace)?;
        Some((cut, checks))
    };
    let Some((symptom, checks)) = misrouted.or_else(killed_while_serving) else {
        let text = "No new request is lost, but the app gets only 2 s to shut down. Shorten the hook, or raise the \
                    grace period.";
        return ((grace >= needed || is_cut_short) && hook > grace).then(|| {
            case.finding(RULE, &pointer, message, Vec::new()).advice_if(true).with_decision(text, Vec::new())
        });
    };
    let is_advice = match symptom {
        Symptom::Misrouted => !has_strict_users(case) && case.checks_showing(EARLY_END, &checks).is_none(),
        _ => !case.workload.shutdown().is_some_and(|known| known.is_certain()),
    };
    let details = slow_edge(case, &times).map(|edge| describe_edge(case, edge)).unwrap_or_default();
    let change = set_grace(case, times.serving().max(needed).saturating_add(DEFAULT_GRACE_SECONDS));
    let finding = Finding { details, ..case.finding(RULE, &pointer, message, checks) };
    Some(finding.with_basis(basis::shutdown(case, symptom)).advice_if(is_advice).with_fix(
        vec![change],
        symptom,
        Some("pods take longer to stop"),
    ))
}
