//! Finds helmfiles, and renders their releases.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;
use squall_api::manifest;

use crate::boundary::Boundary;
use crate::sources::contents::Contents;
use crate::sources::entry::Entry;
use crate::sources::tool::Invocation;
use crate::sources::workspace::Workspace;
use crate::sources::{appearance, helm, paths};
use crate::target::Document;

/// The directory whose files helmfile reads together.
const DIRECTORY: &str = "helmfile.d";
/// Most charts leave the namespace to Helm, so the path of the output has to tell it.
const OUTPUT_PATH: &str = "{{ .OutputDir }}/_{{ .Release.Namespace }}/{{ .Release.Name }}";

/// Returns whether helmfile reads a file by default.
pub fn is_helmfile(file: &Path) -> bool {
    ["helmfile.yaml", "helmfile.yaml.gotmpl"].iter().any(|name| file.ends_with(name))
        || file.parent().is_some_and(|directory| directory.ends_with(DIRECTORY))
}

/// Takes the helmfiles out of some files, and returns those that no other one includes.
pub fn take(files: &mut Vec<Entry>) -> Vec<PathBuf> {
    let is_state = |file: &Entry| appearance::is_helmfile_text(&appearance::sample(&file.path));
    let mut roots: Vec<PathBuf> = Vec::new();
    let mut including: Vec<PathBuf> = Vec::new();
    let is_included = |file: &Entry, including: &[PathBuf]| including.iter().any(|it| file.real.starts_with(it));
    let mut found: Vec<Entry> =
        files.extract_if(.., |it| (it.is_named || is_helmfile(&it.path)) && is_state(it)).collect();
    found.sort_by_key(|file| file.real.iter().count());
    for file in found {
        if file.is_named || !is_included(&file, &including) {
            let text = appearance::sample(&file.path);
            let includes = text.lines().any(|line| line.starts_with("helmfiles:"));
            including.extend(file.real.parent().filter(|_| includes).map(Path::to_owned));
            roots.push(file.path);
        }
    }
    files.retain(|file| !(is_included(file, &including) && is_state(file)));
    roots
}

/// Returns the objects of all releases. `helmfile` is the command without a subcommand.
pub async fn render(helmfile: Invocation, boundary: &Boundary, workspace: &Workspace) -> Result<Vec<Document>> {
    let output = workspace.directory()?;
    helmfile
        .args(["template", "--include-crds", "--output-dir-template", OUTPUT_PATH, "--output-dir"])
        .arg(&output)
        .args(boundary.is_offline.then_some("--skip-deps"))
        .output()
        .await?;
    let mut documents = Vec::new();
    for (path, bytes) in Contents::read(&output, &Boundary::default().with([&output]))?.files {
        let path = path.to_string_lossy();
        let [namespace, release, source] = path.splitn(3, '/').collect::<Vec<_>>()[..] else { continue };
        let objects = manifest::documents(&String::from_utf8_lossy(&bytes)).map_err(anyhow::Error::msg);
        for json in objects.with_context(|| format!("reading {source} of the release {release}"))? {
            let mut document = Document { json, is_from_crds: helm::is_in_crds(source), ..Document::default() };
            let namespace = document.id(namespace.trim_start_matches('_')).namespace;
            if let Some(Value::Object(metadata)) = document.json.get_mut("metadata").filter(|_| !namespace.is_empty()) {
                metadata.insert("namespace".to_owned(), namespace.into());
            }
            documents.push(document);
        }
    }
    helm::arrange(&mut documents);
    Ok(documents)
}

/// Returns the absolute paths of the local charts that the releases install.
pub async fn local_charts(helmfile: Invocation, directory: &Path) -> Result<Vec<PathBuf>> {
    let output = helmfile.args(["list", "--skip-charts", "--output", "json"]).output().await?;
    let releases: Value = serde_json::from_str(&output).context("reading the output of `helmfile list`")?;
    let installed =
        releases.as_array().into_iter().flatten().filter(|it| it["enabled"] == true && it["installed"] == true);
    Ok(installed.filter_map(|release| Some(paths::absolute(&directory.join(release["chart"].as_str()?)))).collect())
}
