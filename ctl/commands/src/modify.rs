//! Read-modify-write of one object, with retries after a conflict.

use serde_json::Value;
use squall_api::core::v1::PodSpec;
use squall_api::error::Reason;
use squall_api::kinds::SchemaDefinedObject;
use squall_api::patch::{Patch, PatchType, Problem};
use squall_api::{Kind, Object, patch};
use squall_client::{WriteOptions, manifest};
use squall_proto::schema::Message;

use crate::cli::DryRun;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{named, warnings};
use crate::selection;

/// What to do when an object already has a different value for a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnExisting {
    /// Keep the value and fail.
    Fail,
    /// Overwrite the value.
    Overwrite,
}

impl OnExisting {
    /// Converts the value of `--overwrite`.
    pub const fn of(overwrite: bool) -> Self {
        if overwrite { Self::Overwrite } else { Self::Fail }
    }
}

/// Number of attempts before a conflict is reported.
pub const MAX_ATTEMPTS: usize = 5;

/// Returns the options for a write. A client dry run should not send the write at all. In case a command does, the
/// options request a server dry run, so that nothing is stored.
pub fn write_options(dry_run: DryRun, field_manager: Option<&str>) -> WriteOptions {
    WriteOptions {
        dry_run: dry_run != DryRun::None,
        field_manager: field_manager.unwrap_or_default().to_owned(),
        ..WriteOptions::default()
    }
}

/// Returns the patch type for `kind`. Custom resources do not support strategic merge, so they use a JSON merge patch.
pub const fn patch_type(kind: Kind) -> &'static str {
    if kind.is_custom() { patch::MERGE } else { patch::STRATEGIC }
}

/// Applies a patch as the server would, but without defaults or validation.
pub fn patch_locally(
    kind: Kind,
    mut json: Value,
    content_type: &str,
    patch: &Value,
) -> Result<Value, squall_api::Error> {
    let patch_type = PatchType::parse(content_type)?;
    if patch_type == PatchType::Strategic && kind.is_custom() {
        return Err(squall_api::Error::bad_request(
            "a custom resource takes no strategic merge patch; try --type merge",
        ));
    }
    Patch::parse(patch_type, patch.to_string().as_bytes())
        .and_then(|patch| patch.apply(&mut json, Message::find(kind.info().message)))
        .map_err(|(Problem::Malformed(text) | Problem::Inapplicable(text))| squall_api::Error::bad_request(text))?;
    Ok(json)
}

/// Applies `change` to an object and writes it back. After a conflict, it fetches the object and starts again.
///
/// An update never overwrites a concurrent change, but during a rollout each one may conflict with a write of the
/// status. The last attempt therefore sends only the changed fields, as kubectl always does.
///
/// Returns the changed object, or `None` if the change has no effect. With `--dry-run=client`, nothing is written.
pub async fn modify(
    context: &Context,
    mut before: Object,
    dry_run: DryRun,
    field_manager: Option<&str>,
    mut change: impl FnMut(&mut Object) -> Result<(), Failure>,
) -> Result<Option<Object>, Failure> {
    let resource = &selection::reference(&before);
    for attempt in 1.. {
        let mut after = before.clone();
        change(&mut after)?;
        if after == before {
            return Ok(None);
        }
        if dry_run == DryRun::Client {
            return Ok(Some(after));
        }
        let options = write_options(dry_run, field_manager);
        let written = if attempt < MAX_ATTEMPTS {
            context.client.update(resource, manifest(&after), options).await
        } else {
            let before = before.to_json();
            let patch = patch::three_way(resource.kind, &before, &after.to_json(), &before);
            context.client.patch_as(resource, patch_type(resource.kind), patch.to_string().into_bytes(), options).await
        };
        match written {
            Ok(reply) => {
                warnings(&reply.warnings);
                return Ok(Some(reply.object()?));
            }
            Err(error) if error.is(Reason::Conflict) && attempt < MAX_ATTEMPTS => {
                before = selection::get(&context.client, resource.kind, &resource.namespace, &resource.name).await?;
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(None)
}

/// The pod template of an object, if its kind has one.
pub fn pod_template(object: &mut Object) -> Option<&mut squall_api::core::v1::PodTemplateSpec> {
    match object {
        Object::Deployment(deployment) => Some(&mut deployment.spec.template),
        Object::ReplicaSet(set) => Some(&mut set.spec.template),
        Object::ReplicationController(controller) => controller.spec.template.as_mut(),
        _ => None,
    }
}

/// Applies `change` to the pod spec of an object of any kind. Returns whether the spec changed.
pub fn change_pod_spec(
    object: &mut Object,
    change: impl FnOnce(&mut PodSpec) -> Result<(), Failure>,
) -> Result<bool, Failure> {
    let no_containers = Failure::error(format!("{} has no containers", named(object)));
    let spec = match object {
        Object::Pod(pod) => Some(&mut pod.spec),
        Object::Kept(schema_defined) => return change_schema_defined_spec(schema_defined, change, no_containers),
        other => pod_template(other).map(|template| &mut template.spec),
    };
    let spec = spec.ok_or(no_containers)?;
    let before = spec.clone();
    change(spec)?;
    Ok(*spec != before)
}

/// Applies `change` to the pod spec of a schema-defined kind, such as a StatefulSet. Such a kind is stored as JSON
/// instead of a Rust type.
fn change_schema_defined_spec(
    object: &mut SchemaDefinedObject,
    change: impl FnOnce(&mut PodSpec) -> Result<(), Failure>,
    no_containers: Failure,
) -> Result<bool, Failure> {
    const SPEC_PATHS: [(&str, &str); 2] = [("template", "/spec"), ("jobTemplate", "/spec/template/spec")];
    let found = SPEC_PATHS.into_iter().find_map(|(name, path)| {
        let template = object.at(&format!("spec.{name}"))?.clone();
        let spec: PodSpec = serde_json::from_value(template.pointer(path)?.clone()).ok()?;
        Some((name, path, template, spec))
    });
    let (name, path, mut template, mut spec) = found.ok_or(no_containers)?;
    let before = spec.clone();
    change(&mut spec)?;
    if spec == before {
        return Ok(false);
    }
    if let Some(slot) = template.pointer_mut(path) {
        *slot = serde_json::to_value(spec).map_err(|error| Failure::error(error.to_string()))?;
    }
    object.set_in_spec(name, template);
    Ok(true)
}

/// Whether the kind keeps revisions of its pod template.
pub fn has_revisions(kind: Kind) -> bool {
    let info = kind.info();
    info.group == "apps" && ["Deployment", "StatefulSet", "DaemonSet"].contains(&info.kind)
}
