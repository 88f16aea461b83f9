//! The rule `replicas`.

use squall_lab::scenario::WorkloadKind;

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::second_pod::second_pod;
use squall_manifest_model::{Fact, Pin, Setting};

pub const RULE: Rule = Rule(&Declaration {
    id: "replicas",
    problem: "The only pod goes down with its node.",
    remedy: "Run two pods, if they can work side by side.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::Undo, Check::Scale, Check::Drain, Check::Failover, Check::NodeDies, Check::Zone],
    proof: Proof::PatternAndRun,
    properties: &[Property::OftenIntended, Property::NeedsUsers],
    example_of: &[Check::NodeDies],
    overwrites: &["/replicas"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(replicas)];

const NODE_CHECKS: &[Check] = &[Check::Drain, Check::NodeDies, Check::Zone];
/// The downside of a second pod.
const SECOND_POD_TRADE_OFF: &str = "two pods serve side by side, and need twice the resources";

/// Reports a workload whose only pod goes down with its node.
fn replicas(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    if !(case.is_server() || case.may_keep_local_state())
        || workload.kind == WorkloadKind::DaemonSet
        || workload.replicas != 1
        || workload.has_peers
        || workload.pin() == Some(Pin::Node)
    {
        return None;
    }
    // A StatefulSet has no surge pod, so its only pod is also down in every rollout.
    let (checks, message) = match workload.kind == WorkloadKind::StatefulSet && case.is_server() {
        true => (RULE.checks, "the only pod goes down in every rollout, and with its node"),
        false => (NODE_CHECKS, "the only pod goes down with its node, and its replacement takes a while"),
    };
    let (symptom, checks) = case.outage(checks)?;
    let finding = match &workload.autoscaler {
        Some(autoscaler) => case.finding_in(autoscaler.document, RULE, autoscaler.min_pointer, message, checks),
        None => case.finding(RULE, "/spec/replicas", message, checks),
    };
    let finding = finding
        .shown_by(symptom)
        .advice_if(workload.autoscaler.as_ref().is_some_and(|autoscaler| autoscaler.scales_to_zero));
    let role = &workload.profile.role;
    let doubt = Fact { setting: role.setting.as_ref().and_then(Setting::opposite), ..role.clone() };
    let finding = match case.may_keep_local_state() {
        true => finding.resting_on(&doubt, format!("the app keeps no state in its pod, although {}", role.reason)),
        false => finding,
    };
    Some(match second_pod(case) {
        Ok(changes) => finding.with_fix(changes, symptom, Some(SECOND_POD_TRADE_OFF)),
        Err(obstacle) => {
            finding.with_decision(format!("A second pod would avoid the outage, but {obstacle}."), Vec::new())
        }
    })
}
