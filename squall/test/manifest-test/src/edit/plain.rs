//! Makes fixes in the files of plain manifests.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use futures_util::future::{self, LocalBoxFuture};
use squall_manifest_files::change::Change;
use squall_manifest_files::rewrite::{FileChanges, Files, real_path};
use squall_manifest_files::target::{Document, Input, Target};
use squall_manifest_model::Model;

use super::translator::{Step, Translator, VerifiedFix};
use crate::report::patch;

/// The [`Translator`] of plain manifests.
pub struct Plain<'a> {
    pub model: &'a Model,
    pub fixes: &'a [VerifiedFix<'a>],
    /// A cache of resolved file paths. `conflicts` needs the same paths again for every fix.
    real_paths: RefCell<BTreeMap<String, PathBuf>>,
}

impl<'a> Plain<'a> {
    pub fn new(model: &'a Model, fixes: &'a [VerifiedFix<'a>]) -> Self {
        Self { model, fixes, real_paths: RefCell::default() }
    }

    /// Returns the document that `change` applies to. A new object goes into the file of the finding's workload.
    pub fn document(&self, fix: &VerifiedFix<'_>, change: &Change) -> Option<&Document> {
        let workload = fix.finding.workload.map(|index| self.model.workloads[index].object.document);
        change.document().or(workload).map(|index| self.model.document(index))
    }
}

impl Translator for Plain<'_> {
    fn steps(&self, fix: usize) -> Vec<Step> {
        let fix = &self.fixes[fix];
        let mut by_file: BTreeMap<&str, Vec<Change>> = BTreeMap::new();
        for change in &fix.symbolic {
            let file = self.document(fix, change).map_or(&fix.finding.location.file, |document| &document.file);
            by_file.entry(file).or_default().push(change.clone());
        }
        let step = |(file, changes): (&str, Vec<Change>)| Step {
            file: file.to_owned(),
            instruction: format!("edit {file}"),
            yaml: patch::yaml(&self.model.target, &changes),
        };
        by_file.into_iter().map(step).collect()
    }

    fn changes(&self, fixes: &[usize], files: &mut Files) -> Result<Vec<FileChanges>> {
        let target = &self.model.target;
        ensure!(!matches!(target.input, Input::Generated), "a program generates the manifests; change its input");
        ensure!(target.customization.is_none(), "Flux changes the manifests; edit them, or add a kustomization.yaml");
        let mut all = Vec::new();
        for fix in fixes.iter().map(|index| &self.fixes[*index]) {
            for change in &fix.symbolic {
                let document = self.document(fix, change).context("the new object belongs to no file")?;
                ensure_no_placeholder_is_lost(document, change)?;
                let (file, index) = files.locate(document)?;
                all.push(FileChanges { file, changes: vec![change.for_document(index)] });
            }
        }
        Ok(all)
    }

    /// Always succeeds, because plain manifests need no rendering. It is enough that the edited file parses.
    fn confirm<'a>(&'a mut self, _: &'a [usize], _: &'a mut Files) -> LocalBoxFuture<'a, Result<()>> {
        Box::pin(future::ok(()))
    }

    fn conflicts(&self, own: &FileChanges, other: &Target, theirs: &[&FileChanges]) -> bool {
        let mut files = other.documents.chunk_by(|first, second| first.file == second.file);
        let mut real_paths = self.real_paths.borrow_mut();
        let mut is_own = |file: &String| {
            *real_paths.entry(file.clone()).or_insert_with(|| real_path(Path::new(file))) == own.file.real
        };
        !matches!(other.input, Input::Chart(_))
            && files.any(|documents| is_own(&documents[0].file))
            && theirs.iter().all(|theirs| theirs.file.real != own.file.real || theirs.changes != own.changes)
    }
}

/// Fails if a change replaces a placeholder such as `${REPLICAS}` by a fixed value.
pub fn ensure_no_placeholder_is_lost(document: &Document, change: &Change) -> Result<()> {
    if let Change::Set { pointer, value, .. } = change
        && let Some(written) = document.symbolic.as_ref().and_then(|symbolic| symbolic.pointer(pointer))
    {
        let is_kept = document.json.pointer(pointer) == Some(written) || value.to_string().contains('$');
        ensure!(is_kept, "the value comes from {written}; change the variable");
    }
    Ok(())
}
