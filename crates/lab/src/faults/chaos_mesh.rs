//! Translates Chaos Mesh's `PodChaos` and `NetworkChaos` to faults. Each field is removed when it is translated, and
//! whatever remains is refused by name.
//!
//! The meanings are those of `controllers/chaosimpl` and `pkg/selector` in Chaos Mesh at commit 608b61e.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use squall_api::{duration, manifest};

use super::delete::Delete;
use super::fail::Fail;
use super::pods::{Amount, Pods, Source};
use super::slow::Slow;
use super::{Cut, Fault, Kill, LinkEnd, Target};

const API_VERSION: &str = "chaos-mesh.org/v1alpha1";
const PAUSE_ANNOTATION: &str = "experiment.chaos-mesh.org/pause";

/// A translated experiment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Experiment {
    /// The name of the object.
    pub name: String,
    /// The equivalent fault.
    pub fault: Fault,
    /// How long the fault lasts in cluster time, or `None` until it is healed.
    pub duration: Option<Duration>,
}

/// Reads all experiments in a file.
pub fn read(path: &Path) -> Result<Vec<Experiment>, String> {
    let text = squall_client::files::text(path).map_err(|error| error.to_string());
    text.and_then(|text| parse(&text)).map_err(|problem| format!("{}: {problem}", path.display()))
}

fn parse(text: &str) -> Result<Vec<Experiment>, String> {
    let documents = manifest::documents(text)?;
    if documents.is_empty() {
        return Err("the file has no experiment".to_owned());
    }
    documents.iter().map(translate).collect()
}

fn translate(object: &Value) -> Result<Experiment, String> {
    let kind = object["kind"].as_str().unwrap_or_default();
    if object["apiVersion"] != API_VERSION || !["PodChaos", "NetworkChaos"].contains(&kind) {
        return Err(format!("the kind {kind:?} is not supported; use PodChaos or NetworkChaos of {API_VERSION}"));
    }
    let name = manifest::meta(object, "name").to_owned();
    let translated = || {
        if object["metadata"]["annotations"][PAUSE_ANNOTATION] == "true" {
            return Err(format!("the annotation {PAUSE_ANNOTATION} keeps it from running"));
        }
        let namespace = manifest::meta(object, "namespace");
        let mut spec =
            Fields { path: "spec".to_owned(), remaining: object["spec"].as_object().cloned().unwrap_or_default() };
        let duration = spec.duration("duration")?;
        let action: String = spec.take("action")?;
        let fault = if kind == "PodChaos" {
            pod_fault(&action, &mut spec, namespace)?
        } else {
            network_fault(&action, &mut spec, namespace)?
        };
        spec.finish().map(|()| Experiment { name: name.clone(), fault, duration })
    };
    translated().map_err(|problem| format!("{kind} {name}: {problem}"))
}

fn pod_fault(action: &str, spec: &mut Fields, namespace: &str) -> Result<Fault, String> {
    let pods = victims(spec, namespace)?;
    // Each of these fields is ignored by the other actions.
    let (containers, grace_period): (Vec<String>, u32) = (spec.take("containerNames")?, spec.take("gracePeriod")?);
    match action {
        "pod-kill" => Ok(Fault::Delete(Delete { pods, grace_period: Some(grace_period) })),
        "pod-failure" => Ok(Fault::Fail(Fail { pods })),
        "container-kill" if containers.is_empty() => Err("container-kill needs spec.containerNames".to_owned()),
        "container-kill" => Ok(Fault::Kill(Kill::from(Target::Pods(Box::new(checked(Pods { containers, ..pods })?))))),
        _ => Err(format!("the action {action:?} is not supported; use pod-kill, pod-failure or container-kill")),
    }
}

fn network_fault(action: &str, spec: &mut Fields, namespace: &str) -> Result<Fault, String> {
    if !["partition", "delay"].contains(&action) {
        return Err(format!("the action {action:?} is not supported; use partition or delay"));
    }
    let source = LinkEnd::Pods(Box::new(victims(spec, namespace)?));
    let mut fields = spec.child("target")?;
    let target = if fields.remaining.is_empty() {
        LinkEnd::Any
    } else {
        LinkEnd::Pods(Box::new(victims(&mut fields, namespace)?))
    };
    fields.finish()?;
    // A pod has only this interface.
    spec.remaining.retain(|key, value| !(matches!(key.as_str(), "device" | "targetDevice") && value == "eth0"));
    let direction: String = spec.take("direction")?;
    let (from, to) = match direction.as_str() {
        "from" | "both" if target == LinkEnd::Any && action == "delay" => {
            return Err(format!("a delay in the direction {direction} needs spec.target"));
        }
        "" | "to" | "both" => (source, target),
        "from" => (target, source),
        _ => return Err(format!("spec.direction must be to, from or both, not {direction:?}")),
    };
    if action == "partition" {
        let cut = Cut::between(from, to);
        return Ok(Fault::Cut(if direction == "both" { cut } else { cut.one_way() }));
    }
    let (least, spread) = delays(spec.child("delay")?)?;
    let slow = Slow::between(from, to, least, spread);
    Ok(Fault::Slow(if direction == "both" { slow } else { slow.one_way() }))
}

