//! Converts the `APIResourceList` of a backend to aggregated discovery. Pure functions.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

/// The discovery document of a group version.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ResourceList {
    /// Required, so that an arbitrary JSON response does not pass for a discovery document.
    group_version: String,
    resources: Option<Vec<ApiResource>>,
}

/// A resource or a subresource. Go encodes an empty list as null.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ApiResource {
    name: String,
    singular_name: String,
    namespaced: bool,
    group: String,
    version: String,
    kind: String,
    verbs: Option<Vec<String>>,
    short_names: Option<Vec<String>>,
    categories: Option<Vec<String>>,
}

/// Returns the `resources` of aggregated discovery, in which subresources are nested in their parents.
pub fn aggregated_resources(list: &ResourceList) -> Vec<Value> {
    let (group, version) = list.group_version.split_once('/').unwrap_or_default();
    let mut entries: BTreeMap<&str, Value> = BTreeMap::new();
    for resource in list.resources.iter().flatten() {
        let kind = match resource.version.as_str() {
            "" => json!({"group": group, "version": version, "kind": resource.kind}),
            own => json!({"group": resource.group, "version": own, "kind": resource.kind}),
        };
        let (parent, subresource) = resource.name.split_once('/').unwrap_or((&resource.name, ""));
        // A metrics adapter lists subresources without their parents. Clients skip a parent whose kind is empty.
        let entry = entries.entry(parent).or_insert_with(|| {
            json!({"resource": parent, "responseKind": {}, "subresources": [],
                "scope": if resource.namespaced { "Namespaced" } else { "Cluster" }})
        });
        if subresource.is_empty() {
            entry["responseKind"] = kind;
            entry["singularResource"] = json!(resource.singular_name);
            entry["verbs"] = json!(resource.verbs);
            entry["shortNames"] = json!(resource.short_names);
            entry["categories"] = json!(resource.categories);
        } else if let Some(subresources) = entry["subresources"].as_array_mut() {
            subresources.push(json!({"subresource": subresource, "responseKind": kind, "verbs": resource.verbs}));
        }
    }
    entries.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subresources_are_nested_even_without_a_parent() {
        let list = json!({"groupVersion": "example.com/v2", "resources": [
            {"name": "fish/scale", "namespaced": true, "group": "autoscaling", "version": "v1", "kind": "Scale"},
            {"name": "fish", "namespaced": true, "kind": "Fish", "verbs": ["get"], "shortNames": ["f"]},
            {"name": "nodes/load", "kind": "MetricValueList", "verbs": null},
        ]});
        let found = json!(aggregated_resources(&serde_json::from_value(list).unwrap()));
        for (pointer, expected) in [
            ("/0/responseKind", json!({"group": "example.com", "version": "v2", "kind": "Fish"})),
            ("/0/scope", json!("Namespaced")),
            ("/0/verbs", json!(["get"])),
            ("/0/shortNames", json!(["f"])),
            ("/0/subresources/0/responseKind/group", json!("autoscaling")),
            ("/1/responseKind", json!({})),
            ("/1/subresources/0/subresource", json!("load")),
        ] {
            assert_eq!(found.pointer(pointer), Some(&expected), "{pointer}");
        }
    }
}
