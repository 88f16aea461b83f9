//! The API methods of the client: object reads and writes, logs and metrics.

use bytes::Bytes;
use prost::Message;
use prost_types::Any;
use squall_api::autoscaling::v1::Scale;
use squall_api::error::Reason;
use squall_api::metrics::{self, Metrics};
use squall_api::{Object, patch};
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::manifest::Encoding;
use squall_proto::squall::api::v1::operation::Write;
use squall_server::grpc::{FIRST_ATTEMPT, REQUEST_AGE};
use squall_server::traces::{Hop, Span};
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status, Streaming};
use uuid::Uuid;

use crate::client::Client;
use crate::error::Error;
use crate::exchange::RequestBody;
use crate::resource::ResourceRef;
use crate::stub::Stub;
use crate::trace::{RequestInfo, ResponseObjects};

/// The result of a write.
#[derive(Debug)]
pub struct Reply {
    /// The object, as an `Any` because it may be a `Scale`.
    pub object: Any,
    /// Warnings for the user.
    pub warnings: Vec<String>,
    /// Whether a delete removed the object.
    pub deleted: bool,
}

impl Reply {
    /// Decodes the object; fails for a `Scale`.
    pub fn object(&self) -> Result<Object, Error> {
        Ok(Object::from_any(&self.object)?)
    }

    /// Decodes the reply of the `scale` subresource.
    pub fn scale(&self) -> Result<Scale, Error> {
        decode_scale(&self.object)
    }

    /// Decodes only the object's revision.
    pub fn revision(&self) -> Result<u64, Error> {
        let object: Versioned = Message::decode(self.object.value.as_slice()).map_err(squall_api::Error::internal)?;
        Ok(squall_api::meta::parse_resource_version(&object.metadata.resource_version)?)
    }
}

impl ResponseObjects for Reply {
    fn objects(&self) -> &[Any] {
        std::slice::from_ref(&self.object)
    }
}

/// A partial view of any object that decodes only its resource version.
#[derive(Message)]
struct Versioned {
    #[prost(message, required, tag = "1")]
    metadata: VersionedMeta,
}

#[derive(Message)]
struct VersionedMeta {
    #[prost(string, tag = "6")]
    resource_version: String,
}

impl Client {
    /// Reads one object.
    pub async fn get(&self, resource: &ResourceRef, resource_version: &str) -> Result<Any, Error> {
        if self.revision.is_some() {
            return self.get_at_revision(resource).await;
        }
        let request =
            proto::GetRequest { resource: Some(resource.to_proto()), resource_version: resource_version.to_owned() };
        let response = async {
            let reply = self.call(request, Stub::get).await?;
            reply.object.ok_or_else(|| Error::Api(squall_api::Error::internal("the reply contains no object")))
        };
        let info = self.describe(|| RequestInfo { verb: "GET", resource, query: Vec::new(), sent: None });
        self.observe(info, response).await
    }

    /// Lists a collection. Returns the revision of the list and its objects. Long lists are fetched in pages, which are
    /// all read at the same revision.
    pub async fn list(
        &self,
        resource: &ResourceRef,
        labels: &str,
        fields: &str,
        resource_version: &str,
    ) -> Result<(String, Vec<Object>), Error> {
        let mut listed = self.list_once(resource, labels, fields, resource_version).await;
        if self.revision.is_some() {
            // Past revisions are read from an apiserver's journal (its log of changes). If one journal no longer has
            // the revision, another may.
            for index in 0..self.endpoints().len() {
                if !matches!(&listed, Err(error) if error.is(Reason::Expired)) {
                    break;
                }
                listed = self.with_first_endpoint(index).list_once(resource, labels, fields, resource_version).await;
            }
        } else if resource_version.is_empty() && matches!(&listed, Err(error) if error.is(Reason::Expired)) {
            // The revision of the first page was compacted before the last page was read.
            listed = self.list_once(resource, labels, fields, resource_version).await;
        }
        listed
    }

