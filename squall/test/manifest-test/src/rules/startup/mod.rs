//! The rule `startup`.

use serde_json::Value;
use squall_api::core::v1::Probe;
use squall_manifest_model::Member;
use squall_referee::evidence::Blocker;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::observation::StartFailure;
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
    overwrites: &["/failureThreshold", "/initialDelaySeconds", "/periodSeconds"],
    example_of: &[Check::SlowStart],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Containers(slow_starts)];

/// Whether a probe is the reason why the pods never became ready.
pub fn prevents_start(case: &Case<'_>) -> bool {
    case.workload.chain.members().any(|member| stated_start(case, member).is_some())
}

fn slow_starts(case: &Case<'_>) -> Vec<Finding> {
    let detect = |member| stated_start(case, member).or_else(|| measured_start(case, member));
    let known = Vec::from_iter(case.workload.chain.members().filter_map(detect));
    if known.is_empty() { Vec::from_iter(startup(case)) } else { known }
}

/// A probe that can give up before its container has started.
struct ImpatientProbe<'a> {
    kind: &'static str,
    probe: &'a Probe,
    pointer: String,
    /// The latest time at which the probe gives up, in seconds.
    latest: u64,
}

/// Returns the probe that limits the start of a container, if it may allow less than `needed` seconds.
fn impatient_probe<'a>(case: &Case<'a>, member: &Member, needed: u64) -> Option<ImpatientProbe<'a>> {
    let container = member.container(case.workload);
    let (kind, probe) = match &container.startup_probe {
        Some(probe) => ("startup", probe),
        None => ("liveness", container.liveness_probe.as_ref()?),
    };
    let [delay, period, failures] = [probe.initial_delay_seconds, probe.period_seconds, probe.failure_threshold]
        .map(|number| u64::from(number.unsigned_abs()));
    // The first probe comes up to one period after the delay.
    let latest = delay.saturating_add(period.saturating_mul(failures));
    let pointer = container_edits::pointer(member, &format!("/{kind}Probe"));
    (needed > latest.saturating_sub(period)).then_some(ImpatientProbe { kind, probe, pointer, latest })
}

/// Returns a startup probe that is like the probe at `pointer`, and allows at least twice `needed` seconds. It runs
/// every second, because no pod is ready before it has passed.
fn patient_probe(case: &Case<'_>, pointer: &str, needed: u64) -> Option<Value> {
    let mut probe = case.declared_field(pointer)?.as_object()?.clone();
    let allowed = needed.saturating_mul(2).max(1).checked_next_multiple_of(STARTUP_SECONDS.into())?;
    probe.remove("initialDelaySeconds");
    probe.insert("periodSeconds".to_owned(), 1.into());
    probe.insert("failureThreshold".to_owned(), allowed.into());
    Some(probe.into())
}

/// Reports pods that never became ready, because a probe gives up before the start time that the user has stated.
fn stated_start(case: &Case<'_>, member: &Member) -> Option<Finding> {
    let Some(StartFailure::NotReady(obstacle)) = &case.behavior.start_failure else { return None };
    let has_run = matches!(obstacle.blocker, None | Some(Blocker::ContainerFails));
    let needed = member.starts_in.filter(|_| has_run && !case.runs_real_program())?.as_secs();
    let ImpatientProbe { kind, pointer, latest, .. } = impatient_probe(case, member, needed)?;
    let message = format!("the {kind} probe kills the container within {latest} s, before it has started");
    let change = case.set(&container_edits::pointer(member, "/startupProbe"), patient_probe(case, &pointer, needed)?);
    let finding = case.finding(RULE, &pointer, message, Vec::new()).fatal();
    let finding = finding.caused_by(&member.name).with_basis(format!("the start time of {needed} s that you stated"));
    Some(finding.with_fix(vec![change], Symptom::Stall, Some("a pod that hangs while it starts is restarted later")))
}

/// Reports a probe that gives up before the real container has started.
fn measured_start(case: &Case<'_>, member: &Member) -> Option<Finding> {
    let measured = case.workload.measured(&member.name).filter(|_| member.starts_in.is_none())?;
    let needed = measured.fails_probe_for.as_secs();
    let ImpatientProbe { kind, probe, pointer, latest } = impatient_probe(case, member, needed)?;
    let liveness = member.container(case.workload).liveness_probe.as_ref();
    let is_certain = needed >= latest && liveness.is_none_or(|timed| timed.handler == probe.handler);
    let change = case.set(&container_edits::pointer(member, "/startupProbe"), patient_probe(case, &pointer, needed)?);
    let verb = if is_certain { "kills" } else { "can kill" };
    let message = format!("the {kind} probe {verb} the container within {latest} s, before it has started");
    let finding = Finding { is_fatal: is_certain, ..case.finding(RULE, &pointer, message, Vec::new()) };
    let basis = format!("your image, measured: on this machine, its start takes more than {needed} s");
    let text = "If it starts faster on your nodes, set `startsIn` in squall.yaml. Otherwise allow more time:";
    Some(finding.caused_by(&member.name).with_basis(basis).advice_if(!is_certain).with_decision(text, vec![change]))
}

/// Reports a liveness probe that kills a slow-starting app because there is no startup probe.
fn startup(case: &Case<'_>) -> Option<Finding> {
    if case.workload.container().startup_probe.is_some() {
        return None;
    }
    // The slow start is only an assumption, so the finding is worth reporting only for a workload with user traffic.
    let checks =
        case.checks_showing(Symptom::Restarts, &[Check::SlowStart]).filter(|_| case.workload.entry.is_some())?;
    let probe = patient_probe(case, &case.in_container("/livenessProbe"), 0)?;
    let pointer = case.in_container("/startupProbe");
    let finding = case.finding(RULE, &pointer, "the liveness probe keeps killing a version that starts slowly", checks);
    let finding =
        Finding { assumption: Some("a start may take 40 s, as with a cold cache"), ..finding }.advice_if(true);
    let trade_off = "a pod that hangs while it starts is restarted only after five minutes";
    Some(finding.with_fix(vec![case.set(&pointer, probe)], Symptom::Restarts, Some(trade_off)))
}
