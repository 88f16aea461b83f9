//! Works out what the RBAC rules in the manifests allow each service account to do. The result shows which workloads
//! are controllers.

use std::collections::HashMap;

use serde_json::Value;

use super::manifests::Manifests;
use super::object::{items, text};
use super::profile::knowledge::NAMES;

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
    fn from_rule(rule: &Value) -> Self {
        let allows = |verbs: &[&str]| items(rule, "/verbs").any(|verb| verbs.iter().any(|known| verb == known));
        let writes = allows(&["*", "update", "patch", "delete"]);
        let mut resources = items(rule, "/resources");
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
    let roles: HashMap<[&str; 2], Permissions> =
        (manifests.objects_of("Role").chain(manifests.objects_of("ClusterRole")))
            .map(|role| {
                let rules = items(&role.json, "/rules").map(Permissions::from_rule);
                ([&*role.namespace, &role.name], rules.fold(Permissions::default(), Permissions::union))
            })
            .collect();
    let mut accounts: HashMap<[String; 2], Permissions> = HashMap::new();
    for binding in manifests.objects_of("RoleBinding").chain(manifests.objects_of("ClusterRoleBinding")) {
        let role_namespace = if text(&binding.json, "/roleRef/kind") == "Role" { &binding.namespace } else { "" };
        let name = text(&binding.json, "/roleRef/name");
        // If the manifests do not define the role (for example `edit`), assume that it allows writes, unless its name
        // suggests otherwise.
        let is_read_only = NAMES.read_only_roles.contains(name)
            || name.starts_with("system:")
            || NAMES.read_only_role_suffixes.suffix_of(name).is_some();
        let granted = roles
            .get(&[role_namespace, name])
            .copied()
            .unwrap_or(Permissions { writes: !is_read_only, ..Permissions::default() });
        for subject in items(&binding.json, "/subjects").filter(|subject| subject["kind"] == "ServiceAccount") {
            let namespace = Some(text(subject, "/namespace")).filter(|name| !name.is_empty());
            let key = [namespace.unwrap_or(&binding.namespace), text(subject, "/name")].map(str::to_owned);
            let permissions = accounts.entry(key).or_default();
            *permissions = permissions.union(granted);
        }
    }
    accounts
}
