//! Handles requests in a version other than the storage version. The request's object is converted to the storage
//! version, and the response is converted back to the requested version.

use prost_types::Any;
use squall_api::apply::Manager;
use squall_api::decode::Decoded;
use squall_api::error::Reason;
use squall_api::field::Errors;
use squall_api::metav1::v1::Time;
use squall_api::patch::Patch;
use squall_api::{Error, Object};

use super::Handlers;
use super::slow_path::{MAX_ATTEMPTS, ResourcePair};
use crate::admission;
use crate::conversion::{convert_entries, convert_one};
use crate::registry::{ListOptions, Listing, Reply, Selection, create_on_update};
use crate::request::{Ownership, ResourceRef, Subresource, WriteOptions};

/// A change of an object in the version of the request.
pub(super) enum Change<'a> {
    Replace(&'a Decoded),
    Patch(&'a Patch),
    Apply { config: &'a serde_json::Value, on_conflict: squall_api::apply::OnConflict },
}

impl Handlers {
    /// Returns an object in the version of the request.
    pub(super) async fn get_converted(
        &self,
        resource: &ResourceRef,
        stored: &ResourceRef,
        version: &str,
    ) -> Result<Any, Error> {
        let found = self.registry.get(stored, version).await?;
        // The object is often already stored in the requested version.
        if stored.subresource == Subresource::Scale
            || (resource.kind == stored.kind && found.type_url == resource.kind.type_url())
        {
            return Ok(found);
        }
        self.convert_response(resource, stored, &found).await
    }

    /// Lists objects in the version of the request.
    pub(super) async fn list_converted(
        &self,
        resource: &ResourceRef,
        stored: &ResourceRef,
        selection: &Selection,
        options: &ListOptions<'_>,
    ) -> Result<Listing, Error> {
        let mut listing = self.registry.list(selection, options).await?;
        let served = resource.served();
        listing.entries = convert_entries(&self.registry, listing.entries, &stored.served(), &served).await?;
        Ok(Listing { served, ..listing })
    }

    /// Converts a response object to the requested version.
    async fn convert_response(&self, resource: &ResourceRef, stored: &ResourceRef, any: &Any) -> Result<Any, Error> {
        Ok(self.decode_and_convert(resource, stored, any).await?.to_any())
    }

    /// Decodes a stored object and converts it to the version of `resource`.
    pub(super) async fn decode_and_convert(
        &self,
        resource: &ResourceRef,
        stored: &ResourceRef,
        any: &Any,
    ) -> Result<Object, Error> {
        let mut object = Object::from_any(any)?;
        // The object may be stored in an older version with a different schema.
        if object.kind() == stored.kind {
            object.attach_version(stored.version.as_ref());
        }
        self.convert(object, resource).await
    }

    async fn convert(&self, object: Object, to: &ResourceRef) -> Result<Object, Error> {
        convert_one(&self.registry, object, &to.served()).await
    }

    /// Validates a custom object against the schema of its own version, and converts it to the storage version.
    pub(super) async fn for_storage(&self, resources: ResourcePair<'_>, new: Decoded) -> Result<Decoded, Error> {
        let Decoded { object, warnings } = new;
        if object.kind() == resources.stored.kind {
            return Ok(Decoded { object, warnings });
        }
        let mut errors = Errors::default();
        if object.kind().is_custom() {
            object.validate(&mut errors);
        }
        if !errors.is_empty() {
            return Err(Error::invalid(object.kind(), &object.meta().name, &errors));
        }
        let object = self.convert(object, resources.stored).await?;
        self.validate_event(resources.requested, &object).await?;
        Ok(Decoded { object, warnings })
    }

    /// Converts a reply to the requested version.
    pub(super) async fn convert_reply(&self, resources: ResourcePair<'_>, reply: Reply) -> Result<Reply, Error> {
        if reply.object.type_url == resources.requested.kind.type_url() {
            return Ok(reply);
        }
        Ok(Reply {
            object: self.convert_response(resources.requested, resources.stored, &reply.object).await?,
            ..reply
        })
    }

    /// Replaces or patches an object, or applies a configuration to it, in the version of the request.
    pub(super) async fn change_slow(
        &self,
        resources: ResourcePair<'_>,
        change: &Change<'_>,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let options = match change {
            Change::Replace(_) | Change::Patch(_) => options.clone(),
            Change::Apply { .. } => WriteOptions { ownership: Ownership::AlreadyRecorded, ..options.clone() },
        };
        let mut last_error = None;
        for _ in 0..MAX_ATTEMPTS {
            match self.try_change(resources, change, &options).await {
                Err(error) if error.is(Reason::Conflict) => last_error = Some(error),
                other => return other,
            }
        }
        Err(last_error.unwrap_or_else(|| Error::modified(resources.requested.kind, &resources.requested.name)))
    }

    async fn try_change(
        &self,
        resources: ResourcePair<'_>,
        change: &Change<'_>,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let ResourcePair { requested: resource, stored } = resources;
        let whole = stored.with_subresource(Subresource::Whole);
        let old = match (self.registry.get(&whole, "").await, change) {
            (Err(error), Change::Apply { config, .. })
                if error.is(Reason::NotFound) && resource.subresource.is_whole() =>
            {
                options.create_denied.clone().map_or(Ok(()), Err)?;
                let now = Time::from_timestamp(self.registry.now());
                let manager = Manager { name: &options.field_manager, subresource: "", now };
                let new = admission::apply_create(resource, config, manager, options.validation)?;
                return self.create_slow(resources, new, options).await;
            }
            (Err(error), Change::Replace(new)) if error.is(Reason::NotFound) => {
                create_on_update(resource, &new.object, error)?;
                options.create_denied.clone().map_or(Ok(()), Err)?;
                let mut new = Decoded::clone(new);
                new.object.meta_mut().resource_version.clear();
                return self.create_slow(resources, new, options).await;
            }
            (found, _) => Object::from_any(&self.convert_response(resource, &whole, &found?).await?)?,
        };
        let mut old = old;
        old.attach_version(resource.version.as_ref());
        let mut new = match change {
            Change::Replace(new) => based_on(Decoded::clone(new), &old)?,
            Change::Patch(patch) => admission::patch(&old, patch, options.validation)?,
            Change::Apply { config, on_conflict } => {
                let now = Time::from_timestamp(self.registry.now());
                let manager = Manager { name: &options.field_manager, subresource: resource.subresource.as_str(), now };
                admission::apply(&old, config, manager, *on_conflict, options.validation)?
            }
        };
        self.registry.record_owner(Some(&old), &mut new.object, resource, options);
        self.update_slow(resources, new, &WriteOptions { ownership: Ownership::AlreadyRecorded, ..options.clone() })
            .await
    }
}

/// Makes a replacement conditional on the version of `old`, from which its field ownership is computed.
fn based_on(mut new: Decoded, old: &Object) -> Result<Decoded, Error> {
    let version = &mut new.object.meta_mut().resource_version;
    if !version.is_empty() && *version != old.meta().resource_version {
        squall_api::meta::parse_resource_version(version)?;
        return Err(Error::modified(old.kind(), &old.meta().name));
    }
    version.clone_from(&old.meta().resource_version);
    Ok(new)
}
