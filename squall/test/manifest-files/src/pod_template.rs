//! Finds the pod templates in a custom resource, without knowing its schema.

use serde_json::Value;

use crate::change::escape;
use crate::target::Document;

/// The maximum depth of a pod template below `spec`.
const MAX_DEPTH: usize = 5;

/// Returns the first two pod templates of an object, each with its JSON pointer.
pub fn pod_templates(document: &Document) -> Vec<(String, &Value)> {
    let mut found = Vec::new();
    collect(&document.json["spec"], &mut vec!["spec"], &mut found);
    found
}

/// Collects up to two pod templates below `value`, which is at `path`.
fn collect<'a>(value: &'a Value, path: &mut Vec<&'a str>, found: &mut Vec<(String, &'a Value)>) {
    for (name, child) in value.as_object().into_iter().flatten() {
        if found.len() > 1 || path.len() > MAX_DEPTH {
            return;
        }
        path.push(name);
        if child["spec"]["containers"].is_array() {
            found.push((path.iter().map(|name| format!("/{}", escape(name))).collect(), child));
        } else {
            collect(child, path, found);
        }
        path.pop();
    }
}