/// Returns the least delay, and how much longer one can be. Linux's netem spreads them evenly around the latency.
fn delays(mut delay: Fields) -> Result<(Duration, Duration), String> {
    let latency = delay.duration("latency")?.ok_or("spec.delay.latency is missing")?;
    let jitter = delay.duration("jitter")?.unwrap_or_default();
    let least = latency.checked_sub(jitter).ok_or("spec.delay.jitter is not supported if it exceeds the latency")?;
    let spread = jitter.saturating_mul(2);
    let correlation = delay.text("correlation")?.map_or(Ok(0.0), |text| text.parse::<f64>());
    let correlation = correlation
        .ok()
        .filter(|share| (0.0..=100.0).contains(share))
        .ok_or("spec.delay.correlation must be from 0 to 100")?;
    // netem mixes a random 32-bit number with the previous one, and takes the result modulo the spread in nanoseconds.
    // If the random part wraps around many times, nothing remains of the correlation.
    let random_part = Duration::from_nanos(1 << 32).mul_f64(1.0 - correlation / 100.0);
    if correlation > 0.0 && random_part < spread.saturating_mul(10) {
        return Err("spec.delay.correlation is not supported with so much jitter".to_owned());
    }
    delay.finish().map(|()| (least, spread))
}

/// Reads `selector`, `mode` and `value`. Chaos Mesh chooses its victims only once.
fn victims(parent: &mut Fields, namespace: &str) -> Result<Pods, String> {
    let (mode, value): (String, _) = (parent.take("mode")?, parent.text("value")?.unwrap_or_default());
    let invalid = |_| format!("{}.value must be a number that suits the mode {mode}, not {value:?}", parent.path);
    let amount = match mode.as_str() {
        "one" => Amount::Count(1),
        "all" => Amount::All,
        "fixed" => Amount::Count(value.parse().map_err(invalid)?),
        "fixed-percent" => Amount::Percent(value.parse().map_err(invalid)?),
        "random-max-percent" => Amount::UpToPercent(value.parse().map_err(invalid)?),
        _ => return Err(format!("{}.mode must be one, all, fixed, fixed-percent or random-max-percent", parent.path)),
    };
    let mut pods = Pods { amount, is_fixed: true, ..Pods::default() };
    let mut selector = parent.child("selector")?;
    let mut named: BTreeMap<String, Vec<String>> = selector.take("pods")?;
    if let Some((namespace, names)) = named.pop_first() {
        if !named.is_empty() {
            return Err(format!("{}.pods is not supported with several namespaces", selector.path));
        }
        // Names take the place of all other selectors.
        return checked(Pods { source: Source::Named(names), namespaces: vec![namespace], ..pods });
    }
    (pods.namespaces, pods.nodes) = (selector.take("namespaces")?, selector.take("nodes")?);
    if pods.namespaces.is_empty() && !namespace.is_empty() {
        pods.namespaces.push(namespace.to_owned());
    }
    let labels: BTreeMap<String, String> = selector.take("labelSelectors")?;
    let mut requirements: Vec<String> = labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
    for remaining in selector.take::<Vec<Map<String, Value>>>("expressionSelectors")? {
        requirements.push(requirement(Fields { path: format!("{}.expressionSelectors", selector.path), remaining })?);
    }
    selector.finish()?;
    checked(Pods { labels: requirements.join(","), ..pods })
}

fn requirement(mut fields: Fields) -> Result<String, String> {
    let (key, operator): (String, String) = (fields.take("key")?, fields.take("operator")?);
    let values = fields.take::<Vec<String>>("values")?.join(",");
    fields.finish()?;
    match operator.as_str() {
        "In" => Ok(format!("{key} in ({values})")),
        "NotIn" => Ok(format!("{key} notin ({values})")),
        "Exists" => Ok(key),
        "DoesNotExist" => Ok(format!("!{key}")),
        _ => Err(format!("{} has the unknown operator {operator:?}", fields.path)),
    }
}

/// Applies the checks of a selection that a user writes.
fn checked(pods: Pods) -> Result<Pods, String> {
    let text = pods.to_string();
    if text.parse::<Pods>()? == pods { Ok(pods) } else { Err(format!("a name is invalid in {text:?}")) }
}

/// The fields of an object that have not been translated yet.
struct Fields {
    path: String,
    remaining: Map<String, Value>,
}

impl Fields {
    fn take<T: DeserializeOwned + Default>(&mut self, key: &str) -> Result<T, String> {
        let value = self.remaining.remove(key).filter(|value| !value.is_null());
        value
            .map_or_else(|| Ok(T::default()), serde_json::from_value)
            .map_err(|error| format!("{}.{key}: {error}", self.path))
    }

