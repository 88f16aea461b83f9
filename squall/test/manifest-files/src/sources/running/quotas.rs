//! Reduces each live `ResourceQuota` by what the pods outside a target use, because the test cluster lacks those pods.

use std::collections::BTreeMap;

use serde_json::Value;
use squall_api::labels::Selector;
use squall_api::quantity;
use squall_objects::ObjectId;

use super::collections::{Collection, Listings};
use crate::sources::workload::{self, items};
use crate::target::{Document, Skipped, Target};

/// The resources of a quota that pods use up, each with the field of a container that says how much.
const RESOURCES: [(&str, &str); 6] = [
    ("cpu", "/resources/requests/cpu"),
    ("memory", "/resources/requests/memory"),
    ("requests.cpu", "/resources/requests/cpu"),
    ("requests.memory", "/resources/requests/memory"),
    ("limits.cpu", "/resources/limits/cpu"),
    ("limits.memory", "/resources/limits/memory"),
];

/// Edits the borrowed quotas of both versions. Returns those whose usage is not fully taken into account.
pub fn subtract_others(
    new: &mut Target,
    running: &mut Target,
    live: &BTreeMap<ObjectId, Document>,
    listings: &Listings,
) -> Vec<Skipped> {
    let workloads = running.own_documents().filter(|it| workload::is_workload(it));
    let selectors = workloads.filter_map(|it| serde_json::from_value(it.json["spec"]["selector"].clone()).ok());
    let selectors = Vec::from_iter(selectors.filter_map(|it| Selector::from_label_selector(Some(&it))));
    let is_foreign = |pod: &&Document| {
        let labels = serde_json::from_value(pod.json["metadata"]["labels"].clone()).unwrap_or_default();
        !["Failed", "Succeeded"].contains(&pod.text("/status/phase")) && !selectors.iter().any(|it| it.matches(&labels))
    };
    let mut partial = Vec::new();
    let documents = new.documents.iter_mut().chain(&mut running.documents);
    for quota in documents.filter(|it| it.kind() == "ResourceQuota" && it.lender.is_some()) {
        let namespace = quota.namespace_or("").to_owned();
        let pods = Vec::from_iter(
            live.iter().filter(|(id, _)| id.is("Pod") && id.namespace == namespace).map(|it| it.1).filter(is_foreign),
        );
        let is_countable = !quota.has("/spec/scopes")
            && !quota.has("/spec/scopeSelector")
            && listings.objects.contains_key(&Collection::new("v1", "Pod", &namespace));
        let mut uncounted = Vec::new();
        for (resource, limit) in
            quota.json.pointer_mut("/spec/hard").and_then(Value::as_object_mut).into_iter().flatten()
        {
            match used(resource, &pods).filter(|_| is_countable) {
                Some(0) => {}
                Some(used) => {
                    *limit = match thousandths(limit).saturating_sub(used).max(0) {
                        left if left % 1_000 == 0 => (left / 1_000).to_string().into(),
                        left => format!("{left}m").into(),
                    }
                }
                None => uncounted.push(resource.clone()),
            }
        }
        partial.extend((!uncounted.is_empty()).then(|| Skipped {
            what: format!("a part of {}", quota.title()),
            location: quota.location(""),
            reason: format!("what others use of {} is not subtracted", uncounted.join(", ")),
        }));
    }
    partial
}

/// Returns what `pods` use of a resource, in thousandths; `None` for a resource that is not counted.
fn used(resource: &str, pods: &[&Document]) -> Option<i128> {
    if ["pods", "count/pods"].contains(&resource) {
        return Some(pods.len() as i128 * 1_000);
    }
    let (_, field) = RESOURCES.iter().find(|(name, _)| *name == resource)?;
    let amount = |container: &Value| container.pointer(field).map_or(0, thousandths);
    let of_pod = |pod: &&Document| {
        let initial = || items(&pod.json, "/spec/initContainers").iter();
        let lasting =
            items(&pod.json, "/spec/containers").iter().chain(initial().filter(|it| it["restartPolicy"] == "Always"));
        initial().map(amount).fold(lasting.map(amount).fold(0, i128::saturating_add), i128::max)
    };
    Some(pods.iter().map(of_pod).fold(0, i128::saturating_add))
}

fn thousandths(value: &Value) -> i128 {
    serde_json::from_value(value.clone()).ok().and_then(|it| quantity::parse(&it)).map_or(0, |it| it.0)
}
