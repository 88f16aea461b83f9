//! Matches requests against the rules and selectors of a webhook or policy (Kubernetes:
//! `admission/plugin/webhook/predicates`). Pure functions.

use serde::Deserialize;
use serde_json::{Value, json};
use squall_api::Kind;
use squall_api::labels::Selector;
use squall_api::metav1::v1::{LabelSelector, ObjectMeta};

/// What the rules see of a request, apart from its kind.
#[derive(Debug, Clone, Copy)]
pub struct Attributes<'a> {
    /// `CREATE`, `UPDATE`, `DELETE` or `CONNECT`.
    pub operation: &'a str,
    pub subresource: &'a str,
    /// The name of the object.
    pub name: &'a str,
}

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
enum MatchPolicy {
    #[default]
    Equivalent,
    Exact,
}

/// The rules and selectors that decide which requests match.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Matcher {
    #[serde(alias = "rules")]
    resource_rules: Vec<Rule>,
    exclude_resource_rules: Vec<Rule>,
    match_policy: MatchPolicy,
    namespace_selector: Option<LabelSelector>,
    object_selector: Option<LabelSelector>,
}

/// Returns whether no webhook or policy applies to a kind. That holds for their own configurations, so that a broken one
/// can be repaired.
pub fn is_exempt(kind: Kind) -> bool {
    kind.info().group == "admissionregistration.k8s.io"
}

impl Attributes<'_> {
    /// Returns the fields of an `AdmissionRequest` that do not depend on the caller. The client has used the kind
    /// `requested`, and the webhook or policy gets the object as `served`.
    pub fn to_json(self, namespace: &str, requested: Kind, served: Kind) -> Value {
        let [(request_kind, request_resource), (kind, resource)] = [requested, served].map(|kind| {
            let info = kind.info();
            (
                json!({"group": info.group, "version": info.version, "kind": info.kind}),
                json!({"group": info.group, "version": info.version, "resource": info.plural}),
            )
        });
        let mut fields = json!({"kind": kind, "resource": resource, "requestKind": request_kind,
            "requestResource": request_resource, "operation": self.operation, "name": self.name});
        let optional =
            [("subResource", self.subresource), ("requestSubResource", self.subresource), ("namespace", namespace)];
        for (field, value) in optional.into_iter().filter(|(_, value)| !value.is_empty()) {
            fields[field] = value.into();
        }
        fields
    }
}

impl Matcher {
    /// Returns whether a rule lists this operation for whole objects, as opposed to subresources.
    pub fn has_operation(&self, operation: &str) -> bool {
        self.resource_rules.iter().any(|rule| {
            rule.operations.iter().any(|known| known == "*" || known == operation)
                && rule.resources.iter().any(|resource| resource.split_once('/').is_none_or(|(_, part)| part == "*"))
        })
    }

    /// Returns whether the namespace selector matches.
    pub fn selects_namespace(&self, namespace: &ObjectMeta) -> bool {
        matches_labels(self.namespace_selector.as_ref(), namespace)
    }

    /// Returns whether there are no rules. A binding without rules matches everything that its policy matches. A
    /// webhook without rules matches nothing.
    pub fn has_no_rules(&self) -> bool {
        self.resource_rules.is_empty()
    }

    /// Tries each of `versions` in order, and returns the first one for which the rules match. `versions` must start
    /// with the requested version.
    pub fn matched_version<'v, V>(
        &self,
        request: Attributes<'_>,
        versions: &'v [V],
        kind_of: impl Fn(&V) -> Kind,
    ) -> Option<&'v V> {
        let versions = match self.match_policy {
            MatchPolicy::Equivalent => versions,
            MatchPolicy::Exact => versions.get(..1).unwrap_or_default(),
        };
        let any_matches = |rules: &[Rule], served: &V| rules.iter().any(|rule| rule.matches(request, kind_of(served)));
        if versions.iter().any(|served| any_matches(&self.exclude_resource_rules, served)) {
            return None;
        }
        versions.iter().find(|served| self.has_no_rules() || any_matches(&self.resource_rules, served))
    }

    /// Returns whether both selectors match. The namespace selector must match the namespace's labels. The object
    /// selector must match the labels of the new or the old object. A connection has neither, so only an empty object
    /// selector matches it.
    pub fn selects(&self, namespace: Option<&ObjectMeta>, new: Option<&ObjectMeta>, old: Option<&ObjectMeta>) -> bool {
        let selects_all = self.object_selector.as_ref().is_none_or(|selector| *selector == LabelSelector::default());
        namespace.is_none_or(|namespace| self.selects_namespace(namespace))
            && (selects_all
                || new.into_iter().chain(old).any(|meta| matches_labels(self.object_selector.as_ref(), meta)))
    }
}

