//! In-place resize: what a write to `pods/resize` may change, and which resources a pod holds while it is resized.

use std::collections::BTreeMap;

use squall_proto::core::v1::{Container, Pod, PodSpec, ResourceRequirements};
use squall_proto::resource::Quantity;

use super::annotations::MIRROR;
use super::{is_sidecar, validate_spec};
use crate::field::{Errors, Path};
use crate::quantity;

type ResourceList = BTreeMap<String, Quantity>;

/// The resources that a resize can change.
const RESIZABLE: [&str; 2] = ["cpu", "memory"];

/// Returns `old` with the resources and resize policies of `requested`. A list with other containers is taken as it is,
/// so that [`validate_resize`] rejects it.
pub(crate) fn resized_spec(old: &PodSpec, requested: PodSpec) -> PodSpec {
    let mut spec = PodSpec { resources: requested.resources, ..old.clone() };
    for (containers, requested) in
        [(&mut spec.containers, requested.containers), (&mut spec.init_containers, requested.init_containers)]
    {
        if containers.iter().map(|one| &one.name).ne(requested.iter().map(|one| &one.name)) {
            *containers = requested;
            continue;
        }
        for (container, requested) in containers.iter_mut().zip(requested) {
            container.resources = requested.resources;
            container.resize_policy = requested.resize_policy;
        }
    }
    spec
}

/// Validates a resize after which the pod would have `qos_class` (Kubernetes: `ValidatePodResize`).
pub(crate) fn validate_resize(new: &Pod, old: &Pod, qos_class: &str, errors: &mut Errors) {
    if old.metadata.annotations.contains_key(MIRROR) {
        return errors.forbidden(&Path::new("[]"), "static pods cannot be resized");
    }
    if old.spec.os.as_ref().is_some_and(|os| os.name == "windows") {
        return errors.forbidden(&Path::new("[]"), "windows pods cannot be resized");
    }
    let path = Path::new("spec");
    validate_spec(&new.spec, Some(&new.metadata), &path, errors);
    if !old.status.qos_class.is_empty() && old.status.qos_class != qos_class {
        errors.invalid(&path, &old.status.qos_class, "Pod QOS Class may not change as a result of resizing");
    }
    let running = old.status.container_statuses.iter().find(|status| status.state.running.is_some());
    if running.is_some_and(|status| status.resources.is_none()) {
        errors.forbidden(&path, "Pod running on node without support for resize");
    }
    validate_pod_level(&new.spec, &old.spec, &path, errors);
    let is_same = validate_order(&new.spec.containers, &old.spec.containers, "containers", errors);
    if validate_order(&new.spec.init_containers, &old.spec.init_containers, "initContainers", errors) && is_same {
        validate_containers(&new.spec, &old.spec, &path, errors);
    }
}

fn validate_pod_level(new: &PodSpec, old: &PodSpec, path: &Path, errors: &mut Errors) {
    let before = old.resources.clone().unwrap_or_default();
    let Some(after) = &new.resources else {
        if before != ResourceRequirements::default() {
            errors.forbidden(&path.child("resources"), "pod-level resources cannot be removed");
        }
        return;
    };
    forbid_removal(after, &before, "pod-level resource", &path.child("resources"), errors);
    if changes_other_resources(after, &before) {
        errors.forbidden(path, "only cpu and memory resources are mutable at pod-level");
    }
}

/// Validates that a list has the same containers as before, and returns whether it has.
fn validate_order(new: &[Container], old: &[Container], list: &'static str, errors: &mut Errors) -> bool {
    let path = Path::new("spec").child(list);
    if new.len() != old.len() {
        errors.forbidden(&path, &format!("{list} may not be added or removed on resize"));
        return false;
    }
    let mut is_same = true;
    for (index, _) in new.iter().zip(old).enumerate().filter(|(_, (new, old))| new.name != old.name) {
        let detail = format!("{list} may not be renamed or reordered on resize");
        errors.forbidden(&path.index(index).child("name"), &detail);
        is_same = false;
    }
    is_same
}

fn validate_containers(new: &PodSpec, old: &PodSpec, path: &Path, errors: &mut Errors) {
    for ((new, path), old) in super::containers_of(new, path).zip(old.init_containers.iter().chain(&old.containers)) {
        forbid_removal(&new.resources, &old.resources, "resource", &path.child("resources"), errors);
    }
    let changes_more = |new: &Container, old: &Container| {
        new.resize_policy != old.resize_policy || changes_other_resources(&new.resources, &old.resources)
    };
    if new.containers.iter().zip(&old.containers).any(|(new, old)| changes_more(new, old)) {
        errors.forbidden(path, "only cpu and memory resources are mutable");
    }
    for (index, (new, old)) in new.init_containers.iter().zip(&old.init_containers).enumerate() {
        let path = path.child("initContainers").index(index);
        if changes_more(new, old) {
            errors.forbidden(&path, "only cpu and memory resources for init or sidecar containers are mutable");
        }
        let restarts = new.resize_policy.iter().any(|policy| policy.restart_policy == "RestartContainer");
        if restarts && !is_sidecar(new) && new != old {
            let detail = "non-sidecar init containers with a resize policy of RestartContainer cannot be resized";
            errors.forbidden(&path, detail);
        }
    }
}

