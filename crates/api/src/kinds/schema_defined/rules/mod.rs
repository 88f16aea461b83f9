//! Validation of schema-defined kinds, by API group and with Kubernetes' messages (Kubernetes:
//! `pkg/apis/*/validation`).

mod api_service;
mod apps;
mod autoscaling;
mod certificates;
mod checks;
mod classes;
mod device_capacity;
mod device_slice;
mod device_status;
mod devices;
mod flowcontrol;
mod indexes;
mod ingress;
mod job_policies;
mod job_status;
mod jobs;
mod limit_range;
mod networking;
mod policies;
mod statuses;
mod storage;
mod volumes;
mod webhooks;

use super::object::SchemaDefinedObject;
use crate::field::{Errors, Path};

pub use certificates::forbid_approval;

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

/// Validates an update of the status subresource.
pub fn validate_status(new: &SchemaDefinedObject, old: &SchemaDefinedObject, errors: &mut Errors) {
    validate_encodable(new, errors);
    let status = new.field("status");
    match new.kind().name() {
        "APIService" => api_service::validate_status(new, errors),
        "CertificateSigningRequest" => certificates::status(new, old, errors),
        "DaemonSet" => statuses::workload(&status, &old.field("status"), errors),
        "FlowSchema" | "PriorityLevelConfiguration" => statuses::flow_control(&status, errors),
        "HorizontalPodAutoscaler" => checks::non_negative(&status, &["currentReplicas", "desiredReplicas"], errors),
        "Ingress" => statuses::ingress(&status, errors),
        "Job" => job_status::validate(new, old, errors),
        "PersistentVolumeClaim" => statuses::claim(&status, errors),
        "ResourceClaim" => device_status::validate(new, old, errors),
        "StatefulSet" => statuses::stateful_set(&status, &old.field("status"), errors),
        "ValidatingAdmissionPolicy" => statuses::policy(&status, errors),
        "VolumeAttachment" => statuses::attachment(&status, errors),
        _ => {}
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
        "ResourceSlice" => device_slice::validate,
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
