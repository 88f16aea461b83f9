//! Decides what the test cluster provides beyond the manifests.
//!
//! Every object that the old version refers to is provided. An object that only the new version needs is provided too,
//! and reported as a new requirement. If the manifests show that a reference is wrong, the object is left out, so that
//! the pods fail in the simulation.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use squall_manifest_files::target::{Target, may_share_cluster};
use squall_manifest_model::{Details, Model, Workload, items, text};
use squall_objects::hosts::{Hosts, is_misspelling};
use squall_objects::{ObjectId, Usage, pod_references};
use squall_workload::program::data::claim_templates;
use squall_workload::release::App;
use squall_workload::site::Site;

use super::callbacks;
use super::objects::{claim_spec, placeholders, provided, unlimited_role};
use super::pods::inline_claim;
use super::rendered::Rendered;
use crate::failure::Failure;
use crate::plan::{Manifest, digest};

/// The roles that every cluster has.
const DEFAULT_ROLES: [&str; 4] = ["admin", "cluster-admin", "edit", "view"];

/// The objects of all targets (charts, overlays and groups of manifests) in a test.
#[derive(Debug, Clone, Default)]
pub struct Neighbors {
    /// The names of the targets that define each object.
    definers: BTreeMap<ObjectId, BTreeSet<String>>,
    /// The environment of each target that has one.
    environments: BTreeMap<String, String>,
    /// The names of the targets that have borrowed each Service, in order to call it.
    callers: BTreeMap<ObjectId, BTreeSet<String>>,
}

/// A reference to an object that must exist.
struct Reference<'a> {
    object: ObjectId,
    key: Option<&'a str>,
    site: Site,
}

impl Neighbors {
    /// Collects the objects of `targets`.
    pub fn of<'a>(targets: impl Iterator<Item = &'a Target>) -> Self {
        let mut neighbors = Self::default();
        for target in targets {
            neighbors.environments.extend(target.environment.clone().map(|it| (target.name.clone(), it)));
            for callee in target.documents.iter().filter(|document| document.is_callee()) {
                neighbors.callers.entry(callee.id("")).or_default().insert(target.name.clone());
            }
            for id in target.own_documents().map(|document| document.id(&target.namespace)) {
                neighbors.definers.entry(id).or_default().insert(target.name.clone());
            }
        }
        neighbors
    }

    /// Returns whether another target of the same environment calls a Service of `workload`.
    #[must_use]
    pub fn may_call(&self, model: &Model, workload: &Workload) -> bool {
        let callers =
            workload.services.iter().filter_map(|index| self.callers.get(&model.services[*index].object.id()));
        callers.flatten().any(|name| may_share_cluster(self.environments.get(name), model.target.environment.as_ref()))
    }

    /// Returns whether another target has a network policy that may apply to the pods of `release`.
    pub(crate) fn have_policies_for(&self, release: &Rendered<'_>) -> bool {
        let namespaces = BTreeSet::from_iter(release.apps.iter().map(|app| &app.id.namespace));
        let may_apply = |id: &ObjectId| !id.is("NetworkPolicy") || namespaces.contains(&id.namespace);
        !release.policies.is_empty()
            && self
                .beside(release)
                .into_iter()
                .any(|id| id.kind.ends_with("NetworkPolicy") && may_apply(id) && !release.objects.contains_key(id))
    }

    /// Returns the objects of the other targets. Skips any target that shares a workload with `release`. Such a target
    /// is an alternative to `release`, for example another overlay.
    fn beside<'a>(&'a self, release: &'a Rendered<'_>) -> BTreeSet<&'a ObjectId> {
        let target = &release.model.target;
        let apps = release.apps.iter().filter(|app| !release.model.document(app.object.document).is_callee());
        let copies = apps.filter_map(|app| self.definers.get(&app.id)).flatten();
        let own: BTreeSet<&String> = copies.chain([&target.name]).collect();
        let is_beside =
            |name| !own.contains(name) && may_share_cluster(self.environments.get(name), target.environment.as_ref());
        self.definers.iter().filter(|(_, targets)| targets.iter().any(is_beside)).map(|(id, _)| id).collect()
    }
}

