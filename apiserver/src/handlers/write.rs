//! The verbs that create and change objects.

use bytes::Bytes;
use futures_util::future::{BoxFuture, FutureExt, join_all};
use prost::Message;
use prost_types::Any;
use squall_api::apply::OnConflict;
use squall_api::authentication::v1::TokenRequest;
use squall_api::autoscaling::v1::Scale;
use squall_api::core::v1::Binding;
use squall_api::decode::{FieldValidation, check_message};
use squall_api::error::Reason;
use squall_api::field::{Errors, Path};
use squall_api::patch;
use squall_api::policy::v1::Eviction;
use squall_api::{Error, Kind, Object};
use squall_proto::TYPE_PREFIX;

use super::body::check_yaml_keys;
use super::payloads::PayloadType;
use super::slow_path::ResourcePair;
use super::tapped::{DryRun, RequestPayload};
use super::traced::start_write_span;
use super::versions::Change;
use super::{Body, DeleteRequest, Handlers, derive_request_id};
use crate::admission;
use crate::authorization::{Action, Target, Verb};
use crate::conversion::storage_resource;
use crate::heavy::run_on;
use crate::registry::{Freshness, Reply, default_name_and_namespace};
use crate::request::{Protocol, ResourceRef, Subresource, WriteOptions};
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

/// A write in progress. The future is boxed because it takes several kilobytes, which would otherwise be part of the
/// future of every caller.
type WriteFuture = BoxFuture<'static, Result<Reply, Error>>;

fn missing_field_manager_error() -> Error {
    let mut errors = Errors::default();
    errors.required(&Path::new("fieldManager"), "is required for apply patch");
    Error::invalid_request("meta.k8s.io", "PatchOptions", &errors)
}

/// Rejects a strategic merge patch of a custom object, because the strategies are part of the built-in types.
pub fn check_patch_type(kind: Kind, content_type: &str) -> Result<(), Error> {
    if kind.is_custom() && content_type == patch::STRATEGIC { Err(Error::unsupported_patch_type()) } else { Ok(()) }
}

/// The protobuf message name of a `TokenRequest`.
pub const TOKEN_REQUEST: &str = "authentication.v1.TokenRequest";
/// How often a write starts again, at most.
const WRITE_ATTEMPTS: usize = 5;
/// Maximum number of events in one call.
const MAX_EVENTS_PER_CALL: usize = 256;

impl Handlers {
    /// Runs a write whose body has `bytes` bytes.
    async fn write(
        &self,
        resource: &ResourceRef,
        bytes: usize,
        options: &WriteOptions,
        write: impl Fn(Self, ResourceRef) -> WriteFuture,
    ) -> Result<Reply, Error> {
        self.registry.sync_rbac(resource.kind).await?;
        let run = || async {
            // An eviction makes several writes, of which an earlier execution may have made only the first.
            if resource.subresource != Subresource::Eviction
                && self.has_written(options)
                && let Some(reply) = Box::pin(self.earlier_reply(resource, options)).await?
            {
                return Ok(reply);
            }
            self.write_current(resource, bytes, &write).await
        };
        self.write_once(options, run).await
    }

    /// Runs a write, and starts again if what it was based on has changed: the resource's CRD, or the absence of an object
    /// that an update or an apply went on to create.
    async fn write_current(
        &self,
        resource: &ResourceRef,
        bytes: usize,
        write: &impl Fn(Self, ResourceRef) -> WriteFuture,
    ) -> Result<Reply, Error> {
        let mut resource = resource.clone();
        for _ in 1..WRITE_ATTEMPTS {
            match self.run_write(&resource, bytes, write(self.clone(), resource.clone())).await {
                Err(error) if error.is(Reason::AlreadyExists) && !resource.name.is_empty() => {}
                Err(error) if resource.version.is_some() && !error.is(Reason::Timeout) => {
                    match self.registry.refresh_resource(&resource).await? {
                        Some(renewed) => resource = renewed,
                        None => return Err(error),
                    }
                }
                other => return other,
            }
        }
        self.run_write(&resource, bytes, write(self.clone(), resource.clone())).await
    }

