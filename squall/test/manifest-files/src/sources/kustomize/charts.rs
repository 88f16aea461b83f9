//! Renders the `helmCharts` of a kustomization. With `--enable-helm`, kustomize would download the charts itself.

use std::path::{Path, PathBuf};

use anyhow::Context;
use serde_json::Value;

use crate::boundary::{self, Boundary};
use crate::sources::entry::Entry;
use crate::sources::helm::{self, RemoteChart};
use crate::sources::rendered::Rendered;
use crate::sources::request::{HelmOptions, Request, Role};
use crate::sources::workload::items;
use crate::sources::workspace::Workspace;

/// An entry of `helmCharts`.
pub struct Inflation<'a> {
    pub entry: &'a Value,
    kustomization: &'a Value,
    directory: &'a Path,
}

impl<'a> Inflation<'a> {
    /// Returns the entries of the kustomization in `directory`.
    pub fn all(kustomization: &'a Value, directory: &'a Path) -> Vec<Self> {
        items(kustomization, "/helmCharts").iter().map(|entry| Self { entry, kustomization, directory }).collect()
    }

    /// Returns the directory of the chart, unless the chart has to be downloaded.
    pub fn local(&self) -> Option<PathBuf> {
        let home = self.directory.join(self.kustomization["helmGlobals"]["chartHome"].as_str().unwrap_or("charts"));
        let RemoteChart { repository, name, version, .. } = self.remote();
        let home =
            if repository.is_empty() || version.is_empty() { home } else { home.join(format!("{name}-{version}")) };
        Some(boundary::clean(&home.join(name))).filter(|path| repository.is_empty() || helm::is_chart(path))
    }

    pub fn remote(&self) -> RemoteChart {
        let [repository, name, version] = ["repo", "name", "version"].map(|field| self.text(field).unwrap_or_default());
        RemoteChart::new(&repository, &name, &version)
    }

    /// Returns the text of each layer of values. Later ones take precedence.
    pub fn values(&self, boundary: &Boundary) -> anyhow::Result<Vec<String>> {
        let read = |path: &str| boundary.text(&self.directory.join(path)).with_context(|| format!("reading {path}"));
        let file = self.text("valuesFile").map(|path| read(&path)).transpose()?;
        let inline = self.entry.get("valuesInline").filter(|it| it.is_object()).map(Value::to_string);
        let layers = match self.entry["valuesMerge"].as_str() {
            Some("merge") => [inline, file],
            Some("replace") => [inline.or(file), None],
            Some(_) | None => [file, inline],
        };
        let more = items(self.entry, "/additionalValuesFiles").iter().filter_map(Value::as_str).map(read);
        layers.into_iter().flatten().map(Ok).chain(more).collect()
    }

    pub async fn render(
        &self,
        values: &[String],
        boundary: &Boundary,
        workspace: &Workspace,
    ) -> anyhow::Result<Rendered> {
        let (path, boundary) = match self.local() {
            Some(path) => (path, boundary.clone()),
            None => self.remote().get(boundary, workspace).await.map(|path| (path.clone(), boundary.with([path])))?,
        };
        let mut helm = HelmOptions {
            release: self.text("releaseName").or_else(|| Some("release-name".to_owned())),
            kube_version: self.text("kubeVersion"),
            api_versions: items(self.entry, "/apiVersions").iter().filter_map(Value::as_str).map(Into::into).collect(),
            ..HelmOptions::default()
        };
        for text in values {
            let file = workspace.directory()?.join("values.yaml");
            std::fs::write(&file, text).context("writing its values to a temporary file")?;
            helm.values.push(file);
        }
        let namespace = self.text("namespace").or_else(|| self.kustomization["namespace"].as_str().map(Into::into));
        let request = Request { namespace, helm, boundary, ..Request::default() };
        let chart = Entry { real: path.clone(), path, is_named: true };
        let mut rendered = helm::render(chart, &request, Role::Old, workspace).await?;
        if let Rendered::Target(target) = &mut rendered {
            target.documents.retain(|it| !it.is_from_crds || self.entry["includeCRDs"] == true);
            target.documents.retain(|it| it.annotation("helm.sh/hook").is_empty() || self.entry["skipHooks"] != true);
        }
        Ok(rendered)
    }

    fn text(&self, field: &str) -> Option<String> {
        self.entry[field].as_str().filter(|text| !text.is_empty()).map(str::to_owned)
    }
}
