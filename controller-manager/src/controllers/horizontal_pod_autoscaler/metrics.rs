//! Evaluates the metrics in an autoscaler's spec. Each metric yields a desired replica count or an error.
//!
//! Only resource metrics are supported. Other metric types fail with the error that Kubernetes reports when no metrics
//! adapter is installed.

use std::collections::BTreeMap;

use squall_api::autoscaling::v2::{
    ContainerResourceMetricStatus, ExternalMetricSource, MetricSpec, MetricStatus, MetricTarget, MetricValueStatus,
    ObjectMetricSource, ResourceMetricStatus,
};
use squall_api::metav1::v1::LabelSelector;
use squall_api::quantity::{self, Milli, Quantity, binary, decimal};

use super::Observed;
use super::replicas::{Load, Proposal, Sample, Target};

const NO_CUSTOM_METRICS_API: &str =
    "unable to fetch metrics from custom metrics API: no custom metrics API (custom.metrics.k8s.io) registered";

/// The replica count that one metric recommends.
pub struct Reading {
    pub replicas: i32,
    /// The description of the metric, for messages.
    pub name: String,
    pub status: MetricStatus,
}

/// The reason why a metric could not be evaluated.
pub struct Failure {
    pub reason: &'static str,
    pub message: String,
    /// `message`, prefixed with the metric that failed.
    pub summary: String,
}

/// Evaluates one metric. `load` provides the pods and settings; this function fills in its resource, container and
/// samples.
pub fn read(spec: &MetricSpec, observed: &Observed, load: &Load<'_>) -> Result<Reading, Failure> {
    if let Some(source) = &spec.resource {
        let resource = source.name.as_str();
        return match read_resource_metric(&source.target, observed, Load { resource, ..without_samples(load) }) {
            Ok((replicas, name, current)) => {
                let status = ResourceMetricStatus { name: resource.to_owned(), current };
                let status = MetricStatus { r#type: spec.r#type.clone(), resource: Some(status), ..Default::default() };
                Ok(Reading { replicas, name, status })
            }
            Err(message) => {
                let summary = format!("failed to get {resource} resource metric value: {message}");
                Err(Failure { reason: "FailedGetResourceMetric", message, summary })
            }
        };
    }
    if let Some(source) = &spec.container_resource {
        let resource = source.name.as_str();
        let container = source.container.as_str();
        return match read_resource_metric(
            &source.target,
            observed,
            Load { resource, container: Some(container), ..without_samples(load) },
        ) {
            Ok((replicas, name, current)) => {
                let resource_name = resource.to_owned();
                let container = container.to_owned();
                let status = ContainerResourceMetricStatus { name: resource_name, container, current };
                let r#type = spec.r#type.clone();
                let container_resource = Some(status);
                let status = MetricStatus { r#type, container_resource, ..Default::default() };
                Ok(Reading { replicas, name, status })
            }
            Err(message) => {
                let summary = format!("failed to get {container} container metric value: {message}");
                Err(Failure { reason: "FailedGetContainerResourceMetric", message, summary })
            }
        };
    }
    Err(unsupported_metric(spec, &observed.autoscaler.metadata.namespace))
}

fn without_samples<'a>(load: &Load<'a>) -> Load<'a> {
    Load { samples: BTreeMap::new(), ..*load }
}

/// Returns the number of replicas, the name of the metric, and its current value.
fn read_resource_metric(
    target: &MetricTarget,
    observed: &Observed,
    load: Load<'_>,
) -> Result<(i32, String, MetricValueStatus), String> {
    let resource = load.resource;
    let average = target.average_value.as_ref().and_then(quantity::parse);
    let (target, measure, name) = match (average, target.average_utilization) {
        (Some(Milli(target_value)), _) => {
            let target_value = i64::try_from(target_value).unwrap_or(i64::MAX);
            (Target::Average(target_value), "usage", format!("{resource} resource"))
        }
        (None, Some(target_value)) => {
            let part = if load.container.is_some() { "container " } else { "" };
            let name = format!("{resource} {part}resource utilization (percentage of request)");
            (Target::Percentage(target_value), "utilization", name)
        }
        (None, None) => {
            let problem = "neither an average utilization target nor an average value (usage) target was set";
            return Err(format!("invalid resource metric source: {problem}"));
        }
    };
    let samples = samples(observed, resource, load.container)
        .map_err(|problem| format!("unable to get metrics for resource {resource}: {problem}"));
    let proposal = samples.and_then(|samples| Load { samples, ..load }.proposal(target));
    let Proposal { replicas, average, percentage } =
        proposal.map_err(|problem| format!("failed to get {resource} {measure}: {problem}"))?;
    let average = Milli(average.into());
    let string = if resource == "memory" { binary(average) } else { decimal(average) };
    let current = MetricValueStatus {
        average_value: Some(Quantity { string }),
        average_utilization: percentage,
        ..MetricValueStatus::default()
    };
    Ok((replicas, name, current))
}

