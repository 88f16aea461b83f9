//! The REST interface: Kubernetes' HTTP API. It uses the same port and the same `handlers` as gRPC.
//!
//! - `path` and `query` parse a URL, and `accept` negotiates the format.
//! - `objects` calls the handlers.
//! - `encode`, `list` and `watch` write the response.
//! - `command` serves exec and attach, and `forward` serves port forwarding.
//! - `aggregated` forwards requests to extension apiservers.
//! - `websocket` serves watches and logs to browsers.
//! - The other modules serve discovery, health checks, the proxy and so on.

mod accept;
mod aggregated;
mod body;
mod catalog;
mod command;
mod connect;
pub mod decoders;
mod discovery;
mod document_cache;
mod encode;
mod failure;
mod forward;
mod health;
mod links;
mod list;
mod metrics;
mod objects;
mod openapi;
mod openid;
mod options;
mod path;
mod proxy;
mod query;
mod review;
mod table;
mod warnings;
mod watch;
mod websocket;

pub(crate) use failure::{Failure, StatusFormat};

use std::sync::Arc;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use http::{Extensions, HeaderMap, Method};
use squall_api::Error;
use squall_server::identity::Caller;

use crate::authorization::Verb;
use crate::handlers::Handlers;
use crate::registry::{Freshness, Registry};
use crate::request::{StreamKind, Subresource};
use crate::tokens::{CONFIGURATION_PATH, KEYS_PATH};
use document_cache::DocumentCache;

/// Maximum request size (Kubernetes: 3 MiB).
pub(crate) const MAX_REQUEST_BYTES: usize = 3 << 20;

/// The state that all routes share.
#[derive(Clone)]
struct RestState {
    registry: Registry,
    /// The cached OpenAPI documents of custom kinds.
    documents: Arc<DocumentCache>,
}

impl RestState {
    /// Returns the handlers of the caller, or of the impersonated user.
    fn handlers(&self, extensions: &Extensions, headers: &HeaderMap) -> Result<Handlers, Error> {
        let caller = extensions.get().cloned().unwrap_or_else(Caller::anonymous);
        Handlers::new(self.registry.clone(), caller).for_request(headers)
    }
}

/// Returns the router of the HTTP API.
pub fn router(registry: Registry) -> Router {
    Router::new()
        .route("/version", get(health::version))
        .route("/version/", get(health::version))
        .route("/healthz", get(health::live))
        .route("/livez", get(health::live))
        .route("/readyz", get(health::ready))
        .route("/healthz/{*check}", get(health::single_check))
        .route("/livez/{*check}", get(health::single_check))
        .route("/readyz/{*check}", get(health::single_check))
        .route("/metrics", get(health::metrics))
        .route("/", get(discovery::paths))
        .route("/api", get(discovery::core))
        .route("/api/", get(discovery::core))
        .route("/api/v1", get(discovery::core_resources))
        .route("/api/v1/", get(discovery::core_resources))
        .route("/apis", get(discovery::groups))
        .route("/apis/", get(discovery::groups))
        .route("/apis/{group}", get(discovery::group))
        .route("/apis/{group}/", get(discovery::group))
        .route("/apis/{group}/{version}", get(discovery::group_resources))
        .route("/apis/{group}/{version}/", get(discovery::group_resources))
        .route("/openapi/v2", get(openapi::v2))
        .route("/openapi/v3", get(openapi::v3))
        .route("/openapi/v3/{*path}", get(openapi::v3_document))
        .route(CONFIGURATION_PATH, get(openid::configuration))
        .route(&format!("{CONFIGURATION_PATH}/"), get(openid::configuration))
        .route(KEYS_PATH, get(openid::keys))
        .route(&format!("{KEYS_PATH}/"), get(openid::keys))
        .fallback(fallback)
        .with_state(RestState { registry, documents: Arc::default() })
}

/// Serves objects, and rejects unknown paths.
async fn fallback(State(rest): State<RestState>, request: Request) -> Response {
    let format = StatusFormat::negotiate(request.uri(), request.headers());
    let result = dispatch(&rest, request).await;
    result.unwrap_or_else(|error| Failure { error, format }.into_response())
}

async fn dispatch(rest: &RestState, request: Request) -> Result<Response, Error> {
    let handlers = rest.handlers(request.extensions(), request.headers())?;
    let path = request.uri().path().to_owned();
    if let Some(route) = aggregated::remote_route(&rest.registry, &path)? {
        return aggregated::serve(&handlers, route, request).await;
    }
    match resolve_target(&handlers, &path).await? {
        Some(path::Target::Objects(resource)) if proxy::is_proxy(&resource) => {
            Box::pin(proxy::serve(&handlers, &resource, request)).await
        }
        Some(path::Target::Objects(resource)) => match resource.subresource {
            Subresource::Streams(stream_kind) => {
                let verbs: &[Verb] = match *request.method() {
                    // Kubernetes: a WebSocket starts with a GET, but still needs the `create` permission.
                    Method::GET => &[Verb::Get, Verb::Create],
                    Method::POST => &[Verb::Create],
                    _ => return Err(Error::no_such_method()),
                };
                verbs.iter().try_for_each(|verb| handlers.authorize(*verb, &resource))?;
                connect::admit(&handlers, &resource, request.uri()).await?;
                match stream_kind {
                    StreamKind::PortForward => forward::serve(handlers, resource, request).await,
                    StreamKind::Exec | StreamKind::Attach => command::serve(handlers, resource, request).await,
                }
            }
            _ if websocket::is_requested(&resource, &request) => websocket::serve(handlers, resource, request).await,
            _ => objects::serve(handlers, resource, request).await,
        },
        Some(path::Target::Bindings(namespace)) => objects::bind(handlers, &namespace, request).await,
        Some(path::Target::Review(review)) => review::serve(handlers, review, request).await,
        Some(path::Target::Metrics(resource)) if rest.registry.serves_metrics() => {
            metrics::serve(handlers, resource, request).await
        }
        Some(path::Target::Metrics(_)) | None => {
            let line = format!("{} {path}", request.method());
            handlers.report_unknown_path(line).await;
            handlers.authorize_path(&path).and(Err(Error::no_such_path()))
        }
    }
}

/// Resolves the target of a path. If the path is unknown, retries on the most recent state, because this apiserver may
/// not have applied a new CRD yet.
async fn resolve_target(handlers: &Handlers, path: &str) -> Result<Option<path::Target>, Error> {
    let registry = handlers.registry();
    let mut parts = path.split('/').skip(1);
    match path::parse(path, registry) {
        None if parts.next() == Some("apis")
            && parts.next().is_some_and(|group| group.contains('.'))
            && handlers.authorize_path("/apis").is_ok() =>
        {
            registry.state(Freshness::MostRecent).await?;
            Ok(path::parse(path, registry))
        }
        found => Ok(found),
    }
}
