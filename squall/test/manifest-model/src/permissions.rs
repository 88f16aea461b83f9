//! Works out what the RBAC rules in the manifests allow each service account to do. The result shows which workloads
//! are controllers.

use std::collections::HashMap;

use squall_api::rbac::v1::PolicyRule;
use squall_workload::content::details::Details;
use squall_workload::knowledge::NAMES;

use super::manifests::Manifests;

/// What a service account may do with the Kubernetes API.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Permissions {
    /// The account may watch objects.
    pub watches: bool,
    /// The account may change objects other than Events and Leases.
    pub writes: bool,
    /// The account may change Leases, as leader election does.
    pub holds_leases: bool,
}

impl Permissions {
    fn from_rule(rule: &PolicyRule) -> Self {
        let allows = |verbs: &[&str]| rule.verbs.iter().any(|verb| verbs.contains(&verb.as_str()));
        let writes = allows(&["*", "update", "patch", "delete"]);
        let mut resources = rule.resources.iter();
        Self {
            watches: allows(&["*", "watch"]),
            holds_leases: writes && resources.clone().any(|resource| resource == "leases"),
            writes: writes && resources.any(|resource| resource != "leases" && resource != "events"),
        }
    }

    fn union(self, other: Self) -> Self {
        Self {
            watches: self.watches || other.watches,
            writes: self.writes || other.writes,
            holds_leases: self.holds_leases || other.holds_leases,
        }
    }
}

/// Returns the permissions of each service account, by namespace and name.
pub fn by_account(manifests: &Manifests) -> HashMap<[String; 2], Permissions> {
    let roles = manifests.objects.iter().filter_map(|role| {
        let Details::Role(rules) = &role.content.details else { return None };
        let all = rules.iter().map(Permissions::from_rule).fold(Permissions::default(), Permissions::union);
        Some(([&*role.namespace, &role.name], all))
    });
    let roles: HashMap<[&str; 2], Permissions> = roles.collect();
    let mut accounts: HashMap<[String; 2], Permissions> = HashMap::new();
    for binding in &manifests.objects {
        let Details::Binding { role, subjects } = &binding.content.details else { continue };
        let role_namespace = if role.kind == "Role" { &binding.namespace } else { "" };
        let name = role.name.as_str();
        // The manifests need not define the role (`edit`, for example). Assume that an undefined role allows writes,
        // unless its name suggests otherwise.
        let is_read_only = NAMES.read_only_roles.contains(name)
            || name.starts_with("system:")
            || NAMES.read_only_role_suffixes.suffix_of(name).is_some();
        let granted = roles
            .get(&[role_namespace, name])
            .copied()
            .unwrap_or(Permissions { writes: !is_read_only, ..Permissions::default() });
        for subject in subjects.iter().filter(|subject| subject.kind == "ServiceAccount") {
            let namespace = if subject.namespace.is_empty() { &binding.namespace } else { &subject.namespace };
            let key = [namespace.clone(), subject.name.clone()];
            let permissions = accounts.entry(key).or_default();
            *permissions = permissions.union(granted);
        }
    }
    accounts
}
