//! Uses the discovery API to find the kinds that are not built in. Every user may read that API.
//!
//! Squall's API describes each such kind with a `CustomResourceDefinition`, so this module synthesizes the definitions.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use futures_util::{StreamExt, stream};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use squall_api::apiextensions::v1::CustomResourceDefinition;
use squall_api::{Error, Kind};
use squall_kubeconfig::Warnings;

use crate::transport::{JSON, Transport};

/// Asks for aggregated discovery, which lists all resources in one response. An older server lists only its groups.
const ACCEPT_AGGREGATED: &str = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,\
    application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList,application/json";
/// Without aggregated discovery, each group version needs a request. This is the maximum number of concurrent requests.
const CONCURRENT_REQUESTS: usize = 32;
/// The time limit of each of those requests. An aggregated API whose server is down may never respond.
const GROUP_TIMEOUT: Duration = Duration::from_secs(10);

/// The resources of a group version. If it is unavailable, the error holds its name.
type Resources = Result<ResourceList, String>;

/// The resources of a group version, each as an `APIResource` of unaggregated discovery.
#[derive(Debug, PartialEq)]
struct ResourceList {
    group_version: String,
    resources: Vec<Value>,
}

/// Returns the synthesized definitions in the server's order of preference. An unavailable group is skipped with a
/// warning.
pub async fn definitions(transport: &Transport, warnings: Warnings) -> Result<Vec<CustomResourceDefinition>, Error> {
    let document = transport.read("/apis", ACCEPT_AGGREGATED).await?;
    if ["items", "groups"].iter().any(|list| !matches!(document[list], Value::Array(_) | Value::Null)) {
        return Err(Error::internal("invalid discovery document: /apis has no list of groups"));
    }
    let groups = match document["kind"].as_str() {
        Some("APIGroupDiscoveryList") => from_aggregated(&document),
        _ => read_each_group(transport, &document).await,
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

fn from_aggregated(document: &Value) -> Vec<Resources> {
    let mut lists = Vec::new();
    for group in items(&document["items"]) {
        for version in items(&group["versions"]) {
            let group_version = format!("{}/{}", text(&group["metadata"]["name"]), text(&version["version"]));
            let resources = items(&version["resources"]).iter().flat_map(with_subresources).collect();
            lists.push(match text(&version["freshness"]) {
                "Stale" => Err(group_version),
                _ => Ok(ResourceList { group_version, resources }),
            });
        }
    }
    lists
}

/// Converts a resource to the format of unaggregated discovery, which lists a subresource as `PLURAL/NAME`.
fn with_subresources(resource: &Value) -> Vec<Value> {
    let name = text(&resource["resource"]);
    let subresources = items(&resource["subresources"]).iter().map(|subresource| text(&subresource["subresource"]));
    let mut all: Vec<_> = subresources.map(|own| json!({"name": format!("{name}/{own}")})).collect();
    all.push(json!({
        "name": name,
        "singularName": resource["singularResource"],
        "kind": resource["responseKind"]["kind"],
        "namespaced": resource["scope"] == "Namespaced",
        "verbs": resource["verbs"],
        "shortNames": resource["shortNames"],
        "categories": resource["categories"],
    }));
    all
}

async fn read_each_group(transport: &Transport, document: &Value) -> Vec<Resources> {
    let versions = items(&document["groups"]).iter().flat_map(|group| items(&group["versions"]));
    let requests: Vec<_> =
        versions.map(|version| read_group(transport, text(&version["groupVersion"]).to_owned())).collect();
    stream::iter(requests).buffered(CONCURRENT_REQUESTS).collect().await
}

async fn read_group(transport: &Transport, name: String) -> Resources {
    match tokio::time::timeout(GROUP_TIMEOUT, transport.read(&format!("/apis/{name}"), JSON)).await {
        Ok(Ok(list)) if list["groupVersion"].is_string() => {
            Ok(ResourceList { group_version: name, resources: items(&list["resources"]).to_vec() })
        }
        Ok(Ok(_)) => Err(format!("{name} (invalid discovery document)")),
        Ok(Err(error)) => Err(format!("{name} ({error})")),
        Err(_) => Err(format!("{name} (no response)")),
    }
}

fn to_definitions(lists: &[ResourceList]) -> Result<Vec<CustomResourceDefinition>, Error> {
    let mut definitions: Vec<CustomResourceDefinition> = Vec::new();
    let mut positions = HashMap::new();
    for list in lists {
        let Some((group, version)) = list.group_version.split_once('/') else { continue };
        let with_status: HashSet<&str> =
            list.resources.iter().filter_map(|resource| text(&resource["name"]).strip_suffix("/status")).collect();
        for resource in &list.resources {
            let name = text(&resource["name"]);
            let is_listable = !name.contains('/') && items(&resource["verbs"]).iter().any(|verb| verb == "list");
            if !is_listable || Kind::find(group, name).is_some() {
                continue;
            }
            let position = *positions.entry((group, name)).or_insert(definitions.len());
            if position == definitions.len() {
                definitions.push(without_versions(group, resource)?);
            }
            let versions = &mut definitions[position].spec.versions;
            versions.push(decode(json!({
                "name": version,
                "served": true,
                "storage": versions.is_empty(),
                "subresources": with_status.contains(name).then(|| json!({"status": {}})),
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}},
            }))?);
        }
    }
    Ok(definitions)
}

fn without_versions(group: &str, resource: &Value) -> Result<CustomResourceDefinition, Error> {
    let [name, singular_name, kind] = ["name", "singularName", "kind"].map(|field| text(&resource[field]));
    let scope = if resource["namespaced"] == true { "Namespaced" } else { "Cluster" };
    let names = json!({
        "plural": name,
        "singular": if singular_name.is_empty() { kind.to_lowercase() } else { singular_name.to_owned() },
        "kind": kind,
        "shortNames": items(&resource["shortNames"]),
        "categories": items(&resource["categories"]),
    });
    decode(json!({
        "metadata": {"name": format!("{name}.{group}")},
        "spec": {"group": group, "names": names, "scope": scope},
        "status": {"conditions": [{"type": "Established", "status": "True"}]},
    }))
}

/// Returns the items of a list. The apiserver omits an empty list, or writes it as `null`.
fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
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
        let mut groups = from_aggregated(&document);
        assert_eq!(groups.pop(), Some(Err("metrics.k8s.io/v1beta1".to_owned())));
        let definitions = to_definitions(&groups.into_iter().flatten().collect::<Vec<_>>()).unwrap();
        assert_eq!(definitions.len(), 1);
        let boxes = Definition::of(&definitions[0], 0).unwrap();
        assert_eq!(boxes.served().map(|version| version.kind().info().version).collect::<Vec<_>>(), ["v2", "v1"]);
        assert!(boxes.is_namespaced() && boxes.storage().unwrap().has_status());
        assert_eq!((boxes.names().singular.as_str(), boxes.names().short_names[0].as_str()), ("box", "bx"));
    }
}
