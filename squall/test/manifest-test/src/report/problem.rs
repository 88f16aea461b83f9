//! Groups findings into *problems*, one for each cause, and ranks the problems by their harm.
//!
//! Grouping has two steps. First, a finding becomes a *consequence* if another finding of the same workload causes it.
//! Second, findings that differ only in their workload, chart or overlay become *occurrences* of one problem.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use squall_collections::Order;

use super::data::{FindingReport, Report};
use crate::check::Occasion;
use crate::finding::Severity;
use crate::harm::{Loss, limit_for, with_tolerance};
use crate::rule::{Harm, Proof, Property};

/// The maximum number of further occurrences that a report names.
pub const MAX_OCCURRENCES: usize = 24;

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
    problems.iter_mut().for_each(Problem::lead_with_worst);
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
    /// Puts the occurrence with the longest downtime first, unless the first is about as long or does lasting harm.
    fn lead_with_worst(&mut self) {
        let time = |finding: &FindingReport| finding.impact.loss.map_or(Duration::ZERO, Loss::time);
        let Some(index) = (0..self.others.len()).min_by_key(|index| Reverse(time(self.others[*index]))) else { return };
        if !self.first.impact.harm.is_lasting() && time(self.others[index]) > with_tolerance(time(self.first)) {
            let former = std::mem::replace(&mut self.first, self.others.remove(index));
            self.others.insert(0, former);
        }
    }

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
            subject if it.workload.is_none() && it.target != self.first.target && targets[subject].len() > 1 => {
                format!("{subject} ({})", it.target)
            }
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
            let names = crate::phrases::first_few(&Vec::from_iter(names));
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
    /// [`Property::OftenIntended`] offers such a line. It covers only the workloads that a report names, and limits their downtime to
    /// what was measured.
    pub fn accepting_line(&self) -> Option<String> {
        let (mut names, mut limits) = (BTreeSet::new(), BTreeMap::new());
        for impact in
            self.occurrences().take(MAX_OCCURRENCES + 1).map(|it| &it.impact).filter(|it| it.acceptable_as.is_some())
        {
            names.extend(impact.acceptable_as.as_deref());
            for (occasion, key) in [(Occasion::Rollout, "rollout"), (Occasion::Drain, "drain")] {
                let is_shown =
                    self.occurrences().filter_map(|it| it.impact.loss).any(|loss| loss.check.occasion() == occasion);
                if let Some(time) = impact.downtimes.get(&occasion).filter(|_| is_shown) {
                    let limit: &mut u64 = limits.entry(key).or_default();
                    *limit = limit_for(*time).max(*limit);
                }
            }
        }
        let limits = Vec::from_iter(limits.iter().map(|(key, seconds)| format!("{key}: {seconds}s"))).join(", ");
        let limits = if limits.is_empty() { limits } else { format!("maxDowntime: {{{limits}}}, ") };
        (self.first.rule.has(Property::OftenIntended) && !names.is_empty()).then(|| {
            format!("availability: [{{mayBeDown: true, {limits}workloads: [{}]}}]", Vec::from_iter(names).join(", "))
        })
    }
}
