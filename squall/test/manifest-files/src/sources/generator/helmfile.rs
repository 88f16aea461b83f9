//! Finds helmfiles, and renders their releases.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;
use squall_api::manifest;
use squall_collections::Order;
use squall_objects::ObjectId;

use crate::boundary::Boundary;
use crate::sources::contents::Contents;
use crate::sources::entry::Entry;
use crate::sources::tool::Invocation;
use crate::sources::workspace::Workspace;
use crate::sources::{appearance, helm, paths};
use crate::target::Document;

/// The `helmfile` program reads all files in a directory with this name.
const DIRECTORY: &str = "helmfile.d";
/// The template for output paths. Most charts set no namespace on their objects, so [`render`] reads the release's
/// namespace from the path.
const OUTPUT_PATH: &str = "{{ .OutputDir }}/_{{ .Release.Namespace }}/{{ .Release.Name }}";

/// A release of a helmfile.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Release {
    /// Empty if the helmfile names none.
    pub namespace: String,
    pub name: String,
}

/// The objects of each release.
pub type Releases = BTreeMap<Release, Vec<Document>>;

/// Returns whether the `helmfile` program would read `file` without being given `--file`.
pub fn is_helmfile(file: &Path) -> bool {
    ["helmfile.yaml", "helmfile.yaml.gotmpl"].iter().any(|name| file.ends_with(name))
        || file.parent().is_some_and(|directory| directory.ends_with(DIRECTORY))
}

/// Removes all helmfiles from `files`, and returns the top-level ones. A top-level helmfile is not included by another.
pub fn take(files: &mut Vec<Entry>) -> Vec<PathBuf> {
    let is_state = |file: &Entry| appearance::is_helmfile_text(&appearance::sample(&file.path));
    let mut roots: Vec<PathBuf> = Vec::new();
    let mut including: Vec<PathBuf> = Vec::new();
    let is_included = |file: &Entry, including: &[PathBuf]| including.iter().any(|it| file.real.starts_with(it));
    let mut found: Vec<Entry> =
        files.extract_if(.., |it| (it.is_named || is_helmfile(&it.path)) && is_state(it)).collect();
    found.order_by_key(|file| file.real.iter().count());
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

/// Returns the objects of all releases. The argument `helmfile` is the command line without a subcommand.
pub async fn render(helmfile: Invocation, boundary: &Boundary, workspace: &Workspace) -> Result<Releases> {
    let output = workspace.directory()?;
    helmfile
        .args(["template", "--include-crds", "--output-dir-template", OUTPUT_PATH, "--output-dir"])
        .arg(&output)
        .args(boundary.is_offline.then_some("--skip-deps"))
        .output()
        .await?;
    let mut releases = Releases::new();
    for (path, bytes) in Contents::read(&output, &Boundary::default().with([&output]))?.files {
        let path = path.to_string_lossy();
        let [namespace, release, source] = path.splitn(3, '/').collect::<Vec<_>>()[..] else { continue };
        let objects = manifest::documents(&String::from_utf8_lossy(&bytes)).map_err(anyhow::Error::msg);
        let namespace = namespace.trim_start_matches('_');
        let documents =
            releases.entry(Release { namespace: namespace.to_owned(), name: release.to_owned() }).or_default();
        for json in objects.with_context(|| format!("reading {source} of the release {release}"))? {
            let mut document = Document { json, is_from_crds: helm::is_in_crds(source), ..Document::default() };
            let namespace = document.id(namespace).namespace;
            if let Some(Value::Object(metadata)) = document.json.get_mut("metadata").filter(|_| !namespace.is_empty()) {
                metadata.insert("namespace".to_owned(), namespace.into());
            }
            documents.push(document);
        }
    }
    releases.values_mut().for_each(helm::arrange);
    Ok(releases)
}

/// Returns the objects that a release has in its second revision.
///
/// `helmfile template` renders only the first revision, so this function gives helmfile a modified copy of the chart.
/// The copy sets `.Release.Revision` to 2.
pub async fn second_revision(
    helmfile: impl Fn() -> Invocation,
    Release { namespace, name }: &Release,
    boundary: &Boundary,
    workspace: &Workspace,
) -> Result<HashSet<ObjectId>> {
    let selector =
        if namespace.is_empty() { format!("name={name}") } else { format!("name={name},namespace={namespace}") };
    let selected = || helmfile().args(["--selector", &selector]);
    let (fetched, copy) = (workspace.directory()?, workspace.directory()?);
    let fetch = selected().args(["fetch", "--output-dir"]).arg(&fetched);
    fetch.args(boundary.is_offline.then_some("--skip-deps")).output().await?;
    let files = Contents::read(&fetched, &Boundary::default().with([&fetched]))?.files.into_keys();
    let definition = files.filter(|file| file.ends_with(helm::CHART_FILE)).min_by_key(|file| file.iter().count());
    let directory = definition.as_deref().and_then(Path::parent).context("`helmfile fetch` wrote no chart")?;
    let mut chart = Contents::read_copy(&fetched.join(directory))?;
    helm::set_second_revision(&mut chart);
    chart.write(&copy).context("copying the chart")?;
    let releases = render(selected().args(["--skip-deps", "--chart"]).arg(&copy), boundary, workspace).await?;
    Ok(releases.values().flatten().map(|document| document.id("")).collect())
}

/// What `helmfile list` says about the enabled releases.
pub struct Listing {
    /// The absolute paths of the local charts that they install.
    pub charts: Vec<PathBuf>,
    /// The releases with `installed: false`, which helmfile uninstalls.
    pub uninstalled: Vec<Release>,
}

pub async fn list(helmfile: Invocation, directory: &Path) -> Result<Listing> {
    let output = helmfile.args(["list", "--skip-charts", "--output", "json"]).output().await?;
    let releases: Value = serde_json::from_str(&output).context("reading the output of `helmfile list`")?;
    let enabled = releases.as_array().into_iter().flatten().filter(|it| it["enabled"] == true);
    let (installed, others): (Vec<_>, Vec<_>) = enabled.partition(|it| it["installed"] == true);
    let text = |release: &Value, field: &str| release[field].as_str().unwrap_or_default().to_owned();
    Ok(Listing {
        charts: installed.iter().map(|it| paths::absolute(&directory.join(text(it, "chart")))).collect(),
        uninstalled: others
            .iter()
            .map(|it| Release { namespace: text(it, "namespace"), name: text(it, "name") })
            .collect(),
    })
}
