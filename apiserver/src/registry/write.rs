//! The verbs that change objects. Each verb supplies a pure decision function to the read-modify-write loop in
//! `change`.

use prost::Message;
use prost_types::Any;
use serde_json::Value;
use squall_api::apply::{Manager, OnConflict};
use squall_api::autoscaling::v1::Scale;
use squall_api::core::v1::Binding;
use squall_api::decode::Decoded;
use squall_api::error::Reason;
use squall_api::meta::uid_mismatch;
use squall_api::metav1::v1::Time;
use squall_api::patch::Patch;
use squall_api::{Error, Kind, Object};
use squall_proto::TYPE_PREFIX;

use super::change::{ChangeOutcome, ChangeRequest, Decision, Effect, ReadFrom};
use super::{Registry, decode_stored};
use crate::admission::{self, CreateContext};
use crate::keys;
use crate::request::{Ownership, ResourceRef, Subresource, WriteOptions};

/// The reply to a write.
#[derive(Debug)]
pub struct Reply {
    /// The object as the write stored it, or as it was before its removal.
    pub object: Any,
    /// Messages for the user.
    pub warnings: Vec<String>,
    /// Whether the object is gone.
    pub deleted: bool,
    /// Whether the object is new.
    pub created: bool,
    /// Whether the write found nothing to change.
    pub is_unchanged: bool,
}

impl Reply {
    pub(super) fn new(outcome: &ChangeOutcome, warnings: Vec<String>) -> Self {
        let is_unchanged = outcome.effect == Effect::Unchanged;
        Self { object: outcome.object.to_any(), warnings, deleted: false, created: false, is_unchanged }
    }
}

impl Registry {
    /// Creates an object.
    pub async fn create(
        &self,
        resource: &ResourceRef,
        decoded: Decoded,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        if !resource.subresource.is_whole() {
            return Err(resource.unsupported_verb("create"));
        }
        if resource.version.as_ref().is_some_and(|version| version.is_terminating()) {
            return Err(Error::terminating_definition(resource.kind));
        }
        let Decoded { mut object, mut warnings } = decoded;
        default_namespace(&mut object, &resource.namespace)?;
        self.check_namespace(&object).await?;
        warnings.extend(admission::clean_metadata(&mut object, None));
        self.record_owner(None, &mut object, resource, options);
        self.admit(&mut object, &options.caller).await?;
        let named = ResourceRef { name: object.meta().name.clone(), ..resource.clone() };
        let request = ChangeRequest { resource: &named, options, read_from: ReadFrom::None, version: "" };
        let mut plugin_warnings = Vec::new();
        let created = self.change(&request, |_, context| {
            let create_context = CreateContext {
                uid: context.uid.clone(),
                now: context.now,
                seed: context.seed,
                dry_run: options.dry_run,
            };
            let new = admission::create(object.clone(), &create_context)?;
            plugin_warnings = self.run_plugins(&resource.subresource, &options.caller, None, &new)?;
            Ok(new.into())
        });
        match created.await {
            Ok(outcome) => {
                warnings.extend(outcome.object.warnings(None));
                warnings.extend(plugin_warnings);
                Ok(Reply { created: true, ..Reply::new(&outcome, warnings) })
            }
            // No attempt found a free name.
            Err(error) if error.is(Reason::AlreadyExists) && object.meta().name.is_empty() => {
                Err(Error::already_exists(resource.kind, &object.meta().generate_name))
            }
            Err(error) => Err(error),
        }
    }

    /// Replaces an object or its status. Creates a missing object, for kinds that allow it.
    pub async fn update(
        &self,
        resource: &ResourceRef,
        decoded: Decoded,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let mut new = decoded;
        let object = &mut new.object;
        let mut warnings = Vec::new();
        default_name_and_namespace(object, resource)?;
        let version = object.meta().resource_version.clone();
        let request = ChangeRequest { resource, options, read_from: ReadFrom::Local, version: &version };
        let result = self.change_existing(&request, |old| {
            let admitted = admit_update(self, &request, "update", new.clone(), old)?;
            warnings = admitted.warnings;
            Ok(admitted.object)
        });
        match result.await {
            Err(error) if error.is(Reason::NotFound) => {
                create_on_update(resource, &new.object, error)?;
                authorize_create(options)?;
                new.object.meta_mut().resource_version.clear();
                Box::pin(self.create(resource, new, options)).await
            }
            other => other.map(|outcome| Reply::new(&outcome, warnings)),
        }
    }

