//! The rule `strategy`.

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use serde_json::json;
use squall_manifest_model::{Amounts, Role, Singleton, Strategy};

pub const RULE: Rule = Rule(&Declaration {
    id: "strategy",
    problem: "A rollout removes all pods at once.",
    remedy: "Use a rolling update that keeps a pod available.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::Undo, Check::Scale, Check::Failover],
    proof: Proof::PatternAndRun,
    properties: &[Property::NeedsUsers, Property::DependsOnStrategy],
    example_of: &[Check::NoImage],
    overwrites: &["/strategy/type", "/maxUnavailable"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(strategy)];

/// Reports a strategy that removes all pods before new ones are ready.
fn strategy(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    let limits = workload.limits();
    let is_recreate = workload.strategy == Strategy::Recreate;
    // The user may have chosen this strategy because two pods must not run together, even if nothing else shows that.
    let may_be_deliberate = workload.role == Role::Singleton(Singleton::NoOverlap);
    if !(case.overlaps_during_rollout() || may_be_deliberate)
        || !(is_recreate || limits.is_some_and(|limits| limits.max_unavailable >= workload.replicas))
    {
        return None;
    }
    let (symptom, checks) = case.outage(&[Check::Rollout, Check::Failover, Check::Scale, Check::Undo])?;
    let (pointer, message, cause) = match is_recreate {
        true => ("/spec/strategy/type", "all old pods exit before the first new one starts", "recreate"),
        false => {
            ("/spec/strategy/rollingUpdate/maxUnavailable", "a rollout may remove all pods at once", "max-unavailable")
        }
    };
    let finding = case.finding(RULE, pointer, message, checks).caused_by(cause).shown_by(symptom);
    if may_be_deliberate {
        let text = "If two pods may run at once, use RollingUpdate with `maxSurge: 1` and `maxUnavailable: 0`. Otherwise \
                    set `singleton: true` in squall.yaml.";
        return Some(finding.advice_if(true).with_decision(text, Vec::new()));
    }
    // A surge pod is safe only if it is certain to get a node and quota.
    let may_surge = workload.exclusion().is_none()
        && !workload.placement.is_full
        && !case.model.quota_namespaces.contains(&workload.object.namespace)
        && limits.is_none_or(|limits| limits.max_surge > 0);
    let value = match is_recreate {
        _ if case.has_exclusive_volume() => None,
        true => may_surge.then(|| "RollingUpdate".into()),
        // Prefer `maxUnavailable: 0`. With several replicas, use 1 instead if the pods request resources or cannot
        // surge. An old pod then makes room for its replacement.
        false if may_surge && (workload.replicas == 1 || workload.placement.requests == Amounts::default()) => {
            Some(serde_json::Value::from(0))
        }
        false => (workload.replicas > 1).then(|| 1.into()),
    };
    Some(match value {
        Some(value) => {
            let trade_off = "the old and the new version run side by side for a while, and must be compatible";
            // Write out the default limits. Server-side apply does not remove fields that the apiserver has defaulted,
            // so a rollback to `Recreate` would otherwise fail.
            let defaults =
                case.set("/spec/strategy/rollingUpdate", json!({"maxSurge": "25%", "maxUnavailable": "25%"}));
            let mut changes = vec![case.set(pointer, value)];
            changes.extend((is_recreate && case.is_applied_server_side()).then_some(defaults));
            finding.with_fix(changes, symptom, Some(trade_off))
        }
        None => finding.advice_if(case.has_exclusive_volume()).with_decision(
            "Avoiding the outage needs an old and a new pod side by side. Check that its volumes, host ports, \
             anti-affinity, maxSurge and quota allow that before you change the strategy.",
            Vec::new(),
        ),
    })
}
