//! Collects the file edits for all verified fixes of a test.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::SystemTime;

use anyhow::{Result, ensure};
use futures_util::future::LocalBoxFuture;
use squall_manifest_files::base::Base;
use squall_manifest_files::repository::Repository;
use squall_manifest_files::rewrite::{self, FileChanges, Files, Rewrite, real_path, rewrites};
use squall_manifest_files::target::Input;
use squall_objects::escape::visible;
use squall_why::masking::{MASK, Origin};

use super::patch::git_diff;
use super::selection::Selection;
use super::sharing::shared_fixes;
use super::translator::{Step, verified_fixes};
use crate::baseline::baseline_line;
use crate::engine::Outcome;
use crate::redaction::SecretValues;
use crate::report::{EditReport, FindingReport, Report};

/// The object kinds that may contain passwords: in secret data, in chart values or in patches.
const KINDS_WITH_PASSWORDS: [&str; 5] = ["Application", "Component", "HelmRelease", "Kustomization", "Secret"];

/// The verified fixes of a test, as edits of the user's files.
#[derive(Debug, Default)]
pub struct Edits {
    fixes: Vec<FixEdits>,
    changes: Vec<FileChanges>,
}

/// How the edits reach the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// They are written to the user's files.
    Files,
    /// They are printed as a patch, which cannot mask the lines that it adds.
    Patch,
}

/// The edits of the fix for one finding.
#[derive(Debug)]
struct FixEdits {
    /// `target`, `id` and `message` identify the finding's [`FindingReport`].
    target: String,
    id: String,
    message: String,
    edits: Vec<EditReport>,
    obstacle: Option<String>,
}

impl Edits {
    /// Finds the edits, without changing any file. `started` is the start time of the test. A file modified since then
    /// is left alone.
    #[must_use]
    pub fn find<'a>(
        outcome: &'a Outcome,
        repository: &'a Repository,
        started: SystemTime,
        secrets: &'a SecretValues,
        delivery: Delivery,
    ) -> LocalBoxFuture<'a, Self> {
        Box::pin(async move {
            let mut files = Files::new(repository.root(), started);
            outcome.base.iter().flat_map(Base::unchanged_inputs).for_each(|inputs| files.protect(inputs));
            let fixes: Vec<_> = outcome.targets.iter().map(verified_fixes).collect();
            let guard = |rewrite: &Rewrite| ensure_no_secret_spreads(rewrite, secrets, delivery);
            let mut selections = Vec::new();
            for (target, fixes) in outcome.targets.iter().zip(&fixes) {
                selections.push(Selection::new(&target.model, fixes, &guard, &mut files).await);
            }
            let changes = confirm_all(&mut selections, repository.root(), &mut files).await;
            let mut edits = Self { changes, fixes: Vec::new() };
            for selection in selections {
                let describe = |fix| FixEdits::new(&selection, fix, &mut files, repository);
                edits.fixes.extend((0..selection.fixes.len()).map(describe));
            }
            edits
        })
    }

    /// Attaches the edits to the matching fixes in `report`. The report must come from the same test.
    pub fn add_to(&self, report: &mut Report) {
        for finding in &mut report.findings {
            if let Some((found, fix)) = self.of(finding).zip(finding.fix.as_mut()) {
                fix.edits.clone_from(&found.edits);
                fix.obstacle.clone_from(&found.obstacle);
            }
        }
    }

    /// Returns all edits as a patch for `git apply`.
    pub fn diff(&self, secrets: &SecretValues) -> Result<String> {
        rewrites(&self.changes)?.iter().map(|rewrite| Ok(git_diff(rewrite, secrets)?)).collect()
    }

    /// Makes all edits. Returns the paths of the changed files, relative to the project root.
    pub fn write(&self) -> Result<Vec<String>> {
        let rewrites = rewrites(&self.changes)?;
        rewrite::write(&rewrites)?;
        Ok(rewrites.iter().map(|rewrite| visible(&rewrite.file.name)).collect())
    }

    fn of(&self, finding: &FindingReport) -> Option<&FixEdits> {
        let is_same =
            |fix: &&FixEdits| fix.id == finding.id && fix.target == finding.target && fix.message == finding.message;
        self.fixes.iter().find(is_same).filter(|_| finding.fix.is_some())
    }
}

