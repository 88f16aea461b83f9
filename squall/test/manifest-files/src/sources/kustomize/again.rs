//! Builds a kustomization again with edited files.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use anyhow::{Result, bail};
use serde_json::Value;
use squall_api::manifest;

use super::copy::Inputs;
use super::file::{Kustomization, file_in};
use super::select::Graph;
use super::staging;
use crate::boundary::{self, Boundary};
use crate::customization::Customization;
use crate::sources::tool::Outcome;
use crate::target::Target;

/// The files that a kustomization is built from.
pub struct OverlayFiles {
    /// The kustomization file.
    pub file: PathBuf,
    /// The content of that file, with the settings of Flux or Argo CD.
    pub kustomization: Value,
    directory: PathBuf,
    boundary: Boundary,
    customization: Option<Arc<Customization>>,
    /// This kustomization and all kustomizations that it includes.
    graph: OnceLock<Graph>,
}

impl OverlayFiles {
    /// Reads the kustomization of a [target](crate::target). If it cannot be read, [`Self::build_with`] fails later.
    pub fn new(directory: &Path, target: &Target) -> Self {
        let (boundary, customization) = (&target.boundary, target.customization.clone());
        let file = file_in(directory).unwrap_or_else(|| directory.join("kustomization.yaml"));
        let mut kustomization =
            boundary.text(&file).ok().and_then(|text| manifest::parse(&text).ok()).unwrap_or_default();
        customization.iter().for_each(|it| it.apply(&mut kustomization));
        let directory = boundary::resolve(directory);
        Self { file, kustomization, directory, boundary: boundary.clone(), customization, graph: OnceLock::new() }
    }

    /// Whether this kustomization includes the kustomization at `file`, which is a canonical path.
    pub fn includes(&self, file: &Path) -> bool {
        file.parent().is_some_and(|directory| directory != self.directory && self.graph().get(directory).is_some())
    }

    /// Builds the kustomization with edited files, and returns its objects. `texts` maps canonical paths to their new
    /// contents.
    pub async fn build_with(&self, texts: &BTreeMap<PathBuf, String>) -> Result<Vec<Value>> {
        let mut texts = texts.clone();
        if let Some((customization, text)) =
            self.customization.as_ref().zip(texts.get_mut(&boundary::resolve(&self.file)))
        {
            let mut edited = manifest::parse(text).map_err(anyhow::Error::msg)?;
            customization.apply(&mut edited);
            *text = manifest::to_yaml(&edited);
        }
        let mut inputs = self.inputs();
        inputs.edit(texts)?;
        Self::build(inputs).await
    }

    pub(super) fn included(&self) -> Vec<&Kustomization> {
        self.graph().visit([self.directory.as_path()], &mut HashSet::new())
    }

    pub(super) fn inputs(&self) -> Inputs {
        Inputs::new(&self.directory, &self.included(), &self.boundary)
    }

    pub(super) async fn build(inputs: Inputs) -> Result<Vec<Value>> {
        let output = match staging::build(inputs).await?.outcome {
            Outcome::Succeeded(output) => output,
            Outcome::Failed(message) | Outcome::Aborted(message) => {
                bail!("kustomize fails: {}", message.lines().last().unwrap_or_default())
            }
            Outcome::NotInstalled => bail!("kustomize is not installed"),
        };
        let sections = output.split_inclusive("\n---\n").map(manifest::documents);
        Ok(sections.collect::<Result<Vec<_>, _>>().map_err(anyhow::Error::msg)?.concat())
    }

    fn graph(&self) -> &Graph {
        self.graph.get_or_init(|| Graph::read_with(&self.directory, self.customization.clone(), &self.boundary))
    }
}
