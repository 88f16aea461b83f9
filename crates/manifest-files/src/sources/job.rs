//! A target that a program still has to render.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::entry::Entry;
use super::rendered::Rendered;
use super::request::{Request, Role};
use super::workspace::Workspace;
use super::{gitops, helm, kustomize};
use crate::target::Target;

/// A chart, an overlay or a release, with its options.
pub struct Job {
    /// The name of the resulting target.
    pub name: String,
    /// What to render.
    pub source: Source,
    /// The options.
    pub request: Arc<Request>,
    /// Objects to add to the result. For example, in `squall test chart secret.yaml`, the file supplies a Secret that
    /// the chart expects to exist.
    pub supplement: Option<Arc<Target>>,
    /// Whether the user named this and nothing else. A missing program is then a usage error.
    pub is_alone: bool,
}

/// What a [`Job`] renders.
pub enum Source {
    /// A chart.
    Chart(Entry),
    /// A kustomization.
    Overlay(kustomize::Overlay),
    /// A Flux `HelmRelease` or an Argo CD `Application`.
    Release(Box<gitops::Release>),
}

impl Job {
    /// Returns a job without a supplement.
    pub fn new(name: String, source: Source, request: &Arc<Request>) -> Self {
        Self { name, source, request: Arc::clone(request), supplement: None, is_alone: false }
    }

    /// Returns whether the user named the source.
    pub fn is_named(&self) -> bool {
        match &self.source {
            Source::Chart(chart) => chart.is_named,
            Source::Overlay(overlay) => overlay.is_named,
            Source::Release(_) => false,
        }
    }

    /// Returns the chart that the job renders, if it is in this repository.
    pub fn local_chart(&self) -> Option<&Path> {
        match &self.source {
            Source::Chart(chart) => Some(&chart.path),
            Source::Release(release) => release.local_chart(),
            Source::Overlay(_) => None,
        }
    }

    /// Returns the files that define what the job renders.
    pub fn definitions(&self) -> Vec<PathBuf> {
        let mut files = match &self.source {
            Source::Chart(chart) if chart.path.is_dir() => vec![chart.path.join(helm::CHART_FILE)],
            Source::Chart(chart) => vec![chart.path.clone()],
            Source::Overlay(overlay) => overlay.listed_files().cloned().collect(),
            Source::Release(release) => vec![PathBuf::from(&release.object.file)],
        };
        files.extend(self.supplement.iter().flat_map(|it| &it.documents).map(|it| PathBuf::from(&it.file)));
        files
    }

    /// Renders the source.
    pub async fn run(self, role: Role, workspace: &Workspace) -> anyhow::Result<Rendered> {
        let mut rendered = match self.source {
            Source::Chart(chart) => helm::render(chart, &self.request, role, workspace).await?,
            Source::Overlay(overlay) => kustomize::build(overlay, &self.request).await?,
            Source::Release(release) => gitops::render(*release, &self.request, role, workspace).await,
        };
        match &mut rendered {
            Rendered::Target(target) => {
                target.name = self.name;
                if let Some(supplement) = self.supplement {
                    target.prepend(&supplement.documents);
                    target.assumptions.extend(supplement.assumptions.iter().cloned());
                }
            }
            Rendered::NotInstalled(skipped) if self.is_alone => anyhow::bail!("{}: {}", skipped.what, skipped.reason),
            Rendered::NotInstalled(_) | Rendered::Skipped(_) | Rendered::Nothing => {}
        }
        Ok(rendered)
    }
}
