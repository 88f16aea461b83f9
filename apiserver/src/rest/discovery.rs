//! API discovery: the served groups, versions and resources. Discovery is served as the legacy lists, and in the
//! aggregated form, which current clients try first.

use axum::extract::{Path, Request, State};
use axum::response::Response;
use futures_util::future::join_all;
use http::header::{ACCEPT, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue, StatusCode, Uri};
use serde_json::{Value, json};
use squall_api::Error;
use squall_api::apiregistration::v1::ApiService;

use super::RestState;
use super::accept::{Encoding, ranges};
use super::aggregated;
use super::catalog::Catalog;
use super::encode::ResponseWriter;
use super::failure::Failure;
use super::objects::RequestHead;
use crate::aggregation::{Backend, aggregated_resources, available_services};
use crate::tokens::{CONFIGURATION_PATH, KEYS_PATH};

/// Returns the version of aggregated discovery, if the client prefers it to the legacy lists.
fn aggregated_version(headers: &HeaderMap) -> Option<&'static str> {
    let first = ranges(headers).into_iter().find(|range| Encoding::parse(range.media_type) == Some(Encoding::Json))?;
    if first.parameter("as") != "APIGroupDiscoveryList" || first.parameter("g") != "apidiscovery.k8s.io" {
        return None;
    }
    match first.parameter("v") {
        "v2" => Some("v2"),
        "v2beta1" => Some("v2beta1"),
        _ => None,
    }
}

impl RestState {
    fn catalog(&self) -> Result<Catalog, Error> {
        let backends = available_services(&self.registry.member().view().state())?;
        Ok(Catalog {
            definitions: self.registry.definitions(),
            backends,
            has_metrics: self.registry.serves_metrics(),
            ..Catalog::default()
        })
    }

    /// Returns the name of an APIService and the resources of its backend, or `None` if the backend does not respond.
    async fn backend_resources(&self, api: &ApiService) -> Option<(String, Vec<Value>)> {
        let name = &api.metadata.name;
        let list = async { Backend::resolve(&self.registry, api)?.discover().await }.await;
        let list = list.inspect_err(|problem| tracing::debug!(name, %problem, "discovery is stale")).ok()?;
        Some((name.clone(), aggregated_resources(&list)))
    }

    /// Waits until this apiserver knows every custom kind that existed when it started.
    pub(super) async fn catch_up(&self, uri: &Uri, headers: &HeaderMap) -> Result<(), Failure> {
        let caught_up = self.registry.catch_up().await;
        caught_up.map_err(|error| Failure::new(uri, headers, error))
    }

    fn writer(&self, request: &Request) -> Result<ResponseWriter, Failure> {
        self.writer_for(request, request.headers().clone())
    }

    /// Authorizes the request and creates its response writer. The format is negotiated from `headers` instead of the
    /// request's own headers.
    fn writer_for(&self, request: &Request, headers: HeaderMap) -> Result<ResponseWriter, Failure> {
        self.authorize(request)?;
        let handlers = self.handlers(request.extensions(), request.headers());
        let head = handlers.and_then(|handlers| RequestHead::read(handlers, request.uri(), headers));
        head.map(|head| head.writer).map_err(|error| Failure::new(request.uri(), request.headers(), error))
    }

    fn discovery(
        &self,
        request: &Request,
        catalog: &Catalog,
        groups: &[&str],
        list: &Value,
    ) -> Result<Response, Failure> {
        let Some(version) = aggregated_version(request.headers()) else {
            return Ok(self.writer(request)?.value(list, StatusCode::OK)?);
        };
        let items: Vec<Value> = groups.iter().map(|group| catalog.aggregated_group(group)).collect();
        let list = json!({"kind": "APIGroupDiscoveryList", "apiVersion": format!("apidiscovery.k8s.io/{version}"),
            "metadata": {}, "items": items});
        // Negotiate as if the client accepted plain JSON. The client may accept only the aggregated type, which general
        // content negotiation does not support.
        let mut headers = request.headers().clone();
        headers.insert(ACCEPT, HeaderValue::from_static("application/json"));
        let mut response = self.writer_for(request, headers)?.value(&list, StatusCode::OK)?;
        let content_type = format!("application/json;g=apidiscovery.k8s.io;v={version};as=APIGroupDiscoveryList");
        if let Ok(value) = HeaderValue::from_str(&content_type) {
            response.headers_mut().insert(CONTENT_TYPE, value);
        }
        Ok(response)
    }
}

