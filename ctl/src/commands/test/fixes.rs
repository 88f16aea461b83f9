//! `--fix` and `--diff`.

use squall_ctl_core::failure::Failure;
use squall_ctl_core::output::{line_error, text};
use squall_manifest_test::report::{FindingReport, Report, Verdict, visible};
use squall_manifest_test::{Edits, SecretValues};

use super::{INCONCLUSIVE, exit_code};
use crate::cli::{FailOn, TestArgs};

/// Makes or prints the edits if the flags ask for that. Returns the exit code of the test.
pub fn finish(args: &TestArgs, edits: &Edits, secrets: &SecretValues, mut report: Report) -> Result<u8, Failure> {
    if !args.fix && !args.diff {
        return Ok(exit_code(args, &report));
    }
    let failure = |error| Failure::error(visible(&format!("{error:#}"))).with_code(INCONCLUSIVE);
    let is_applied = |finding: &mut FindingReport| finding.fix.as_ref().is_some_and(|fix| fix.obstacle.is_none());
    let fixed = report.findings.extract_if(.., is_applied).count();
    let fixes = if fixed == 1 { "1 fix".to_owned() } else { format!("{fixed} fixes") };
    let errors = report.findings.iter().filter(|finding| finding.fails()).count();
    let left = if errors == 1 { "1 error left".to_owned() } else { format!("{errors} errors left") };
    if args.diff {
        text(&edits.diff(secrets).map_err(failure)?);
        report_obstacles(&report.findings);
        if report.verdict == Verdict::Inconclusive {
            line_error(&visible(&format!("{}: {}", report.verdict.label(), report.sentence)));
        }
        line_error(&format!("would apply {fixes}; {left}"));
        return Ok(match fixed {
            _ if args.fail_on == FailOn::Never => 0,
            0 if report.is_incomplete() => INCONCLUSIVE,
            0 => 0,
            _ => 1,
        });
    }
    let files = edits.write().map_err(failure)?;
    report_obstacles(&report.findings);
    let places = if files.is_empty() { String::new() } else { format!(" to {}", files.join(", ")) };
    line_error(&format!("applied {fixes}{places}; {left}"));
    if errors == 0 && report.verdict == Verdict::Fail {
        report.verdict = if report.is_incomplete() { Verdict::Inconclusive } else { Verdict::Pass };
    }
    Ok(exit_code(args, &report))
}

fn report_obstacles(findings: &[FindingReport]) {
    for finding in findings {
        if let Some(obstacle) = finding.fix.as_ref().and_then(|fix| fix.obstacle.as_ref()) {
            let subject = finding.workload.as_ref().unwrap_or(&finding.object);
            line_error(&visible(&format!("not fixed: {subject} in {} [{}]: {obstacle}", finding.target, finding.rule)));
        }
    }
}
