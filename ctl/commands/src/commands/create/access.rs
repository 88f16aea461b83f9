//! Builds the roles and bindings of `squall create`.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use squall_api::Kind;

use super::object;
use crate::cli::{CreateBindingArgs, CreateClusterRoleArgs, CreateRoleArgs, RuleArgs};
use crate::failure::Failure;
use crate::kinds::Kinds;

const GROUP: &str = "rbac.authorization.k8s.io";
const VERSION: &str = "rbac.authorization.k8s.io/v1";
/// The verbs for resources that are no kinds, such as the users that someone may impersonate.
const SPECIAL_VERBS: [&str; 2] = ["impersonate", "use"];
const URL_VERBS: [&str; 8] = ["*", "get", "post", "put", "delete", "patch", "head", "options"];

pub fn role(kinds: &Kinds, args: &CreateRoleArgs) -> Result<Value, Failure> {
    if args.rule.resource.is_empty() {
        return Err(Failure::error("at least one resource must be specified"));
    }
    Ok(object(VERSION, "Role", &args.name, json!({"rules": rules(kinds, &args.rule)?})))
}

pub fn cluster_role(kinds: &Kinds, args: &CreateClusterRoleArgs) -> Result<Value, Failure> {
    if let Some(selector) = &args.aggregation_rule {
        let labels: Option<Map<String, Value>> =
            selector.split(',').map(|pair| pair.split_once('=').map(|(k, v)| (k.to_owned(), v.into()))).collect();
        let labels =
            labels.ok_or_else(|| Failure::error(format!("invalid aggregation rule {selector:?}: use KEY=VALUE")))?;
        let rule = json!({"clusterRoleSelectors": [{"matchLabels": labels}]});
        return Ok(object(VERSION, "ClusterRole", &args.name, json!({"aggregationRule": rule, "rules": []})));
    }
    let mut rules = if args.rule.resource.is_empty() { Vec::new() } else { rules(kinds, &args.rule)? };
    if !args.non_resource_url.is_empty() {
        if let Some(verb) = verbs(&args.rule).into_iter().find(|verb| !URL_VERBS.contains(verb)) {
            return Err(Failure::error(format!("invalid verb: '{verb}' for nonResourceURL")));
        }
        rules.push(json!({"verbs": verbs(&args.rule), "nonResourceURLs": args.non_resource_url}));
    }
    if rules.is_empty() {
        return Err(Failure::error("at least one resource or nonResourceURL must be specified"));
    }
    Ok(object(VERSION, "ClusterRole", &args.name, json!({"rules": rules})))
}

/// Returns each verb once, or only `*`.
fn verbs(args: &RuleArgs) -> Vec<&str> {
    let mut verbs = Vec::new();
    for verb in args.verb.iter().map(String::as_str) {
        verbs.extend((!verbs.contains(&verb)).then_some(verb));
    }
    if verbs.contains(&"*") { vec!["*"] } else { verbs }
}

/// Builds one rule for each API group. For example, `deployments.apps/scale` belongs to the group `apps`.
fn rules(kinds: &Kinds, args: &RuleArgs) -> Result<Vec<Value>, Failure> {
    if args.verb.is_empty() {
        return Err(Failure::error("at least one verb must be specified"));
    }
    let mut groups: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    let is_special = verbs(args).iter().any(|verb| SPECIAL_VERBS.contains(verb));
    for name in &args.resource {
        let (name, subresource) =
            name.split_once('/').map_or((name.as_str(), String::new()), |(w, p)| (w, format!("/{p}")));
        let (group, resource) = match kinds.resolve_in_rule(name) {
            Some(found) => found,
            None if is_special || name.starts_with('*') => {
                name.split_once('.').map_or(("", name), |(resource, group)| (group, resource))
            }
            None => return Err(Failure::error(format!("the server doesn't have a resource type {name:?}"))),
        };
        let (resource, resources) = (format!("{resource}{subresource}"), groups.entry(group).or_default());
        resources.extend((!resources.contains(&resource)).then_some(resource));
    }
    let rule = |(group, resources)| {
        let mut rule = json!({"verbs": verbs(args), "apiGroups": [group], "resources": resources});
        if !args.resource_name.is_empty() {
            rule["resourceNames"] = json!(args.resource_name);
        }
        rule
    };
    Ok(groups.into_iter().map(rule).collect())
}

pub fn binding(kind: Kind, args: &CreateBindingArgs) -> Result<Value, Failure> {
    let role = match (&args.clusterrole, args.role.as_ref().filter(|_| kind == Kind::RoleBinding)) {
        (Some(name), None) => json!({"apiGroup": GROUP, "kind": "ClusterRole", "name": name}),
        (None, Some(name)) => json!({"apiGroup": GROUP, "kind": "Role", "name": name}),
        _ if kind == Kind::RoleBinding => {
            return Err(Failure::error("exactly one of clusterrole or role must be specified"));
        }
        _ => return Err(Failure::error("exactly one clusterrole must be specified")),
    };
    let subject = |kind: &'static str| move |name: &String| json!({"apiGroup": GROUP, "kind": kind, "name": name});
    let mut subjects: Vec<Value> = args.user.iter().map(subject("User")).collect();
    subjects.extend(args.group.iter().map(subject("Group")));
    for account in &args.serviceaccount {
        let (namespace, name) =
            account.split_once(':').ok_or_else(|| Failure::error("serviceaccount must be <namespace>:<name>"))?;
        subjects.push(json!({"kind": "ServiceAccount", "namespace": namespace, "name": name}));
    }
    Ok(object(VERSION, kind.info().kind, &args.name, json!({"roleRef": role, "subjects": subjects})))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(verb: &[&str], resource: &[&str]) -> RuleArgs {
        let strings = |strings: &[&str]| strings.iter().map(|name| (*name).to_owned()).collect();
        RuleArgs { verb: strings(verb), resource: strings(resource), resource_name: Vec::new() }
    }

    #[test]
    fn rules_resolve_short_names_and_group_by_api_group() {
        let args = rule(&["get"], &["po", "deploy/scale", "svc", "*.example.com", "pods/log"]);
        assert_eq!(
            rules(&Kinds::default(), &args).unwrap(),
            [
                json!({"verbs": ["get"], "apiGroups": [""], "resources": ["pods", "services", "pods/log"]}),
                json!({"verbs": ["get"], "apiGroups": ["apps"], "resources": ["deployments/scale"]}),
                json!({"verbs": ["get"], "apiGroups": ["example.com"], "resources": ["*"]}),
            ]
        );
        for (name, group) in [
            ("tokenreviews", "authentication.k8s.io"),
            ("subjectaccessreviews.authorization.k8s.io", "authorization.k8s.io"),
            ("pods.metrics.k8s.io", "metrics.k8s.io"),
        ] {
            assert_eq!(rules(&Kinds::default(), &rule(&["get"], &[name])).unwrap()[0]["apiGroups"], json!([group]));
        }
        for invalid in [rule(&[], &["po"]), rule(&["get"], &["widgets"])] {
            assert!(rules(&Kinds::default(), &invalid).is_err());
        }
    }
}
