//! Tells whether the pods of one workload affect where the pods of another are placed.

use serde::Deserialize;
use serde_json::{Value, json};
use squall_api::labels::Selector;
use squall_api::metav1::v1::LabelSelector;
use squall_manifest_model::Workload;

/// Whether a host port, an affinity or a spread constraint may keep the pods of two workloads on different nodes.
#[must_use]
pub fn may_avoid_each_other(first: &Workload, second: &Workload) -> bool {
    (first.host_port().is_some() && second.host_port().is_some())
        || is_placed_by(first, second)
        || is_placed_by(second, first)
}

/// Whether an affinity or a spread constraint of `workload` selects the pods of `other`.
fn is_placed_by(workload: &Workload, other: &Workload) -> bool {
    fn selects(value: &Value, other: &Workload) -> bool {
        match value {
            Value::Array(items) => items.iter().any(|item| selects(item, other)),
            Value::Object(fields) => fields.iter().any(|(name, field)| match name.as_str() {
                "labelSelector" => matches(field, other),
                _ => selects(field, other),
            }),
            _ => false,
        }
    }
    let pod = workload.pod();
    let has_constraints = pod.affinity.is_some() || !pod.topology_spread_constraints.is_empty();
    has_constraints && selects(&json!([pod.affinity, pod.topology_spread_constraints]), other)
}

/// Whether a label selector matches the pods of `workload`.
pub fn matches(selector: &Value, workload: &Workload) -> bool {
    let selector = Selector::from_label_selector(LabelSelector::deserialize(selector).ok().as_ref());
    selector.is_some_and(|selector| selector.matches(&workload.template.metadata.labels))
}
