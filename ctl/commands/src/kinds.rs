//! The custom resource kinds of a cluster. They are fetched once, and only if a command names a kind that is not built
//! in.

use std::sync::Arc;

use squall_api::apiextensions::v1::CustomResourceDefinition;
use squall_api::kinds::{Definition, Version};
use squall_api::{Kind, Object};

/// The custom resource kinds of a cluster.
#[derive(Debug, Default)]
pub struct Kinds(Vec<Definition>);

impl Kinds {
    /// Parses CRDs, skipping any that are invalid.
    pub fn of(definitions: &[CustomResourceDefinition]) -> Self {
        Self(definitions.iter().filter_map(|definition| Definition::of(definition, 0).ok()).collect())
    }

    /// Returns the definitions.
    pub fn definitions(&self) -> &[Definition] {
        &self.0
    }

    /// Resolves a type name such as `crontab`, `ct`, `crontabs.stable.example.com` or `crontabs.v1.stable.example.com`.
    pub fn resolve(&self, type_name: &str) -> Option<Kind> {
        Kind::from_user_name(type_name).or_else(|| {
            let type_name = type_name.to_ascii_lowercase();
            let (name, qualifier) =
                type_name.split_once('.').map_or((type_name.as_str(), ""), |(name, qualifier)| (name, qualifier));
            let has_name = |definition: &&Definition| {
                let names = definition.names();
                name == names.plural
                    || name == names.singular
                    || name == names.kind.to_lowercase()
                    || (qualifier.is_empty() && names.short_names.iter().any(|short| short == name))
            };
            self.0.iter().filter(has_name).find_map(|definition| {
                let in_group = |version: &&Arc<Version>| {
                    let versioned = format!("{}.{}", version.kind().info().version, definition.group());
                    qualifier.is_empty() || qualifier == definition.group() || qualifier == versioned
                };
                preferred(definition.served().filter(in_group))
            })
        })
    }

    /// Returns the group and the plural of a resource in a rule. A rule can also name what the server does not store.
    pub fn resolve_in_rule<'a>(&self, type_name: &'a str) -> Option<(&'a str, &'a str)> {
        let (plural, qualifier) = type_name.split_once('.').unwrap_or((type_name, ""));
        let group = match plural {
            "bindings" => "",
            "tokenreviews" | "selfsubjectreviews" => "authentication.k8s.io",
            "subjectaccessreviews"
            | "localsubjectaccessreviews"
            | "selfsubjectaccessreviews"
            | "selfsubjectrulesreviews" => "authorization.k8s.io",
            _ => "metrics.k8s.io",
        };
        let is_unstored = match group {
            "metrics.k8s.io" => qualifier == group && ["pods", "nodes"].contains(&plural),
            _ => qualifier == group || qualifier.is_empty(),
        };
        let stored = || self.resolve(type_name).map(|kind| (kind.info().group, kind.info().plural));
        is_unstored.then_some((group, plural)).or_else(stored)
    }

    /// Returns the kind of a manifest.
    pub fn of_manifest(&self, api_version: &str, kind: &str) -> Option<Kind> {
        Kind::of_manifest(api_version, kind).or_else(|| {
            let found = |version: &&Arc<Version>| {
                let info = version.kind().info();
                info.kind == kind && info.api_version() == api_version
            };
            self.0.iter().flat_map(Definition::served).find(found).map(|version| Kind::Custom(version.kind()))
        })
    }

    /// Returns the kinds of a category, such as `all`.
    pub fn in_category(&self, category: &str) -> Vec<Kind> {
        let is_in = |definition: &&Definition| definition.names().categories.iter().any(|name| name == category);
        self.0.iter().filter(is_in).filter_map(|definition| preferred(definition.served())).collect()
    }

    /// Returns the comma-separated short names of a kind.
    pub fn short_names(&self, kind: Kind) -> String {
        let is_match =
            |definition: &&Definition| definition.served().any(|version| Kind::Custom(version.kind()) == kind);
        match self.0.iter().find(is_match) {
            Some(definition) => definition.names().short_names.join(","),
            None => kind.info().short_names.join(","),
        }
    }

    /// Attaches the printer columns of its CRD version to a custom resource.
    pub fn attach_printer_columns(&self, object: &mut Object) {
        let kind = object.kind();
        if kind.is_custom() {
            let is_match = |version: &&Arc<Version>| Kind::Custom(version.kind()) == kind;
            object.attach_version(self.0.iter().flat_map(Definition::served).find(is_match));
        }
    }
}

/// Returns the kind of the preferred version among `versions`.
fn preferred<'a>(versions: impl Iterator<Item = &'a Arc<Version>>) -> Option<Kind> {
    versions.max_by_key(|version| version.rank()).map(|version| Kind::Custom(version.kind()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn kinds() -> Kinds {
        let version = |name: &str| {
            json!({"name": name, "served": true, "storage": name == "v1beta1",
                "schema": {"openAPIV3Schema": {"type": "object"}}})
        };
        let definition = json!({"spec": {"group": "stable.example.com", "scope": "Namespaced",
            "names": {"plural": "crontabs", "singular": "crontab", "kind": "CronTab", "shortNames": ["ct"],
                "categories": ["all"]},
            "versions": [version("v1beta1"), version("v1")]}});
        Kinds::of(&[serde_json::from_value(definition).unwrap()])
    }

    #[test]
    fn custom_kinds_resolve_by_name_short_name_and_version() {
        let kinds = kinds();
        let version = |type_name: &str| kinds.resolve(type_name).map(|kind| kind.info().version);
        for type_name in
            ["ct", "crontab", "CronTab", "crontabs", "crontabs.stable.example.com", "crontab.v1.stable.example.com"]
        {
            assert_eq!(version(type_name), Some("v1"), "{type_name}");
        }
        assert_eq!(version("crontabs.v1beta1.stable.example.com"), Some("v1beta1"));
        assert_eq!(kinds.resolve("deploy"), Some(Kind::Deployment));
        for type_name in ["cron", "ct.stable.example.com", "crontabs.example.com", "crontabs.v2.stable.example.com"] {
            assert_eq!(version(type_name), None, "{type_name}");
        }
        assert_eq!(kinds.of_manifest("stable.example.com/v1beta1", "CronTab").unwrap().info().version, "v1beta1");
        assert_eq!(kinds.in_category("all").len(), 1);
    }
}
