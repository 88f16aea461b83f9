//! Groups findings into *problems*, one for each cause, and ranks the problems by their harm.
//!
//! Grouping has two steps. First, a finding becomes a *consequence* if another finding of the same workload causes it.
//! Second, findings that differ only in their workload, chart or overlay become *occurrences* of one problem.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use squall_collections::Order;

use super::data::{FindingReport, Report};
use crate::finding::Severity;
use crate::rule::{Harm, Proof, Property};

/// One cause, wherever it occurs.
pub struct Problem<'a> {
    /// The occurrence that harms users most. Reports show it in full.
    pub first: &'a FindingReport,
    /// The other occurrences, the most harmful first.
    pub others: Vec<&'a FindingReport>,
    /// The findings that follow from one of the occurrences.
    pub consequences: Vec<&'a FindingReport>,
}

/// Returns the problems that the user has not accepted: errors before advice, and the most harmful first.
pub fn problems(report: &Report) -> Vec<Problem<'_>> {
    let mut open = Vec::from_iter(report.findings.iter().filter(|finding| finding.is_open()));
    open.order_by_key(|finding| rank(finding));
    let mut by_workload: BTreeMap<_, Vec<&FindingReport>> = BTreeMap::new();
    for finding in open.iter().filter(|finding| finding.workload.is_some()) {
        by_workload.entry((&finding.target, &finding.workload, finding.severity)).or_default().push(finding);
    }
    // A workload is public if requests from outside the cluster reach it. The others can be recognized as internal only
    // if at least one finding is about a public workload.
    let has_public = report.findings.iter().any(|finding| finding.impact.reach.is_public);
    let cause_of = |finding: &FindingReport| {
        let siblings = by_workload.get(&(&finding.target, &finding.workload, finding.severity))?;
        let is_internal = has_public && !finding.impact.reach.is_public && finding.impact.acceptable_as.is_some();
        let is_cause = |other: &&FindingReport| {
            let is_counted = finding.rule.has(Property::CountsAllLosses)
                && other.rule != finding.rule
                && other.impact.loss.is_some_and(|loss| finding.checks.contains(&loss.check));
            is_counted
                || finding.rule.has(Property::FollowsFrom(other.rule.id))
                || (is_internal && other.rule != finding.rule && other.rule.has(Property::OftenIntended))
        };
        siblings.iter().copied().rfind(is_cause)
    };
    let mut problems: Vec<Problem<'_>> = Vec::new();
    let mut positions = BTreeMap::new();
    open.order_by_key(|finding| cause_of(finding).is_some());
    for finding in open {
        let cause = cause_of(finding);
        let position = *positions.entry(identity(cause.unwrap_or(finding))).or_insert(problems.len());
        match (problems.get_mut(position), cause) {
            (Some(problem), Some(_)) => problem.consequences.push(finding),
            (Some(problem), None) => problem.others.push(finding),
            (None, _) => problems.push(Problem { first: finding, others: Vec::new(), consequences: Vec::new() }),
        }
    }
    problems
}

/// Returns a sort key. The most important finding sorts first.
pub fn rank(finding: &FindingReport) -> impl Ord + use<> {
    (finding.severity, finding.rule.has(Property::OftenIntended), finding.impact.harm, Reverse(finding.impact.reach))
}

/// Returns what the occurrences of one problem have in common.
fn identity(finding: &FindingReport) -> impl Ord {
    let name = finding.workload.as_deref();
    let words = Vec::from_iter(finding.message.split(' ').filter(|word| Some(*word) != name));
    // Ignore the details of a finding about downtime. They are measurements, which differ among workloads. The details
    // of other findings describe the cause.
    let details = (!matches!(finding.impact.harm, Harm::Downtime(_))).then_some(&finding.details);
    // All errors of a `PatternAndRun` rule come from the same pattern in the manifests, and have the same remedy. Group
    // them even if their messages mention different objects.
    let is_one_pattern = finding.rule.proof == Proof::PatternAndRun && finding.severity == Severity::Error;
    (finding.rule, finding.severity, (!is_one_pattern).then_some((words, details)))
}

impl<'a> Problem<'a> {
    /// Returns every occurrence.
    pub fn occurrences(&self) -> impl Iterator<Item = &'a FindingReport> {
        [self.first].into_iter().chain(self.others.iter().copied())
    }

    /// Returns the names of the other occurrences. If a name occurs in several targets, the target follows in
    /// parentheses.
    pub fn other_names(&self) -> Vec<String> {
        let mut targets: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for finding in self.occurrences() {
            targets.entry(finding.subject()).or_default().insert(&finding.target);
        }
        let mut seen = BTreeSet::from([(self.first.subject(), &self.first.target)]);
        let mut name = |it: &&'a FindingReport| match it.subject() {
            subject if it.workload.is_none() || !seen.insert((subject, &it.target)) => {
                format!("{} {}:{}", it.object, it.file, it.line).trim_start().to_owned()
            }
            subject if targets[subject].len() > 1 => format!("{subject} ({})", it.target),
            subject => subject.to_owned(),
        };
        let lacks_fix = |it: &FindingReport| self.first.fix.is_some() && it.fix.is_none();
        let caveat = |it| if lacks_fix(it) { " (no verified fix)" } else { "" };
        self.others.iter().map(|it| name(it) + caveat(*it)).collect()
    }

    /// Describes the consequences, one sentence for each rule. If one of the `earlier` problems has already explained a
    /// rule, the sentence only names that rule.
    pub fn consequence_sentences(&self, earlier: &[Self]) -> Vec<String> {
        let mut by_rule: BTreeMap<_, BTreeSet<String>> = BTreeMap::new();
        for finding in &self.consequences {
            by_rule.entry(finding.rule).or_default().insert(finding.subject().to_owned());
        }
        let is_explained =
            |rule| earlier.iter().any(|it| it.first.rule == rule || it.consequences.iter().any(|it| it.rule == rule));
        let sentences = by_rule.into_iter().map(|(rule, names)| {
            let names = super::phrases::first_few(&Vec::from_iter(names));
            let scope = if self.others.is_empty() { String::new() } else { format!(" in {names}") };
            let total = self.consequences.iter().find(|it| it.rule == rule && rule.has(Property::CountsAllLosses));
            if let Some(total) = total {
                return format!("{} [{rule}{scope}]", total.message);
            }
            match is_explained(rule) {
                true => format!("[{rule}{scope}], as above"),
                false => format!("{} {} [{rule}{scope}]", rule.problem(), rule.remedy()),
            }
        });
        sentences.collect()
    }

    /// Returns a line that the user can add to `squall.yaml` to accept the problem. Only a rule with
    /// [`Property::OftenIntended`] offers such a line.
    pub fn accepting_line(&self) -> Option<String> {
        let names: BTreeSet<&str> = self.occurrences().filter_map(|it| it.impact.acceptable_as.as_deref()).collect();
        (self.first.rule.has(Property::OftenIntended) && !names.is_empty())
            .then(|| format!("availability: [{{mayBeDown: true, workloads: [{}]}}]", Vec::from_iter(names).join(", ")))
    }
}
