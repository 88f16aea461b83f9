//! Validation of schema-defined kinds, by API group and with Kubernetes' messages (Kubernetes:
//! `pkg/apis/*/validation`).

mod api_service;
mod apps;
mod autoscaling;
mod certificates;
mod checks;
mod classes;
mod devices;
mod flowcontrol;
mod indexes;
mod ingress;
mod job_policies;
mod jobs;
mod limit_range;
mod networking;
mod policies;
mod storage;
mod volumes;
mod webhooks;

use super::object::SchemaDefinedObject;
use crate::field::{Errors, Path};

/// Validates an object on create, or on update if there is an old object.
type Rule = fn(&SchemaDefinedObject, Option<&SchemaDefinedObject>, &mut Errors);

/// Reports an object that cannot be encoded because a value has the wrong type. This should never happen.
fn validate_encodable(object: &SchemaDefinedObject, errors: &mut Errors) {
    if let Err(problem) = object.check_form() {
        errors.internal(&Path::new("spec"), &problem);
    }
}

/// Validates an object on create, or on update if `old` is set.
pub fn validate(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    validate_encodable(new, errors);
    if let Some(rule) = rule_of(new.kind().name()) {
        rule(new, old, errors);
    }
}

/// Validates a status update. Every top-level number in a status is a count and must not be negative.
pub fn validate_status(new: &SchemaDefinedObject, errors: &mut Errors) {
    validate_encodable(new, errors);
    if new.kind().name() == "APIService" {
        api_service::validate_status(new, errors);
    }
    for (name, value) in new.field("status").entries() {
        if value.value.is_number() {
            errors.non_negative(&Path::new("status").child(name), value.number());
        }
    }
}

fn rule_of(kind: &str) -> Option<Rule> {
    Some(match kind {
        "APIService" => api_service::validate,
        "CSIDriver" => storage::driver,
        "CSINode" => storage::node,
        "CSIStorageCapacity" => storage::capacity,
        "CertificateSigningRequest" => certificates::request,
        "ControllerRevision" => apps::revision,
        "CronJob" => jobs::cron_job,
        "DaemonSet" => apps::daemon_set,
        "DeviceClass" => devices::class,
        "FlowSchema" => flowcontrol::schema,
        "HorizontalPodAutoscaler" => autoscaling::autoscaler,
        "IPAddress" => networking::address,
        "Ingress" => ingress::ingress,
        "IngressClass" => ingress::class,
        "Job" => jobs::job,
        "LimitRange" => limit_range::validate,
        "MutatingAdmissionPolicy" => policies::mutating,
        "MutatingAdmissionPolicyBinding" => policies::mutating_binding,
        "MutatingWebhookConfiguration" | "ValidatingWebhookConfiguration" => webhooks::configuration,
        "NetworkPolicy" => networking::policy,
        "PersistentVolume" => volumes::volume,
        "PersistentVolumeClaim" => volumes::claim,
        "PodTemplate" => apps::pod_template,
        "PriorityClass" => classes::priority,
        "PriorityLevelConfiguration" => flowcontrol::level,
        "ResourceClaim" => devices::claim,
        "ResourceClaimTemplate" => devices::claim_template,
        "ResourceSlice" => devices::slice,
        "RuntimeClass" => classes::runtime,
        "ServiceCIDR" => networking::range,
        "StatefulSet" => apps::stateful_set,
        "StorageClass" => storage::class,
        "ValidatingAdmissionPolicy" => policies::validating,
        "ValidatingAdmissionPolicyBinding" => policies::validating_binding,
        "VolumeAttachment" => storage::attachment,
        "VolumeAttributesClass" => storage::attributes,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use squall_proto::schema::KEPT;

    use super::rule_of;

    #[test]
    fn every_schema_defined_kind_has_rules() {
        for description in KEPT.iter().filter(|description| description.stored_as.is_empty()) {
            assert!(rule_of(description.kind).is_some(), "{}", description.kind);
        }
    }
}
