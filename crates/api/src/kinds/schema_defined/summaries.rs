//! Table cells that summarize several fields, formatted like Kubernetes' printer for each kind.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;
use squall_proto::meta::v1::Time;

use super::object::SchemaDefinedObject;
use super::value_text::{amount, plain};
use crate::age;

const UNSET: &str = "<unset>";
const NONE: &str = "<none>";
const UNKNOWN: &str = "<unknown>";

/// Evaluates a function from a column template, such as `job-status`, that reads several fields of the object.
pub(super) fn text(object: &SchemaDefinedObject, function: &str, argument: &str, now: Timestamp) -> String {
    match function {
        "phase" if object.metadata.deletion_timestamp.is_some() => "Terminating".to_owned(),
        "phase" => field(object, "status.phase"),
        "claim" => match object.at("spec.claimRef") {
            Some(_) => format!("{}/{}", field(object, "spec.claimRef.namespace"), field(object, "spec.claimRef.name")),
            None => String::new(),
        },
        "capacity" if field(object, "spec.volumeName").is_empty() => String::new(),
        "capacity" => amount(object.at("status.capacity.storage")),
        "controller" => controller(object),
        "job-status" => job_status(object),
        "job-completions" => job_completions(object),
        "job-duration" => job_duration(object, now),
        "hosts" => hosts(object),
        "addresses" => addresses(object),
        "ports" if is_empty(object, "spec.tls") => "80".to_owned(),
        "ports" => "80, 443".to_owned(),
        "parameters" => parameters(object),
        "parent" => parent(object),
        "audiences" => audiences(object),
        "condition" => condition(object, argument).unwrap_or_else(|| "?".to_owned()),
        "approval" => approval(object),
        "claim-state" => claim_state(object),
        "param-kind" => match object.at("spec.paramKind") {
            Some(_) => {
                format!("{}/{}", field(object, "spec.paramKind.apiVersion"), field(object, "spec.paramKind.kind"))
            }
            None => UNSET.to_owned(),
        },
        "param-ref" => param_ref(object),
        "targets" => targets(object),
        "service" if object.at("spec.service").is_some() => {
            format!("{}/{}", field(object, "spec.service.namespace"), field(object, "spec.service.name"))
        }
        "availability" => availability(object),
        _ => String::new(),
    }
}

fn field(object: &SchemaDefinedObject, path: &str) -> String {
    object.at(path).map(plain).unwrap_or_default()
}

fn items<'a>(object: &'a SchemaDefinedObject, path: &str) -> &'a [Value] {
    object.at(path).and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default()
}

fn is_empty(object: &SchemaDefinedObject, path: &str) -> bool {
    items(object, path).is_empty()
}

fn str_field<'a>(value: &'a Value, name: &str) -> &'a str {
    value.get(name).and_then(Value::as_str).unwrap_or_default()
}

/// Returns the status of an APIService's `Available` condition, with the reason unless the status is true.
fn availability(object: &SchemaDefinedObject) -> String {
    let found = items(object, "status.conditions").iter().find(|condition| condition["type"] == "Available");
    match found.map(|condition| (str_field(condition, "status"), str_field(condition, "reason"))) {
        Some((status, reason)) if status != "True" && !reason.is_empty() => format!("{status} ({reason})"),
        Some((status, _)) => status.to_owned(),
        None => String::new(),
    }
}

/// Returns the status of a condition.
fn condition(object: &SchemaDefinedObject, condition_type: &str) -> Option<String> {
    let found =
        items(object, "status.conditions").iter().find(|condition| str_field(condition, "type") == condition_type);
    found.map(|condition| str_field(condition, "status").to_owned())
}

fn controller(object: &SchemaDefinedObject) -> String {
    let controller = object.metadata.owner_references.iter().find(|owner| owner.controller == Some(true));
    let Some(owner) = controller else { return NONE.to_owned() };
    let group = owner.api_version.split_once('/').map(|(group, _)| format!(".{group}")).unwrap_or_default();
    format!("{}/{}", format!("{}{group}", owner.kind).to_lowercase(), owner.name)
}

fn job_status(job: &SchemaDefinedObject) -> String {
    let is = |condition_type: &str| condition(job, condition_type).is_some_and(|status| status == "True");
    let ended = ["Complete", "Failed"].into_iter().find(|condition_type| is(condition_type));
    let is_terminating = job.metadata.deletion_timestamp.is_some().then_some("Terminating");
    let other =
        || ["Suspended", "FailureTarget", "SuccessCriteriaMet"].into_iter().find(|condition_type| is(condition_type));
    ended.or(is_terminating).or_else(other).unwrap_or("Running").to_owned()
}

fn job_completions(job: &SchemaDefinedObject) -> String {
    let number = |path| job.at(path).and_then(Value::as_i64);
    let done = number("status.succeeded").unwrap_or(0);
    match (number("spec.completions"), number("spec.parallelism")) {
        (Some(completions), _) => format!("{done}/{completions}"),
        (None, Some(parallelism @ 2..)) => format!("{done}/1 of {parallelism}"),
        (None, _) => format!("{done}/1"),
    }
}

fn job_duration(job: &SchemaDefinedObject, now: Timestamp) -> String {
    let time = |path| Time::deserialize(job.at(path)?).ok().map(|time| time.seconds);
    let end = time("status.completionTime").unwrap_or_else(|| now.as_second());
    time("status.startTime").map(|start| age::human(end.saturating_sub(start))).unwrap_or_default()
}

