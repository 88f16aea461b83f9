//! The slow path for writes that need version conversion or dynamic admission. Objects are converted to the storage
//! version, and responses back to the requested version. Webhooks and policies see an object as it would be stored.
//!
//! Most clusters need neither. Their writes take the fast path, whose futures do not include the state of this one.

use squall_api::decode::Decoded;
use squall_api::error::Reason;
use squall_api::{Error, Object};
use uuid::Uuid;

use super::{Deleting, Handlers, numbered};
use crate::conversion::stored;
use crate::dynamic_admission::{Admission, Operation, Pair, Request, has_say};
use crate::registry::{Reply, create_on_update, in_place};
use crate::request::{ResourceRef, Subresource, WriteOptions};
use crate::store::RequestId;

/// A resource in both the requested version and the storage version.
#[derive(Clone, Copy)]
pub(super) struct Both<'a> {
    pub(super) requested: &'a ResourceRef,
    pub(super) stored: &'a ResourceRef,
}

impl<'a> Both<'a> {
    pub(super) fn of(requested: &'a ResourceRef, stored: &'a ResourceRef) -> Self {
        Self { requested, stored }
    }
}

impl Handlers {
    /// Returns the resource in its storage version if a write to it needs the slow path.
    pub(super) fn detour(&self, resource: &ResourceRef) -> Result<Option<ResourceRef>, Error> {
        // The registry itself converts objects that are stored in an older version.
        match stored(&self.registry, resource)?.filter(|stored| stored.kind != resource.kind) {
            None if has_say(&self.registry, resource.kind) => Ok(Some(resource.clone())),
            stored => Ok(stored),
        }
    }

