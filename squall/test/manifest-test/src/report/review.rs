//! What a reviewer reads, and in which order. The Markdown summary and the HTML report both lay out a [`Review`].

use std::path::Path;

use squall_collections::Order;

use super::containers;
use super::data::{EditReport, FindingReport, FindingStatus, FixReport, Report};
use super::problem::{Problem, problems};
use super::text::{evidence, notes};
use crate::finding::Severity;

/// The parts of a report, with the most urgent first.
pub struct Review<'a> {
    /// The problems to act on, the most harmful first.
    pub open: Vec<Entry<'a>>,
    /// The heading of `open`.
    pub heading: &'static str,
    /// The findings that already exist in the old version.
    pub existing: Vec<Entry<'a>>,
    /// The findings that the user has accepted in a baseline file or in `squall.yaml`.
    pub accepted: Vec<Entry<'a>>,
    /// Sentences that say which containers ran for real, and what those runs showed.
    pub containers: Vec<String>,
    /// Sentences with the notes, the way the checks ran, and the assumptions.
    pub remarks: Vec<String>,
}

/// A finding, and what the rest of the report says about it.
pub struct Entry<'a> {
    pub finding: &'a FindingReport,
    /// The object's name. The name of its chart or overlay may follow, unless the file's path already shows it.
    pub subject: String,
    /// The other workloads or objects that have the same problem.
    pub others: Vec<String>,
    /// What follows from the problem, one sentence each.
    pub consequences: Vec<String>,
    /// A line that the user can add to `squall.yaml` to accept the problem.
    pub accepting_line: Option<String>,
}

/// A block of code.
pub struct Snippet<'a> {
    /// Where to apply the code.
    pub caption: Option<&'a str>,
    pub syntax: Syntax,
    pub text: String,
}

/// The language of a [`Snippet`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Syntax {
    Diff,
    Yaml,
    Text,
}

impl<'a> Review<'a> {
    pub fn of(report: &'a Report) -> Self {
        let entry = |finding: &'a FindingReport| {
            let names_target = Path::new(&finding.file).starts_with(&finding.target);
            Entry {
                finding,
                subject: if names_target {
                    finding.object.clone()
                } else {
                    report.with_target(&finding.object, &finding.target)
                },
                others: Vec::new(),
                consequences: Vec::new(),
                accepting_line: None,
            }
        };
        let of_problem = |problem: Problem<'a>| Entry {
            others: problem.other_names(),
            consequences: problem.consequence_sentences(&[]),
            accepting_line: problem.accepting_line(),
            ..entry(problem.first)
        };
        let select = |is_selected: fn(&FindingReport) -> bool| {
            let mut entries: Vec<_> = report.findings.iter().filter(|one| is_selected(one)).map(entry).collect();
            entries.order_by_key(|entry| entry.finding.severity);
            entries
        };
        Self {
            open: problems(report).into_iter().map(of_problem).collect(),
            heading: if report.change.is_some() { "Introduced by this change" } else { "Findings" },
            existing: select(|one| one.status == FindingStatus::Existing && one.severity != Severity::Note),
            accepted: select(|one| matches!(one.status, FindingStatus::Known | FindingStatus::Ignored)),
            containers: containers::remarks(report).map(|one| format!("{}: {}", one.label, one.one_line())).collect(),
            remarks: remarks(report),
        }
    }
}

impl Entry<'_> {
    /// Returns the file and the line.
    pub fn location(&self) -> String {
        format!("{}:{}", self.finding.file, self.finding.line)
    }

    /// Returns the finding's detail lines, such as the old and new text of a changed field.
    pub fn details(&self) -> Snippet<'_> {
        Snippet { caption: None, syntax: Syntax::Text, text: self.finding.details.join("\n") }
    }

    /// Returns the rule, the checks that exposed the finding, and what the finding is based on.
    pub fn basis(&self) -> String {
        let evidence = evidence(self.finding).unwrap_or_else(|| format!("basis: {}", self.finding.basis));
        format!("Rule `{}`; {evidence}", self.finding.rule)
    }
}

impl<'a> Snippet<'a> {
    /// Returns a fix in its most direct form. Diffs are preferred, then YAML to add to a given file, and finally
    /// patches of the objects.
    pub fn of_fix(fix: &'a FixReport) -> Vec<Self> {
        if fix.edits.is_empty() { vec![Self::yaml(&fix.yaml)] } else { fix.edits.iter().map(Self::of_edit).collect() }
    }

    pub fn yaml(text: &str) -> Self {
        Self { caption: None, syntax: Syntax::Yaml, text: text.to_owned() }
    }

    fn of_edit(edit: &'a EditReport) -> Self {
        let caption = Some(edit.instruction.as_str());
        match &edit.diff {
            Some(diff) => Self { caption, syntax: Syntax::Diff, text: diff.clone() },
            None => Self { caption, ..Self::yaml(&edit.yaml) },
        }
    }
}

fn remarks(report: &Report) -> Vec<String> {
    let notes = report.findings.chunk_by(|one, next| one.target == next.target).flat_map(|findings| {
        notes(&Vec::from_iter(findings)).into_iter().map(|note| report.with_target(&note, &findings[0].target))
    });
    let lists = [
        ("Method", &report.method),
        ("Program", &report.programs),
        ("Assumed", &report.assumed),
        ("Note", &notes.collect()),
        ("Target", &report.targets.iter().map(|target| format!("{} ({})", target.name, target.about)).collect()),
    ];
    lists.into_iter().flat_map(|(label, texts)| texts.iter().map(move |text| format!("{label}: {text}"))).collect()
}