    /// Runs a write on this thread. A large write runs on a separate thread instead (see `crate::heavy`).
    async fn run_write(&self, resource: &ResourceRef, bytes: usize, write: WriteFuture) -> Result<Reply, Error> {
        match self.registry.heavy_thread(resource, bytes) {
            None => write.await,
            Some(heavy) => {
                let written = run_on(heavy, write).await;
                written.unwrap_or_else(|| Err(Error::unavailable("this apiserver is shutting down")))
            }
        }
    }

    /// Creates an object, or binds or evicts a pod.
    pub async fn create(&self, resource: &ResourceRef, body: Body, options: WriteOptions) -> Result<Reply, Error> {
        let (options, _span) = start_write_span("create", resource, options);
        let guard =
            self.start_request(Verb::Create, resource, RequestPayload::Object(&body), DryRun(options.dry_run)).await?;
        let create =
            |handlers: Self, resource| handlers.create_authorized(resource, body.clone(), options.clone()).boxed();
        guard.finish(self.write(resource, body.len(), &options, create).await).await
    }

    async fn create_authorized(self, resource: ResourceRef, body: Body, options: WriteOptions) -> Result<Reply, Error> {
        let options = self.with_caller(options);
        match resource.subresource {
            Subresource::Binding => {
                let of_type = PayloadType("core.v1.Binding", "v1");
                let (binding, warnings) = self.admitted_payload(&resource, body, of_type, &options).await?;
                Ok(Reply { warnings, ..self.registry.bind(&resource, &binding, &options).await? })
            }
            Subresource::Eviction => self.evict(&resource, body, options).await,
            Subresource::Token => {
                let of_type = PayloadType(TOKEN_REQUEST, "authentication.k8s.io/v1");
                let (requested, warnings) =
                    self.admitted_payload::<TokenRequest>(&resource, body, of_type, &options).await?;
                let issued = self.registry.issue_token(&resource, requested, self.caller.node()).await?;
                let object = Any { type_url: format!("{TYPE_PREFIX}{TOKEN_REQUEST}"), value: issued.encode_to_vec() };
                Ok(Reply { object, warnings, deleted: false, created: true, is_unchanged: false })
            }
            Subresource::Whole
            | Subresource::Status
            | Subresource::Approval
            | Subresource::EphemeralContainers
            | Subresource::Resize
            | Subresource::Scale
            | Subresource::Finalize
            | Subresource::Log
            | Subresource::Streams(_)
            | Subresource::Proxy(_)
            | Subresource::Unknown(_) => self.create_object(&resource, body, &options).await,
        }
    }

    async fn evict(&self, pod: &ResourceRef, body: Body, mut options: WriteOptions) -> Result<Reply, Error> {
        let of_type = PayloadType("policy.v1.Eviction", "policy/v1");
        let (eviction, warnings) = self.admitted_payload::<Eviction>(pod, body, of_type, &options).await?;
        let given = eviction.delete_options.unwrap_or_default();
        let mut errors = Errors::default();
        admission::validate_delete_options(&given, &mut errors);
        if !errors.is_empty() {
            return Err(Error::invalid_request("meta.k8s.io", "DeleteOptions", &errors));
        }
        options.dry_run |= !given.dry_run.is_empty();
        let delete = DeleteRequest::from(given);
        Ok(Reply { warnings, ..self.registry.evict(pod, &delete.options, &delete.version, &options).await? })
    }

    async fn create_object(&self, resource: &ResourceRef, body: Body, options: &WriteOptions) -> Result<Reply, Error> {
        let new = body.object(resource, options.validation)?;
        match self.slow_path_resource(resource)?.filter(|_| resource.subresource.is_whole()) {
            Some(stored) => Box::pin(self.create_slow(ResourcePair::new(resource, &stored), new, options)).await,
            None => self.registry.create(resource, new, options).await,
        }
    }

    /// Binds the pod that a Binding names. This serves Kubernetes' legacy `bindings` resource, not the `pods/binding`
    /// subresource.
    pub async fn bind(&self, namespace: &str, body: Body, options: WriteOptions) -> Result<Reply, Error> {
        self.authorize_binding(namespace)?;
        let binding: Binding = body.clone().message("core.v1.Binding")?;
        let pod =
            ResourceRef::object(Kind::Pod, namespace, &binding.metadata.name).with_subresource(Subresource::Binding);
        let (options, _span) = start_write_span("create", &pod, options);
        self.clone().create_authorized(pod, body, options).await
    }

