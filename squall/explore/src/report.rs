//! The result of an exploration, formatted as text, JUnit XML or JSON. An exploration can be split into shards that run
//! on several machines, and their JSON reports can be merged.

use std::fmt::Write as _;

use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use serde::{Deserialize, Serialize};
use squall_lab::report::junit;
use squall_lab::series::Series;

/// The maximum number of items that are printed from a list.
const MAX_LISTED: usize = 5;
const INTERRUPTED: &str = "the exploration was interrupted";

/// The result of an exploration.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The controller's command line.
    pub program: String,
    /// The rule violations.
    pub findings: Vec<Finding>,
    /// The plans that were run. A plan is one fault at one of the controller's writes or watch events.
    pub tried: Vec<PlanResult>,
    /// The number of plans that were not run, for example because the time budget ran out.
    pub untried: usize,
    /// Whether a signal has stopped the exploration, or one of its shards. Such an exploration cannot pass.
    #[serde(default)]
    pub interrupted: bool,
    /// Whether there were no plans, because the runs without faults had no write or event at which to inject one.
    pub unplanned: bool,
    /// The fields that differ even between runs without faults.
    pub not_compared: Vec<String>,
    /// Remarks on how the controller was run, for example without its webhooks.
    #[serde(default)]
    pub notes: Vec<String>,
    /// The duration in seconds.
    pub seconds: f64,
    /// The shards in this result, if there were shards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series: Option<Series>,
}

/// A violation of one rule, for one object or request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Finding {
    /// The rule's name, such as `same-end`.
    pub rule: String,
    /// The object or request concerned.
    pub about: String,
    /// A description of the violation.
    pub text: String,
    /// The fault that triggers the violation.
    pub when: String,
    /// The other plans that trigger the same violation.
    pub also: Vec<String>,
    /// The controller's log around the fault.
    pub log: Vec<String>,
    /// The command that reproduces the violation.
    pub repeat: String,
}

/// The result of running one plan.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct PlanResult {
    /// The plan, such as `1 crash-after POST pods #2`.
    pub plan: String,
    /// The outcome.
    pub outcome: Outcome,
    /// Whether the fault took effect.
    #[serde(default)]
    pub fault_injected: bool,
    /// The reason why the plan did not pass. Empty if it passed.
    pub text: String,
    /// The duration in seconds.
    pub seconds: f64,
}

/// The outcome of a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    /// The fault took effect, and no rule was violated.
    Pass,
    /// A rule was violated.
    Fail,
    /// The run proves nothing about the controller: the fault never took effect, or its effect could not be judged.
    Missed,
}

impl Report {
    /// Merges the report of another shard into this report.
    pub fn merge(&mut self, other: Self) {
        for finding in other.findings {
            match self.findings.iter_mut().find(|it| (&it.rule, &it.about) == (&finding.rule, &finding.about)) {
                Some(known) => known.also.extend(finding.also),
                None => self.findings.push(finding),
            }
        }
        self.unplanned |= other.unplanned;
        self.interrupted |= other.interrupted;
        self.tried.extend(other.tried);
        self.not_compared.extend(other.not_compared);
        self.not_compared.sort();
        self.not_compared.dedup();
        self.notes.extend(other.notes);
        self.notes.sort();
        self.notes.dedup();
        self.untried = self.untried.saturating_add(other.untried);
        self.seconds = self.seconds.max(other.seconds);
    }

    fn with_outcome(&self, outcome: Outcome) -> Vec<&PlanResult> {
        self.tried.iter().filter(|tried| tried.outcome == outcome).collect()
    }

    /// Returns whether the report proves nothing: there are no findings, and no plan passed or the run was interrupted.
    #[must_use]
    pub fn is_inconclusive(&self) -> bool {
        self.findings.is_empty() && (self.interrupted || self.with_outcome(Outcome::Pass).is_empty())
    }

    /// Formats the report for a terminal.
    #[must_use]
    pub fn text(&self) -> String {
        let mut lines: Vec<String> =
            self.findings.iter().map(|finding| format!("FAIL  {}\n", finding.describe())).collect();
        let [passed, failed, missed] = [Outcome::Pass, Outcome::Fail, Outcome::Missed].map(|it| self.with_outcome(it));
        let (unjudged, missed): (Vec<_>, Vec<_>) = missed.into_iter().partition(|it| it.fault_injected);
        for (label, plans) in [("MISSED", &missed), ("NOT JUDGED", &unjudged)] {
            let reasons = truncated(plans.iter().map(|it| format!("{}: {}", it.plan, it.text)));
            lines.extend(reasons.map(|reason| format!("{label}  {reason}")));
        }
        lines.extend(truncated(self.not_compared.iter().cloned()).map(|it| format!("NOT COMPARED  {it}")));
        lines.extend(self.notes.iter().map(|note| format!("NOTE  {}", note.replace('\n', "\n  "))));
        let mut counts = vec![format!("{} of {} plans pass", passed.len(), self.tried.len())];
        for (count, label) in [
            (failed.len(), "fail"),
            (missed.len(), "missed their fault points"),
            (unjudged.len(), "could not be judged"),
            (self.untried, "more were not run"),
        ] {
            counts.extend((count > 0).then(|| format!("{count} {label}")));
        }
        let counts = format!("{} ({:.0} s)", counts.join(", "), self.seconds);
        lines.push(match self.findings.len() {
            0 if self.interrupted => format!("INCONCLUSIVE: {INTERRUPTED}; {counts}"),
            0 if self.unplanned => {
                format!(
                    "INCONCLUSIVE: no fault plans because {} made no writes; pass objects for it to reconcile with -f",
                    self.program
                )
            }
            0 if passed.is_empty() => format!("INCONCLUSIVE: {counts}"),
            0 if self.untried > 0 => {
                format!("PARTIAL: {counts}; for a full result, raise or omit --time-limit and --plans")
            }
            0 => format!("PASS: {counts}"),
            1 if self.tried.is_empty() => "FAIL: no plan was run".to_owned(),
            1 => format!("FAIL: 1 finding; {counts}"),
            findings => format!("FAIL: {findings} findings; {counts}"),
        });
        lines.join("\n") + "\n"
    }

