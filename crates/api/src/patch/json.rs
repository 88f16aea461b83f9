//! JSON patch (RFC 6902) with Kubernetes' limits. Without them, a short patch that repeatedly copies a document into
//! itself could exhaust the memory or overflow the stack.

use json_patch::{AddOperation, PatchOperation};
use serde_json::Value;

use super::{Problem, decode_error, parse_json, type_mismatch};

/// The maximum number of operations in a patch, as in Kubernetes.
const MAX_OPERATIONS: usize = 10_000;

/// The maximum number of bytes that the `copy` operations of a patch may add, as in Kubernetes.
const MAX_COPIED_BYTES: usize = 3 << 20;
/// The maximum nesting depth of a document, which equals the limit of the JSON parser.
const MAX_DEPTH: usize = 128;

/// The operations of a patch, in order.
#[derive(Debug, Clone)]
pub struct Operations(json_patch::Patch);

impl Operations {
    /// Parses a list of operations. As in Go, `null` is an empty list.
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, Problem> {
        let operations = match parse_json(bytes).map_err(|problem| decode_error(&problem))? {
            Value::Null => Vec::new(),
            Value::Array(operations) => operations,
            other => return Err(decode_error(&type_mismatch(&other, "value of type []handlers.jsonPatchOp"))),
        };
        operations.iter().try_for_each(check)?;
        match operations.len() {
            count if count > MAX_OPERATIONS => Err(Problem::Malformed(format!(
                "the allowed maximum operations in a JSON patch is {MAX_OPERATIONS}, got {count}"
            ))),
            _ => operations.into_iter().map(read).collect::<Result<_, _>>().map(|list| Self(json_patch::Patch(list))),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.0.is_empty()
    }

    pub(super) fn apply(&self, target: &mut Value) -> Result<(), Problem> {
        let mut copied = 0;
        for (index, operation) in self.0.0.iter().enumerate() {
            within_bounds(operation, target, &mut copied)?;
            if tests_missing_field_for_null(operation, target) {
                continue;
            }
            let addition = as_addition(operation, target);
            let operation = addition.as_ref().unwrap_or(operation);
            json_patch::patch(target, std::slice::from_ref(operation)).map_err(|mut error| {
                error.operation = index;
                Problem::Inapplicable(error.to_string())
            })?;
        }
        Ok(())
    }
}

/// Rejects an operation whose fields have the wrong type.
fn check(operation: &Value) -> Result<(), Problem> {
    let fields = match operation {
        Value::Null => return Ok(()),
        Value::Object(fields) => fields,
        other => return Err(decode_error(&type_mismatch(other, "value of type handlers.jsonPatchOp"))),
    };
    for name in ["op", "path", "from"] {
        if let Some(value) = fields.get(name).filter(|value| !value.is_string() && !value.is_null()) {
            return Err(decode_error(&type_mismatch(
                value,
                &format!("struct field jsonPatchOp.{name} of type string"),
            )));
        }
    }
    Ok(())
}

/// Parses one operation. As in Kubernetes, a missing value is null, and an unknown operation makes the patch
/// inapplicable, not malformed.
fn read(mut operation: Value) -> Result<PatchOperation, Problem> {
    if let Value::Object(fields) = &mut operation {
        fields.entry("value").or_insert(Value::Null);
    }
    serde_json::from_value(operation).map_err(|error| Problem::Inapplicable(error.to_string()))
}

/// Returns whether an operation tests a missing field for null. Kubernetes treats this as a match. Controllers rely on
/// such a test when they add the first finalizer to an object.
fn tests_missing_field_for_null(operation: &PatchOperation, target: &Value) -> bool {
    let PatchOperation::Test(test) = operation else { return false };
    let parent = test.path.parent().and_then(|parent| target.pointer(parent.as_str()));
    test.value.is_null() && parent.is_some_and(Value::is_object) && target.pointer(test.path.as_str()).is_none()
}

/// Turns the replacement of a missing field into an addition. RFC 6902 forbids it, but Kubernetes accepts it.
fn as_addition(operation: &PatchOperation, target: &Value) -> Option<PatchOperation> {
    let PatchOperation::Replace(replace) = operation else { return None };
    let parent = target.pointer(replace.path.parent()?.as_str())?;
    let is_missing = parent.is_object() && target.pointer(replace.path.as_str()).is_none();
    is_missing.then(|| PatchOperation::Add(AddOperation { path: replace.path.clone(), value: replace.value.clone() }))
}

/// Rejects an operation that copies too much or nests too deeply. `copied` accumulates the bytes of all operations.
fn within_bounds(operation: &PatchOperation, target: &Value, copied: &mut usize) -> Result<(), Problem> {
    let (path, value) = match operation {
        PatchOperation::Add(add) => (&add.path, Some(&add.value)),
        PatchOperation::Replace(replace) => (&replace.path, Some(&replace.value)),
        PatchOperation::Move(moved) => (&moved.path, target.pointer(moved.from.as_str())),
        PatchOperation::Copy(copy) => (&copy.path, target.pointer(copy.from.as_str())),
        PatchOperation::Remove(_) | PatchOperation::Test(_) => return Ok(()),
    };
    // A missing source is reported when the operation is applied.
    let Some(value) = value else { return Ok(()) };
    if let PatchOperation::Copy(_) = operation {
        *copied = copied.saturating_add(size(value));
        if *copied > MAX_COPIED_BYTES {
            return Err(Problem::Malformed(format!(
                "Unable to copy, the accumulated size increase of copy is {copied}, exceeding the limit \
                 {MAX_COPIED_BYTES}"
            )));
        }
    }
    if path.count().saturating_add(depth(value)) > MAX_DEPTH {
        return Err(Problem::Malformed(format!("the document would be nested more than {MAX_DEPTH} levels deep")));
    }
    Ok(())
}

/// Returns the nesting depth of a value. The recursion is bounded, because no operation may exceed [`MAX_DEPTH`].
fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => items.iter().map(depth).max().unwrap_or(0).saturating_add(1),
        Value::Object(fields) => fields.values().map(depth).max().unwrap_or(0).saturating_add(1),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => 0,
    }
}