    /// Returns an error if the caller may not bind pods in a namespace.
    pub fn authorize_binding(&self, namespace: &str) -> Result<(), Error> {
        let target = Target::Resource { group: "", resource: "bindings", subresource: "", namespace, name: "" };
        self.authorize_action(&Action { verb: Verb::Create.as_str(), target })
    }

    /// Creates events concurrently, so that they are written in one Raft batch. Returns the errors of the events that
    /// failed.
    pub async fn record(&self, namespace: &str, events: Vec<Any>, id: RequestId) -> Result<Vec<Error>, Error> {
        let collection = ResourceRef::collection(Kind::Event, namespace);
        self.authorize(Verb::Create, &collection)?;
        if events.len() > MAX_EVENTS_PER_CALL {
            return Err(Error::bad_request(format!("at most {MAX_EVENTS_PER_CALL} events can be recorded at once")));
        }
        let creations = events.into_iter().enumerate().map(|(number, event)| {
            let options = WriteOptions { request_id: Some(derive_request_id(id, number)), ..WriteOptions::default() };
            let options = self.with_caller(options);
            let collection = &collection;
            async move { self.create_object(collection, Body::Object(event), &options).await }.boxed()
        });
        let errors: Vec<Error> = join_all(creations).await.into_iter().filter_map(Result::err).collect();
        // Fail the whole call on a retryable error. The client then retries on another apiserver, which recognizes the
        // events that were already created by their request IDs.
        let is_retryable = |error: &&Error| error.is(Reason::ServiceUnavailable) || error.is(Reason::Timeout);
        match errors.iter().find(is_retryable) {
            Some(error) => Err(error.clone()),
            None => Ok(errors),
        }
    }

    /// Replaces an object, its status or its scale.
    pub async fn update(&self, resource: &ResourceRef, body: Body, options: WriteOptions) -> Result<Reply, Error> {
        let (options, _span) = start_write_span("update", resource, options);
        let guard =
            self.start_request(Verb::Update, resource, RequestPayload::Object(&body), DryRun(options.dry_run)).await?;
        let update =
            |handlers: Self, resource| handlers.update_authorized(resource, body.clone(), options.clone()).boxed();
        guard.finish(self.write(resource, body.len(), &options, update).await).await
    }

    async fn update_authorized(self, resource: ResourceRef, body: Body, options: WriteOptions) -> Result<Reply, Error> {
        let resource = self.write_target(resource)?;
        let may_create = resource.subresource.is_whole() && resource.kind.info().create_on_update;
        let options = if may_create { self.upsert_options(&resource, options) } else { self.with_caller(options) };
        if resource.subresource == Subresource::Scale {
            let (scale, warnings) = body.checked_message::<Scale>("autoscaling.v1.Scale", options.validation)?;
            let (registry, resource, scale) = (&self.registry, &resource, &scale);
            let update = |options| async move { registry.update_scale(resource, scale, &options).await };
            let mut reply = Box::pin(self.write_scale(resource, options, update)).await?;
            reply.warnings.extend(warnings);
            return Ok(reply);
        }
        let mut new = body.object(&resource, options.validation)?;
        if options.protocol == Protocol::Rest {
            self.check_replacement(&resource, &mut new.object).await?;
        }
        match self.slow_path_resource(&resource)? {
            Some(stored) if options.field_manager.is_empty() => {
                Box::pin(self.update_slow(ResourcePair::new(&resource, &stored), new, &options)).await
            }
            // The manager's fields are found before conversion and webhooks, which needs the stored object.
            Some(stored) => {
                Box::pin(self.change_slow(ResourcePair::new(&resource, &stored), &Change::Replace(&new), &options))
                    .await
            }
            None => self.registry.update(&resource, new, &options).await,
        }
    }

    /// Checks that the object of a PUT has the name and the resource version that Kubernetes requires.
    async fn check_replacement(&self, resource: &ResourceRef, new: &mut Object) -> Result<(), Error> {
        if new.meta().name.is_empty() {
            return Err(Error::bad_request(format!(
                "the name of the object ({} based on URL) was undeterminable: name must be provided",
                resource.name
            )));
        }
        default_name_and_namespace(new, resource)?;
        if admission::is_unconditional(&new.meta().resource_version) {
            new.meta_mut().resource_version.clear();
        }
        let Err(missing) = admission::require_version(new) else { return Ok(()) };
        // An object that does not exist has no version to name.
        let state = self.registry.state(Freshness::MostRecent).await?;
        if state.get(&resource.key()?).is_some() { Err(missing) } else { Ok(()) }
    }

