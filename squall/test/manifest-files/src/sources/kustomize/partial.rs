//! Removes from a kustomization what would fail without the objects of a part that cannot be rendered.

use std::collections::{BTreeSet, HashSet};
use std::path::Path;

use serde_json::{Value, json};
use squall_api::manifest;

use super::copy::Inputs;
use super::file::is_override;
use crate::sources::workload;

/// The kind and the name of each object that a kustomization still has.
struct Known(BTreeSet<[String; 2]>);

/// Edits the kustomization in `directory`. Returns a text that changes whenever its settings for the unknown parts do.
pub fn drop_dependents(json: &mut Value, directory: &Path, inputs: &Inputs) -> String {
    // A component edits the objects of the kustomization that includes it.
    let scope = if json["kind"] == "Component" { &inputs.directory } else { directory };
    let Some(known) = Known::of_partial(scope, inputs) else { return String::new() };
    let mut dropped = Vec::new();
    if !known.0.iter().any(|[kind, _]| workload::is_workload_kind(kind)) {
        dropped.extend(json.get("images").cloned());
    }
    for (field, list) in json.as_object_mut().into_iter().flatten() {
        let Some(list) = list.as_array_mut() else { continue };
        for entry in std::mem::take(list) {
            let name = entry["name"].as_str().unwrap_or_default();
            let is_kept = match field.as_str() {
                "patches" | "patchesStrategicMerge" if entry.get("target").is_none() => {
                    let patches = read_patches(&entry, directory, inputs);
                    let (kept, others): (Vec<_>, Vec<_>) =
                        patches.into_iter().partition(|it| known.has(&it["kind"], &it["metadata"]["name"]));
                    if !others.is_empty() {
                        let texts = kept.iter().map(manifest::to_yaml);
                        list.extend(
                            texts.map(|text| if entry.is_string() { text.into() } else { json!({"patch": text}) }),
                        );
                    }
                    dropped.extend(others.iter().cloned());
                    others.is_empty()
                }
                "configMapGenerator" | "secretGenerator" if is_override(&entry) => {
                    known.has(&json!(if field == "secretGenerator" { "Secret" } else { "ConfigMap" }), &entry["name"])
                }
                "replicas" => known.0.iter().any(|[kind, own]| workload::is_workload_kind(kind) && own == name),
                "replacements" if entry["source"]["name"].is_string() => {
                    known.has(&entry["source"]["kind"], &entry["source"]["name"])
                }
                "vars" => known.has(&entry["objref"]["kind"], &entry["objref"]["name"]),
                _ => true,
            };
            if is_kept { &mut *list } else { &mut dropped }.push(entry);
        }
    }
    dropped.iter().map(Value::to_string).collect()
}

/// An unreadable patch counts as empty, and is left for kustomize to report.
fn read_patches(entry: &Value, directory: &Path, inputs: &Inputs) -> Vec<Value> {
    let text = inputs.patch_text(entry, directory);
    manifest::documents(&text).unwrap_or_default().into_iter().filter(Value::is_object).collect()
}

impl Known {
    /// Returns `None` if no part of the kustomization is unknown.
    fn of_partial(directory: &Path, inputs: &Inputs) -> Option<Self> {
        let (mut outlines, mut visited, mut pending) = (Vec::new(), HashSet::new(), vec![directory]);
        while let Some(directory) = pending.pop() {
            let Some(outline) = inputs.outlines.get(directory).filter(|_| visited.insert(directory)) else { continue };
            pending.extend(outline.bases.iter().map(|base| base.as_path()));
            outlines.push(outline);
        }
        outlines.iter().find(|outline| outline.is_partial)?;
        let mut known = BTreeSet::from_iter(outlines.iter().flat_map(|outline| outline.objects.clone()));
        let texts = outlines.iter().flat_map(|it| &it.added_files).filter_map(|file| inputs.texts.get(file));
        for object in texts.flat_map(|text| text.split_inclusive("\n---\n")).flat_map(manifest::documents).flatten() {
            known
                .insert([object["kind"].as_str().unwrap_or_default(), manifest::meta(&object, "name")].map(Into::into));
        }
        // A patch may use the name that a base has given to an object.
        let bases = inputs
            .kustomizations
            .iter()
            .filter(|(file, _)| file.parent().is_some_and(|it| it != directory && visited.contains(it)));
        let affixes = BTreeSet::from_iter(
            bases.map(|(_, it)| ["namePrefix", "nameSuffix"].map(|field| it[field].as_str().unwrap_or_default())),
        );
        let renamed = |[kind, name]: &[String; 2]| {
            Vec::from_iter(affixes.iter().map(|[start, end]| [kind.clone(), format!("{start}{name}{end}")]))
        };
        Some(Self(known.iter().flat_map(renamed).chain(known.iter().cloned()).collect()))
    }

    fn has(&self, kind: &Value, name: &Value) -> bool {
        self.0.contains(&[kind, name].map(|it| it.as_str().unwrap_or_default().to_owned()))
    }
}
