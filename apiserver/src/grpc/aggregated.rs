//! Translates gRPC requests for aggregated APIs to the REST API of their backends.
//!
//! Only what garbage collection and namespace deletion need is translated: get, list, patch and delete. A get without a
//! plural returns the discovery document. A backend has its own store, so fences and request IDs have no effect.

use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use http::Method;
use http::header::{ACCEPT, CONTENT_TYPE};
use prost_types::Any;
use serde_json::{Value, json};
use squall_api::apiregistration::v1::ApiService;
use squall_api::error::Reason;
use squall_api::kinds::CustomName;
use squall_api::url::percent_encode;
use squall_api::{Error, Kind, Object};
use squall_proto::squall::api::v1 as proto;

use crate::aggregation::{Attributes, Backend, Route, route};
use crate::handlers::Handlers;
use crate::request::KindResolver;

const JSON: &str = "application/json";
const TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RESPONSE_BYTES: usize = 32 << 20;
/// The maximum number of objects in a page of a list.
const PAGE_SIZE: i64 = 500;

/// A collection or an object that an available backend serves.
pub(super) struct Aggregated<'a> {
    handlers: &'a Handlers,
    api: Box<ApiService>,
    path: String,
}

impl<'a> Aggregated<'a> {
    /// Returns `None` if the apiserver serves the resource itself, or if nobody does.
    pub fn of(handlers: &'a Handlers, resource: Option<&proto::Resource>) -> Result<Option<Self>, Error> {
        let Some(proto::Resource { group, version, plural, namespace, name, subresource }) = resource else {
            return Ok(None);
        };
        let registry = handlers.registry();
        if !group.contains('.') || registry.find(group, version, plural).is_some() {
            return Ok(None);
        }
        let Route::Backend(api) = route(&registry.member().view().state(), group, version)? else { return Ok(None) };
        let scope = if namespace.is_empty() { "" } else { "namespaces" };
        let segments = ["apis", group, version, scope, namespace, plural, name, subresource];
        let segments: Vec<_> = segments.into_iter().filter(|segment| !segment.is_empty()).map(percent_encode).collect();
        Ok(Some(Self { handlers, api, path: format!("/{}", segments.join("/")) }))
    }

    pub async fn get(&self) -> Result<proto::ObjectReply, Error> {
        reply(self.send(Method::GET, &[], JSON, Bytes::new()).await?)
    }

    pub async fn list(&self, request: proto::ListRequest) -> Result<proto::ListReply, Error> {
        if !request.resource_version_match.is_empty() {
            return Err(Error::bad_request("an aggregated API cannot be read at a revision of the store"));
        }
        let limit = if request.limit > 0 { request.limit.min(PAGE_SIZE) } else { PAGE_SIZE }.to_string();
        let query = [
            ("labelSelector", request.label_selector.as_str()),
            ("fieldSelector", &request.field_selector),
            ("continue", &request.continue_token),
            ("limit", &limit),
        ];
        let list = self.send(Method::GET, &query, JSON, Bytes::new()).await?;
        let items = list.get("items").ok_or_else(|| Error::internal(format!("{} is not a list", self.path)))?;
        let metadata = |field: &str| list["metadata"][field].as_str().unwrap_or_default().to_owned();
        Ok(proto::ListReply {
            // Go encodes an empty list as null.
            items: items.as_array().into_iter().flatten().cloned().map(unstructured).collect::<Result<_, _>>()?,
            resource_version: metadata("resourceVersion"),
            continue_token: metadata("continue"),
            remaining_item_count: None,
        })
    }

    pub async fn patch(&self, request: proto::PatchRequest) -> Result<proto::ObjectReply, Error> {
        let options = request.options.unwrap_or_default();
        let query = [
            ("dryRun", if options.dry_run { "All" } else { "" }),
            ("force", if request.force { "true" } else { "" }),
            ("fieldManager", &options.field_manager),
        ];
        reply(self.send(Method::PATCH, &query, &request.content_type, request.patch).await?)
    }

