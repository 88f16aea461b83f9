//! A rendering job: a [target](crate::target) that a program such as Helm or kustomize still has to render.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::entry::Entry;
use super::generator::Generator;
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
    /// Extra objects for the resulting target. For example, in `squall test chart secret.yaml`, the file supplies a
    /// Secret that the chart expects to exist.
    pub supplement: Option<Arc<Target>>,
    /// Whether the user named this source and no other. It is then a usage error if Helm or kustomize is not installed.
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
    /// A directory with the settings of a Flux `Kustomization` or an Argo CD `Application`.
    Build(Box<gitops::Build>),
    /// A helmfile or a command.
    Generator(Generator),
}

impl Job {
    /// Returns a job that renders `source`, with no extra objects.
    pub fn new(name: String, source: Source, request: &Arc<Request>) -> Self {
        Self { name, source, request: Arc::clone(request), supplement: None, is_alone: false }
    }

    /// Returns whether the user named the source.
    pub fn is_named(&self) -> bool {
        match &self.source {
            Source::Chart(chart) => chart.is_named,
            Source::Overlay(overlay) => overlay.is_named,
            Source::Release(_) | Source::Build(_) | Source::Generator(_) => false,
        }
    }

    /// Returns whether the job can be postponed until Squall knows whether Flux or Argo CD builds its overlay with
    /// settings such as patches.
    ///
    /// Only an overlay with a `HelmRelease` can wait. An overlay that the user named never waits. Neither does an
    /// overlay that may itself supply settings, for example in a ConfigMap.
    pub fn can_wait(&self) -> bool {
        let Source::Overlay(overlay) = &self.source else { return false };
        let has_settings =
            |kind| ["Application", "ConfigMap", "GitRepository", "Kustomization", "Secret"].contains(&kind);
        !overlay.is_named && overlay.kinds().any(|kind| kind == "HelmRelease") && !overlay.kinds().any(has_settings)
    }

    /// Returns the path of the job's chart; `None` if the job has no chart in this repository.
    pub fn local_chart(&self) -> Option<&Path> {
        match &self.source {
            Source::Chart(chart) => Some(&chart.path),
            Source::Release(release) => release.local_chart(),
            Source::Overlay(_) | Source::Build(_) | Source::Generator(_) => None,
        }
    }

    /// Returns the files that define the job's source, such as `Chart.yaml`.
    pub fn definitions(&self) -> Vec<PathBuf> {
        let mut files = match &self.source {
            Source::Chart(chart) => vec![helm::definition_file(&chart.path)],
            Source::Overlay(overlay) => overlay.listed_files().cloned().collect(),
            Source::Release(release) => {
                let files = release.installation.iter().flat_map(|it| &it.files);
                files.cloned().chain([PathBuf::from(&release.object.file)]).collect()
            }
            Source::Build(build) => {
                let listed = build.overlay.iter().flat_map(kustomize::Overlay::listed_files).filter(|it| it.exists());
                listed.chain(&build.synced.files).cloned().chain([PathBuf::from(&build.synced.object.file)]).collect()
            }
            Source::Generator(generator) => vec![generator.file.clone()],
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
            Source::Build(build) => build.run(&self.request).await?,
            Source::Generator(generator) => generator.run(&self.request, workspace).await,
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
