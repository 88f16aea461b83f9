//! RBAC rules: what a rule permits, and whether one set of rules covers another (Kubernetes:
//! `component-helpers/auth/rbac`).

use std::collections::{HashMap, HashSet};
use std::fmt::Write;

use squall_proto::rbac::v1::PolicyRule;

/// Matches every verb, group, resource or path.
pub const ALL: &str = "*";
/// The maximum number of single permissions (one verb on one resource, name or path) in a role that is checked for
/// escalation. This is ten times the size of the largest known roles.
const MAX_PERMISSIONS: usize = 10_000;
/// The maximum number of comparisons between single permissions and rule entries for one request.
const MAX_COMPARISONS: usize = 20_000_000;

/// The target of a request: a resource or a non-resource path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Request<'a> {
    /// An object, a subresource or a collection.
    Resource {
        /// API group; empty for the core group.
        group: &'a str,
        /// The plural name, such as `deployments`.
        resource: &'a str,
        /// The subresource, such as `scale`. Empty for the object itself.
        part: &'a str,
        /// Name of the object; empty for collections.
        name: &'a str,
    },
    /// A non-resource URL path.
    Path(&'a str),
}

/// Whether a rule permits a verb on a request.
#[must_use]
pub fn permits(rule: &PolicyRule, verb: &str, request: Request<'_>) -> bool {
    let has = |list: &[String], entry: &str| list.iter().any(|item| item == ALL || item == entry);
    if !has(&rule.verbs, verb) {
        return false;
    }
    match request {
        Request::Path(path) => rule.non_resource_urls.iter().any(|pattern| covers_path(pattern, path)),
        Request::Resource { group, resource, part, name } => {
            has(&rule.api_groups, group)
                && rule.resources.iter().any(|pattern| covers_resource(pattern, resource, part))
                && (rule.resource_names.is_empty() || rule.resource_names.iter().any(|allowed| allowed == name))
        }
    }
}

fn covers_resource(pattern: &str, resource: &str, subresource: &str) -> bool {
    match pattern.split_once('/') {
        None => pattern == ALL || (pattern == resource && subresource.is_empty()),
        Some((pattern_resource, pattern_subresource)) => {
            !subresource.is_empty()
                && pattern_subresource == subresource
                && (pattern_resource == ALL || pattern_resource == resource)
        }
    }
}

/// Whether a pattern, which may end in `*`, covers a path or another pattern.
fn covers_path(pattern: &str, path: &str) -> bool {
    pattern == path || (pattern.ends_with('*') && path.starts_with(pattern.trim_end_matches('*')))
}

/// Splits rules into single permissions, each with one verb on one resource, name or path. Returns `None` if there
/// would be too many.
#[must_use]
pub fn break_down(rules: &[PolicyRule]) -> Option<Vec<PolicyRule>> {
    let size = |rule: &PolicyRule| {
        let objects = rule.api_groups.len().saturating_mul(rule.resources.len());
        let objects = objects.saturating_mul(rule.resource_names.len().max(1));
        rule.verbs.len().saturating_mul(objects.saturating_add(rule.non_resource_urls.len()))
    };
    if rules.iter().fold(0, |sum: usize, rule| sum.saturating_add(size(rule))) > MAX_PERMISSIONS {
        return None;
    }
    let mut single = Vec::new();
    for rule in rules {
        let one = |text: &String| vec![text.clone()];
        for verb in &rule.verbs {
            let of_verb = PolicyRule { verbs: one(verb), ..PolicyRule::default() };
            let urls = rule.non_resource_urls.iter();
            single.extend(urls.map(|url| PolicyRule { non_resource_urls: one(url), ..of_verb.clone() }));
            for group in &rule.api_groups {
                for resource in &rule.resources {
                    let permission = PolicyRule { api_groups: one(group), resources: one(resource), ..of_verb.clone() };
                    let names = rule.resource_names.iter();
                    let named = names.map(|name| PolicyRule { resource_names: one(name), ..permission.clone() });
                    single.extend(named);
                    if rule.resource_names.is_empty() {
                        single.push(permission);
                    }
                }
            }
        }
    }
    Some(single)
}

