//! The total resources of a pod, computed from its containers, its pod-level resources and its overhead.

use std::collections::BTreeMap;

use squall_proto::core::v1::{PodSpec, ResourceRequirements};
use squall_proto::resource::Quantity;

use super::is_sidecar;
use super::resource_names::is_pod_level_resource;
use crate::quantity::{self, Milli};

/// Amounts by resource.
pub type Totals<'a> = BTreeMap<&'a str, Milli>;
/// Selects either the requests or the limits of a container.
type Side = fn(&ResourceRequirements) -> &BTreeMap<String, Quantity>;

/// Returns the total requests of a pod (Kubernetes: `PodRequests`). `defaults` has the amounts to assume for a
/// container that does not request a resource.
#[must_use]
pub fn pod_requests<'a>(spec: &'a PodSpec, defaults: &[(&'a str, Milli)]) -> Totals<'a> {
    let mut sum = without_overhead(spec, |resources| &resources.requests, defaults);
    add(&mut sum, amounts(&spec.overhead));
    sum
}

/// Returns the total limits of a pod (Kubernetes: `PodLimits`). Overhead is added only to limits that are set.
#[must_use]
pub fn pod_limits(spec: &PodSpec) -> Totals<'_> {
    let mut sum = without_overhead(spec, |resources| &resources.limits, &[]);
    for (name, amount) in amounts(&spec.overhead) {
        if let Some(limit) = sum.get_mut(name).filter(|limit| limit.0 != 0) {
            *limit = limit.plus(amount);
        }
    }
    sum
}

/// Returns whether the pod has pod-level requests or limits (Kubernetes: `IsPodLevelResourcesSet`).
#[must_use]
pub fn has_resources(spec: &PodSpec) -> bool {
    let mut names = spec.resources.iter().flat_map(|total| total.requests.keys().chain(total.limits.keys()));
    names.any(|name| is_pod_level_resource(name))
}

/// Returns the total requests or limits of a pod without its overhead, as a LimitRange counts them. Pod-level resources
/// override the container totals.
pub fn without_overhead<'a>(spec: &'a PodSpec, side: Side, defaults: &[(&'a str, Milli)]) -> Totals<'a> {
    let mut sum = container_totals(spec, side, defaults);
    let total = spec.resources.iter().flat_map(|resources| amounts(side(resources)));
    sum.extend(total.filter(|(name, _)| is_pod_level_resource(name)));
    sum
}

/// Returns the peak total of the containers. Regular containers and sidecars all run together. An ordinary init
/// container runs only with the sidecars that started before it.
pub(super) fn container_totals<'a>(spec: &'a PodSpec, side: Side, defaults: &[(&'a str, Milli)]) -> Totals<'a> {
    let needs = |resources: &'a ResourceRequirements| {
        let own = side(resources);
        amounts(own).chain(defaults.iter().copied().filter(move |(name, _)| !own.contains_key(*name)))
    };
    let mut running = Totals::new();
    for container in &spec.containers {
        add(&mut running, needs(&container.resources));
    }
    let mut sidecars = Totals::new();
    let mut starting = Totals::new();
    for container in &spec.init_containers {
        for (name, amount) in needs(&container.resources) {
            let before = sidecars.get(name).copied().unwrap_or_default();
            let now = before.plus(amount);
            if is_sidecar(container) {
                sidecars.insert(name, now);
                add(&mut running, [(name, amount)]);
            }
            let max = starting.entry(name).or_default();
            *max = now.max(*max);
        }
    }
    for (name, amount) in starting {
        let total = running.entry(name).or_default();
        *total = amount.max(*total);
    }
    running
}

fn amounts(list: &BTreeMap<String, Quantity>) -> impl Iterator<Item = (&str, Milli)> {
    list.iter().filter_map(|(name, amount)| Some((name.as_str(), quantity::parse(amount)?)))
}

fn add<'a>(sum: &mut Totals<'a>, more: impl IntoIterator<Item = (&'a str, Milli)>) {
    for (name, amount) in more {
        let total = sum.entry(name).or_default();
        *total = total.plus(amount);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn spec(containers: &[u32], init: &[(&str, u32)], more: Value) -> PodSpec {
        let resources = |cpu: u32| json!({"requests": {"cpu": cpu.to_string()}, "limits": {"cpu": cpu.to_string()}});
        let containers: Vec<Value> = containers.iter().map(|cpu| json!({"resources": resources(*cpu)})).collect();
        let init = init.iter().map(|(role, cpu)| match *role {
            "sidecar" => json!({"restartPolicy": "Always", "resources": resources(*cpu)}),
            _ => json!({"resources": resources(*cpu)}),
        });
        let mut json = json!({"containers": containers, "initContainers": init.collect::<Vec<_>>()});
        json.as_object_mut().unwrap().extend(more.as_object().cloned().unwrap_or_default());
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn pod_totals_use_peak_usage_pod_level_resources_and_overhead() {
        let none = json!({});
        let total = |cpu: &str| json!({"resources": {"requests": {"cpu": cpu}, "limits": {"cpu": cpu}}});
        let overhead = json!({"overhead": {"cpu": "250m", "memory": "1Mi"}});
        for (containers, init, more, requests, limits) in [
            (&[1, 2][..], &[][..], &none, 3_000, 3_000),
            (&[1, 2], &[("first", 2)], &none, 3_000, 3_000),
            (&[1, 2], &[("first", 5)], &none, 5_000, 5_000),
            (&[1], &[("sidecar", 2)], &none, 3_000, 3_000),
            // Order matters: an init container runs only with the sidecars that precede it.
            (&[1], &[("sidecar", 2), ("first", 4)], &none, 6_000, 6_000),
            (&[1], &[("first", 4), ("sidecar", 2)], &none, 4_000, 4_000),
            (&[1], &[("sidecar", 2), ("first", 1), ("sidecar", 3)], &none, 6_000, 6_000),
            (&[1], &[], &total("9"), 9_000, 9_000),
            (&[1], &[], &overhead, 1_250, 1_250),
        ] {
            let spec = spec(containers, init, more.clone());
            let found = (pod_requests(&spec, &[])["cpu"], pod_limits(&spec)["cpu"]);
            assert_eq!(found, (Milli(requests), Milli(limits)), "{containers:?} {init:?} {more}");
        }
        let unlimited = spec(&[1], &[], overhead);
        assert!(pod_requests(&unlimited, &[]).contains_key("memory") && !pod_limits(&unlimited).contains_key("memory"));
    }

    #[test]
    fn container_without_request_uses_default() {
        let mut spec = spec(&[1, 2], &[], json!({}));
        spec.containers[0].resources.requests.clear();
        assert_eq!(pod_requests(&spec, &[("cpu", Milli(100))])["cpu"], Milli(2_100));
    }
}
