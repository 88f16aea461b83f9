//! Server-side apply: merges a configuration into an object and records field ownership, or reports the conflicts.

use serde_json::{Value, json};
use squall_api::apply::{Manager, OnConflict, ambiguities, applied};
use squall_api::decode::{DecodeError, Decoded, FieldValidation, read, read_request, unknown_fields};
use squall_api::{Error, Object};

use super::metadata::keep_identity;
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
    if config
        .get("metadata")
        .and_then(|metadata| metadata.get("managedFields"))
        .is_some_and(|managed_fields| !managed_fields.is_null())
    {
        return Err(Error::bad_request("metadata.managedFields must be nil"));
    }
    reject_undeclared_fields(stored, config)?;
    if let Err(DecodeError::Mismatch { text, .. }) = read(expected(stored), config.clone(), FieldValidation::Ignore) {
        reject_type_errors(stored, &[text])?;
    }
    reject_ambiguous_elements(stored, config)?;
    let merged =
        applied(stored, config, &manager, on_conflict).map_err(|conflicts| Error::apply_conflict(&conflicts))?;
    let mut decoded = read_request(expected(stored), merged, &[], validation)
        .map_err(|error| Error::unexplained(format!("failed to convert new object to proper version: {error}")))?;
    keep_identity(&mut decoded.object, stored.meta())?;
    Ok(decoded)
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
    apply(&empty, config, manager, OnConflict::Refuse, validation)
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
