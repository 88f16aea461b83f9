//! Uses the discovery API to find the kinds that are not built in. Every user may read that API.
//!
//! Squall's API describes each such kind with a `CustomResourceDefinition`, so this module synthesizes the definitions.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use futures_util::{StreamExt, stream};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{APIGroupList, APIResource, APIResourceList};
use kube::client::{APIGroupDiscoveryList, APIResourceDiscovery};
use kube::core::discovery::v2::ACCEPT_AGGREGATED_DISCOVERY_V2;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use squall_api::apiextensions::v1::CustomResourceDefinition;
use squall_api::{Error, Kind};

use super::Warnings;
use crate::transport::{JSON, Transport};

/// Without aggregated discovery, each group version needs a request. This is the maximum number of concurrent requests.
const CONCURRENT_REQUESTS: usize = 32;
/// The time limit of each of those requests. An aggregated API whose server is down may never respond.
const GROUP_TIMEOUT: Duration = Duration::from_secs(10);

/// The resources of a group version. If it is unavailable, the error holds its name.
type Resources = Result<APIResourceList, String>;

/// Returns the synthesized definitions in the server's order of preference. An unavailable group is skipped with a
/// warning.
pub async fn definitions(transport: &Transport, warnings: Warnings) -> Result<Vec<CustomResourceDefinition>, Error> {
    let document = transport.read("/apis", ACCEPT_AGGREGATED_DISCOVERY_V2).await?;
    let groups = match document["kind"].as_str() {
        Some("APIGroupDiscoveryList") => from_aggregated(decode(document)?),
        _ => read_each_group(transport, decode(document)?).await,
    };
    let mut lists = Vec::new();
    for group in groups {
        match group {
            Ok(list) => lists.push(list),
            Err(name) => warnings.print(&format!("warning: the API {name} is unavailable, so its kinds are unknown")),
        }
    }
    to_definitions(&lists)
}

fn from_aggregated(document: APIGroupDiscoveryList) -> Vec<Resources> {
    let mut lists = Vec::new();
    for group in document.items {
        let name = group.metadata.and_then(|metadata| metadata.name).unwrap_or_default();
        for version in group.versions {
            let group_version = format!("{name}/{}", version.version.unwrap_or_default());
            let resources = version.resources.into_iter().flat_map(with_subresources).collect();
            lists.push(match version.freshness.as_deref() {
                Some("Stale") => Err(group_version),
                _ => Ok(APIResourceList { group_version, resources }),
            });
        }
    }
    lists
}

/// Converts a resource to the format of unaggregated discovery, which lists a subresource as `PLURAL/NAME`.
fn with_subresources(resource: APIResourceDiscovery) -> Vec<APIResource> {
    let name = resource.resource.unwrap_or_default();
    let subresources = resource.subresources.into_iter().filter_map(|subresource| subresource.subresource);
    let mut all: Vec<_> =
        subresources.map(|own| APIResource { name: format!("{name}/{own}"), ..APIResource::default() }).collect();
    all.push(APIResource {
        name,
        singular_name: resource.singular_resource.unwrap_or_default(),
        kind: resource.response_kind.and_then(|response| response.kind).unwrap_or_default(),
        namespaced: resource.scope.as_deref() == Some("Namespaced"),
        verbs: resource.verbs,
        short_names: Some(resource.short_names),
        categories: Some(resource.categories),
        ..APIResource::default()
    });
    all
}

async fn read_each_group(transport: &Transport, list: APIGroupList) -> Vec<Resources> {
    let versions = list.groups.into_iter().flat_map(|group| group.versions);
    let requests: Vec<_> = versions.map(|version| read_group(transport, version.group_version)).collect();
    stream::iter(requests).buffered(CONCURRENT_REQUESTS).collect().await
}

async fn read_group(transport: &Transport, name: String) -> Resources {
    match tokio::time::timeout(GROUP_TIMEOUT, transport.read(&format!("/apis/{name}"), JSON)).await {
        Ok(response) => response.and_then(decode).map_err(|error| format!("{name} ({error})")),
        Err(_) => Err(format!("{name} (no response)")),
    }
}

