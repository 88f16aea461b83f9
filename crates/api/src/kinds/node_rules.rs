//! Validation of nodes.

use std::collections::HashSet;

use serde::Serialize;
use squall_proto::core::v1::{Node, NodeSpec, NodeStatus, Taint};
use squall_proto::meta::v1::Time;

use super::pod_spec::{validate_amount, validate_taint_effect};
use crate::addresses::{validate_dual_stack, validate_range};
use crate::field::{Errors, Path};
use crate::names;

/// Validates a node.
pub(super) fn validate(node: &Node, errors: &mut Errors) {
    // Kubernetes reports taints under `metadata`, where they used to be stored.
    validate_taints(&node.spec.taints, &Path::new("metadata").child("taints"), errors);
    validate_status(&node.status, errors);
    if let Some(capacity) = node.status.node_info.swap.as_ref().and_then(|swap| swap.capacity) {
        errors.positive(&Path::new("metadata.nodeSwapStatus.capacity"), capacity);
    }
    let path = Path::new("spec").child("podCIDRs");
    let ranges = &node.spec.pod_cidrs;
    let families: Vec<Option<bool>> =
        ranges.iter().enumerate().map(|(index, range)| validate_range(range, &path.index(index), errors)).collect();
    validate_dual_stack(&families, ranges, "CIDR", &path, errors);
}

/// A taint as Kubernetes prints it in messages.
#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct GoForm<'a> {
    key: &'a str,
    value: &'a str,
    effect: &'a str,
    time_added: Option<&'a Time>,
}

fn validate_taints(taints: &[Taint], path: &Path, errors: &mut Errors) {
    let mut seen = HashSet::new();
    for (index, taint) in taints.iter().enumerate() {
        let path = path.index(index);
        errors.named(&path.child("key"), &taint.key, names::qualified_name);
        let problems = names::label_value(&taint.value);
        if !problems.is_empty() {
            errors.invalid(&path.child("value"), &taint.value, &problems.join(";"));
        }
        if taint.effect.is_empty() {
            errors.required(&path.child("effect"), "");
        } else {
            validate_taint_effect(&taint.effect, &path.child("effect"), errors);
        }
        if !seen.insert((&taint.key, &taint.effect)) {
            let Taint { key, value, effect, time_added } = taint;
            let go_form = GoForm { key, value, effect, time_added: time_added.as_ref() };
            errors.duplicate_because(&path, &go_form, "taints must be unique by key and effect pair");
        }
    }
}

/// Validates a spec update. As in Kubernetes, the pod CIDRs and the provider ID can be set only once.
pub(super) fn validate_update(new: &NodeSpec, old: &NodeSpec, errors: &mut Errors) {
    let path = Path::new("spec");
    if !old.pod_cidrs.is_empty() && old.pod_cidrs != new.pod_cidrs {
        let detail = "node updates may not change podCIDR except from \"\" to valid";
        errors.forbidden(&path.child("podCIDRs"), detail);
    }
    if !old.provider_id.is_empty() && old.provider_id != new.provider_id {
        let detail = "node updates may not change providerID except from \"\" to valid";
        errors.forbidden(&path.child("providerID"), detail);
    }
    if old.external_id != new.external_id {
        errors.forbidden(&path.child("externalID"), "may not be updated");
    }
}

/// Validates the resources and declared features of a node.
pub(super) fn validate_status(status: &NodeStatus, errors: &mut Errors) {
    let path = Path::new("status");
    for (name, amounts) in [("capacity", &status.capacity), ("allocatable", &status.allocatable)] {
        for (resource, amount) in amounts {
            validate_amount(resource, amount, &path.child(name).child(resource), errors);
        }
    }
    let mut previous = None;
    for (index, feature) in status.declared_features.iter().enumerate() {
        let path = path.child("declaredFeatures").index(index);
        if previous == Some(feature) {
            errors.duplicate(&path, feature);
        } else if previous > Some(feature) {
            errors.invalid(&path, feature, "list must be sorted alphabetically");
        }
        if let Some(problem) = feature_name_problem(feature) {
            errors.invalid(&path, feature, &format!("invalid feature name {feature:?}: {problem}"));
        }
        previous = Some(feature);
    }
}

fn feature_name_problem(name: &str) -> Option<&'static str> {
    if name.len() > 253 {
        return Some("must be no more than 253 characters");
    }
    let is_segment = |part: &str| {
        part.starts_with(|c: char| c.is_ascii_alphabetic()) && part.chars().all(|c| c.is_ascii_alphanumeric())
    };
    let is_valid = name.starts_with(|c: char| c.is_ascii_uppercase()) && name.split('/').all(is_segment);
    (!is_valid).then_some(
        "must start with an UpperCamelCase segment, with subsequent segments separated by '/' (e.g., MyFeature or \
         MyFeature/mySubFeature), and contain only alphanumeric characters and slashes",
    )
}

/// Reports addresses that a node lists twice.
pub(super) fn validate_addresses(status: &NodeStatus, errors: &mut Errors) {
    let mut seen = HashSet::new();
    for (index, entry) in status.addresses.iter().enumerate() {
        if !seen.insert((&entry.r#type, &entry.address)) {
            let go_form = format!("{{\"Type\":{:?},\"Address\":{:?}}}", entry.r#type, entry.address);
            errors.duplicate_text(&Path::new("status.addresses").index(index), go_form);
        }
    }
}
