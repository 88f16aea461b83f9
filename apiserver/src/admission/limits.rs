//! LimitRanges (Kubernetes: the LimitRanger admission plugin): default requests and limits for containers, and bounds
//! for containers, pods and PersistentVolumeClaims.

use std::collections::BTreeMap;

use serde::Deserialize;
use squall_api::core::v1::Pod;
use squall_api::kinds::SchemaDefinedObject;
use squall_api::quantity::{self, Milli, Quantity};

use super::quota::pod_totals;

/// Quantities by resource name.
type ResourceList = BTreeMap<String, Quantity>;

const ANNOTATION: &str = "kubernetes.io/limit-ranger";
const CONTAINER: &str = "Container";
const CLAIM: &str = "PersistentVolumeClaim";

/// One item of a LimitRange: the limits for a `Container`, a `Pod` or a `PersistentVolumeClaim`.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Limits {
    r#type: String,
    min: ResourceList,
    max: ResourceList,
    default: ResourceList,
    default_request: ResourceList,
    max_limit_request_ratio: ResourceList,
}

impl Limits {
    /// Reads the limits of a LimitRange.
    #[must_use]
    pub fn from_limit_range(range: &SchemaDefinedObject) -> Vec<Self> {
        range.at("spec.limits").and_then(|limits| Vec::deserialize(limits).ok()).unwrap_or_default()
    }
}

/// Sets the default requests and limits on the containers of a new pod, and records them in an annotation.
pub fn set_default_resources(pod: &mut Pod, limits: &[Limits]) {
    let mut default_requests = ResourceList::new();
    let mut default_limits = ResourceList::new();
    for item in limits.iter().filter(|item| item.r#type == CONTAINER) {
        default_requests.extend(item.default_request.clone());
        default_limits.extend(item.default.clone());
    }
    let mut notes = Vec::new();
    let containers = pod.spec.containers.iter_mut().map(|container| ("container", container));
    let init_containers = pod.spec.init_containers.iter_mut().map(|container| ("init container", container));
    for (role, container) in containers.chain(init_containers) {
        let resources = &mut container.resources;
        for (side, given, defaults) in
            [("request", &mut resources.requests, &default_requests), ("limit", &mut resources.limits, &default_limits)]
        {
            let missing: Vec<&String> = defaults.keys().filter(|name| !given.contains_key(*name)).collect();
            if !missing.is_empty() {
                let names = missing.iter().map(|name| name.as_str()).collect::<Vec<_>>().join(", ");
                notes.push(format!("{names} {side} for {role} {}", container.name));
            }
            for (name, amount) in defaults {
                given.entry(name.clone()).or_insert_with(|| amount.clone());
            }
        }
    }
    if !notes.is_empty() {
        pod.metadata.annotations.insert(ANNOTATION.to_owned(), format!("LimitRanger plugin set: {}", notes.join("; ")));
    }
}

/// Returns the pod's violations of `limits`.
#[must_use]
pub fn pod_violations(pod: &Pod, limits: &[Limits]) -> Vec<String> {
    let mut violations = Vec::new();
    for item in limits {
        match item.r#type.as_str() {
            CONTAINER => {
                for container in pod.spec.containers.iter().chain(&pod.spec.init_containers) {
                    check_bounds(item, &container.resources.requests, &container.resources.limits, &mut violations);
                }
            }
            "Pod" => {
                let (requests, limits) = pod_totals(pod);
                check_bounds(item, &requests, &limits, &mut violations);
            }
            _ => {}
        }
    }
    violations
}

/// Returns the PersistentVolumeClaim's violations of `limits`.
#[must_use]
pub fn claim_violations(claim: &SchemaDefinedObject, limits: &[Limits]) -> Vec<String> {
    let requests = claim.at("spec.resources.requests").and_then(|requests| ResourceList::deserialize(requests).ok());
    let requests = requests.unwrap_or_default();
    let mut violations = Vec::new();
    for item in limits.iter().filter(|item| item.r#type == CLAIM) {
        violations.extend(item.min.iter().filter_map(|(name, min)| check_min(CLAIM, name, min, &requests, None)));
        violations.extend(item.max.iter().filter_map(|(name, max)| {
            let Some(request) = requests.get(name) else {
                return Some(bound_message("maximum", CLAIM, name, max, ".  No request is specified"));
            };
            (milli(request) > milli(max)).then(|| violation_message("maximum", CLAIM, name, max, "request", request))
        }));
    }
    violations
}

fn check_bounds(item: &Limits, requests: &ResourceList, limits: &ResourceList, violations: &mut Vec<String>) {
    let subject = item.r#type.as_str();
    violations
        .extend(item.min.iter().filter_map(|(name, min)| check_min(subject, name, min, requests, limits.get(name))));
    violations.extend(item.max.iter().filter_map(|(name, max)| check_max(subject, name, max, requests, limits)));
    let ratios = item.max_limit_request_ratio.iter();
    violations.extend(ratios.filter_map(|(name, max)| check_ratio(subject, name, max, requests, limits)));
}