    /// Returns the resource to write to. A scale is written in the storage version of its object.
    fn write_target(&self, resource: ResourceRef) -> Result<ResourceRef, Error> {
        match resource.subresource {
            Subresource::Scale => Ok(storage_resource(&self.registry, &resource)?.unwrap_or(resource)),
            _ => Ok(resource),
        }
    }

    /// Patches an object.
    pub async fn patch(&self, resource: &ResourceRef, body: PatchBody, options: WriteOptions) -> Result<Reply, Error> {
        let (options, _span) = start_write_span("patch", resource, options);
        let guard = self
            .start_request(Verb::Patch, resource, RequestPayload::Patch(&body.bytes), DryRun(options.dry_run))
            .await?;
        let patch =
            |handlers: Self, resource| handlers.patch_authorized(resource, body.clone(), options.clone()).boxed();
        guard.finish(self.write(resource, body.bytes.len(), &options, patch).await).await
    }

    async fn patch_authorized(
        self,
        resource: ResourceRef,
        body: PatchBody,
        options: WriteOptions,
    ) -> Result<Reply, Error> {
        let resource = self.write_target(resource)?;
        let options = self.with_caller(options);
        let stored = self.slow_path_resource(&resource)?.filter(|_| resource.subresource != Subresource::Scale);
        if body.content_type == patch::APPLY {
            if options.field_manager.is_empty() {
                return Err(missing_field_manager_error());
            }
            if resource.subresource == Subresource::Scale {
                let mut scale = Body::Yaml(body.bytes).value("Scale")?;
                check_message("autoscaling.v1.Scale", &mut scale, FieldValidation::Strict)
                    .map_err(|error| Error::unexplained(format!("failed to create typed patch object: {error}")))?;
                let (registry, resource, scale, on_conflict) = (&self.registry, &resource, &scale, body.on_conflict);
                let apply = |options| async move { registry.apply_scale(resource, scale, on_conflict, &options).await };
                return Box::pin(self.write_scale(resource, options, apply)).await;
            }
            let options = self.upsert_options(&resource, options);
            let duplicates = check_yaml_keys(&body.bytes, options.validation)?;
            let config = Body::Yaml(body.bytes).document(resource.kind)?;
            if options.protocol == Protocol::Rest && !(config["apiVersion"].is_string() && config["kind"].is_string()) {
                return Err(Error::bad_request("invalid object type: an applied object needs apiVersion and kind"));
            }
            let mut reply = if let Some(stored) = &stored {
                let change = Change::Apply { config: &config, on_conflict: body.on_conflict };
                Box::pin(self.change_slow(ResourcePair::new(&resource, stored), &change, &options)).await?
            } else {
                self.registry.apply(&resource, &config, body.on_conflict, &options).await?
            };
            reply.warnings.extend(duplicates);
            return Ok(reply);
        }
        check_patch_type(resource.kind, &body.content_type)?;
        let patch = admission::read_patch(&body.content_type, &body.bytes)?;
        match &stored {
            Some(stored) => {
                let change = Change::Patch(&patch);
                Box::pin(self.change_slow(ResourcePair::new(&resource, stored), &change, &options)).await
            }
            None if resource.subresource == Subresource::Scale => {
                let (registry, resource, patch) = (&self.registry, &resource, &patch);
                let patch = |options| async move { registry.patch(resource, patch, &options).await };
                Box::pin(self.write_scale(resource, options, patch)).await
            }
            None => self.registry.patch(&resource, &patch, &options).await,
        }
    }

    /// Returns the options for a write that may create the object.
    fn upsert_options(&self, resource: &ResourceRef, options: WriteOptions) -> WriteOptions {
        WriteOptions { create_denied: self.authorize(Verb::Create, resource).err(), ..self.with_caller(options) }
    }

    pub(super) fn with_caller(&self, options: WriteOptions) -> WriteOptions {
        WriteOptions { caller: self.caller.clone(), ..options }
    }
}
