//! Diagnoses a PodDisruptionBudget that allows no eviction. Either some of its pods are unready or missing, or its
//! settings never allow an eviction.

use std::collections::BTreeMap;

use serde_json::json;
use squall_api::kinds::{is_pod_ready, is_pod_terminal};
use squall_api::labels::Selector;
use squall_api::metav1::v1::Condition;
use squall_api::policy::v1::PodDisruptionBudget;
use squall_api::{Kind, Object, disruption};

use super::operator::{self, operator_of};
use super::staleness;
use super::wait::{self, MAX_FOLLOWED};
use super::workload::top_workload;
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_pod};
use crate::status::is_stateless;
use crate::text::{counted, listed};

/// Diagnoses a budget.
pub fn diagnose(snapshot: &Snapshot, budget: &PodDisruptionBudget) -> Finding {
    let (target, status) = (Target::of(budget), &budget.status);
    let (pods, healthy, needed) = (status.expected_pods, status.current_healthy, status.desired_healthy);
    let failure = status.conditions.iter().find(|condition| condition.reason == "SyncFailed");
    let refusal = |gate, message: String| {
        let by_status = || match gate {
            Reason::Unhealthy => Finding::progressing(gate, target.clone(), message),
            _ => Finding::stuck(gate, target.clone(), message).advise("add replicas, or relax the budget"),
        };
        by_pods(snapshot, budget, failure).unwrap_or_else(|| by_status().external()).at(gate)
    };
    let finding = if let Some(failure) = failure {
        refusal(Reason::Budget, format!("allows no eviction, because its pods cannot be counted: {}", failure.message))
    } else if status.observed_generation < budget.metadata.generation {
        Finding::unattended(target, "has not been processed by its controller yet")
    } else if status.disruptions_allowed > 0 {
        Finding::complete(target, format!("allows {} of its {pods} pods to be evicted now", status.disruptions_allowed))
    } else if pods == 0 {
        by_pods(snapshot, budget, None)
            .unwrap_or_else(|| Finding::complete(target, "protects no pods: its selector matches none"))
    } else if healthy < pods {
        refusal(
            Reason::Unhealthy,
            format!("allows no eviction until more of its pods are healthy ({healthy} of {pods})"),
        )
    } else {
        refusal(Reason::Budget, format!("never allows an eviction: all {pods} pods are healthy, and it needs {needed}"))
    };
    finding.citing(budget, format!("{healthy} of {pods} pods healthy, at least {needed} needed"))
}

