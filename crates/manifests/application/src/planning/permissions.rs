//! Lists the RBAC permissions that a workload or a Job has in the old version.

use std::collections::BTreeMap;

use squall_manifest_model::Details;
use squall_objects::ObjectId;

use crate::failure::Weight;
use crate::plan::Permission;
use crate::profile::apps::{App, Release};

/// The maximum number of permissions to check for one app.
const MAX_PERMISSIONS: usize = 500;

/// Returns the permissions that `app` has in the old version. Each weight says how certain it is that the app still
/// needs that permission.
///
/// A permission is assumed to be needed only if its role is unchanged, because users often trim a role on purpose. The
/// app must also be the only user of its ServiceAccount in the old version.
pub fn needed(app: &App<'_>, old: &Release<'_>, new: &Release<'_>) -> Vec<(Permission, Weight)> {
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
        let weight = if is_kept && users == 1 { Weight::IfNew } else { Weight::only_if("the app uses the permission") };
        let namespace = if binding.namespace.is_empty() { &app.id.namespace } else { &binding.namespace };
        for rule in rules {
            let targets = rule.api_groups.iter().flat_map(|group| rule.resources.iter().map(move |it| (group, it)));
            let requests = targets.flat_map(|target| rule.verbs.iter().map(move |verb| (target, verb)));
            for ((group, resource), verb) in requests.take(MAX_PERMISSIONS.saturating_sub(all.len())) {
                let name = rule.resource_names.first().cloned().unwrap_or_default();
                let [namespace, group, resource, verb] = [namespace, group, resource, verb].map(String::clone);
                all.insert(Permission { namespace, group, resource, name, verb }, weight.clone());
            }
        }
    }
    all.into_iter().collect()
}
