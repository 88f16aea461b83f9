//! LimitRanges (Kubernetes: the LimitRanger admission plugin): default requests and limits for containers, and bounds
//! for containers, pods and PersistentVolumeClaims.

use std::collections::BTreeMap;

use serde::Deserialize;
use squall_api::core::v1::Pod;
use squall_api::kinds::KeptObject;
use squall_api::quantity::{self, Milli, Quantity};

use super::quota::sums;

/// Quantities by resource name.
type List = BTreeMap<String, Quantity>;

const NOTE: &str = "kubernetes.io/limit-ranger";
const CONTAINER: &str = "Container";
const CLAIM: &str = "PersistentVolumeClaim";

/// The limits for one type: `Container`, `Pod` or `PersistentVolumeClaim`.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Limits {
    r#type: String,
    min: List,
    max: List,
    default: List,
    default_request: List,
    max_limit_request_ratio: List,
}

impl Limits {
    /// Reads the limits of a LimitRange.
    #[must_use]
    pub fn of(range: &KeptObject) -> Vec<Self> {
        range.at("spec.limits").and_then(|limits| Vec::deserialize(limits).ok()).unwrap_or_default()
    }
}

/// Sets the default requests and limits on the containers of a new pod, and records them in an annotation.
pub fn fill_resources(pod: &mut Pod, limits: &[Limits]) {
    let (mut requests, mut most) = (List::new(), List::new());
    for of in limits.iter().filter(|of| of.r#type == CONTAINER) {
        requests.extend(of.default_request.clone());
        most.extend(of.default.clone());
    }
    let mut notes = Vec::new();
    let containers = pod.spec.containers.iter_mut().map(|container| ("container", container));
    let before = pod.spec.init_containers.iter_mut().map(|container| ("init container", container));
    for (role, container) in containers.chain(before) {
        let resources = &mut container.resources;
        for (side, given, defaults) in
            [("request", &mut resources.requests, &requests), ("limit", &mut resources.limits, &most)]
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
        pod.metadata.annotations.insert(NOTE.to_owned(), format!("LimitRanger plugin set: {}", notes.join("; ")));
    }
}

/// Returns the pod's violations of `limits`.
#[must_use]
pub fn pod_problems(pod: &Pod, limits: &[Limits]) -> Vec<String> {
    let mut problems = Vec::new();
    for of in limits {
        match of.r#type.as_str() {
            CONTAINER => {
                for container in pod.spec.containers.iter().chain(&pod.spec.init_containers) {
                    compare(of, &container.resources.requests, &container.resources.limits, &mut problems);
                }
            }
            "Pod" => {
                let (requests, limits) = sums(pod);
                compare(of, &requests, &limits, &mut problems);
            }
            _ => {}
        }
    }
    problems
}

/// Returns the PersistentVolumeClaim's violations of `limits`.
#[must_use]
pub fn claim_problems(claim: &KeptObject, limits: &[Limits]) -> Vec<String> {
    let requests = claim.at("spec.resources.requests").and_then(|requests| List::deserialize(requests).ok());
    let requests = requests.unwrap_or_default();
    let mut problems = Vec::new();
    for of in limits.iter().filter(|of| of.r#type == CLAIM) {
        problems.extend(of.min.iter().filter_map(|(name, least)| too_little(CLAIM, name, least, &requests, None)));
        problems.extend(of.max.iter().filter_map(|(name, most)| {
            let Some(request) = requests.get(name) else {
                return Some(bound("maximum", CLAIM, name, most, ".  No request is specified"));
            };
            (milli(request) > milli(most)).then(|| but("maximum", CLAIM, name, most, "request", request))
        }));
    }
    problems
}

