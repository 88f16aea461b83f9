//! The verbs that change objects.

use bytes::Bytes;
use futures_util::future::{BoxFuture, FutureExt, join_all};
use prost::Message;
use prost_types::Any;
use squall_api::apply::OnConflict;
use squall_api::authentication::v1::TokenRequest;
use squall_api::autoscaling::v1::Scale;
use squall_api::core::v1::Binding;
use squall_api::error::Reason;
use squall_api::field::{Errors, Path};
use squall_api::patch;
use squall_api::policy::v1::Eviction;
use squall_api::{Error, Kind, Object};
use squall_proto::TYPE_PREFIX;

use super::admitted::Both;
use super::tapped::{DryRun, Says};
use super::traced::traced;
use super::versions::Change;
use super::{Body, Handlers, ListQuery, numbered};
use crate::admission::{self, DeleteOptions};
use crate::authorization::{Action, Target, Verb};
use crate::conversion::stored;
use crate::heavy::elsewhere;
use crate::registry::{Reply, decode_stored};
use crate::request::{ResourceRef, Subresource, WriteOptions};
use crate::store::RequestId;

/// A patch as the client sent it.
#[derive(Debug, Clone)]
pub struct PatchBody {
    /// Media type, which selects the patch format.
    pub content_type: String,
    /// Patch document, not decoded yet.
    pub bytes: Bytes,
    /// How a server-side apply handles fields owned by other managers.
    pub on_conflict: OnConflict,
}

/// The options and preconditions of a delete.
#[derive(Debug, Clone, Default)]
pub struct Deleting {
    /// Grace period, propagation policy and required uid.
    pub options: DeleteOptions,
    /// Required resource version; empty for any.
    pub version: String,
}

/// A write in progress. It is boxed because the future is several kilobytes, which every caller would otherwise embed.
type Writing = BoxFuture<'static, Result<Reply, Error>>;

fn no_manager() -> Error {
    let mut errors = Errors::default();
    errors.required(&Path::new("fieldManager"), "is required for apply patch");
    Error::invalid_request("meta.k8s.io", "PatchOptions", &errors)
}

/// The protobuf message name of a `TokenRequest`.
pub const TOKEN_REQUEST: &str = "authentication.v1.TokenRequest";
/// The maximum number of attempts when the CRD changes during a write.
const DEFINITION_ATTEMPTS: usize = 5;
/// Maximum number of events in one call.
const MAX_RECORDED: usize = 256;

impl Handlers {
    /// Runs a write whose body has `bytes` bytes, and retries it if the resource's CRD changed in the meantime. The
    /// store rejects writes that were validated against an outdated CRD.
    async fn write(
        &self,
        resource: &ResourceRef,
        bytes: usize,
        write: impl Fn(Self, ResourceRef) -> Writing,
    ) -> Result<Reply, Error> {
        self.registry.know_roles(resource.kind).await?;
        let mut resource = resource.clone();
        for _ in 1..DEFINITION_ATTEMPTS {
            match self.placed(&resource, bytes, write(self.clone(), resource.clone())).await {
                // After a timeout the write may have been applied, so a retry could apply it twice.
                Err(error) if resource.version.is_some() && !error.is(Reason::Timeout) => {
                    match self.registry.renewed(&resource).await? {
                        Some(renewed) => resource = renewed,
                        None => return Err(error),
                    }
                }
                other => return other,
            }
        }
        self.placed(&resource, bytes, write(self.clone(), resource.clone())).await
    }

    /// Runs a write on this thread, or on the heavy-write thread if it is large.
    async fn placed(&self, resource: &ResourceRef, bytes: usize, write: Writing) -> Result<Reply, Error> {
        match self.registry.heavy_thread(resource, bytes) {
            None => write.await,
            Some(heavy) => {
                let written = elsewhere(heavy, write).await;
                written.unwrap_or_else(|| Err(Error::unavailable("this apiserver is shutting down")))
            }
        }
    }

    /// Creates an object, or binds or evicts a pod.
    pub async fn create(&self, resource: &ResourceRef, body: Body, options: WriteOptions) -> Result<Reply, Error> {
        let (options, _span) = traced("create", resource, options);
        let admitted = self.admit(Verb::Create, resource, Says::Object(&body), DryRun(options.dry_run)).await?;
        let create = |handlers: Self, resource| handlers.create_here(resource, body.clone(), options.clone()).boxed();
        admitted.done(self.write(resource, body.len(), create).await).await
    }

