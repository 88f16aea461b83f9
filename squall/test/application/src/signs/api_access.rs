//! Checks that a client of the Kubernetes API has what it needs: a token, a network path to the
//! apiserver, and permission for its leader election lock.
//!
//! An app's configuration does not name the apiserver, so an app is assumed to be a client if the manifests have a role
//! for that app.

use serde_json::Value;
use squall_manifest_model::{Details, Object, items, text};
use squall_network_policy::{Peer, Policy, blocks_egress};
use squall_objects::ObjectId;
use squall_workload::release::View;
use squall_workload::signs::{Concern, Sign};

use crate::failure::{Failure, Outcome};
use crate::planning::{Rendered, Versions};

/// The usual ports of the endpoints behind the Service `kubernetes`.
const API_PORTS: [u16; 4] = [443, 6_443, 8_443, 16_443];

/// Finds the apps that have a role, but cannot use it.
#[must_use]
pub fn find(versions: &Versions<'_>) -> Vec<Failure> {
    versions.of_main_containers(Outcome::RequestsSucceed, |view, _| of_app(view, &versions.new))
}

fn of_app(view: View<'_>, release: &Rendered<'_>) -> Option<Sign> {
    let app = view.app;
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
    let (key, reason, hint) = if is_client && release.token_account(app).is_none() {
        (
            "token",
            "its account has a role, but its pods get no token".to_owned(),
            "Set `automountServiceAccountToken: true` in the pod.",
        )
    } else if let Some(policy) = blocking_policy(view, release).filter(|_| is_client) {
        (
            "policy",
            format!("the NetworkPolicy {} allows no egress to the apiserver", policy.name),
            "Allow egress to the addresses and the port of the EndpointSlice `kubernetes`.",
        )
    } else if !roles.is_empty()
        && !may_lock
        && release.workload(app).is_some_and(|it| it.settings.leader_election == Some(true))
    {
        (
            "lease",
            "it elects a leader, but no role lets it update leases".to_owned(),
            "Allow `get`, `create` and `update` on `leases` in `coordination.k8s.io`.",
        )
    } else {
        return None;
    };
    Concern {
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
fn blocking_policy<'a>(view: View<'_>, release: &'a Rendered<'_>) -> Option<&'a Policy> {
    let pod = release.model.pod_view(&view.app.id.namespace, view.app.template);
    let blocks = API_PORTS.iter().map(|port| blocks_egress(&release.policies, &pod, &Peer::AnyAddress, "TCP", *port));
    let block = blocks.collect::<Option<Vec<_>>>()?.pop().filter(|_| !view.app.pod().host_network)?;
    block.policies.first().copied()
}
