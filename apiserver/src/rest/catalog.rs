//! The served groups, versions and resources, in the forms that discovery needs. Pure functions.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Value, json};
use squall_api::apiregistration::v1::{ApiService, ApiServiceSpec};
use squall_api::kinds::{Definition, OneKind, Subresource, Version, version_rank};
use squall_api::{Kind, KindInfo, metrics};
use squall_collections::Order;

use crate::registry::{CUSTOM_GROUP_PRIORITY, CUSTOM_VERSION_PRIORITY, built_in_priority};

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

/// A snapshot of the served kinds: the built-in kinds, the established CRDs and the aggregated APIs.
#[derive(Default)]
pub struct Catalog {
    pub definitions: Vec<Arc<Definition>>,
    /// Whether the apiserver serves `metrics.k8s.io` itself.
    pub has_metrics: bool,
    /// The APIServices with an available backend. The others are omitted, because a simulated backend never becomes
    /// available, and clients such as `kubectl api-resources` fail if a listed group does not respond.
    pub backends: Vec<ApiService>,
    /// The resources of the backends that have responded, by the name of the APIService.
    pub backend_resources: BTreeMap<String, Vec<Value>>,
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
        if kind == Kind::CustomResourceDefinition || kind == ApiService::kind() {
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
    /// Returns the groups other than the core group, by priority and then by name. If two groups have a resource
    /// with the same name, kubectl uses the first.
    pub fn groups(&self) -> Vec<&str> {
        let built_in = Kind::ALL.iter().map(|kind| kind.info().group).chain(self.virtual_resources().map(|q| q.group));
        let custom = self.definitions.iter().filter(|d| d.served().next().is_some()).map(|d| d.group());
        let remote = self.backends.iter().map(|api| api.spec.group.as_str());
        let groups: BTreeSet<&str> = built_in.chain(custom).chain(remote).filter(|group| !group.is_empty()).collect();
        let mut groups: Vec<&str> = groups.into_iter().collect();
        groups.order_by_key(|group| {
            let declared = self.backends_of(group).map(|spec| spec.group_priority_minimum).max();
            Reverse(built_in_priority(group).or(declared).unwrap_or(CUSTOM_GROUP_PRIORITY))
        });
        groups
    }

    fn virtual_resources(&self) -> impl Iterator<Item = &'static VirtualResource> {
        VIRTUAL_RESOURCES.iter().filter(|resource| self.has_metrics || resource.group != metrics::GROUP)
    }

    fn backends_of(&self, group: &str) -> impl Iterator<Item = &ApiServiceSpec> {
        self.backends.iter().map(|api| &api.spec).filter(move |spec| spec.group == group)
    }

    /// Returns the versions of a group, the preferred version first.
    pub fn versions(&self, group: &str) -> Vec<String> {
        let in_group = self.definitions.iter().filter(|definition| definition.group() == group);
        let mut versions: Vec<String> =
            in_group.flat_map(|definition| definition.served()).map(|v| v.kind().info().version.to_owned()).collect();
        let built_in = Kind::ALL.iter().map(|kind| kind.info()).filter(|info| info.group == group);
        versions.extend(built_in.map(|info| info.version.to_owned()));
        let virtual_resources = self.virtual_resources().filter(|resource| resource.group == group);
        versions.extend(virtual_resources.map(|resource| resource.version.to_owned()));
        versions.extend(self.backends_of(group).map(|spec| spec.version.clone()));
        versions.order_by(|one, other| version_rank(other).cmp(&version_rank(one)));
        versions.dedup();
        versions.order_by_key(|version| {
            let backend = self.backends_of(group).find(|spec| spec.version == *version);
            Reverse(backend.map_or(CUSTOM_VERSION_PRIORITY, |spec| spec.version_priority))
        });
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
        kinds.order_by_key(|listed| listed.info.plural);
        kinds
    }

    pub fn group_object(&self, group: &str) -> Value {
        let version = |version: &String| json!({"groupVersion": format!("{group}/{version}"), "version": version});
        let versions: Vec<Value> = self.versions(group).iter().map(version).collect();
        json!({"name": group, "preferredVersion": versions.first(), "versions": versions})
    }

    /// Returns the entries of a resource list.
    pub fn resources(&self, group: &str, version: &str) -> Vec<Value> {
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
        resources.order_by(|one, other| one["name"].as_str().cmp(&other["name"].as_str()));
        resources
    }

    pub fn aggregated_group(&self, group: &str) -> Value {
        let versions = self.versions(group);
        let versions: Vec<Value> = versions.iter().map(|version| self.aggregated_version(group, version)).collect();
        json!({"metadata": {"name": group, "creationTimestamp": null}, "versions": versions})
    }

    fn aggregated_version(&self, group: &str, version: &str) -> Value {
        if self.backends_of(group).any(|spec| spec.version == version) {
            return match self.backend_resources.get(&format!("{version}.{group}")) {
                Some(resources) => json!({"version": version, "resources": resources, "freshness": "Current"}),
                None => json!({"version": version, "freshness": "Stale"}),
            };
        }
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

#[cfg(test)]
mod tests {
    use super::*;

    fn built_in() -> Catalog {
        Catalog { has_metrics: true, ..Catalog::default() }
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
    fn priorities_order_groups_and_versions() {
        let backend = |version: &str, group_priority: i32, version_priority: i32| {
            let spec = json!({"group": "a.example.com", "version": version,
                "groupPriorityMinimum": group_priority, "versionPriority": version_priority});
            serde_json::from_value(json!({"spec": spec})).unwrap()
        };
        let catalog = Catalog { backends: vec![backend("v1", 1, 1), backend("v1beta1", 17_900, 2)], ..built_in() };
        assert_eq!(catalog.groups()[..3], ["apiregistration.k8s.io", "a.example.com", "apps"]);
        assert_eq!(catalog.versions("a.example.com"), ["v1beta1", "v1"]);
        assert_eq!(catalog.aggregated_group("a.example.com")["versions"][0]["freshness"], "Stale");
    }
}