/// `/`: the list of served paths.
pub(super) async fn paths(State(rest): State<RestState>, request: Request) -> Result<Response, Failure> {
    let mut paths: Vec<String> = [
        CONFIGURATION_PATH,
        KEYS_PATH,
        "/api",
        "/api/v1",
        "/apis",
        "/healthz",
        "/livez",
        "/metrics",
        "/openapi/v2",
        "/openapi/v3",
        "/readyz",
        "/version",
    ]
    .map(str::to_owned)
    .into();
    rest.catch_up(request.uri(), request.headers()).await?;
    let catalog = rest.catalog()?;
    for group in catalog.groups() {
        paths.push(format!("/apis/{group}"));
        paths.extend(catalog.versions(group).iter().map(|version| format!("/apis/{group}/{version}")));
    }
    paths.sort_unstable();
    Ok(rest.writer(&request)?.value(&json!({"paths": paths}), StatusCode::OK)?)
}

/// `/api`.
pub(super) async fn core(State(rest): State<RestState>, request: Request) -> Result<Response, Failure> {
    let list = json!({"kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": []});
    rest.discovery(&request, &Catalog::default(), &[""], &list)
}

/// `/apis`.
pub(super) async fn groups(State(rest): State<RestState>, request: Request) -> Result<Response, Failure> {
    rest.catch_up(request.uri(), request.headers()).await?;
    let mut catalog = rest.catalog()?;
    if aggregated_version(request.headers()).is_some() {
        rest.authorize(&request)?;
        let found = join_all(catalog.backends.iter().map(|api| rest.backend_resources(api))).await;
        catalog.backend_resources = found.into_iter().flatten().collect();
    }
    let names = catalog.groups();
    let objects: Vec<Value> = names.iter().map(|group| catalog.group_object(group)).collect();
    let list = json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": objects});
    rest.discovery(&request, &catalog, &names, &list)
}

/// `/apis/GROUP`.
pub(super) async fn group(
    State(rest): State<RestState>,
    Path(group): Path<String>,
    request: Request,
) -> Result<Response, Failure> {
    let writer = rest.writer(&request)?;
    rest.catch_up(request.uri(), request.headers()).await?;
    let catalog = rest.catalog()?;
    let known = catalog.groups().contains(&group.as_str());
    let mut object = catalog.group_object(&group);
    object["kind"] = json!("APIGroup");
    object["apiVersion"] = json!("v1");
    if known { Ok(writer.value(&object, StatusCode::OK)?) } else { Err(not_found(&request)) }
}

/// `/api/v1`.
pub(super) async fn core_resources(State(rest): State<RestState>, request: Request) -> Result<Response, Failure> {
    resource_list(&rest, "", "v1", &request)
}

/// `/apis/GROUP/VERSION`.
pub(super) async fn group_resources(
    State(rest): State<RestState>,
    Path((group, version)): Path<(String, String)>,
    request: Request,
) -> Result<Response, Failure> {
    rest.catch_up(request.uri(), request.headers()).await?;
    if let Some(route) = aggregated::remote_route(&rest.registry, request.uri().path())? {
        let handlers = rest.handlers(request.extensions(), request.headers())?;
        return Ok(aggregated::serve(&handlers, route, request).await?);
    }
    let known = !group.is_empty() && rest.catalog()?.versions(&group).contains(&version);
    if known { resource_list(&rest, &group, &version, &request) } else { Err(not_found(&request)) }
}

fn resource_list(rest: &RestState, group: &str, version: &str, request: &Request) -> Result<Response, Failure> {
    let group_version = if group.is_empty() { version.to_owned() } else { format!("{group}/{version}") };
    let list = json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": group_version,
        "resources": rest.catalog()?.resources(group, version)});
    Ok(rest.writer(request)?.value(&list, StatusCode::OK)?)
}

fn not_found(request: &Request) -> Failure {
    Failure::new(request.uri(), request.headers(), Error::no_such_path())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aggregated_discovery_is_used_when_accepted_first() {
        let mut headers = HeaderMap::new();
        let accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json";
        headers.insert(ACCEPT, accept.parse().unwrap());
        assert_eq!(aggregated_version(&headers), Some("v2"));
        headers.insert(ACCEPT, "application/json".parse().unwrap());
        assert_eq!(aggregated_version(&headers), None);
    }
}
