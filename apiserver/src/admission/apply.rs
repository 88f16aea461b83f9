//! Server-side apply: merges a configuration into an object and records field ownership, or reports the conflicts.

use serde_json::{Value, json};
use squall_api::apply::{Manager, OnConflict, ambiguities, applied};
use squall_api::decode::{Decoded, FieldValidation, from_json, unknown_fields};
use squall_api::metav1::v1::Time;
use squall_api::{Error, Object};

use super::patch::expected;
use crate::request::ResourceRef;

/// The field manager's name, the subresource being written, and the current time.
type Who<'a> = (&'a str, &'a str, Time);

/// Applies a configuration to the stored object.
pub fn apply(
    stored: &Object,
    config: &Value,
    who: Who<'_>,
    on_conflict: OnConflict,
    validation: FieldValidation,
) -> Result<Decoded, Error> {
    let meta = stored.meta();
    let said =
        |field: &str| config.get("metadata").and_then(|m| m.get(field)).and_then(Value::as_str).unwrap_or_default();
    if config.get("metadata").and_then(|metadata| metadata.get("managedFields")).is_some_and(|books| !books.is_null()) {
        return Err(Error::bad_request("metadata.managedFields must be nil"));
    }
    if !said("name").is_empty() && said("name") != meta.name {
        let message =
            format!("the name of the object ({}) does not match the name on the URL ({})", said("name"), meta.name);
        return Err(Error::bad_request(message));
    }
    if !said("resourceVersion").is_empty() && said("resourceVersion") != meta.resource_version {
        return Err(Error::modified(stored.kind(), &meta.name));
    }
    refuse_undeclared(stored, config)?;
    // Report unknown fields in the configuration in the same way as for a whole object.
    let warnings = from_json(expected(stored), config.clone(), validation)?.warnings;
    refuse_ambiguities(stored, config)?;
    let (name, subresource, now) = who;
    let merged = applied(stored, config, &Manager { name, subresource, now }, on_conflict)
        .map_err(|conflicts| Error::apply_conflict(&conflicts))?;
    let object = from_json(expected(stored), merged, FieldValidation::Ignore)?.object;
    Ok(Decoded { object, warnings })
}

/// Rejects fields that the schema does not declare. Kubernetes does so regardless of `fieldValidation`.
fn refuse_undeclared(stored: &Object, config: &Value) -> Result<(), Error> {
    let fields = unknown_fields(expected(stored), config);
    let problems: Vec<String> = fields.iter().map(|field| format!(".{field}: field not declared in schema")).collect();
    refuse_untyped(stored, &problems)
}

/// Rejects duplicate list elements and elements without merge keys. Kubernetes responds with 500.
fn refuse_ambiguities(stored: &Object, config: &Value) -> Result<(), Error> {
    refuse_untyped(stored, &ambiguities(stored.kind(), stored.version().map(AsRef::as_ref), config))
}

/// Fails with Kubernetes' "typed patch object" error unless `problems` is empty.
fn refuse_untyped(stored: &Object, problems: &[String]) -> Result<(), Error> {
    let list = match problems {
        [] => return Ok(()),
        [one] => one.clone(),
        many => format!("errors:\n  {}", many.join("\n  ")),
    };
    let (meta, info) = (stored.meta(), stored.kind().info());
    Err(Error::unexplained(format!(
        "failed to create typed patch object ({}/{}; {}, Kind={}): {list}",
        meta.namespace,
        meta.name,
        info.api_version(),
        info.kind
    )))
}

/// Converts an applied `Scale` to a configuration of the scaled object. The desired replica count, if set, is written
/// to the kind's replicas path.
pub fn config_of_scale(stored: &Object, scale: &Value) -> Value {
    let place = stored.version().and_then(|version| version.scale());
    let path = place.map_or(".spec.replicas", |place| place.spec_replicas_path.as_str());
    let parts = path.split('.').filter(|part| !part.is_empty());
    let mut config = match scale.pointer("/spec/replicas") {
        Some(replicas) => parts.rev().fold(replicas.clone(), |value, part| json!({ part: value })),
        None => json!({}),
    };
    if let Some(version) = scale.pointer("/metadata/resourceVersion") {
        config["metadata"] = json!({ "resourceVersion": version });
    }
    let info = stored.kind().info();
    config["apiVersion"] = info.api_version().into();
    config["kind"] = info.kind.into();
    config
}

/// Applies a configuration when the object does not exist yet, and returns the object to create.
pub fn apply_to_nothing(
    resource: &ResourceRef,
    config: &Value,
    who: Who<'_>,
    validation: FieldValidation,
) -> Result<Decoded, Error> {
    let mut nothing = Object::decode(resource.kind, &[])?;
    nothing.follow(resource.version.as_ref());
    nothing.meta_mut().name.clone_from(&resource.name);
    nothing.meta_mut().namespace.clone_from(&resource.namespace);
    let mut decoded = apply(&nothing, config, who, OnConflict::Refuse, validation)?;
    decoded.object.meta_mut().resource_version.clear();
    Ok(decoded)
}

#[cfg(test)]
mod tests {
    use squall_api::apps::v1::Deployment;

    use super::*;

    #[test]
    fn a_scale_stands_for_the_number_of_replicas() {
        let deployment = Deployment::default().into();
        let config = config_of_scale(&deployment, &json!({"kind": "Scale", "spec": {"replicas": 3}}));
        assert_eq!(config, json!({"apiVersion": "apps/v1", "kind": "Deployment", "spec": {"replicas": 3}}));
        let nothing = config_of_scale(&deployment, &json!({"metadata": {"resourceVersion": "7"}}));
        assert_eq!((&nothing["spec"], &nothing["metadata"]["resourceVersion"]), (&Value::Null, &json!("7")));
    }
}
