//! API discovery: the served groups, versions and resources. Discovery is served as the legacy lists, and in the
//! aggregated form, which current clients try first.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::response::Response;
use http::header::{ACCEPT, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue, StatusCode, Uri};
use serde_json::{Value, json};
use squall_api::kinds::{Definition, Subresource, Version, version_rank};
use squall_api::{Error, Kind, KindInfo, metrics};

use super::RestState;
use super::accept::{Encoding, ranges};
use super::encode::ResponseWriter;
use super::failure::Failure;
use super::objects::RequestHead;

/// Verbs that every kind supports.
const VERBS: [&str; 8] = ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"];

/// A resource that is served but never stored: a review, a binding or metrics.
struct VirtualResource {
    group: &'static str,
    version: &'static str,
    plural: &'static str,
    kind: &'static str,
    is_namespaced: bool,
    verbs: &'static [&'static str],
}

const fn create_only(group: &'static str, plural: &'static str, kind: &'static str) -> VirtualResource {
    VirtualResource { group, version: "v1", plural, kind, is_namespaced: false, verbs: &["create"] }
}

const fn metrics_resource(plural: &'static str, kind: &'static str) -> VirtualResource {
    VirtualResource { version: metrics::VERSION, verbs: &["get", "list"], ..create_only(metrics::GROUP, plural, kind) }
}

impl VirtualResource {
    /// Returns the singular name, which is empty for metrics, as with metrics-server.
    fn singular(&self) -> String {
        if self.group == metrics::GROUP { String::new() } else { self.kind.to_lowercase() }
    }
}

const VIRTUAL_RESOURCES: [VirtualResource; 9] = [
    VirtualResource { is_namespaced: true, ..create_only("", "bindings", "Binding") },
    create_only("authentication.k8s.io", "selfsubjectreviews", "SelfSubjectReview"),
    create_only("authentication.k8s.io", "tokenreviews", "TokenReview"),
    VirtualResource {
        is_namespaced: true,
        ..create_only("authorization.k8s.io", "localsubjectaccessreviews", "LocalSubjectAccessReview")
    },
    create_only("authorization.k8s.io", "selfsubjectaccessreviews", "SelfSubjectAccessReview"),
    create_only("authorization.k8s.io", "selfsubjectrulesreviews", "SelfSubjectRulesReview"),
    create_only("authorization.k8s.io", "subjectaccessreviews", "SubjectAccessReview"),
    metrics_resource("nodes", "NodeMetrics"),
    VirtualResource { is_namespaced: true, ..metrics_resource("pods", "PodMetrics") },
];

/// A snapshot of the served kinds: the built-in kinds and the established CRDs.
struct Catalog {
    definitions: Vec<Arc<Definition>>,
}

/// A kind in the catalog, in one version.
struct CatalogEntry {
    info: &'static KindInfo,
    singular: String,
    short_names: Vec<String>,
    categories: Vec<String>,
    subresources: Vec<Subresource>,
}

impl CatalogEntry {
    fn from_built_in(kind: Kind) -> Self {
        let info = kind.info();
        let mut categories: Vec<String> = info.in_all.then(|| "all".to_owned()).into_iter().collect();
        if kind == Kind::CustomResourceDefinition {
            categories.push("api-extensions".to_owned());
        }
        Self {
            info,
            singular: info.singular.to_owned(),
            short_names: info.short_names.iter().map(|name| (*name).to_owned()).collect(),
            categories,
            subresources: kind.subresources(),
        }
    }

    fn from_crd_version(definition: &Definition, version: &Version) -> Self {
        let names = definition.names();
        Self {
            info: version.kind().info(),
            singular: names.singular.clone(),
            short_names: names.short_names.clone(),
            categories: names.categories.clone(),
            subresources: version.subresources(),
        }
    }

    /// Adds the short names and categories to a discovery entry.
    fn add_aliases(&self, entry: &mut Value) {
        if !self.short_names.is_empty() {
            entry["shortNames"] = json!(self.short_names);
        }
        if !self.categories.is_empty() {
            entry["categories"] = json!(self.categories);
        }
    }
}

impl Catalog {
    /// Returns the groups other than the core group, sorted.
    fn groups(&self) -> Vec<&str> {
        let built_in = Kind::ALL.iter().map(|kind| kind.info().group).chain(VIRTUAL_RESOURCES.iter().map(|q| q.group));
        let custom = self.definitions.iter().filter(|d| d.served().next().is_some()).map(|d| d.group());
        let groups: BTreeSet<&str> = built_in.chain(custom).filter(|group| !group.is_empty()).collect();
        groups.into_iter().collect()
    }

