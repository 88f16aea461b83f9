//! How many pods there are, where they run, and how they are replaced.

use serde_json::{Value, json};
use squall_referee::evidence::Breaker;

use super::super::app::{TOLERATIONS, UNREACHABLE, tolerates};
use super::super::question::autoscaler;
use super::{Case, Change, Proposal, Symptom};
use crate::scenario::Rolled;

const GAP: Symptom = Symptom::Lost(Breaker::Gap);
/// The questions in which a node loses its pods.
pub const NODES: &[&str] = &["drain", "node-dies", "zone"];
/// How long pods stay on a node that does not answer, in seconds.
const TOLERATED: u64 = 30;
/// The label of a node with its zone.
const ZONE: &str = "topology.kubernetes.io/zone";

/// A strategy that removes all pods before it makes new ones.
pub fn strategy(case: &Case<'_>) -> Option<Proposal> {
    if case.app.kind != Rolled::Deployment || case.symptom(GAP, &["rollout"]) == 0 {
        return None;
    }
    let is_recreate = case.field("/spec/strategy/type").and_then(Value::as_str) == Some("Recreate");
    let most = case.field("/spec/strategy/rollingUpdate/maxUnavailable");
    let takes_all = most.is_some_and(|most| share(most, case.app.replicas) >= case.app.replicas);
    if is_recreate {
        let why = "all old pods end before the first new one starts".to_owned();
        return Some((why, case.set("/spec/strategy", json!({"type": "RollingUpdate"})), GAP));
    }
    takes_all.then(|| {
        let why = "a rollout may take all pods away at once".to_owned();
        (why, case.set("/spec/strategy/rollingUpdate/maxUnavailable", json!(0)), GAP)
    })
}

/// Returns a number or a percentage of the pods, rounded down.
pub fn share(value: &Value, replicas: i64) -> i64 {
    match value {
        Value::String(text) => {
            let percent: i64 = text.trim_end_matches('%').parse().unwrap_or(0);
            percent.saturating_mul(replicas) / 100
        }
        other => other.as_i64().unwrap_or(0),
    }
}

/// A single pod is nobody's when its node goes.
pub fn replicas(case: &Case<'_>) -> Option<Proposal> {
    let scaler = autoscaler(case.stack, case.app);
    let most = scaler.and_then(|part| case.stack.parts.get(part)?.json.pointer("/spec/maxReplicas")?.as_i64());
    let may_grow = case.app.kind == Rolled::Deployment && !case.app.is_alone(case.stack) && most != Some(1);
    (may_grow && case.app.replicas == 1 && case.symptom(GAP, NODES) > 0).then(|| {
        let change = match scaler {
            Some(part) => Change::Set { part, field: "/spec/minReplicas".to_owned(), value: json!(2) },
            None => case.set("/spec/replicas", json!(2)),
        };
        ("its only pod goes with its node, and the next one takes a while".to_owned(), change, GAP)
    })
}

/// Pods that all run on one node, or in one zone, go together.
pub fn spread(case: &Case<'_>) -> Option<Proposal> {
    let field = "/spec/template/spec/topologySpreadConstraints";
    let own = case.field(field).and_then(Value::as_array).cloned().unwrap_or_default();
    let apart = case.field("/spec/template/spec/affinity/podAntiAffinity").map(ToString::to_string).unwrap_or_default();
    let places = [
        ("node-dies", "on one node", "kubernetes.io/hostname", "DoNotSchedule"),
        // Those that are left should take the pods of a zone that is gone.
        ("zone", "in one zone", ZONE, "ScheduleAnyway"),
    ];
    let together: Vec<(&str, Value)> = places
        .iter()
        .filter(|(question, _, key, _)| {
            let is_spread = apart.contains(key) || own.iter().any(|constraint| constraint["topologyKey"] == **key);
            !is_spread && case.symptom(Symptom::Together, &[question]) > 0
        })
        .map(|(_, place, key, otherwise)| {
            let constraint = json!({
                "maxSkew": 1, "topologyKey": key, "whenUnsatisfiable": otherwise,
                "labelSelector": {"matchLabels": case.app.labels},
            });
            (*place, constraint)
        })
        .collect();
    let (place, _) = together.first().filter(|_| case.app.replicas > 1 && !is_bound(case))?;
    let why = format!("all its pods run {place}, and go with it");
    let constraints = own.into_iter().chain(together.iter().map(|(_, constraint)| constraint.clone()));
    Some((why, case.set(field, constraints.collect()), Symptom::Together))
}

/// Whether its pods may run in one zone only.
fn is_bound(case: &Case<'_>) -> bool {
    case.field("/spec/template/spec/nodeSelector").is_some_and(|selector| selector.get(ZONE).is_some())
}

/// Pods that may run in one zone only go with it.
pub fn one_zone(case: &Case<'_>) -> Option<Proposal> {
    (is_bound(case) && case.symptom(GAP, &["zone"]) > 0).then(|| {
        let field = format!("/spec/template/spec/nodeSelector/{}", ZONE.replace('/', "~1"));
        let why = "all its pods must run in one zone, and go with it".to_owned();
        (why, Change::Remove { part: case.app.part, field }, GAP)
    })
}

/// Pods that tolerate a dead node for long are not replaced.
pub fn dead_node(case: &Case<'_>) -> Option<Proposal> {
    let is_patient = case.app.patience(case.stack)? > TOLERATED;
    let tolerations = case.field(TOLERATIONS)?.as_array()?;
    (is_patient && case.symptom(Symptom::Stuck, &["node-lost"]) > 0).then(|| {
        let short =
            json!({"key": UNREACHABLE, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": TOLERATED});
        // One that tolerates everything goes too: the next pod could be scheduled to the dead node.
        let others = tolerations.iter().filter(|toleration| !tolerates(toleration, UNREACHABLE)).cloned();
        let why = "its pods stay on a dead node, and nobody replaces them".to_owned();
        (why, case.set(TOLERATIONS, [short].into_iter().chain(others).collect()), Symptom::Stuck)
    })
}

/// Applied again, a manifest takes away what an autoscaler has added.
pub fn autoscaled(case: &Case<'_>) -> Option<Proposal> {
    autoscaler(case.stack, case.app).filter(|_| case.field("/spec/replicas").is_some())?;
    (case.symptom(Symptom::Shrunk, &["autoscaler"]) > 0).then(|| {
        let why = "each apply takes away the pods that the autoscaler has added".to_owned();
        (why, Change::Remove { part: case.app.part, field: "/spec/replicas".to_owned() }, Symptom::Shrunk)
    })
}
