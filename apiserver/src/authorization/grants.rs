//! An index of the stored RBAC roles and bindings, used to authorize requests. Pure functions.

use std::collections::{BTreeMap, HashMap, HashSet};

use squall_api::access;
use squall_api::rbac::v1::{ClusterRole, ClusterRoleBinding, PolicyRule, Role, RoleBinding, RoleRef, Subject};
use squall_server::identity::Caller;

use super::action::{Action, Target};

/// The prefix of the user name of a service account.
pub const SERVICE_ACCOUNT_PREFIX: &str = "system:serviceaccount:";

/// Returns the groups of a namespace's service accounts.
#[must_use]
pub fn service_account_groups(namespace: &str) -> [String; 2] {
    ["system:serviceaccounts".to_owned(), format!("system:serviceaccounts:{namespace}")]
}

/// A user or group that a binding refers to.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum SubjectKey {
    User(String),
    Group(String),
}

/// A binding of a role to one subject.
#[derive(Debug)]
struct Grant {
    /// Empty for a ClusterRoleBinding.
    namespace: String,
    role: RoleRef,
    /// The description used in authorization reasons, for example `RoleBinding "a/b" of Role "c" to User "d"`.
    description: String,
}

/// All stored roles and bindings, indexed by subject.
#[derive(Debug, Default)]
pub struct Grants {
    roles: BTreeMap<(String, String), Vec<PolicyRule>>,
    cluster_roles: BTreeMap<String, Vec<PolicyRule>>,
    grants: HashMap<SubjectKey, Vec<Grant>>,
}

impl Grants {
    /// Adds a Role.
    pub fn add_role(&mut self, role: Role) {
        self.roles.insert((role.metadata.namespace, role.metadata.name), role.rules);
    }

    /// Adds a ClusterRole.
    pub fn add_cluster_role(&mut self, role: ClusterRole) {
        self.cluster_roles.insert(role.metadata.name, role.rules);
    }

    /// Adds a RoleBinding.
    pub fn add_binding(&mut self, binding: &RoleBinding) {
        let meta = &binding.metadata;
        let name = format!("RoleBinding \"{}/{}\"", meta.name, meta.namespace);
        self.bind(&name, &meta.namespace, &binding.role_ref, &binding.subjects);
    }

    /// Adds a ClusterRoleBinding.
    pub fn add_cluster_binding(&mut self, binding: &ClusterRoleBinding) {
        let name = format!("ClusterRoleBinding {:?}", binding.metadata.name);
        self.bind(&name, "", &binding.role_ref, &binding.subjects);
    }

    fn bind(&mut self, name: &str, namespace: &str, role: &RoleRef, subjects: &[Subject]) {
        let mut seen = HashSet::new();
        for subject in subjects {
            let account_namespace = if subject.namespace.is_empty() { namespace } else { &subject.namespace };
            let (subject_key, display_name) = match subject.kind.as_str() {
                "User" => (SubjectKey::User(subject.name.clone()), subject.name.clone()),
                "Group" => (SubjectKey::Group(subject.name.clone()), subject.name.clone()),
                "ServiceAccount" if !account_namespace.is_empty() => (
                    SubjectKey::User(format!("{SERVICE_ACCOUNT_PREFIX}{account_namespace}:{}", subject.name)),
                    format!("{}/{account_namespace}", subject.name),
                ),
                _ => continue,
            };
            // Skip duplicate subjects.
            if !seen.insert(subject_key.clone()) {
                continue;
            }
            let description = format!("{name} of {} {:?} to {} {display_name:?}", role.kind, role.name, subject.kind);
            let grant = Grant { namespace: namespace.to_owned(), role: role.clone(), description };
            self.grants.entry(subject_key).or_default().push(grant);
        }
    }

    /// Returns the reason why an action is permitted, worded as in Kubernetes, or `None` if no role permits it.
    #[must_use]
    pub fn allow_reason(&self, caller: &Caller, action: &Action<'_>) -> Option<String> {
        let (namespace, request) = match action.target {
            Target::Path(path) => ("", access::Request::Path(path)),
            Target::Resource { group, resource, subresource, namespace, name } => {
                (namespace, access::Request::Resource { group, resource, part: subresource, name })
            }
        };
        let permits = |rule: &PolicyRule| access::permits(rule, action.verb, request);
        let found = self.grants_for(caller, namespace).find(|grant| self.granted_rules(grant).iter().any(permits));
        found.map(|grant| format!("RBAC: allowed by {}", grant.description))
    }

    /// Returns all rules that a caller has in `namespace`, or cluster-wide if `namespace` is empty.
    #[must_use]
    pub fn rules_for(&self, caller: &Caller, namespace: &str) -> Vec<PolicyRule> {
        self.grants_for(caller, namespace).flat_map(|grant| self.granted_rules(grant)).cloned().collect()
    }