fn forbid_removal(
    new: &ResourceRequirements,
    old: &ResourceRequirements,
    subject: &str,
    path: &Path,
    errors: &mut Errors,
) {
    for (side, new, old) in [("requests", &new.requests, &old.requests), ("limits", &new.limits, &old.limits)] {
        if old.keys().any(|name| !new.contains_key(name)) {
            errors.forbidden(&path.child(side), &format!("{subject} {side} cannot be removed"));
        }
    }
}

fn changes_other_resources(new: &ResourceRequirements, old: &ResourceRequirements) -> bool {
    let differ = |new: &ResourceList, old: &ResourceList| {
        let mut names = new.keys().chain(old.keys()).filter(|name| !RESIZABLE.contains(&name.as_str()));
        names.any(|name| new.get(name).map(quantity::parse) != old.get(name).map(quantity::parse))
    };
    new.claims != old.claims || differ(&new.requests, &old.requests) || differ(&new.limits, &old.limits)
}

/// Returns the spec with the resources that the scheduler and quotas count during a resize, or `None` if the pod's own
/// spec counts. Each amount is the largest of the desired, the allocated and the actual one. The desired amounts of an
/// infeasible resize do not count.
#[must_use]
pub fn spec_during_resize(pod: &Pod) -> Option<PodSpec> {
    if !may_be_resizing(pod) {
        return None;
    }
    let mut conditions = pod.status.conditions.iter();
    let is_infeasible = conditions.any(|one| one.r#type == "PodResizePending" && one.reason == "Infeasible");
    let include = |counted: &mut ResourceRequirements, actual: &ResourceRequirements, allocated: &ResourceList| {
        if is_infeasible {
            counted.clone_from(actual);
        }
        raise(&mut counted.requests, &actual.requests);
        raise(&mut counted.requests, allocated);
        raise(&mut counted.limits, &actual.limits);
    };
    let statuses = pod.status.container_statuses.iter().chain(&pod.status.init_container_statuses);
    let statuses: BTreeMap<_, _> = statuses.map(|status| (&status.name, status)).collect();
    let mut spec = pod.spec.clone();
    for container in spec.containers.iter_mut().chain(&mut spec.init_containers) {
        if let Some(status) = statuses.get(&container.name)
            && let Some(actual) = &status.resources
        {
            include(&mut container.resources, actual, &status.allocated_resources);
        }
    }
    if let (Some(counted), Some(actual)) = (&mut spec.resources, &pod.status.resources) {
        include(counted, actual, &pod.status.allocated_resources);
    }
    Some(spec)
}

/// Returns `false` if the status has the same resources as the spec. It does not allocate, because the scheduler asks
/// about every pod.
fn may_be_resizing(pod: &Pod) -> bool {
    let Pod { spec, status, .. } = pod;
    let mut containers = (spec.containers.iter().zip(&status.container_statuses))
        .chain(spec.init_containers.iter().zip(&status.init_container_statuses));
    spec.resources.as_ref().zip(status.resources.as_ref()).is_some_and(|(desired, actual)| desired != actual)
        || containers.any(|(Container { name, resources, .. }, status)| {
            status.resources.as_ref().is_some_and(|actual| {
                status.name != *name || actual != resources || status.allocated_resources != resources.requests
            })
        })
}

fn raise(amounts: &mut ResourceList, at_least: &ResourceList) {
    for (name, amount) in at_least {
        if amounts.get(name).and_then(quantity::parse) < quantity::parse(amount) {
            amounts.insert(name.clone(), amount.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn resizing_pod_counts_with_its_largest_amount_unless_infeasible() {
        for (desired, allocated, actual, reason, counted) in [
            ("1", "1", "1", "", None),
            ("3", "1", "1", "Deferred", Some("3")),
            ("3", "1", "1", "Infeasible", Some("1")),
            ("500m", "500m", "1", "", Some("1")),
            ("1", "2", "1", "", Some("2")),
        ] {
            let pod: Pod = from_value(json!({
                "spec": {"containers": [{"name": "a", "resources": {"requests": {"cpu": desired}}}]},
                "status": {"conditions": [{"type": "PodResizePending", "reason": reason}], "containerStatuses": [
                    {"name": "a", "allocatedResources": {"cpu": allocated}, "resources": {"requests": {"cpu": actual}}}]},
            }))
            .unwrap();
            let found =
                spec_during_resize(&pod).map(|spec| spec.containers[0].resources.requests["cpu"].string.clone());
            assert_eq!(found.as_deref(), counted, "{desired} {allocated} {actual} {reason}");
        }
    }
}
