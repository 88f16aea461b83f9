//! Privilege escalation prevention: callers cannot use roles or bindings to grant permissions that they do not hold.
//! Pure functions.

use std::collections::BTreeSet;

use squall_api::access::{self, break_down, compact, uncovered};
use squall_api::rbac::v1::{PolicyRule, RoleRef};
use squall_api::{Error, Kind, KindInfo, Object};
use squall_server::identity::Caller;

use super::action::{Action, Target};
use super::grants::Grants;
use super::roles::grantable_rules;

/// Rejects a new or changed role that has rules that the caller does not hold. Also rejects a binding to such a role.
/// As in Kubernetes, the `escalate` and `bind` verbs lift this restriction. Objects of other kinds are always allowed.
pub fn confirm_no_escalation(
    caller: &Caller,
    grants: &Grants,
    old: Option<&Object>,
    new: &Object,
    is_allowed: impl Fn(&Action<'_>) -> bool,
) -> Result<(), Error> {
    // As in Kubernetes, the cluster's own components are exempt. The controller manager writes roles to aggregate them,
    // which only combines rules that were already admitted.
    if caller.is_master() || caller.user() == "system:kube-controller-manager" {
        return Ok(());
    }
    let meta = new.meta();
    let info = new.kind().info();
    let is_allowed = |verb: &str, resource: &str, name: &str| {
        let target =
            Target::Resource { group: info.group, resource, subresource: "", namespace: &meta.namespace, name };
        is_allowed(&Action { verb, target })
    };
    if old.is_some_and(|old| changes_only_gc_fields(old, new)) {
        return Ok(());
    }
    let held = || {
        let mut rules = grants.rules_for(caller, &meta.namespace);
        rules.extend(grantable_rules(caller));
        rules
    };
    let check = |rules: &[PolicyRule]| ensure_rules_held(caller, &held(), rules, info, &meta.name);
    let check_binding = |role: &RoleRef| {
        let (kind, resource) = match role.kind.as_str() {
            "ClusterRole" => (Kind::ClusterRole, "clusterroles"),
            _ => (Kind::Role, "roles"),
        };
        if is_allowed("bind", resource, &role.name) {
            return Ok(());
        }
        // Reject a binding to a missing role, because the role could be created later with any permissions.
        let rules = grants.rules_of(role, &meta.namespace).ok_or_else(|| Error::not_found(kind, &role.name))?;
        check(rules)
    };
    match (new, old) {
        (Object::Role(role), _) => {
            if is_allowed("escalate", "roles", &meta.name) {
                Ok(())
            } else {
                check(&role.rules)
            }
        }
        (Object::ClusterRole(role), old) => {
            if is_allowed("escalate", "clusterroles", &meta.name) {
                return Ok(());
            }
            check(&role.rules)?;
            let aggregated = matches!(old, Some(Object::ClusterRole(old)) if old.aggregation_rule.is_some());
            if (role.aggregation_rule.is_some() || aggregated) && check(&admin_rules()).is_err() {
                let detail = "must have cluster-admin privileges to use the aggregationRule";
                return Err(Error::access_denied(info.group, info.plural, &meta.name, detail));
            }
            Ok(())
        }
        (Object::RoleBinding(binding), _) => check_binding(&binding.role_ref),
        (Object::ClusterRoleBinding(binding), _) => check_binding(&binding.role_ref),
        _ => Ok(()),
    }
}

/// Returns whether only garbage collection fields changed (Kubernetes: `IsOnlyMutatingGCFields`). Labels are not such
/// fields, because a label can aggregate the role into another role.
fn changes_only_gc_fields(old: &Object, new: &Object) -> bool {
    let without_gc_fields = |object: &Object| {
        let mut object = object.clone();
        let meta = object.meta_mut();
        (meta.owner_references, meta.finalizers, meta.managed_fields) = (Vec::new(), Vec::new(), Vec::new());
        (meta.deletion_timestamp, meta.deletion_grace_period_seconds) = (None, None);
        meta.resource_version.clear();
        object
    };
    without_gc_fields(old) == without_gc_fields(new)
}

/// Returns the rules of a cluster administrator.
fn admin_rules() -> [PolicyRule; 2] {
    let all = || vec![access::ALL.to_owned()];
    [
        PolicyRule { verbs: all(), api_groups: all(), resources: all(), ..PolicyRule::default() },
        PolicyRule { verbs: all(), non_resource_urls: all(), ..PolicyRule::default() },
    ]
}

fn ensure_rules_held(
    caller: &Caller,
    held: &[PolicyRule],
    rules: &[PolicyRule],
    info: &KindInfo,
    name: &str,
) -> Result<(), Error> {
    let rejected = |detail: &str| Err(Error::access_denied(info.group, info.plural, name, detail));
    let Some(not_held) = break_down(rules).and_then(|single| uncovered(held, single)) else {
        return rejected("the role has too many rules to compare with the user's permissions");
    };
    if not_held.is_empty() {
        return Ok(());
    }
    let texts: BTreeSet<String> = compact(not_held).iter().map(access::text).collect();
    let texts: Vec<String> = texts.into_iter().collect();
    let groups: Vec<String> = caller.groups().iter().map(|group| format!("{group:?}")).collect();
    rejected(&format!(
        "user {:?} (groups=[{}]) is attempting to grant RBAC permissions not currently held:\n{}",
        caller.user(),
        groups.join(" "),
        texts.join("\n")
    ))
}

#[cfg(test)]
mod tests {
    use squall_api::rbac::v1::{ClusterRole, Role, RoleBinding, Subject};

    use super::*;

    fn rule(verbs: &[&str], resource: &str) -> PolicyRule {
        PolicyRule {
            verbs: verbs.iter().map(|verb| (*verb).to_owned()).collect(),
            api_groups: vec![String::new()],
            resources: vec![resource.to_owned()],
            ..PolicyRule::default()
        }
    }

    fn role(verbs: &[&str], resource: &str) -> Role {
        let mut role = Role { rules: vec![rule(verbs, resource)], ..Role::default() };
        "r".clone_into(&mut role.metadata.name);
        "a".clone_into(&mut role.metadata.namespace);
        role
    }

    /// Returns grants in which eve has a role in namespace "a".
    fn grants() -> Grants {
        let mut grants = Grants::default();
        grants.add_role(role(&["get", "list"], "pods"));
        let subject = Subject { kind: "User".to_owned(), name: "eve".to_owned(), ..Subject::default() };
        grants.add_binding(&binding("r", vec![subject]));
        let mut privileged = role(&["*"], "secrets");
        "strong".clone_into(&mut privileged.metadata.name);
        grants.add_role(privileged);
        grants
    }

    fn binding(role: &str, subjects: Vec<Subject>) -> RoleBinding {
        let role_ref = RoleRef { kind: "Role".to_owned(), name: role.to_owned(), ..RoleRef::default() };
        let mut binding = RoleBinding { role_ref, subjects, ..RoleBinding::default() };
        "b".clone_into(&mut binding.metadata.name);
        "a".clone_into(&mut binding.metadata.namespace);
        binding
    }

    fn outcome(old: Option<&Object>, new: impl Into<Object>, allowed: &str) -> Result<(), String> {
        let eve = Caller::new("eve", &[]);
        let is_allowed = |action: &Action<'_>| action.verb == allowed;
        confirm_no_escalation(&eve, &grants(), old, &new.into(), is_allowed).map_err(|error| error.to_string())
    }

    #[test]
    fn role_cannot_grant_permissions_not_held() {
        outcome(None, role(&["get"], "pods"), "").unwrap();
        assert_eq!(
            outcome(None, role(&["get", "delete"], "pods"), "").unwrap_err(),
            "roles.rbac.authorization.k8s.io \"r\" is forbidden: user \"eve\" (groups=[\"system:authenticated\"]) is \
             attempting to grant RBAC permissions not currently held:\n{APIGroups:[\"\"], Resources:[\"pods\"], \
             Verbs:[\"delete\"]}"
        );
        outcome(None, role(&["delete"], "pods"), "escalate").unwrap();
        let privileged: Object = role(&["delete"], "pods").into();
        outcome(Some(&privileged), role(&["delete"], "pods"), "").unwrap();
        assert!(outcome(Some(&privileged), role(&["delete"], "nodes"), "").is_err());
        let mut labelled = role(&["delete"], "pods");
        labelled.metadata.labels.insert("a".to_owned(), "b".to_owned());
        assert!(outcome(Some(&privileged), labelled, "").is_err(), "a label can aggregate the role into another role");
        let mut held = role(&["delete"], "pods");
        held.metadata.finalizers.push("a/b".to_owned());
        outcome(Some(&privileged), held, "").unwrap();
    }

    #[test]
    fn binding_cannot_grant_permissions_not_held() {
        outcome(None, binding("r", Vec::new()), "").unwrap();
        assert!(outcome(None, binding("strong", Vec::new()), "").unwrap_err().contains("Resources:[\"secrets\"]"));
        outcome(None, binding("strong", Vec::new()), "bind").unwrap();
        assert!(outcome(None, binding("strong", Vec::new()), "escalate").is_err());
        assert_eq!(
            outcome(None, binding("nosuch", Vec::new()), "").unwrap_err(),
            "roles.rbac.authorization.k8s.io \"nosuch\" not found",
            "a missing role could be created with any permissions"
        );
        outcome(None, binding("nosuch", Vec::new()), "bind").unwrap();
    }

    #[test]
    fn aggregation_rule_requires_cluster_admin() {
        let aggregating = ClusterRole { aggregation_rule: Some(Default::default()), ..ClusterRole::default() };
        let rejected = outcome(None, aggregating.clone(), "").unwrap_err();
        assert!(rejected.ends_with("must have cluster-admin privileges to use the aggregationRule"), "{rejected}");
        let admin = Caller::new("root", &["system:masters"]);
        confirm_no_escalation(&admin, &Grants::default(), None, &aggregating.into(), |_| false).unwrap();
    }
}
