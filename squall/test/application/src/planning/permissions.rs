//! Lists the RBAC permissions that a workload or a Job has in the old version.

use std::collections::BTreeMap;

use squall_manifest_model::Details;
use squall_objects::ObjectId;
use squall_workload::fact::Premise;
use squall_workload::release::App;

use super::rendered::Rendered;
use crate::plan::Permission;

/// The maximum number of permissions to check for one app.
pub const MAX_PERMISSIONS: usize = 500;

/// Returns the permissions that `app` has in the old version. Each premise says how certain it is that the app still
/// needs that permission.
///
/// A permission is assumed to be needed only if its role is unchanged, because users often trim a role on purpose. The
/// app must also be the only user of its ServiceAccount in the old version.
pub fn needed(app: &App<'_>, old: &Rendered<'_>, new: &Rendered<'_>) -> Vec<(Permission, Premise)> {
    let Some(name) = old.token_account(app) else { return Vec::new() };
    let users =
        old.apps.iter().filter(|it| it.id.namespace == app.id.namespace && old.token_account(it) == Some(name)).count();
    let mut all = BTreeMap::new();
    for binding in old.objects.values() {
        let Details::Binding { role, subjects } = &binding.content.details else { continue };
        let is_bound = subjects.iter().any(|subject| {
            let namespace = if subject.namespace.is_empty() { &binding.namespace } else { &subject.namespace };
            subject.kind == "ServiceAccount" && subject.name == name && *namespace == app.id.namespace
        });
        let id = ObjectId::built_in(&role.kind, if role.kind == "Role" { &binding.namespace } else { "" }, &role.name);
        let Some(object) = old.objects.get(&id).filter(|_| is_bound) else { continue };
        let Details::Role(rules) = &object.content.details else { continue };
        let is_kept = new.objects.get(&id).is_some_and(|now| now.json["rules"] == object.json["rules"]);
        let premise =
            if is_kept && users == 1 { Premise::presumed() } else { Premise::only_if("the app uses the permission") };
        let namespace = if binding.namespace.is_empty() { &app.id.namespace } else { &binding.namespace };
        for rule in rules {
            let targets = rule.api_groups.iter().flat_map(|group| rule.resources.iter().map(move |it| (group, it)));
            let requests = targets.flat_map(|target| rule.verbs.iter().map(move |verb| (target, verb)));
            for ((group, resource), verb) in requests.take(MAX_PERMISSIONS.saturating_sub(all.len())) {
                let name = rule.resource_names.first().cloned().unwrap_or_default();
                let [namespace, group, resource, verb] = [namespace, group, resource, verb].map(String::clone);
                all.insert(Permission { namespace, group, resource, name, verb }, premise.clone());
            }
        }
    }
    all.into_iter().collect()
}
