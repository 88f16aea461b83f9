//! Builds objects for tests.

use squall_api::core::v1::Pod;
use squall_api::{Object, manifest};

use crate::objects::built_in;

/// Parses YAML in which `; ` is a line break. The object's UID is its name, and its namespace defaults to `shop`.
pub fn object(kind: &str, yaml: &str) -> Object {
    let kind = built_in(kind).unwrap();
    let mut object = Object::from_json(kind, manifest::parse(&yaml.replace("; ", "\n")).unwrap()).unwrap();
    let meta = object.meta_mut();
    meta.uid = meta.name.clone();
    if kind.info().is_namespaced() && meta.namespace.is_empty() {
        meta.namespace = "shop".to_owned();
    }
    object
}

pub fn pod(name: &str, spec: &str) -> Pod {
    object("pod", &format!("metadata: {{name: {name}, labels: {{app: {name}}}}}; spec: {{{spec}}}")).try_into().unwrap()
}