    async fn create_here(self, resource: ResourceRef, body: Body, options: WriteOptions) -> Result<Reply, Error> {
        let options = self.on_behalf(options);
        match resource.subresource {
            Subresource::Binding => self.registry.bind(&resource, &body.message("core.v1.Binding")?, &options).await,
            Subresource::Eviction => {
                let eviction: Eviction = body.message("policy.v1.Eviction")?;
                let given = eviction.delete_options.unwrap_or_default();
                let required = given.preconditions.unwrap_or_default();
                let how = DeleteOptions {
                    grace_period: given.grace_period_seconds,
                    propagation: given.propagation_policy.unwrap_or_default(),
                    uid: required.uid.unwrap_or_default(),
                };
                let version = required.resource_version.unwrap_or_default();
                let dry_run = options.dry_run || !given.dry_run.is_empty();
                self.registry.evict(&resource, &how, &version, &WriteOptions { dry_run, ..options }).await
            }
            Subresource::Token => {
                let requested: TokenRequest = body.message(TOKEN_REQUEST)?;
                let issued = self.registry.issue_token(&resource, requested, self.caller.node()).await?;
                let object = Any { type_url: format!("{TYPE_PREFIX}{TOKEN_REQUEST}"), value: issued.encode_to_vec() };
                Ok(Reply { object, warnings: Vec::new(), deleted: false, created: true })
            }
            Subresource::Whole
            | Subresource::Status
            | Subresource::Approval
            | Subresource::EphemeralContainers
            | Subresource::Scale
            | Subresource::Finalize
            | Subresource::Log
            | Subresource::Streams(_)
            | Subresource::Proxy(_)
            | Subresource::Unknown(_) => self.create_object(&resource, body, &options).await,
        }
    }

    async fn create_object(&self, resource: &ResourceRef, body: Body, options: &WriteOptions) -> Result<Reply, Error> {
        let new = body.object(resource, options.validation)?;
        match self.detour(resource)?.filter(|_| resource.subresource.is_whole()) {
            Some(stored) => Box::pin(self.create_admitted(Both::of(resource, &stored), new, options)).await,
            None => self.registry.create(resource, new, options).await,
        }
    }

    /// Binds the pod named in a Binding, through Kubernetes' legacy `bindings` resource instead of the pod's
    /// subresource.
    pub async fn bind(&self, namespace: &str, body: Body, options: WriteOptions) -> Result<Reply, Error> {
        self.authorize_binding(namespace)?;
        let binding: Binding = body.clone().message("core.v1.Binding")?;
        let pod = ResourceRef::object(Kind::Pod, namespace, &binding.metadata.name).part(Subresource::Binding);
        let (options, _span) = traced("create", &pod, options);
        self.clone().create_here(pod, body, options).await
    }

    /// Returns an error if the caller may not bind pods in a namespace.
    pub fn authorize_binding(&self, namespace: &str) -> Result<(), Error> {
        let target = Target::Resource { group: "", resource: "bindings", subresource: "", namespace, name: "" };
        self.authorize_action(&Action { verb: Verb::Create.as_str(), target })
    }

    /// Creates events concurrently, so that they are written together. Returns the errors of those that failed.
    pub async fn record(&self, namespace: &str, events: Vec<Any>, id: RequestId) -> Result<Vec<Error>, Error> {
        let events_of = ResourceRef::collection(Kind::Event, namespace);
        self.authorize(Verb::Create, &events_of)?;
        if events.len() > MAX_RECORDED {
            return Err(Error::bad_request(format!("at most {MAX_RECORDED} events can be recorded at once")));
        }
        let creations = events.into_iter().enumerate().map(|(number, event)| {
            let options = WriteOptions { request_id: Some(numbered(id, number)), ..WriteOptions::default() };
            let (options, events_of) = (self.on_behalf(options), &events_of);
            async move { self.create_object(events_of, Body::Object(event), &options).await }.boxed()
        });
        let errors: Vec<Error> = join_all(creations).await.into_iter().filter_map(Result::err).collect();
        // The client retries these errors on another member, which recognizes the events that were already created.
        let elsewhere = |error: &&Error| error.is(Reason::ServiceUnavailable) || error.is(Reason::Timeout);
        match errors.iter().find(elsewhere) {
            Some(error) => Err(error.clone()),
            None => Ok(errors),
        }
    }

    /// Replaces an object, its status or its scale.
    pub async fn update(&self, resource: &ResourceRef, body: Body, options: WriteOptions) -> Result<Reply, Error> {
        let (options, _span) = traced("update", resource, options);
        let admitted = self.admit(Verb::Update, resource, Says::Object(&body), DryRun(options.dry_run)).await?;
        let update = |handlers: Self, resource| handlers.update_here(resource, body.clone(), options.clone()).boxed();
        admitted.done(self.write(resource, body.len(), update).await).await
    }

    async fn update_here(self, resource: ResourceRef, body: Body, options: WriteOptions) -> Result<Reply, Error> {
        let resource = self.scaled(resource)?;
        let may_create = resource.subresource.is_whole() && resource.kind.info().create_on_update;
        let options = if may_create { self.creating(&resource, options) } else { self.on_behalf(options) };
        if resource.subresource == Subresource::Scale {
            let scale: Scale = body.message("autoscaling.v1.Scale")?;
            return self.registry.update_scale(&resource, &scale, &options).await;
        }
        let new = body.object(&resource, options.validation)?;
        match self.detour(&resource)? {
            Some(stored) => Box::pin(self.update_admitted(Both::of(&resource, &stored), new, &options)).await,
            None => self.registry.update(&resource, new, &options).await,
        }
    }