    /// Returns the versions of a group, the preferred version first.
    fn versions(&self, group: &str) -> Vec<String> {
        let in_group = self.definitions.iter().filter(|definition| definition.group() == group);
        let mut versions: Vec<String> =
            in_group.flat_map(|definition| definition.served()).map(|v| v.kind().info().version.to_owned()).collect();
        let built_in = Kind::ALL.iter().map(|kind| kind.info()).filter(|info| info.group == group);
        versions.extend(built_in.map(|info| info.version.to_owned()));
        let virtual_resources = VIRTUAL_RESOURCES.iter().filter(|resource| resource.group == group);
        versions.extend(virtual_resources.map(|resource| resource.version.to_owned()));
        versions.sort_by(|one, other| version_rank(other).cmp(&version_rank(one)));
        versions.dedup();
        versions
    }

    /// Returns the kinds of a version of a group, sorted by name, because clients show them in the order of the
    /// response.
    fn kinds(&self, group: &str, version: &str) -> Vec<CatalogEntry> {
        let in_group_version = |info: &KindInfo| info.group == group && info.version == version;
        let built_in = Kind::ALL
            .iter()
            .filter(|kind| in_group_version(kind.info()))
            .map(|kind| CatalogEntry::from_built_in(*kind));
        let custom = self.definitions.iter().flat_map(|definition| {
            let served = definition.served().filter(|version| in_group_version(version.kind().info()));
            served.map(move |version| CatalogEntry::from_crd_version(definition, version))
        });
        let mut kinds: Vec<CatalogEntry> = built_in.chain(custom).collect();
        kinds.sort_by_key(|listed| listed.info.plural);
        kinds
    }

    fn group_object(&self, group: &str) -> Value {
        let version = |version: &String| json!({"groupVersion": format!("{group}/{version}"), "version": version});
        let versions: Vec<Value> = self.versions(group).iter().map(version).collect();
        json!({"name": group, "preferredVersion": versions.first(), "versions": versions})
    }

    /// Returns the entries of a resource list.
    fn resources(&self, group: &str, version: &str) -> Vec<Value> {
        let mut resources = Vec::new();
        for listed in self.kinds(group, version) {
            let info = listed.info;
            let mut entry = json!({
                "name": info.plural, "singularName": listed.singular, "namespaced": info.is_namespaced(),
                "kind": info.kind, "verbs": VERBS,
            });
            listed.add_aliases(&mut entry);
            resources.push(entry);
            for part in &listed.subresources {
                let mut entry = json!({
                    "name": format!("{}/{}", info.plural, part.name), "singularName": "",
                    "namespaced": info.is_namespaced(), "kind": part.kind, "verbs": part.verbs,
                });
                if part.group != info.group {
                    entry["group"] = json!(part.group);
                    entry["version"] = json!("v1");
                }
                resources.push(entry);
            }
        }
        resources.extend(virtual_resources_in(group, version).map(|resource| {
            json!({"name": resource.plural, "singularName": resource.singular(),
                "namespaced": resource.is_namespaced,
                "kind": resource.kind, "verbs": resource.verbs})
        }));
        resources.sort_by(|one, other| one["name"].as_str().cmp(&other["name"].as_str()));
        resources
    }

    fn aggregated_group(&self, group: &str) -> Value {
        let versions = self.versions(group);
        let versions: Vec<Value> = versions.iter().map(|version| self.aggregated_version(group, version)).collect();
        json!({"metadata": {"name": group, "creationTimestamp": null}, "versions": versions})
    }

