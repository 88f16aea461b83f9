//! Applies defaults to unset fields: the defaults in the schema, and defaults that depend on other fields.

use serde::Deserialize;
use serde_json::{Map, Value, json};
use squall_proto::core::v1::PodSpec;
use squall_proto::schema::{Field, Kind, MESSAGES, Message, Shape};

use super::field_ref::at;
use super::object::SchemaDefinedObject;
use crate::kinds::{pod_spec, resource_list};

/// The annotation in which Kubernetes counts the changes to a DaemonSet's template.
pub(super) const TEMPLATE_GENERATION: &str = "deprecated.daemonset.template.generation";

type Fields = Map<String, Value>;

/// Applies the defaults of a message and its nested messages.
pub(super) fn fill(fields: &mut Fields, message: &'static Message) {
    for name in disabled_fields(message.name) {
        fields.remove(*name);
    }
    fill_dependent(fields, message.name);
    for field in message.fields {
        if !field.default.is_empty() && is_unset(fields.get(field.json), field) {
            fields.insert(field.json.to_owned(), serde_json::from_str(field.default).unwrap_or_default());
        }
        let Kind::Message(index) = field.kind else { continue };
        let inner = &MESSAGES[index];
        match fields.get_mut(field.json) {
            Some(Value::Object(amounts)) if is_resource_list(message, field, inner) => {
                for amount in amounts.values_mut() {
                    if let Value::String(text) = amount {
                        resource_list::round_up_text(text);
                    }
                }
            }
            _ if inner.custom_json => {}
            None if field.json.is_empty() => fill(fields, inner),
            Some(value) if inner.name == "core.v1.PodSpec" => fill_pod(value),
            Some(Value::Object(entries)) if field.shape == Shape::Map => {
                entries.values_mut().filter_map(Value::as_object_mut).for_each(|entry| fill(entry, inner));
            }
            Some(Value::Object(fields)) => fill(fields, inner),
            Some(Value::Array(items)) => {
                items.iter_mut().filter_map(Value::as_object_mut).for_each(|item| fill(item, inner));
            }
            _ => {}
        }
    }
}

/// Returns the fields that Kubernetes drops because their feature gates are off by default.
fn disabled_fields(message: &str) -> &'static [&'static str] {
    match message {
        "apps.v1.RollingUpdateStatefulSetStrategy" => &["maxUnavailable"],
        "resource.v1.Device" => &["nodeAllocatableResourceMappings"],
        "resource.v1.DeviceAttribute" => &["bools", "ints", "strings", "versions"],
        "storage.v1.CSIDriverSpec" => &["preventPodSchedulingIfMissing"],
        _ => &[],
    }
}

/// Returns whether a field is a `ResourceList` that Kubernetes rounds. `element` is the type of the field's values.
fn is_resource_list(message: &Message, field: &Field, element: &Message) -> bool {
    field.shape == Shape::Map && element.name.ends_with(".Quantity") && message.name.starts_with("core.")
}

/// Returns whether a field is unset. In Go, the zero value of a non-pointer field counts as unset.
fn is_unset(value: Option<&Value>, field: &Field) -> bool {
    match value {
        None | Some(Value::Null) => true,
        Some(_) if field.pointer => false,
        Some(Value::String(text)) => text.is_empty(),
        Some(Value::Array(items)) => items.is_empty(),
        Some(Value::Number(number)) => number.as_i64() == Some(0),
        Some(_) => false,
    }
}

/// Applies the pod spec defaults, which are implemented on the typed `PodSpec`.
fn fill_pod(value: &mut Value) {
    if let Ok(mut spec) = PodSpec::deserialize(&*value) {
        pod_spec::set_spec_defaults(&mut spec);
        if let Ok(filled) = serde_json::to_value(&spec) {
            *value = filled;
        }
    }
}

