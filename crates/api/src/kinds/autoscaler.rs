//! Converts a HorizontalPodAutoscaler between `v1` and `v2`. `v1` has fields only for CPU utilization and stores
//! everything else in annotations, so that a round trip is lossless (Kubernetes:
//! `pkg/apis/autoscaling/v1/conversion.go`).

use serde_json::{Map, Value, json};

type Fields = Map<String, Value>;
/// Pairs of a field's path in `v2` and its name in `v1`.
type FieldMapping = &'static [(&'static str, &'static str)];

const METRICS: &str = "autoscaling.alpha.kubernetes.io/metrics";
const CURRENT_METRICS: &str = "autoscaling.alpha.kubernetes.io/current-metrics";
const BEHAVIOR: &str = "autoscaling.alpha.kubernetes.io/behavior";
const CONDITIONS: &str = "autoscaling.alpha.kubernetes.io/conditions";

/// The part of a metric that holds the target or the current value.
#[derive(Clone, Copy)]
enum Side {
    Target,
    Current,
}

impl Side {
    fn name(self) -> &'static str {
        match self {
            Self::Target => "target",
            Self::Current => "current",
        }
    }
}

/// For each metric type, pairs of a field's path in `v2` and its name in `v1`. `*` stands for `target` or `current`.
const METRIC_TYPES: [(&str, FieldMapping); 5] = [
    (
        "resource",
        &[("name", "name"), ("*.averageUtilization", "*AverageUtilization"), ("*.averageValue", "*AverageValue")],
    ),
    (
        "containerResource",
        &[
            ("name", "name"),
            ("container", "container"),
            ("*.averageUtilization", "*AverageUtilization"),
            ("*.averageValue", "*AverageValue"),
        ],
    ),
    ("pods", &[("metric.name", "metricName"), ("metric.selector", "selector"), ("*.averageValue", "*AverageValue")]),
    (
        "object",
        &[
            ("describedObject", "target"),
            ("metric.name", "metricName"),
            ("metric.selector", "selector"),
            ("*.value", "*Value"),
            ("*.averageValue", "averageValue"),
        ],
    ),
    (
        "external",
        &[
            ("metric.name", "metricName"),
            ("metric.selector", "metricSelector"),
            ("*.value", "*Value"),
            ("*.averageValue", "*AverageValue"),
        ],
    ),
];

/// Converts the fields of an autoscaler from `v2` to `v1`.
pub fn to_v1(fields: &mut Fields) {
    let metrics = take_field(fields, "spec", "metrics");
    let (cpu, others): (Vec<Value>, Vec<Value>) =
        list(metrics).partition(|metric| percentage(metric, Side::Target).is_some());
    if let Some(target) = cpu.first().and_then(|metric| percentage(metric, Side::Target)) {
        insert(fields, "spec", "targetCPUUtilizationPercentage", target.clone());
    }
    let current: Vec<Value> = list(take_field(fields, "status", "currentMetrics")).collect();
    if let Some(found) = current.iter().find_map(|metric| percentage(metric, Side::Current)) {
        insert(fields, "status", "currentCPUUtilizationPercentage", found.clone());
    }
    let v1 = |metrics: &[Value], side| Value::from_iter(metrics.iter().map(|metric| metric_to_v1(metric, side)));
    set_annotation(fields, METRICS, &v1(&others, Side::Target));
    set_annotation(fields, CURRENT_METRICS, &v1(&current, Side::Current));
    let behavior = take_field(fields, "spec", "behavior");
    // Kubernetes uses the Go field names here.
    set_annotation(fields, BEHAVIOR, &rename_keys(behavior, &|name| map_first_char(name, char::to_ascii_uppercase)));
    let conditions = take_field(fields, "status", "conditions");
    set_annotation(fields, CONDITIONS, &conditions);
}