    async fn list_once(
        &self,
        resource: &ResourceRef,
        labels: &str,
        fields: &str,
        resource_version: &str,
    ) -> Result<(String, Vec<Object>), Error> {
        let mut request = proto::ListRequest {
            resource: Some(resource.to_proto()),
            label_selector: labels.to_owned(),
            field_selector: fields.to_owned(),
            resource_version: self
                .revision
                .map_or_else(|| resource_version.to_owned(), |revision| revision.to_string()),
            resource_version_match: self.revision.map(|_| "Exact".to_owned()).unwrap_or_default(),
            ..proto::ListRequest::default()
        };
        let mut objects = Vec::new();
        loop {
            let page = self.list_page(resource, request.clone()).await?;
            for item in &page.items {
                objects.push(Object::from_any(item)?);
            }
            if page.continue_token.is_empty() {
                return Ok((page.resource_version, objects));
            }
            // The continue token already contains the revision.
            request.resource_version.clear();
            request.resource_version_match.clear();
            request.continue_token = page.continue_token;
        }
    }

    /// Reads an object at an earlier revision through a list, because a get cannot select an exact revision.
    async fn get_at_revision(&self, resource: &ResourceRef) -> Result<Any, Error> {
        let collection = ResourceRef::collection(resource.kind, &resource.namespace);
        let (_, found) = self.list(&collection, "", &format!("metadata.name={}", resource.name), "").await?;
        let missing = || Error::Api(squall_api::Error::not_found(resource.kind, &resource.name));
        Ok(found.first().ok_or_else(missing)?.to_any())
    }

    async fn list_page(&self, resource: &ResourceRef, request: proto::ListRequest) -> Result<proto::ListReply, Error> {
        let info = self.describe(|| {
            let query = vec![
                ("fieldSelector", request.field_selector.clone()),
                ("labelSelector", request.label_selector.clone()),
                ("continue", request.continue_token.clone()),
            ];
            RequestInfo { verb: "GET", resource, query, sent: None }
        });
        self.observe(info, self.call(request, Stub::list)).await
    }

    /// Creates an object, or (with the subresource "binding") binds a pod to a node.
    pub async fn create(
        &self,
        resource: &ResourceRef,
        manifest: proto::Manifest,
        options: proto::WriteOptions,
    ) -> Result<Reply, Error> {
        let request = proto::CreateRequest {
            resource: Some(resource.to_proto()),
            manifest: Some(manifest),
            options: Some(self.options(options)),
        };
        let info = self.describe(|| RequestInfo {
            verb: "POST",
            resource,
            query: self.write_query(&request.options),
            sent: RequestBody::of(request.manifest.as_ref()),
        });
        self.observe(info, self.write(Write::Create(request))).await
    }

    /// Creates events in a namespace, at most 256 at a time. Returns one error for each event that could not be
    /// created.
    pub async fn record(&self, namespace: &str, events: Vec<Any>) -> Result<Vec<String>, Error> {
        let request_id = Uuid::new_v4().into_bytes().to_vec().into();
        let request = proto::RecordRequest { namespace: namespace.to_owned(), events, request_id };
        let reply = self.call(request, Stub::record).await?;
        Ok(reply.errors)
    }

    /// Replaces an existing object.
    pub async fn update(
        &self,
        resource: &ResourceRef,
        manifest: proto::Manifest,
        options: proto::WriteOptions,
    ) -> Result<Reply, Error> {
        let request = proto::UpdateRequest {
            resource: Some(resource.to_proto()),
            manifest: Some(manifest),
            options: Some(self.options(options)),
        };
        let info = self.describe(|| RequestInfo {
            verb: "PUT",
            resource,
            query: self.write_query(&request.options),
            sent: RequestBody::of(request.manifest.as_ref()),
        });
        self.observe(info, self.write(Write::Update(request))).await
    }

