//! Restores the user's expressions, such as `${APP}` or `{{ .Release.Name }}-web`, in a fix.
//!
//! Squall substitutes test values for these expressions. A fix often copies values, such as labels, from a workload.
//! With the test values, the fix would match nothing on the user's cluster.

use std::collections::BTreeMap;

use serde_json::Value;
use squall_manifest_files::change::{Change, unescape};
use squall_manifest_files::target::Document;
use squall_manifest_model::Model;

use crate::finding::Finding;

/// The original expression of each substituted value in a document, keyed by field name and value.
#[derive(Debug, Default)]
pub struct Expressions(BTreeMap<[String; 2], Value>);

impl Expressions {
    /// Returns the expressions in the document that defines the finding's workload. A fix copies its values from that
    /// document.
    pub fn for_finding(model: &Model, finding: &Finding) -> Self {
        finding
            .workload
            .map(|index| Self::of(model.document(model.workloads[index].field("/spec/template").document)))
            .unwrap_or_default()
    }

    fn of(document: &Document) -> Self {
        let mut expressions = Self::default();
        if let Some(symbolic) = &document.symbolic {
            for field in ["spec", "metadata"] {
                expressions.collect(field, &document.json[field], &symbolic[field]);
            }
            // Collect the selector last. If another field has the same name and value as a selector label, the label's
            // expression then wins.
            expressions.collect("", &document.json["spec"]["selector"], &symbolic["spec"]["selector"]);
        }
        expressions
    }

    fn collect(&mut self, field: &str, concrete: &Value, symbolic: &Value) {
        match concrete {
            Value::Object(fields) => fields.iter().for_each(|(name, value)| self.collect(name, value, &symbolic[name])),
            Value::Array(items) => {
                items.iter().enumerate().for_each(|(index, item)| self.collect(field, item, &symbolic[index]));
            }
            _ if symbolic.is_string() => {
                drop(self.0.insert([field.to_owned(), concrete.to_string()], symbolic.clone()));
            }
            _ => {}
        }
    }

    /// Returns `change` with each copied value replaced by its original expression.
    pub fn restore(&self, change: &Change) -> Change {
        match change {
            Change::Add(object) => Change::Add(self.restore_value("", object)),
            Change::Set { document, pointer, value } => {
                let field = unescape(pointer.rsplit('/').next().unwrap_or_default());
                Change::Set { document: *document, pointer: pointer.clone(), value: self.restore_value(&field, value) }
            }
            Change::Remove { .. } | Change::Move { .. } => change.clone(),
        }
    }

    fn restore_value(&self, field: &str, value: &Value) -> Value {
        match value {
            Value::Object(fields) => {
                fields.iter().map(|(name, value)| (name.clone(), self.restore_value(name, value))).collect()
            }
            Value::Array(items) => items.iter().map(|item| self.restore_value(field, item)).collect(),
            // Leave numbers other than ports unchanged. A fix chooses them itself, and does not copy them from the
            // manifest.
            Value::Number(_) if field != "port" => value.clone(),
            _ => self.0.get(&[field.to_owned(), value.to_string()]).unwrap_or(value).clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::yaml;

    #[test]
    fn only_substituted_values_are_restored() {
        let object = |name: &str, app: &str| {
            yaml(&format!("{{metadata: {{name: '{name}'}}, spec: {{selector: {{app: '{app}', role: test-runner}}}}}}"))
        };
        let symbolic = object("{{ .Release.Name }}-web", "${APP}");
        let document =
            Document { json: object("test-web", "app"), symbolic: Some(symbolic.clone()), ..Document::default() };
        assert_eq!(Expressions::of(&document).restore(&Change::Add(document.json.clone())), Change::Add(symbolic));
    }
}
