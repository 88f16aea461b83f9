//! The default ClusterRoles, as in Kubernetes: cluster-admin, and the aggregated roles admin, edit and view.

use std::collections::BTreeMap;

use squall_api::metav1::v1::{LabelSelector, ObjectMeta};
use squall_api::rbac::v1::{AggregationRule, ClusterRole, ClusterRoleBinding, PolicyRule, RoleRef, Subject};
use squall_api::{Object, metrics};

const GROUP: &str = "rbac.authorization.k8s.io";
/// The name of the ClusterRoleBinding for administrators.
pub(super) const ADMINISTRATORS: &str = "cluster-admin";
const READ: &[&str] = &["get", "list", "watch"];
const WRITE: &[&str] = &["create", "delete", "deletecollection", "patch", "update"];
const BOTH: &[&str] = &["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"];

/// Returns the default ClusterRoles.
pub(super) fn first_roles() -> Vec<Object> {
    let admin = ClusterRole {
        rules: vec![
            rule(&["*"], &["*"], &["*"]),
            PolicyRule { verbs: words(&["*"]), non_resource_urls: words(&["*"]), ..PolicyRule::default() },
        ],
        ..named("cluster-admin", None)
    };
    let mut roles = vec![
        admin,
        // view aggregates into edit, and edit into admin. Operators can add further roles by label.
        aggregating("admin", None),
        aggregating("edit", Some("admin")),
        aggregating("view", Some("edit")),
    ];
    let parts = [("admin", admin_rules()), ("edit", edit_rules()), ("view", view_rules())];
    roles.extend(
        parts
            .into_iter()
            .map(|(part, rules)| ClusterRole { rules, ..named(&format!("system:aggregate-to-{part}"), Some(part)) }),
    );
    // The role that metrics-server installs.
    let reader = named("system:aggregated-metrics-reader", Some("view"));
    roles.push(ClusterRole { rules: vec![rule(READ, &[metrics::GROUP], &["pods", "nodes"])], ..reader });
    roles.into_iter().map(Object::from).collect()
}

fn words(values: &[&str]) -> Vec<String> {
    values.iter().map(|word| (*word).to_owned()).collect()
}

fn rule(verbs: &[&str], groups: &[&str], resources: &[&str]) -> PolicyRule {
    PolicyRule { verbs: words(verbs), api_groups: words(groups), resources: words(resources), ..PolicyRule::default() }
}

fn label(part: &str) -> BTreeMap<String, String> {
    [(format!("{GROUP}/aggregate-to-{part}"), "true".to_owned())].into()
}

/// Returns a role without rules, optionally labelled to aggregate into another role.
fn named(name: &str, joined_by: Option<&str>) -> ClusterRole {
    let mut metadata = ObjectMeta { name: name.to_owned(), ..ObjectMeta::default() };
    metadata.labels = joined_by.map(label).unwrap_or_default();
    metadata.labels.insert("kubernetes.io/bootstrapping".to_owned(), "rbac-defaults".to_owned());
    ClusterRole { metadata, ..ClusterRole::default() }
}

fn aggregating(name: &str, joined_by: Option<&str>) -> ClusterRole {
    let selector = LabelSelector { match_labels: label(name), ..LabelSelector::default() };
    let rule = AggregationRule { cluster_role_selectors: vec![selector] };
    ClusterRole { aggregation_rule: Some(rule), ..named(name, joined_by) }
}

fn admin_rules() -> Vec<PolicyRule> {
    vec![
        rule(&["create"], &["authorization.k8s.io"], &["localsubjectaccessreviews"]),
        rule(BOTH, &[GROUP], &["roles", "rolebindings"]),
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
        rule(BOTH, &["coordination.k8s.io"], &["leases"]),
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
pub(super) fn administrators() -> ClusterRoleBinding {
    let ClusterRole { metadata, .. } = named(ADMINISTRATORS, None);
    ClusterRoleBinding {
        metadata,
        subjects: vec![Subject {
            kind: "Group".to_owned(),
            api_group: GROUP.to_owned(),
            name: "system:masters".to_owned(),
            ..Subject::default()
        }],
        role_ref: RoleRef {
            api_group: GROUP.to_owned(),
            kind: "ClusterRole".to_owned(),
            name: "cluster-admin".to_owned(),
        },
    }
}

#[cfg(test)]
mod tests {
    use squall_api::Kind;
    use squall_api::field::Errors;

    use super::*;

    #[test]
    fn the_first_roles_are_valid_and_name_what_there_is() {
        let known = |group: &str, resource: &str| {
            let (plural, part) = resource.split_once('/').unwrap_or((resource, ""));
            let kind = Kind::find(group, plural);
            resource == "*"
                || ["authorization.k8s.io", metrics::GROUP].contains(&group)
                || kind.is_some_and(|kind| part.is_empty() || kind.parts().iter().any(|known| known.name == part))
        };
        for object in first_roles() {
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