fn milli(amount: &Quantity) -> Milli {
    quantity::parse(amount).unwrap_or_default()
}

fn bound_message(side: &str, subject: &str, name: &str, amount: &Quantity, suffix: &str) -> String {
    format!("{side} {name} usage per {subject} is {}{suffix}", amount.string)
}

fn violation_message(
    side: &str,
    subject: &str,
    name: &str,
    amount: &Quantity,
    given_as: &str,
    given: &Quantity,
) -> String {
    bound_message(side, subject, name, amount, &format!(", but {given_as} is {}", given.string))
}

fn check_min(
    subject: &str,
    name: &str,
    min: &Quantity,
    requests: &ResourceList,
    limit: Option<&Quantity>,
) -> Option<String> {
    let Some(request) = requests.get(name) else {
        return Some(bound_message("minimum", subject, name, min, ".  No request is specified"));
    };
    if milli(request) < milli(min) {
        return Some(violation_message("minimum", subject, name, min, "request", request));
    }
    let limit = limit.filter(|limit| milli(limit) < milli(min))?;
    Some(violation_message("minimum", subject, name, min, "limit", limit))
}

fn check_max(
    subject: &str,
    name: &str,
    max: &Quantity,
    requests: &ResourceList,
    limits: &ResourceList,
) -> Option<String> {
    let Some(limit) = limits.get(name) else {
        return Some(bound_message("maximum", subject, name, max, ".  No limit is specified"));
    };
    if milli(limit) > milli(max) {
        return Some(violation_message("maximum", subject, name, max, "limit", limit));
    }
    let request = requests.get(name).filter(|request| milli(request) > milli(max))?;
    Some(violation_message("maximum", subject, name, max, "request", request))
}

fn check_ratio(
    subject: &str,
    name: &str,
    max: &Quantity,
    requests: &ResourceList,
    limits: &ResourceList,
) -> Option<String> {
    let text =
        |suffix: &str| Some(format!("{name} max limit to request ratio per {subject} is {}, but {suffix}", max.string));
    let amount = |list: &ResourceList| list.get(name).map(milli).unwrap_or_default().0;
    let request = amount(requests);
    let limit = amount(limits);
    if request == 0 {
        return text("no request is specified or request is 0");
    }
    if limit == 0 {
        return text("no limit is specified or limit is 0");
    }
    #[expect(clippy::cast_precision_loss, reason = "Kubernetes compares these as floating point numbers too")]
    let (ratio, max) = (limit as f64 / request as f64, milli(max).0 as f64);
    if ratio * 1_000.0 > max { text(&format!("provided ratio is {ratio:.6}")) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use squall_api::{Kind, Object};

    fn limits(json: serde_json::Value) -> Vec<Limits> {
        Vec::deserialize(json).unwrap()
    }

    fn pod(resources: serde_json::Value) -> Pod {
        let json = json!({"spec": {"containers": [{"name": "c", "image": "i", "resources": resources}]}});
        Pod::try_from(Object::from_json(Kind::Pod, json).unwrap()).unwrap()
    }

    #[test]
    fn missing_resources_are_defaulted_and_annotated() {
        let limits = limits(json!([{"type": "Container", "default": {"cpu": "2", "memory": "1Gi"},
            "defaultRequest": {"cpu": "1"}}]));
        let mut new = pod(json!({"limits": {"cpu": "3"}}));
        set_default_resources(&mut new, &limits);
        let resources = &new.spec.containers[0].resources;
        assert_eq!((resources.requests["cpu"].string.as_str(), resources.limits["cpu"].string.as_str()), ("1", "3"));
        let note = "LimitRanger plugin set: cpu request for container c; memory limit for container c";
        assert_eq!(new.metadata.annotations[ANNOTATION], note);
    }

    #[test]
    fn limit_violations_match_kubernetes_messages() {
        let violations = |limit, resources| pod_violations(&pod(resources), &limits(json!([limit]))).join("; ");
        let requirements = json!({"requests": {"cpu": "100m"}, "limits": {"cpu": "1"}});
        for (limit, expected) in [
            (json!({"type": "Container", "min": {"cpu": "100m"}, "max": {"cpu": "1"}}), ""),
            (
                json!({"type": "Container", "min": {"cpu": "200m"}}),
                "minimum cpu usage per Container is 200m, but request is 100m",
            ),
            (json!({"type": "Pod", "max": {"cpu": "500m"}}), "maximum cpu usage per Pod is 500m, but limit is 1"),
            (
                json!({"type": "Container", "max": {"memory": "1Gi"}}),
                "maximum memory usage per Container is 1Gi.  No limit is specified",
            ),
            (
                json!({"type": "Container", "maxLimitRequestRatio": {"cpu": "4"}}),
                "cpu max limit to request ratio per Container is 4, but provided ratio is 10.000000",
            ),
        ] {
            assert_eq!(violations(limit, requirements.clone()), expected);
        }
    }
}