    /// Applies a merge patch.
    pub async fn patch(
        &self,
        resource: &ResourceRef,
        patch: &serde_json::Value,
        options: proto::WriteOptions,
    ) -> Result<Reply, Error> {
        self.patch_as(resource, patch::MERGE, patch.to_string().into_bytes(), options).await
    }

    /// Applies a patch of this content type.
    pub async fn patch_as(
        &self,
        resource: &ResourceRef,
        content_type: &str,
        patch: Vec<u8>,
        options: proto::WriteOptions,
    ) -> Result<Reply, Error> {
        let request = proto::PatchRequest {
            resource: Some(resource.to_proto()),
            content_type: content_type.to_owned(),
            patch: patch.into(),
            options: Some(self.options(options)),
            force: false,
        };
        self.send_patch(resource, request).await
    }

    /// Applies a manifest (server-side apply). With `force`, takes over fields that other managers own.
    pub async fn apply(
        &self,
        resource: &ResourceRef,
        manifest: Vec<u8>,
        force: bool,
        options: proto::WriteOptions,
    ) -> Result<Reply, Error> {
        let request = proto::PatchRequest {
            resource: Some(resource.to_proto()),
            content_type: patch::APPLY.to_owned(),
            patch: manifest.into(),
            options: Some(self.options(options)),
            force,
        };
        self.send_patch(resource, request).await
    }

    async fn send_patch(&self, resource: &ResourceRef, request: proto::PatchRequest) -> Result<Reply, Error> {
        let info = self.describe(|| RequestInfo {
            verb: "PATCH",
            resource,
            query: self.write_query(&request.options),
            sent: Some(RequestBody::Text(String::from_utf8_lossy(&request.patch).into_owned())),
        });
        self.observe(info, self.write(Write::Patch(request))).await
    }

    /// Deletes an object. `params` holds the options; its `resource` is ignored.
    pub async fn delete(&self, resource: &ResourceRef, params: proto::DeleteRequest) -> Result<Reply, Error> {
        let options = self.options(params.options.clone().unwrap_or_default());
        let request = proto::DeleteRequest { resource: Some(resource.to_proto()), options: Some(options), ..params };
        let query = || self.write_query(&request.options);
        let info = self.describe(|| RequestInfo { verb: "DELETE", resource, query: query(), sent: None });
        self.observe(info, self.write(Write::Delete(request))).await
    }

    /// Deletes the objects of a collection one by one.
    pub async fn delete_collection(&self, collection: &ResourceRef, options: proto::WriteOptions) -> Result<(), Error> {
        let request = proto::DeleteCollectionRequest {
            resource: Some(collection.to_proto()),
            options: Some(self.options(options)),
            propagation_policy: "Background".to_owned(),
            ..proto::DeleteCollectionRequest::default()
        };
        self.call(request, |stub, request| async move { stub.remote().delete_collection(request).await })
            .await
            .map(drop)
    }

    /// Reads the `scale` subresource: the desired and current number of replicas.
    pub async fn scale(&self, object: &ResourceRef) -> Result<Scale, Error> {
        decode_scale(&self.get(&object.clone().subresource("scale"), "").await?)
    }

    /// Updates the `scale` subresource. Fails if the object has changed since `scale` was read.
    pub async fn set_scale(&self, object: &ResourceRef, scale: &Scale) -> Result<Scale, Error> {
        let json = serde_json::to_vec(scale).map_err(|error| squall_api::Error::bad_request(error.to_string()))?;
        let manifest = proto::Manifest { encoding: Some(Encoding::Json(json.into())) };
        let reply = self.update(&object.clone().subresource("scale"), manifest, proto::WriteOptions::default()).await?;
        reply.scale()
    }

    /// Streams the logs of a container. `params` holds the options, such as `follow`; its `resource` is ignored.
    pub async fn logs(
        &self,
        pod: &ResourceRef,
        params: proto::LogsRequest,
    ) -> Result<Streaming<proto::LogsReply>, Error> {
        let request = proto::LogsRequest { resource: Some(pod.to_proto()), ..params };
        self.call(request, |stub, request| async move { stub.remote().logs(request).await }).await
    }