/// Returns the permissions in `single` that the rules in `owner` do not cover. The check compares each permission with
/// each entry of those rules, and returns `None` if that would be too expensive.
#[must_use]
pub fn uncovered(owner: &[PolicyRule], single: Vec<PolicyRule>) -> Option<Vec<PolicyRule>> {
    let entry_count = |rule: &PolicyRule| {
        let lists = [&rule.verbs, &rule.api_groups, &rule.resources, &rule.resource_names, &rule.non_resource_urls];
        lists.iter().fold(0, |sum: usize, list| sum.saturating_add(list.len()))
    };
    let held = owner.iter().fold(0, |sum: usize, rule| sum.saturating_add(entry_count(rule)));
    if held.saturating_mul(single.len()) > MAX_COMPARISONS {
        return None;
    }
    Some(single.into_iter().filter(|requested| !owner.iter().any(|held| covers(held, requested))).collect())
}

/// Returns whether the rule `held` covers the single permission `requested`.
fn covers(held: &PolicyRule, requested: &PolicyRule) -> bool {
    let has_all = |list: &[String], entries: &[String]| {
        list.iter().any(|item| item == ALL) || entries.iter().all(|entry| list.contains(entry))
    };
    let resources = requested.resources.iter().all(|resource| {
        let wildcard = resource.split_once('/').map(|(_, part)| format!("*/{part}"));
        held.resources.iter().any(|item| item == ALL || item == resource || Some(item) == wildcard.as_ref())
    });
    let names = held.resource_names.is_empty()
        || (!requested.resource_names.is_empty()
            && requested.resource_names.iter().all(|name| held.resource_names.contains(name)));
    let urls = requested.non_resource_urls.iter();
    has_all(&held.verbs, &requested.verbs)
        && has_all(&held.api_groups, &requested.api_groups)
        && resources
        && names
        && urls.clone().all(|url| held.non_resource_urls.iter().any(|pattern| covers_path(pattern, url)))
}

/// Merges single permissions that differ only in their verb.
#[must_use]
pub fn compact(single: Vec<PolicyRule>) -> Vec<PolicyRule> {
    let mut joined: Vec<PolicyRule> = Vec::new();
    let mut indexes = HashMap::new();
    let mut seen = HashSet::new();
    for rule in single {
        if !rule.non_resource_urls.is_empty() {
            joined.push(rule);
            continue;
        }
        let key = (rule.api_groups.clone(), rule.resources.clone(), rule.resource_names.clone());
        let index = *indexes.entry(key).or_insert_with(|| {
            joined.push(PolicyRule { verbs: Vec::new(), ..rule.clone() });
            joined.len().saturating_sub(1)
        });
        if let Some(found) = joined.get_mut(index) {
            found.verbs.extend(rule.verbs.into_iter().filter(|verb| seen.insert((index, verb.clone()))));
        }
    }
    joined
}

/// Formats a rule as Kubernetes does in errors: `{APIGroups:["apps"], Resources:["deployments"], Verbs:["get"]}`.
#[must_use]
pub fn text(rule: &PolicyRule) -> String {
    let parts = [
        ("APIGroups", &rule.api_groups),
        ("Resources", &rule.resources),
        ("NonResourceURLs", &rule.non_resource_urls),
        ("ResourceNames", &rule.resource_names),
        ("Verbs", &rule.verbs),
    ];
    let mut text = String::new();
    for (name, entries) in parts.iter().filter(|(_, entries)| !entries.is_empty()) {
        let quoted: Vec<String> = entries.iter().map(|entry| format!("{entry:?}")).collect();
        let comma = if text.is_empty() { "" } else { ", " };
        // Writing to a string does not fail.
        write!(text, "{comma}{name}:[{}]", quoted.join(" ")).unwrap_or_default();
    }
    format!("{{{text}}}")
}

