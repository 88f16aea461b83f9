//! Finds what a cluster would refuse: kinds that it lacks, objects that it lacks, and fields that belong to others.

use std::collections::{BTreeMap, HashSet};

use squall_api::Kind;
use squall_api::apply::{self, Manager, OnConflict};
use squall_api::decode::{self, FieldValidation};
use squall_api::metav1::v1::Time;
use squall_objects::ObjectId;

use super::collections::{Collection, Listings};
use crate::deploy_tool::Settings;
use crate::sources::surroundings;
use crate::target::{Document, Objection, ObjectionKind, Target};

pub fn find(
    new: &Target,
    running: &Target,
    live: &BTreeMap<ObjectId, Document>,
    listings: &Listings,
) -> Vec<Objection> {
    let applied = || new.own_documents().filter(|it| new.tool.stage(it).is_some());
    let mut found =
        Vec::from_iter(applied().filter_map(|it| unserved(it, new, listings).or_else(|| conflict(it, new, live))));
    let installed: HashSet<ObjectId> = running.ids().collect();
    // A Job, or the operator of a new custom object, may create what is missing.
    let may_be_created = !new.unknown.is_empty()
        || applied()
            .map(|it| it.id(&new.namespace))
            .any(|id| id.is("Job") || !(id.group.is_empty() || installed.contains(&id) || new.has_products_of(&id)));
    for (id, user) in surroundings::missing_objects(new) {
        if !live.contains_key(&id) && listings.objects.contains_key(&Collection::new("v1", &id.kind, &id.namespace)) {
            let message = format!("its pods cannot start, because neither the cluster nor the manifests have {id}");
            found.push(Objection {
                is_error: !may_be_created,
                ..Objection::to(ObjectionKind::Refused, user, "/spec", message)
            });
        }
    }
    found
}

fn unserved(document: &Document, target: &Target, listings: &Listings) -> Option<Objection> {
    let defines = |it: &Document| {
        !it.is_from_cluster()
            && it.text("/spec/names/kind") == document.kind()
            && it.text("/spec/group") == document.group()
    };
    (listings.unserved.contains(&Collection::of(document, target)) && !target.documents.iter().any(defines)).then(
        || {
            let message =
                format!("the cluster does not serve the kind {} in {}", document.kind(), document.text("/apiVersion"));
            Objection::to(ObjectionKind::Refused, document, "/apiVersion", message)
        },
    )
}

fn conflict(document: &Document, target: &Target, live: &BTreeMap<ObjectId, Document>) -> Option<Objection> {
    let tool = target.tool;
    let may_conflict =
        tool.applies_server_side(document) && !tool.has(Settings::TAKE_FIELDS) && !tool.always_recreates(document);
    let stored = live.get(&document.id(&target.namespace)).filter(|_| may_conflict)?;
    let kind = Kind::of_manifest(document.text("/apiVersion"), document.kind())?;
    let stored = decode::from_json(kind, stored.json.clone(), FieldValidation::Ignore).ok()?.object;
    let name = if tool.is_helm() { "helm" } else { "kubectl" };
    // A release that Helm 3 installed keeps using client-side apply.
    if tool.has(Settings::AS_INSTALLED)
        && !stored.meta().managed_fields.iter().any(|it| it.manager == name && it.operation == "Apply")
    {
        return None;
    }
    let manager = Manager { name, subresource: "", now: Time::default() };
    let conflicts = apply::applied(&stored, &document.json, &manager, OnConflict::of(false)).err()?;
    // Each tool takes over the fields that it wrote with client-side apply.
    let own = [format!("\"{name}\""), format!("\"{name}-client-side-apply\"")];
    let first = conflicts.iter().find(|it| !own.iter().any(|own| it.manager.starts_with(own)))?;
    let message = format!(
        "server-side apply fails, because {} owns the field {}\n\
         Remove the field from the manifest, or deploy with --force-conflicts.",
        first.manager, first.path
    );
    Some(Objection::to(ObjectionKind::Refused, document, &first.path.replace('.', "/"), message))
}