/// Converts the fields of an autoscaler from `v1` to `v2`.
pub fn from_v1(fields: &mut Fields) {
    let v2 = |metrics: Value, side| list(metrics).map(move |metric| metric_to_v2(&metric, side)).collect::<Vec<_>>();
    let mut metrics = v2(take_annotation(fields, METRICS), Side::Target);
    if let percentage @ Value::Number(_) = take_field(fields, "spec", "targetCPUUtilizationPercentage") {
        let target = json!({"type": "Utilization", "averageUtilization": percentage});
        metrics.insert(0, json!({"type": "Resource", "resource": {"name": "cpu", "target": target}}));
    }
    let mut current = v2(take_annotation(fields, CURRENT_METRICS), Side::Current);
    let percentage = take_field(fields, "status", "currentCPUUtilizationPercentage");
    if percentage.is_number() && current.is_empty() {
        let value = json!({"averageUtilization": percentage});
        current.push(json!({"type": "Resource", "resource": {"name": "cpu", "current": value}}));
    }
    let behavior =
        rename_keys(take_annotation(fields, BEHAVIOR), &|name| map_first_char(name, char::to_ascii_lowercase));
    let conditions = take_annotation(fields, CONDITIONS);
    for (part, name, value) in [
        ("spec", "metrics", Value::from(metrics)),
        ("spec", "behavior", behavior),
        ("status", "currentMetrics", Value::from(current)),
        ("status", "conditions", conditions),
    ] {
        if !is_empty(&value) {
            insert(fields, part, name, value);
        }
    }
}

/// Returns the CPU utilization of a metric, which is the only value that `v1` has a field for.
fn percentage(metric: &Value, side: Side) -> Option<&Value> {
    let resource = metric.get("resource").filter(|resource| resource["name"] == "cpu")?;
    resource.get(side.name())?.get("averageUtilization").filter(|percentage| percentage.is_number())
}

/// Returns the name of a metric's type (such as `resource`), the metric's field with that name, and the field mapping
/// of the type. Works for both `v1` and `v2` metrics.
fn source(metric: &Value) -> Option<(&'static str, &Value, FieldMapping)> {
    METRIC_TYPES
        .iter()
        .find_map(|(name, fields)| Some((*name, metric.get(name).filter(|source| source.is_object())?, *fields)))
}

fn metric_to_v1(metric: &Value, side: Side) -> Value {
    let Some((name, source, fields)) = source(metric) else { return metric.clone() };
    let mut v1 = Fields::new();
    for (path, v1_name) in fields {
        let path = format!("/{}", path.replace('*', side.name()).replace('.', "/"));
        if let Some(value) = source.pointer(&path).filter(|value| !is_empty(value)) {
            v1.insert(v1_name.replace('*', side.name()), value.clone());
        }
    }
    json!({"type": metric["type"], name: v1})
}

fn metric_to_v2(metric: &Value, side: Side) -> Value {
    let Some((name, source, fields)) = source(metric) else { return metric.clone() };
    let mut v2 = json!({});
    for (path, v1_name) in fields {
        let Some(value) = source.get(v1_name.replace('*', side.name())).filter(|value| !is_empty(value)) else {
            continue;
        };
        let path = path.replace('*', side.name());
        match path.split_once('.') {
            Some((part, field)) => v2[part][field] = value.clone(),
            None => v2[path] = value.clone(),
        }
    }
    if let (Side::Target, Some(target)) = (side, v2.get_mut("target")) {
        let types = [("averageUtilization", "Utilization"), ("averageValue", "AverageValue"), ("value", "Value")];
        let found = types.iter().find(|(field, _)| target.get(field).is_some()).map(|(_, name)| *name);
        target["type"] = found.into();
    }
    json!({"type": metric["type"], name: v2})
}

fn is_empty(value: &Value) -> bool {
    value.is_null() || value.as_array().is_some_and(Vec::is_empty) || value.as_object().is_some_and(Fields::is_empty)
}

fn list(value: Value) -> impl Iterator<Item = Value> {
    match value {
        Value::Array(items) => items.into_iter(),
        _ => Vec::new().into_iter(),
    }
}

fn take_field(fields: &mut Fields, part: &str, name: &str) -> Value {
    fields.get_mut(part).and_then(Value::as_object_mut).and_then(|part| part.remove(name)).unwrap_or_default()
}