    /// Applies a patch to an object, its status or its scale.
    pub async fn patch(&self, resource: &ResourceRef, patch: &Patch, options: &WriteOptions) -> Result<Reply, Error> {
        let mut warnings = Vec::new();
        let request = ChangeRequest { resource, options, read_from: ReadFrom::Local, version: "" };
        let patched = self.change_existing(&request, |old| {
            if resource.subresource == Subresource::Scale {
                let mut scale =
                    admission::scale_of(&mut old.clone()).ok_or_else(|| resource.unsupported_verb("patch"))?;
                warnings = admission::patch_scale(&mut scale, patch, options.validation)?;
                return self.admit_scale(resource, &scale, old, options);
            }
            let decoded = admission::patch(old, patch, options.validation)?;
            let admitted = admit_update(self, &request, "patch", decoded, old)?;
            warnings = admitted.warnings;
            Ok(admitted.object)
        });
        let outcome = patched.await?;
        reply_for(resource, outcome, warnings)
    }

    /// Sets the number of replicas.
    pub async fn update_scale(
        &self,
        resource: &ResourceRef,
        scale: &Scale,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let request =
            ChangeRequest { resource, options, read_from: ReadFrom::Local, version: &scale.metadata.resource_version };
        let outcome = self.change_existing(&request, |old| self.admit_scale(resource, scale, old, options)).await?;
        reply_for(resource, outcome, Vec::new())
    }

    fn admit_scale(
        &self,
        resource: &ResourceRef,
        scale: &Scale,
        old: &Object,
        options: &WriteOptions,
    ) -> Result<Object, Error> {
        let version = &scale.metadata.resource_version;
        if !admission::is_unconditional(version) && *version != old.meta().resource_version {
            return Err(Error::modified(old.kind(), &old.meta().name));
        }
        admission::check_scale(scale, old)?;
        let mut new = admission::set_scale(old, scale.spec.replicas)?;
        self.record_owner(Some(old), &mut new, resource, options);
        Ok(new)
    }

    /// Applies a configuration to an object and creates the object if it is missing.
    pub async fn apply(
        &self,
        resource: &ResourceRef,
        config: &Value,
        on_conflict: OnConflict,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let write_options = WriteOptions { ownership: Ownership::AlreadyRecorded, ..options.clone() };
        let manager = |now| Manager {
            name: &options.field_manager,
            subresource: resource.subresource.as_str(),
            now: Time::from_timestamp(now),
        };
        let mut warnings = Vec::new();
        let request = ChangeRequest { resource, options: &write_options, read_from: ReadFrom::Local, version: "" };
        let applied = self.change(&request, |old, context| {
            let old = require_existing(old, resource)?;
            let decoded = admission::apply(old, config, manager(context.now), on_conflict, options.validation)?;
            let admitted = admit_update(self, &request, "apply", decoded, old)?;
            warnings = admitted.warnings;
            Ok(admitted.object.into())
        });
        match applied.await {
            Err(error) if error.is(Reason::NotFound) && resource.subresource.is_whole() => {
                authorize_create(options)?;
                let decoded = admission::apply_create(resource, config, manager(self.now()), options.validation)?;
                self.create(resource, decoded, &write_options).await
            }
            other => other.map(|changed| Reply::new(&changed, warnings)),
        }
    }

    /// Applies a `Scale` with server-side apply, so that the replica count gets a field manager like any other field.
    pub async fn apply_scale(
        &self,
        resource: &ResourceRef,
        scale: &Value,
        on_conflict: OnConflict,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let write_options = WriteOptions { ownership: Ownership::AlreadyRecorded, ..options.clone() };
        let request = ChangeRequest { resource, options: &write_options, read_from: ReadFrom::Local, version: "" };
        let applied = self.change(&request, |old, context| {
            let old = require_existing(old, resource)?;
            let config = admission::config_from_scale(old, scale);
            let manager =
                Manager { name: &options.field_manager, subresource: "scale", now: Time::from_timestamp(context.now) };
            let decoded = admission::apply(old, &config, manager, on_conflict, options.validation)?;
            Ok(admission::update(decoded.object, old)?.into())
        });
        reply_for(resource, applied.await?, Vec::new())
    }