fn hosts(ingress: &SchemaDefinedObject) -> String {
    const MAX_SHOWN: usize = 3;
    let rules = items(ingress, "spec.rules");
    let named: Vec<&str> = rules.iter().map(|rule| str_field(rule, "host")).filter(|host| !host.is_empty()).collect();
    match named.as_slice() {
        [] => "*".to_owned(),
        [first @ .., _] if named.len() > MAX_SHOWN => {
            let shown = first.get(..MAX_SHOWN).unwrap_or(first).join(",");
            format!("{shown} + {} more...", rules.len().saturating_sub(MAX_SHOWN))
        }
        all => all.join(","),
    }
}

fn addresses(ingress: &SchemaDefinedObject) -> String {
    let address = |entry: &Value| {
        let found = [str_field(entry, "ip"), str_field(entry, "hostname")].into_iter().find(|text| !text.is_empty());
        found.map(str::to_owned)
    };
    let all: BTreeSet<String> = items(ingress, "status.loadBalancer.ingress").iter().filter_map(address).collect();
    all.into_iter().collect::<Vec<String>>().join(",")
}

fn parameters(class: &SchemaDefinedObject) -> String {
    let Some(parameters) = class.at("spec.parameters") else { return NONE.to_owned() };
    let group = parameters.get("apiGroup").and_then(Value::as_str).map(|group| format!(".{group}")).unwrap_or_default();
    format!("{}{group}/{}", str_field(parameters, "kind"), str_field(parameters, "name"))
}

fn parent(address: &SchemaDefinedObject) -> String {
    let Some(parent) = address.at("spec.parentRef") else { return NONE.to_owned() };
    let resource =
        [str_field(parent, "resource"), str_field(parent, "group")].join(".").trim_end_matches('.').to_lowercase();
    let parts = [resource.as_str(), str_field(parent, "namespace"), str_field(parent, "name")];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<&str>>().join("/")
}

fn audiences(driver: &SchemaDefinedObject) -> String {
    match items(driver, "spec.tokenRequests") {
        [] => UNSET.to_owned(),
        requests => requests.iter().map(|request| str_field(request, "audience")).collect::<Vec<&str>>().join(","),
    }
}

fn approval(request: &SchemaDefinedObject) -> String {
    let has = |condition_type: &str| condition(request, condition_type).is_some();
    let decision = match (has("Denied"), has("Approved")) {
        (true, _) => "Denied",
        (false, true) => "Approved",
        (false, false) => "Pending",
    };
    let failed = if has("Failed") { ",Failed" } else { "" };
    let issued = if field(request, "status.certificate").is_empty() { "" } else { ",Issued" };
    format!("{decision}{failed}{issued}")
}

fn claim_state(claim: &SchemaDefinedObject) -> String {
    let is_terminating = claim.metadata.deletion_timestamp.is_some();
    let is_allocated = claim.at("status.allocation").is_some();
    let states = [
        (is_terminating, "deleted"),
        (!is_terminating && !is_allocated, "pending"),
        (is_allocated, "allocated"),
        (is_allocated && !is_empty(claim, "status.reservedFor"), "reserved"),
    ];
    states.iter().filter(|(is, _)| *is).map(|(_, state)| *state).collect::<Vec<&str>>().join(",")
}

fn param_ref(binding: &SchemaDefinedObject) -> String {
    let Some(reference) = binding.at("spec.paramRef") else { return UNSET.to_owned() };
    match (str_field(reference, "namespace"), str_field(reference, "name"), reference.get("selector")) {
        (_, "", None) => UNSET.to_owned(),
        (_, "", Some(selector)) => selector.to_string(),
        ("", name, _) => format!("*/{name}"),
        (namespace, name, _) => format!("{namespace}/{name}"),
    }
}

/// Formats the metrics of an autoscaler, each with its current and target value.
fn targets(autoscaler: &SchemaDefinedObject) -> String {
    const MAX_SHOWN: usize = 2;
    let current = items(autoscaler, "status.currentMetrics");
    let metrics = items(autoscaler, "spec.metrics");
    let all: Vec<String> =
        metrics.iter().enumerate().map(|(index, metric)| target(metric, current.get(index))).collect();
    match all.get(..MAX_SHOWN) {
        _ if all.is_empty() => NONE.to_owned(),
        Some(first) if all.len() > MAX_SHOWN => {
            format!("{} + {} more...", first.join(", "), all.len().saturating_sub(MAX_SHOWN))
        }
        _ => all.join(", "),
    }
}

fn target(metric: &Value, status: Option<&Value>) -> String {
    let (source, is_resource) = match str_field(metric, "type") {
        "External" => ("external", false),
        "Object" => ("object", false),
        "Pods" => ("pods", false),
        "Resource" => ("resource", true),
        "ContainerResource" => ("containerResource", true),
        _ => return "<unknown type>".to_owned(),
    };
    let target_value = |name: &str| metric.get(source)?.get("target")?.get(name);
    let found = |name: &str| status?.get(source)?.get("current")?.get(name);
    let now = |name: &str| found(name).map_or_else(|| UNKNOWN.to_owned(), |value| amount(Some(value)));
    let percent = |value: &Value| format!("{value}%");
    match target_value("averageValue") {
        Some(average) if is_resource => {
            format!("{}: {}/{}", named(metric, source), now("averageValue"), amount(Some(average)))
        }
        Some(average) if source == "pods" => format!("{}/{}", now("averageValue"), amount(Some(average))),
        Some(average) => format!("{}/{} (avg)", now("averageValue"), amount(Some(average))),
        None if is_resource => {
            let now = found("averageUtilization").map_or_else(|| UNKNOWN.to_owned(), percent);
            let target = target_value("averageUtilization").map_or_else(|| "<auto>".to_owned(), percent);
            format!("{}: {now}/{target}", named(metric, source))
        }
        None => format!("{}/{}", now("value"), amount(target_value("value"))),
    }
}

fn named(metric: &Value, source: &str) -> String {
    metric.get(source).map(|source| str_field(source, "name").to_owned()).unwrap_or_default()
}
