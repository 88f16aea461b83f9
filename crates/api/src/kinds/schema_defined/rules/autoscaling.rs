//! Validates HorizontalPodAutoscalers.

use squall_proto::resource::Quantity;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{one_of, required, required_name};
use crate::field::Errors;
use crate::kinds::pod_spec::container_name;
use crate::{names, quantity};

/// The fields that can hold a metric's source, in Kubernetes' order, each with the matching value of `type`.
const SOURCES: [(&str, &str); 5] = [
    ("object", "Object"),
    ("external", "External"),
    ("pods", "Pods"),
    ("resource", "Resource"),
    ("containerResource", "ContainerResource"),
];
const TYPES: [&str; 5] = ["ContainerResource", "External", "Object", "Pods", "Resource"];
const MAX_STABILIZATION_WINDOW_SECONDS: i64 = 3_600;
const MAX_PERIOD_SECONDS: i64 = 1_800;

pub(super) fn autoscaler(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    let min = spec.child("minReplicas");
    let max = spec.child("maxReplicas");
    if min.is_set() && min.number() < 1 {
        errors.invalid(&min.path, min.value, "must be greater than or equal to 1");
    }
    match max.number() {
        0 => errors.required(&max.path, "must be set and greater than 0"),
        ..0 => errors.invalid(&max.path, max.value, "must be greater than or equal to 1"),
        _ => {}
    }
    if min.is_set() && max.number() < min.number() {
        errors.invalid(&max.path, &max.number(), "must be greater than or equal to `minReplicas`");
    }
    let target = spec.child("scaleTargetRef");
    reference(&target, errors);
    let version = target.child("apiVersion");
    let has_group = version.text().rsplit_once('/').is_some_and(|(group, _)| !group.is_empty());
    if !has_group && target.child("kind").text() != "ReplicationController" {
        errors.invalid(&version.path, &version.text(), "apiVersion must specify API group");
    }
    let metrics = spec.child("metrics");
    metrics.items().for_each(|item| metric(&item, errors));
    let is_pod_metric = |metric: FieldRef<'_>| !["Object", "External"].contains(&metric.child("type").text());
    if min.is_set() && min.number() == 0 && metrics.items().all(is_pod_metric) {
        let detail = "must specify at least one Object or External metric to support scaling to zero replicas";
        errors.forbidden(&metrics.path, detail);
    }
    for rules in ["scaleUp", "scaleDown"].map(|name| spec.child("behavior").child(name)) {
        if rules.is_set() {
            scaling_rules(&rules, errors);
        }
    }
}

fn reference(field: &FieldRef<'_>, errors: &mut Errors) {
    required_name(&field.child("kind"), names::path_segment, errors);
    required_name(&field.child("name"), names::path_segment, errors);
    let version = field.child("apiVersion");
    if version.text().matches('/').count() > 1 {
        let detail = format!("unexpected GroupVersion string: {}", version.text());
        errors.invalid(&version.path, version.value, &detail);
    }
}

fn scaling_rules(rules: &FieldRef<'_>, errors: &mut Errors) {
    let window = rules.child("stabilizationWindowSeconds");
    if window.number() < 0 {
        errors.invalid(&window.path, window.value, "must be greater than or equal to zero");
    }
    if window.number() > MAX_STABILIZATION_WINDOW_SECONDS {
        errors.invalid(
            &window.path,
            window.value,
            &format!("must be less than or equal to {MAX_STABILIZATION_WINDOW_SECONDS}"),
        );
    }
    one_of(&rules.child("selectPolicy"), &["Disabled", "Max", "Min"], errors);
    let policies = rules.child("policies");
    required(&policies, "must specify at least one Policy", errors);
    for policy in policies.items() {
        let type_field = policy.child("type");
        let value = policy.child("value");
        let period = policy.child("periodSeconds");
        errors.one_of(&type_field.path, type_field.text(), &["Percent", "Pods"]);
        errors.positive(&value.path, value.number());
        errors.positive(&period.path, period.number());
        if period.number() > MAX_PERIOD_SECONDS {
            errors.invalid(&period.path, period.value, &format!("must be less than or equal to {MAX_PERIOD_SECONDS}"));
        }
    }
    let tolerance = rules.child("tolerance");
    if let Some(amount) = tolerance.typed::<Quantity>() {
        errors.quantity(&tolerance.path, &amount);
    }
}

