//! Decides which fixes are applied to a *target*: a chart, an overlay or a group of manifests.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use squall_manifest_files::rewrite::{FileChanges, Files, Rewrite, rewrites};
use squall_manifest_files::target::Input;
use squall_manifest_model::Model;

use super::chart::Chart;
use super::overlay::Overlay;
use super::plain::Plain;
use super::translator::{Translator, VerifiedFix};
use crate::rule::Property;

/// If the edits for all fixes together do not render the expected objects, up to this many fixes are tried one by one.
/// Each try runs Helm or kustomize.
const MAX_RETRIES: usize = 40;

/// Fails if an edit must not be made.
type Guard<'a> = &'a dyn Fn(&Rewrite) -> Result<()>;

/// The fixes of one target, and which of them cannot be applied.
pub struct Selection<'a> {
    pub model: &'a Model,
    pub fixes: &'a [VerifiedFix<'a>],
    pub translator: Box<dyn Translator + 'a>,
    /// Why a fix is not applied, by its index.
    pub obstacles: BTreeMap<usize, String>,
    /// The file changes of each fix, by its index. A fix has no entry if it cannot be made on its own.
    pub proposals: BTreeMap<usize, Vec<FileChanges>>,
    /// The fixes that are made in a *base*, such as a chart's default values. Every target that uses the base needs
    /// these fixes.
    shared: Vec<usize>,
    guard: Guard<'a>,
}

impl<'a> Selection<'a> {
    /// Works out the file changes of each fix separately.
    pub async fn new(model: &'a Model, fixes: &'a [VerifiedFix<'a>], guard: Guard<'a>, files: &mut Files) -> Self {
        let translator: Box<dyn Translator> = match &model.target.input {
            Input::Files | Input::Generated => Box::new(Plain::new(model, fixes)),
            Input::Overlay(directory) => Box::new(Overlay::new(model, directory, fixes)),
            Input::Chart(input) => Box::new(Chart::search(model, input, fixes, files).await),
        };
        let mut selection = Self {
            model,
            fixes,
            translator,
            obstacles: BTreeMap::new(),
            proposals: BTreeMap::new(),
            shared: Vec::new(),
            guard,
        };
        selection.propose(files).await;
        selection
    }

    /// Sets the fixes that are made in a base. If that list has changed, recomputes the file changes of all fixes and
    /// returns `true`.
    pub async fn share(&mut self, shared: Vec<usize>, files: &mut Files) -> bool {
        if self.shared == shared {
            return false;
        }
        self.translator.share(&shared);
        (self.shared, self.obstacles, self.proposals) = (shared, BTreeMap::new(), BTreeMap::new());
        self.propose(files).await;
        true
    }

    async fn propose(&mut self, files: &mut Files) {
        for fix in 0..self.fixes.len() {
            match self.checked_changes(&[fix], files) {
                Ok(changes) => drop(self.proposals.insert(fix, changes)),
                Err(error) => self.reject(fix, &error),
            }
            // Yield so that a pending signal can be handled.
            tokio::task::yield_now().await;
        }
    }

    /// Returns the fixes that would have an unverified effect on another target. Each comes with a reason.
    pub fn conflicts(&self, all: &[Self]) -> BTreeMap<usize, String> {
        let conflict = |own: &FileChanges| {
            let other = all.iter().filter(|other| !std::ptr::eq(*other, self)).find(|other| {
                let theirs: Vec<&FileChanges> = other.proposals.values().flatten().collect();
                self.translator.conflicts(own, &other.model.target, &theirs)
            })?;
            Some(format!(
                "{} also uses {}, and the edit is not verified for that target",
                other.model.target.name, own.file.name
            ))
        };
        let own = self.proposals.iter().filter(|(fix, _)| !self.shared.contains(fix));
        own.filter_map(|(fix, changes)| Some((*fix, changes.iter().find_map(conflict)?))).collect()
    }

    /// Accepts as many fixes as possible, and returns their file changes. Together, these changes must produce the
    /// expected objects. Records in `obstacles` why each remaining fix was rejected.
    pub async fn confirm(&mut self, files: &mut Files) -> Vec<FileChanges> {
        let fixes = self.remaining();
        let error = match self.confirmed_changes(&fixes, files).await {
            Ok(changes) => return changes,
            Err(error) => error,
        };
        fixes.iter().skip(MAX_RETRIES).for_each(|fix| self.reject(*fix, &error));
        let mut accepted = Vec::new();
        for fix in fixes.into_iter().take(MAX_RETRIES) {
            accepted.push(fix);
            if let Err(error) = self.confirmed_changes(&accepted, files).await {
                accepted.pop();
                self.reject(fix, &error);
            }
        }
        let fixes = self.remaining();
        self.confirmed_changes(&fixes, files).await.unwrap_or_else(|error| {
            fixes.iter().for_each(|fix| self.reject(*fix, &error));
            Vec::new()
        })
    }

    /// Rejects each fix that depends on a rejected fix. Returns the fixes that are not rejected.
    fn remaining(&mut self) -> Vec<usize> {
        let mut rejected: Vec<usize> = self.obstacles.keys().copied().collect();
        while let Some(missing) = rejected.pop().map(|index| self.fixes[index].finding) {
            for (index, VerifiedFix { finding, .. }) in self.fixes.iter().enumerate() {
                let is_dependent =
                    finding.workload == missing.workload && finding.rule.has(Property::FixNeeds(missing.rule.id));
                if is_dependent && !self.obstacles.contains_key(&index) {
                    let reason = format!("it was verified together with the fix for {}; make both", missing.rule);
                    self.obstacles.insert(index, reason);
                    rejected.push(index);
                }
            }
        }
        (0..self.fixes.len()).filter(|fix| !self.obstacles.contains_key(fix)).collect()
    }

    async fn confirmed_changes(&mut self, fixes: &[usize], files: &mut Files) -> Result<Vec<FileChanges>> {
        if fixes.is_empty() {
            return Ok(Vec::new());
        }
        self.translator.confirm(fixes, files).await?;
        self.checked_changes(fixes, files)
    }

    fn checked_changes(&self, fixes: &[usize], files: &mut Files) -> Result<Vec<FileChanges>> {
        let changes = self.translator.changes(fixes, files)?;
        let rewrites = rewrites(&changes)?;
        rewrites.iter().try_for_each(self.guard)?;
        ensure!(!rewrites.is_empty(), "the file already has these values, but something overrides them");
        Ok(changes)
    }

    fn reject(&mut self, fix: usize, error: &anyhow::Error) {
        self.obstacles.insert(fix, format!("{error:#}"));
    }
}
