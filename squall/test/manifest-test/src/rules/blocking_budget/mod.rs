//! The rule `blocking-budget`.

use serde_json::Value;
use squall_api::labels::Selector;
use squall_lab::scenario::WorkloadKind;

use crate::check::{Check, Occasion};
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use squall_manifest_files::change::Change;

pub const RULE: Rule = Rule(&Declaration {
    id: "blocking-budget",
    problem: "A PodDisruptionBudget allows no eviction, so a drain never finishes.",
    remedy: "Select each pod with only one PodDisruptionBudget, and let that budget allow at least one eviction.",
    page: include_str!("page.md"),
    checks: &[Check::Drain],
    proof: Proof::PatternAndRun,
    properties: &[Property::Harms(Harm::Downtime(Occasion::Drain))],
    overwrites: &["/minAvailable", "/maxUnavailable"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] =
    &[Detector::Workload(blocking), Detector::Workload(overlapping), Detector::Workload(uncountable)];

/// Reports a budget that allows no eviction, and so blocks every drain.
fn blocking(case: &Case<'_>) -> Option<Finding> {
    let budget = case.model.blocking_budget(case.workload)?;
    let checks = case.checks_showing(Symptom::EvictionRejected, &[Check::Drain])?;
    let (field, amount) = match (&budget.spec.max_unavailable, &budget.spec.min_available) {
        (Some(amount), _) => ("maxUnavailable", amount),
        (None, amount) => ("minAvailable", amount.as_ref()?),
    };
    let pointer = format!("/spec/{field}");
    let pods = if budget.pods == 1 { "1 pod".to_owned() } else { format!("{} pods", budget.pods) };
    let message = format!("{field}: {amount} of {pods} allows no eviction, so a drain never finishes");
    let finding = case.finding_in(budget.object.document, RULE, &pointer, message, checks).caused_by("no-eviction");
    // Propose no fix for very small workloads. The budget may protect a single pod because the app cannot run twice. A
    // data store with two replicas needs both for a quorum.
    let smallest = if case.workload.kind == WorkloadKind::StatefulSet || case.workload.is_back_end { 3 } else { 2 };
    let expects_more = amount.as_int().is_some_and(|count| count > budget.pods);
    if budget.pods < smallest || budget.workloads.len() > 1 || budget.covers_untested || expects_more {
        let text = "Add a pod if the app supports that. Otherwise allow one eviction (maxUnavailable: 1), which may \
                    cost a short outage in each drain. Keep the budget only if an operator is to move these pods by \
                    hand.";
        return Some(finding.with_decision(text, Vec::new()));
    }
    let value: Value = match (&budget.spec.max_unavailable, amount.as_str()) {
        (Some(_), _) => 1.into(),
        (None, Some(_)) => format!("{}%", i64::from(budget.pods - 1) * 100 / i64::from(budget.pods)).into(),
        (None, None) => (budget.pods - 1).into(),
    };
    let change = Change::Set { document: budget.object.document, pointer, value };
    Some(finding.with_fix(
        vec![change],
        Symptom::EvictionRejected,
        Some("the workload runs with one pod fewer during a drain"),
    ))
}

/// Reports a budget that also selects the pods of a Job, a CronJob or a DaemonSet. These kinds have no replica count.
/// The disruption controller needs that count for `maxUnavailable` or a percentage, and allows no eviction without it.
fn uncountable(case: &Case<'_>) -> Option<Finding> {
    let (model, budget) = (case.model, &case.model.budgets[*case.workload.budgets.first()?]);
    let is_percentage = budget.spec.min_available.as_ref().is_some_and(|amount| amount.as_str().is_some());
    if !(is_percentage || budget.spec.max_unavailable.is_some()) || case.workload.kind == WorkloadKind::DaemonSet {
        return None;
    }
    let selector = Selector::from_label_selector(budget.spec.selector.as_ref())?;
    let other = ["CronJob", "Job", "DaemonSet"].into_iter().flat_map(|kind| model.objects_of(kind)).find(|other| {
        other.namespace == budget.object.namespace
            && model.target.tool.leaves_in_place(model.document(other.document))
            && other.content.pods.as_ref().is_some_and(|pods| selector.matches(&pods.template.metadata.labels))
    })?;
    let message = format!(
        "the budget also selects the pods of {}, which has no replica count, so it allows no eviction while one exists",
        model.document(other.document).title()
    );
    let finding = case.finding_in(budget.object.document, RULE, "/spec/selector", message, Vec::new());
    let text = "Narrow the selector, or give those pods other labels. A completed pod counts until it is deleted.";
    Some(finding.caused_by("no-replica-count").advice_if(true).with_decision(text, Vec::new()))
}

/// Reports pods that several budgets cover. Kubernetes does not evict such pods.
fn overlapping(case: &Case<'_>) -> Option<Finding> {
    let [first, second, ..] = case.workload.budgets.as_slice() else { return None };
    let [first, second] = [first, second].map(|index| &case.model.budgets[*index].object);
    let message = format!(
        "the pods of {} are also covered by the budget {}, and Kubernetes evicts no pod that has two, so a drain \
         never finishes",
        case.workload.title, first.name,
    );
    let finding = case.finding_in(second.document, RULE, "/spec/selector", message, Vec::new());
    let finding = finding
        .caused_by("two-budgets")
        .with_decision("Remove one of the budgets, or narrow its selector.", Vec::new());
    (case.workload.kind != WorkloadKind::DaemonSet).then_some(finding)
}