fn metric(metric: &FieldRef<'_>, errors: &mut Errors) {
    let type_field = metric.child("type");
    if type_field.text().is_empty() {
        errors.required(&type_field.path, "must specify a metric source type");
    }
    errors.one_of(&type_field.path, type_field.text(), &TYPES);
    let given: Vec<&str> =
        SOURCES.iter().map(|(field, _)| *field).filter(|field| metric.child(field).is_set()).collect();
    if let Some(first) = given.first() {
        source(first, &metric.child(first), errors);
    }
    let expected = SOURCES.iter().find(|(_, name)| *name == type_field.text()).map(|(field, _)| *field);
    if let Some(expected) = expected.filter(|expected| !given.contains(expected)) {
        let detail = "must populate information for the given metric source";
        errors.required(&metric.path.child(expected), detail);
    }
    if given.len() != 1 {
        for other in given.into_iter().filter(|field| Some(*field) != expected) {
            errors.forbidden(&metric.path.child(other), "must populate the given metric source only");
        }
    }
}

fn source(name: &str, source: &FieldRef<'_>, errors: &mut Errors) {
    let identifier = source.child("metric").child("name");
    let metric_name = |errors: &mut Errors| {
        if required(&identifier, "must specify a metric name", errors) {
            errors.named(&identifier.path, identifier.text(), names::path_segment);
        }
    };
    let target = source.child("target");
    let value = target.child("value");
    let average = target.child("averageValue");
    let utilization = target.child("averageUtilization");
    match name {
        "object" | "external" => {
            if name == "object" {
                reference(&source.child("describedObject"), errors);
            }
            metric_name(errors);
            metric_target(&target, errors);
            let missing = match name {
                "object" => "must set either a target value or averageValue",
                _ => "must set either a target value for metric or a per-pod target",
            };
            if !value.is_set() && !average.is_set() {
                errors.required(&average.path, missing);
            }
            if name == "external" && value.is_set() && average.is_set() {
                let detail = "may not set both a target value for metric and a per-pod target";
                errors.forbidden(&value.path, detail);
            }
        }
        "pods" => {
            metric_name(errors);
            metric_target(&target, errors);
            if !average.is_set() {
                errors.required(&average.path, "must specify a positive target averageValue");
            }
        }
        _ => {
            let resource = source.child("name");
            if required(&resource, "must specify a resource name", errors) && name == "containerResource" {
                container_name(resource.text(), &resource.path, errors);
            }
            let container = source.child("container");
            if name == "containerResource" && required(&container, "must specify a container", errors) {
                errors.named(&container.path, container.text(), names::dns1123_label);
            }
            metric_target(&target, errors);
            match (utilization.is_set(), average.is_set()) {
                (false, false) => {
                    let detail = "must set either a target raw value or a target utilization";
                    errors.required(&utilization.path, detail);
                }
                (true, true) => {
                    let detail = "may not set both a target raw value and a target utilization";
                    errors.forbidden(&average.path, detail);
                }
                _ => {}
            }
        }
    }
}

fn metric_target(target: &FieldRef<'_>, errors: &mut Errors) {
    let type_field = target.child("type");
    required(&type_field, "must specify a metric target type", errors);
    if !["Utilization", "Value", "AverageValue"].contains(&type_field.text()) {
        errors.invalid(&type_field.path, &type_field.text(), "must be either Utilization, Value, or AverageValue");
    }
    for amount in ["value", "averageValue"].map(|name| target.child(name)) {
        if amount.typed::<Quantity>().as_ref().and_then(quantity::parse).is_some_and(|amount| amount.0 <= 0) {
            errors.invalid(&amount.path, amount.value, "must be positive");
        }
    }
    let utilization = target.child("averageUtilization");
    if utilization.is_set() && utilization.number() < 1 {
        errors.invalid(&utilization.path, utilization.value, "must be greater than 0");
    }
}