    pub async fn delete(&self, request: proto::DeleteRequest) -> Result<proto::ObjectReply, Error> {
        if request.resource.is_none_or(|resource| resource.name.is_empty()) {
            return Err(Error::bad_request("the request does not name an object"));
        }
        let if_set = |text: String| Some(text).filter(|text| !text.is_empty());
        let options = json!({
            "apiVersion": "v1",
            "kind": "DeleteOptions",
            "dryRun": request.options.is_some_and(|options| options.dry_run).then_some(["All"]),
            "gracePeriodSeconds": request.grace_period_seconds,
            "propagationPolicy": if_set(request.propagation_policy),
            "preconditions": {
                "uid": if_set(request.precondition_uid),
                "resourceVersion": if_set(request.precondition_resource_version),
            },
        });
        let mut response = self.send(Method::DELETE, &[], JSON, options.to_string().into()).await?;
        if response["kind"] == "Status" {
            // Clients expect the last state of the object, which has a resource version.
            response = json!({"metadata": {"name": response["details"]["name"].as_str().unwrap_or_default(), "resourceVersion": "0"}});
        }
        Ok(proto::ObjectReply { deleted: response["metadata"]["deletionTimestamp"].is_null(), ..reply(response)? })
    }

    async fn send(
        &self,
        method: Method,
        query: &[(&str, &str)],
        content_type: &str,
        body: Bytes,
    ) -> Result<Value, Error> {
        let Self { handlers, api, path } = self;
        Attributes { method: &method, path, is_watch: false, fields: "" }
            .authorize(|action| handlers.authorize_action(action))?;
        let query = query.iter().filter(|(_, value)| !value.is_empty());
        let query: Vec<_> = query.map(|(name, value)| format!("{name}={}", percent_encode(value))).collect();
        let exchange = async {
            let request = http::Request::builder().method(method).uri(format!("{path}?{}", query.join("&")));
            let request = request.header(ACCEPT, JSON).header(CONTENT_TYPE, content_type).body(Body::from(body))?;
            let response = Backend::resolve(handlers.registry(), api)?.forward(handlers.caller(), request).await?;
            anyhow::Ok((response.status(), axum::body::to_bytes(response.into_body(), MAX_RESPONSE_BYTES).await?))
        };
        // Boxed so that this future does not enlarge the future of every request.
        let result =
            Box::pin(tokio::time::timeout(TIMEOUT, exchange)).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
        // With `ServiceUnavailable`, the client would take this apiserver to be at fault, and switch to another one.
        let (status, body) = result.map_err(|error| Error::internal(format!("requesting {path}: {error:#}")))?;
        if status.is_success() {
            return serde_json::from_slice(&body).map_err(|error| Error::internal(format!("reading {path}: {error}")));
        }
        let reasons = [Reason::BadRequest, Reason::Conflict, Reason::Forbidden, Reason::Invalid, Reason::NotFound];
        let reason = reasons.into_iter().find(|reason| reason.http() == i32::from(status.as_u16()));
        Err(Error::new(
            reason.unwrap_or(Reason::InternalError),
            format!("the backend of {path} responded with {status}"),
            None,
        ))
    }
}

fn reply(json: Value) -> Result<proto::ObjectReply, Error> {
    Ok(proto::ObjectReply { object: Some(unstructured(json)?), ..Default::default() })
}

/// Encodes an object of a backend. All have the same kind, because kinds are interned and a backend could name any number.
fn unstructured(json: Value) -> Result<Any, Error> {
    let [group, version, kind, plural, singular] =
        ["squall.dev", "v1", "Unstructured", "unstructured", "unstructured"].map(str::to_owned);
    let kind = Kind::of_custom(&CustomName { group, version, kind, plural, singular, is_namespaced: true });
    let kind = kind.ok_or_else(|| Error::internal("there are too many custom kinds"))?;
    Ok(Object::from_json(kind, json).map_err(|_| Error::internal("the backend returned an invalid object"))?.to_any())
}
