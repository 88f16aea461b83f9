//! Reads fields of Kubernetes objects in JSON form. A missing or mistyped field reads as empty.

use serde_json::Value;

pub fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// Returns a string that is present and not empty.
pub fn stated<'a>(value: &'a Value, pointer: &str) -> Option<&'a str> {
    Some(text(value, pointer)).filter(|text| !text.is_empty())
}

pub fn list<'a>(value: &'a Value, pointer: &str) -> &'a [Value] {
    value.pointer(pointer).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// Returns a number, which may be written as a string.
pub fn number<T: TryFrom<u64>>(value: &Value, pointer: &str) -> Option<T> {
    let value = value.pointer(pointer)?;
    value.as_u64().or_else(|| value.as_str()?.parse().ok())?.try_into().ok()
}

pub fn kind(object: &Value) -> &str {
    text(object, "/kind")
}

pub fn name(object: &Value) -> &str {
    text(object, "/metadata/name")
}

pub fn namespace(object: &Value) -> &str {
    text(object, "/metadata/namespace")
}

pub fn annotation<'a>(object: &'a Value, key: &str) -> Option<&'a str> {
    object.pointer("/metadata/annotations")?.get(key)?.as_str().map(str::trim)
}

/// Returns the JSON pointer of an annotation.
pub fn annotation_pointer(key: &str) -> String {
    format!("/metadata/annotations/{}", key.replace('~', "~0").replace('/', "~1"))
}

/// Returns the objects of a kind in a namespace. Manifests often omit the namespace, so an empty one matches any.
pub fn of_kind<'a>(objects: &[&'a Value], wanted_kind: &str, wanted_namespace: &str) -> Vec<&'a Value> {
    let is_in_namespace =
        |object: &Value| wanted_namespace.is_empty() || ["", wanted_namespace].contains(&namespace(object));
    objects.iter().copied().filter(|object| kind(object) == wanted_kind && is_in_namespace(object)).collect()
}

/// Returns the object with this kind, namespace and name.
pub fn find<'a>(objects: &[&'a Value], kind: &str, namespace: &str, wanted_name: &str) -> Option<&'a Value> {
    of_kind(objects, kind, namespace).into_iter().find(|object| name(object) == wanted_name)
}

/// Returns the Gateway that an entry of a route's `parentRefs` refers to.
pub fn parent_gateway<'a>(route: &Value, parent: &Value, objects: &[&'a Value]) -> Option<&'a Value> {
    let namespace = stated(parent, "/namespace").unwrap_or(namespace(route));
    find(objects, stated(parent, "/kind").unwrap_or("Gateway"), namespace, text(parent, "/name"))
}