/// Returns the first resource of a rule with its group, as kubectl shows it, for example `deployments.apps/scale`.
#[must_use]
pub fn resource_text(rule: &PolicyRule) -> String {
    let Some(resource) = rule.resources.first() else { return String::new() };
    let (name, subresource) = resource.split_once('/').unwrap_or((resource, ""));
    let group = rule.api_groups.first().filter(|group| !group.is_empty());
    let group = group.map(|group| format!(".{group}")).unwrap_or_default();
    let subresource = if subresource.is_empty() { String::new() } else { format!("/{subresource}") };
    format!("{name}{group}{subresource}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(verbs: &str, groups: &str, resources: &str, names: &str, urls: &str) -> PolicyRule {
        let entries = |text: &str| -> Vec<String> {
            text.split(' ').filter(|entry| !entry.is_empty()).map(|entry| entry.replace('-', "")).collect()
        };
        PolicyRule {
            verbs: entries(verbs),
            api_groups: entries(groups),
            resources: entries(resources),
            resource_names: entries(names),
            non_resource_urls: entries(urls),
        }
    }

    fn resource_request<'a>(group: &'a str, resource: &'a str, name: &'a str) -> Request<'a> {
        let (resource, part) = resource.split_once('/').unwrap_or((resource, ""));
        Request::Resource { group, resource, part, name }
    }

    #[test]
    fn permits_matches_verbs_resources_names_and_paths() {
        let pods = rule("get", "-", "pods", "", "");
        assert!(
            permits(&pods, "get", resource_request("", "pods", "a"))
                && permits(&pods, "get", resource_request("", "pods", ""))
        );
        for (verb, request) in [
            ("list", resource_request("", "pods", "")),
            ("get", resource_request("apps", "pods", "")),
            ("get", resource_request("", "pods/log", "a")),
            ("get", resource_request("", "services", "")),
            ("get", Request::Path("/pods")),
        ] {
            assert!(!permits(&pods, verb, request), "{verb} {request:?}");
        }
        let scales = rule("*", "*", "*/scale deployments/status", "a", "");
        assert!(permits(&scales, "update", resource_request("x", "things/scale", "a")));
        assert!(permits(&scales, "get", resource_request("apps", "deployments/status", "a")));
        assert!(!permits(&scales, "get", resource_request("apps", "deployments", "a")));
        assert!(!permits(&scales, "get", resource_request("apps", "deployments/scale", "b")), "another name");
        assert!(
            !permits(&scales, "list", resource_request("apps", "deployments/scale", "")),
            "a collection has no name"
        );
        let all = rule("*", "*", "*", "", "*");
        assert!(permits(&all, "use", resource_request("x", "y/z", "")) && permits(&all, "get", Request::Path("/x")));
        let paths = rule("get", "", "", "", "/healthz /logs/*");
        assert!(permits(&paths, "get", Request::Path("/healthz")) && permits(&paths, "get", Request::Path("/logs/a")));
        assert!(
            !permits(&paths, "get", Request::Path("/healthz/x")) && !permits(&paths, "get", Request::Path("/logs"))
        );
    }

    #[test]
    fn uncovered_lists_missing_permissions() {
        let missing = |held: &[PolicyRule], requested: PolicyRule| -> Vec<String> {
            compact(uncovered(held, break_down(&[requested]).unwrap()).unwrap()).iter().map(text).collect()
        };
        let held = [
            rule("get list", "-", "pods pods/log", "", ""),
            rule("get", "apps", "*/scale", "a", ""),
            rule("get", "", "", "", "/healthz/*"),
        ];
        assert!(missing(&held, rule("get", "-", "pods", "x", "")).is_empty(), "a rule without names covers every name");
        assert!(missing(&held, rule("get", "apps", "things/scale", "a", "")).is_empty());
        assert!(missing(&held, rule("get", "", "", "", "/healthz/ping")).is_empty());
        assert_eq!(
            missing(&held, rule("get watch delete", "-", "pods", "", "")),
            ["{APIGroups:[\"\"], Resources:[\"pods\"], Verbs:[\"watch\" \"delete\"]}"]
        );
        assert_eq!(
            missing(&held, rule("get", "apps", "things/scale", "", "")),
            ["{APIGroups:[\"apps\"], Resources:[\"things/scale\"], Verbs:[\"get\"]}"],
            "a rule for one name does not cover all names"
        );
        assert_eq!(missing(&held, rule("get", "", "", "", "/x")), ["{NonResourceURLs:[\"/x\"], Verbs:[\"get\"]}"]);
        assert!(missing(&[rule("*", "*", "*", "", "*")], rule("a", "b", "c/d", "e", "/f")).is_empty());
    }

    #[test]
    fn oversized_role_is_not_compared() {
        let entries = |count: usize| (0..count).map(|n| n.to_string()).collect::<Vec<_>>().join(" ");
        let some = entries(400);
        let many = entries(20_000);
        assert!(break_down(&[rule(&some, &some, &some, "", "")]).is_none());
        assert!(break_down(&[rule(&many, "", "", "", &many)]).is_none(), "paths too");
        let single = break_down(&[rule(&entries(9_000), "-", "pods", "", "")]).unwrap();
        assert!(
            uncovered(&[rule("get", "-", "pods", &many, "")], single.clone()).is_none(),
            "the owner's rules count toward the limit"
        );
        assert_eq!(compact(single)[0].verbs.len(), 9_000);
    }
}
