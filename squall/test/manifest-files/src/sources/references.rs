//! Lists what an object refers to: other objects by name, and pods by their labels.

use serde_json::{Map, Value};

use crate::sources::workload;
use crate::target::Document;

/// If the name of an environment variable or a `data` key contains one of these words, its value may be a host name.
const HOST_WORDS: [&str; 8] = ["HOST", "ADDR", "SERVER", "SERVICE", "ENDPOINT", "URL", "BACKEND", "UPSTREAM"];

/// A reference to an object by name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reference<'a> {
    /// The kind of the object.
    pub kind: &'a str,
    /// The namespace of the object; empty if the manifests do not specify one.
    pub namespace: &'a str,
    /// Its name.
    pub name: &'a str,
}

/// Returns the labels of the pods that a Service, a PodDisruptionBudget or a NetworkPolicy selects.
pub fn selector(document: &Document) -> Option<&Map<String, Value>> {
    let pointer = match document.kind() {
        "Service" => "/spec/selector",
        "PodDisruptionBudget" => "/spec/selector/matchLabels",
        "NetworkPolicy" => "/spec/podSelector/matchLabels",
        _ => return None,
    };
    document.json.pointer(pointer)?.as_object()
}

/// Returns the objects that a document names.
pub fn references(document: &Document) -> Vec<Reference<'_>> {
    let mut search = Search { namespace: document.namespace_or(""), found: Vec::new() };
    if document.kind() != "CustomResourceDefinition" {
        search.visit("", &document.json);
    }
    search.found
}

struct Search<'a> {
    namespace: &'a str,
    found: Vec<Reference<'a>>,
}

impl<'a> Search<'a> {
    /// Visits the value of the field `key`, or an item of the list `key`.
    fn visit(&mut self, key: &str, value: &'a Value) {
        match value {
            Value::Array(items) => items.iter().for_each(|item| self.visit(key, item)),
            Value::Object(fields) => {
                self.visit_object(key, value);
                for (key, field) in fields.iter().filter(|(key, _)| !["metadata", "status"].contains(&key.as_str())) {
                    self.visit(key, field);
                }
            }
            Value::String(text) => match kind_named_by_string(key) {
                Some(kind) => self.found.push(Reference { kind, namespace: self.namespace, name: text }),
                None if key == "command" || key == "args" => self.add_hosts(key, text),
                None => {}
            },
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    fn visit_object(&mut self, key: &str, object: &'a Value) {
        let text = |field: &str| object[field].as_str().unwrap_or_default();
        let kind = match key {
            "configMap" | "configMapRef" | "configMapKeyRef" => "ConfigMap",
            "secret" | "secretRef" | "secretKeyRef" | "imagePullSecrets" => "Secret",
            "service" | "backendRefs" => "Service",
            "scaleTargetRef" if text("kind").is_empty() => "Deployment",
            "scaleTargetRef" | "targetRef" | "workloadRef" | "roleRef" | "subjects" => text("kind"),
            "env" => return self.add_hosts(text("name"), text("value")),
            "data" | "stringData" => {
                for (key, value) in object.as_object().into_iter().flatten() {
                    self.add_hosts(key, value.as_str().unwrap_or_default());
                }
                return;
            }
            _ => return,
        };
        let namespace = object["namespace"].as_str().unwrap_or(self.namespace);
        self.found.push(Reference { kind, namespace, name: text("name") });
    }

    /// Adds the Services that `text` refers to, for example `http://api`, `api:8080`, `api.shop.svc` or `API_HOST=api`.
    /// `setting` is the name of the variable or field that holds `text`.
    fn add_hosts(&mut self, setting: &str, text: &'a str) {
        let setting = setting.to_uppercase();
        let is_host_setting = HOST_WORDS.iter().any(|word| setting.contains(word));
        let mut start = 0;
        for part in text.split_inclusive(|c: char| !is_host_character(c)) {
            let host = part.trim_end_matches(|c: char| !is_host_character(c));
            let before = &text[..start];
            let after = &text[start + host.len()..];
            start += part.len();
            let has_port = after.strip_prefix(':').is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
            let is_host = has_port || before.ends_with("//") || before.ends_with('@') || host.contains(".svc");
            if !(is_host || is_host_setting && host == text) {
                continue;
            }
            let mut labels = host.split('.');
            let name = labels.next().unwrap_or_default();
            let namespace = labels.next().unwrap_or(self.namespace);
            if labels.next().is_none_or(|label| label == "svc") && !name.is_empty() {
                self.found.push(Reference { kind: "Service", namespace, name });
            }
        }
    }
}

fn is_host_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '-' || c == '.'
}

fn kind_named_by_string(key: &str) -> Option<&'static str> {
    Some(match key {
        "secretName" => "Secret",
        "serviceAccount" | "serviceAccountName" => "ServiceAccount",
        "activeService" | "canaryService" | "previewService" | "stableService" => "Service",
        "httpRoute" => "HTTPRoute",
        "claimName" => "PersistentVolumeClaim",
        "volumeName" => "PersistentVolume",
        "storageClassName" => "StorageClass",
        "priorityClassName" => "PriorityClass",
        "runtimeClassName" => "RuntimeClass",
        _ => return None,
    })
}

/// Returns the labels of a workload's pods.
pub fn pod_labels(document: &Document) -> Option<&Map<String, Value>> {
    workload::pod_template(document)?.pointer("/metadata/labels")?.as_object()
}

#[cfg(test)]
mod tests {
    use squall_api::manifest;

    use super::*;

    #[test]
    fn references_are_found() {
        for (text, expected) in [
            ("envFrom: [{configMapRef: {name: a}}]", "ConfigMap /a"),
            ("scaleTargetRef: {kind: Deployment, name: a}", "Deployment /a"),
            ("metadata: {namespace: shop}\nserviceAccountName: a", "ServiceAccount shop/a"),
            ("env: [{name: DB_HOST, value: db}, {name: DB_USER, value: postgres}]", "Service /db"),
            ("args: [nginx, '--api=http://api.shop.svc/v1', 'cache:6379']", "Service shop/api, Service /cache"),
            ("data: {url: 'https://www.example.com/é'}", ""),
        ] {
            let document = Document { json: manifest::parse(text).unwrap(), ..Document::default() };
            let describe = |it: &Reference<'_>| format!("{} {}/{}", it.kind, it.namespace, it.name);
            assert_eq!(references(&document).iter().map(describe).collect::<Vec<_>>().join(", "), expected);
        }
    }
}
