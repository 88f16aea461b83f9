//! Server-side apply: merges a configuration into an object and records field ownership, or reports the conflicts.

use serde_json::{Value, json};
use squall_api::apply::{Manager, OnConflict, ambiguities, applied};
use squall_api::decode::{Decoded, FieldValidation, from_json, unknown_fields};
use squall_api::{Error, Object};

use super::patch::expected;
use crate::request::ResourceRef;

/// Applies a configuration to the stored object.
pub fn apply(
    stored: &Object,
    config: &Value,
    manager: Manager<'_>,
    on_conflict: OnConflict,
    validation: FieldValidation,
) -> Result<Decoded, Error> {
    let meta = stored.meta();
    let metadata_field =
        |field: &str| config.get("metadata").and_then(|m| m.get(field)).and_then(Value::as_str).unwrap_or_default();
    if config
        .get("metadata")
        .and_then(|metadata| metadata.get("managedFields"))
        .is_some_and(|managed_fields| !managed_fields.is_null())
    {
        return Err(Error::bad_request("metadata.managedFields must be nil"));
    }
    if !metadata_field("name").is_empty() && metadata_field("name") != meta.name {
        let message = format!(
            "the name of the object ({}) does not match the name on the URL ({})",
            metadata_field("name"),
            meta.name
        );
        return Err(Error::bad_request(message));
    }
    if !metadata_field("resourceVersion").is_empty() && metadata_field("resourceVersion") != meta.resource_version {
        return Err(Error::modified(stored.kind(), &meta.name));
    }
    reject_undeclared_fields(stored, config)?;
    // Report unknown fields in the configuration in the same way as for a whole object.
    let warnings = from_json(expected(stored), config.clone(), validation)?.warnings;
    reject_ambiguous_elements(stored, config)?;
    let merged =
        applied(stored, config, &manager, on_conflict).map_err(|conflicts| Error::apply_conflict(&conflicts))?;
    let object = from_json(expected(stored), merged, FieldValidation::Ignore)?.object;
    Ok(Decoded { object, warnings })
}

/// Rejects fields that the schema does not declare. Kubernetes does so regardless of `fieldValidation`.
fn reject_undeclared_fields(stored: &Object, config: &Value) -> Result<(), Error> {
    let fields = unknown_fields(expected(stored), config);
    let problems: Vec<String> = fields.iter().map(|field| format!(".{field}: field not declared in schema")).collect();
    reject_type_errors(stored, &problems)
}

/// Rejects duplicate list elements and elements without merge keys. Kubernetes responds with 500.
fn reject_ambiguous_elements(stored: &Object, config: &Value) -> Result<(), Error> {
    reject_type_errors(stored, &ambiguities(stored.kind(), stored.version().map(AsRef::as_ref), config))
}

/// Fails with Kubernetes' "typed patch object" error unless `problems` is empty.
fn reject_type_errors(stored: &Object, problems: &[String]) -> Result<(), Error> {
    let list = match problems {
        [] => return Ok(()),
        [one] => one.clone(),
        many => format!("errors:\n  {}", many.join("\n  ")),
    };
    let meta = stored.meta();
    let info = stored.kind().info();
    Err(Error::unexplained(format!(
        "failed to create typed patch object ({}/{}; {}, Kind={}): {list}",
        meta.namespace,
        meta.name,
        info.api_version(),
        info.kind
    )))
}

/// Converts an applied `Scale` to an apply configuration for the scaled object, such as a Deployment. If the `Scale`
/// sets a replica count, the count is written to the kind's replicas field, normally `.spec.replicas`.
pub fn config_from_scale(stored: &Object, scale: &Value) -> Value {
    let scale_paths = stored.version().and_then(|version| version.scale());
    let path = scale_paths.map_or(".spec.replicas", |scale_paths| scale_paths.spec_replicas_path.as_str());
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
pub fn apply_create(
    resource: &ResourceRef,
    config: &Value,
    manager: Manager<'_>,
    validation: FieldValidation,
) -> Result<Decoded, Error> {
    let mut empty = Object::decode(resource.kind, &[])?;
    empty.attach_version(resource.version.as_ref());
    empty.meta_mut().name.clone_from(&resource.name);
    empty.meta_mut().namespace.clone_from(&resource.namespace);
    let mut decoded = apply(&empty, config, manager, OnConflict::Refuse, validation)?;
    decoded.object.meta_mut().resource_version.clear();
    Ok(decoded)
}

#[cfg(test)]
mod tests {
    use squall_api::apps::v1::Deployment;

    use super::*;

    #[test]
    fn scale_config_sets_replicas_and_resource_version() {
        let deployment = Deployment::default().into();
        let config = config_from_scale(&deployment, &json!({"kind": "Scale", "spec": {"replicas": 3}}));
        assert_eq!(config, json!({"apiVersion": "apps/v1", "kind": "Deployment", "spec": {"replicas": 3}}));
        let empty = config_from_scale(&deployment, &json!({"metadata": {"resourceVersion": "7"}}));
        assert_eq!((&empty["spec"], &empty["metadata"]["resourceVersion"]), (&Value::Null, &json!("7")));
    }
}