/// Collects the Services and namespaces that a host name in either version may refer to.
pub fn hosts(new: &Rendered<'_>, old: Option<&Rendered<'_>>, neighbors: &Neighbors) -> Hosts {
    let mut hosts = Hosts::default();
    let key = |id: &ObjectId| format!("{}.{}", id.name, id.namespace);
    for release in old.into_iter().chain([new]) {
        hosts.services.extend(release.objects.keys().filter(|id| id.is("Service")).map(key));
        hosts.namespaces.extend(release.apps.iter().map(|app| app.id.namespace.clone()));
    }
    let namespaces = new.model.target.own_documents().filter(|document| document.kind() == "Namespace");
    hosts.own_namespaces.extend(namespaces.map(|document| document.name().to_owned()));
    // Include an object of another target only if `new` mentions it. Otherwise, unrelated objects would change the
    // plan's cache key.
    let settings = new.apps.iter().flat_map(|app| &app.members).flat_map(|member| &member.settings.all);
    let words = settings.flat_map(|setting| setting.value.split(|c: char| !c.is_ascii_alphanumeric() && c != '-'));
    let routes = new.model.accepted().map(|index| new.model.content(index));
    let backends = routes.flat_map(|route| {
        let standard = route.route().into_iter().flat_map(|route| &route.services).map(|service| &*service.name);
        standard.chain(route.mentioned_services.iter().map(|[_, name]| &**name))
    });
    let called = callbacks::find(new).into_iter().map(|callback| text(callback.config, "/service/name"));
    let words: BTreeSet<&str> = words.chain(backends).chain(called).collect();
    let others = neighbors.beside(new);
    hosts.neighbors.extend(others.iter().copied().filter(|id| id.is("Service") && words.contains(&*id.name)).map(key));
    hosts
}

/// Returns the objects that the cluster is assumed to have, and the requirements that are new.
pub fn provide(
    release: &Rendered<'_>,
    old: Option<&Rendered<'_>>,
    neighbors: &Neighbors,
) -> (Vec<Manifest>, Vec<Failure>) {
    let (now, before) = (references(release), old.map(references).unwrap_or_default());
    let relied_on: BTreeSet<_> = before.iter().flat_map(|it| [(&it.object, None), (&it.object, it.key)]).collect();
    let others = neighbors.beside(release);
    let mut keys: BTreeMap<&ObjectId, BTreeSet<&str>> = BTreeMap::new();
    let mut requirements = Vec::new();
    for reference @ Reference { object, key, site } in &now {
        match (release.objects.get(object).map(|it| &it.content.details), old) {
            // A controller probably fills an empty ConfigMap or Secret. Provide the keys that the pods use.
            (Some(Details::Data(data)), _) if data.is_empty() => {}
            (Some(_), _) => continue,
            (None, None) => {}
            (None, Some(_)) if others.contains(object) || is_generated(object, release) => {}
            (None, Some(old)) if old.objects.contains_key(object) => continue,
            (None, Some(_)) if relied_on.contains(&(object, *key)) => {}
            (None, Some(_)) if relied_on.contains(&(object, None)) => {
                let what = format!("the key {} of {object}", key.unwrap_or_default());
                requirements.push(Failure::requirement(site.clone(), &what));
            }
            (None, Some(_)) if is_wrong(reference, [&before, &now], release) => continue,
            (None, Some(_)) => requirements.push(Failure::requirement(site.clone(), &object.to_string())),
        }
        keys.entry(object).or_default().extend(*key);
    }
    for reference in &before {
        keys.entry(&reference.object).and_modify(|keys| keys.extend(reference.key));
    }
    let stub = |(id, keys): (&ObjectId, BTreeSet<&str>)| match id.kind.as_str() {
        "ConfigMap" => provided(id, json!({"data": placeholders(keys.into_iter())})),
        "Secret" => provided(id, json!({"stringData": placeholders(keys.into_iter())})),
        "PersistentVolumeClaim" => provided(id, json!({"spec": claim_spec()})),
        "Role" | "ClusterRole" => provided(id, unlimited_role()),
        _ => provided(id, json!({})),
    };
    let accounts = keys.keys().filter(|id| id.is("ServiceAccount"));
    let mut objects = Vec::from_iter(accounts.filter_map(|account| outside_binding(account, release)));
    objects.extend(keys.into_iter().map(stub));
    for app in &release.apps {
        let claims = app.pod().volumes.iter().filter_map(|volume| inline_claim(&volume.volume_source));
        let ids = claims.map(|name| ObjectId::built_in("PersistentVolumeClaim", &app.id.namespace, &name));
        objects.extend(ids.map(|id| stub((&id, BTreeSet::new()))));
    }
    (objects, requirements)
}

/// Returns a binding that gives all permissions to a ServiceAccount from outside the manifests, whose real roles are
/// unknown. Returns `None` if the manifests already have a binding for the account.
fn outside_binding(account: &ObjectId, release: &Rendered<'_>) -> Option<Manifest> {
    let mut subjects = release.objects.values().flat_map(|binding| items(&binding.json, "/subjects"));
    subjects.all(|subject| subject["name"] != *account.name).then(|| {
        let role = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"});
        let subject = json!({"kind": account.kind, "namespace": account.namespace, "name": account.name});
        provided(
            &ObjectId::built_in("ClusterRoleBinding", "", &digest(account)),
            json!({"roleRef": role, "subjects": [subject]}),
        )
    })
}

