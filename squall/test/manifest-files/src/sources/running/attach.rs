//! Takes the old version of each [target](crate::target) from the objects of a cluster.
//!
//! Helm keeps its record of a release in a Secret, but Squall never requests its values. To find the objects that the new
//! version drops, Squall uses the ownership labels and annotations that the deploy tool sets.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use anyhow::ensure;
use serde_json::Value;
use squall_objects::ObjectId;

use super::collections::{Collection, Listings};
use super::{obstacles, quotas};
use crate::base::Base;
use crate::deploy_tool::{DeployTool, Program};
use crate::gap::Cause;
use crate::operators::Operator;
use crate::sources::helm;
use crate::sources::request::Discovery;
use crate::sources::surroundings::{self, Offers};
use crate::sources::workload::items;
use crate::target::{Document, Input, OtherVersion, Target, TargetKind};

/// The kinds whose live objects are no old version: Squall knows too little of a Secret, and a server rewrites a CRD.
const UNCOMPARED_KINDS: [&str; 2] = ["CustomResourceDefinition", "Secret"];
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// What deployed an object.
#[derive(Debug, PartialEq, Eq, Hash)]
enum Owner {
    HelmRelease { name: String, namespace: String },
    Application(String),
    FluxKustomization { name: String, namespace: String },
    ApplySet(String),
}

/// Gives each target its running version, and leaves out the targets that are known to be unchanged.
///
/// # Errors
/// Fails if the cluster has none of the targets' objects. The namespace or the release name is then probably wrong.
pub async fn attach(found: &mut Discovery, listings: &Listings, operators: &[Operator]) -> anyhow::Result<()> {
    let mut live = BTreeMap::new();
    for (collection, objects) in &listings.objects {
        for object in objects {
            let document = Document { json: object.clone(), ..Document::default() };
            live.insert(document.id(&collection.namespace), document);
        }
    }
    let mut claimed: HashSet<ObjectId> = found.targets.iter().flat_map(Target::ids).collect();
    let mut is_any_running = found.targets.iter().all(|target| !target.errors.is_empty());
    for target in found.targets.iter_mut().filter(|target| target.errors.is_empty()) {
        let mut documents: Vec<Document> = select(target, &live, &mut claimed).into_iter().map(as_applied).collect();
        if !documents.is_empty() {
            is_any_running = true;
            let is_read = |it: &Document| is_compared(it) && listings.objects.contains_key(&Collection::of(it, target));
            let unread = target.documents.iter().filter(|it| !is_read(it) && it.creator().is_none());
            documents.extend(unread.map(without_secret_data));
            let note = "Secrets are not read from the cluster, so changes to them are not tested";
            target.assumptions.push(note.to_owned());
        }
        let lenders: BTreeMap<ObjectId, DeployTool> =
            target.ids().zip(&target.documents).filter_map(|(id, it)| Some((id, it.lender?))).collect();
        documents.iter_mut().for_each(|it| it.lender = lenders.get(&it.id(&target.namespace)).copied());
        let mut running = Target {
            documents,
            assumptions: Vec::new(),
            objections: Vec::new(),
            input: Input::Files,
            ..target.clone()
        };
        helm::stabilize(target, &mut running).await?;
        surroundings::add_products(vec![&mut running], operators);
        target.other_version = Some(OtherVersion::Running(Arc::new(running)));
    }
    ensure!(is_any_running, "it has none of the objects of the manifests; check --context, --namespace and --release");
    let unchanged = found.targets.extract_if(.., |target| is_applied(target)).map(|target| target.name).collect();
    let others =
        live.iter().filter(|(id, _)| !claimed.contains(id) && !id.is("Pod")).map(|(_, object)| as_live(object));
    let offers = Offers::to_everyone(&Target { documents: others.collect(), ..Target::default() });
    let mut gaps = Vec::new();
    for target in &mut found.targets {
        let Some(OtherVersion::Running(running)) = target.other_version.take() else { continue };
        let mut running = Arc::unwrap_or_clone(running);
        offers.lend(target, &running.documents);
        if !running.documents.is_empty() {
            offers.lend(&mut running, &target.documents);
        }
        gaps.extend(
            quotas::subtract_others(target, &mut running, &live, listings).into_iter().map(|it| Cause::NotRead.of(it)),
        );
        target.objections.extend(obstacles::find(target, &running, &live, listings));
        target.other_version = Some(OtherVersion::Running(Arc::new(running)));
    }
    gaps.extend(found.skipped.iter().map(|skipped| Cause::NewObstacle.of(skipped.clone())));
    found.base = Some(Base { name: "the cluster".to_owned(), unchanged, gaps, is_cluster: true, ..Base::default() });
    Ok(())
}

fn is_compared(document: &Document) -> bool {
    document.stand_in.is_none() && !UNCOMPARED_KINDS.contains(&document.kind())
}

/// Returns whether a target is exactly what was last applied to the cluster.
fn is_applied(target: &Target) -> bool {
    let Some(OtherVersion::Running(running)) = &target.other_version else { return false };
    // kubectl adds the namespace and an empty `annotations` map to the last applied configuration.
    let without_additions = |document: &Document| {
        let mut json = document.json.clone();
        if let Some(metadata) = json.get_mut("metadata").and_then(Value::as_object_mut) {
            metadata.retain(|name, value| name != "namespace" && value.as_object().is_none_or(|map| !map.is_empty()));
        }
        json
    };
    let objects = |target: &Target| -> BTreeMap<ObjectId, Value> {
        target.ids().zip(target.documents.iter().map(without_additions)).collect()
    };
    objects(target) == objects(running)
}

