//! Converts the lines of an earlier baseline to the current format. What such a line means depends on the manifests, so
//! the conversion needs the findings of a test.

use std::collections::BTreeSet;

use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources::migration::{is_renamed, object_names, was_in_namespace, was_named};
use squall_manifest_model::Model;
use squall_objects::escape::visible;

use super::line::{baseline_line, line_as, subject};
use crate::engine::Outcome;
use crate::finding::Finding;
use crate::rules::migration::{NEVER_WORKS_IN_FORMAT_1, earlier_names};

/// An earlier format.
#[derive(Debug, Clone, Copy)]
pub enum Format {
    /// There is no header. A line is `WORKLOAD: CHECK`, `WORKLOAD: never works` or the message of a finding.
    One,
    /// A line has the current fields, but may have the earlier name of a rule, a target or an object.
    Two,
}

/// Returns the current lines of the errors in `outcome` that the `stored` lines describe.
pub fn convert(
    format: Format,
    stored: &BTreeSet<String>,
    outcome: &Outcome,
    repository: &Repository,
) -> BTreeSet<String> {
    let models = outcome.targets.iter().map(|target| &target.model);
    let subjects: BTreeSet<String> =
        models.flat_map(|model| model.workloads.iter().map(move |it| subject(model, it, repository))).collect();
    // A line that names a current workload means no other one.
    let is_unresolved = |line: &&String| line.split('\t').nth(1).is_some_and(|subject| !subjects.contains(subject));
    let unresolved = Vec::from_iter(stored.iter().filter(is_unresolved));
    let is_stored = |model: &Model, finding: &Finding| match format {
        Format::One => format_1_lines(model, finding).iter().any(|line| stored.contains(line)),
        Format::Two => {
            let mut names = [(finding.rule, finding.cause.clone())].into_iter().chain(earlier_names(model, finding));
            names.any(|(rule, cause)| {
                let is_match = |line: &&String| {
                    let fields = line.split_once('\t').filter(|(id, _)| *id == rule.id());
                    fields.is_some_and(|(_, fields)| has_earlier_names(fields, &cause, model, finding, repository))
                };
                stored.contains(&line_as(rule, &cause, model, finding, repository))
                    || (is_renamed(&model.target) && unresolved.iter().any(is_match))
            })
        }
    };
    let findings = outcome.targets.iter().flat_map(|target| target.findings.iter().map(|it| (&target.model, it)));
    let known = findings.filter(|(model, finding)| finding.fails() && is_stored(model, finding));
    known.map(|(model, finding)| baseline_line(model, finding, repository)).collect()
}

/// Returns the lines of format 1 that match a finding.
fn format_1_lines(model: &Model, finding: &Finding) -> Vec<String> {
    let Some(title) = finding.workload.map(|index| &model.workloads[index].title) else {
        return vec![finding.message.clone(), format!("{}: {}", finding.object, finding.message)];
    };
    let never_works = NEVER_WORKS_IN_FORMAT_1.contains(&finding.rule).then_some("never works");
    let suffixes = finding.checks.iter().map(|check| check.name()).chain(never_works);
    suffixes.map(|suffix| format!("{title}: {suffix}")).collect()
}

/// Whether the `fields` after the rule describe a finding with `cause`, by the earlier names of its target and objects.
fn has_earlier_names(fields: &str, cause: &str, model: &Model, finding: &Finding, repository: &Repository) -> bool {
    let target = &model.target;
    let (subject, stored_cause) = fields.split_once('\t').unwrap_or((fields, ""));
    let Some((place, object)) = subject.rsplit_once(": ") else { return false };
    let was_text = |stored: &str, text: &str| {
        let text = visible(text.trim());
        let was_word = |(stored, word)| object_names(target, word).iter().any(|name| name == stored);
        stored.split(' ').count() == text.split(' ').count() && stored.split(' ').zip(text.split(' ')).all(was_word)
    };
    let is_subject = match finding.workload.map(|index| &model.workloads[index]) {
        Some(workload) => {
            let [kind, namespace, name] = Vec::from_iter(object.split([' ', '/']))[..] else { return false };
            kind == workload.kind_name()
                && was_named(target, place, repository)
                && was_in_namespace(target, &workload.object.namespace, namespace)
                && was_text(name, &workload.object.name)
        }
        None => visible(&repository.relative(&finding.location.file)) == place && was_text(object, &finding.object),
    };
    is_subject && was_text(stored_cause, cause)
}