    /// Binds a pod to a node.
    pub async fn bind(
        &self,
        resource: &ResourceRef,
        binding: &Binding,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        admission::check_binding(resource, binding)?;
        let mut binding = binding.clone();
        self.add_topology_labels(&binding.target.name, &mut binding.metadata.labels)?;
        let request = ChangeRequest {
            resource,
            options,
            read_from: ReadFrom::Local,
            version: &binding.metadata.resource_version,
        };
        let bound = self.change(&request, |old, context| match require_existing(old, resource)? {
            Object::Pod(pod) => Ok(Object::from(admission::apply_binding(pod, &binding, context.now)?).into()),
            _ => Err(resource.unsupported_verb("create")),
        });
        Ok(Reply::new(&bound.await?, Vec::new()))
    }

    /// Changes an existing object with `decide`, and returns the result.
    pub(super) async fn change_existing(
        &self,
        request: &ChangeRequest<'_>,
        mut decide: impl FnMut(&Object) -> Result<Object, Error>,
    ) -> Result<ChangeOutcome, Error> {
        self.change(request, |old, _| decide(require_existing(old, request.resource)?).map(Decision::from)).await
    }

    /// Checks that the object's namespace exists and is not being deleted.
    pub(crate) async fn check_namespace(&self, object: &Object) -> Result<(), Error> {
        let kind = object.kind();
        let meta = object.meta();
        if !kind.info().is_namespaced() {
            return Ok(());
        }
        let key = keys::object(Kind::Namespace, "", &meta.namespace);
        let check = || {
            let state = self.member().view().state();
            let entry = state.get(&key).ok_or_else(|| Error::not_found(Kind::Namespace, &meta.namespace))?;
            match decode_stored(Kind::Namespace, entry)?.meta().deletion_timestamp {
                Some(_) => Err(Error::namespace_terminating(kind, &meta.name, &meta.namespace)),
                None => Ok(()),
            }
        };
        if check().is_ok() {
            return Ok(());
        }
        self.confirm().await?;
        check()
    }
}

/// Returns the stored object, or `NotFound` if there is none.
pub(super) fn require_existing<'a>(old: Option<&'a Object>, resource: &ResourceRef) -> Result<&'a Object, Error> {
    old.ok_or_else(|| Error::not_found(resource.kind, &resource.name))
}

/// Fills in an object's missing namespace from the request path, and fails if the two differ. A cluster-scoped object
/// loses its namespace instead, because Go clients often set one.
pub fn default_namespace(object: &mut Object, namespace: &str) -> Result<(), Error> {
    let is_namespaced = object.kind().info().is_namespaced();
    let meta = object.meta_mut();
    if meta.namespace.is_empty() || !is_namespaced {
        namespace.clone_into(&mut meta.namespace);
    }
    if meta.namespace == namespace {
        return Ok(());
    }
    Err(Error::bad_request("the namespace of the provided object does not match the namespace sent on the request"))
}

/// Fills in an object's missing namespace and name from the request path. Fails if the object has values that differ
/// from the path.
pub fn default_name_and_namespace(object: &mut Object, resource: &ResourceRef) -> Result<(), Error> {
    default_namespace(object, &resource.namespace)?;
    let name = &mut object.meta_mut().name;
    if name.is_empty() {
        resource.name.clone_into(name);
    }
    if *name == resource.name {
        return Ok(());
    }
    Err(Error::bad_request(format!(
        "the name of the object ({name}) does not match the name on the URL ({})",
        resource.name
    )))
}

/// Kubernetes: an update or apply that creates the object also needs the `create` permission.
fn authorize_create(options: &WriteOptions) -> Result<(), Error> {
    options.create_denied.clone().map_or(Ok(()), Err)
}