    fn child(&mut self, key: &str) -> Result<Self, String> {
        Ok(Self { remaining: self.take(key)?, path: format!("{}.{key}", self.path) })
    }

    /// Reads a string, or a number that lacks its quotes.
    fn text(&mut self, key: &str) -> Result<Option<String>, String> {
        let value: Option<Value> = self.take(key)?;
        Ok(value
            .map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned))
            .filter(|text| !text.is_empty()))
    }

    fn duration(&mut self, key: &str) -> Result<Option<Duration>, String> {
        let parsed = self.text(key)?.map(|text| duration::parse(&text)).transpose();
        parsed.map_err(|problem| format!("{}.{key}: {problem}", self.path))
    }

    fn finish(&self) -> Result<(), String> {
        let is_empty = |value: &Value| {
            value.is_null()
                || value == ""
                || value.as_array().is_some_and(Vec::is_empty)
                || value.as_object().is_some_and(Map::is_empty)
        };
        match self.remaining.iter().find(|(_, value)| !is_empty(value)) {
            Some((key, _)) => Err(format!("{}.{key} is not supported", self.path)),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fault(kind: &str, spec: &str) -> Result<Fault, String> {
        let text = format!("apiVersion: {API_VERSION}\nkind: {kind}Chaos\nmetadata: {{name: a}}\nspec: {{{spec}}}");
        parse(&text).map(|mut all| all.remove(0).fault)
    }

    #[test]
    fn experiments_become_the_equivalent_faults() {
        for (kind, spec, expected) in [
            ("Pod", "action: pod-kill, mode: one", "delete: {pods: 1 of existing pods, gracePeriod: 0}"),
            (
                "Pod",
                "action: pod-failure, mode: fixed-percent, value: '30', selector: {namespaces: [a], nodes: [b]}",
                "fail: 30% of existing pods in a on b",
            ),
            (
                "Pod",
                "action: container-kill, containerNames: [c], mode: all, selector: {pods: {a: [b]}, nodes: [x]}",
                "kill: existing pod/b in a container c",
            ),
            (
                "Pod",
                "action: pod-failure, mode: all, selector: {expressionSelectors: [{key: a, operator: In, values: [b]}]}",
                "fail: existing pods with a in (b)",
            ),
            ("Network", "action: partition, mode: all, direction: both", "cut: {from: existing pods}"),
            ("Network", "action: partition, mode: all, device: eth0", "cut: {from: existing pods, oneWay: true}"),
            (
                "Network",
                "action: partition, mode: all, direction: from, target: {mode: fixed, value: 2}",
                "cut: {from: 2 of existing pods, to: existing pods, oneWay: true}",
            ),
            (
                "Network",
                "action: partition, mode: all, direction: both, target: {mode: one, selector: {labelSelectors: {a: b}}}",
                "cut: {from: existing pods, to: 1 of existing pods with a=b}",
            ),
            (
                "Network",
                "action: delay, mode: all, delay: {latency: 50ms, jitter: 10ms, correlation: '25'}",
                "slow: {from: existing pods, delay: 40ms, jitter: 20ms, oneWay: true}",
            ),
        ] {
            assert_eq!(
                fault(kind, spec),
                Ok(serde_json::from_value(manifest::parse(expected).unwrap()).unwrap()),
                "{spec}"
            );
        }
    }

    #[test]
    fn whatever_would_change_the_result_is_refused_by_name() {
        for (kind, spec, name) in [
            ("Stress", "mode: one", "StressChaos"),
            ("Network", "action: loss, mode: one", "loss"),
            ("Network", "action: partition, mode: one, externalTargets: [a]", "spec.externalTargets"),
            ("Network", "action: partition, mode: one, device: net1", "spec.device"),
            ("Network", "action: delay, mode: one, direction: both", "spec.target"),
            ("Network", "action: delay, mode: one, delay: {latency: 1s, reorder: {gap: 1}}", "spec.delay.reorder"),
            ("Network", "action: delay, mode: one, delay: {latency: 1s, jitter: 2s}", "spec.delay.jitter"),
            (
                "Network",
                "action: delay, mode: one, delay: {latency: 1s, jitter: 1ms, correlation: 100}",
                "spec.delay.correlation",
            ),
            ("Pod", "action: pod-kill, mode: one, scheduler: {cron: x}", "spec.scheduler"),
            ("Pod", "action: pod-kill, mode: one, selector: {nodeSelectors: {a: b}}", "spec.selector.nodeSelectors"),
            ("Pod", "action: pod-kill, mode: one, selector: {nodes: [a in b]}", "a name is invalid"),
            ("Pod", "action: pod-kill, mode: fixed-percent, value: '101'", "101%"),
            ("Pod", "action: pod-kill", "spec.mode"),
        ] {
            let error = fault(kind, spec).unwrap_err();
            assert!(error.contains(name), "{error}");
        }
    }
}
