//! Fuzzing entry point for conversion webhook responses. It runs the same code as real requests.

use std::sync::Arc;

use serde_json::{Value, json};
use squall_api::kinds::{Definition, Version};
use squall_api::{Error, Kind, Object};
use uuid::Uuid;

use super::review::Review;

/// Decodes `bytes` as the webhook's response to a fixed request. That request has a nil `uid` and converts the widgets
/// `a` and `b` to `example.com/v2`.
pub fn response(bytes: &[u8]) -> Result<Vec<Object>, Error> {
    let v1 = version("v1")?;
    let v2 = version("v2")?;
    let named = |name: &str| {
        let json = json!({"metadata": {"name": name, "uid": name}, "spec": {"size": 1}});
        Object::from_json(Kind::Custom(v1.kind()), json).map_err(Error::internal)
    };
    let objects = [named("a")?, named("b")?];
    let converted = Review::new(&objects, &v2, Uuid::nil()).results(bytes)?;
    for (old, new) in objects.iter().zip(&converted) {
        assert_eq!((&old.meta().name, &old.meta().uid), (&new.meta().name, &new.meta().uid));
        assert_eq!(new.kind(), Kind::Custom(v2.kind()));
    }
    Ok(converted)
}

fn version(name: &str) -> Result<Arc<Version>, Error> {
    let size = json!({"type": "integer", "default": 3});
    let spec = json!({"type": "object", "properties": {"size": size, "length": size}});
    let schema = json!({"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}});
    let version = |name: &str| json!({"name": name, "served": true, "storage": name == "v1", "schema": schema});
    let definition: Value = json!({"metadata": {"name": "widgets.example.com"}, "spec": {"group": "example.com",
        "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
        "versions": [version("v1"), version("v2")]}});
    let definition = serde_json::from_value(definition).map_err(Error::internal)?;
    let definition = Definition::of(&definition, 1).map_err(Error::internal)?;
    definition.version(name).cloned().ok_or_else(Error::no_such_path)
}
