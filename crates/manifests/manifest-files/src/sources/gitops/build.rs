//! Runs kustomize on a directory, with the settings of the Flux or Argo CD object that applies the directory. The
//! result is a [target](crate::target): a set of objects that are tested together.

use std::collections::HashMap;
use std::path::PathBuf;

use super::synced::Synced;
use crate::deploy_tool::Program;
use crate::sources::kustomize::{self, Overlay};
use crate::sources::rendered::Rendered;
use crate::sources::request::Request;
use crate::sources::{appearance, helm, paths, patterns, placeholders};
use crate::target::{Document, Input};

/// A directory that is ready to be built.
pub struct Build {
    /// The directory and its settings.
    pub synced: Synced,
    /// The kustomization with the settings of `synced`, or the reason why it cannot be created.
    pub overlay: Result<Overlay, String>,
}

impl Synced {
    /// Returns whether Flux or Argo CD runs kustomize for the directory.
    pub fn is_built(&self) -> bool {
        self.is_overlay || self.tool.program == Program::Flux
    }

    /// Returns the `resources` that Flux generates for a directory without a kustomization file.
    fn resources(&self, request: &Request) -> Result<Vec<String>, String> {
        let mut resources: Vec<PathBuf> = Vec::new();
        for file in patterns::files_below(&self.path, &request.boundary)? {
            let directories = || file.ancestors().skip(1).filter(|it| !it.as_os_str().is_empty());
            let overlay = directories().filter(|it| kustomize::file_in(&self.path.join(it)).is_some()).last();
            // Flux fails on a YAML file that is not a manifest. Assume that `.sourceignore` hides such files, and skip
            // them.
            let is_manifest = || {
                let text = appearance::sample(&self.path.join(&file));
                file.extension().is_some_and(|it| it == "yaml" || it == "yml")
                    && ["apiVersion", "metadata"].iter().all(|key| text.contains(key))
                    && !directories().any(|it| helm::is_chart(&self.path.join(it)))
            };
            resources.extend(overlay.or_else(|| is_manifest().then_some(&file)).map(PathBuf::from));
        }
        resources.dedup();
        resources.retain(|it| request.covers(&paths::absolute(&self.path.join(it))));
        match resources.is_empty() {
            true => Err(format!("its directory {} has no manifests", self.path.display())),
            false => Ok(resources.iter().map(|it| paths::as_argument(it).display().to_string()).collect()),
        }
    }
}

impl Build {
    /// Reads the inputs of a directory.
    pub fn new(synced: Synced, request: &Request) -> Self {
        let resources = if synced.is_overlay { Ok(Vec::new()) } else { synced.resources(request) };
        let overlay = resources.map(|resources| {
            let mut customization = synced.customization.clone();
            customization.set("resources", resources.into());
            Overlay::customized(&synced.path, customization, &request.boundary)
        });
        Self { synced, overlay }
    }

    /// Runs kustomize.
    pub async fn run(self, request: &Request) -> anyhow::Result<Rendered> {
        let Self { synced, overlay } = self;
        let skipped = |reason| super::release::skipped(&synced.object, &synced.parent, reason);
        let overlay = match overlay {
            Ok(overlay) => overlay,
            Err(reason) => return Ok(Rendered::Skipped(skipped(reason))),
        };
        let namespace = synced.namespace.clone().or_else(|| request.namespace.clone());
        let mut target = match kustomize::build(overlay, &Request { namespace, ..request.clone() }).await? {
            Rendered::Target(target) => target,
            Rendered::Skipped(it) | Rendered::NotInstalled(it) => return Ok(Rendered::Skipped(skipped(it.reason))),
            Rendered::Nothing => return Ok(Rendered::Nothing),
        };
        if !synced.is_overlay {
            target.input = Input::Files;
            let generated = paths::display(&synced.path.join(kustomize::FILE_NAMES[0]));
            let errors = target.errors.iter_mut().filter(|error| error.location.file == generated);
            errors.for_each(|error| error.location = synced.object.location(""));
        }
        target.names_without_variables = names_without_variables(&target.documents, request);
        target.tool = synced.tool;
        target.assumptions.extend(synced.assumptions);
        target.substituted_secrets = synced.secrets;
        Ok(Rendered::Target(target))
    }
}

/// Finds the names and namespaces that contain a substituted Flux variable. Maps each one to the name that Squall would
/// make up if it did not know the variable's value.
fn names_without_variables(documents: &[Document], request: &Request) -> HashMap<String, String> {
    let mut names = HashMap::new();
    for document in documents {
        let Some(json) = document.symbolic.clone() else { continue };
        let mut former = [Document { json, ..Document::default() }];
        placeholders::fill(&mut former, request);
        let pairs = ["/metadata/name", "/metadata/namespace"].map(|it| (document.text(it), former[0].text(it)));
        names.extend(pairs.into_iter().filter(|(now, then)| now != then).map(|(now, then)| (now.into(), then.into())));
    }
    names
}
