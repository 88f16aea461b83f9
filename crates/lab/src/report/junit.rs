//! Writes JUnit XML. [`junit`] builds a test suite from scenario runs. [`to_xml`] serializes a test suite, and is also
//! used by other commands.

use std::time::Duration;

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use squall_referee::verdict::Outcome;

use super::Summary;

/// Returns all runs as one suite, with one test case for each scenario.
#[must_use]
pub fn junit(runs: &[Summary]) -> String {
    let mut suite = TestSuite::new("squall");
    suite.set_time(duration(runs.iter().map(|run| run.seconds).sum()));
    suite.add_test_cases(runs.iter().map(test_case));
    to_xml(suite)
}

/// Returns an XML document whose root element is `<testsuite>`. ANSI escapes and characters that XML forbids are
/// removed.
#[must_use]
pub fn to_xml(suite: TestSuite) -> String {
    let mut report = Report::unnamed();
    report.add_test_suite(suite);
    // Serializing to memory cannot fail.
    let document = report.to_string().unwrap_or_default();
    // quick-junit always wraps suites in `<testsuites>`, but readers of our reports expect the suite at the root.
    // The search finds only tags, because `<` is escaped in text and attributes.
    let start = document.find("<testsuite ").unwrap_or(0);
    let end = document.rfind("</testsuites>").unwrap_or(document.len());
    // quick-junit removes control characters, but not these two, which XML also forbids.
    let element = document[start..end].trim_end().replace(['\u{fffe}', '\u{ffff}'], "");
    format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{element}\n")
}

/// Returns the status of a failed test case. Both a message and a body are set, because some CI systems show only one
/// of them.
#[must_use]
pub fn non_success(kind: NonSuccessKind, message: &str, body: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    status.set_message(message).set_description(body);
    status
}

/// Converts seconds from a result file. A negative or oversized number counts as zero.
pub fn duration(seconds: f64) -> Duration {
    Duration::try_from_secs_f64(seconds).unwrap_or_default()
}

fn test_case(run: &Summary) -> TestCase {
    let reasons: Vec<String> =
        run.reasons.iter().map(|reason| format!("{}: {}", reason.outcome, reason.text)).collect();
    let message = reasons.first().map_or("", String::as_str);
    let body = reasons.join("\n");
    let status = match run.outcome {
        Outcome::Pass | Outcome::Degraded => TestCaseStatus::success(),
        Outcome::Fail => non_success(NonSuccessKind::Failure, message, &body),
        Outcome::Inconclusive => non_success(NonSuccessKind::Error, message, &body),
    };
    let mut case = TestCase::new(&run.scenario, status);
    case.set_classname("chaos").set_time(duration(run.seconds));
    if run.outcome == Outcome::Degraded {
        // No requirement was violated, so report the reasons as output only.
        case.set_system_out(body);
    }
    case
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_is_the_suite_and_text_is_escaped() {
        let status = non_success(NonSuccessKind::Failure, "a \"b\"\u{1b}[31m\0\u{ffff}", "fix:\n  </testsuites> & c");
        let mut suite = TestSuite::new("<testsuite >");
        suite.add_test_case(TestCase::new("web", status));
        let expected = r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="&lt;testsuite &gt;" tests="1" skipped="0" errors="0" failures="1">
        <testcase name="web">
            <failure message="a &quot;b&quot;">fix:
  &lt;/testsuites&gt; &amp; c</failure>
        </testcase>
    </testsuite>
"#;
        assert_eq!(to_xml(suite), expected);
    }

    #[test]
    fn no_runs_give_an_empty_suite() {
        let expected = r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="squall" tests="0" skipped="0" errors="0" failures="0" time="0.000"/>
"#;
        assert_eq!(junit(&[]), expected);
    }
}
