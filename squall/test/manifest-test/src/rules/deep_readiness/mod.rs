//! The rule `deep-readiness`.

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::probes::depends_on_back_end;

pub const RULE: Rule = Rule(&Declaration {
    id: "deep-readiness",
    problem: "The readiness probe depends on a back end, so no pod is ready when the back end is down.",
    remedy: "Probe only the process itself, if it can serve anything without the back end.",
    page: include_str!("page.md"),
    checks: &[Check::BackEnd],
    proof: Proof::PatternAndRun,
    properties: &[Property::NeedsUsers],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(deep_readiness)];

/// Reports a readiness probe that depends on a back end. No pod is ready when the back end is down.
fn deep_readiness(case: &Case<'_>) -> Option<Finding> {
    case.workload.container().readiness_probe.as_deref().filter(|probe| depends_on_back_end(case, probe))?;
    let checks = case.checks_showing(Symptom::AnyLost, &[Check::BackEnd])?;
    let message = "the readiness probe depends on a back end, so no pod receives requests when that is down";
    let text = "If the app can serve anything without its back end, probe only the process itself. A new version that \
                cannot reach the back end will then be rolled out too.";
    let finding = case.finding(RULE, &case.in_container("/readinessProbe"), message, checks);
    let assumption = (!case.runs_real_program()).then_some("the app can serve requests without its back end");
    Some(Finding { assumption, ..finding }.with_decision(text, Vec::new()))
}
