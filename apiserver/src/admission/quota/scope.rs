//! Scopes: which pods and claims a quota covers.

use squall_api::Object;
use squall_api::core::v1::{Affinity, Pod, ResourceQuota, ScopedResourceSelectorRequirement};
use squall_api::kinds::SchemaDefinedObject;

/// Whether the quota covers the object. A quota without scopes covers everything. A quota with scopes covers only the
/// pods or claims that match every scope.
#[must_use]
pub fn covers(quota: &ResourceQuota, object: &Object) -> bool {
    let expressions = quota.spec.scope_selector.iter().flat_map(|selector| &selector.match_expressions);
    let mut requirements = quota.spec.scopes.iter().map(|scope| exists(scope)).chain(expressions.cloned()).peekable();
    match (requirements.peek(), object) {
        (None, _) => true,
        (Some(_), Object::Pod(pod)) => requirements.all(|requirement| matches_scope(&requirement, pod)),
        (Some(_), Object::Kept(claim)) if claim.kind().name() == "PersistentVolumeClaim" => {
            requirements.all(|requirement| matches_claim(&requirement, claim))
        }
        (Some(_), _) => false,
    }
}

fn exists(scope: &str) -> ScopedResourceSelectorRequirement {
    ScopedResourceSelectorRequirement {
        scope_name: scope.to_owned(),
        operator: "Exists".to_owned(),
        ..ScopedResourceSelectorRequirement::default()
    }
}

fn matches_scope(requirement: &ScopedResourceSelectorRequirement, pod: &Pod) -> bool {
    match requirement.scope_name.as_str() {
        "Terminating" => has_active_deadline(pod),
        "NotTerminating" => !has_active_deadline(pod),
        "BestEffort" => pod.status.qos_class == "BestEffort",
        "NotBestEffort" => pod.status.qos_class != "BestEffort",
        "CrossNamespacePodAffinity" => pod.spec.affinity.as_deref().is_some_and(has_cross_namespace_term),
        "PriorityClass" => has_class(requirement, &pod.spec.priority_class_name),
        _ => false,
    }
}

/// While the class of a claim changes, the claim counts for both its old and its new class.
fn matches_claim(requirement: &ScopedResourceSelectorRequirement, claim: &SchemaDefinedObject) -> bool {
    let fields = [
        "spec.volumeAttributesClassName",
        "status.currentVolumeAttributesClassName",
        "status.modifyVolumeStatus.targetVolumeAttributesClassName",
    ];
    let mut classes = fields.iter().filter_map(|field| claim.at(field)?.as_str()).filter(|class| !class.is_empty());
    let first = classes.next().unwrap_or_default();
    requirement.scope_name == "VolumeAttributesClass"
        && (has_class(requirement, first) || classes.any(|class| has_class(requirement, class)))
}

/// Kubernetes: a pod matches the `Terminating` scope if it sets `activeDeadlineSeconds`.
fn has_active_deadline(pod: &Pod) -> bool {
    pod.spec.active_deadline_seconds.is_some_and(|seconds| seconds >= 0)
}

fn has_class(requirement: &ScopedResourceSelectorRequirement, class: &str) -> bool {
    let is_listed = requirement.values.iter().any(|value| value == class);
    match requirement.operator.as_str() {
        "In" => !class.is_empty() && is_listed,
        "NotIn" => !is_listed,
        "Exists" => !class.is_empty(),
        "DoesNotExist" => class.is_empty(),
        _ => false,
    }
}

fn has_cross_namespace_term(affinity: &Affinity) -> bool {
    let pod_affinity = affinity.pod_affinity.iter();
    let anti_affinity = affinity.pod_anti_affinity.iter();
    let required = pod_affinity
        .clone()
        .flat_map(|pod_affinity| &pod_affinity.required_during_scheduling_ignored_during_execution)
        .chain(
            anti_affinity
                .clone()
                .flat_map(|anti_affinity| &anti_affinity.required_during_scheduling_ignored_during_execution),
        );
    let preferred = pod_affinity
        .flat_map(|pod_affinity| &pod_affinity.preferred_during_scheduling_ignored_during_execution)
        .chain(
            anti_affinity.flat_map(|anti_affinity| &anti_affinity.preferred_during_scheduling_ignored_during_execution),
        )
        .map(|preferred| &preferred.pod_affinity_term);
    required.chain(preferred).any(|term| !term.namespaces.is_empty() || term.namespace_selector.is_some())
}
