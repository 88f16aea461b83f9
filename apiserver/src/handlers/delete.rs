//! The verbs that delete objects.

use squall_api::error::Reason;
use squall_api::{Error, metav1};

use super::slow_path::ResourcePair;
use super::tapped::{DryRun, RequestPayload};
use super::traced::start_write_span;
use super::{Handlers, ListQuery};
use crate::admission::DeleteOptions;
use crate::authorization::Verb;
use crate::conversion::storage_resource;
use crate::registry::{Listing, Reply, decode_stored};
use crate::request::{ResourceRef, WriteOptions};

/// The options and preconditions of a delete.
#[derive(Debug, Clone, Default)]
pub struct DeleteRequest {
    /// Grace period, propagation policy and required uid.
    pub options: DeleteOptions,
    /// Required resource version; empty for any.
    pub version: String,
}

impl From<metav1::v1::DeleteOptions> for DeleteRequest {
    fn from(given: metav1::v1::DeleteOptions) -> Self {
        let required = given.preconditions.unwrap_or_default();
        // `orphanDependents` is the older form of the propagation policy.
        let older = given.orphan_dependents.map(|orphan| if orphan { "Orphan" } else { "Background" }.to_owned());
        let options = DeleteOptions {
            grace_period: given.grace_period_seconds,
            propagation: given.propagation_policy.or(older).unwrap_or_default(),
            uid: required.uid.unwrap_or_default(),
        };
        Self { options, version: required.resource_version.unwrap_or_default() }
    }
}

impl Handlers {
    /// Deletes an object, or marks it for deletion.
    pub async fn delete(
        &self,
        resource: &ResourceRef,
        delete_request: &DeleteRequest,
        options: WriteOptions,
    ) -> Result<Reply, Error> {
        let (options, _span) = start_write_span("delete", resource, options);
        let guard =
            self.start_request(Verb::Delete, resource, RequestPayload::Nothing, DryRun(options.dry_run)).await?;
        let options = self.with_caller(options);
        guard
            .finish(self.write_once(&options, || self.delete_authorized(resource, delete_request, &options)).await)
            .await
    }

    async fn delete_authorized(
        &self,
        resource: &ResourceRef,
        delete_request: &DeleteRequest,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        match self.slow_path_resource(resource)? {
            Some(stored) => {
                Box::pin(self.delete_slow(ResourcePair::new(resource, &stored), delete_request, options)).await
            }
            None => self.registry.delete(resource, &delete_request.options, &delete_request.version, options).await,
        }
    }

    /// Deletes the objects of a collection one after the other, and returns them as they were before the deletion.
    pub async fn delete_collection(
        &self,
        resource: &ResourceRef,
        query: &ListQuery,
        delete_request: &DeleteRequest,
        options: WriteOptions,
    ) -> Result<Listing, Error> {
        let guard = self
            .start_request(Verb::DeleteCollection, resource, RequestPayload::Query(query), DryRun(options.dry_run))
            .await?;
        guard.finish(self.delete_all(resource, query, delete_request, options).await).await
    }

    async fn delete_all(
        &self,
        resource: &ResourceRef,
        query: &ListQuery,
        delete_request: &DeleteRequest,
        options: WriteOptions,
    ) -> Result<Listing, Error> {
        // The request ID covers the whole request. If each delete used it, all but the first would look like retries.
        let options = WriteOptions { request_id: None, is_repeatable: false, ..self.with_caller(options) };
        let reader = Self::new(self.registry.clone(), squall_server::identity::Caller::server());
        let listing = reader.list(resource, query, usize::MAX).await?;
        let mut deleted = Vec::new();
        for entry in &listing.entries {
            let object = decode_stored(resource, entry)?;
            let meta = object.meta();
            let target = ResourceRef { namespace: meta.namespace.clone(), name: meta.name.clone(), ..resource.clone() };
            // The reply is discarded, so it need not be converted to the requested version.
            let target = storage_resource(&self.registry, &target)?.unwrap_or(target);
            match self.delete_authorized(&target, delete_request, &options).await {
                Ok(_) => deleted.push(entry.clone()),
                // Another request deleted it first.
                Err(error) if error.is(Reason::NotFound) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(Listing { entries: deleted, ..listing })
    }
}
