//! The default ClusterRoles, as in Kubernetes: cluster-admin, and the aggregated roles admin, edit and view.

use std::collections::BTreeMap;

use squall_api::metav1::v1::{LabelSelector, ObjectMeta};
use squall_api::rbac::v1::{AggregationRule, ClusterRole, ClusterRoleBinding, PolicyRule, RoleRef, Subject};
use squall_api::{Object, metrics};

const GROUP: &str = "rbac.authorization.k8s.io";
/// The name of the ClusterRoleBinding for administrators.
pub(super) const CLUSTER_ADMIN_BINDING: &str = "cluster-admin";
pub(super) const READ: &[&str] = &["get", "list", "watch"];
const WRITE: &[&str] = &["create", "delete", "deletecollection", "patch", "update"];
const READ_WRITE: &[&str] = &["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"];

/// Returns the default ClusterRoles.
pub(super) fn default_roles() -> Vec<Object> {
    let admin = ClusterRole {
        rules: vec![
            rule(&["*"], &["*"], &["*"]),
            PolicyRule { verbs: strings(&["*"]), non_resource_urls: strings(&["*"]), ..PolicyRule::default() },
        ],
        ..empty_role("cluster-admin", None)
    };
    let mut roles = vec![
        admin,
        // `view` is aggregated into `edit`, and `edit` is aggregated into `admin`. Operators can add further roles by
        // label.
        aggregated_role("admin", None),
        aggregated_role("edit", Some("admin")),
        aggregated_role("view", Some("edit")),
    ];
    let parts = [("admin", admin_rules()), ("edit", edit_rules()), ("view", view_rules())];
    roles.extend(
        parts.into_iter().map(|(part, rules)| ClusterRole {
            rules,
            ..empty_role(&format!("system:aggregate-to-{part}"), Some(part))
        }),
    );
    // The role that metrics-server installs.
    let reader = empty_role("system:aggregated-metrics-reader", Some("view"));
    roles.push(ClusterRole { rules: vec![rule(READ, &[metrics::GROUP], &["pods", "nodes"])], ..reader });
    roles.into_iter().map(Object::from).collect()
}

pub(super) fn strings(values: &[&str]) -> Vec<String> {
    values.iter().map(|value| (*value).to_owned()).collect()
}

pub(super) fn rule(verbs: &[&str], groups: &[&str], resources: &[&str]) -> PolicyRule {
    PolicyRule {
        verbs: strings(verbs),
        api_groups: strings(groups),
        resources: strings(resources),
        ..PolicyRule::default()
    }
}

fn aggregation_label(part: &str) -> BTreeMap<String, String> {
    [(format!("{GROUP}/aggregate-to-{part}"), "true".to_owned())].into()
}

/// Returns a role without rules, optionally labelled to aggregate into another role.
pub(super) fn empty_role(name: &str, aggregate_to: Option<&str>) -> ClusterRole {
    let mut metadata = ObjectMeta { name: name.to_owned(), ..ObjectMeta::default() };
    metadata.labels = aggregate_to.map(aggregation_label).unwrap_or_default();
    metadata.labels.insert("kubernetes.io/bootstrapping".to_owned(), "rbac-defaults".to_owned());
    ClusterRole { metadata, ..ClusterRole::default() }
}

fn aggregated_role(name: &str, aggregate_to: Option<&str>) -> ClusterRole {
    let selector = LabelSelector { match_labels: aggregation_label(name), ..LabelSelector::default() };
    let rule = AggregationRule { cluster_role_selectors: vec![selector] };
    ClusterRole { aggregation_rule: Some(rule), ..empty_role(name, aggregate_to) }
}

fn admin_rules() -> Vec<PolicyRule> {
    vec![
        rule(&["create"], &["authorization.k8s.io"], &["localsubjectaccessreviews"]),
        rule(READ_WRITE, &[GROUP], &["roles", "rolebindings"]),
    ]
}