    /// Starts dynamic admission for a request.
    fn admission<'a>(
        &'a self,
        of: Both<'a>,
        operation: Operation,
        options: &'a WriteOptions,
    ) -> Result<Admission<'a>, Error> {
        Admission::new(&self.registry, Request { operation, resource: of.requested, options }, of.stored)
    }

    /// Creates an object.
    pub(super) async fn create_admitted(
        &self,
        of: Both<'_>,
        new: Decoded,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let mut new = self.for_storage(of, new).await?;
        if !has_say(&self.registry, of.stored.kind) {
            return self.answer(of, self.registry.create(of.stored, new, options).await?).await;
        }
        // The dry run and the real write must generate the same name and UID.
        let id = options.request_id.unwrap_or_else(|| Uuid::new_v4().into_bytes());
        let options = &WriteOptions { request_id: Some(id), uid: Some(Uuid::new_v4()), ..options.clone() };
        let mut admission = self.admission(of, Operation::Create, options)?;
        if new.object.meta().namespace.is_empty() {
            new.object.meta_mut().namespace.clone_from(&of.stored.namespace);
        }
        if let Some(object) = admission.mutate(Some(new.object.clone()), None).await? {
            new.object = object;
        }
        match self.registry.create(of.stored, new.clone(), &dry(options)).await {
            Ok(trial) => {
                admission.validate(Pair { new: Some(&self.object(of.stored, &trial)?), old: None }).await?;
            }
            // A retried request conflicts with its own object, and gets the response of the first attempt.
            Err(error) if error.is(Reason::AlreadyExists) && self.registry.has_created(id).await? => {}
            Err(error) => return Err(error),
        }
        let reply = self.registry.create(of.stored, new, options).await?;
        self.answer(of, warned(reply, admission)).await
    }

    /// Replaces an object or its status.
    pub(super) async fn update_admitted(
        &self,
        of: Both<'_>,
        new: Decoded,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let new = self.for_storage(of, new).await?;
        let reply = match has_say(&self.registry, of.stored.kind) {
            true => self.update_reviewed(of, new, options).await?,
            false => self.registry.update(of.stored, new, options).await?,
        };
        self.answer(of, reply).await
    }

    /// Updates an object with dynamic admission. Retries if the object changes during admission, unless the client
    /// specified a resource version.
    async fn update_reviewed(&self, of: Both<'_>, mut new: Decoded, options: &WriteOptions) -> Result<Reply, Error> {
        let id = options.request_id.unwrap_or_else(|| Uuid::new_v4().into_bytes());
        if options.request_id.is_some()
            && let Some(reply) = self.registry.answered(of.stored, tries(id)).await?
        {
            return Ok(reply);
        }
        in_place(&mut new.object, of.stored)?;
        let is_bound = !new.object.meta().resource_version.is_empty();
        let mut last = None;
        for id in tries(id) {
            let options = WriteOptions { request_id: Some(id), ..options.clone() };
            match self.try_update(of, new.clone(), &options).await {
                Err(error) if error.is(Reason::Conflict) && !is_bound => last = Some(error),
                other => return other,
            }
        }
        Err(last.unwrap_or_else(|| Error::modified(of.stored.kind, &of.stored.name)))
    }

    async fn try_update(&self, of: Both<'_>, mut new: Decoded, options: &WriteOptions) -> Result<Reply, Error> {
        let mut admission = self.admission(of, Operation::Update, options)?;
        let old = match self.registry.get(&of.stored.part(Subresource::Whole), "").await {
            Ok(any) => self.read_out(of.stored, of.stored, &any).await?,
            Err(error) if error.is(Reason::NotFound) => {
                create_on_update(of.stored, &new.object, error)?;
                options.no_creation.clone().map_or(Ok(()), Err)?;
                new.object.meta_mut().resource_version.clear();
                return self.create_admitted(of, new, options).await;
            }
            Err(error) => return Err(error),
        };
        if let Some(object) = admission.mutate(Some(new.object.clone()), Some(&old)).await? {
            new.object = object;
        }
        if new.object.meta().resource_version.is_empty() {
            // The admission decision is only valid for this version of the object.
            new.object.meta_mut().resource_version.clone_from(&old.meta().resource_version);
        }
        let trial = self.registry.update(of.stored, new.clone(), &dry(options)).await?;
        admission.validate(Pair { new: Some(&self.object(of.stored, &trial)?), old: Some(&old) }).await?;
        let reply = self.registry.update(of.stored, new, options).await?;
        Ok(warned(reply, admission))
    }

    /// Deletes an object.
    pub(super) async fn delete_admitted(
        &self,
        of: Both<'_>,
        how: &Deleting,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let reply = match has_say(&self.registry, of.stored.kind) {
            true => self.delete_reviewed(of, how, options).await?,
            false => self.registry.delete(of.stored, &how.options, &how.version, options).await?,
        };
        self.answer(of, reply).await
    }

    async fn delete_reviewed(&self, of: Both<'_>, how: &Deleting, options: &WriteOptions) -> Result<Reply, Error> {
        if let Some(id) = options.request_id
            && let Some(reply) = self.registry.answered(of.stored, std::iter::once(id)).await?
        {
            return Ok(reply);
        }
        let mut admission = self.admission(of, Operation::Delete, options)?;
        let old = self.registry.get(of.stored, "").await?;
        let old = self.read_out(of.stored, of.stored, &old).await?;
        admission.mutate(None, Some(&old)).await?;
        admission.validate(Pair { new: None, old: Some(&old) }).await?;
        let reply = self.registry.delete(of.stored, &how.options, &how.version, options).await?;
        Ok(warned(reply, admission))
    }

    fn object(&self, stored: &ResourceRef, reply: &Reply) -> Result<Object, Error> {
        let mut decoded = Object::from_any(&reply.object)?;
        decoded.follow(stored.version.as_ref());
        Ok(decoded)
    }
}

/// The maximum number of attempts when the object keeps changing concurrently.
const ATTEMPTS: usize = 5;

/// Returns the request IDs for the attempts of a request. A retried request gets the same IDs.
pub(super) fn tries(id: RequestId) -> impl Iterator<Item = RequestId> {
    (0..ATTEMPTS).map(move |number| numbered(id, number))
}

fn dry(options: &WriteOptions) -> WriteOptions {
    WriteOptions { dry_run: true, ..options.clone() }
}

fn warned(mut reply: Reply, admission: Admission<'_>) -> Reply {
    reply.warnings.extend(admission.warnings);
    reply
}
