//! The fields in which two objects differ.

use serde_json::Value;

/// A field that differs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    /// The path of the field, such as `spec.template.spec.containers[nodejs].image`.
    pub path: String,
    /// The old value, or `None` if the field was added.
    pub before: Option<Value>,
    /// The new value, or `None` if the field was removed.
    pub after: Option<Value>,
}

/// The fields that can identify the elements of a list, in order of preference.
const LIST_KEYS: [&str; 5] = ["name", "type", "uid", "ip", "containerPort"];

/// Returns the fields in which two values differ, sorted by name. List elements with a key field are matched by that
/// key. Other lists are compared as a whole.
#[must_use]
pub fn differences(before: &Value, after: &Value) -> Vec<Difference> {
    let mut found = Vec::new();
    compare(&mut found, "", Some(before), Some(after));
    found
}

fn compare(found: &mut Vec<Difference>, path: &str, before: Option<&Value>, after: Option<&Value>) {
    if before == after {
        return;
    }
    match (before, after) {
        (Some(Value::Object(before)), Some(Value::Object(after))) => {
            let new = after.keys().filter(|key| !before.contains_key(*key));
            let mut keys: Vec<&String> = before.keys().chain(new).collect();
            keys.sort();
            for key in keys {
                let dot = if path.is_empty() { "" } else { "." };
                compare(found, &format!("{path}{dot}{key}"), before.get(key), after.get(key));
            }
        }
        (Some(Value::Array(before)), Some(Value::Array(after))) if let Some(name) = list_key(before, after) => {
            let find = |list: &[Value], key_value: &Value| {
                list.iter().position(|element| element.get(name) == Some(key_value))
            };
            for element in before {
                let same = element.get(name).and_then(|key_value| after.get(find(after, key_value)?));
                compare(found, &format!("{path}[{}]", key_text(element, name)), Some(element), same);
            }
            for element in after {
                if element.get(name).is_some_and(|key_value| find(before, key_value).is_none()) {
                    compare(found, &format!("{path}[{}]", key_text(element, name)), None, Some(element));
                }
            }
        }
        _ => found.push(Difference { path: path.to_owned(), before: before.cloned(), after: after.cloned() }),
    }
}

/// Returns a field that is present in every element and unique within each list.
fn list_key(before: &[Value], after: &[Value]) -> Option<&'static str> {
    let is_key = |name: &&str| {
        [before, after].into_iter().all(|list| {
            let names: Vec<&Value> = list.iter().filter_map(|element| element.get(*name)).collect();
            let is_new = |index: usize| names.get(..index).is_some_and(|earlier| !earlier.contains(&names[index]));
            names.len() == list.len() && (0..names.len()).all(is_new)
        })
    };
    LIST_KEYS.into_iter().find(is_key)
}

fn key_text(element: &Value, name: &str) -> String {
    match element.get(name) {
        Some(Value::String(text)) => text.clone(),
        Some(other) => other.to_string(),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn diff_lines(before: Value, after: Value) -> Vec<String> {
        let text = |value: &Option<Value>| value.as_ref().map_or("-".to_owned(), Value::to_string);
        let format_line = |found: Difference| format!("{}: {} {}", found.path, text(&found.before), text(&found.after));
        differences(&before, &after).into_iter().map(format_line).collect()
    }

    #[test]
    fn differences_are_reported_by_path() {
        let before = json!({"spec": {"replicas": 3, "paused": true, "args": ["a"]}, "kind": "x"});
        let after = json!({"spec": {"replicas": 5, "args": ["a", "b"], "new": {"a": 1}}, "kind": "x"});
        let expected =
            [r#"spec.args: ["a"] ["a","b"]"#, r#"spec.new: - {"a":1}"#, "spec.paused: true -", "spec.replicas: 3 5"];
        assert_eq!(diff_lines(before, after), expected);
        assert_eq!(diff_lines(json!({"a": 1}), json!({"a": 1})), [""; 0]);
    }

    #[test]
    fn list_elements_are_matched_by_key() {
        let condition = |kind: &str, status: &str| json!({"type": kind, "status": status});
        let before = json!({"conditions": [condition("Ready", "False"), condition("Old", "True")]});
        let after = json!({"conditions": [condition("New", "True"), condition("Ready", "True")]});
        let expected = [
            r#"conditions[Ready].status: "False" "True""#,
            r#"conditions[Old]: {"status":"True","type":"Old"} -"#,
            r#"conditions[New]: - {"status":"True","type":"New"}"#,
        ];
        assert_eq!(diff_lines(before, after), expected);
        let twice = json!([{"name": "a", "v": 1}, {"name": "a", "v": 2}]);
        assert_eq!(diff_lines(twice, json!([])).len(), 1, "a field with duplicate values is not a key");
    }
}