/// Checks whether a PUT may create a missing object. Kubernetes allows this for some kinds, unless the submitted object
/// has a UID. For other kinds, returns the `missing` error.
pub fn create_on_update(resource: &ResourceRef, new: &Object, missing: Error) -> Result<(), Error> {
    let meta = new.meta();
    match resource.subresource.is_whole() && resource.kind.info().create_on_update {
        false => Err(missing),
        true if meta.uid.is_empty() => Ok(()),
        true => Err(uid_mismatch(resource.kind, meta, &meta.uid, "")),
    }
}

/// Admits an update. Returns the object to store, and all warnings. If the request names a subresource, only that part
/// of `old` is replaced with `new`.
fn admit_update(
    registry: &Registry,
    request: &ChangeRequest<'_>,
    verb: &str,
    new: Decoded,
    old: &Object,
) -> Result<Decoded, Error> {
    let ChangeRequest { resource, options, .. } = *request;
    let Decoded { object: mut new, mut warnings } = new;
    warnings.extend(admission::clean_metadata(&mut new, Some(old)));
    registry.record_owner(Some(old), &mut new, resource, options);
    // The owners change even if the subresource ignores the submitted metadata.
    let owners = std::mem::take(&mut new.meta_mut().managed_fields);
    let object = match resource.subresource {
        Subresource::Whole => {
            let object = admission::update(new, old)?;
            warnings.extend(object.warnings(Some(old)));
            Ok(object)
        }
        Subresource::Status => admission::update_status(new, old),
        Subresource::Approval => admission::approve(new, old),
        Subresource::EphemeralContainers => admission::add_ephemeral(new, old),
        Subresource::Resize => registry.admit_resize(new, old),
        Subresource::Finalize => admission::finalize(new, old),
        Subresource::Scale
        | Subresource::Binding
        | Subresource::Eviction
        | Subresource::Token
        | Subresource::Log
        | Subresource::Streams(_)
        | Subresource::Proxy(_)
        | Subresource::Unknown(_) => Err(resource.unsupported_verb(verb)),
    };
    let mut object = object?;
    object.meta_mut().managed_fields = owners;
    warnings.extend(registry.run_plugins(&resource.subresource, &options.caller, Some(old), &object)?);
    Ok(Decoded { object, warnings })
}

/// Returns the reply to a write of an object or of its scale.
pub(super) fn reply_for(
    resource: &ResourceRef,
    mut outcome: ChangeOutcome,
    warnings: Vec<String>,
) -> Result<Reply, Error> {
    let reply = Reply::new(&outcome, warnings);
    match resource.subresource {
        Subresource::Scale => Ok(Reply { object: scale_any(&mut outcome.object)?, ..reply }),
        _ => Ok(reply),
    }
}

/// Returns the scale of an object, ready to send.
pub(super) fn scale_any(object: &mut Object) -> Result<Any, Error> {
    if let Some(path) = admission::missing_replicas(object) {
        // Kubernetes returns the same error: an object without a replica count has no scale.
        return Err(Error::internal(format!("the spec replicas field {path:?} does not exist")));
    }
    let plural = object.kind().info().plural;
    let scale =
        admission::scale_of(object).ok_or_else(|| Error::method_not_allowed("get", &format!("{plural}/scale")))?;
    Ok(Any { type_url: format!("{TYPE_PREFIX}autoscaling.v1.Scale"), value: scale.encode_to_vec() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn namespace_comes_from_the_request_path() {
        for (kind, in_object, in_path, expected) in [
            (Kind::Namespace, "pond", "", Some("")),
            (Kind::ClusterRole, "pond", "", Some("")),
            (Kind::Pod, "", "pond", Some("pond")),
            (Kind::Pod, "pond", "pond", Some("pond")),
            (Kind::Pod, "lake", "pond", None),
        ] {
            let mut object = Object::decode(kind, &[]).unwrap();
            in_object.clone_into(&mut object.meta_mut().namespace);
            let accepted = default_namespace(&mut object, in_path).is_ok();
            assert_eq!(accepted.then_some(object.meta().namespace.as_str()), expected, "{kind:?} in {in_object:?}");
        }
    }
}
