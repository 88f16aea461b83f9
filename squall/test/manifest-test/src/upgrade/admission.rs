//! Uses the validation of Squall's apiserver to decide whether a cluster accepts the update of an object.

use serde_json::{Value, json};
use squall_api::Kind;
use squall_api::apply::OnConflict;
use squall_api::decode::{self, FieldValidation};
use squall_api::field::{Errors, FieldError};
use squall_manifest_files::deploy_tool::{DeployTool, Settings};
use squall_manifest_model::{items, text};
use squall_objects::difference::changed_fields;

use super::apply::{Conflict, LiveObject, Method};
use super::difference::{json_of, overlay};
use super::release::Item;

/// A placeholder for the cluster IP of a Service. The address is from a range that is reserved for documentation.
const ASSIGNED_ADDRESS: &str = "192.0.2.1";
/// The `spec` fields that an update replaces as a whole instead of merging. Only the manifest sets them.
const ATOMIC_SPEC_FIELDS: [&str; 2] = ["selector", "volumeClaimTemplates"];
/// Immutable fields of a PVC or a StatefulSet. If one changes, the apiserver's error names only `spec`.
const FROZEN_SPEC_FIELDS: [&str; 10] = [
    "selector",
    "serviceName",
    "volumeClaimTemplates",
    "podManagementPolicy",
    "accessModes",
    "storageClassName",
    "volumeName",
    "volumeMode",
    "dataSource",
    "dataSourceRef",
];

/// Why a cluster rejects an update.
#[derive(Debug, Clone)]
pub struct Rejection {
    /// The JSON pointer of the field that must not change.
    pub field: String,
    /// The JSON pointers of all changed values under `field` or another immutable field.
    pub changes: Vec<String>,
    pub reason: Reason,
}

/// What is wrong with the field of a [`Rejection`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reason {
    /// The field must not change.
    Immutable,
    /// An autoscaler owns the field.
    Owned,
    /// The manifest is valid, but conflicts with fields that the update keeps from the live object. The string is the
    /// server's error.
    Leftover(String),
}

/// Returns why a cluster rejects an update of `old` to `new`; `None` if it accepts the update.
pub fn reject(old: &Item<'_>, new: &Item<'_>, tool: DeployTool) -> Option<Rejection> {
    if json_of(old) == json_of(new) && old.scaled_to.is_none() {
        return None;
    }
    let (stored, mut updated) = as_stored(old, new);
    if new.key.is("CustomResourceDefinition") {
        return rejection(&stored, &updated, frozen_definition_fields(&stored, &updated));
    }
    let kind = old.object.and(new.object)?.kind;
    // Ignore the errors that occur even if the object does not change. They arise because a manifest lacks the fields
    // that the server generates, such as the selector of a Job.
    let unrelated = validate(kind, &updated, &updated);
    let is_related = |error: &&FieldError| unrelated.iter().all(|other| other.to_string() != error.to_string());
    match merged_spec(kind, old, new, tool) {
        Err(Conflict(field)) => return Some(Rejection { changes: Vec::new(), field, reason: Reason::Owned }),
        Ok(spec) => spec.into_iter().for_each(|spec| updated["spec"] = spec),
    }
    without_claim_headers(&mut updated);
    let errors = validate(kind, &stored, &updated);
    let first = errors.iter().find(is_related)?;
    if validate_alone(kind, &updated).iter().any(|error| error.to_string() == first.to_string()) {
        let field = fields_of(first).pop()?;
        let changes = changed_fields(&stored, &updated, field.rsplit_once('/')?.0);
        return Some(Rejection { field, changes, reason: Reason::Leftover(first.to_string()) });
    }
    rejection(&stored, &updated, errors.iter().filter(is_related).flat_map(fields_of).collect())
}

/// Returns the `spec` that results from applying `new` to the live object of `old`. Returns `None` if the object has no
/// `spec`, or if the manifest of `old` is unknown.
fn merged_spec(kind: Kind, old: &Item<'_>, new: &Item<'_>, tool: DeployTool) -> Result<Option<Value>, Conflict> {
    let method = match tool.applies_server_side(new) {
        true => Method::ServerSide(OnConflict::of(tool.has(Settings::TAKE_FIELDS))),
        false => Method::ClientSide,
    };
    let is_needed = !old.is_from_cluster() && (old.json["spec"] != new.json["spec"] || old.scaled_to.is_some());
    let Some(mut live) = is_needed.then(|| LiveObject::create(kind, &old.json, method)).flatten() else {
        return Ok(None);
    };
    old.scaled_to.into_iter().for_each(|replicas| live.scale(replicas));
    Ok(live.merge(&new.json)?.and_then(|mut merged| merged.get_mut("spec").map(Value::take)))
}

