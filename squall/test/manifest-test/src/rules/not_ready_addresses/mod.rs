//! The rule `not-ready-addresses`.

use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::{Case, is_first_server};
use crate::rules::detector::Detector;
use squall_manifest_files::change::Change;
use squall_manifest_model::UnreadyAddresses;

pub const RULE: Rule = Rule(&Declaration {
    id: "not-ready-addresses",
    problem: "A Service sends requests to pods that are starting or terminating.",
    remedy: "Remove `publishNotReadyAddresses`, and use a separate headless Service for peer discovery.",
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
    properties: &[Property::NeedsUsers],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(not_ready_addresses)];

/// The checks in which pods start or terminate while other pods could serve.
const REPLACING_CHECKS: [Check; 7] =
    [Check::Rollout, Check::Drain, Check::NeverReady, Check::SlowStart, Check::Failover, Check::Scale, Check::Undo];

/// Reports `publishNotReadyAddresses` on the Service that carries user traffic. With that field, a pod receives
/// requests even when it is not listening. Neither a readiness probe nor a `preStop` hook prevents that.
fn not_ready_addresses(case: &Case<'_>) -> Option<Finding> {
    let purpose = case.model.unready_addresses(case.workload).filter(|_| case.overlaps_during_rollout())?;
    let entry = case.workload.entry.as_ref().filter(|entry| is_first_server(case, entry))?;
    let service = &case.model.services[entry.service].object;
    let (symptom, checks) = [CauseKind::EarlyStart, CauseKind::EarlyEnd].into_iter().find_map(|cause_kind| {
        let symptom = Symptom::Lost(cause_kind);
        Some((symptom, case.checks_showing(symptom, &REPLACING_CHECKS)?))
    })?;
    let pointer = "/spec/publishNotReadyAddresses";
    let message = "the Service sends requests to pods that are still starting or already terminating";
    let finding = case.finding_in(service.document, RULE, pointer, message, checks).caused_by(&service.name);
    let changes = vec![Change::Remove { document: service.document, pointer: pointer.to_owned() }];
    let text = "If the pods must be reachable before they are ready, for example to find each other, give them a \
                second, headless Service for that. Then remove the field from this one:";
    Some(match purpose {
        UnreadyAddresses::Unneeded => {
            finding.with_fix(changes, symptom, Some("a pod cannot be reached through the Service until it is ready"))
        }
        UnreadyAddresses::Mentioned => finding.with_decision(text, changes),
        UnreadyAddresses::Deliberate => finding.advice_if(true).with_decision(text, changes),
    })
}
