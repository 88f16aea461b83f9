//! The slow path for writes that need version conversion or dynamic admission. Objects are converted to the storage
//! version, and responses are converted back to the requested version. Webhooks and policies see an object as it would
//! be stored.
//!
//! Most clusters need neither conversion nor dynamic admission, so their writes take the fast path. The slow path's
//! futures are boxed, so that they do not enlarge the futures of the fast path.

use squall_api::decode::Decoded;
use squall_api::error::Reason;
use squall_api::{Error, Object};
use uuid::Uuid;

use super::{DeleteRequest, Handlers};
use crate::conversion::storage_resource;
use crate::dynamic_admission::{Admission, ObjectPair, Operation, Request, may_apply};
use crate::registry::{Reply, create_on_update, default_name_and_namespace, default_namespace};
use crate::request::{Ownership, ResourceRef, Subresource, WriteOptions};

/// A resource in both the requested version and the storage version.
#[derive(Clone, Copy)]
pub(super) struct ResourcePair<'a> {
    pub(super) requested: &'a ResourceRef,
    pub(super) stored: &'a ResourceRef,
}

impl<'a> ResourcePair<'a> {
    pub(super) fn new(requested: &'a ResourceRef, stored: &'a ResourceRef) -> Self {
        Self { requested, stored }
    }
}

impl Handlers {
    /// Returns the resource in its storage version if a write to it needs the slow path. Returns `None` for the fast
    /// path.
    pub(super) fn slow_path_resource(&self, resource: &ResourceRef) -> Result<Option<ResourceRef>, Error> {
        // A request in the storage version needs no conversion here. If the stored object has an older version, the
        // registry converts it.
        match storage_resource(&self.registry, resource)?.filter(|stored| stored.kind != resource.kind) {
            None if may_apply(&self.registry, resource.kind) => Ok(Some(resource.clone())),
            stored => Ok(stored),
        }
    }

