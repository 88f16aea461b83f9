//! Matches requests against the rules and selectors of a webhook or policy (Kubernetes:
//! `admission/plugin/webhook/predicates`). Pure functions.

use serde::Deserialize;
use squall_api::Kind;
use squall_api::labels::Selector;
use squall_api::metav1::v1::{LabelSelector, ObjectMeta};

use super::request::Request;
use crate::request::Served;

/// Operations on resources. Each list may contain `*`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Rule {
    api_groups: Vec<String>,
    api_versions: Vec<String>,
    operations: Vec<String>,
    resources: Vec<String>,
    /// `Cluster`, `Namespaced` or `*`.
    scope: String,
    resource_names: Vec<String>,
}

/// Whether rules match only the requested version of a kind, or any equivalent version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
enum Versions {
    #[default]
    Equivalent,
    Exact,
}

/// The rules and selectors that decide which requests match.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Choice {
    #[serde(alias = "rules")]
    resource_rules: Vec<Rule>,
    exclude_resource_rules: Vec<Rule>,
    match_policy: Versions,
    namespace_selector: Option<LabelSelector>,
    object_selector: Option<LabelSelector>,
}

impl Choice {
    /// Returns whether there are no rules. Without rules, a binding matches everything that its policy matches, and a
    /// webhook matches nothing.
    pub fn has_no_rules(&self) -> bool {
        self.resource_rules.is_empty()
    }

    /// Returns the first of `versions` that the rules match for the object `name`. The requested version comes first.
    pub fn version<'v>(&self, request: &Request<'_>, name: &str, versions: &'v [Served]) -> Option<&'v Served> {
        let versions = match self.match_policy {
            Versions::Equivalent => versions,
            Versions::Exact => versions.get(..1).unwrap_or_default(),
        };
        let fit = |rules: &[Rule], served: &Served| rules.iter().any(|rule| rule.fits(request, name, served.kind));
        if versions.iter().any(|served| fit(&self.exclude_resource_rules, served)) {
            return None;
        }
        versions.iter().find(|served| self.has_no_rules() || fit(&self.resource_rules, served))
    }

    /// Returns whether the selectors match the labels of the namespace and of either the new or the old object.
    pub fn selects(&self, namespace: Option<&ObjectMeta>, objects: [Option<&ObjectMeta>; 2]) -> bool {
        let chosen = |selector: &Option<LabelSelector>, meta: &ObjectMeta| {
            let selector = selector
                .as_ref()
                .map_or_else(|| Some(Selector::everything()), |selector| Selector::from_label_selector(Some(selector)));
            selector.is_some_and(|selector| selector.matches(&meta.labels))
        };
        namespace.is_none_or(|namespace| chosen(&self.namespace_selector, namespace))
            && objects.into_iter().flatten().any(|meta| chosen(&self.object_selector, meta))
    }
}

impl Rule {
    fn fits(&self, request: &Request<'_>, name: &str, kind: Kind) -> bool {
        let has = |list: &[String], value: &str| list.iter().any(|one| one == "*" || one == value);
        let info = kind.info();
        // A Namespace is cluster-scoped.
        let is_namespaced = info.is_namespaced() && kind != Kind::Namespace;
        let in_scope = match self.scope.as_str() {
            "Cluster" => !is_namespaced,
            "Namespaced" => is_namespaced,
            _ => true,
        };
        let is_named = |resource: &String| {
            let (plural, part) = resource.split_once('/').unwrap_or((resource, ""));
            (plural == "*" || plural == info.plural) && (part == "*" || part == request.part())
        };
        in_scope
            && has(&self.operations, request.operation.as_str())
            && has(&self.api_groups, info.group)
            && has(&self.api_versions, info.version)
            && self.resources.iter().any(is_named)
            && (self.resource_names.is_empty() || self.resource_names.iter().any(|known| known == name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dynamic_admission::request::Operation;
    use crate::request::{ResourceRef, Subresource, WriteOptions};
    use serde_json::{Value, json};

    fn rule(groups: &str, versions: &str, resources: &str) -> Value {
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        json!({"apiGroups": words(groups), "apiVersions": words(versions), "resources": words(resources),
            "operations": ["UPDATE"]})
    }

    #[test]
    fn rules_are_about_what_they_name() {
        let second = Kind::find("autoscaling", "horizontalpodautoscalers").unwrap();
        let first = Kind::served("autoscaling", "v1", "horizontalpodautoscalers").unwrap();
        let exact = |mut choice: Value, rules: &str| {
            choice = json!({rules: [choice], "matchPolicy": "Exact"});
            choice
        };
        let some = |choice: Value| json!({"rules": [choice]});
        let status = Subresource::Status;
        for (choice, kind, part, expected) in [
            (some(rule("apps", "v1", "deployments")), Kind::Deployment, Subresource::Whole, Some("v1")),
            (some(rule("apps", "v1", "deployments")), Kind::Deployment, status.clone(), None),
            (some(rule("apps", "v1", "deployments/*")), Kind::Deployment, status.clone(), Some("v1")),
            (some(rule("*", "*", "*/status")), Kind::Pod, status.clone(), Some("v1")),
            (some(rule("*", "*", "*")), Kind::Pod, status, None),
            (some(rule("apps", "v1", "deployments")), Kind::Pod, Subresource::Whole, None),
            (some(rule("autoscaling", "v2", "*")), first, Subresource::Whole, Some("v2")),
            (exact(rule("autoscaling", "v2", "*"), "rules"), first, Subresource::Whole, None),
            (exact(rule("autoscaling", "v1", "*"), "resourceRules"), first, Subresource::Whole, Some("v1")),
            (json!({}), second, Subresource::Whole, Some("v2")),
            (json!({"excludeResourceRules": [rule("*", "*", "pods")]}), Kind::Pod, Subresource::Whole, None),
        ] {
            let text = choice.to_string();
            let choice: Choice = serde_json::from_value(choice).unwrap();
            let resource = ResourceRef { subresource: part, ..ResourceRef::object(kind, "a", "b") };
            let options = WriteOptions::default();
            let request = Request { operation: Operation::Update, resource: &resource, options: &options };
            let mut versions = vec![Served::from(kind)];
            versions.extend((kind != kind.stored()).then(|| Served::from(kind.stored())));
            let found = choice.version(&request, "b", &versions).map(|served| served.kind.info().version);
            assert_eq!(found, expected, "{text} {kind:?}");
        }
    }

    #[test]
    fn either_object_may_have_the_labels() {
        let choice: Choice = serde_json::from_value(json!({
            "namespaceSelector": {"matchLabels": {"team": "a"}}, "objectSelector": {"matchLabels": {"app": "b"}}}))
        .unwrap();
        let labelled = |key: &str, value: &str| ObjectMeta {
            labels: [(key.to_owned(), value.to_owned())].into(),
            ..ObjectMeta::default()
        };
        let (team, app, nothing) = (labelled("team", "a"), labelled("app", "b"), ObjectMeta::default());
        assert!(choice.selects(Some(&team), [Some(&nothing), Some(&app)]));
        assert!(!choice.selects(Some(&team), [Some(&nothing), None]));
        assert!(!choice.selects(Some(&nothing), [Some(&app), None]));
        assert!(choice.selects(None, [Some(&app), None]));
    }
}