fn edit_rules() -> Vec<PolicyRule> {
    vec![
        rule(READ, &[""], &["pods/proxy", "secrets", "services/proxy"]),
        rule(&["create"], &[""], &["serviceaccounts/token"]),
        rule(&["impersonate"], &[""], &["serviceaccounts"]),
        rule(WRITE, &[""], &["pods", "pods/proxy"]),
        rule(&["create"], &[""], &["pods/eviction"]),
        rule(
            WRITE,
            &[""],
            &[
                "configmaps",
                "events",
                "persistentvolumeclaims",
                "replicationcontrollers",
                "replicationcontrollers/scale",
                "secrets",
                "serviceaccounts",
                "services",
                "services/proxy",
            ],
        ),
        rule(
            WRITE,
            &["apps"],
            &[
                "daemonsets",
                "deployments",
                "deployments/scale",
                "replicasets",
                "replicasets/scale",
                "statefulsets",
                "statefulsets/scale",
            ],
        ),
        rule(WRITE, &["autoscaling"], &["horizontalpodautoscalers"]),
        rule(WRITE, &["batch"], &["cronjobs", "jobs"]),
        rule(WRITE, &["networking.k8s.io"], &["ingresses", "networkpolicies"]),
        rule(WRITE, &["resource.k8s.io"], &["resourceclaims", "resourceclaimtemplates"]),
        rule(WRITE, &["policy"], &["poddisruptionbudgets"]),
        rule(READ_WRITE, &["coordination.k8s.io"], &["leases"]),
    ]
}

fn view_rules() -> Vec<PolicyRule> {
    vec![
        rule(
            READ,
            &[""],
            &[
                "configmaps",
                "endpoints",
                "events",
                "limitranges",
                "namespaces",
                "namespaces/status",
                "persistentvolumeclaims",
                "persistentvolumeclaims/status",
                "pods",
                "pods/log",
                "pods/status",
                "replicationcontrollers",
                "replicationcontrollers/scale",
                "replicationcontrollers/status",
                "resourcequotas",
                "resourcequotas/status",
                "serviceaccounts",
                "services",
                "services/status",
            ],
        ),
        rule(READ, &["discovery.k8s.io"], &["endpointslices"]),
        rule(
            READ,
            &["apps"],
            &[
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
            ],
        ),
        rule(READ, &["autoscaling"], &["horizontalpodautoscalers", "horizontalpodautoscalers/status"]),
        rule(READ, &["batch"], &["cronjobs", "cronjobs/status", "jobs", "jobs/status"]),
        rule(READ, &["networking.k8s.io"], &["ingresses", "ingresses/status", "networkpolicies"]),
        rule(READ, &["resource.k8s.io"], &["resourceclaims", "resourceclaims/status", "resourceclaimtemplates"]),
        rule(READ, &["policy"], &["poddisruptionbudgets", "poddisruptionbudgets/status"]),
    ]
}

/// Returns the binding of `system:masters` to cluster-admin.
pub(super) fn cluster_admin_binding() -> ClusterRoleBinding {
    group_binding(CLUSTER_ADMIN_BINDING, "system:masters")
}

/// Returns a binding of a group to a ClusterRole. The binding has the name of the role.
pub(super) fn group_binding(role: &str, group: &str) -> ClusterRoleBinding {
    let ClusterRole { metadata, .. } = empty_role(role, None);
    ClusterRoleBinding {
        metadata,
        subjects: vec![Subject {
            kind: "Group".to_owned(),
            api_group: GROUP.to_owned(),
            name: group.to_owned(),
            ..Subject::default()
        }],
        role_ref: RoleRef { api_group: GROUP.to_owned(), kind: "ClusterRole".to_owned(), name: role.to_owned() },
    }
}

#[cfg(test)]
mod tests {
    use squall_api::Kind;
    use squall_api::field::Errors;

    use super::*;

    #[test]
    fn default_roles_are_valid_and_name_existing_resources() {
        let known = |group: &str, resource: &str| {
            let (plural, part) = resource.split_once('/').unwrap_or((resource, ""));
            let kind = Kind::find(group, plural);
            resource == "*"
                || ["authorization.k8s.io", metrics::GROUP].contains(&group)
                || kind
                    .is_some_and(|kind| part.is_empty() || kind.subresources().iter().any(|known| known.name == part))
        };
        for object in default_roles() {
            let mut errors = Errors::default();
            object.validate(&mut errors);
            assert!(errors.is_empty(), "{}", object.meta().name);
            let Object::ClusterRole(role) = object else { continue };
            for rule in &role.rules {
                for resource in &rule.resources {
                    assert!(known(&rule.api_groups[0], resource), "{}: {resource}", role.metadata.name);
                }
            }
        }
    }
}
