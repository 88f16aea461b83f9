//! Reads the manifests of a project's webhooks.

use std::path::{Path, PathBuf};

use anyhow::Context;
use serde_json::Value;
use squall_api::manifest;
use squall_client::files;

use super::registration::calls_service;
use crate::project::Project;

/// Where Kubebuilder keeps the admission webhooks, and the list of the patches that enable conversion webhooks.
const ADMISSION_FILE: &str = "config/webhook/manifests.yaml";
const CRD_KUSTOMIZATION: &str = "config/crd/kustomization.yaml";

/// Returns the webhook configurations and CRD patches in the files that `project` names, or else in Kubebuilder's
/// files.
pub fn read(project: &Project) -> anyhow::Result<Vec<Value>> {
    let paths = match &project.webhooks {
        Some(named) => named.iter().map(|file| project.dir.join(file)).collect(),
        None => kubebuilder_files(&project.dir)?,
    };
    let mut used = manifest::Footprint::default();
    let documents = paths.iter().map(|path| documents(path, &mut used)).collect::<anyhow::Result<Vec<_>>>()?;
    Ok(documents.into_iter().flatten().filter(calls_service).collect())
}

/// Returns whether `dir` has the webhook manifest that Kubebuilder generates.
pub fn is_kubebuilder_project(dir: &Path) -> bool {
    dir.join(ADMISSION_FILE).is_file()
}

fn kubebuilder_files(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let mut paths = vec![dir.join(ADMISSION_FILE)];
    let kustomization = dir.join(CRD_KUSTOMIZATION);
    if kustomization.is_file() {
        // Kubebuilder also generates patches that are not in use, so only the listed ones count.
        for document in documents(&kustomization, &mut manifest::Footprint::default())? {
            let patches = ["patches", "patchesStrategicMerge"].into_iter().filter_map(|key| document[key].as_array());
            let files = patches.flatten().filter_map(|patch| patch["path"].as_str().or(patch.as_str()));
            paths.extend(files.map(|file| kustomization.with_file_name(file)));
        }
    }
    // A JSON patch is a list, not a manifest.
    let is_json_patch = |path: &Path| files::text(path).is_ok_and(|text| manifest::typed::<Vec<Value>>(&text).is_ok());
    paths.retain(|path| path.is_file() && !is_json_patch(path));
    Ok(paths)
}

fn documents(path: &Path, used: &mut manifest::Footprint) -> anyhow::Result<Vec<Value>> {
    let context = || format!("reading the webhooks in {}", path.display());
    manifest::documents_within(&files::text(path).with_context(context)?, used)
        .map_err(anyhow::Error::msg)
        .with_context(context)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kubebuilder_project_has_its_configurations_and_listed_patches() {
        let dir = tempfile::tempdir().unwrap();
        let patch = "{kind: CustomResourceDefinition, spec: {conversion: {webhook: {clientConfig: {service: {}}}}}}";
        for (file, text) in [
            (ADMISSION_FILE, "{kind: MutatingWebhookConfiguration, webhooks: [{clientConfig: {service: {}}}]}"),
            (CRD_KUSTOMIZATION, "patches:\n- path: patches/a.yaml\n#- path: patches/b.yaml\n- path: patches/c.yaml"),
            ("config/crd/patches/a.yaml", patch),
            ("config/crd/patches/b.yaml", patch),
            ("config/crd/patches/c.yaml", "- {op: remove, path: /status}"),
        ] {
            let path = dir.path().join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        let read = |webhooks| read(&Project { webhooks, dir: dir.path().to_owned(), ..Project::default() });
        assert_eq!([read(None).unwrap().len(), read(Some(Vec::new())).unwrap().len()], [2, 0]);
        assert!(read(Some(vec!["none.yaml".to_owned()])).unwrap_err().to_string().ends_with("none.yaml"));
    }
}
