//! Takes the old version of each [target](crate::target) from the objects of a cluster. The caller reads the cluster.
//!
//! Helm keeps its record of a release in a Secret, but Squall never requests Secrets. To find the objects that the new
//! version drops, Squall uses the ownership labels and annotations that the deploy tool sets.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use anyhow::ensure;
use serde_json::Value;
use squall_objects::ObjectId;

use crate::base::Base;
use crate::deploy_tool::{DeployTool, Program};
use crate::sources::helm;
use crate::sources::request::Discovery;
use crate::sources::workload::items;
use crate::target::{Document, Input, OtherVersion, Target, TargetKind};

/// The kinds that are read from the cluster even if the manifests have no such objects, grouped by API version.
const USUAL_KINDS: [(&str, &[&str]); 8] = [
    ("v1", &["ConfigMap", "PersistentVolumeClaim", "Service", "ServiceAccount"]),
    ("apps/v1", &["DaemonSet", "Deployment", "StatefulSet"]),
    ("argoproj.io/v1alpha1", &["Rollout"]),
    ("autoscaling/v2", &["HorizontalPodAutoscaler"]),
    ("batch/v1", &["CronJob", "Job"]),
    ("gateway.networking.k8s.io/v1", &["HTTPRoute"]),
    ("networking.k8s.io/v1", &["Ingress", "NetworkPolicy"]),
    ("policy/v1", &["PodDisruptionBudget"]),
];
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The objects of one kind in one namespace.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Collection {
    /// The API version.
    pub api_version: String,
    /// The kind.
    pub kind: String,
    /// The namespace. It has no meaning for a cluster-scoped kind.
    pub namespace: String,
}

/// The objects of each readable collection.
pub type Listings = BTreeMap<Collection, Vec<Value>>;

/// What deployed an object.
#[derive(Debug, PartialEq, Eq, Hash)]
enum Owner {
    HelmRelease { name: String, namespace: String },
    Application(String),
    FluxKustomization { name: String, namespace: String },
    ApplySet(String),
}

impl Collection {
    fn of(document: &Document, target: &Target) -> Self {
        Self::new(document.text("/apiVersion"), document.kind(), document.namespace_or(&target.namespace))
    }

    fn new(api_version: &str, kind: &str, namespace: &str) -> Self {
        Self { api_version: api_version.to_owned(), kind: kind.to_owned(), namespace: namespace.to_owned() }
    }

    /// Returns whether these objects must be readable to compare the manifests with the cluster.
    #[must_use]
    pub fn is_essential(&self) -> bool {
        self.api_version == "apps/v1" || self.kind == "Service"
    }
}

/// Returns the collections to read from the cluster. Secrets are never included.
#[must_use]
pub fn collections(targets: &[Target]) -> BTreeSet<Collection> {
    let mut all = BTreeSet::new();
    let mut namespaces = BTreeSet::new();
    for target in targets {
        all.extend(target.documents.iter().map(|document| Collection::of(document, target)));
        let workloads = target.documents.iter().filter(|document| document.json["spec"].get("template").is_some());
        namespaces.extend(workloads.map(|document| document.namespace_or(&target.namespace)));
    }
    for namespace in namespaces {
        for (api_version, kinds) in USUAL_KINDS {
            all.extend(kinds.iter().map(|kind| Collection::new(api_version, kind, namespace)));
        }
    }
    // The namespace becomes a part of a URL, where a character such as `/` could select another resource.
    let is_name = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    all.retain(|it| is_name(&it.namespace) && !["Secret", "CustomResourceDefinition"].contains(&it.kind.as_str()));
    all
}

/// Gives each target its running version, and leaves out the targets that are known to be unchanged.
///
/// # Errors
/// Fails if the cluster has none of the targets' objects. The namespace or the release name is then probably wrong.
pub async fn attach(found: &mut Discovery, listings: &Listings) -> anyhow::Result<()> {
    let mut live = BTreeMap::new();
    for (collection, objects) in listings {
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
            let unread = target.documents.iter().filter(|it| !listings.contains_key(&Collection::of(it, target)));
            documents.extend(unread.map(without_secret_data));
            let note = "Secrets are not read from the cluster, so changes to them are not tested";
            target.assumptions.push(note.to_owned());
        }
        let lenders: BTreeMap<ObjectId, DeployTool> =
            target.ids().zip(&target.documents).filter_map(|(id, it)| Some((id, it.lender?))).collect();
        documents.iter_mut().for_each(|it| it.lender = lenders.get(&it.id(&target.namespace)).copied());
        let mut running = Target { documents, assumptions: Vec::new(), input: Input::Files, ..target.clone() };
        helm::stabilize(target, &mut running).await?;
        target.other_version = Some(OtherVersion::Running(Arc::new(running)));
    }
    ensure!(is_any_running, "it has none of the objects of the manifests; check --context, --namespace and --release");
    let unchanged = found.targets.extract_if(.., |target| is_applied(target)).map(|target| target.name).collect();
    found.base = Some(Base { name: "the cluster".to_owned(), unchanged, is_cluster: true, ..Base::default() });
    Ok(())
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
    let ids = target.ids().filter(|id| seen.insert(id.clone()));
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
        if is_owned && !is_generated && claimed.insert(id.clone()) {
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
    let mut json = applied.unwrap_or_else(|| object.json.clone());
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
