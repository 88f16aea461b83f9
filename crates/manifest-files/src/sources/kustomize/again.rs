//! Builds a kustomization again with edited files.

use std::cell::OnceCell;
use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use serde_json::Value;
use squall_api::manifest;

use super::copy::Inputs;
use super::file::{Directory, file_in};
use super::select::Graph;
use crate::boundary::{self, Boundary};
use crate::sources::tool::Outcome;

/// The files that a kustomization is built from.
pub struct OverlayFiles {
    /// The kustomization file.
    pub file: PathBuf,
    /// The content of that file.
    pub kustomization: Value,
    directory: PathBuf,
    boundary: Boundary,
    /// The kustomization and all that it includes.
    graph: OnceCell<Graph>,
}

impl OverlayFiles {
    /// Reads the kustomization in a directory. If that fails, so does [`Self::build_with`].
    pub fn new(directory: &Path, boundary: &Boundary) -> Self {
        let file = file_in(directory).unwrap_or_else(|| directory.join("kustomization.yaml"));
        let kustomization = boundary.text(&file).ok().and_then(|text| manifest::parse(&text).ok()).unwrap_or_default();
        let directory = boundary::resolve(directory);
        Self { file, kustomization, directory, boundary: boundary.clone(), graph: OnceCell::new() }
    }

    /// Whether the kustomization includes another one, which is given by the canonical path of its file.
    pub fn includes(&self, file: &Path) -> bool {
        file.parent().is_some_and(|directory| directory != self.directory && self.graph().get(directory).is_some())
    }

    /// Returns the objects that the kustomization would have if some files, given by canonical paths, had other texts.
    pub async fn build_with(&self, texts: &BTreeMap<PathBuf, String>) -> Result<Vec<Value>> {
        let included = self.graph().visit([self.directory.as_path()], &mut HashSet::new());
        let output = match Inputs::new(&self.directory, &included, &self.boundary).build(texts.clone()).await? {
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
        let root = || Directory { path: self.directory.clone(), real: self.directory.clone() };
        self.graph.get_or_init(|| Graph::read(vec![root()], &self.boundary))
    }
}
