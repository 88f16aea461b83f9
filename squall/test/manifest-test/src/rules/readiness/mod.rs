//! The rule `readiness`.

use serde_json::json;
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::probes::{READINESS_PERIOD_SECONDS, START_CHECKS};
use squall_manifest_model::{Measured, Role, UnreadyAddresses};

pub const RULE: Rule = Rule(&Declaration {
    id: "readiness",
    problem: "New pods receive requests before they listen.",
    remedy: "Add a readiness probe.",
    page: include_str!("page.md"),
    checks: &[
        Check::Rollout,
        Check::NeverReady,
        Check::SlowStart,
        Check::Undo,
        Check::Scale,
        Check::Drain,
        Check::Failover,
    ],
    proof: Proof::PatternAndRun,
    properties: &[
        Property::NeedsUsers,
        Property::Refutable,
        Property::GuardsBrokenVersions,
        Property::FixMovesLoss,
        Property::FixNeeds("container-starts-late"),
    ],
    example_of: &[Check::NeverReady],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(readiness)];

/// Reports a missing readiness probe. Without one, a pod receives requests as soon as it runs.
fn readiness(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    // A probe cannot help if the Service has to keep `publishNotReadyAddresses`.
    if case.model.unready_addresses(workload).is_some_and(|purpose| purpose != UnreadyAddresses::Unneeded) {
        return None;
    }
    let is_gated = workload.running_containers().any(|container| container.readiness_probe.is_some())
        || workload.container().startup_probe.is_some()
        || !workload.pod().readiness_gates.is_empty();
    let port = workload
        .entry
        .as_ref()?
        .container_port
        .filter(|_| (case.overlaps_during_rollout() || case.is_replicated()) && !is_gated)?;
    let symptom = Symptom::Lost(CauseKind::EarlyStart);
    let checks = case.checks_showing(symptom, &START_CHECKS)?;
    let pointer = case.in_container("/readinessProbe");
    let finding = case.finding(RULE, &pointer, "new pods receive requests before they listen", checks);
    let assumption = (!case.runs_real_program() && workload.facts.starts_in.is_none())
        .then_some("the app takes a moment until it listens");
    let change = case.set(&pointer, json!({"tcpSocket": {"port": port}, "periodSeconds": READINESS_PERIOD_SECONDS}));
    let measured = workload.measured(&workload.container().name).and_then(Measured::describe_start);
    let basis = measured.map(|start| format!("your image, measured: {start}; a later version may take longer"));
    let finding = Finding { assumption, basis, ..finding };
    if workload.role == Role::ReplicatedStore {
        let text = "Without a readiness probe, a rollout stops the next member before the last one is back. Add a probe \
                    that passes before the members have found each other, or else a new cluster cannot form:";
        return Some(finding.with_decision(text, vec![change]));
    }
    Some(finding.with_fix(vec![change], symptom, None))
}