/// Returns the objects that cannot work without `id`.
pub fn users(id: &ObjectId, release: &Rendered<'_>) -> Vec<ObjectId> {
    references(release).into_iter().filter(|it| it.object == *id).map(|it| it.site.object).collect()
}

fn references<'a>(release: &Rendered<'a>) -> Vec<Reference<'a>> {
    let mut all = Vec::new();
    for app in release.apps.iter().filter(|app| app.replicas > 0) {
        let templates: Vec<&str> = claim_templates(app).collect();
        let volumes = app.pod().volumes.iter().enumerate().filter(|(_, volume)| templates.contains(&&*volume.name));
        let replaced: Vec<String> = volumes.map(|(index, _)| format!("/volumes/{index}")).collect();
        let needed =
            pod_references(app.pod()).into_iter().filter(|it| !it.is_optional && !replaced.contains(&it.pointer));
        let needed = needed.filter(|reference| match reference.usage {
            Usage::ServiceAccount => !["", "default"].contains(&reference.name),
            Usage::Mount { .. } | Usage::Volume { is_mounted: false } => false,
            // The apiserver does not validate this name.
            Usage::ImagePull => squall_api::names::dns1123_subdomain(reference.name).is_empty(),
            Usage::Claim | Usage::Environment { .. } | Usage::Volume { .. } => reference.name != "kube-root-ca.crt",
        });
        all.extend(needed.map(|it| Reference {
            object: it.object(&app.id.namespace),
            key: it.key,
            site: app.site.join(&it.pointer),
        }));
    }
    for (id, binding) in &release.objects {
        if let Details::Binding { role, .. } = &binding.content.details
            && !(role.kind == "ClusterRole"
                && (DEFAULT_ROLES.contains(&&*role.name) || role.name.starts_with("system:")))
        {
            let object =
                ObjectId::built_in(&role.kind, if role.kind == "Role" { &id.namespace } else { "" }, &role.name);
            all.push(Reference { object, key: None, site: Site::new(id, "/roleRef/name") });
        }
    }
    all
}

/// Returns whether a controller, an operator or a Job may create an object.
fn is_generated(id: &ObjectId, release: &Rendered<'_>) -> bool {
    let model = release.model;
    let by_operator = model.may_generate_secret(id);
    let creates_it = |app: &App<'_>| {
        let is_named = || app.main().settings.all.iter().any(|setting| setting.value == id.name);
        (id.is("Secret") && app.object.kind_name() == "Job" && is_named())
            || claim_templates(app).any(|claim| id.name.starts_with(&format!("{claim}-{}-", app.id.name)))
    };
    by_operator || release.apps.iter().any(creates_it)
}

/// Returns whether a reference to a missing object is evidently a mistake.
///
/// The reference is a mistake if the manifests have the intended object. Any of these counts as the intended object:
/// - The object to which the same field referred in the old version.
/// - An object with the same name in another namespace.
/// - An object whose name differs only by a typo.
/// - An object that an operator creates for a custom object of that name.
fn is_wrong(reference: &Reference<'_>, [before, now]: [&[Reference<'_>]; 2], release: &Rendered<'_>) -> bool {
    let Reference { object, site, key } = reference;
    let has_key = |id: &ObjectId| {
        release.objects.get(id).is_some_and(|it| key.is_none_or(|key| it.content.data().contains_key(key)))
    };
    let uses = |all: &[Reference<'_>], id: &ObjectId| {
        all.iter().filter(|it| it.site.object == site.object && it.object == *id).count()
    };
    let is_displaced = |old: &Reference<'_>| {
        old.site == *site
            && old.object.kind == object.kind
            && has_key(&old.object)
            && uses(now, &old.object) < uses(before, &old.object)
    };
    let mut same_kind = release.objects.keys().filter(|id| id.kind == object.kind);
    let target = &release.model.target;
    let names_creator = target
        .documents
        .iter()
        .any(|it| it.kind() == object.kind && it.creator().is_some_and(|it| it.name == object.name));
    !site.pointer.ends_with("/imagePullSecrets")
        && target.unknown.is_empty()
        && (names_creator
            || before.iter().any(is_displaced)
            || same_kind
                .any(|id| id.name == object.name || (is_misspelling(&id.name, &object.name) && uses(now, id) == 0)))
}