    fn aggregated_version(&self, group: &str, version: &str) -> Value {
        let response =
            |group: &str, version: &str, kind: &str| json!({"group": group, "version": version, "kind": kind});
        let resource = |listed: CatalogEntry| {
            let info = listed.info;
            let part = |part: &Subresource| {
                let version = if part.group == info.group { version } else { "v1" };
                let response = response(part.group, version, part.kind);
                json!({"subresource": part.name, "responseKind": response, "verbs": part.verbs})
            };
            let mut entry = json!({
                "resource": info.plural,
                "responseKind": response(info.group, version, info.kind),
                "scope": if info.is_namespaced() { "Namespaced" } else { "Cluster" },
                "singularResource": listed.singular,
                "verbs": VERBS,
                "subresources": listed.subresources.iter().map(part).collect::<Vec<_>>(),
            });
            listed.add_aliases(&mut entry);
            entry
        };
        let mut resources: Vec<Value> = self.kinds(group, version).into_iter().map(resource).collect();
        resources.extend(virtual_resources_in(group, version).map(|virtual_resource| {
            json!({"resource": virtual_resource.plural, "responseKind": response(group, version, virtual_resource.kind),
                "scope": if virtual_resource.is_namespaced { "Namespaced" } else { "Cluster" },
                "singularResource": virtual_resource.singular(), "verbs": virtual_resource.verbs})
        }));
        json!({"version": version, "resources": resources, "freshness": "Current"})
    }
}

fn virtual_resources_in(group: &str, version: &str) -> impl Iterator<Item = &'static VirtualResource> {
    let group = group.to_owned();
    let version = version.to_owned();
    VIRTUAL_RESOURCES.iter().filter(move |resource| resource.group == group && resource.version == version)
}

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
    fn catalog(&self) -> Catalog {
        Catalog { definitions: self.registry.definitions() }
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

    fn discovery(&self, request: &Request, groups: &[&str], list: &Value) -> Result<Response, Failure> {
        let Some(version) = aggregated_version(request.headers()) else {
            return Ok(self.writer(request)?.value(list, StatusCode::OK)?);
        };
        let catalog = self.catalog();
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
    let catalog = rest.catalog();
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
    rest.discovery(&request, &[""], &list)
}

/// `/apis`.
pub(super) async fn groups(State(rest): State<RestState>, request: Request) -> Result<Response, Failure> {
    rest.catch_up(request.uri(), request.headers()).await?;
    let catalog = rest.catalog();
    let names = catalog.groups();
    let objects: Vec<Value> = names.iter().map(|group| catalog.group_object(group)).collect();
    let list = json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": objects});
    rest.discovery(&request, &names, &list)
}

/// `/apis/GROUP`.
pub(super) async fn group(
    State(rest): State<RestState>,
    Path(group): Path<String>,
    request: Request,
) -> Result<Response, Failure> {
    let writer = rest.writer(&request)?;
    rest.catch_up(request.uri(), request.headers()).await?;
    let catalog = rest.catalog();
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
    let known = !group.is_empty() && rest.catalog().versions(&group).contains(&version);
    if known { resource_list(&rest, &group, &version, &request) } else { Err(not_found(&request)) }
}

fn resource_list(rest: &RestState, group: &str, version: &str, request: &Request) -> Result<Response, Failure> {
    let group_version = if group.is_empty() { version.to_owned() } else { format!("{group}/{version}") };
    let list = json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": group_version,
        "resources": rest.catalog().resources(group, version)});
    Ok(rest.writer(request)?.value(&list, StatusCode::OK)?)
}

fn not_found(request: &Request) -> Failure {
    Failure::new(request.uri(), request.headers(), Error::no_such_path())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn built_in() -> Catalog {
        Catalog { definitions: Vec::new() }
    }

    #[test]
    fn group_lists_versions_of_its_kinds() {
        assert_eq!(built_in().versions("apps"), ["v1"]);
        assert_eq!(built_in().versions("autoscaling"), ["v2", "v1"]);
        assert_eq!(built_in().versions("metrics.k8s.io"), ["v1beta1"]);
        assert!(built_in().versions("example.com").is_empty());
    }

    #[test]
    fn resources_are_listed_with_subresources() {
        let names: Vec<String> = built_in()
            .resources("apps", "v1")
            .iter()
            .map(|r| r["name"].as_str().unwrap_or_default().to_owned())
            .collect();
        let expected = [
            "controllerrevisions",
            "daemonsets",
            "daemonsets/status",
            "deployments",
            "deployments/scale",
            "deployments/status",
            "replicasets",
            "replicasets/scale",
            "replicasets/status",
            "statefulsets",
            "statefulsets/scale",
            "statefulsets/status",
        ];
        assert_eq!(names, expected);
        let eviction = built_in().resources("", "v1").into_iter().find(|r| r["name"] == "pods/eviction").unwrap();
        assert_eq!((&eviction["group"], &eviction["kind"]), (&json!("policy"), &json!("Eviction")));
    }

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
