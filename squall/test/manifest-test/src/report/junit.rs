//! The report as JUnit XML: a test case for each workload and check.

use std::time::Duration;

use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use squall_lab::report::junit::{non_success, to_xml};

use super::containers;
use super::data::{FindingReport, Report, Verdict, WorkloadReport};
use super::text::explanation;

/// Returns the report as JUnit XML.
#[must_use]
pub fn junit(report: &Report) -> String {
    let mut suite = TestSuite::new("squall test");
    suite.set_time(Duration::try_from_secs_f64(report.seconds).unwrap_or_default());
    suite.add_properties(report.method.iter().map(|method| ("method", method.as_str())));
    suite.add_properties(containers::remarks(report).map(|remark| (remark.label.to_lowercase(), remark.one_line())));
    let class = |target: &str, title: &str| {
        if report.targets.len() > 1 { format!("{target}: {title}") } else { title.to_owned() }
    };
    for workload in &report.workloads {
        let workload_findings: Vec<&FindingReport> =
            report.findings.iter().filter(|finding| finding.is_open() && is_about(finding, workload)).collect();
        let class = class(&workload.target, &workload.title);
        for row in &workload.rows {
            let findings: Vec<&FindingReport> =
                workload_findings.iter().copied().filter(|finding| finding.checks.contains(&row.check)).collect();
            let mut case = findings_case(&class, row.title, &findings);
            case.add_properties((row.requests > 0).then(|| ("failed".to_owned(), row.impact())));
            suite.add_test_case(case);
        }
        // Findings from static analysis belong to no check.
        let others: Vec<&FindingReport> = workload_findings
            .iter()
            .copied()
            .filter(|finding| workload.rows.iter().all(|row| !finding.checks.contains(&row.check)))
            .collect();
        suite.add_test_cases((!others.is_empty()).then(|| findings_case(&class, "works", &others)));
    }
    let is_listed = |finding: &FindingReport| report.workloads.iter().any(|workload| is_about(finding, workload));
    for finding in report.findings.iter().filter(|finding| finding.is_open() && !is_listed(finding)) {
        suite.add_test_case(findings_case("manifests", &format!("{}:{}", finding.file, finding.line), &[finding]));
    }
    for skipped in &report.skipped {
        let mut status = TestCaseStatus::skipped();
        status
            .set_message(&skipped.reason)
            .set_description(format!("{}:{}: {}", skipped.file, skipped.line, skipped.reason));
        suite.add_test_case(case("not tested", &skipped.what, status));
    }
    if report.verdict == Verdict::Inconclusive || !report.warnings.is_empty() {
        let body = [report.sentence.clone()].into_iter().chain(report.warnings.clone()).collect::<Vec<_>>().join("\n");
        suite.add_test_case(case("squall", "machine", non_success(NonSuccessKind::Error, &report.sentence, &body)));
    }
    to_xml(suite)
}

fn is_about(finding: &FindingReport, workload: &WorkloadReport) -> bool {
    finding.target == workload.target && finding.workload.as_ref() == Some(&workload.title)
}

/// Returns a test case that fails if any of the findings fails the test. Advice goes to `system-out`.
fn findings_case(class: &str, name: &str, findings: &[&FindingReport]) -> TestCase {
    let describe = |finding: &&FindingReport| {
        format!("{}  {} [{}]\n{}\n", finding.label(), finding.headline(), finding.rule, explanation(finding).join("\n"))
    };
    let body = findings.iter().map(describe).collect::<Vec<_>>().join("\n");
    if let Some(first) = findings.iter().find(|finding| finding.fails()) {
        return case(class, name, non_success(NonSuccessKind::Failure, &first.message, &body));
    }
    let mut case = case(class, name, TestCaseStatus::success());
    if !body.is_empty() {
        case.set_system_out(body);
    }
    case
}

fn case(class: &str, name: &str, status: TestCaseStatus) -> TestCase {
    let mut case = TestCase::new(name, status);
    case.set_classname(class);
    case
}
