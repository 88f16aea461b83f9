//! The rule `readiness-gate`.

use squall_edge::{ProfileName, Targets};
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::observation::ClientKind;
use crate::plan::shortens_pauses;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use squall_manifest_files::change::{Change, escape};
use squall_manifest_model::{AUTO_MODE_GATE_LABEL, Details, GATE_LABEL, Strategy};
use squall_objects::escape::shell_word;

pub const RULE: Rule = Rule(&Declaration {
    id: "readiness-gate",
    problem: "A rollout removes old pods before the load balancer uses the new ones.",
    remedy: "Let the load balancer's controller add readiness gates to the pods.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::Drain],
    proof: Proof::PatternAndRun,
    properties: &[Property::DependsOnStrategy],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(readiness_gate)];

/// Reports new pods that count as ready before an AWS load balancer uses them. The rollout then removes the old pods
/// too early.
fn readiness_gate(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let edge = workload.edge.as_ref().filter(|edge| !edge.has_readiness_gates && !edge.is_broken)?;
    let is_aws = matches!(edge.profile.name, ProfileName::AwsAlb | ProfileName::AwsNlb);
    let overlaps = case.overlaps_during_rollout() && workload.strategy != Strategy::Recreate;
    if !is_aws || edge.profile.targets != Targets::Pods || !overlaps {
        return None;
    }
    let symptom = Symptom::ClientLost(ClientKind::Edge, CauseKind::Unregistered);
    // Ignore drains if the workload has only one pod. Evicting it causes an outage even with a readiness gate.
    let candidates: &[Check] = if workload.has_one_pod() { &[Check::Rollout] } else { &[Check::Rollout, Check::Drain] };
    let checks = case.checks_showing(symptom, candidates)?;
    if let Some(rollout) = workload.rollout().filter(|rollout| rollout.switches_service()) {
        let message = format!("a rollout switches the Service to pods that {} does not use yet", edge.title());
        let text = "Readiness gates do not help when a selector changes. Use a canary with `pingPong`, or the target \
                    type `instance`.";
        let finding = case.finding(RULE, rollout.pointer(), message, checks);
        return Some(finding.caused_by("switch").advice_if(true).with_decision(text, Vec::new()));
    }
    // `minReadySeconds` or the pauses of an Argo Rollout can give the load balancer time to register new pods. Neither
    // helps in a drain.
    let is_drain_only = !checks.contains(&Check::Rollout) || workload.rollout().is_some_and(shortens_pauses);
    let message = format!("old pods are removed before {} uses the new ones", edge.title());
    let label = gate_label(case);
    let is_stated_off = edge.settings.readiness_gates == Some(false);
    if let Some(namespace) = case.model.namespace_of(workload) {
        let pointer = format!("/metadata/labels/{}", escape(label));
        let finding = case.finding_in(namespace.document, RULE, &pointer, message, checks);
        let change = Change::Set { document: namespace.document, pointer, value: "enabled".into() };
        let trade_off =
            "rollouts in the namespace wait for the load balancer's health checks; only new pods get the gate";
        return Some(finding.advice_if(is_drain_only).with_fix(vec![change], symptom, Some(trade_off)));
    }
    let service = &case.model.services[workload.entry.as_ref()?.service];
    let document = edge.route_document.unwrap_or(service.object.document);
    let finding = case.finding_in(document, RULE, "", message, checks);
    let assumption = (!is_stated_off).then_some(
        "the namespace lacks the label that adds readiness gates; otherwise set `edge: {readinessGates: true}` in \
         squall.yaml",
    );
    let text = format!(
        "Run `kubectl label namespace {} {label}=enabled`. For rollouts, a `minReadySeconds` above {} also helps.",
        shell_word(&workload.object.namespace),
        edge.profile.registration_delay.as_secs()
    );
    Some(Finding { assumption, ..finding }.advice_if(is_drain_only || !is_stated_off).with_decision(text, Vec::new()))
}

/// Returns the namespace label that adds readiness gates. EKS Auto Mode uses a different label.
fn gate_label(case: &Case<'_>) -> &'static str {
    let is_auto_mode = case.model.objects.iter().any(|object| match &object.content.details {
        Details::IngressClass { controller } => controller == "eks.amazonaws.com/alb",
        Details::Service(spec) => spec.load_balancer_class.as_deref() == Some("eks.amazonaws.com/nlb"),
        _ => false,
    });
    if is_auto_mode { AUTO_MODE_GATE_LABEL } else { GATE_LABEL }
}
