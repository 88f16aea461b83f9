//! `--fix` and `--diff`.

use std::os::unix::fs::FileTypeExt;

use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::{line_error, text};
use squall_manifest_test::report::{FindingReport, Report, Verdict, visible};
use squall_manifest_test::{Edits, SecretValues};

use super::INCONCLUSIVE;
use crate::cli::{FailOn, TestArgs};

/// Prints the edits as a patch. Returns the exit code of the test.
pub fn print_patch(args: &TestArgs, edits: &Edits, secrets: &SecretValues, report: &Report) -> Result<u8, Failure> {
    text(&edits.diff(secrets).map_err(|error| failure(&error))?);
    report_obstacles(report);
    if report.verdict == Verdict::Inconclusive {
        line_error(&visible(&format!("{}: {}", report.verdict.label(), report.sentence)));
    }
    line_error(&format!("would apply {}; {}", count_fixes(report), count_errors_left(report)));
    Ok(match report.findings.iter().any(is_applied) {
        _ if args.fail_on == FailOn::Never => 0,
        true => 1,
        false if report.is_incomplete() => INCONCLUSIVE,
        false => 0,
    })
}

/// Makes the edits, and returns the files that they have changed.
pub fn apply(edits: &Edits) -> Result<Vec<String>, Failure> {
    edits.write().map_err(|error| failure(&error))
}

/// Says what [`apply`] has done.
pub fn print_summary(report: &Report, files: &[String]) {
    report_obstacles(report);
    line_error(&match files {
        [] => format!("applied {}; {}", count_fixes(report), count_errors_left(report)),
        _ => format!("applied {} to {}; testing again", count_fixes(report), files.join(", ")),
    });
}

/// Fails if a second test would not get the same input as the first.
pub fn check_repeatable(args: &TestArgs) -> Result<(), Failure> {
    let change = &args.change;
    let inputs = [&args.paths, &args.filename, &args.values, &args.crds, &change.from, &change.from_values];
    let pipe = inputs.into_iter().flatten().find(|path| path.metadata().is_ok_and(|it| it.file_type().is_fifo()));
    pipe.map_or(Ok(()), |path| {
        let text =
            format!("the pipe {} cannot be read again; run the test without --fix for a verdict", path.display());
        Err(Failure::error(visible(&text)).with_code(INCONCLUSIVE))
    })
}

fn failure(error: &anyhow::Error) -> Failure {
    Failure::error(visible(&format!("{error:#}"))).with_code(INCONCLUSIVE)
}

fn is_applied(finding: &FindingReport) -> bool {
    finding.fix.as_ref().is_some_and(|fix| fix.obstacle.is_none())
}

fn count_fixes(report: &Report) -> String {
    match report.findings.iter().filter(|finding| is_applied(finding)).count() {
        1 => "1 fix".to_owned(),
        fixes => format!("{fixes} fixes"),
    }
}

fn count_errors_left(report: &Report) -> String {
    match report.findings.iter().filter(|finding| finding.fails() && !is_applied(finding)).count() {
        1 => "1 error left".to_owned(),
        errors => format!("{errors} errors left"),
    }
}

fn report_obstacles(report: &Report) {
    for finding in &report.findings {
        if let Some(obstacle) = finding.fix.as_ref().and_then(|fix| fix.obstacle.as_ref()) {
            let subject = finding.workload.as_ref().unwrap_or(&finding.object);
            line_error(&visible(&format!("not fixed: {subject} in {} [{}]: {obstacle}", finding.target, finding.rule)));
        }
    }
}
