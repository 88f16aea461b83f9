//! Checks that a client of the Kubernetes API has what it needs: a role binding, a token, a network path to the
//! apiserver, and permission for its leader election lock.
//!
//! An app's configuration does not name the apiserver, so an app is assumed to be a client if the manifests have a role
//! for that app.

use serde_json::Value;
use squall_manifest_model::{Details, Object, items, text};
use squall_network_policy::{Peer, Policy, blocks_egress};
use squall_objects::ObjectId;

use super::Concern;
use crate::failure::{Failure, Outcome};
use crate::profile::apps::View;

/// The usual ports of the endpoints behind the Service `kubernetes`.
const API_PORTS: [u16; 4] = [443, 6_443, 8_443, 16_443];

pub fn find(view: View<'_>) -> Option<Failure> {
    let (app, release) = (Some(view.app).filter(|_| view.member.is_main)?, view.release);
    let account = app.account_id();
    let bound = Vec::from_iter(release.objects.values().flat_map(bound_accounts));
    let roles =
        Vec::from_iter(bound.iter().filter(|(id, _)| *id == account).map(|(_, role)| release.objects.get(role)));
    let rules = || roles.iter().flatten().flat_map(|role| items(&role.json, "/rules"));
    let lists =
        |rule: &Value, field, names: &[&str]| items(rule, field).any(|it| it == "*" || names.contains(&text(it, "")));
    let users = |id: &ObjectId| release.apps.iter().filter(|it| it.account_id() == *id).count();
    let is_client =
        users(&account) == 1 && rules().any(|rule| lists(rule, "/verbs", &["get", "list", "watch", "create"]));
    // Older clients use a ConfigMap or an Endpoints object as the lock, instead of a Lease. Such a client's role often
    // names the lock object, so treat any rule with `resourceNames` as a rule for the lock.
    let is_lock = |rule: &Value| lists(rule, "/resources", &["leases"]) || items(rule, "/resourceNames").len() > 0;
    let may_lock =
        roles.iter().any(Option::is_none) || rules().any(|rule| is_lock(rule) && lists(rule, "/verbs", &["update"]));
    let (key, reason, hint) = if roles.is_empty() {
        let is_meant = |id: &ObjectId| {
            id.name == app.id.name
                || (id.name == account.name && id.name != "default")
                || (release.apps.len() == 1
                    && id.namespace == account.namespace
                    && !release.objects.contains_key(&account))
        };
        let (meant, role) = bound.iter().find(|(id, _)| is_meant(id) && users(id) == 0)?;
        let [own, meant] = [&account, meant].map(|id| format!("{}/{}", id.namespace, id.name));
        (
            "binding",
            format!("it runs as the account {own}, but {role} is bound to {meant}"),
            "Name the same account in the pod and in the binding.",
        )
    } else if is_client && release.token_account(app).is_none() {
        (
            "token",
            "its account has a role, but its pods get no token".to_owned(),
            "Set `automountServiceAccountToken: true` in the pod.",
        )
    } else if let Some(policy) = blocking_policy(view).filter(|_| is_client) {
        (
            "policy",
            format!("the NetworkPolicy {} allows no egress to the apiserver", policy.name),
            "Allow egress to the addresses and the port of the EndpointSlice `kubernetes`.",
        )
    } else if !may_lock && app.workload.is_some_and(|it| it.elects_leader()) {
        (
            "lease",
            "it elects a leader, but no role lets it update leases".to_owned(),
            "Allow `get`, `create` and `update` on `leases` in `coordination.k8s.io`.",
        )
    } else {
        return None;
    };
    Concern {
        outcome: Outcome::RequestsSucceed,
        key,
        field: "",
        message: format!("requests of {} to the Kubernetes API fail: {reason}", app.id.name),
        condition: "the app makes them, and nothing outside the manifests allows them",
        hint,
    }
    .about(view)
}

/// Returns the ServiceAccounts of a binding, each with the role.
fn bound_accounts(binding: &&Object) -> Vec<(ObjectId, ObjectId)> {
    let Details::Binding { role, subjects } = &binding.content.details else { return Vec::new() };
    let role = ObjectId::built_in(&role.kind, if role.kind == "Role" { &binding.namespace } else { "" }, &role.name);
    let accounts = subjects.iter().filter(|it| it.kind == "ServiceAccount").map(|subject| {
        let namespace = if subject.namespace.is_empty() { &binding.namespace } else { &subject.namespace };
        (ObjectId::built_in(&subject.kind, namespace, &subject.name), role.clone())
    });
    accounts.collect()
}

/// Finds a policy that blocks egress to the apiserver. The apiserver is not a pod, so an egress rule allows it only if
/// the rule has an address range, or no peers.
fn blocking_policy(view: View<'_>) -> Option<&Policy> {
    let pod = view.release.model.pod_view(&view.app.id.namespace, view.app.template);
    let blocks =
        API_PORTS.iter().map(|port| blocks_egress(&view.release.policies, &pod, &Peer::AnyAddress, "TCP", *port));
    let block = blocks.collect::<Option<Vec<_>>>()?.pop().filter(|_| !view.app.pod().host_network)?;
    block.policies.first().copied()
}