fn to_definitions(lists: &[APIResourceList]) -> Result<Vec<CustomResourceDefinition>, Error> {
    let mut definitions: Vec<CustomResourceDefinition> = Vec::new();
    let mut positions = HashMap::new();
    for list in lists {
        let Some((group, version)) = list.group_version.split_once('/') else { continue };
        let with_status: HashSet<&str> =
            list.resources.iter().filter_map(|resource| resource.name.strip_suffix("/status")).collect();
        for resource in &list.resources {
            let is_listable = !resource.name.contains('/') && resource.verbs.iter().any(|verb| verb == "list");
            if !is_listable || Kind::find(group, &resource.name).is_some() {
                continue;
            }
            let position = *positions.entry((group, &resource.name)).or_insert(definitions.len());
            if position == definitions.len() {
                definitions.push(without_versions(group, resource)?);
            }
            let versions = &mut definitions[position].spec.versions;
            versions.push(decode(json!({
                "name": version,
                "served": true,
                "storage": versions.is_empty(),
                "subresources": with_status.contains(resource.name.as_str()).then(|| json!({"status": {}})),
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}},
            }))?);
        }
    }
    Ok(definitions)
}

fn without_versions(group: &str, resource: &APIResource) -> Result<CustomResourceDefinition, Error> {
    let APIResource { name, singular_name, kind, .. } = resource;
    let names = json!({
        "plural": name,
        "singular": if singular_name.is_empty() { kind.to_lowercase() } else { singular_name.clone() },
        "kind": kind,
        "shortNames": resource.short_names.as_deref().unwrap_or_default(),
        "categories": resource.categories.as_deref().unwrap_or_default(),
    });
    decode(json!({
        "metadata": {"name": format!("{name}.{group}")},
        "spec": {"group": group, "names": names, "scope": if resource.namespaced { "Namespaced" } else { "Cluster" }},
        "status": {"conditions": [{"type": "Established", "status": "True"}]},
    }))
}

fn decode<T: DeserializeOwned>(document: Value) -> Result<T, Error> {
    serde_json::from_value(document).map_err(|error| Error::internal(format!("invalid discovery document: {error}")))
}

#[cfg(test)]
mod tests {
    use squall_api::kinds::Definition;

    use super::*;

    #[test]
    fn discovery_yields_one_definition_for_each_listable_custom_kind() {
        let resource = |plural: &str, verb: &str| {
            json!({"resource": plural, "responseKind": {"kind": "Box"}, "scope": "Namespaced", "verbs": [verb],
                "shortNames": ["bx"], "subresources": [{"subresource": "status"}]})
        };
        let document = json!({"items": [
            {"metadata": {"name": "apps"}, "versions": [{"version": "v1", "resources": [resource("deployments", "list")]}]},
            {"metadata": {"name": "example.com"}, "versions": [
                {"version": "v2", "resources": [resource("boxes", "list"), resource("reviews", "create")]},
                {"version": "v1", "resources": [resource("boxes", "list")]}]},
            {"metadata": {"name": "metrics.k8s.io"}, "versions": [{"version": "v1beta1", "freshness": "Stale"}]},
        ]});
        let mut groups = from_aggregated(decode(document).unwrap());
        assert_eq!(groups.pop(), Some(Err("metrics.k8s.io/v1beta1".to_owned())));
        let definitions = to_definitions(&groups.into_iter().flatten().collect::<Vec<_>>()).unwrap();
        assert_eq!(definitions.len(), 1);
        let boxes = Definition::of(&definitions[0], 0).unwrap();
        assert_eq!(boxes.served().map(|version| version.kind().info().version).collect::<Vec<_>>(), ["v2", "v1"]);
        assert!(boxes.is_namespaced() && boxes.storage().unwrap().has_status());
        assert_eq!((boxes.names().singular.as_str(), boxes.names().short_names[0].as_str()), ("box", "bx"));
    }
}
