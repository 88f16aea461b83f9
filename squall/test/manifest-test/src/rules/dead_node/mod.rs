//! The rule `dead-node`.

use squall_lab::scenario::WorkloadKind;

use crate::check::{Check, Occasion};
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::{Case, POD};
use crate::rules::detector::Detector;
use squall_manifest_model::Role;

pub const RULE: Rule = Rule(&Declaration {
    id: "dead-node",
    problem: "Pods tolerate a dead node for so long that they are not replaced.",
    remedy: "Tolerate only the taints that the pods need, and `node.kubernetes.io/unreachable` for a limited time.",
    page: include_str!("page.md"),
    checks: &[Check::NodeLost],
    proof: Proof::PatternAndRun,
    properties: &[Property::Harms(Harm::Downtime(Occasion::NodeFailure)), Property::NeedsUsers],
    example_of: &[Check::NodeLost],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(dead_node)];

/// How long Kubernetes leaves a pod on a dead node by default, in seconds.
const DEFAULT_TOLERATION_SECONDS: i64 = 300;

/// Reports pods that tolerate a dead node for so long that they are not replaced.
fn dead_node(case: &Case<'_>) -> Option<Finding> {
    let (index, seconds) = case.workload.dead_node_toleration()?;
    let is_long = seconds.is_none_or(|seconds| seconds > DEFAULT_TOLERATION_SECONDS);
    // Skip a workload that must not run two pods at once. Replacing its pod is unsafe, because the pod may still be
    // running on the unreachable node. Also skip StatefulSets, which never replace a pod on a dead node.
    let is_replaceable =
        case.workload.kind == WorkloadKind::Deployment && !matches!(case.workload.role, Role::Singleton(_));
    let checks = case.checks_showing(Symptom::Stall, &[Check::NodeLost]).filter(|_| is_long && is_replaceable)?;
    let (how_long, text) = match seconds {
        Some(seconds) => (
            format!("for {seconds} s"),
            "A smaller tolerationSeconds replaces them sooner (the default is 300), and also evicts them in a short \
             network outage.",
        ),
        None => (
            "for ever".to_owned(),
            "Replace this toleration by one for each taint that the pods need. Do not just remove it: it may be what \
             admits them to their nodes.",
        ),
    };
    let message = format!("pods stay on a dead node {how_long}, and are not replaced meanwhile");
    let finding = case.finding(RULE, &format!("{POD}/tolerations/{index}"), message, checks);
    Some(finding.advice_if(!case.is_server()).with_decision(text, Vec::new()))
}
