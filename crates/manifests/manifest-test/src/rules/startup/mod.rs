//! The rule `startup`.

use squall_manifest_model::Member;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::case::Case;
use crate::rules::container_edits;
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

pub const DETECTORS: &[Detector] = &[Detector::Containers(slow_starts)];

fn slow_starts(case: &Case<'_>) -> Vec<Finding> {
    let measured: Vec<Finding> =
        case.workload.chain.members().filter_map(|member| measured_start(case, member)).collect();
    if measured.is_empty() { Vec::from_iter(startup(case)) } else { measured }
}

/// Reports a probe that gives up before the real container has started.
fn measured_start(case: &Case<'_>, member: &Member) -> Option<Finding> {
    let measured = case.workload.measured(&member.name).filter(|_| member.starts_in.is_none())?;
    let container = member.container(case.workload);
    let (kind, probe) = match &container.startup_probe {
        Some(probe) => ("startup", probe),
        None => ("liveness", container.liveness_probe.as_ref()?),
    };
    let [delay, period, failures] = [probe.initial_delay_seconds, probe.period_seconds, probe.failure_threshold]
        .map(|number| u64::from(number.unsigned_abs()));
    // The first probe comes up to one period after the delay.
    let latest = delay.saturating_add(period.saturating_mul(failures));
    let needed = measured.fails_probe_for.as_secs();
    if needed <= latest.saturating_sub(period) {
        return None;
    }
    let is_certain =
        needed >= latest && container.liveness_probe.as_ref().is_none_or(|timed| timed.handler == probe.handler);
    let pointer = container_edits::pointer(member, &format!("/{kind}Probe"));
    let mut patient = case.declared_field(&pointer)?.as_object()?.clone();
    let allowed = needed.saturating_mul(2).next_multiple_of(STARTUP_SECONDS.into());
    patient.insert("failureThreshold".to_owned(), allowed.div_ceil(period.max(1)).into());
    let change = case.set(&container_edits::pointer(member, "/startupProbe"), patient);
    let verb = if is_certain { "kills" } else { "can kill" };
    let message = format!("the {kind} probe {verb} the container within {latest} s, before it has started");
    let finding = Finding { is_fatal: is_certain, ..case.finding(RULE, &pointer, message, Vec::new()) };
    let basis = format!("your image, measured: on this machine, its start takes more than {needed} s");
    let text = "If it starts faster on your nodes, set `startsIn` in squall.yaml. Otherwise allow more time:";
    Some(finding.caused_by(&member.name).with_basis(basis).advice_if(!is_certain).with_decision(text, vec![change]))
}

/// Reports a liveness probe that kills a slow-starting app because there is no startup probe.
fn startup(case: &Case<'_>) -> Option<Finding> {
    let container = case.workload.container();
    let liveness = container.liveness_probe.as_deref().filter(|_| container.startup_probe.is_none())?;
    // The slow start is only an assumption, so the finding is worth reporting only for a workload with user traffic.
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