    /// Returns the resource to write to. A scale is written in the storage version of its object.
    fn scaled(&self, resource: ResourceRef) -> Result<ResourceRef, Error> {
        match resource.subresource {
            Subresource::Scale => Ok(stored(&self.registry, &resource)?.unwrap_or(resource)),
            _ => Ok(resource),
        }
    }

    /// Patches an object.
    pub async fn patch(&self, resource: &ResourceRef, body: PatchBody, options: WriteOptions) -> Result<Reply, Error> {
        let (options, _span) = traced("patch", resource, options);
        let admitted = self.admit(Verb::Patch, resource, Says::Patch(&body.bytes), DryRun(options.dry_run)).await?;
        let patch = |handlers: Self, resource| handlers.patch_here(resource, body.clone(), options.clone()).boxed();
        admitted.done(self.write(resource, body.bytes.len(), patch).await).await
    }

    async fn patch_here(self, resource: ResourceRef, body: PatchBody, options: WriteOptions) -> Result<Reply, Error> {
        let resource = self.scaled(resource)?;
        let options = self.on_behalf(options);
        let stored = self.detour(&resource)?.filter(|_| resource.subresource != Subresource::Scale);
        if body.content_type == patch::APPLY {
            if options.field_manager.is_empty() {
                return Err(no_manager());
            }
            if resource.subresource == Subresource::Scale {
                let scale = Body::Yaml(body.bytes).value("Scale")?;
                return self.registry.apply_scale(&resource, &scale, body.on_conflict, &options).await;
            }
            let options = self.creating(&resource, options);
            let config = Body::Yaml(body.bytes).document(resource.kind)?;
            if let Some(stored) = &stored {
                let change = Change::Apply { config: &config, on_conflict: body.on_conflict };
                return Box::pin(self.change_admitted(Both::of(&resource, stored), &change, &options)).await;
            }
            return self.registry.apply(&resource, &config, body.on_conflict, &options).await;
        }
        let patch = admission::read_patch(&body.content_type, &body.bytes)?;
        match &stored {
            Some(stored) => {
                let change = Change::Patch(&patch);
                Box::pin(self.change_admitted(Both::of(&resource, stored), &change, &options)).await
            }
            None => self.registry.patch(&resource, &patch, &options).await,
        }
    }

    /// Deletes an object, or marks it for deletion.
    pub async fn delete(&self, resource: &ResourceRef, how: &Deleting, options: WriteOptions) -> Result<Reply, Error> {
        let (options, _span) = traced("delete", resource, options);
        let admitted = self.admit(Verb::Delete, resource, Says::Nothing, DryRun(options.dry_run)).await?;
        admitted.done(self.delete_here(resource, how, &self.on_behalf(options)).await).await
    }

    async fn delete_here(
        &self,
        resource: &ResourceRef,
        how: &Deleting,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        match self.detour(resource)? {
            Some(stored) => Box::pin(self.delete_admitted(Both::of(resource, &stored), how, options)).await,
            None => self.registry.delete(resource, &how.options, &how.version, options).await,
        }
    }

    /// Deletes the objects of a collection one after the other and returns them as they were.
    pub async fn delete_collection(
        &self,
        resource: &ResourceRef,
        query: &ListQuery,
        how: &Deleting,
        options: WriteOptions,
    ) -> Result<Vec<Object>, Error> {
        let admitted =
            self.admit(Verb::DeleteCollection, resource, Says::Query(query), DryRun(options.dry_run)).await?;
        admitted.done(self.delete_all(resource, query, how, options).await).await
    }

    async fn delete_all(
        &self,
        resource: &ResourceRef,
        query: &ListQuery,
        how: &Deleting,
        options: WriteOptions,
    ) -> Result<Vec<Object>, Error> {
        // The request ID covers the whole request. If each delete used it, all but the first would look like retries.
        let options = WriteOptions { request_id: None, ..self.on_behalf(options) };
        let reader = Self::new(self.registry.clone(), squall_process::identity::Caller::server());
        let listing = reader.list(resource, query, usize::MAX).await?;
        let mut deleted = Vec::new();
        for entry in &listing.entries {
            let object = decode_stored(resource, entry)?;
            let meta = object.meta();
            let one = ResourceRef { namespace: meta.namespace.clone(), name: meta.name.clone(), ..resource.clone() };
            // The reply is discarded, so it need not be converted to the requested version.
            let one = stored(&self.registry, &one)?.unwrap_or(one);
            match self.delete_here(&one, how, &options).await {
                Ok(_) => deleted.push(object),
                // Another request deleted it first.
                Err(error) if error.is(Reason::NotFound) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(deleted)
    }

    /// Returns the options for a write that may create the object.
    fn creating(&self, resource: &ResourceRef, options: WriteOptions) -> WriteOptions {
        WriteOptions { no_creation: self.authorize(Verb::Create, resource).err(), ..self.on_behalf(options) }
    }

    fn on_behalf(&self, options: WriteOptions) -> WriteOptions {
        WriteOptions { caller: self.caller.clone(), ..options }
    }
}