impl FixEdits {
    fn new(selection: &Selection<'_>, fix: usize, files: &mut Files, repository: &Repository) -> Self {
        let finding = selection.fixes[fix].finding;
        let obstacle = selection.obstacles.get(&fix).map(|reason| visible(reason));
        let changes = selection.translator.changes(&[fix], files).ok().filter(|_| obstacle.is_none());
        let rewrites = changes.and_then(|changes| rewrites(&changes).ok()).unwrap_or_default();
        let report = |step: Step| {
            let real = real_path(Path::new(&step.file));
            EditReport {
                file: visible(&step.file),
                instruction: visible(&step.instruction),
                yaml: step.yaml.lines().map(|line| visible(line) + "\n").collect(),
                diff: rewrites.iter().find(|rewrite| rewrite.file.real == real).map(printable_diff),
            }
        };
        // A fix that must be made by hand has no diff. For a plain manifest, instructions without a diff would only
        // repeat the patch that the report already shows.
        let is_redundant =
            obstacle.is_some() && matches!(selection.model.target.input, Input::Files | Input::Generated);
        let steps = if is_redundant { Vec::new() } else { selection.translator.steps(fix) };
        Self {
            target: visible(&selection.model.target.name),
            id: baseline_line(selection.model, finding, repository),
            message: visible(&finding.message),
            edits: steps.into_iter().map(report).collect(),
            obstacle,
        }
    }
}

/// Fails if an edit copies a secret value to a place that does not have it yet.
fn ensure_no_secret_spreads(rewrite: &Rewrite, secrets: &SecretValues, delivery: Delivery) -> Result<()> {
    let file = &rewrite.file;
    let mut found = secrets.masker.find(&rewrite.text, Origin::Squall);
    let is_contained = found.all(|range| file.content.text.contains(&rewrite.text[range]));
    ensure!(is_contained, "it would copy a secret value into {}", file.name);
    let masks = |text: &str| secrets.redacted(text, Origin::Squall).matches(MASK).count();
    let is_printed = delivery == Delivery::Patch && masks(&rewrite.text) > masks(&file.content.text);
    ensure!(!is_printed, "the patch would show a secret value; use --fix");
    Ok(())
}

/// Returns the file changes of all charts, overlays and manifests. Several charts or overlays may share a base. If an
/// edit of the base does not work for one of them, each gets its own edit instead.
async fn confirm_all(selections: &mut [Selection<'_>], root: &Path, files: &mut Files) -> Vec<FileChanges> {
    let mut shared = shared_fixes(selections, root, files);
    let mut confirmed = BTreeMap::new();
    loop {
        let mut pending = Vec::new();
        for (target, selection) in selections.iter_mut().enumerate() {
            let own = shared.iter().filter_map(|fix| fix.get(&target).copied()).collect();
            if selection.share(own, files).await || !confirmed.contains_key(&target) {
                pending.push(target);
            }
        }
        if pending.is_empty() {
            return confirmed.into_values().flatten().collect();
        }
        for target in pending {
            let conflicts = selections[target].conflicts(selections);
            selections[target].obstacles.extend(conflicts);
            confirmed.insert(target, selections[target].confirm(files).await);
        }
        shared.retain(|fix| fix.iter().all(|(target, fix)| !selections[*target].obstacles.contains_key(fix)));
    }
}

/// Returns a diff for a report. Reports get published, so they must not reveal passwords. If the file may contain a
/// password, the diff hides the unchanged values and shows only their keys.
pub(super) fn printable_diff(rewrite: &Rewrite) -> String {
    let objects = &rewrite.file.content.objects;
    let is_public = !objects.is_empty()
        && objects.iter().all(|object| {
            object["apiVersion"].is_string()
                && object["kind"].as_str().is_some_and(|kind| !KINDS_WITH_PASSWORDS.contains(&kind))
        });
    let diff = rewrite.file_names() + &rewrite.hunks();
    // If an edit changes a flow mapping such as `{a: 1, b: 2}`, the diff also shows the unchanged entries on that line.
    let has_entries = |line: &str| line.replace("{}", "").contains('{');
    let edits_flow = diff.lines().any(|line| line.starts_with('-') && has_entries(line));
    // An addition at the end of a file or a JSON list can change how the previous line ends. The diff then shows that
    // line as both removed and added.
    let content = |line: &str| line.get(1..).unwrap_or_default().trim().trim_end_matches(',').to_owned();
    let [removed, added] =
        ['-', '+'].map(|sign| diff.lines().filter(|line| line.starts_with(sign)).map(content).collect::<BTreeSet<_>>());
    let is_repeated = |line: &str| removed.contains(&content(line)) && added.contains(&content(line));
    let printable = |line: &str| {
        let is_repeated = is_repeated(line);
        let line = line.replace('\t', "    ").replace('\u{feff}', "");
        let has_old_values = line.starts_with(' ') || is_repeated || (edits_flow && has_entries(&line));
        if is_public || !has_old_values || line.trim().is_empty() || line.ends_with(':') {
            return visible(&line) + "\n";
        }
        let kept =
            line.find(": ").map_or(line.len() - line.trim_start_matches([' ', '+', '-']).len(), |colon| colon + 2);
        visible(&line[..kept]) + "…\n"
    };
    diff.lines().map(printable).collect()
}
