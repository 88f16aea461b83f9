//! The rule `budget`.

use serde_json::{Value, json};
use squall_lab::scenario::WorkloadKind;

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::second_pod::second_pod;
use squall_manifest_files::change::Change;
use squall_manifest_files::target::TargetKind;
use squall_manifest_model::{Pin, Role};

pub const RULE: Rule = Rule(&Declaration {
    id: "budget",
    problem: "A drain evicts all pods at once.",
    remedy: "Add a PodDisruptionBudget.",
    page: include_str!("page.md"),
    checks: &[Check::Drain],
    proof: Proof::PatternAndRun,
    properties: &[
        Property::FollowsFrom("replicas"),
        Property::NeedsUsers,
        Property::FixNeeds("replicas"),
        Property::ChartNeeds("replicas"),
    ],
    overwrites: &["/minAvailable", "/maxUnavailable"],
    example_of: &[Check::Drain],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(missing), Detector::Workload(too_permissive)];

/// Since this minor version of Kubernetes, `unhealthyPodEvictionPolicy` is on by default.
const EVICTION_POLICY_SINCE: u32 = 27;

/// Reports a workload without a `PodDisruptionBudget`. Drains may then evict all of its pods at once.
fn missing(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let is_replicated = match workload.role {
        // A workload with one pod needs a budget only if another fix gives it a second pod.
        Role::Server => {
            workload.replicas > 1 || (second_pod(case).is_ok() && !workload.profile.allows_second_pod.is_guessed())
        }
        Role::ReplicatedStore => workload.replicas > 1,
        Role::Singleton(_) | Role::Controller { .. } | Role::Worker => false,
    };
    if !is_replicated
        || !workload.budgets.is_empty()
        || workload.kind == WorkloadKind::DaemonSet
        || workload.pin() == Some(Pin::Node)
    {
        return None;
    }
    if has_unreadable_budget(case) {
        return None;
    }
    let (symptom, checks) = case.outage(&[Check::Drain])?;

    let message = match workload.replicas {
        1 => "it has no PodDisruptionBudget, so drains could evict a second pod together with the first",
        _ => "it has no PodDisruptionBudget, so drains of several nodes evict all of its pods at once",
    };
    let finding =
        Finding { details: unused_namesakes(case), ..case.finding(RULE, "", message, checks) }.shown_by(symptom);
    if workload.shares_selector {
        let text = "Its selector also matches other pods, which a budget would count and protect too. Give its pods a \
                    label of their own, and add a budget with maxUnavailable: 1 for that label.";
        return Some(finding.with_decision(text, Vec::new()));
    }
    // Reuse the workload's selector, because it is immutable. Other pod labels, such as the version, change with the
    // next release.
    let mut spec = json!({"maxUnavailable": 1, "selector": case.selector()?});
    if workload.role == Role::Server && case.has_kubernetes(EVICTION_POLICY_SINCE) {
        // Without this policy, crashing pods would block every drain.
        spec["unhealthyPodEvictionPolicy"] = "AlwaysAllow".into();
    }
    let budget =
        json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata(case), "spec": spec});
    let trade_off = match workload.may_select_one_node() {
        true => "a drain waits until each evicted pod has been replaced, so its nodeSelector must match several nodes",
        false => "a drain waits until each evicted pod has been replaced",
    };
    Some(finding.with_fix(vec![Change::Add(budget)], symptom, Some(trade_off)))
}

/// Reports a budget that allows the eviction of all pods of a workload.
fn too_permissive(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let [index] = workload.budgets[..] else { return None };
    let budget = &case.model.budgets[index];
    let can_move = workload.kind != WorkloadKind::DaemonSet && workload.pin() != Some(Pin::Node);
    if !case.is_replicated() || !can_move || !(2..=budget.allowed_evictions()).contains(&workload.replicas) {
        return None;
    }
    let (symptom, checks) = case.outage(&[Check::Drain])?;
    let (field, amount, strict) = match (&budget.spec.max_unavailable, &budget.spec.min_available) {
        (Some(amount), _) => ("maxUnavailable", amount, 1),
        (None, amount) => ("minAvailable", amount.as_ref()?, budget.pods - 1),
    };
    let (document, pointer) = (budget.object.document, format!("/spec/{field}"));
    let message =
        format!("{field}: {amount} lets drains of several nodes evict all pods of {} at once", workload.title);
    let finding = case.finding_in(document, RULE, &pointer, message, checks);
    let finding = finding.caused_by("every-eviction").shown_by(symptom).advice_if(workload.has_peers);
    if budget.workloads.len() > 1 || budget.covers_untested {
        let text = "The budget also counts other pods. Give each workload its own budget with maxUnavailable: 1.";
        return Some(finding.with_decision(text, Vec::new()));
    }
    let change = Change::Set { document, pointer, value: strict.into() };
    Some(finding.with_fix(vec![change], symptom, Some("a drain waits until each evicted pod has been replaced")))
}

/// Describes the budgets that are named after the workload, but select no pod.
fn unused_namesakes(case: &Case<'_>) -> Vec<String> {
    let own = &case.workload.object;
    let unused =
        case.model.budgets.iter().filter(|it| it.workloads.is_empty() && !it.covers_untested).map(|it| &it.object);
    let namesakes = unused.filter(|it| it.namespace == own.namespace && it.name.starts_with(&own.name));
    namesakes
        .map(|it| {
            format!("the budget {} selects no pod; if it is meant for these, correct its selector instead", it.name)
        })
        .collect()
}

/// Returns the metadata of a new budget. The budget gets a name that no other budget has. The namespace is set only if
/// the workload's manifest hard-codes one.
fn metadata(case: &Case<'_>) -> Value {
    let object = &case.workload.object;
    let target = &case.model.target;
    let is_free = |name: &String| !case.model.objects_of("PodDisruptionBudget").any(|other| other.name == *name);
    let stem = &case.workload.title;
    let name = [stem.clone()].into_iter().chain((2..).map(|number| format!("{stem}-{number}"))).find(is_free);
    let mut metadata = json!({"name": name});
    let is_release_namespace = matches!(target.kind, TargetKind::Chart { .. }) && object.namespace == target.namespace;
    if !case.model.document(object.document).namespace_or("").is_empty() && !is_release_namespace {
        metadata["namespace"] = object.namespace.as_str().into();
    }
    metadata
}

/// Whether the workload's namespace has a budget that Squall could not read, such as one of an older API version. That
/// budget may cover the workload.
fn has_unreadable_budget(case: &Case<'_>) -> bool {
    let (model, namespace) = (case.model, &case.workload.object.namespace);
    let defined = model.target.documents.iter().enumerate().filter(|(index, document)| {
        document.kind() == "PodDisruptionBudget"
            && document.namespace_or(&model.target.namespace) == namespace
            && !model.superseded.contains(index)
    });
    defined.count() > model.objects_of("PodDisruptionBudget").filter(|budget| budget.namespace == *namespace).count()
}
