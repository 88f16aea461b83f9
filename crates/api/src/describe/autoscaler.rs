//! Describes a HorizontalPodAutoscaler and its metrics.

use squall_proto::autoscaling::v2::{
    HorizontalPodAutoscaler, HpaScalingRules, MetricSpec, MetricStatus, MetricTarget, MetricValueStatus,
};
use squall_proto::resource::Quantity;

use super::layout::{Layout, format_time};

const UNKNOWN: &str = "<unknown>";

pub fn describe(layout: &mut Layout, scaler: &HorizontalPodAutoscaler) {
    let meta = &scaler.metadata;
    let spec = &scaler.spec;
    let status = &scaler.status;
    layout.head(meta);
    layout.field("CreationTimestamp", format_time(&meta.creation_timestamp));
    let target = &spec.scale_target_ref;
    layout.field("Reference", format_args!("{}/{}", target.kind, target.name));
    layout.field("Metrics", "( current / target )");
    for (number, metric) in spec.metrics.iter().enumerate() {
        layout.line(format_args!("  {}", metric_text(metric, status.current_metrics.get(number))));
    }
    layout.field("Min replicas", spec.min_replicas.map_or_else(|| "<unset>".to_owned(), |min| min.to_string()));
    layout.field("Max replicas", spec.max_replicas);
    if let Some(behavior) = &spec.behavior {
        layout.line("Behavior:");
        describe_rules(layout, "Scale Up", behavior.scale_up.as_ref());
        describe_rules(layout, "Scale Down", behavior.scale_down.as_ref());
    }
    let current = status.current_replicas;
    let desired = status.desired_replicas;
    layout.field(&format!("{} pods", target.kind), format_args!("{current} current / {desired} desired"));
    if !status.conditions.is_empty() {
        layout.line("Conditions:");
        layout.line("  Type\tStatus\tReason\tMessage");
        layout.line("  ----\t------\t------\t-------");
        for condition in &status.conditions {
            let kind = &condition.r#type;
            let status = &condition.status;
            let reason = &condition.reason;
            layout.line(format_args!("  {kind}\t{status}\t{reason}\t{}", condition.message));
        }
    }
}

fn describe_rules(layout: &mut Layout, direction: &str, rules: Option<&HpaScalingRules>) {
    let Some(rules) = rules else { return };
    layout.line(format_args!("  {direction}:"));
    if let Some(seconds) = rules.stabilization_window_seconds {
        layout.line(format_args!("    Stabilization Window: {seconds} seconds"));
    }
    if !rules.policies.is_empty() {
        layout.line(format_args!("    Select Policy: {}", rules.select_policy.as_deref().unwrap_or("Max")));
        layout.line("    Policies:");
        for policy in &rules.policies {
            let kind = &policy.r#type;
            let value = policy.value;
            let period = policy.period_seconds;
            layout.line(format_args!("      - Type: {kind}\tValue: {value}\tPeriod: {period} seconds"));
        }
    }
}

/// Formats a metric with its current and target values.
fn metric_text(metric: &MetricSpec, status: Option<&MetricStatus>) -> String {
    if let Some(external) = &metric.external {
        let current = status.and_then(|status| Some(&status.external.as_ref()?.current));
        return format!("{:?} {}", external.metric.name, value_or_average(&external.target, current));
    }
    if let Some(pods) = &metric.pods {
        let current = status.and_then(|status| Some(&status.pods.as_ref()?.current));
        return format!("{:?} on pods:\t{}", pods.metric.name, average(&pods.target, current));
    }
    if let Some(object) = &metric.object {
        let current = status.and_then(|status| Some(&status.object.as_ref()?.current));
        let of = &object.described_object;
        let values = value_or_average(&object.target, current);
        return format!("{:?} on {}/{} {values}", object.metric.name, of.kind, of.name);
    }
    if let Some(resource) = &metric.resource {
        let current = status.and_then(|status| Some(&status.resource.as_ref()?.current));
        return format!("resource {} on pods{}", resource.name, utilization(&resource.target, current));
    }
    if let Some(resource) = &metric.container_resource {
        let current = status.and_then(|status| Some(&status.container_resource.as_ref()?.current));
        let of = format!("resource {} of container \"{}\" on pods", resource.name, resource.container);
        return format!("{of}{}", utilization(&resource.target, current));
    }
    format!("<unknown metric type {:?}>", metric.r#type)
}

fn amount(amount: Option<&Quantity>) -> &str {
    amount.map_or(UNKNOWN, |amount| &amount.string)
}

/// Formats the current and target average values.
fn average(target: &MetricTarget, current: Option<&MetricValueStatus>) -> String {
    let current = current.map_or(UNKNOWN, |current| amount(current.average_value.as_ref()));
    format!("{current} / {}", amount(target.average_value.as_ref()))
}

/// Formats the average values for an `AverageValue` target, and the total values otherwise.
fn value_or_average(target: &MetricTarget, current: Option<&MetricValueStatus>) -> String {
    if target.r#type == "AverageValue" {
        return format!("(target average value):\t{}", average(target, current));
    }
    let current = current.map_or(UNKNOWN, |current| amount(current.value.as_ref()));
    format!("(target value):\t{current} / {}", amount(target.value.as_ref()))
}

/// Formats the average values if the target has one, and otherwise the utilization as a percentage of the pods'
/// requests.
fn utilization(target: &MetricTarget, current: Option<&MetricValueStatus>) -> String {
    if target.average_value.is_some() {
        return format!(":\t{}", average(target, current));
    }
    let percentage = |current: &MetricValueStatus| {
        Some(format!("{}% ({})", current.average_utilization?, amount(current.average_value.as_ref())))
    };
    let current = current.and_then(percentage).unwrap_or_else(|| UNKNOWN.to_owned());
    let target = target.average_utilization.map_or_else(|| "<auto>".to_owned(), |percent| format!("{percent}%"));
    format!("  (as a percentage of request):\t{current} / {target}")
}
