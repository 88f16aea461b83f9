//! Services that reach nobody.

use serde_json::Value;

use super::super::app::App;
use super::super::stack::Part;
use super::{Case, Change, Proposal, Symptom};

/// A service that selects no workload, though it is meant for one that has no service: it is named after it, or leads to a
/// port that no other such workload has. Any other may be for pods that are deployed elsewhere.
pub fn selector(case: &Case<'_>) -> Option<Proposal> {
    let is_meant = |service: &Part| {
        let unserved = || case.apps.iter().filter(|app| app.front.is_none() && app.namespace == service.namespace());
        let mut named = unserved().filter(|app| stem(service.name()) == stem(&app.name));
        let listening: Vec<&App> = unserved().filter(|app| app.listens_for(case.stack, service)).collect();
        let meant = named.next().or_else(|| listening.first().copied().filter(|_| listening.len() == 1));
        meant.is_some_and(|app| app.part == case.app.part)
    };
    let (part, service) = case.stack.services_without_pods().find(|(_, service)| is_meant(service))?;
    let selector = service.json.pointer("/spec/selector")?.as_object()?;
    let wrong =
        selector.iter().find(|(key, value)| case.app.labels.get(key.as_str()).map(String::as_str) != value.as_str())?;
    let why =
        format!("the service {} selects no pod: none has the label {}={}", service.name(), wrong.0, word(wrong.1));
    // The label that is meant is the one with the same name, or else all that the pods are selected by.
    let mut right = selector.clone();
    match case.app.labels.get(wrong.0) {
        Some(label) => drop(right.insert(wrong.0.clone(), label.clone().into())),
        None => right = case.field("/spec/selector/matchLabels")?.as_object()?.clone(),
    }
    Some((
        why,
        Change::Set { part, field: "/spec/selector".to_owned(), value: Value::Object(right) },
        Symptom::Unreachable,
    ))
}

/// Returns a name without an ending that only says its kind.
fn stem(name: &str) -> &str {
    ["-svc", "-service", "-deploy", "-deployment"].iter().find_map(|ending| name.strip_suffix(ending)).unwrap_or(name)
}

fn word(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// A service that leads to a port on which nobody listens.
pub fn target_port(case: &Case<'_>) -> Option<Proposal> {
    let (front, target) = (case.app.front.as_ref()?, case.port()?);
    if !case.is_silent() {
        return None;
    }
    let declared = case.container("/ports")?.as_array()?;
    let is_there = |port: &&Value| port.get("containerPort") == Some(&target) || port.get("name") == Some(&target);
    if declared.iter().any(|port| is_there(&port)) {
        return None;
    }
    let right = declared.first()?.get("containerPort")?.clone();
    let service = case.stack.parts.get(front.part)?;
    let ports = service.json.pointer("/spec/ports")?.as_array()?;
    let number = ports.iter().position(|port| port.get("port").and_then(Value::as_u64) == Some(front.port.into()))?;
    let why =
        format!("the service {} leads to port {}, and the container listens on {right}", front.service, word(&target));
    let field = format!("/spec/ports/{number}/targetPort");
    Some((why, Change::Set { part: front.part, field, value: right }, Symptom::Unreachable))
}
