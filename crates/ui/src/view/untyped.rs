//! Decodes the displayed kinds that have no Rust type.

use anyhow::Context;
use serde_json::Value;
use squall_api::kinds::{CustomKind, CustomName};
use squall_api::{Kind, Object};

/// The collection of Argo Rollouts.
pub const ROLLOUTS: &str = "rollouts.argoproj.io";

/// Returns the kind of the objects in a collection, if they are displayed and have no Rust type.
pub fn kind_name(collection: &str) -> Option<&'static str> {
    match collection {
        "ingresses.networking.k8s.io" => Some("Ingress"),
        "httproutes.gateway.networking.k8s.io" => Some("HTTPRoute"),
        "grpcroutes.gateway.networking.k8s.io" => Some("GRPCRoute"),
        ROLLOUTS => Some("Rollout"),
        _ => None,
    }
}

/// Decodes a stored object of a collection that [`kind_name`] knows.
pub fn decode(collection: &str, bytes: &[u8]) -> anyhow::Result<Value> {
    let kind = kind(collection).with_context(|| format!("finding the kind of {collection}"))?;
    Ok(Object::decode(kind, bytes)?.to_json())
}

/// Returns the kind of Argo Rollouts, in the only version that Argo serves.
pub fn rollout_kind() -> Option<Kind> {
    let Kind::Custom(kind) = kind(ROLLOUTS)? else { return None };
    kind.in_version("v1alpha1").map(Kind::Custom)
}

fn kind(collection: &str) -> Option<Kind> {
    let (plural, group) = collection.split_once('.')?;
    let name = kind_name(collection)?;
    let custom = || CustomName {
        group: group.to_owned(),
        // The encoding and the displayed fields are the same in every version.
        version: "v1".to_owned(),
        kind: name.to_owned(),
        plural: plural.to_owned(),
        singular: name.to_lowercase(),
        is_namespaced: true,
    };
    Kind::find(group, plural).or_else(|| CustomKind::of(&custom()).map(Kind::Custom))
}

/// Returns the string at a JSON pointer, or an empty string.
pub fn text<'a>(object: &'a Value, pointer: &str) -> &'a str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}
