//! Runs the detectors of a list of rules, and removes the findings that other findings supersede.

use squall_application::{Failure, Versions};
use squall_manifest_model::Model;

use super::case::Case;
use super::custom_kinds;
use super::detector::Detector;
use super::evidence::{self, decide_severity};
use super::stop_times::align_grace_periods;
use super::upgrade_case::UpgradeCase;
use crate::check::Check;
use crate::finding::Finding;
use crate::observation::Behavior;
use crate::rule::Rule;
use crate::upgrade::Transition;

/// The detectors of each rule, in report order.
pub struct Detection(pub &'static [&'static [Detector]]);

impl Detection {
    /// Returns the findings about one version of a chart, an overlay or a group of manifests. `behaviors` has one entry
    /// for each workload.
    pub fn of_target(&self, model: &Model, behaviors: &[Behavior]) -> Vec<Finding> {
        let mut findings = Vec::new();
        for detector in self.detectors() {
            if let Detector::Target(detect) = detector {
                findings.extend(detect(model));
            }
        }
        for (index, (workload, behavior)) in model.workloads.iter().zip(behaviors).enumerate() {
            findings.extend(self.of_workload(&Case { model, index, workload, behavior }));
        }
        conclude(model, findings, &[])
    }

    /// Returns the findings of the upgrade and of its rollback. `others` are the findings about the new version alone.
    pub fn of_both_directions(
        &self,
        transition: &Transition<'_>,
        behaviors: &[Behavior],
        others: &[Finding],
    ) -> Vec<Finding> {
        let mut findings = self.of_upgrade(transition, behaviors);
        let mut failures = self.failures(&UpgradeCase { transition, behaviors, check: Check::Upgrade });
        if !transition.is_version_bump && transition.rejections.is_empty() {
            let case = UpgradeCase { transition, behaviors, check: Check::Rollback };
            for detector in self.detectors() {
                if let Detector::Rollback(detect) = detector {
                    findings.extend(detect(&case, &[&findings[..], &failures].concat()));
                }
            }
            let mut in_rollback = self.failures(&case);
            in_rollback.retain(|failure| failures.iter().all(|earlier| earlier.workload != failure.workload));
            failures.extend(in_rollback);
        }
        findings.extend(failures);
        conclude(transition.new.model, findings, others)
    }

    /// Returns those upgrade findings that have a known cause in the manifests.
    pub fn of_upgrade(&self, transition: &Transition<'_>, behaviors: &[Behavior]) -> Vec<Finding> {
        let case = UpgradeCase { transition, behaviors, check: Check::Upgrade };
        let mut findings = Vec::new();
        for detector in self.detectors() {
            if let Detector::Upgrade(detect) = detector {
                findings.extend(detect(&case));
            }
        }
        findings.retain(|finding| finding.is_recurring || !transition.applies_nothing());
        findings
    }

    /// Returns the failures that need no run. `rules` has the rule of each list of detectors.
    pub fn of_versions(&self, rules: &[Rule], versions: &Versions<'_>) -> Vec<(Rule, Failure)> {
        let mut found = Vec::new();
        for (rule, detector) in rules.iter().zip(self.0).flat_map(|(rule, all)| all.iter().map(|it| (*rule, *it))) {
            if let Detector::Application(detect) = detector {
                found.extend(detect(versions).into_iter().map(|failure| (rule, failure)));
            } else if let Detector::Sign(outcome, find) = detector {
                found.extend(
                    versions
                        .containers()
                        .filter_map(|(new, old)| Some((rule, Failure::of_sign(outcome, find(new, old)?)))),
                );
            }
        }
        found
    }

    fn detectors(&self) -> impl Iterator<Item = Detector> {
        self.0.iter().copied().flatten().copied()
    }

    fn of_workload(&self, case: &Case<'_>) -> Vec<Finding> {
        let mut findings = Vec::new();
        for detector in self.detectors() {
            match detector {
                Detector::Workload(detect) => findings.extend(detect(case)),
                Detector::Containers(detect) => findings.extend(detect(case)),
                Detector::Unexplained(detect) => findings.extend(detect(case, &findings)),
                Detector::Target(_)
                | Detector::Sign(..)
                | Detector::Application(_)
                | Detector::Upgrade(_)
                | Detector::Rollback(_)
                | Detector::BothDirections(_) => {}
            }
        }
        align_grace_periods(case, &mut findings);
        findings.into_iter().map(|finding| custom_kinds::qualify(case, evidence::add_declared(case, finding))).collect()
    }

    fn failures(&self, case: &UpgradeCase<'_>) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (index, old, new) in case.transition.pairs() {
            for detector in self.detectors() {
                if let Detector::BothDirections(detect) = detector {
                    findings.extend(detect(case, index, old, new));
                }
            }
        }
        findings
    }
}

/// Removes each finding that is superseded by a finding in `findings` or `others`. Then decides the severity of the
/// rest.
fn conclude(model: &Model, findings: Vec<Finding>, others: &[Finding]) -> Vec<Finding> {
    let is_hidden = |finding: &Finding| findings.iter().chain(others).any(|other| supersedes(other, finding));
    findings
        .iter()
        .filter(|finding| !is_hidden(finding))
        .cloned()
        .map(|finding| decide_severity(model, finding))
        .collect()
}

fn supersedes(finding: &Finding, other: &Finding) -> bool {
    // A rollback has the same problems as its upgrade, so treat these two checks as one.
    let covers = |check: &Check| {
        finding.checks.iter().any(|own| own == check || (own.has_two_versions() && check.has_two_versions()))
    };
    finding.rule.supersedes.contains(&other.rule.id)
        && !finding.rule.is_preview
        && finding.workload.is_some()
        && finding.workload == other.workload
        && (finding.rule.checks.is_empty() || other.checks.iter().all(covers))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{GOOD, model};
    use crate::rule::{Declaration, Rule};

    const FIRST: Rule = Rule(&Declaration { id: "first", ..Declaration::STABLE });
    const BETTER: Rule =
        Rule(&Declaration { id: "better", checks: &[Check::Drain], supersedes: &["first"], ..Declaration::STABLE });
    const PREVIEW: Rule =
        Rule(&Declaration { id: "preview", is_preview: true, supersedes: &["first"], ..Declaration::STABLE });

    fn found(detectors: &'static [&'static [Detector]]) -> Vec<(Rule, bool)> {
        let findings = Detection(detectors).of_target(&model(GOOD), &[Behavior::default()]);
        findings.iter().map(|finding| (finding.rule, finding.fails())).collect()
    }

    const IN_DRAIN: Detector = Detector::Workload(|case| Some(case.finding(FIRST, "", "", vec![Check::Drain])));

    #[test]
    fn preview_rule_reports_but_neither_fails_nor_hides_an_error() {
        const NEW: Detector = Detector::Workload(|case| Some(case.finding(PREVIEW, "", "", Vec::new())));
        assert_eq!(found(&[&[NEW], &[IN_DRAIN]]), [(PREVIEW, false), (FIRST, true)]);
    }

    #[test]
    fn finding_is_superseded_only_in_the_same_checks() {
        const EXPLAINING: Detector = Detector::Workload(|case| Some(case.finding(BETTER, "", "", vec![Check::Drain])));
        const IN_ZONE: Detector = Detector::Workload(|case| Some(case.finding(FIRST, "", "", vec![Check::Zone])));
        assert_eq!(found(&[&[IN_DRAIN], &[EXPLAINING]]), [(BETTER, true)]);
        assert_eq!(found(&[&[IN_ZONE], &[EXPLAINING]]), [(FIRST, true), (BETTER, true)]);
    }
}
