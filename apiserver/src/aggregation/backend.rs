//! Sends requests to the extension apiserver of an APIService, on behalf of a caller.

use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use http::header::{ACCEPT, LOCATION};
use http::{HeaderName, HeaderValue};
use squall_api::apiregistration::v1::{ApiService, ApiServiceSpec};
use squall_api::core::v1::Service;
use squall_api::{Error, Kind};
use squall_server::identity::Caller;
use tokio::time::timeout;

use super::availability::{Problem, backend_endpoints};
use super::resources::ResourceList;
use crate::front_proxy::{GROUP_HEADER, UID_HEADER, USER_HEADER};
use crate::keys;
use crate::registry::{Registry, decode_stored};
use crate::upstream::{PodPort, Tls, Trust, Upstream, slices_of, strip_private_headers};

/// The time limit for the head of a response, as in Kubernetes. The body has no limit, because it may be a watch.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
/// The time limit for a discovery document, as in Kubernetes.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum size of a discovery document. A metrics adapter lists each of its metrics as a resource.
const MAX_DISCOVERY_BYTES: usize = 8 << 20;
/// The number of endpoints that are asked for the discovery document at once.
const MAX_PROBED_ENDPOINTS: usize = 3;

/// An extension apiserver with at least one ready endpoint.
pub struct Backend<'a> {
    registry: &'a Registry,
    spec: &'a ApiServiceSpec,
    /// The name in the backend's certificate.
    name: String,
    endpoints: Vec<PodPort>,
}

impl<'a> Backend<'a> {
    /// Finds the endpoints of an APIService.
    pub fn resolve(registry: &'a Registry, api: &'a ApiService) -> Result<Self, Problem> {
        let unreadable = |error: Error| Problem { reason: "ServiceAccessError", message: error.to_string() };
        let reference = api.spec.service.clone().unwrap_or_default();
        let state = registry.member().view().state();
        let entry = state.get(&keys::object(Kind::Service, &reference.namespace, &reference.name));
        let object = entry.map(|entry| decode_stored(Kind::Service, entry)).transpose().map_err(unreadable)?;
        let service = object.and_then(|object| Service::try_from(object).ok());
        let slices = service.as_ref().map(|service| slices_of(&state, service)).transpose().map_err(unreadable)?;
        let endpoints = backend_endpoints(&reference, service.as_ref(), &slices.unwrap_or_default())?;
        Ok(Self {
            registry,
            spec: &api.spec,
            name: format!("{}.{}.svc", reference.name, reference.namespace),
            endpoints,
        })
    }

    /// Returns the user as which the apiserver reads discovery and OpenAPI documents.
    pub fn aggregator() -> Caller {
        Caller::new("system:kube-aggregator", &["system:masters"])
    }

    /// Forwards an authorized request to one of the endpoints.
    pub async fn forward(&self, caller: &Caller, request: Request) -> anyhow::Result<Response> {
        let endpoint = fastrand::choice(&self.endpoints).context("no endpoints available")?;
        timeout(RESPONSE_TIMEOUT, self.send(endpoint, caller, request)).await?
    }

    /// Returns the discovery document from the first endpoint that responds with one.
    pub async fn discover(&self) -> Result<ResourceList, Problem> {
        let mut attempts = FuturesUnordered::new();
        for endpoint in self.endpoints.iter().take(MAX_PROBED_ENDPOINTS) {
            attempts.push(self.discover_at(endpoint));
        }
        let mut errors = Vec::new();
        while let Some(result) = attempts.next().await {
            match result {
                Ok(list) => return Ok(list),
                Err(error) => errors.push(format!("{error:#}")),
            }
        }
        // Report the same endpoint each time, so that the condition does not keep changing.
        Err(Problem { reason: "FailedDiscoveryCheck", message: errors.into_iter().min().unwrap_or_default() })
    }

    async fn discover_at(&self, endpoint: &PodPort) -> anyhow::Result<ResourceList> {
        let path = format!("/apis/{}/{}", self.spec.group, self.spec.version);
        let fetch = async {
            let request = http::Request::get(&path).header(ACCEPT, "application/json").body(Body::empty())?;
            let response = self.send(endpoint, &Self::aggregator(), request).await?;
            ensure!(response.status().is_success(), "bad status: {}", response.status().as_u16());
            let body = axum::body::to_bytes(response.into_body(), MAX_DISCOVERY_BYTES).await?;
            // The parser's error is omitted, because it can quote the whole response.
            serde_json::from_slice(&body).map_err(|_| anyhow!("the response is not an APIResourceList"))
        };
        let result = timeout(DISCOVERY_TIMEOUT, fetch).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
        let PodPort { address, port } = endpoint;
        result.with_context(|| format!("failing or missing response from https://{address}:{port}{path}"))
    }

    async fn send(&self, endpoint: &PodPort, caller: &Caller, mut request: Request) -> anyhow::Result<Response> {
        *request.uri_mut() = request.uri().path_and_query().context("the URL has no path")?.clone().into();
        let headers = request.headers_mut();
        strip_private_headers(headers);
        let mut identity = vec![(USER_HEADER, caller.user()), (UID_HEADER, caller.uid())];
        identity.extend(caller.groups().iter().map(|group| (GROUP_HEADER, group.as_str())));
        for (name, value) in identity.into_iter().filter(|(_, value)| !value.is_empty()) {
            headers.append(HeaderName::try_from(name)?, HeaderValue::try_from(value)?);
        }
        let trust = if self.spec.insecure_skip_tls_verify { Trust::Any } else { Trust::Bundle(&self.spec.ca_bundle) };
        let tls = Tls { name: self.name.clone(), trust, identity: self.registry.front_proxy() };
        let response = Upstream::new(self.registry, endpoint)?.send(Some(tls), request).await?;
        // A client would follow a redirect with its credentials.
        ensure!(
            !(response.status().is_redirection() && response.headers().contains_key(LOCATION)),
            "the backend attempted to redirect this request, which is not permitted"
        );
        Ok(response)
    }
}
