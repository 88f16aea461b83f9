//! Finds the references and the definitions that do not resolve within an environment.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::Path;

use squall_api::core::v1::PodSpec;
use squall_objects::{ObjectId, Usage, pod_references};

use crate::sources::paths;
use crate::sources::workload::{self, items};
use crate::target::{Document, Objection, ObjectionKind, Skipped, Target};

/// Returns each object that the pods of a workload cannot start without, and that the target neither has nor borrows.
pub fn missing_objects(target: &Target) -> BTreeMap<ObjectId, &Document> {
    let present: HashSet<ObjectId> = target.ids().collect();
    let mut missing = BTreeMap::new();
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
        missing.extend(ids.filter(|id| !present.contains(id)).map(|id| (id, document)));
    }
    missing
}

/// Reports the missing objects that a file among the target's own defines, although nothing deploys that file. A Secret in
/// clear text is left alone, because such a file is usually a sample.
pub fn unlisted_files(target: &Target, undeployed: &BTreeMap<String, Vec<Document>>) -> Vec<Objection> {
    if undeployed.is_empty() || target.owners.is_empty() {
        return Vec::new();
    }
    let objections = missing_objects(target).into_iter().filter_map(|(id, user)| {
        let directory = paths::absolute(Path::new(&user.file)).with_file_name("");
        let definition = undeployed.get(&id.to_string())?.iter().find(|it| {
            it.id(&id.namespace) == id
                && paths::absolute(Path::new(&it.file)).starts_with(&directory)
                && (!id.is("Secret") || it.written().get("sops").is_some())
        })?;
        let message = format!(
            "nothing deploys this file, so the pods that need {id} cannot start\n\
             {} needs it. List the file in the kustomization, or move it to a deployed directory.",
            user.title()
        );
        Some(Objection::to(ObjectionKind::NotDeployed, definition, "", message))
    });
    objections.collect()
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
