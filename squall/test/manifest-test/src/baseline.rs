//! The baseline: a file of known findings. A known finding does not fail a test.
//!
//! The file starts with a header that has the version of the format. Each following line describes one finding with
//! three tab-separated fields: the rule, the affected object and the cause. [`migration`] converts the lines of earlier
//! formats.

mod line;
mod migration;

use std::borrow::Cow;
use std::collections::BTreeSet;

use squall_manifest_files::repository::Repository;

pub use self::line::baseline_line;
use self::migration::Format;
use crate::engine::Outcome;
use crate::finding::Status;

/// The start of a baseline's first line. The format version follows.
const HEADER: &str = "# squall test baseline, format ";
const VERSION: &str = "3";

/// Known findings.
#[derive(Debug)]
pub struct Baseline {
    lines: BTreeSet<String>,
    /// The format of `lines`; `None` for the current one.
    earlier: Option<Format>,
}

impl Baseline {
    /// Parses a baseline of any supported format.
    ///
    /// # Errors
    /// Fails if the baseline was written by a later release.
    pub fn parse(text: &str) -> Result<Self, String> {
        let earlier = match text.lines().find_map(|line| line.trim().strip_prefix(HEADER)) {
            None => Some(Format::One),
            Some("2") => Some(Format::Two),
            Some(VERSION) => None,
            Some(version) => {
                return Err(format!(
                    "the baseline has format {version}, and this release reads up to {VERSION}; update Squall"
                ));
            }
        };
        let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        Ok(Self { lines: lines.map(str::to_owned).collect(), earlier })
    }

    /// Whether a file is certainly a baseline. One of format 1 has no header, and so cannot be recognized.
    #[must_use]
    pub fn has_header(text: &str) -> bool {
        text.lines().any(|line| line.trim().starts_with(HEADER))
    }

    /// Returns a baseline with every finding that fails the test.
    #[must_use]
    pub fn of(outcome: &Outcome, repository: &Repository) -> Self {
        let lines = outcome.targets.iter().flat_map(|target| {
            target
                .findings
                .iter()
                .filter(|finding| finding.fails())
                .map(|finding| baseline_line(&target.model, finding, repository))
        });
        Self { lines: lines.collect(), earlier: None }
    }

    /// Returns the number of findings.
    #[must_use]
    pub fn count(&self) -> usize {
        self.lines.len()
    }

    /// Returns the text of the file.
    #[must_use]
    pub fn to_text(&self) -> String {
        self.lines.iter().fold(format!("{HEADER}{VERSION}\n"), |text, line| text + line + "\n")
    }

    /// Like [`Self::apply`], for a change that edits the baseline. Records the errors that `old` does not list.
    pub fn apply_edited(&self, old: &Self, outcome: &mut Outcome, repository: &Repository) {
        let unmarked = Vec::from_iter(outcome.targets.iter().map(|target| target.findings.clone()));
        old.apply(outcome, repository);
        let targets = outcome.targets.iter_mut().zip(unmarked);
        let with_old =
            Vec::from_iter(targets.map(|(target, findings)| std::mem::replace(&mut target.findings, findings)));
        self.apply(outcome, repository);
        for (target, with_old) in outcome.targets.iter_mut().zip(with_old) {
            let excused = with_old.into_iter().zip(&target.findings).filter(|(old, new)| old.fails() && !new.fails());
            target.excused.extend(excused.map(|(old, _)| old));
        }
    }

    /// Marks the findings that are in the baseline as known.
    pub fn apply(&self, outcome: &mut Outcome, repository: &Repository) {
        let lines = match self.earlier {
            Some(format) => Cow::Owned(migration::convert(format, &self.lines, outcome, repository)),
            None => Cow::Borrowed(&self.lines),
        };
        for target in &mut outcome.targets {
            for finding in target.findings.iter_mut().filter(|finding| finding.fails()) {
                if lines.contains(&baseline_line(&target.model, finding, repository)) {
                    finding.status = Status::Known;
                }
            }
        }
    }
}