    /// Returns the rules of a role; `None` if it does not exist.
    #[must_use]
    pub fn rules_of(&self, role: &RoleRef, namespace: &str) -> Option<&[PolicyRule]> {
        let rules = match role.kind.as_str() {
            "ClusterRole" => self.cluster_roles.get(&role.name),
            _ => self.roles.get(&(namespace.to_owned(), role.name.clone())),
        };
        rules.map(Vec::as_slice)
    }

    /// Returns the rules of a grant's role, resolved in the namespace of the binding.
    fn granted_rules(&self, grant: &Grant) -> &[PolicyRule] {
        self.rules_of(&grant.role, &grant.namespace).unwrap_or_default()
    }

    /// Returns the caller's grants that apply in `namespace`.
    fn grants_for<'a>(&'a self, caller: &Caller, namespace: &'a str) -> impl Iterator<Item = &'a Grant> {
        let groups = caller.groups().iter().map(|group| SubjectKey::Group(group.clone()));
        let subject_key: Vec<SubjectKey> = groups.chain([SubjectKey::User(caller.user().to_owned())]).collect();
        let grants = subject_key.into_iter().filter_map(|subject_key| self.grants.get(&subject_key)).flatten();
        grants.filter(move |grant| grant.namespace.is_empty() || grant.namespace == namespace)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn grants() -> Grants {
        let mut grants = Grants::default();
        let rule = |verb: &str, resource: &str| PolicyRule {
            verbs: vec![verb.to_owned()],
            api_groups: vec![String::new()],
            resources: vec![resource.to_owned()],
            ..PolicyRule::default()
        };
        let mut role = Role { rules: vec![rule("get", "pods")], ..Role::default() };
        "a".clone_into(&mut role.metadata.namespace);
        "reader".clone_into(&mut role.metadata.name);
        grants.add_role(role);
        let mut role = ClusterRole { rules: vec![rule("list", "secrets")], ..ClusterRole::default() };
        "secrets".clone_into(&mut role.metadata.name);
        grants.add_cluster_role(role);
        let reference =
            |kind: &str, name: &str| RoleRef { kind: kind.to_owned(), name: name.to_owned(), ..RoleRef::default() };
        let subject =
            |kind: &str, name: &str| Subject { kind: kind.to_owned(), name: name.to_owned(), ..Subject::default() };
        let mut binding = RoleBinding {
            role_ref: reference("Role", "reader"),
            subjects: vec![subject("ServiceAccount", "robot"), subject("User", "eve")],
            ..RoleBinding::default()
        };
        "a".clone_into(&mut binding.metadata.namespace);
        "b".clone_into(&mut binding.metadata.name);
        grants.add_binding(&binding);
        (binding.role_ref, binding.subjects) = (reference("ClusterRole", "secrets"), vec![subject("Group", "ops")]);
        grants.add_binding(&binding);
        binding.role_ref = reference("Role", "nosuch");
        grants.add_binding(&binding);
        grants
    }

    fn reason(caller: &Caller, verb: &str, resource: &str, namespace: &str) -> Option<String> {
        let target = Target::Resource { group: "", resource, subresource: "", namespace, name: "" };
        grants().allow_reason(caller, &Action { verb, target })
    }

    #[test]
    fn role_binding_applies_to_its_subjects_in_its_namespace() {
        let eve = Caller::new("eve", &[]);
        assert_eq!(
            reason(&eve, "get", "pods", "a").as_deref(),
            Some("RBAC: allowed by RoleBinding \"b/a\" of Role \"reader\" to User \"eve\"")
        );
        for (verb, resource, namespace) in
            [("get", "pods", "b"), ("get", "pods", ""), ("list", "pods", "a"), ("get", "nodes", "a")]
        {
            assert_eq!(reason(&eve, verb, resource, namespace), None, "{verb} {resource} {namespace:?}");
        }
        assert_eq!(reason(&Caller::new("bob", &[]), "get", "pods", "a"), None);
        let robot = Caller::new("system:serviceaccount:a:robot", &["system:serviceaccounts"]);
        assert_eq!(
            reason(&robot, "get", "pods", "a").as_deref(),
            Some("RBAC: allowed by RoleBinding \"b/a\" of Role \"reader\" to ServiceAccount \"robot/a\"")
        );
        assert_eq!(reason(&Caller::new("system:serviceaccount:b:robot", &[]), "get", "pods", "a"), None);
        let ops = Caller::new("x", &["ops"]);
        assert!(reason(&ops, "list", "secrets", "a").is_some() && reason(&ops, "list", "secrets", "").is_none());
        assert_eq!(grants().rules_for(&ops, "a").len(), 1, "a role that does not exist grants nothing");
        assert!(grants().rules_for(&ops, "").is_empty());
    }
}
