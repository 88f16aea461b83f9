//! Finds the references and the definitions that do not resolve within an environment.

use std::collections::{BTreeMap, HashMap};

use squall_api::core::v1::PodSpec;
use squall_objects::{ObjectId, Usage, pod_references};

use crate::sources::workload::{self, items};
use crate::target::{Document, Skipped, Target};

/// Returns each object that the pods of a workload cannot start without, and that the target neither has nor borrows.
pub fn missing_objects(target: &Target) -> BTreeMap<ObjectId, &Document> {
    let mut missing = needed_objects(target);
    for id in target.ids() {
        missing.remove(&id);
    }
    missing
}

/// Returns each object that the pods of a workload cannot start without, with that workload.
pub fn needed_objects(target: &Target) -> BTreeMap<ObjectId, &Document> {
    let mut all = BTreeMap::new();
    for document in target.own_documents().filter(|it| it.replicas() != Some(0)) {
        let Some(mut spec) = workload::pod_template(document).map(|template| template["spec"].clone()) else {
            continue;
        };
        let templates = items(&document.json, "/spec/volumeClaimTemplates");
        if let Some(volumes) = spec.get_mut("volumes").and_then(|it| it.as_array_mut()) {
            volumes.retain(|volume| templates.iter().all(|claim| claim["metadata"]["name"] != volume["name"]));
        }
        // Validation reports a pod spec that cannot be read.
        let spec: PodSpec = serde_json::from_value(spec).unwrap_or_default();
        let needed = pod_references(&spec).into_iter().filter(|it| {
            let is_implied = ["", "kube-root-ca.crt"].contains(&it.name)
                || (matches!(it.usage, Usage::ServiceAccount) && it.name == "default");
            !it.is_optional && !is_implied && !matches!(it.usage, Usage::ImagePull | Usage::Volume { .. })
        });
        let ids = needed.map(|reference| reference.object(document.namespace_or(&target.namespace)));
        all.extend(ids.map(|id| (id, document)));
    }
    all
}

/// Lists the objects that several parts of one owner define, such as two sources of an `Application`.
pub fn overlaps<'a>(targets: impl IntoIterator<Item = &'a Target>) -> Vec<Skipped> {
    let mut parts: HashMap<&[String], Vec<&Target>> = HashMap::new();
    for target in targets.into_iter().filter(|it| !it.owners.is_empty() && !it.is_helmfile_release()) {
        parts.entry(&target.owners).or_default().push(target);
    }
    let mut found = Vec::new();
    for targets in parts.into_values().filter(|targets| targets.len() > 1) {
        let mut first = HashMap::new();
        for (target, document) in targets.iter().flat_map(|target| target.own_documents().map(move |it| (target, it))) {
            let other = *first.entry(document.id(&target.namespace)).or_insert(&target.name);
            found.extend((*other != target.name).then(|| Skipped {
                what: format!("the second definition of {}", document.title()),
                location: document.location(""),
                reason: format!(
                    "{other} has the same owner and defines it too; Argo CD takes the last definition, and Flux fails"
                ),
            }));
        }
    }
    found
}