/// An absent selector matches everything, and an invalid one nothing.
fn matches_labels(selector: Option<&LabelSelector>, meta: &ObjectMeta) -> bool {
    selector.is_none() || Selector::from_label_selector(selector).is_some_and(|selector| selector.matches(&meta.labels))
}

impl Rule {
    fn matches(&self, request: Attributes<'_>, kind: Kind) -> bool {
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
            let (plural, subresource) = resource.split_once('/').unwrap_or((resource, ""));
            (plural == "*" || plural == info.plural) && (subresource == "*" || subresource == request.subresource)
        };
        in_scope
            && has(&self.operations, request.operation)
            && has(&self.api_groups, info.group)
            && has(&self.api_versions, info.version)
            && self.resources.iter().any(is_named)
            && (self.resource_names.is_empty() || self.resource_names.iter().any(|known| known == request.name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn rule(groups: &str, versions: &str, resources: &str) -> Value {
        let split = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        json!({"apiGroups": split(groups), "apiVersions": split(versions), "resources": split(resources),
            "operations": ["UPDATE"]})
    }

    #[test]
    fn rules_match_by_resource_version_and_match_policy() {
        let second = Kind::find("autoscaling", "horizontalpodautoscalers").unwrap();
        let first = Kind::served("autoscaling", "v1", "horizontalpodautoscalers").unwrap();
        let exact = |mut matcher: Value, rules: &str| {
            matcher = json!({rules: [matcher], "matchPolicy": "Exact"});
            matcher
        };
        let some = |matcher: Value| json!({"rules": [matcher]});
        let status = "status";
        for (matcher, kind, subresource, expected) in [
            (some(rule("apps", "v1", "deployments")), Kind::Deployment, "", Some("v1")),
            (some(rule("apps", "v1", "deployments")), Kind::Deployment, status, None),
            (some(rule("apps", "v1", "deployments/*")), Kind::Deployment, status, Some("v1")),
            (some(rule("*", "*", "*/status")), Kind::Pod, status, Some("v1")),
            (some(rule("*", "*", "*")), Kind::Pod, status, None),
            (some(rule("apps", "v1", "deployments")), Kind::Pod, "", None),
            (some(rule("autoscaling", "v2", "*")), first, "", Some("v2")),
            (exact(rule("autoscaling", "v2", "*"), "rules"), first, "", None),
            (exact(rule("autoscaling", "v1", "*"), "resourceRules"), first, "", Some("v1")),
            (json!({}), second, "", Some("v2")),
            (json!({"excludeResourceRules": [rule("*", "*", "pods")]}), Kind::Pod, "", None),
        ] {
            let text = matcher.to_string();
            let matcher: Matcher = serde_json::from_value(matcher).unwrap();
            let request = Attributes { operation: "UPDATE", subresource, name: "b" };
            let found =
                matcher.matched_version(request, &[kind, kind.stored()], |kind| *kind).map(|kind| kind.info().version);
            assert_eq!(found, expected, "{text} {kind:?}");
        }
    }

    #[test]
    fn object_selector_matches_new_or_old_object() {
        let matcher: Matcher = serde_json::from_value(json!({
            "namespaceSelector": {"matchLabels": {"team": "a"}}, "objectSelector": {"matchLabels": {"app": "b"}}}))
        .unwrap();
        let labelled = |key: &str, value: &str| ObjectMeta {
            labels: [(key.to_owned(), value.to_owned())].into(),
            ..ObjectMeta::default()
        };
        let team = labelled("team", "a");
        let app = labelled("app", "b");
        let nothing = ObjectMeta::default();
        assert!(matcher.selects(Some(&team), Some(&nothing), Some(&app)));
        assert!(!matcher.selects(Some(&team), Some(&nothing), None));
        assert!(!matcher.selects(Some(&nothing), Some(&app), None));
        assert!(matcher.selects(None, Some(&app), None));
    }
}