fn compare(of: &Limits, requests: &List, limits: &List, problems: &mut Vec<String>) {
    let subject = of.r#type.as_str();
    problems
        .extend(of.min.iter().filter_map(|(name, least)| too_little(subject, name, least, requests, limits.get(name))));
    problems.extend(of.max.iter().filter_map(|(name, most)| too_much(subject, name, most, requests, limits)));
    let ratios = of.max_limit_request_ratio.iter();
    problems.extend(ratios.filter_map(|(name, most)| too_far_apart(subject, name, most, requests, limits)));
}

fn milli(amount: &Quantity) -> Milli {
    quantity::parse(amount).unwrap_or_default()
}

fn bound(side: &str, subject: &str, name: &str, amount: &Quantity, rest: &str) -> String {
    format!("{side} {name} usage per {subject} is {}{rest}", amount.string)
}

fn but(side: &str, subject: &str, name: &str, amount: &Quantity, given_as: &str, given: &Quantity) -> String {
    bound(side, subject, name, amount, &format!(", but {given_as} is {}", given.string))
}

fn too_little(
    subject: &str,
    name: &str,
    least: &Quantity,
    requests: &List,
    limit: Option<&Quantity>,
) -> Option<String> {
    let Some(request) = requests.get(name) else {
        return Some(bound("minimum", subject, name, least, ".  No request is specified"));
    };
    if milli(request) < milli(least) {
        return Some(but("minimum", subject, name, least, "request", request));
    }
    let limit = limit.filter(|limit| milli(limit) < milli(least))?;
    Some(but("minimum", subject, name, least, "limit", limit))
}

fn too_much(subject: &str, name: &str, most: &Quantity, requests: &List, limits: &List) -> Option<String> {
    let Some(limit) = limits.get(name) else {
        return Some(bound("maximum", subject, name, most, ".  No limit is specified"));
    };
    if milli(limit) > milli(most) {
        return Some(but("maximum", subject, name, most, "limit", limit));
    }
    let request = requests.get(name).filter(|request| milli(request) > milli(most))?;
    Some(but("maximum", subject, name, most, "request", request))
}

fn too_far_apart(subject: &str, name: &str, most: &Quantity, requests: &List, limits: &List) -> Option<String> {
    let text =
        |rest: &str| Some(format!("{name} max limit to request ratio per {subject} is {}, but {rest}", most.string));
    let amount = |list: &List| list.get(name).map(milli).unwrap_or_default().0;
    let (request, limit) = (amount(requests), amount(limits));
    if request == 0 {
        return text("no request is specified or request is 0");
    }
    if limit == 0 {
        return text("no limit is specified or limit is 0");
    }
    #[expect(clippy::cast_precision_loss, reason = "Kubernetes compares these as floating point numbers too")]
    let (ratio, most) = (limit as f64 / request as f64, milli(most).0 as f64);
    if ratio * 1_000.0 > most { text(&format!("provided ratio is {ratio:.6}")) } else { None }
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
    fn a_container_gets_what_it_leaves_out_and_a_note_says_so() {
        let limits = limits(json!([{"type": "Container", "default": {"cpu": "2", "memory": "1Gi"},
            "defaultRequest": {"cpu": "1"}}]));
        let mut new = pod(json!({"limits": {"cpu": "3"}}));
        fill_resources(&mut new, &limits);
        let resources = &new.spec.containers[0].resources;
        assert_eq!((resources.requests["cpu"].string.as_str(), resources.limits["cpu"].string.as_str()), ("1", "3"));
        let note = "LimitRanger plugin set: cpu request for container c; memory limit for container c";
        assert_eq!(new.metadata.annotations[NOTE], note);
    }

    #[test]
    fn what_asks_for_too_much_or_too_little_is_told_in_the_words_of_kubernetes() {
        let of = |limit, resources| pod_problems(&pod(resources), &limits(json!([limit]))).join("; ");
        let asks = json!({"requests": {"cpu": "100m"}, "limits": {"cpu": "1"}});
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
            assert_eq!(of(limit, asks.clone()), expected);
        }
    }
}