    /// Starts dynamic admission for a request.
    fn admission<'a>(
        &'a self,
        resources: ResourcePair<'a>,
        operation: Operation,
        options: &'a WriteOptions,
    ) -> Result<Admission<'a>, Error> {
        Admission::new(&self.registry, Request { operation, resource: resources.requested, options }, resources.stored)
    }

    /// Creates an object.
    pub(super) async fn create_slow(
        &self,
        resources: ResourcePair<'_>,
        mut new: Decoded,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        self.registry.record_owner(None, &mut new.object, resources.requested, options);
        let options = &WriteOptions { ownership: Ownership::AlreadyRecorded, ..options.clone() };
        let mut new = self.for_storage(resources, new).await?;
        if !may_apply(&self.registry, resources.stored.kind) {
            return self.convert_reply(resources, self.registry.create(resources.stored, new, options).await?).await;
        }
        // The dry run and the real write must generate the same name and UID.
        let id = options.request_id.unwrap_or_else(|| Uuid::new_v4().into_bytes());
        let options = &WriteOptions { request_id: Some(id), uid: Some(Uuid::new_v4()), ..options.clone() };
        let mut admission = self.admission(resources, Operation::Create, options)?;
        default_namespace(&mut new.object, &resources.stored.namespace)?;
        self.registry.check_namespace(&new.object).await?;
        self.registry.apply_account(&mut new.object).await?;
        let admitted = self.registry.before_webhooks(&new.object, &options.caller).await;
        if let Some(object) = admission.mutate(Some(admitted), None).await? {
            new.object = object;
        }
        let dry_run = self.registry.create(resources.stored, new.clone(), &as_dry_run(options)).await?;
        admission
            .validate(ObjectPair { new: Some(&self.decode_reply(resources.stored, &dry_run)?), old: None })
            .await?;
        let reply = self.registry.create(resources.stored, new, options).await?;
        self.convert_reply(resources, with_warnings(reply, admission)).await
    }

    /// Replaces an object or its status.
    pub(super) async fn update_slow(
        &self,
        resources: ResourcePair<'_>,
        new: Decoded,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let new = self.for_storage(resources, new).await?;
        let reply = match may_apply(&self.registry, resources.stored.kind) {
            true => self.update_with_admission(resources, new, options).await?,
            false => self.registry.update(resources.stored, new, options).await?,
        };
        self.convert_reply(resources, reply).await
    }

    /// Updates an object with dynamic admission. Retries if the object changes during admission, unless the client
    /// specified a resource version.
    async fn update_with_admission(
        &self,
        resources: ResourcePair<'_>,
        mut new: Decoded,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        default_name_and_namespace(&mut new.object, resources.stored)?;
        let has_precondition = !new.object.meta().resource_version.is_empty();
        let mut last_error = None;
        for _ in 0..MAX_ATTEMPTS {
            match self.try_update(resources, new.clone(), options).await {
                Err(error) if error.is(Reason::Conflict) && !has_precondition => last_error = Some(error),
                other => return other,
            }
        }
        Err(last_error.unwrap_or_else(|| Error::modified(resources.stored.kind, &resources.stored.name)))
    }

    async fn try_update(
        &self,
        resources: ResourcePair<'_>,
        mut new: Decoded,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let mut admission = self.admission(resources, Operation::Update, options)?;
        let old = match self.registry.get(&resources.stored.with_subresource(Subresource::Whole), "").await {
            Ok(any) => self.decode_and_convert(resources.stored, resources.stored, &any).await?,
            Err(error) if error.is(Reason::NotFound) => {
                create_on_update(resources.stored, &new.object, error)?;
                options.create_denied.clone().map_or(Ok(()), Err)?;
                new.object.meta_mut().resource_version.clear();
                return self.create_slow(resources, new, options).await;
            }
            Err(error) => return Err(error),
        };
        if let Some(object) = admission.mutate(Some(new.object.clone()), Some(&old)).await? {
            new.object = object;
        }
        if new.object.meta().resource_version.is_empty() {
            // Admission saw this resource version of the object, so the write must fail if the object has changed
            // since.
            new.object.meta_mut().resource_version.clone_from(&old.meta().resource_version);
        }
        let dry_run = self.registry.update(resources.stored, new.clone(), &as_dry_run(options)).await?;
        admission
            .validate(ObjectPair { new: Some(&self.decode_reply(resources.stored, &dry_run)?), old: Some(&old) })
            .await?;
        let reply = self.registry.update(resources.stored, new, options).await?;
        Ok(with_warnings(reply, admission))
    }

    /// Deletes an object.
    pub(super) async fn delete_slow(
        &self,
        resources: ResourcePair<'_>,
        delete_request: &DeleteRequest,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let reply = match may_apply(&self.registry, resources.stored.kind) && !self.has_written(options) {
            true => self.delete_with_admission(resources, delete_request, options).await?,
            false => {
                self.registry
                    .delete(resources.stored, &delete_request.options, &delete_request.version, options)
                    .await?
            }
        };
        self.convert_reply(resources, reply).await
    }

    async fn delete_with_admission(
        &self,
        resources: ResourcePair<'_>,
        delete_request: &DeleteRequest,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let mut admission = self.admission(resources, Operation::Delete, options)?;
        let old = self.registry.get(resources.stored, "").await?;
        let old = self.decode_and_convert(resources.stored, resources.stored, &old).await?;
        admission.mutate(None, Some(&old)).await?;
        admission.validate(ObjectPair { new: None, old: Some(&old) }).await?;
        let reply =
            self.registry.delete(resources.stored, &delete_request.options, &delete_request.version, options).await?;
        Ok(with_warnings(reply, admission))
    }

    fn decode_reply(&self, stored: &ResourceRef, reply: &Reply) -> Result<Object, Error> {
        let mut decoded = Object::from_any(&reply.object)?;
        decoded.attach_version(stored.version.as_ref());
        Ok(decoded)
    }
}

/// The maximum number of attempts when the object keeps changing concurrently.
pub(super) const MAX_ATTEMPTS: usize = 5;

fn as_dry_run(options: &WriteOptions) -> WriteOptions {
    WriteOptions { dry_run: true, ..options.clone() }
}

fn with_warnings(mut reply: Reply, admission: Admission<'_>) -> Reply {
    reply.warnings.extend(admission.warnings);
    reply
}
