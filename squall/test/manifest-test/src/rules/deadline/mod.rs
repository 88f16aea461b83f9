//! The rule `deadline`.

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;

pub const RULE: Rule = Rule(&Declaration {
    id: "deadline",
    problem: "A slow rollout is reported as failed.",
    remedy: "Raise `progressDeadlineSeconds`.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::SlowStart],
    proof: Proof::PatternAndRun,
    properties: &[Property::Harms(Harm::StuckRelease)],
    overwrites: &["/progressDeadlineSeconds"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(deadline)];

/// Kubernetes' default progress deadline, in seconds.
const DEFAULT_DEADLINE_SECONDS: i32 = 600;

/// Reports a progress deadline that makes a slow but healthy rollout count as failed.
fn deadline(case: &Case<'_>) -> Option<Finding> {
    let seconds =
        case.workload.fields.progress_deadline_seconds.filter(|seconds| *seconds < DEFAULT_DEADLINE_SECONDS)?;
    let mut checks = case.checks_showing(Symptom::DeadlineExceeded, &[Check::Rollout, Check::SlowStart])?;
    checks.retain(|check| case.checks_showing(Symptom::Stall, &[*check]).is_none());
    let is_only_slow_start = *checks.first()? == Check::SlowStart;
    let pointer = "/spec/progressDeadlineSeconds";
    let message = format!("a rollout is reported as failed after {seconds} s, although it is only slow");
    let finding = case.finding(RULE, pointer, message, checks).advice_if(is_only_slow_start);
    let finding =
        Finding { assumption: is_only_slow_start.then_some("a start may take 40 s, as with a cold cache"), ..finding };
    let change = case.set(pointer, DEFAULT_DEADLINE_SECONDS);
    Some(finding.with_fix(
        vec![change],
        Symptom::DeadlineExceeded,
        Some("a broken rollout is reported only after ten minutes"),
    ))
}
