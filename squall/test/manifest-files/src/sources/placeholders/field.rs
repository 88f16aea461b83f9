//! Finds the fields in which a literal `${VAR}` would be invalid. Also determines the type that each field expects.

use serde_json::Value;

use crate::change::escape;
use crate::target::Document;

/// The fields that hold free text or a script. In these fields, `${VAR}` is valid and often meant for a shell.
const FREE_TEXT: [&str; 12] = [
    "annotations",
    "command",
    "args",
    "stringData",
    "httpHeaders",
    "expression",
    "messageExpression",
    "message",
    "description",
    "parameters",
    "volumeAttributes",
    "status",
];
const INTEGERS: [&str; 23] = [
    "replicas",
    "minReplicas",
    "maxReplicas",
    "minAvailable",
    "maxUnavailable",
    "maxSurge",
    "partition",
    "parallelism",
    "completions",
    "backoffLimit",
    "revisionHistoryLimit",
    "successfulJobsHistoryLimit",
    "failedJobsHistoryLimit",
    "ttlSecondsAfterFinished",
    "runAsUser",
    "runAsGroup",
    "fsGroup",
    "defaultMode",
    "weight",
    "maxSkew",
    "priority",
    "averageUtilization",
    "targetCPUUtilizationPercentage",
];
const BOOLEANS: [&str; 12] = [
    "suspend",
    "paused",
    "optional",
    "readOnly",
    "privileged",
    "hostNetwork",
    "runAsNonRoot",
    "readOnlyRootFilesystem",
    "allowPrivilegeEscalation",
    "automountServiceAccountToken",
    "enableServiceLinks",
    "immutable",
];

/// What a field expects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expected {
    /// A name, a label value, a host or an image, none of which may contain a dollar sign.
    Name,
    /// A port number.
    Port,
    /// Any other integer.
    Integer,
    /// `true` or `false`.
    Boolean,
    /// A quantity such as `100m`.
    Quantity,
    /// Base64 data.
    Base64,
    /// Any other string.
    Text,
}

/// A string in an object.
#[derive(Debug)]
pub struct Field<'a> {
    /// The JSON pointer.
    pub pointer: String,
    /// The field's key. For an item of a list, this is the key of the list.
    pub key: &'a str,
    /// The key of the enclosing mapping, such as `limits` for `limits.cpu`.
    pub parent: &'a str,
    /// The string.
    pub text: &'a str,
    /// What the field expects.
    pub expected: Expected,
}

/// Returns whether an object has a Go or Jinja directive in a field that expects a name, an image or a number.
pub fn has_template_directive(document: &Document) -> bool {
    // In a custom resource, only check the metadata. Some custom resources, such as workflows, use `{{` for their own
    // templates.
    let counts = |field: &Field<'_>| is_built_in(document) || field.pointer.starts_with("/metadata/");
    containing(document, "{{").iter().any(|field| field.expected != Expected::Text && counts(field))
}

/// Returns the strings that contain `marker`, except those in free text.
pub fn containing<'a>(document: &'a Document, marker: &str) -> Vec<Field<'a>> {
    let mut search = Search { document, marker, keys: Vec::new(), pointer: String::new(), found: Vec::new() };
    if document.kind() != "CustomResourceDefinition" {
        search.visit(&document.json);
    }
    search.found
}

fn is_built_in(document: &Document) -> bool {
    !document.group().contains('.') || document.group().ends_with(".k8s.io")
}

struct Search<'a, 'm> {
    document: &'a Document,
    marker: &'m str,
    /// The keys that lead to the current value, without list indexes.
    keys: Vec<&'a str>,
    pointer: String,
    found: Vec<Field<'a>>,
}

impl<'a> Search<'a, '_> {
    fn visit(&mut self, value: &'a Value) {
        let length = self.pointer.len();
        match value {
            Value::String(text) if text.contains(self.marker) => {
                let mut innermost = self.keys.iter().rev().copied();
                let key = innermost.next().unwrap_or_default();
                let parent = innermost.next().unwrap_or_default();
                if let Some(expected) = self.expected(parent, key) {
                    self.found.push(Field { pointer: self.pointer.clone(), key, parent, text, expected });
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.pointer.push_str(&format!("/{index}"));
                    self.visit(item);
                    self.pointer.truncate(length);
                }
            }
            Value::Object(fields) => {
                for (key, field) in fields {
                    self.keys.push(key);
                    self.pointer.extend(["/", escape(key).as_str()]);
                    self.visit(field);
                    self.pointer.truncate(length);
                    self.keys.pop();
                }
            }
            Value::String(_) | Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    /// Returns what the current field expects; `None` if any string is valid there.
    fn expected(&self, parent: &str, key: &str) -> Option<Expected> {
        if ["labels", "matchLabels", "selector", "nodeSelector"].contains(&parent) {
            return Some(Expected::Name);
        }
        if let [field @ ("data" | "binaryData"), _] = self.keys[..] {
            return (field == "binaryData" || self.document.kind() == "Secret").then_some(Expected::Base64);
        }
        if self.keys.iter().any(|key| FREE_TEXT.contains(key)) || parent == "env" && key == "value" {
            return None;
        }
        let expected = by_key(parent, key);
        // Skip the `Text` fields of a custom resource. Its schema is unknown here, and most such fields accept any
        // string.
        (expected != Expected::Text || is_built_in(self.document)).then_some(expected)
    }
}

fn by_key(parent: &str, key: &str) -> Expected {
    let is_name = ["name", "namespace", "image", "host", "hosts", "hostname", "subdomain", "values"].contains(&key);
    if ["requests", "limits", "hard", "capacity"].contains(&parent) || ["sizeLimit", "averageValue"].contains(&key) {
        Expected::Quantity
    } else if key == "port" || key == "number" || key.ends_with("Port") {
        Expected::Port
    } else if INTEGERS.contains(&key) || key.ends_with("Seconds") || key.ends_with("Threshold") {
        Expected::Integer
    } else if BOOLEANS.contains(&key) {
        Expected::Boolean
    } else if key == "caBundle" {
        Expected::Base64
    } else if is_name || key.ends_with("Name") {
        Expected::Name
    } else {
        Expected::Text
    }
}
