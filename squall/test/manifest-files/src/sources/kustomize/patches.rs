//! Finds the patches whose `target` selects no object. kustomize ignores them silently.
//!
//! kustomize itself does the selecting: a second build has a probe in front of each patch, which marks what it selects.

use std::collections::HashSet;
use std::path::PathBuf;

use serde_json::{Value, json};

use super::again::OverlayFiles;
use crate::boundary;
use crate::inline_yaml::to_inline_yaml;
use crate::sources::paths;
use crate::sources::workload::items;
use crate::target::{Location, Objection, ObjectionKind, UnknownPart};

/// A patch with a `target`.
pub struct Patch {
    /// The `target`, as inline YAML.
    pub selector: String,
    pub location: Location,
    entry: Value,
    /// The canonical path of the kustomization.
    file: PathBuf,
    field: String,
    index: usize,
}

impl Patch {
    /// Returns whether the patch may be meant for a part that cannot be rendered.
    pub fn may_select(&self, part: &UnknownPart) -> bool {
        let kinds = self.entry["target"]["kind"].as_str().zip(part.kind.as_ref());
        kinds.is_none_or(|(pattern, kind)| pattern == kind || !pattern.chars().all(char::is_alphanumeric))
    }

    /// Reports that the patch selects nothing. A selector without a name may be meant for objects that are added later.
    pub fn objection(&self) -> Objection {
        let message = format!("this patch has no effect, because no object matches its target {}", self.selector);
        let has_name = self.entry["target"]["name"].as_str().is_some_and(|name| !name.contains('*'));
        Objection { is_error: has_name, ..Objection::at(ObjectionKind::NotDeployed, self.location.clone(), message) }
    }
}

impl OverlayFiles {
    /// Returns the patches with a `target`, in this kustomization and in those that it includes.
    pub(crate) fn targeted_patches(&self) -> Vec<Patch> {
        let mut patches = Vec::new();
        for kustomization in self.included() {
            let fields = kustomization.json.as_object().into_iter().flatten();
            for (field, list) in fields.filter(|(field, _)| field.starts_with("patches")) {
                for (index, entry) in items(list, "").iter().enumerate().filter(|(_, it)| it["target"].is_object()) {
                    let line = kustomization.position.line(&format!("/{field}/{index}/target")).max(1);
                    patches.push(Patch {
                        selector: to_inline_yaml(&entry["target"]),
                        location: Location { file: paths::display(&paths::shorten(&kustomization.file)), line },
                        entry: entry.clone(),
                        file: boundary::resolve(&kustomization.file),
                        field: field.clone(),
                        index,
                    });
                }
            }
        }
        patches
    }

    /// Returns, for each of [`Self::targeted_patches`], whether it selects an object.
    pub(crate) async fn probe(&self, patches: &[Patch]) -> anyhow::Result<Vec<bool>> {
        let mark = |number: usize| format!("squallProbe{number}");
        let mut inputs = self.inputs();
        for (number, patch) in patches.iter().enumerate().rev() {
            // A patch that deletes its object would take the mark with it.
            let deletes = inputs.patch_text(&patch.entry, &patch.file.with_file_name("")).contains("$patch");
            let steps = json!([{"op": "add", "path": format!("/{}", mark(number)), "value": true}]);
            let probe = json!({"target": patch.entry["target"], "patch": steps.to_string()});
            if let Some(list) =
                inputs.kustomizations.get_mut(&patch.file).and_then(|it| it[&patch.field].as_array_mut())
            {
                list.splice(patch.index..patch.index + usize::from(deletes), [probe]);
            }
        }
        let objects = Self::build(inputs).await?;
        let fields: HashSet<&String> = objects.iter().filter_map(Value::as_object).flat_map(|it| it.keys()).collect();
        Ok((0..patches.len()).map(|number| fields.contains(&mark(number))).collect())
    }
}
