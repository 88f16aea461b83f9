//! The fields in which two JSON values differ, as JSON pointers.
//!
//! [`squall_api::difference`] is for display only: it names list items by their keys, which no patch can address.

use serde_json::{Value, json};
use squall_collections::Order;

use crate::pointer::{escape, segments};

/// A field or list item that differs between two values.
#[derive(Debug, Clone, PartialEq)]
pub struct Difference {
    /// The JSON pointer. It ends in `/-` for an item that is appended to a list.
    pub pointer: String,
    /// The new value; `None` if the field is removed.
    pub value: Option<Value>,
    is_added: bool,
}

/// What the differences are for. In all cases, a list that gets shorter differs as a whole.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// To edit a file. Null is a value, and a list grows item by item.
    Edit,
    /// To patch a stored object. It has no nulls, and may lack a mapping that is empty in the old value.
    Patch,
    /// To name fields. Null is the same as an absent field.
    Report,
}

impl Difference {
    /// Returns the difference as an operation of a JSON Patch.
    #[must_use]
    pub fn operation(&self) -> Value {
        let operation = if self.is_added { "add" } else { "replace" };
        match &self.value {
            Some(value) => json!({"op": operation, "path": self.pointer, "value": value}),
            None => json!({"op": "remove", "path": self.pointer}),
        }
    }
}

/// Returns the edits that turn one document into another.
#[must_use]
pub fn differences(old: &Value, new: &Value) -> Vec<Difference> {
    compare(Purpose::Edit, "", Some(old), Some(new))
}

/// Returns the JSON Patch that changes the field at `pointer` of a stored object from `old` to `new`.
#[must_use]
pub fn json_patch(pointer: &str, old: &Value, new: &Value) -> Vec<Value> {
    compare(Purpose::Patch, pointer, Some(old), Some(new)).iter().map(Difference::operation).collect()
}

/// Returns the sorted JSON pointers of the fields at or below `pointer` in which two objects differ.
#[must_use]
pub fn changed_fields(old: &Value, new: &Value, pointer: &str) -> Vec<String> {
    let found = compare(Purpose::Report, pointer, old.pointer(pointer), new.pointer(pointer));
    let mut pointers: Vec<String> = found.into_iter().map(|difference| difference.pointer).collect();
    pointers.order_by_key(|pointer| segments(pointer));
    pointers
}

fn compare(purpose: Purpose, pointer: &str, old: Option<&Value>, new: Option<&Value>) -> Vec<Difference> {
    let [old, new] = [old, new].map(|value| value.filter(|value| purpose == Purpose::Edit || !value.is_null()));
    let child = |segment: &str, old, new| compare(purpose, &format!("{pointer}/{segment}"), old, new);
    let is_appended =
        |old: &[Value], new: &[Value]| purpose == Purpose::Edit && !old.is_empty() && old.len() < new.len();
    match (old, new) {
        _ if old == new => Vec::new(),
        (Some(Value::Object(old)), Some(Value::Object(new))) if !old.is_empty() || purpose == Purpose::Report => {
            // Removals come last, so that a mapping is never empty in between.
            let names = new.keys().chain(old.keys().filter(|name| !new.contains_key(*name)));
            names.flat_map(|name| child(&escape(name), old.get(name), new.get(name))).collect()
        }
        (Some(Value::Array(old)), Some(Value::Array(new))) if old.len() == new.len() || is_appended(old, new) => {
            let position = |index: usize| if index < old.len() { index.to_string() } else { "-".to_owned() };
            (0..new.len()).flat_map(|index| child(&position(index), old.get(index), new.get(index))).collect()
        }
        _ => vec![Difference { pointer: pointer.to_owned(), value: new.cloned(), is_added: old.is_none() }],
    }
}

#[cfg(test)]
mod tests {
    use squall_api::patch::{Patch, PatchType};

    use super::*;

    fn patched(mut value: Value, operations: Vec<Value>) -> Value {
        let patch = Value::from(operations).to_string();
        Patch::parse(PatchType::Json, patch.as_bytes()).unwrap().apply(&mut value, None).unwrap();
        value
    }

    #[test]
    fn operations_turn_the_old_value_into_the_new_one() {
        let values =
            json!([1, [], [1], [2, 1], [{"a": 1}], [{"a": 2}, 3], {}, {"a": 1}, {"a/b": {}}, {"a/b": {"~": [1]}}]);
        let values: Vec<Value> = values.as_array().unwrap().iter().map(|value| json!({"spec": value})).collect();
        for (old, new) in values.iter().flat_map(|old| values.iter().map(move |new| (old, new))) {
            let edits = differences(old, new).iter().map(Difference::operation).collect();
            assert_eq!(patched(old.clone(), edits), *new, "{old}");
            assert_eq!(patched(old.clone(), json_patch("/spec", &old["spec"], &new["spec"])), *new, "{old}");
            assert_eq!(changed_fields(old, new, "/spec").is_empty(), old == new, "{old} {new}");
        }
    }

    #[test]
    fn only_edits_append_to_lists_and_tell_null_from_absent() {
        let old = json!({"gone": 1, "list": [1], "mapping": {}});
        let new = json!({"list": [1, 2], "mapping": {"a": 1}, "null": null});
        let edited: Vec<String> = differences(&old, &new).into_iter().map(|edit| edit.pointer).collect();
        assert_eq!(edited, ["/list/-", "/mapping", "/null", "/gone"]);
        let patched: Vec<Value> = json_patch("", &old, &new).iter().map(|step| step["path"].clone()).collect();
        assert_eq!(patched, ["/list", "/mapping", "/gone"]);
        assert_eq!(changed_fields(&old, &new, ""), ["/gone", "/list", "/mapping/a"]);
    }
}
