//! Renders the chart of a `HelmRelease` or an `Application` into a [target](crate::target).

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail, ensure};

use super::flux;
use super::release::{ChartSource, Installation, Release, Values, scalar, skipped};
use crate::sources::contents::Contents;
use crate::sources::entry::Entry;
use crate::sources::patterns::{Pattern, Wildcard};
use crate::sources::rendered::Rendered;
use crate::sources::request::{Request, Role};
use crate::sources::workspace::Workspace;
use crate::sources::{helm, paths, template, workload};
use crate::target::{Document, Input, Target};

/// Renders the chart of a release. The user's Helm options are ignored, except the Kubernetes and API versions.
pub async fn render(release: Release, request: &Request, role: Role, workspace: &Workspace) -> Rendered {
    match render_chart(&release, request, role, workspace).await {
        Ok(target) => Rendered::Target(Box::new(target)),
        Err(error) => Rendered::Skipped(skipped(&release.object, &release.parent, format!("{error:#}"))),
    }
}

async fn render_chart(
    release: &Release,
    request: &Request,
    role: Role,
    workspace: &Workspace,
) -> anyhow::Result<Target> {
    let installation = release.installation.as_ref().map_err(|reason| anyhow!("{reason}"))?;
    let (path, chart_name) = match &installation.chart {
        ChartSource::Local(path) => (path.clone(), paths::display(path)),
        ChartSource::Remote(chart) => (chart.get(&request.boundary, workspace).await?, chart.to_string()),
    };
    let directory = workspace.directory()?;
    let mut helm = installation.options.clone();
    helm.values = write_values(installation, &path, &directory)?;
    helm.kube_version = helm.kube_version.or_else(|| request.helm.kube_version.clone());
    helm.api_versions.extend(request.helm.api_versions.iter().cloned());
    let namespace = Some(installation.namespace.clone());
    let downloaded = matches!(installation.chart, ChartSource::Remote(_)).then_some(&path);
    let boundary = request.boundary.with(downloaded);
    let request = Request { namespace, helm, boundary, tool: Some(installation.tool), ..Request::default() };
    let without_temporary_paths = |text: &str| {
        text.replace(&paths::display(&path), &chart_name).replace(&format!("{}/", directory.display()), "")
    };

    let chart = Entry { path: path.clone(), real: path.clone(), is_named: true };
    let mut target = match helm::render(chart, &request, role, workspace).await? {
        Rendered::Target(target) => *target,
        Rendered::Skipped(skipped) | Rendered::NotInstalled(skipped) => bail!(without_temporary_paths(&skipped.reason)),
        Rendered::Nothing | Rendered::Releases(_) => bail!("its chart cannot be installed"),
    };
    for error in &mut target.errors {
        error.message = without_temporary_paths(&error.message);
        if !is_fault_of_manifests(&error.message, release, installation) {
            bail!("{}", error.message.replace('\n', " "));
        }
    }
    if let ChartSource::Remote(chart) = &installation.chart {
        locate_at(&release.object, &mut target);
        if let Some(version) = (!chart.is_pinned()).then(|| version_of(&path)).flatten() {
            target.assumptions.push(format!("the chart {chart} means version {version}"));
        }
    }
    // Flux gets the subcharts with code of its own, and not with `helm dependency build`.
    target.objections.retain(|it| !(flux::is_release(&release.object) && it.location.file.ends_with(helm::LOCK_FILE)));
    if let Input::Chart(input) = &mut target.input {
        input.release_object = Some(release.object.clone());
    }
    target.assumptions.extend(installation.assumptions.iter().cloned());
    let neighbors: Vec<Document> = release.neighbors.iter().filter(|it| applies_to(it, &target)).cloned().collect();
    target.prepend(&neighbors);
    Ok(target)
}

/// Returns the values files to pass to Helm. Inline values and files from the chart's archive are written to
/// `directory`.
fn write_values(installation: &Installation, chart: &Path, directory: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let needs_archive = installation.values.iter().any(|values| matches!(values, Values::Packaged { .. }));
    let archive = if needs_archive { Contents::read_copy(chart)? } else { Contents::default() };
    let mut files = Vec::new();
    for values in &installation.values {
        let layers: Vec<&[u8]> = match values {
            Values::File(file) => {
                files.push(file.clone());
                continue;
            }
            Values::Inline(text) => vec![text.as_bytes()],
            Values::Packaged { path, is_optional } => {
                let pattern = Pattern::new(&path.to_string_lossy(), Wildcard::Name).map_err(anyhow::Error::msg)?;
                let matches = || archive.files.iter().filter(|(file, _)| pattern.matches(file));
                ensure!(
                    *is_optional || matches().next().is_some(),
                    "its values file {} is not in the chart",
                    path.display()
                );
                matches().map(|(_, bytes)| bytes.as_slice()).collect()
            }
        };
        for bytes in layers {
            let file = directory.join(format!("values-{}.yaml", files.len() + 1));
            std::fs::write(&file, bytes).context("writing its values to a temporary file")?;
            files.push(file);
        }
    }
    Ok(files)
}

/// Returns whether a failure to render would also happen in the cluster. Some charts fail only in Squall, because they
/// need a value or an API that only the cluster has.
fn is_fault_of_manifests(message: &str, release: &Release, installation: &Installation) -> bool {
    let original = release.object.written();
    let has_all_values = installation.assumptions.is_empty() && !original.to_string().contains("${");
    has_all_values && (release.local_chart().is_some() || helm::is_fault_of_values(message))
}

/// Points all locations at the `HelmRelease` or `Application`, because the user cannot edit a downloaded chart.
fn locate_at(object: &Document, target: &mut Target) {
    let location = object.location("");
    let position = template::position_at(location.line);
    target.edit_documents(|documents| {
        for document in documents {
            document.file.clone_from(&location.file);
            document.position = position.clone();
        }
    });
    target.errors.iter_mut().for_each(|error| error.location = location.clone());
}

fn version_of(archive: &Path) -> Option<String> {
    scalar(&helm::parsed(&Contents::read_copy(archive).ok()?, helm::CHART_FILE)["version"])
}

/// Returns whether a PodDisruptionBudget or an autoscaler selects a workload in `target`.
fn applies_to(neighbor: &Document, target: &Target) -> bool {
    let selector = neighbor.json["spec"]["selector"]["matchLabels"].as_object();
    target.documents.iter().any(|document| {
        let Some(pod) = workload::pod_template(document) else { return false };
        let is_selected =
            selector.is_some_and(|labels| labels.iter().all(|(key, value)| pod["metadata"]["labels"][key] == *value));
        neighbor.namespace_or(&target.namespace) == document.namespace_or(&target.namespace)
            && (is_selected || neighbor.json["spec"]["scaleTargetRef"]["name"] == document.name())
    })
}