    /// Returns the resource usage of the named pod or node. Without a name, returns the usage of all pods or nodes that
    /// match the selectors.
    pub async fn usage(&self, target: &ResourceRef, labels: &str, fields: &str) -> Result<Vec<Metrics>, Error> {
        let group = metrics::GROUP.to_owned();
        let version = metrics::VERSION.to_owned();
        let request = proto::MetricsRequest {
            resource: Some(proto::Resource { group, version, ..target.to_proto() }),
            label_selector: labels.to_owned(),
            field_selector: fields.to_owned(),
        };
        let reply = self.call(request, |stub, request| async move { stub.remote().metrics(request).await }).await?;
        let read = |item: &Bytes| {
            serde_json::from_slice::<Metrics>(item)
                .map_err(|error| Error::Api(squall_api::Error::internal(error.to_string())))
        };
        reply.items.iter().map(read).collect()
    }

    /// Returns the query parameters of a write that differ from the defaults.
    fn write_query(&self, options: &Option<proto::WriteOptions>) -> Vec<(&'static str, String)> {
        let Some(options) = options else { return Vec::new() };
        let dry_run = if options.dry_run { "All" } else { "" };
        let manager = Some(&options.field_manager).filter(|manager| *manager != self.field_manager());
        vec![("dryRun", dry_run.to_owned()), ("fieldManager", manager.cloned().unwrap_or_default())]
    }

    async fn write(&self, mut write: Write) -> Result<Reply, Error> {
        let id = &mut options_of(&mut write).request_id;
        // The caller may have used an ID of its own at any earlier time.
        let is_age_known = id.is_empty() || self.has_recent_request_ids;
        if id.is_empty() {
            *id = Uuid::new_v4().into_bytes().to_vec().into();
        }
        let _span = id.as_ref().try_into().ok().and_then(|id| Span::start(Hop::Client, id));
        let send = |index, stub: Stub, mut request: Request<Write>| async move {
            if is_age_known {
                return self.send(index, stub, request).await;
            }
            request.metadata_mut().remove(REQUEST_AGE);
            stub.write(request).await
        };
        let reply = self.call_at(write, send).await?;
        let object =
            reply.object.ok_or_else(|| Error::Api(squall_api::Error::internal("the reply contains no object")))?;
        Ok(Reply { object, warnings: reply.warnings, deleted: reply.deleted })
    }

    async fn send(
        &self,
        index: usize,
        stub: Stub,
        mut request: Request<Write>,
    ) -> Result<Response<proto::ObjectReply>, Status> {
        let is_retry = request.metadata().contains_key(REQUEST_AGE);
        // A direct call has no overhead that a batch would save, and a retry needs a header of its own.
        let is_batched = !stub.is_direct() && !is_retry;
        let Some(batcher) = self.batcher.as_ref().filter(|_| is_batched) else {
            if !is_retry {
                request.metadata_mut().insert(REQUEST_AGE, MetadataValue::from_static(FIRST_ATTEMPT));
            }
            return stub.write(request).await;
        };
        let impersonation = self.impersonation.as_deref().cloned();
        batcher.send(index, stub.remote(), proto::Operation { write: Some(request.into_inner()), impersonation }).await
    }
}

fn options_of(write: &mut Write) -> &mut proto::WriteOptions {
    let options = match write {
        Write::Create(request) => &mut request.options,
        Write::Update(request) => &mut request.options,
        Write::Patch(request) => &mut request.options,
        Write::Delete(request) => &mut request.options,
    };
    options.get_or_insert_default()
}

fn decode_scale(any: &Any) -> Result<Scale, Error> {
    Scale::decode(any.value.as_slice()).map_err(|error| Error::Api(squall_api::Error::internal(error.to_string())))
}
