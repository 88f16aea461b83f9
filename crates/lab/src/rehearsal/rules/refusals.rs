//! Refusals by the apiserver: budgets say how many pods a drain may take at once, and without their webhooks nothing can be
//! created.

use serde_json::{Value, json};
use squall_referee::evidence::Breaker;

use super::super::question::is_asked;
use super::super::stack::Part;
use super::copies::{replicas, share};
use super::{Case, Change, Proposal, Symptom};
use crate::scenario::Rolled;

const GAP: Symptom = Symptom::Lost(Breaker::Gap);

/// Returns the budget of an app, with its number.
fn budget<'a>(case: &Case<'a>) -> Option<(usize, &'a Part)> {
    case.stack.of_kind("PodDisruptionBudget").find(|(_, part)| {
        let selector = part.json.pointer("/spec/selector/matchLabels").and_then(Value::as_object);
        let is_its = selector.is_some_and(|selector| {
            selector.iter().all(|(key, value)| case.app.labels.get(key).map(String::as_str) == value.as_str())
        });
        is_its && part.namespace() == case.app.namespace
    })
}

/// Without a budget, a drain may take every pod at once.
pub fn missing(case: &Case<'_>) -> Option<Proposal> {
    // A single pod gets another one beside it.
    let can_have = case.app.kind != Rolled::DaemonSet && (case.app.replicas > 1 || replicas(case).is_some());
    (can_have && budget(case).is_none() && case.symptom(GAP, &["drain"]) > 0).then(|| {
        let object = json!({
            "apiVersion": "policy/v1",
            "kind": "PodDisruptionBudget",
            "metadata": {"name": case.app.name, "namespace": case.app.namespace},
            "spec": {"maxUnavailable": 1, "selector": {"matchLabels": case.app.labels}},
        });
        ("a drain takes all its pods at once".to_owned(), Change::Add(object), GAP)
    })
}

/// A budget that allows no eviction blocks every drain.
pub fn blocking(case: &Case<'_>) -> Option<Proposal> {
    let (part, budget) = budget(case)?;
    let replicas = case.app.replicas;
    let amount = |field: &str| budget.json.pointer(&format!("/spec/{field}")).map(|amount| share(amount, replicas));
    let allows_none =
        amount("minAvailable").is_some_and(|least| least >= replicas) || amount("maxUnavailable") == Some(0);
    (allows_none && case.symptom(Symptom::Stuck, &["drain"]) > 0).then(|| {
        let field = if budget.json.pointer("/spec/minAvailable").is_some() { "minAvailable" } else { "maxUnavailable" };
        let allowed = budget.json.pointer(&format!("/spec/{field}")).map(ToString::to_string).unwrap_or_default();
        let why =
            format!("its budget ({field}: {allowed} of {replicas} pods) lets no pod go, so that a drain never ends");
        let selector = budget.json.pointer("/spec/selector").cloned().unwrap_or_default();
        let spec = json!({"maxUnavailable": 1, "selector": selector});
        (why, Change::Set { part, field: "/spec".to_owned(), value: spec }, Symptom::Stuck)
    })
}

/// A webhook that must be asked keeps pods from being created while it is down.
pub fn must_answer(case: &Case<'_>) -> Option<Proposal> {
    if case.symptom(Symptom::Stuck, &["webhook"]) == 0 {
        return None;
    }
    // `Fail` is the default.
    let blocks =
        |hook: &Value| hook.get("failurePolicy").is_none_or(|policy| policy != "Ignore") && is_asked(hook, case.app);
    let mut all = case.stack.parts.iter().enumerate().flat_map(|(part, object)| {
        object.webhooks().filter(|(_, hook)| blocks(hook)).map(move |(number, hook)| (part, number, hook))
    });
    let (part, number, hook) = all.next()?;
    let name = hook.get("name").and_then(Value::as_str).unwrap_or_default();
    let why = format!("no pod can be created while the webhook {name} is down");
    Some((
        why,
        Change::Set { part, field: format!("/webhooks/{number}/failurePolicy"), value: json!("Ignore") },
        Symptom::Stuck,
    ))
}