/// Applies the defaults that depend on other fields.
fn fill_dependent(fields: &mut Fields, message: &str) {
    let text = |name: &str| fields.get(name).and_then(Value::as_str).unwrap_or_default();
    let is_empty = |name: &str| fields.get(name).and_then(Value::as_array).is_none_or(Vec::is_empty);
    match message {
        "apps.v1.StatefulSetUpdateStrategy" if text("type").is_empty() => {
            set_if_unset(fields, "rollingUpdate", json!({}));
        }
        "apps.v1.DaemonSetUpdateStrategy" if matches!(text("type"), "" | "RollingUpdate") => {
            set_if_unset(fields, "rollingUpdate", json!({}));
        }
        "networking.v1.NetworkPolicySpec" if is_empty("policyTypes") => {
            let types = if is_empty("egress") { json!(["Ingress"]) } else { json!(["Ingress", "Egress"]) };
            fields.insert("policyTypes".to_owned(), types);
        }
        "resource.v1.ExactDeviceRequest" | "resource.v1.DeviceSubRequest"
            if matches!(text("allocationMode"), "" | "ExactCount") =>
        {
            set_if_unset(fields, "count", json!(1));
        }
        "autoscaling.v1.HorizontalPodAutoscalerSpec" => set_if_unset(fields, "minReplicas", json!(1)),
        "core.v1.LimitRangeItem" if text("type") == "Container" => fill_limits(fields),
        "autoscaling.v2.HorizontalPodAutoscalerBehavior" => fill_behavior(fields),
        _ => {}
    }
}

fn set_if_unset(fields: &mut Fields, name: &str, value: Value) {
    if fields.get(name).is_none_or(Value::is_null) {
        fields.insert(name.to_owned(), value);
    }
}

/// Applies the defaults of a LimitRange item for containers. As in Kubernetes, `default` falls back to `max`.
/// `defaultRequest` falls back to `default`, and then to `min`.
fn fill_limits(item: &mut Fields) {
    for (name, sources) in [("default", &["max"][..]), ("defaultRequest", &["default", "min"])] {
        let mut amounts = item.get(name).and_then(Value::as_object).cloned().unwrap_or_default();
        for source in sources.iter().filter_map(|source| item.get(*source)?.as_object()) {
            for (resource, amount) in source {
                amounts.entry(resource.clone()).or_insert_with(|| amount.clone());
            }
        }
        if !amounts.is_empty() {
            item.insert(name.to_owned(), Value::Object(amounts));
        }
    }
}

/// Applies Kubernetes' default scaling behavior. Every 15 seconds, an autoscaler may double the number of pods or add
/// four pods, whichever is more. When scaling down, it may remove all surplus pods at once.
fn fill_behavior(behavior: &mut Fields) {
    let percent = json!({"type": "Percent", "value": 100, "periodSeconds": 15});
    let pods = json!({"type": "Pods", "value": 4, "periodSeconds": 15});
    let up = json!({"stabilizationWindowSeconds": 0, "selectPolicy": "Max", "policies": [pods, percent]});
    let down = json!({"selectPolicy": "Max", "policies": [percent]});
    for (name, defaults) in [("scaleUp", up), ("scaleDown", down)] {
        set_if_unset(behavior, name, json!({}));
        let rules = behavior.get_mut(name).and_then(Value::as_object_mut);
        let defaults = defaults.as_object().into_iter().flatten();
        if let Some(rules) = rules {
            defaults.for_each(|(name, value)| set_if_unset(rules, name, value.clone()));
        }
    }
}

/// Applies the defaults that top-level objects get but embedded templates do not.
pub(super) fn fill_top_level(object: &mut SchemaDefinedObject) {
    match object.kind().name() {
        "Job" => fill_job(object),
        "DaemonSet" => {
            object.metadata.annotations.entry(TEMPLATE_GENERATION.to_owned()).or_insert_with(|| "0".to_owned());
        }
        _ => {}
    }
}

fn fill_job(object: &mut SchemaDefinedObject) {
    let has = |path| at(&object.fields, path).is_some();
    let count = (!has("spec.completions") && !has("spec.parallelism")).then_some(1);
    let retries = if has("spec.backoffLimitPerIndex") { i32::MAX } else { 6 };
    let replacement = if has("spec.podFailurePolicy") { "Failed" } else { "TerminatingOrFailed" };
    if object.metadata.labels.is_empty()
        && let Some(labels) = at(&object.fields, "spec.template.metadata.labels")
    {
        object.metadata.labels = Deserialize::deserialize(labels).unwrap_or_default();
    }
    let Some(spec) = object.fields.get_mut("spec").and_then(Value::as_object_mut) else { return };
    for (name, value) in [
        ("completions", json!(count)),
        ("parallelism", json!(1)),
        ("backoffLimit", json!(retries)),
        ("completionMode", json!("NonIndexed")),
        ("suspend", json!(false)),
        ("podReplacementPolicy", json!(replacement)),
        ("manualSelector", json!(false)),
    ] {
        if !value.is_null() {
            set_if_unset(spec, name, value);
        }
    }
}