/// Returns each pod's usage of a resource, for the pods that have metrics.
fn samples<'a>(
    observed: &'a Observed,
    resource: &str,
    container: Option<&str>,
) -> Result<BTreeMap<&'a str, Sample>, String> {
    let fetch_error = |problem: &String| format!("unable to fetch metrics from resource metrics API: {problem}");
    let usages = observed.usage.as_ref().map_err(fetch_error)?;
    if usages.is_empty() {
        return Err("no metrics returned from resource metrics API".to_owned());
    }
    let mut samples = BTreeMap::new();
    for (pod, usage) in usages {
        let value = match container {
            None => usage.total(resource),
            Some(container) if usage.amounts.values().all(|amounts| !amounts.contains_key(container)) => {
                let namespace = &observed.autoscaler.metadata.namespace;
                return Err(format!(
                    "failed to get container metrics: container {container} not present in metrics for pod \
                     {namespace}/{pod}"
                ));
            }
            Some(container) => usage.amounts.get(resource).and_then(|amounts| amounts.get(container)).copied(),
        };
        if let Some(value) = value {
            samples.insert(pod.as_str(), Sample { value, time: usage.time, window: usage.window });
        }
    }
    Ok(samples)
}

fn unsupported_metric(spec: &MetricSpec, namespace: &str) -> Failure {
    if let Some(source) = &spec.pods {
        let message = format!("unable to get metric {}: {NO_CUSTOM_METRICS_API}", source.metric.name);
        let summary = format!("failed to get pods metric value: {message}");
        return Failure { reason: "FailedGetPodsMetric", message, summary };
    }
    if let Some(source) = &spec.object {
        return object_metric_failure(source, namespace);
    }
    if let Some(source) = &spec.external {
        return external_metric_failure(source, namespace);
    }
    let message = format!("unknown metric source type {:?}", spec.r#type);
    Failure { reason: "InvalidMetricSourceType", summary: message.clone(), message }
}

fn object_metric_failure(source: &ObjectMetricSource, namespace: &str) -> Failure {
    let name = &source.metric.name;
    let object = &source.described_object;
    let message =
        format!("unable to get metric {name} on {} {namespace}/{}: {NO_CUSTOM_METRICS_API}", object.kind, object.name);
    let part =
        if source.target.value.is_some() { String::new() } else { format!("failed to get {name} object metric: ") };
    let summary = format!("failed to get object metric value: {part}{message}");
    Failure { reason: "FailedGetObjectMetric", message, summary }
}

fn external_metric_failure(source: &ExternalMetricSource, namespace: &str) -> Failure {
    let name = &source.metric.name;
    let selector = source.metric.selector.as_ref().map_or_else(|| "nil".to_owned(), go_string);
    let message = format!(
        "unable to get external metric {namespace}/{name}/{selector}: unable to fetch metrics from external metrics \
         API: the server could not find the requested resource (get {name}.external.metrics.k8s.io)"
    );
    let part = if source.target.average_value.is_some() {
        format!("failed to get {name} external metric")
    } else {
        format!("failed to get external metric {name}")
    };
    let summary = format!("failed to get {name} external metric value: {part}: {message}");
    Failure { reason: "FailedGetExternalMetric", message, summary }
}

/// Formats a selector like Go's generated `String` method, as Kubernetes does in this message.
fn go_string(selector: &LabelSelector) -> String {
    let labels: String = selector.match_labels.iter().map(|(key, value)| format!("{key}: {value},")).collect();
    let expressions = selector.match_expressions.iter().map(|requirement| {
        let values = requirement.values.join(" ");
        format!(
            "LabelSelectorRequirement{{Key:{},Operator:{},Values:[{values}],}},",
            requirement.key, requirement.operator
        )
    });
    let expressions: String = expressions.collect();
    format!(
        "&LabelSelector{{MatchLabels:map[string]string{{{labels}}},\
         MatchExpressions:[]LabelSelectorRequirement{{{expressions}}},}}"
    )
}
