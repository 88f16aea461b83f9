//! Renders a chart again, for comparison with its first rendering. The resulting objects need no source locations.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use anyhow::Context;

use super::origin::Origins;
use super::{circumstances, command, hooks};
use crate::boundary::Boundary;
use crate::sources::background;
use crate::sources::contents::Contents;
use crate::sources::request::Request;
use crate::sources::tool::Invocation;
use crate::sources::workspace::Workspace;
use crate::target::{Document, Target};

/// Renders a chart, and returns its objects in the order in which Helm applies them.
pub async fn documents(chart: &Path, request: &Request) -> anyhow::Result<Vec<Document>> {
    let output = command::template(chart, command::release(&request.helm), request).output().await?;
    background::run(move || parse(&output)).await
}

/// Like [`documents`], for a chart in memory.
pub async fn of_contents(chart: Contents, request: &Request, workspace: &Workspace) -> anyhow::Result<Vec<Document>> {
    let output = run_on_copy(chart, request, workspace, |_| {}).await?;
    background::run(move || parse(&output)).await
}

/// Returns all objects of a chart, including the hooks for tests and deletions.
pub async fn with_all_hooks(
    chart: Contents,
    request: &Request,
    workspace: &Workspace,
) -> anyhow::Result<Vec<Document>> {
    let output =
        run_on_copy(chart, request, workspace, |helm| helm.arguments.retain(|it| it != command::SKIP_TESTS)).await?;
    background::run(move || parse_all(&output)).await
}

async fn run_on_copy(
    chart: Contents,
    request: &Request,
    workspace: &Workspace,
    adjust: fn(&mut Invocation),
) -> anyhow::Result<String> {
    let copy = workspace.directory()?;
    let directory = copy.clone();
    background::run(move || chart.write(&directory)).await?.context("copying the chart")?;
    let mut helm = command::template(&copy, command::release(&request.helm), request);
    adjust(&mut helm);
    let output = helm.output().await;
    std::fs::remove_dir_all(&copy).context("removing the copy of the chart")?;
    output
}

/// Like [`of_contents`], but with the chart's clock moved forward. Timestamps then differ from those of an earlier
/// rendering, just as random values do.
pub async fn later(chart: &Contents, request: &Request, workspace: &Workspace) -> anyhow::Result<Vec<Document>> {
    let mut chart = chart.clone();
    circumstances::advance_clock(&mut chart);
    of_contents(chart, request, workspace).await
}

/// Compares two outputs of Helm. Returns whether `upgrade` adds an object or a hook to `installation`, or omits one of
/// the Jobs.
pub fn has_other_objects(installation: &str, upgrade: &str) -> bool {
    let describe = |it: &Document| format!("{} {}", it.title(), it.text("/metadata/annotations/helm.sh~1hook"));
    let installed = parse(installation);
    let upgraded: BTreeSet<String> = parse(upgrade).iter().map(describe).collect();
    !upgraded.is_subset(&installed.iter().map(describe).collect())
        || installed.iter().any(|document| document.kind() == "Job" && !upgraded.contains(&describe(document)))
}

/// Copies the content of Secrets from Helm's output for an installation to `documents`, the objects of an upgrade. The
/// upgrade was rendered without a cluster, so the chart could not look up the installed Secrets.
pub fn restore_secrets(documents: &mut [Document], installation: &str) {
    let secrets = parse(installation).into_iter().filter(|it| it.kind() == "Secret");
    let mut installed: HashMap<_, _> = secrets.map(|it| (it.json["metadata"].clone(), it.json)).collect();
    for secret in documents.iter_mut().filter(|it| it.kind() == "Secret") {
        if let Some(json) = installed.remove(&secret.json["metadata"]) {
            secret.json = json;
        }
    }
}

/// Adds the ConfigMaps, Secrets and PersistentVolumeClaims that the chart renders in an installation, but not in an
/// upgrade. The upgrade test can then see that they are deleted.
pub fn restore_data(target: &mut Target, installation: &str, origins: &mut Origins) {
    let mut installed = Target::default();
    origins.read(installation, &mut installed);
    let present: BTreeSet<String> = target.documents.iter().map(Document::title).collect();
    target.documents.extend(installed.documents.into_iter().filter(|it| {
        ["ConfigMap", "PersistentVolumeClaim", "Secret"].contains(&it.kind())
            && it.annotation("helm.sh/hook").is_empty()
            && !present.contains(&it.title())
    }));
}

fn parse(output: &str) -> Vec<Document> {
    let mut documents = parse_all(output);
    hooks::arrange(&mut documents);
    documents
}

fn parse_all(output: &str) -> Vec<Document> {
    let mut target = Target::default();
    Origins::new(PathBuf::from("/nonexistent"), PathBuf::new(), Boundary::default()).read(output, &mut target);
    target.documents
}