    /// Formats the report as JUnit XML, with one test case for each finding and each plan. `missing_shards` names the
    /// shards that a merged report lacks.
    #[must_use]
    pub fn junit(&self, missing_shards: Option<&str>) -> String {
        let case = |name: &str, seconds: f64, status| {
            let mut case = TestCase::new(name, status);
            case.set_classname("explore").set_time(junit::duration(seconds));
            case
        };
        let mut suite = TestSuite::new(&self.program);
        suite.set_time(junit::duration(self.seconds));
        for finding in &self.findings {
            let status = junit::non_success(NonSuccessKind::Failure, &finding.text, &finding.describe());
            suite.add_test_case(case(&format!("{} {}", finding.rule, finding.about), 0.0, status));
        }
        for PlanResult { plan, outcome, text, seconds, .. } in &self.tried {
            let status = match outcome {
                Outcome::Pass => TestCaseStatus::success(),
                Outcome::Fail => junit::non_success(NonSuccessKind::Failure, text, text),
                Outcome::Missed => {
                    let mut skipped = TestCaseStatus::skipped();
                    skipped.set_message(text);
                    skipped
                }
            };
            suite.add_test_case(case(plan, *seconds, status));
        }
        if self.untried > 0 {
            let mut skipped = TestCaseStatus::skipped();
            skipped.set_message(format!("the result is partial: {} more were not run", self.untried));
            suite.add_test_case(case("remaining plans", 0.0, skipped));
        }
        for (name, problem) in [("interruption", self.interrupted.then_some(INTERRUPTED)), ("shards", missing_shards)] {
            let status = problem.map(|text| junit::non_success(NonSuccessKind::Error, text, text));
            suite.add_test_cases(status.map(|status| case(name, 0.0, status)));
        }
        junit::to_xml(suite)
    }
}

impl Finding {
    fn describe(&self) -> String {
        let mut text = format!("{}: {}\n  when    {}", self.rule, self.text, self.when);
        let also: Vec<String> = truncated(self.also.iter().cloned()).collect();
        for (label, lines) in [("also", &also), ("log", &self.log), ("repeat", &vec![self.repeat.clone()])] {
            for (index, line) in lines.iter().enumerate() {
                // Writing to a string cannot fail.
                let _ = write!(text, "\n  {:<8}{line}", if index == 0 { label } else { "" });
            }
        }
        text
    }
}

/// Returns the first [`MAX_LISTED`] lines, followed by the number of omitted lines.
fn truncated(lines: impl ExactSizeIterator<Item = String>) -> impl Iterator<Item = String> {
    let more = lines.len().checked_sub(MAX_LISTED).filter(|more| *more > 0);
    lines.take(MAX_LISTED).chain(more.map(|more| format!("and {more} more")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema;

    fn shard(plan: &str, outcome: Outcome) -> Report {
        let [rule, about, text, when, repeat] = ["same-end", "Pod a", "a <b>", "then", "again"].map(str::to_owned);
        let finding = Finding { rule, about, text, when, also: Vec::new(), log: vec!["hello".to_owned()], repeat };
        let tried = vec![PlanResult {
            plan: plan.to_owned(),
            outcome,
            fault_injected: outcome != Outcome::Missed,
            text: "why".to_owned(),
            seconds: 1.0,
        }];
        Report {
            findings: (outcome == Outcome::Fail).then_some(finding).into_iter().collect(),
            tried,
            ..Report::default()
        }
    }

    #[test]
    fn merge_combines_shards_and_deduplicates_findings() {
        let mut report = shard("1 rewind", Outcome::Missed);
        assert!(report.is_inconclusive());
        for (plan, outcome) in [("2 rewind", Outcome::Fail), ("3 rewind", Outcome::Fail), ("4 rewind", Outcome::Pass)] {
            report.merge(shard(plan, outcome));
        }
        let expected = "FAIL  same-end: a <b>\n  when    then\n  log     hello\n  repeat  again\n\n\
                        MISSED  1 rewind: why\n\
                        FAIL: 1 finding; 1 of 4 plans pass, 2 fail, 1 missed their fault points (0 s)\n";
        assert_eq!(report.text(), expected);
        let xml = report.junit(None);
        assert!(xml.contains(r#"tests="5" skipped="1" errors="0" failures="3""#), "{xml}");
        assert!(xml.contains(r#"<failure message="a &lt;b&gt;">same-end: a &lt;b&gt;"#), "{xml}");
        assert!(xml.contains(r#"<failure message="why">why</failure>"#), "{xml}");
    }

    #[test]
    fn result_is_partial_if_plans_were_not_run() {
        for (untried, verdict, skipped) in [(0, "PASS: ", r#"skipped="0""#), (47, "PARTIAL: ", r#"skipped="1""#)] {
            let report = Report { untried, ..shard("1 rewind", Outcome::Pass) };
            assert!(report.text().starts_with(verdict) && report.junit(None).contains(skipped), "{}", report.text());
        }
    }

    #[test]
    fn json_schema_is_current() {
        let schema = schema::generate::<Report>("squall explore -o json", schemars::generate::Contract::Serialize);
        expect_test::expect_file![schema::path("explore-result.json")].assert_eq(&format!("{schema:#}\n"));
    }
}
