//! The interface that turns fixes into file edits. It has one implementation for each kind of *target*: plain
//! manifests, an overlay or a chart.

use anyhow::Result;
use futures_util::future::LocalBoxFuture;
use squall_manifest_files::change::Change;
use squall_manifest_files::rewrite::{FileChanges, Files};
use squall_manifest_files::target::Target;

use crate::engine::TargetOutcome;
use crate::finding::Finding;
use crate::report::Expressions;

/// A verified fix.
#[derive(Debug)]
pub struct VerifiedFix<'a> {
    pub finding: &'a Finding,
    /// The changes as they were tested.
    pub changes: &'a [Change],
    /// `changes`, with rendered values replaced by the user's expressions, such as `${APP}` or `{{ .Release.Name }}`.
    pub symbolic: Vec<Change>,
}

/// What the user has to do in one file.
#[derive(Debug)]
pub struct Step {
    pub file: String,
    pub instruction: String,
    pub yaml: String,
}

/// Expresses the fixes of one target in the files of that target. A fix is identified by its index.
pub trait Translator {
    /// Returns the instructions for making a fix.
    fn steps(&self, fix: usize) -> Vec<Step>;

    /// Returns the file changes that apply `fixes`, or the reason why the user has to apply them by hand.
    fn changes(&self, fixes: &[usize], files: &mut Files) -> Result<Vec<FileChanges>>;

    /// Returns the file changes that would apply a fix to a *base*. A base is a file that several targets may build on.
    fn changes_in_base(&self, _fix: usize, _files: &mut Files) -> Option<Vec<FileChanges>> {
        None
    }

    /// Selects the fixes to make in a base instead of the target's own files.
    fn share(&mut self, _fixes: &[usize]) {}

    /// Checks that applying all of `fixes` to the files produces the objects with which the fixes were verified.
    fn confirm<'a>(&'a mut self, fixes: &'a [usize], files: &'a mut Files) -> LocalBoxFuture<'a, Result<()>>;

    /// Whether the changes in `own` would have an unverified effect on the target `other`. `theirs` has the changes
    /// that `other` itself needs.
    fn conflicts(&self, own: &FileChanges, other: &Target, theirs: &[&FileChanges]) -> bool;
}

/// Returns the verified fixes of a target.
pub fn verified_fixes(outcome: &TargetOutcome) -> Vec<VerifiedFix<'_>> {
    let verified = outcome.findings.iter().filter_map(|finding| {
        let changes = &finding.fix().filter(|fix| fix.verification.is_verified())?.changes;
        let expressions = Expressions::for_finding(&outcome.model, finding);
        Some(VerifiedFix {
            finding,
            changes,
            symbolic: changes.iter().map(|change| expressions.restore(change)).collect(),
        })
    });
    verified.collect()
}
