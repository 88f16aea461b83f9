//! The baseline: a file of known findings. A known finding does not fail a test.
//!
//! The current format, format 2, starts with a header. Each following line describes one finding with three
//! tab-separated fields: the rule, the affected object and the cause.
//!
//! Format 1 has no header. Each line describes one finding. A line is either `WORKLOAD: CHECK`, `WORKLOAD: never works`
//! or the finding's error message.

use std::collections::BTreeSet;

use squall_manifest_files::repository::Repository;
use squall_manifest_model::{Model, Workload};

use crate::engine::Outcome;
use crate::finding::{Finding, Status};
use crate::report::visible;
use crate::rule::{Property, Rule};

/// The start of a baseline's first line. The format version follows.
const HEADER: &str = "# squall test baseline, format ";
const VERSION: &str = "2";

/// Known findings.
#[derive(Debug)]
pub struct Baseline {
    lines: BTreeSet<String>,
    is_format_1: bool,
}

impl Baseline {
    /// Parses a baseline of any supported format.
    ///
    /// # Errors
    /// Fails if the baseline was written by a later release.
    pub fn parse(text: &str) -> Result<Self, String> {
        let version = text.lines().find_map(|line| line.trim().strip_prefix(HEADER));
        if let Some(version) = version.filter(|version| *version != VERSION) {
            return Err(format!(
                "the baseline has format {version}, and this release reads up to {VERSION}; update Squall"
            ));
        }
        let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        Ok(Self { lines: lines.map(str::to_owned).collect(), is_format_1: version.is_none() })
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
        Self { lines: lines.collect(), is_format_1: false }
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
        let models = outcome.targets.iter().map(|target| &target.model);
        let current: BTreeSet<String> =
            models.flat_map(|model| model.workloads.iter().map(move |it| subject(model, it, repository))).collect();
        // A line that names no current workload may refer to a workload by a former name (see `is_former_line`).
        let is_former = |line: &&String| line.split('\t').nth(1).is_some_and(|subject| !current.contains(subject));
        let former = Vec::from_iter(self.lines.iter().filter(is_former));
        for target in &mut outcome.targets {
            for finding in target.findings.iter_mut().filter(|finding| finding.fails()) {
                let is_known = match self.is_format_1 {
                    true => format_1_lines(&target.model, finding).iter().any(|line| self.lines.contains(line)),
                    false => {
                        finding
                            .names()
                            .any(|name| self.lines.contains(&line_as(name, &target.model, finding, repository)))
                            || former.iter().any(|line| is_former_line(line, &target.model, finding, repository))
                    }
                };
                if is_known {
                    finding.status = Status::Known;
                }
            }
        }
    }
}

/// Returns the baseline line of a finding. The line omits counts and line numbers, which change from run to run.
#[must_use]
pub fn baseline_line(model: &Model, finding: &Finding, repository: &Repository) -> String {
    line_as((finding.rule, &finding.cause), model, finding, repository)
}

fn line_as((rule, cause): (Rule, &str), model: &Model, finding: &Finding, repository: &Repository) -> String {
    let subject = match finding.workload.map(|index| &model.workloads[index]) {
        Some(workload) => subject(model, workload, repository),
        None => format!("{}: {}", repository.relative(&finding.location.file), finding.object),
    };
    [rule.id(), &subject, cause].map(|field| visible(field.trim())).join("\t").trim().to_owned()
}

fn subject(model: &Model, workload: &Workload, repository: &Repository) -> String {
    let (target, object) = (repository.relative(&model.target.name), &workload.object);
    format!("{target}: {} {}/{}", workload.kind_name(), object.namespace, object.name)
}

/// Whether `line` describes `finding`, but uses the *former names* of the chart or overlay and its objects.
///
/// A chart or overlay gets a different name when Squall tests it with the settings of Flux or Argo CD. The settings may
/// also change the names and namespaces of the objects. The former names are the names before these changes.
fn is_former_line(line: &str, model: &Model, finding: &Finding, repository: &Repository) -> bool {
    let target = &model.target;
    let mut fields = line.split('\t');
    let id = fields.next();
    let mut names = finding.names().filter(|(rule, _)| id == Some(rule.id())).peekable();
    if target.former_names.is_empty() || names.peek().is_none() {
        return false;
    }
    let is_former_text = |former: &str, text: &str| {
        let text = visible(text.trim());
        let is_former_word = |(former, word)| target.former_object_names(word).iter().any(|name| name == former);
        former.split(' ').count() == text.split(' ').count()
            && former.split(' ').zip(text.split(' ')).all(is_former_word)
    };
    let Some((place, object)) = fields.next().and_then(|subject| subject.rsplit_once(": ")) else { return false };
    let is_place = |name: &String| visible(&repository.relative(name)) == place;
    let is_subject = match finding.workload.map(|index| &model.workloads[index]) {
        Some(workload) => {
            let [kind, namespace, name] = Vec::from_iter(object.split([' ', '/']))[..] else { return false };
            let imposed = target.customization.as_ref().map_or("", |settings| settings.text("namespace"));
            let own = &workload.object.namespace;
            let is_namespace = [namespace, &target.namespace, imposed].contains(&own.as_str())
                || target.names_without_variables.get(own).is_some_and(|former| former == namespace);
            target.former_names.iter().any(is_place)
                && kind == workload.kind_name()
                && is_namespace
                && is_former_text(name, &workload.object.name)
        }
        None => is_place(&finding.location.file) && is_former_text(object, &finding.object),
    };
    let former_cause = fields.next().unwrap_or_default();
    is_subject && names.any(|(_, cause)| is_former_text(former_cause, cause))
}

/// Returns the format 1 lines that match a finding.
fn format_1_lines(model: &Model, finding: &Finding) -> Vec<String> {
    let Some(title) = finding.workload.map(|index| &model.workloads[index].title) else {
        return vec![finding.message.clone(), format!("{}: {}", finding.object, finding.message)];
    };
    let never_works = finding.rule.has(Property::NeverWorksInFormat1).then_some("never works");
    finding
        .checks
        .iter()
        .map(|check| check.name())
        .chain(never_works)
        .map(|suffix| format!("{title}: {suffix}"))
        .collect()
}

#[cfg(test)]
mod tests {
    use squall_manifest_model::Context;
    use squall_referee::evidence::CauseKind;

    use super::*;
    use crate::check::Check;
    use crate::fixtures::target;
    use crate::observation::fixtures::{behavior, losing};

    #[test]
    fn line_may_have_former_names_of_both_the_target_and_the_rule() {
        let manifests = include_str!("rules/replicas/cases/stateful-set-rollout.yaml");
        let mut model = Model::new(target(manifests), &Context::default());
        model.target.former_names.push("old".to_owned());
        let findings = crate::rules::find(&model, &[behavior([(Check::Rollout, losing(CauseKind::Gap, 120))])]);
        let finding = findings.iter().find(|it| it.rule.id() == "replicas").unwrap();
        for (rule, expected) in [("lost-requests", true), ("budget", false)] {
            let line = format!("{rule}\told: StatefulSet default/shop\trollout/gap");
            assert_eq!(is_former_line(&line, &model, finding, &Repository::default()), expected, "{rule}");
        }
    }
}
