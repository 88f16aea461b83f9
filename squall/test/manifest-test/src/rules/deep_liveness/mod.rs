//! The rule `deep-liveness`.

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::probes::depends_on_back_end;

pub const RULE: Rule = Rule(&Declaration {
    id: "deep-liveness",
    problem: "The liveness probe depends on a back end, so every pod restarts when the back end is down.",
    remedy: "Probe only the process itself.",
    page: include_str!("page.md"),
    checks: &[Check::BackEnd],
    proof: Proof::PatternAndRun,
    example_of: &[Check::BackEnd],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(deep_liveness)];

/// Reports a liveness probe that depends on a back end. Every pod is restarted when the back end is down.
fn deep_liveness(case: &Case<'_>) -> Option<Finding> {
    case.workload.container().liveness_probe.as_deref().filter(|probe| depends_on_back_end(case, probe))?;
    let checks = case.checks_showing(Symptom::Restarts, &[Check::BackEnd])?;
    let message = "the liveness probe depends on a back end, so every pod is restarted when that is down";
    let text = "Probe only the process itself, for example with `tcpSocket`. The app must then reconnect to its back \
                end by itself, since no restart will do that for it.";
    let finding = case.finding(RULE, &case.in_container("/livenessProbe"), message, checks);
    Some(finding.advice_if(case.workload.entry.is_none()).with_decision(text, Vec::new()))
}