fn rejection(stored: &Value, updated: &Value, fields: Vec<String>) -> Option<Rejection> {
    let changes_in = |field: &String| changed_fields(stored, updated, field);
    let field = fields.iter().find(|field| !changes_in(field).is_empty()).or(fields.first())?.clone();
    Some(Rejection { field, changes: fields.iter().flat_map(changes_in).collect(), reason: Reason::Immutable })
}

/// Returns the object in its stored form, before and after the update.
fn as_stored(old: &Item<'_>, new: &Item<'_>) -> (Value, Value) {
    let (mut stored, mut updated) = (json_of(old).clone(), json_of(new).clone());
    if old.object.is_none() || new.object.is_none() {
        return (stored, updated);
    }
    if old.is_from_cluster() {
        updated = overlay(&stored, &updated);
        for field in ATOMIC_SPEC_FIELDS {
            match &json_of(new)["spec"][field] {
                Value::Null if !new.key.is("StatefulSet") => {}
                value => updated["spec"][field] = value.clone(),
            }
        }
    }
    match new.key.kind.as_str() {
        // A Service with an address cannot become headless. Give the old Service an address, as a cluster would, so
        // that validation rejects the update. If the new manifest sets `clusterIP` to an address, assume that the
        // Service already has that address.
        "Service" if text(&stored, "/spec/clusterIP").is_empty() && updated["spec"]["clusterIP"] == "None" => {
            stored["spec"]["clusterIP"] = ASSIGNED_ADDRESS.into();
        }
        "PersistentVolumeClaim" => {
            let status = json!({"phase": "Bound", "capacity": stored["spec"]["resources"]["requests"]});
            stored["status"] = status.clone();
            updated["status"] = status;
        }
        // Squall does not read the values of a live Secret, so leave the values out of the comparison.
        "Secret" if old.data().is_empty() || new.data().is_empty() => {
            [&mut stored, &mut updated].into_iter().for_each(|secret| remove(secret, &["data", "stringData"]));
        }
        "StatefulSet" => [&mut stored, &mut updated].into_iter().for_each(without_claim_headers),
        _ => {}
    }
    (stored, updated)
}

/// Removes the fields that Kubernetes ignores when it compares claim templates.
fn without_claim_headers(set: &mut Value) {
    let claims = set.pointer_mut("/spec/volumeClaimTemplates").and_then(Value::as_array_mut).into_iter().flatten();
    claims.for_each(|claim| remove(claim, &["apiVersion", "kind", "status"]));
}

fn remove(object: &mut Value, names: &[&str]) {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|name, _| !names.contains(&name.as_str()));
    }
}

fn validate(kind: Kind, stored: &Value, updated: &Value) -> Errors {
    let decoded = [stored, updated].map(|json| decode::from_json(kind, json.clone(), FieldValidation::Ignore));
    let mut errors = Errors::default();
    // Decoding succeeds, because the model has already decoded both objects.
    if let [Ok(mut stored), Ok(mut updated)] = decoded {
        stored.object.set_defaults();
        // Fill in a Service's IP families, as the apiserver did when it stored the Service.
        stored.object.prepare_update(&stored.object.clone());
        updated.object.set_defaults();
        updated.object.prepare_update(&stored.object);
        updated.object.validate_update(&stored.object, &mut errors);
    }
    errors
}

/// Validates an object as if it were new. The validation of an update would tolerate fields that were already invalid.
fn validate_alone(kind: Kind, json: &Value) -> Errors {
    let mut errors = Errors::default();
    if let Ok(mut decoded) = decode::from_json(kind, json.clone(), FieldValidation::Ignore) {
        decoded.object.set_defaults();
        decoded.object.validate(&mut errors);
    }
    errors
}

/// Returns the JSON pointers of the fields that an error may be about.
fn fields_of(error: &FieldError) -> Vec<String> {
    match error.cause().field.as_str() {
        "spec" => FROZEN_SPEC_FIELDS.iter().map(|field| format!("/spec/{field}")).collect(),
        "data" => vec!["/data".to_owned(), "/stringData".to_owned()],
        "spec.clusterIPs[0]" => vec!["/spec/clusterIP".to_owned()],
        path => {
            vec![path.split(['.', '[', ']']).filter(|part| !part.is_empty()).flat_map(|part| ["/", part]).collect()]
        }
    }
}

/// Returns the changed immutable fields of a CRD. Which fields are immutable depends on the CRD's status, but manifests
/// have no status. This function therefore assumes an established CRD with stored objects.
fn frozen_definition_fields(stored: &Value, updated: &Value) -> Vec<String> {
    let is_changed = |field: &&str| stored.pointer(field).is_some_and(|old| Some(old) != updated.pointer(field));
    let is_dropped = |old: &Value| items(updated, "/spec/versions").all(|new| new["name"] != old["name"]);
    let drops_storage = items(stored, "/spec/versions").any(|old| old["storage"] == true && is_dropped(old));
    let names = ["/spec/scope", "/spec/names/kind"].into_iter().filter(is_changed);
    names.chain(drops_storage.then_some("/spec/versions")).map(str::to_owned).collect()
}
