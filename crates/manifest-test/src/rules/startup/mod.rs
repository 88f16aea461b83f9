//! The rule `startup`.

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::probes::STARTUP_SECONDS;

pub const RULE: Rule = Rule(&Declaration {
    id: "startup",
    problem: "The liveness probe kills a version that starts slowly.",
    remedy: "Add a startup probe, which delays the liveness probe until the app has started.",
    page: include_str!("page.md"),
    checks: &[Check::SlowStart],
    proof: Proof::PatternAndRun,
    example_of: &[Check::SlowStart],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(startup)];

/// Reports a liveness probe that kills a slowly starting app, because there is no startup probe to delay it.
fn startup(case: &Case<'_>) -> Option<Finding> {
    let container = case.workload.container();
    let liveness = container.liveness_probe.as_deref().filter(|_| container.startup_probe.is_none())?;
    // The slow start is only Squall's assumption, so report it only for a workload that has users.
    let checks =
        case.checks_showing(Symptom::Restarts, &[Check::SlowStart]).filter(|_| case.workload.entry.is_some())?;
    let mut probe = case.declared_field(&case.in_container("/livenessProbe"))?.as_object()?.clone();
    probe.remove("initialDelaySeconds");
    probe.insert(
        "failureThreshold".to_owned(),
        STARTUP_SECONDS.div_ceil(liveness.period_seconds.max(1).unsigned_abs()).into(),
    );
    let pointer = case.in_container("/startupProbe");
    let finding = case.finding(RULE, &pointer, "the liveness probe keeps killing a version that starts slowly", checks);
    let finding =
        Finding { assumption: Some("a start may take 40 s, as with a cold cache"), ..finding }.advice_if(true);
    let trade_off = "a pod that hangs while it starts is restarted only after five minutes";
    Some(finding.with_fix(vec![case.set(&pointer, probe)], Symptom::Restarts, Some(trade_off)))
}