/// Returns a lower bound for the length of a value as JSON.
fn size(value: &Value) -> usize {
    match value {
        Value::Array(items) => items.iter().map(|item| size(item).saturating_add(1)).sum::<usize>().saturating_add(2),
        Value::Object(fields) => {
            let entry_size = |(key, value): (&String, &Value)| size(value).saturating_add(key.len()).saturating_add(4);
            fields.iter().map(entry_size).sum::<usize>().saturating_add(2)
        }
        Value::String(text) => text.len().saturating_add(2),
        Value::Null | Value::Bool(_) | Value::Number(_) => 1,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn operations_apply_in_order_or_fail() {
        let mut target = json!({"spec": {"replicas": 3}});
        let patch =
            br#"[{"op":"test","path":"/spec/replicas","value":3},{"op":"replace","path":"/spec/replicas","value":5}]"#;
        Operations::parse(patch).unwrap().apply(&mut target).unwrap();
        assert_eq!(target, json!({"spec": {"replicas": 5}}));
        assert!(matches!(Operations::parse(patch).unwrap().apply(&mut target), Err(Problem::Inapplicable(_))));
    }

    #[test]
    fn malformed_patch_reports_go_error_message() {
        for (patch, expected) in [
            ("[", "unexpected end of JSON input"),
            ("{}", "json: cannot unmarshal object into Go value of type []handlers.jsonPatchOp"),
            ("\"x\"", "json: cannot unmarshal string into Go value of type []handlers.jsonPatchOp"),
            ("[1]", "json: cannot unmarshal number into Go value of type handlers.jsonPatchOp"),
            (
                r#"[{"op": "add", "path": ["a"]}]"#,
                "json: cannot unmarshal array into Go struct field jsonPatchOp.path of type string",
            ),
        ] {
            let expected = Problem::Malformed(format!("error decoding patch: {expected}"));
            assert_eq!(Operations::parse(patch.as_bytes()).map(|_| ()), Err(expected), "{patch}");
        }
        for patch in [r#"[{"op": "multiply", "path": "/a"}]"#, r#"[{"op": "add"}]"#, "[null]"] {
            let error = Operations::parse(patch.as_bytes()).map(|_| ());
            assert!(matches!(error, Err(Problem::Inapplicable(_))), "{patch}: {error:?}");
        }
        assert!(Operations::parse(b"null").unwrap().is_empty());
        let mut target = json!({});
        Operations::parse(br#"[{"op": "add", "path": "/a"}]"#).unwrap().apply(&mut target).unwrap();
        assert_eq!(target, json!({"a": null}), "a value that is left out is null");
    }

    #[test]
    fn missing_field_tests_as_null() {
        let patch = br#"[{"op":"test","path":"/metadata/finalizers","value":null},
            {"op":"add","path":"/metadata/finalizers","value":["a"]}]"#;
        let patch = Operations::parse(patch).unwrap();
        let mut target = json!({"metadata": {}});
        patch.apply(&mut target).unwrap();
        assert_eq!(target, json!({"metadata": {"finalizers": ["a"]}}));
        assert!(patch.apply(&mut target).is_err(), "there are finalizers now");
        assert!(patch.apply(&mut json!({})).is_err(), "there is no metadata");
    }

    /// Without the size limit, a 2.8 kB patch that repeatedly copies a list into itself produces 7.4 GiB.
    #[test]
    fn copies_of_copies_are_bounded() {
        let copies = |from: &str, to: &str, count: usize| {
            let operation = json!({"op": "copy", "from": from, "path": to});
            let patch = serde_json::to_vec(&vec![operation; count]).unwrap();
            Operations::parse(&patch).unwrap()
        };
        let mut target = json!({"a": ["x".repeat(100)]});
        let error = copies("/a", "/a/-", 60).apply(&mut target).unwrap_err();
        let Problem::Malformed(text) = error else { panic!("{error:?}") };
        assert!(
            text.starts_with("Unable to copy, the accumulated size increase of copy is ") || text.contains("nested")
        );
        let mut target = json!({"a": {"text": "x".repeat(200_000)}, "list": []});
        let error = copies("/a", "/list/-", 60).apply(&mut target).unwrap_err();
        assert!(format!("{error:?}").contains("exceeding the limit 3145728"), "{error:?}");
        assert!(target["list"].as_array().unwrap().len() < 17);
    }

    #[test]
    fn nesting_is_limited_to_parser_depth() {
        let mut target = json!({"a": {}});
        let operations: Vec<Value> = (0..1_000).map(|_| json!({"op": "copy", "from": "/a", "path": "/a/a"})).collect();
        let patch = Operations::parse(&serde_json::to_vec(&operations).unwrap()).unwrap();
        assert!(format!("{:?}", patch.apply(&mut target).unwrap_err()).contains("nested more than 128 levels"));
        assert!(depth(&target) <= MAX_DEPTH);
    }

    #[test]
    fn failed_operation_reports_its_index() {
        let patch = br#"[{"op":"add","path":"/a","value":1},{"op":"remove","path":"/nowhere"}]"#;
        let error = Operations::parse(patch).unwrap().apply(&mut json!({})).unwrap_err();
        assert!(format!("{error:?}").contains("'/1'"), "{error:?}");
    }

    #[test]
    fn replace_adds_a_missing_field() {
        let mut target = serde_json::json!({"a": {}});
        Operations::parse(br#"[{"op": "replace", "path": "/a/b", "value": 1}]"#).unwrap().apply(&mut target).unwrap();
        assert_eq!(target["a"]["b"], 1);
    }
}