/// Returns the live objects that `target` defines. Also returns the other live objects of the target's [`Owner`],
/// unless they are already in `claimed`, and adds them to `claimed`.
fn select<'a>(
    target: &Target,
    live: &'a BTreeMap<ObjectId, Document>,
    claimed: &mut HashSet<ObjectId>,
) -> Vec<&'a Document> {
    let mut seen = HashSet::new();
    let ids = target
        .documents
        .iter()
        .filter(|it| is_compared(it))
        .map(|it| it.id(&target.namespace))
        .filter(|id| seen.insert(id.clone()));
    let mut selected: Vec<&Document> = ids.filter_map(|id| live.get(&id)).collect();
    let application = match &target.input {
        Input::Chart(chart) => chart.release_object.as_ref().map(|it| Owner::Application(it.name().to_owned())),
        Input::Files | Input::Overlay(_) | Input::Generated => None,
    };
    let owners: HashSet<Owner> = match (&target.kind, target.tool.program) {
        (TargetKind::Chart { release }, Program::Helm) => {
            [Owner::HelmRelease { name: release.clone(), namespace: target.namespace.clone() }].into()
        }
        _ => {
            // Take owners only from the target's own namespaced objects. A shared object, such as a Namespace, may have
            // a different owner.
            let deployed: HashSet<String> = target.own_documents().map(Document::title).collect();
            let own = selected.iter().filter(|it| !it.namespace_or("").is_empty() && deployed.contains(&it.title()));
            own.filter_map(|object| owner(object, target.tool)).chain(application).collect()
        }
    };
    for (id, object) in live {
        let is_generated = !items(&object.json, "/metadata/ownerReferences").is_empty();
        let is_owned = owner(object, target.tool).is_some_and(|owner| owners.contains(&owner));
        if is_owned && !is_generated && is_compared(object) && claimed.insert(id.clone()) {
            selected.push(object);
        }
    }
    selected
}

/// Returns the owner of an object, as `tool` records it.
fn owner(object: &Document, tool: DeployTool) -> Option<Owner> {
    let entry = |map: &str, key: &str| object.json["metadata"][map][key].as_str().map(str::to_owned);
    match tool.program {
        Program::Kubectl if !tool.prunes() => None,
        Program::Helm => Some(Owner::HelmRelease {
            name: entry("annotations", "meta.helm.sh/release-name")?,
            namespace: entry("annotations", "meta.helm.sh/release-namespace")?,
        }),
        Program::Kubectl | Program::Flux => {
            entry("labels", "applyset.kubernetes.io/part-of").map(Owner::ApplySet).or_else(|| {
                Some(Owner::FluxKustomization {
                    name: entry("labels", "kustomize.toolkit.fluxcd.io/name")?,
                    namespace: entry("labels", "kustomize.toolkit.fluxcd.io/namespace")?,
                })
            })
        }
        Program::Argocd => {
            let tracked = entry("annotations", "argocd.argoproj.io/tracking-id");
            // Trust the label `app.kubernetes.io/instance` only on an object with a last-applied annotation. The PVCs
            // of a StatefulSet inherit the label, although Argo CD never applied them.
            let standard = || entry("annotations", LAST_APPLIED).and(entry("labels", "app.kubernetes.io/instance"));
            let id = tracked.or_else(|| entry("labels", "argocd.argoproj.io/instance")).or_else(standard)?;
            id.split(':').next().map(|name| Owner::Application(name.to_owned()))
        }
    }
}

/// Returns the last applied configuration of an object, or else the live object without its status.
fn as_applied(object: &Document) -> Document {
    let recorded = object.json["metadata"]["annotations"][LAST_APPLIED].as_str();
    let applied = recorded.and_then(|text| serde_json::from_str::<Value>(text).ok()).filter(|applied| {
        // Ignore the annotation if Helm owns the object. The annotation may be stale, because Helm does not update it
        // after adopting an object.
        owner(object, DeployTool::HELM).is_none()
            && ["/apiVersion", "/kind", "/metadata/name"]
                .iter()
                .all(|it| applied.pointer(it) == object.json.pointer(it))
    });
    applied.map_or_else(|| as_live(object), |json| as_live(&Document { json, ..Document::default() }))
}

/// Returns an object without its status and its records of earlier writes.
fn as_live(object: &Document) -> Document {
    let mut json = object.json.clone();
    for (parent, field) in [("", "status"), ("/metadata", "managedFields"), ("/metadata/annotations", LAST_APPLIED)] {
        if let Some(fields) = json.pointer_mut(parent).and_then(Value::as_object_mut) {
            fields.remove(field);
        }
    }
    Document {
        json,
        file: format!("cluster:{}/{}", object.kind().to_lowercase(), object.name()),
        ..Document::default()
    }
}

fn without_secret_data(document: &Document) -> Document {
    let mut document = Document { symbolic: None, ..document.clone() };
    if document.kind() == "Secret"
        && let Some(fields) = document.json.as_object_mut()
    {
        fields.retain(|name, _| name != "data" && name != "stringData");
    }
    document
}