fn insert(fields: &mut Fields, part: &str, name: &str, value: Value) {
    if let Some(part) = fields.entry(part).or_insert_with(|| json!({})).as_object_mut() {
        part.insert(name.to_owned(), value);
    }
}

/// Stores a value in an annotation.
fn set_annotation(fields: &mut Fields, annotation: &str, value: &Value) {
    let Some(metadata) = fields.get_mut("metadata").and_then(Value::as_object_mut) else { return };
    if !is_empty(value)
        && let Some(annotations) = metadata.entry("annotations").or_insert_with(|| json!({})).as_object_mut()
    {
        annotations.insert(annotation.to_owned(), value.to_string().into());
    }
}

/// Removes an annotation and parses its value. Like Kubernetes, ignores a malformed value.
fn take_annotation(fields: &mut Fields, annotation: &str) -> Value {
    let annotations = fields.get_mut("metadata").and_then(|metadata| metadata.get_mut("annotations"));
    let text = annotations.and_then(Value::as_object_mut).and_then(|annotations| annotations.remove(annotation));
    text.and_then(|text| serde_json::from_str(text.as_str()?).ok()).unwrap_or_default()
}

fn rename_keys(value: Value, name: &dyn Fn(&str) -> String) -> Value {
    match value {
        Value::Object(fields) => {
            fields.into_iter().map(|(key, value)| (name(&key), rename_keys(value, name))).collect()
        }
        Value::Array(items) => items.into_iter().map(|item| rename_keys(item, name)).collect(),
        other => other,
    }
}

fn map_first_char(name: &str, change: fn(&char) -> char) -> String {
    let mut letters = name.chars();
    letters.next().map(|first| change(&first)).into_iter().chain(letters).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fields(json: Value) -> Fields {
        json.as_object().unwrap().clone()
    }

    #[test]
    fn v1_round_trip_is_lossless() {
        let metric = |name: &str, source: Value| {
            let kind = map_first_char(name, char::to_ascii_uppercase);
            json!({"type": kind, name: source})
        };
        let object = json!({"kind": "Ingress", "name": "web"});
        let v2 = fields(json!({
            "metadata": {"name": "web", "annotations": {"a": "b"}},
            "spec": {"maxReplicas": 5, "scaleTargetRef": {"kind": "Deployment", "name": "web"},
                "behavior": {"scaleDown": {"selectPolicy": "Max", "policies": [{"type": "Pods", "value": 1, "periodSeconds": 9}]}},
                "metrics": [
                    metric("resource", json!({"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 70}})),
                    metric("resource", json!({"name": "memory", "target": {"type": "AverageValue", "averageValue": "1Gi"}})),
                    metric("containerResource", json!({"name": "cpu", "container": "c",
                        "target": {"type": "Utilization", "averageUtilization": 50}})),
                    metric("pods", json!({"metric": {"name": "hits", "selector": {"matchLabels": {"a": "b"}}},
                        "target": {"type": "AverageValue", "averageValue": "1k"}})),
                    metric("object", json!({"describedObject": object, "metric": {"name": "hits"},
                        "target": {"type": "Value", "value": "2k"}})),
                    metric("external", json!({"metric": {"name": "queue"}, "target": {"type": "Value", "value": "30"}})),
                ]},
            "status": {"desiredReplicas": 2, "conditions": [{"type": "AbleToScale", "status": "True"}],
                "currentMetrics": [metric("resource", json!({"name": "cpu", "current": {"averageUtilization": 12, "averageValue": "5m"}}))]},
        }));
        let mut first = v2.clone();
        to_v1(&mut first);
        let spec = &first["spec"];
        assert_eq!((&spec["targetCPUUtilizationPercentage"], spec.get("metrics")), (&json!(70), None));
        assert_eq!(first["status"]["currentCPUUtilizationPercentage"], 12);
        let annotation = first["metadata"]["annotations"][METRICS].as_str().unwrap();
        assert!(annotation.contains(r#"{"metricName":"queue","targetValue":"30"}"#), "{annotation}");
        from_v1(&mut first);
        assert_eq!(first, v2);
    }
}
