//! Authorization by a small set of built-in roles and by stored RBAC objects. Pure functions.
//!
//! The module `roles` defines the built-in roles. The module `grants` indexes the roles and bindings that users store.
//! `escalation` prevents callers from granting permissions that they do not hold. `impersonation` lets a caller act as
//! another user. [`squall_server::identity`] determines the caller. [`crate::admission`] restricts which objects a node
//! may change, and `pod_network` what it sees of the pods on other nodes.
//!
//! A multi-node kubelet is one process that runs the kubelets of many nodes. Its user name has the form
//! `system:node-crowd:0..20`, and it may impersonate the nodes in that range.

mod action;
mod escalation;
mod grants;
mod impersonation;
mod pod_network;
mod roles;

use squall_server::identity::{Caller, NODES};

pub use action::{Action, Target, Verb, selected_name};
pub use escalation::confirm_no_escalation;
pub use grants::{Grants, SERVICE_ACCOUNT_PREFIX, service_account_groups};
pub use impersonation::{effective_caller, impersonate};
pub use pod_network::{is_pod_network_watch, network_fields_of};
pub use roles::builtin_rules;

use impersonation::IMPERSONATE;
use roles::ROLES;

/// Returns the reason why a built-in role permits the action, or `None` if no built-in role does.
#[must_use]
pub fn allow_reason(caller: &Caller, action: &Action<'_>) -> Option<String> {
    if impersonates_own_node(caller, action) {
        return Some("allowed for the nodes of the caller's own process".to_owned());
    }
    let role = ROLES.iter().find(|role| role.has_member(caller) && role.permits(action))?;
    Some(format!("allowed by the role {:?}", role.name))
}

/// Returns whether the action is a multi-node kubelet impersonating one of its own nodes.
fn impersonates_own_node(caller: &Caller, action: &Action<'_>) -> bool {
    let (IMPERSONATE, Target::Resource { group: "", resource, name, .. }) = (action.verb, action.target) else {
        return false;
    };
    match resource {
        "users" => caller.can_act_as(name),
        "groups" => name == NODES && caller.is_multi_node(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn action_on<'a>(verb: Verb, group: &'a str, resource: &'a str, namespace: &'a str, name: &'a str) -> Action<'a> {
        let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
        Action { verb: verb.as_str(), target: Target::Resource { group, resource, subresource, namespace, name } }
    }

    fn is_allowed(caller: &Caller, action: &Action<'_>) -> bool {
        allow_reason(caller, action).is_some()
    }

    #[test]
    fn forbidden_message_matches_kubernetes() {
        let anonymous = Caller::anonymous();
        let text = |action: &Action<'_>| action.forbidden(anonymous.user()).to_string();
        assert_eq!(
            text(&action_on(Verb::List, "", "pods", "", "")),
            "pods is forbidden: User \"system:anonymous\" cannot list resource \"pods\" in API group \"\" at the \
             cluster scope"
        );
        assert_eq!(
            text(&action_on(Verb::Get, "apps", "deployments/scale", "default", "kubia")),
            "deployments.apps \"kubia\" is forbidden: User \"system:anonymous\" cannot get resource \
             \"deployments/scale\" in API group \"apps\" in the namespace \"default\""
        );
        assert_eq!(
            text(&Action { verb: "get", target: Target::Path("/metrics") }),
            "forbidden: User \"system:anonymous\" cannot get path \"/metrics\""
        );
    }

    #[test]
    fn health_is_public_and_discovery_requires_authentication() {
        let path = |path| Action { verb: "get", target: Target::Path(path) };
        for known in ["/api", "/apis/apps/v1", "/openapi/v3"] {
            assert!(!is_allowed(&Caller::anonymous(), &path(known)), "{known}");
            assert!(is_allowed(&Caller::new("a", &[]), &path(known)), "{known}");
        }
        assert!(
            is_allowed(&Caller::anonymous(), &path("/readyz")) && is_allowed(&Caller::anonymous(), &path("/version"))
        );
        assert!(!is_allowed(&Caller::new("a", &[]), &path("/metrics")));
    }

    #[test]
    fn viewer_reads_all_but_secrets_and_cannot_write() {
        let viewer = Caller::new("eve", &["squall:viewers"]);
        assert!(is_allowed(&viewer, &action_on(Verb::List, "apps", "deployments", "", "")));
        assert!(is_allowed(&viewer, &action_on(Verb::Get, "", "pods/log", "default", "x")));
        assert!(!is_allowed(&viewer, &action_on(Verb::Get, "", "secrets", "default", "x")));
        assert!(!is_allowed(&viewer, &action_on(Verb::Create, "", "pods", "default", "")));
        assert!(
            !is_allowed(&viewer, &action_on(Verb::Get, "", "pods/proxy", "default", "x")),
            "a proxied request can change things"
        );
    }

    #[test]
    fn node_role_permits_only_kubelet_operations() {
        let node = Caller::new("system:node:node-0", &["system:nodes"]);
        assert!(is_allowed(&node, &action_on(Verb::Watch, "discovery.k8s.io", "endpointslices", "", "")));
        assert!(is_allowed(&node, &action_on(Verb::Update, "", "pods/status", "default", "x")));
        assert!(is_allowed(&node, &action_on(Verb::Create, "", "events", "default", "")));
        assert!(!is_allowed(&node, &action_on(Verb::Create, "", "pods", "default", "")));
        assert!(!is_allowed(&node, &action_on(Verb::List, "apps", "deployments", "", "")));
        assert!(!is_allowed(&node, &action_on(Verb::List, "", "secrets", "default", "")));
    }

    #[test]
    fn multi_node_kubelet_impersonates_only_its_own_nodes() {
        let multi_node = Caller::new("system:node-crowd:0..20", &["system:node-crowds"]);
        let acts_as =
            |caller: &Caller, user: &str| impersonate(caller, user, &[NODES.to_owned()], |a| is_allowed(caller, a));
        assert_eq!(acts_as(&multi_node, "system:node:node-19").unwrap().node(), Some("node-19"));
        for other in [
            "system:node:node-20",
            "system:node:node-07",
            "system:node:other",
            "admin",
            "system:serviceaccount:default:default",
        ] {
            assert!(acts_as(&multi_node, other).is_err(), "{other}");
        }
        assert!(
            impersonate(&multi_node, "system:node:node-1", &["system:masters".to_owned()], |a| is_allowed(
                &multi_node,
                a
            ))
            .is_err()
        );
        assert!(acts_as(&Caller::new("system:node-crowd:0..20", &["others"]), "system:node:node-1").is_err());
        assert!(
            is_allowed(&multi_node, &action_on(Verb::Watch, "", "pods", "", ""))
                && !is_allowed(&multi_node, &action_on(Verb::Update, "", "pods/status", "a", "x"))
        );
    }

    #[test]
    fn masters_group_is_allowed_everything() {
        assert!(is_allowed(&Caller::server(), &action_on(Verb::DeleteCollection, "", "secrets", "", "")));
        assert!(is_allowed(&Caller::server(), &Action { verb: "get", target: Target::Path("/metrics") }));
    }
}
