//! Admission of the `scale` subresource: reads and sets the replica count of any kind that has one.

use serde_json::{Map, Value};
use squall_api::autoscaling::v1::{Scale, ScaleSpec, ScaleStatus};
use squall_api::field::{Errors, Path};
use squall_api::kinds::CustomObject;
use squall_api::labels::Selector;
use squall_api::{Error, Object, meta};

use super::update::update;

/// Returns the `Scale` of an object, or `None` if its kind has no scale subresource.
#[must_use]
pub fn scale_of(object: &mut Object) -> Option<Scale> {
    let (desired, replicas, selector) = match &*object {
        Object::Kept(object) => object.scale()?,
        Object::Custom(object) => custom_scale(object)?,
        _ => builtin_scale(object)?,
    };
    let metadata = object.meta();
    let mut scale =
        Scale { spec: ScaleSpec { replicas: desired }, status: ScaleStatus { replicas, selector }, ..Scale::default() };
    scale.metadata.name.clone_from(&metadata.name);
    scale.metadata.namespace.clone_from(&metadata.namespace);
    scale.metadata.uid.clone_from(&metadata.uid);
    scale.metadata.creation_timestamp = metadata.creation_timestamp;
    scale.metadata.resource_version.clone_from(&metadata.resource_version);
    Some(scale)
}

/// Returns the desired replicas, actual replicas and selector of a built-in workload.
fn builtin_scale(object: &mut Object) -> Option<(i32, i32, String)> {
    let (replicas, selector) = match &*object {
        Object::Deployment(d) => (d.status.replicas, Selector::from_label_selector(d.spec.selector.as_ref())),
        Object::ReplicaSet(r) => (r.status.replicas, Selector::from_label_selector(r.spec.selector.as_ref())),
        Object::ReplicationController(r) => (r.status.replicas, Some(Selector::from_map(&r.spec.selector))),
        _ => return None,
    };
    Some((object.replicas_mut()?.unwrap_or(1), replicas, selector.unwrap_or_default().to_string()))
}

/// Returns the desired replicas, actual replicas and selector of a custom object, from the paths in its CRD.
fn custom_scale(object: &CustomObject) -> Option<(i32, i32, String)> {
    let paths = object.version()?.scale()?;
    let number = |path: &str| object.at(path).and_then(Value::as_i64).and_then(|number| i32::try_from(number).ok());
    let selector = paths.label_selector_path.as_deref().and_then(|path| object.at(path)).and_then(Value::as_str);
    Some((
        number(&paths.spec_replicas_path).unwrap_or(0),
        number(&paths.status_replicas_path).unwrap_or(0),
        selector.unwrap_or_default().to_owned(),
    ))
}

/// Returns the `specReplicasPath` of a custom object if the object has no value there.
#[must_use]
pub fn missing_replicas(object: &Object) -> Option<&str> {
    let Object::Custom(object) = object else { return None };
    let path = &object.version()?.scale()?.spec_replicas_path;
    object.at(path).is_none().then_some(path)
}

/// Sets the desired replicas of a custom object. Returns `None` if the object has no scale subresource, or if a field
/// on the way to `specReplicasPath` is not a JSON object.
fn set_custom_replicas(object: &mut CustomObject, replicas: i32) -> Option<()> {
    let path = object.version()?.scale()?.spec_replicas_path.clone();
    let (parents, last) = path.trim_start_matches('.').rsplit_once('.')?;
    let mut fields = object.fields_mut();
    for parent in parents.split('.') {
        fields = fields.entry(parent).or_insert_with(|| Value::Object(Map::new())).as_object_mut()?;
    }
    fields.insert(last.to_owned(), replicas.into());
    Some(())
}

/// Validates a submitted `Scale` of the object `old`.
pub fn check_scale(scale: &Scale, old: &Object) -> Result<(), Error> {
    let mut errors = Errors::default();
    if !old.kind().is_custom() {
        meta::validate_update(old.kind(), &scale.metadata, old.meta())?;
        errors.non_negative(&Path::new("spec").child("replicas"), scale.spec.replicas.into());
    }
    if errors.is_empty() { Ok(()) } else { Err(Error::invalid(old.kind(), &old.meta().name, &errors)) }
}

/// Returns the object with its replica count set to `replicas`.
pub fn set_scale(old: &Object, replicas: i32) -> Result<Object, Error> {
    let mut new = old.clone();
    let done = match &mut new {
        Object::Kept(object) => object.set_replicas(replicas),
        Object::Custom(object) => set_custom_replicas(object, replicas),
        other => other.replicas_mut().map(|field| *field = Some(replicas)),
    };
    match done {
        Some(()) => update(new, old),
        None => Err(Error::method_not_allowed("update", &format!("{}/scale", old.kind().info().plural))),
    }
}
