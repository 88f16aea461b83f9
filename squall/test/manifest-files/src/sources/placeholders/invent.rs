//! Makes up a valid value for a `${VAR}` placeholder that the user did not set.
//!
//! A value depends only on the variable's name and on the field, so different files get matching values. Each made-up
//! number is typical for its field, so that Squall reports no problem because of it.

use serde_json::Value;

use super::field::{Expected, Field};
use super::syntax::Placeholder;
use crate::target::Document;

/// The word "placeholder" in base64.
pub const BASE64: &str = "cGxhY2Vob2xkZXI=";
/// The usual names of a variable that holds the namespace of the manifests.
const NAMESPACE_VARIABLES: [&str; 5] = ["NAMESPACE", "NS", "K8S_NAMESPACE", "KUBE_NAMESPACE", "KUBERNETES_NAMESPACE"];
/// The maximum length of a made-up name. A port name cannot be longer. In other names, this limit leaves room for the
/// text around the placeholder.
const MAX_NAME_LENGTH: usize = 15;

/// Returns a value for a placeholder in a field of a document.
pub fn value(placeholder: &Placeholder<'_>, field: &Field<'_>, document: &Document, namespace: &str) -> String {
    let variable = placeholder.name;
    let before = &field.text[..placeholder.range.start];
    let is_whole = placeholder.range.len() == field.text.len();
    match field.expected {
        Expected::Port if field.key == "nodePort" => (30_000 + hash(variable) % 2_000).to_string(),
        Expected::Port => port(variable),
        Expected::Integer => integer(field.key).to_string(),
        Expected::Boolean => "false".to_owned(),
        Expected::Base64 => BASE64.to_owned(),
        Expected::Quantity if is_whole => quantity(field, document),
        Expected::Quantity => {
            if field.text.ends_with(['m', 'M']) || field.text.ends_with("Mi") { "128" } else { "1" }.to_owned()
        }
        Expected::Name if before.ends_with("@sha256:") => "0".repeat(64),
        Expected::Name if before.ends_with('@') => format!("sha256:{}", "0".repeat(64)),
        Expected::Text if is_whole && let Some(value) = constant(field, document) => value.to_owned(),
        Expected::Text if before.is_empty() && is_absolute_path(field) => format!("/{}", name(variable)),
        Expected::Name | Expected::Text if NAMESPACE_VARIABLES.contains(&variable.to_uppercase().as_str()) => {
            namespace.to_owned()
        }
        Expected::Name | Expected::Text if !is_whole && variable.to_uppercase().rsplit('_').next() == Some("PORT") => {
            port(variable)
        }
        Expected::Name | Expected::Text => name(variable),
    }
}

/// Returns a DNS label that resembles the variable, for example `app-name` for `APP_NAME`.
fn name(variable: &str) -> String {
    let words: Vec<&str> = variable.split('_').filter(|word| !word.is_empty()).collect();
    let name = words.join("-").to_lowercase();
    if !name.starts_with(|c: char| c.is_ascii_lowercase()) {
        format!("x{:03x}", hash(variable) % 0x1000)
    } else if name.len() > MAX_NAME_LENGTH {
        format!("{}{:03x}", &name[..MAX_NAME_LENGTH - 3], hash(variable) % 0x1000)
    } else {
        name
    }
}

fn port(variable: &str) -> String {
    if variable == "PORT" { 8080 } else { 10_000 + hash(variable) % 10_000 }.to_string()
}

fn hash(variable: &str) -> u32 {
    variable.bytes().fold(0, |hash: u32, byte| hash.wrapping_mul(31).wrapping_add(byte.into()))
}

fn integer(key: &str) -> u32 {
    match key {
        "partition" | "priority" => 0,
        "replicas" | "minReplicas" | "failureThreshold" => 3,
        "maxReplicas" | "periodSeconds" | "minReadySeconds" | "revisionHistoryLimit" => 10,
        "terminationGracePeriodSeconds" => 30,
        "averageUtilization" | "targetCPUUtilizationPercentage" => 80,
        "defaultMode" => 0o644,
        "progressDeadlineSeconds" | "activeDeadlineSeconds" | "expirationSeconds" | "ttlSecondsAfterFinished" => 600,
        "runAsUser" | "runAsGroup" | "fsGroup" => 1000,
        _ => 1,
    }
}

fn quantity(field: &Field<'_>, document: &Document) -> String {
    // A request must not exceed its limit. If only one of the two is a placeholder, give it the value of the other.
    let other = match field.parent {
        "requests" => field.pointer.replace("/requests/", "/limits/"),
        _ => field.pointer.replace("/limits/", "/requests/"),
    };
    match document.json.pointer(&other) {
        Some(Value::String(text)) if !text.contains('$') => text.clone(),
        Some(Value::Number(number)) => number.to_string(),
        _ => match field.key {
            // A quota that is too small would reject the workloads.
            key if field.parent == "hard" => {
                if key.contains("memory") || key.contains("storage") {
                    "1Ti"
                } else {
                    "1000"
                }
            }
            "cpu" => "100m",
            "memory" => "128Mi",
            "storage" | "ephemeral-storage" | "sizeLimit" => "1Gi",
            _ => "1",
        }
        .to_owned(),
    }
}

/// Returns a value for a field that has a fixed set of values or a format of its own.
fn constant(field: &Field<'_>, document: &Document) -> Option<&'static str> {
    Some(match field.key {
        "type" if field.parent == "strategy" || field.parent == "updateStrategy" => "RollingUpdate",
        "type" if document.kind() == "Service" && document.json.pointer("/spec/ports/0/nodePort").is_some() => {
            "NodePort"
        }
        "type" if document.kind() == "Service" => "ClusterIP",
        "imagePullPolicy" => "IfNotPresent",
        "restartPolicy" if document.kind().ends_with("Job") => "Never",
        "restartPolicy" => "Always",
        "protocol" => "TCP",
        "scheme" => "HTTP",
        "pathType" => "Prefix",
        "dnsPolicy" => "ClusterFirst",
        "externalTrafficPolicy" | "internalTrafficPolicy" => "Cluster",
        "concurrencyPolicy" => "Allow",
        "accessModes" => "ReadWriteOnce",
        "schedule" => "0 * * * *",
        "timeZone" => "Etc/UTC",
        "clusterIP" => "",
        "ip" | "loadBalancerIP" | "externalIPs" | "nameservers" => "192.0.2.1",
        "cidr" | "loadBalancerSourceRanges" => "192.0.2.0/24",
        _ => return None,
    })
}

fn is_absolute_path(field: &Field<'_>) -> bool {
    ["mountPath", "workingDir"].contains(&field.key) || field.key == "path" && field.parent != "items"
}
