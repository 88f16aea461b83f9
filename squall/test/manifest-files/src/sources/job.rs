//! A rendering job: a [target](crate::target) that a program such as Helm or kustomize still has to render.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::entry::Entry;
use super::generator::Generator;
use super::gitops::{ChartSource, Content};
use super::helm::RemoteChart;
use super::helm::dependencies::Dependency;
use super::rendered::Rendered;
use super::request::{Request, Role};
use super::workspace::Workspace;
use super::{gitops, helm, kustomize};
use crate::boundary;
use crate::target::{Input, ReadError, Target};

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
    /// An owner for which Flux or Argo CD reports this error.
    Refused(ReadError),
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
            Source::Release(_) | Source::Build(_) | Source::Generator(_) | Source::Refused(_) => false,
        }
    }

    /// Returns the kustomization that the job builds.
    pub fn overlay(&self) -> Option<&kustomize::Overlay> {
        match &self.source {
            Source::Overlay(overlay) => Some(overlay),
            Source::Build(build) => {
                if let Content::Overlay(overlay) = &build.content {
                    Some(overlay)
                } else {
                    None
                }
            }
            Source::Chart(_) | Source::Release(_) | Source::Generator(_) | Source::Refused(_) => None,
        }
    }

    /// Returns the files that the job reads without any program.
    pub fn plain_files(&self) -> Option<&[PathBuf]> {
        let Source::Build(build) = &self.source else { return None };
        if let Content::Files(files) = &build.content { Some(files) } else { None }
    }

    /// Returns the namespace of the objects that name none.
    pub fn namespace(&self) -> &str {
        let own = match &self.source {
            Source::Release(release) => release.installation.as_ref().ok().map(|it| it.namespace.as_str()),
            Source::Build(build) => {
                let imposed = Some(build.synced.customization.text("namespace")).filter(|it| !it.is_empty());
                imposed.or(build.synced.namespace.as_deref())
            }
            Source::Chart(_) | Source::Overlay(_) | Source::Generator(_) | Source::Refused(_) => None,
        };
        own.unwrap_or(self.request.default_namespace())
    }

    /// Returns the canonical paths of the plain files, kustomizations and charts that the job deploys.
    pub fn deployed_paths(&self) -> Vec<PathBuf> {
        let built = self
            .overlay()
            .into_iter()
            .flat_map(|it| it.listed_files().chain(it.directories()).chain(it.local_charts()));
        let paths = built.chain(self.plain_files().unwrap_or_default()).map(PathBuf::as_path).chain(self.local_chart());
        paths.map(boundary::resolve).collect()
    }

    /// Returns the dependencies of the job's charts in this repository.
    pub fn dependencies(&self) -> Vec<Dependency> {
        let inflated = self.overlay().into_iter().flat_map(kustomize::Overlay::local_charts).map(PathBuf::as_path);
        inflated
            .chain(self.local_chart())
            .flat_map(|chart| helm::dependencies::all(chart, &self.request.boundary))
            .collect()
    }

    /// Returns the charts that the job takes from Helm repositories and registries.
    pub fn remote_charts(&self) -> Vec<RemoteChart> {
        let mut charts =
            Vec::from_iter(self.overlay().into_iter().flat_map(kustomize::Overlay::remote_charts).cloned());
        charts.extend(self.dependencies().into_iter().filter(|it| it.source.is_none()).map(|it| it.chart));
        if let Source::Release(release) = &self.source
            && let Ok(ChartSource::Remote(chart)) = release.installation.as_ref().map(|it| &it.chart)
        {
            charts.push(chart.clone());
        }
        charts
    }

    /// Returns the path of the job's chart; `None` if the job has no chart in this repository.
    pub fn local_chart(&self) -> Option<&Path> {
        match &self.source {
            Source::Chart(chart) => Some(&chart.path),
            Source::Release(release) => release.local_chart(),
            Source::Overlay(_) | Source::Build(_) | Source::Generator(_) | Source::Refused(_) => None,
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
                let listed =
                    self.overlay().into_iter().flat_map(kustomize::Overlay::listed_files).filter(|it| it.exists());
                listed.chain(&build.synced.files).cloned().chain([PathBuf::from(&build.synced.object.file)]).collect()
            }
            Source::Generator(generator) => vec![generator.file.clone()],
            Source::Refused(error) => vec![PathBuf::from(&error.location.file)],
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
            Source::Refused(error) => {
                Rendered::Target(Box::new(Target { errors: vec![error], input: Input::Generated, ..Target::default() }))
            }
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
            Rendered::NotInstalled(_) | Rendered::Skipped(_) | Rendered::Nothing | Rendered::Releases(_) => {}
        }
        Ok(rendered)
    }
}
