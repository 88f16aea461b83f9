//! Renders a directory as the Flux or Argo CD object that applies it does.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use super::refusals;
use super::synced::Synced;
use crate::boundary;
use crate::deploy_tool::Program;
use crate::sources::kustomize::{self, Overlay, Overlays};
use crate::sources::patterns::{Pattern, Wildcard};
use crate::sources::rendered::Rendered;
use crate::sources::request::Request;
use crate::sources::{appearance, background, helm, paths, patterns, plain};
use crate::target::Input;

/// A directory that is ready to be rendered.
pub struct Build {
    /// The directory and its settings.
    pub synced: Synced,
    pub content: Content,
}

/// What a [`Build`] consists of.
pub enum Content {
    /// A kustomization, with the settings of its owner.
    Overlay(Overlay),
    /// Files that are applied as they are.
    Files(Vec<PathBuf>),
    /// The directory cannot be read, for this reason.
    Unreadable(String),
}

impl Synced {
    /// Divides the directory into builds. `found` has the canonical paths of the files and kustomizations that the search for
    /// manifests found, and so lacks what the user excludes.
    ///
    /// If Flux applies a tree without any settings, each subdirectory is a build of its own. A change then renders only its
    /// own part of the tree.
    pub fn into_builds(self, request: &Request, found: &HashSet<PathBuf>, overlays: &Overlays) -> Vec<Build> {
        let overlay = |path: &Path, settings| Content::Overlay(overlays.get(path, settings, &request.boundary));
        let mut settings = self.customization.clone();
        let content = match (!self.is_overlay).then(|| self.entries(request, found)) {
            None => overlay(&self.path, settings),
            Some(Err(reason)) => Content::Unreadable(reason),
            Some(Ok(entries)) if self.tool.program != Program::Flux || entries.is_empty() => {
                Content::Files(entries.iter().map(|entry| self.locate(entry)).collect())
            }
            Some(Ok(entries)) if settings.is_empty() => return self.split(&entries, request, found, overlays),
            Some(Ok(entries)) => {
                settings
                    .set("resources", entries.iter().map(|it| paths::as_argument(it).display().to_string()).collect());
                overlay(&self.path, settings)
            }
        };
        vec![Build { synced: self, content }]
    }

    fn split(
        &self,
        entries: &[PathBuf],
        request: &Request,
        found: &HashSet<PathBuf>,
        overlays: &Overlays,
    ) -> Vec<Build> {
        let mut builds = Vec::new();
        let mut directories: BTreeMap<PathBuf, Vec<PathBuf>> = BTreeMap::new();
        for path in entries.iter().map(|entry| self.locate(entry)) {
            match path.is_dir() {
                true => {
                    builds
                        .extend(Self { path, is_overlay: true, ..self.clone() }.into_builds(request, found, overlays));
                }
                false => directories.entry(paths::normalize(&path.with_file_name(""))).or_default().push(path),
            }
        }
        let build = |(path, files)| Build { synced: Self { path, ..self.clone() }, content: Content::Files(files) };
        directories.into_iter().map(build).chain(builds).collect()
    }

    fn locate(&self, entry: &Path) -> PathBuf {
        paths::normalize(&self.path.join(entry))
    }

    /// Returns the relative paths that the tool takes from a directory without a kustomization.
    fn entries(&self, request: &Request, found: &HashSet<PathBuf>) -> Result<Vec<PathBuf>, String> {
        let files = match self.is_recursive {
            true => patterns::files_below(&self.path, &request.boundary)?,
            false => patterns::files_in(&self.path)?,
        };
        let mut entries = match self.tool.program {
            Program::Flux => files.iter().filter_map(|file| self.resource_of_flux(file, request)).collect(),
            Program::Argocd | Program::Helm | Program::Kubectl => self.files_of_argo(files)?,
        };
        entries.dedup();
        // The search does not enter a chart.
        let is_in_chart = |path: &Path| path.ancestors().any(|it| helm::is_chart(it) && request.covers(it));
        entries.retain(|entry| {
            let path = self.path.join(entry);
            let real = boundary::resolve(&path);
            found.contains(&real) || (is_in_chart(&real) && request.covers(&paths::absolute(&path)))
        });
        Ok(entries)
    }

    fn files_of_argo(&self, mut files: Vec<PathBuf>) -> Result<Vec<PathBuf>, String> {
        for (text, is_kept) in [(&self.include, true), (&self.exclude, false)] {
            if let Some(pattern) = text.as_ref().map(|text| Pattern::new(text, Wildcard::Path)).transpose()? {
                files.retain(|file| pattern.matches(file) == is_kept);
            }
        }
        files.retain(|file| {
            appearance::has_manifest_extension(file) || file.extension().is_some_and(|it| it == "jsonnet")
        });
        Ok(files)
    }

    /// Returns the entry of the generated kustomization that covers `file`.
    fn resource_of_flux(&self, file: &Path, request: &Request) -> Option<PathBuf> {
        let directories = file.ancestors().skip(1).filter(|it| !it.as_os_str().is_empty());
        let overlay = directories.filter(|it| kustomize::file_in(&self.path.join(it)).is_some()).last();
        // Flux fails on a YAML file that is not a manifest. Assume that the `ignore` of its source hides such a file.
        let is_manifest = || {
            let text = appearance::sample(&self.path.join(file));
            file.extension().is_some_and(|it| it == "yaml" || it == "yml")
                && ["apiVersion", "metadata"].iter().all(|key| text.contains(key))
        };
        let resource = overlay.or_else(|| is_manifest().then_some(file))?;
        (!patterns::is_ignored(&paths::absolute(&self.path.join(resource)), ".sourceignore", &request.boundary))
            .then(|| resource.to_owned())
    }
}

impl Build {
    /// Reads the files, or runs kustomize.
    pub async fn run(self, request: &Request) -> anyhow::Result<Rendered> {
        let Self { synced, content } = self;
        let skipped = |reason| Ok(Rendered::Skipped(super::release::skipped(&synced.object, &synced.parent, reason)));
        let own =
            Request { namespace: synced.namespace.clone().or_else(|| request.namespace.clone()), ..request.clone() };
        let mut target = match content {
            Content::Unreadable(reason) => return skipped(reason),
            Content::Files(files) => background::run(move || Box::new(plain::read_together(files, &own))).await?,
            Content::Overlay(overlay) => match kustomize::build(overlay, &own).await? {
                Rendered::Target(target) => target,
                Rendered::Skipped(it) | Rendered::NotInstalled(it) => return skipped(it.reason),
                other @ (Rendered::Nothing | Rendered::Releases(_)) => return Ok(other),
            },
        };
        if !synced.is_overlay {
            target.input = Input::Files;
            let generated = paths::display(&synced.path.join(kustomize::FILE_NAMES[0]));
            let errors = target.errors.iter_mut().filter(|error| error.location.file == generated);
            errors.for_each(|error| error.location = synced.object.location(""));
        }
        target.given_variables.clone_from(&request.variables);
        target.tool = synced.tool;
        if synced.tool.program == Program::Flux {
            target.build_options.remove(kustomize::LOAD_OPTION);
            refusals::check_applied(&mut target, &synced.object);
        }
        target.assumptions.extend(synced.assumptions);
        target.substituted_secrets = synced.secrets;
        Ok(Rendered::Target(target))
    }
}