/// Follows a budget that allows no eviction to its pods. `failure` is the error of its controller, if any.
fn by_pods(snapshot: &Snapshot, budget: &PodDisruptionBudget, failure: Option<&Condition>) -> Option<Finding> {
    let status = &budget.status;
    let selector = Selector::from_label_selector(budget.spec.selector.as_ref())?.to_string();
    let pods = snapshot.selected(Kind::Pod, &budget.metadata.namespace, &selector, "").filter(|it| !it.is_empty())?;
    let workloads = pods.iter().map(|pod| top_workload(snapshot, pod));
    let workloads: BTreeMap<Target, &Object> = workloads.map(|workload| (workload.into(), workload)).collect();
    let names = listed(workloads.keys(), ", ");
    let setting = match (&budget.spec.max_unavailable, &budget.spec.min_available) {
        (Some(amount), _) => format!("maxUnavailable {}", json!(amount)),
        (None, Some(amount)) => format!("minAvailable {}", json!(amount)),
        (None, None) => "neither minAvailable nor maxUnavailable".to_owned(),
    };
    let stuck = |reason, message: String| Finding::stuck(reason, Target::of(budget), message);
    if failure.is_some() || status.expected_pods == 0 {
        let error = failure.map_or("it expects no pods", |failure| &failure.message);
        let message =
            format!("allows no eviction, because with {setting} it cannot count the replicas of {names}: {error}");
        let advice = "select only pods whose controller has a scale, or set minAvailable to a number";
        return Some(stuck(Reason::Budget, message).advise(advice));
    }
    if let Some(stale) = staleness::of_budget(budget, pods) {
        return Some(stale);
    }
    let is_unhealthy = |it: &&Object| it.meta().deletion_timestamp.is_some() || !as_pod(it).is_some_and(is_pod_ready);
    let unhealthy = snapshot
        .at_most(MAX_FOLLOWED, "unhealthy pods of a budget", pods.iter().filter(is_unhealthy))
        .filter_map(|pod| match as_pod(pod) {
            Some(ended) if is_pod_terminal(ended) => None,
            _ => wait::blocker(snapshot, pod),
        });
    let cause = wait::worst(unhealthy).or_else(|| {
        wait::worst(
            snapshot
                .at_most(MAX_FOLLOWED, "workloads of a budget", workloads.values())
                .filter_map(|it| wait::related(snapshot, it)),
        )
    });
    let counts = format!(
        "with {setting}, it needs {} of {names}, and has {}",
        counted(status.desired_healthy, "healthy pod"),
        status.current_healthy
    );
    if let Some(cause) = cause.filter(|_| status.current_healthy < status.expected_pods) {
        let never = (status.desired_healthy >= status.expected_pods).then(|| {
            stuck(Reason::Budget, format!("allows no eviction even when all its pods are healthy ({setting})"))
        });
        return Some(cause.so(Target::of(budget), format!("allows no eviction: {counts}")).also(never));
    }
    let ended = pods.iter().filter_map(as_pod).filter(|pod| is_pod_terminal(pod)).count();
    if status.desired_healthy < status.expected_pods && ended == 0 {
        return None;
    }
    let ended = if ended > 0 {
        format!("; its selector also matches {}", counted(ended, "finished pod"))
    } else {
        String::new()
    };
    let operator = operator::of_operand(snapshot, &budget.clone().into())
        .or_else(|| workloads.values().take(1).find_map(|it| operator::of_operand(snapshot, it)));
    let finding = stuck(Reason::Budget, format!("never allows an eviction: {counts}{ended}")).also(operator);
    Some(with_remedies(finding, budget, pods, &workloads.into_values().collect::<Vec<_>>()))
}

fn with_remedies(finding: Finding, budget: &PodDisruptionBudget, pods: &[Object], workloads: &[&Object]) -> Finding {
    if let Some(owner) = budget.metadata.owner_references.first() {
        return finding.advise(format!(
            "the {} {} manages this budget, so add an instance, switch over or enable maintenance there",
            owner.kind, owner.name
        ));
    }
    if let Some(owner) = workloads.iter().find_map(|workload| operator_of(workload)) {
        return finding.advise(format!(
            "the {} {} manages these pods, and its operator may lift the budget once they are no longer needed; let \
             the other pods leave first, and then check its log and its maintenance settings",
            owner.kind, owner.name
        ));
    }
    let risk = "the app must tolerate the loss of a pod, and is down meanwhile if it has only one";
    let is_stateless = pods.iter().filter_map(as_pod).all(is_stateless);
    let ([workload @ Object::Deployment(_)], true) = (workloads, is_stateless) else {
        return finding
            .last_resort(format!("add a replica that the budget does not need, or relax the budget; {risk}"));
    };
    let replicas = budget.status.desired_healthy.saturating_add(1);
    let scale = Action::Scale { target: (*workload).into(), replicas };
    let scale = Remedy::new(format!("scale {} to {replicas} replicas", workload.meta().name), [scale])
        .but("the app must support that many replicas, and an autoscaler needs the same minimum");
    let relax = Action::merge(Target::of(budget), json!({"spec": {"minAvailable": null, "maxUnavailable": 1}}));
    let relax = Remedy::new("allow one eviction at a time (maxUnavailable 1)", [relax]).but(risk);
    finding.remedies((!disruption::is_relative(budget)).then_some(scale)).remedies([relax])
}
