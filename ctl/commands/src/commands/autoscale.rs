//! `squall autoscale`: creates a HorizontalPodAutoscaler for a workload.

use serde_json::{Value, json};
use squall_api::Kind;
use squall_api::quantity::{self, Quantity};

use super::create;
use crate::cli::AutoscaleArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::selection::{self, Query};

pub async fn run(context: &Context, args: AutoscaleArgs) -> Result<(), Failure> {
    let min = args.min;
    let max = args.max;
    if max < 1 {
        return Err(Failure::error(format!("--max=MAXPODS is required and must be at least 1, max: {max}")));
    }
    if min.is_some_and(|min| max < min) {
        let min = min.unwrap_or_default();
        let text = format!("--max=MAXPODS must be larger or equal to --min=MINPODS, max: {max}, min: {min}");
        return Err(Failure::error(text));
    }
    let metrics = metrics(&args)?;
    let kind = Kind::find("autoscaling", "horizontalpodautoscalers")
        .ok_or_else(|| Failure::error("the resource type horizontalpodautoscalers is not available"))?;
    let mut failures = Vec::new();
    let query = Query { resource: &args.resource, files: Some(&args.files), ..Query::default() };
    let selected = selection::select_required(context, query, "autoscale", &mut failures).await?;
    for object in selection::fetch_selected(context, selected, &mut failures).await? {
        let info = object.kind().info();
        let target = &object.meta().name;
        let has_scale =
            object.version().map_or_else(|| object.kind().has_subresource("scale"), |v| v.scale().is_some());
        if !has_scale {
            failures.push(Failure::error(format!("cannot autoscale a {}: it has no replicas", info.kind)));
            continue;
        }
        let mut spec = json!({"maxReplicas": max,
            "scaleTargetRef": {"apiVersion": info.api_version(), "kind": info.kind, "name": target}});
        if let Some(min) = min {
            spec["minReplicas"] = min.into();
        }
        if !metrics.is_empty() {
            spec["metrics"] = json!(metrics);
        }
        let name = args.name.as_ref().unwrap_or(target);
        let autoscaler = json!({"apiVersion": kind.info().api_version(), "kind": kind.info().kind,
            "metadata": {"name": name}, "spec": spec});
        create::create_and_report(context, kind, autoscaler, &args.creation, "autoscaled").await?;
    }
    Failure::all(failures)
}

/// Returns the autoscaler's metrics, built from the CPU and memory flags.
fn metrics(args: &AutoscaleArgs) -> Result<Vec<Value>, Failure> {
    let percentage = args.cpu_percent.filter(|percentage| *percentage > 0).map(|percentage| format!("{percentage}%"));
    // As in kubectl, a bare number gets the resource's default unit.
    let targets = [("cpu", "m", args.cpu.clone().or(percentage)), ("memory", "Mi", args.memory.clone())];
    let metrics = targets.into_iter().filter_map(|(name, unit, text)| Some((name, target(name, unit, text?.trim()))));
    metrics
        .map(|(name, target)| Ok(json!({"type": "Resource", "resource": {"name": name, "target": target?}})))
        .collect()
}

fn target(name: &str, unit: &str, text: &str) -> Result<Value, Failure> {
    if let Some(percentage) = text.strip_suffix('%') {
        let number = percentage.parse::<i32>().ok().filter(|number| *number >= 0);
        let number = number.ok_or_else(|| Failure::error(format!("invalid percentage value: {percentage}")))?;
        return Ok(json!({"type": "Utilization", "averageUtilization": number}));
    }
    let amount = if text.parse::<f64>().is_ok() { format!("{text}{unit}") } else { text.to_owned() };
    let quantity = Quantity { string: amount };
    if quantity::parse(&quantity).is_none() {
        return Err(Failure::error(format!("invalid resource {name} value: {text}")));
    }
    Ok(json!({"type": "AverageValue", "averageValue": quantity.string}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn target_parses_percentage_or_quantity() {
        let utilization = |number: i32| json!({"type": "Utilization", "averageUtilization": number});
        let amount = |text: &str| json!({"type": "AverageValue", "averageValue": text});
        for (name, unit, text, expected) in [
            ("cpu", "m", "70%", utilization(70)),
            ("cpu", "m", "500m", amount("500m")),
            ("cpu", "m", "500", amount("500m")),
            ("memory", "Mi", "200", amount("200Mi")),
            ("memory", "Mi", "1Gi", amount("1Gi")),
        ] {
            assert_eq!(target(name, unit, text).unwrap(), expected, "{text}");
        }
        for (text, problem) in [("x%", "invalid percentage value: x"), ("much", "invalid resource cpu value: much")] {
            assert!(target("cpu", "m", text).unwrap_err().text().contains(problem), "{text}");
        }
    }
}
