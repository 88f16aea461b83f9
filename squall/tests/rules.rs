//! Tests the rules of `squall test` with their cases: whole manifests that run through the real binary and the real
//! simulation. `CONTRIBUTING.md` describes how to write a case.
//!
//! Each case is a test with the name `RULE/CASE`: `cargo test --test rules pre-stop/no-hook`.

use std::process::ExitCode;

use anyhow::ensure;
use libtest_mimic::{Arguments, Completion, Failed, Trial};
use squall_tests::{Ctl, require_for};
use squall_tool_tests::{Case, RULES_DIR, Run, has_helm, snapshot};

/// The most lines that a near miss may remove from and add to a failing case. One small object fits.
const MAX_NEAR_MISS_LINES: usize = 8;

fn main() -> anyhow::Result<ExitCode> {
    let mut tests: Vec<Trial> = Case::all()?.into_iter().map(test_of).collect();
    tests.push(Trial::test("each_rule_has_a_failing_case_and_a_near_miss", || {
        block_on(each_rule_has_a_failing_case_and_a_near_miss())
    }));
    Ok(libtest_mimic::run(&Arguments::from_args(), tests).exit_code())
}

fn test_of(case: Case) -> Trial {
    Trial::ignorable_test(case.id.clone(), move || {
        if case.is_chart() && !require_for(&case.id, "Helm", has_helm()) {
            return Ok(Completion::ignored_with("needs Helm"));
        }
        block_on(check(&case)).map(|()| Completion::Completed)
    })
}

fn block_on(test: impl Future<Output = anyhow::Result<()>>) -> Result<(), Failed> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(test).map_err(|error| format!("{error:#}").into())
}

async fn each_rule_has_a_failing_case_and_a_near_miss() -> anyhow::Result<()> {
    let (rules, cases) = (rules().await?, Case::all()?);
    let mut problems = Vec::new();
    for case in cases.iter().filter(|case| !rules.contains(&case.rule)) {
        problems.push(format!("{}: no rule is named {}", case.id, case.rule));
    }
    for rule in &rules {
        let (failing, passing): (Vec<&Case>, Vec<&Case>) =
            cases.iter().filter(|case| case.rule == *rule).partition(|case| case.severity.is_some());
        let is_near_miss = |case: &&Case| {
            failing.iter().any(|other| other.flags == case.flags && other.distance(case) <= MAX_NEAR_MISS_LINES)
        };
        if failing.is_empty() {
            problems.push(format!("{rule} needs a failing case in {RULES_DIR}/{}/cases", rule.replace('-', "_")));
        } else if !passing.iter().any(is_near_miss) {
            problems.push(format!(
                "{rule} needs a near miss: a case with `# expect: none` and the flags of a failing case, whose diff \
                 from that case has at most {MAX_NEAR_MISS_LINES} lines"
            ));
        }
    }
    ensure!(problems.is_empty(), "{}", problems.join("\n"));
    Ok(())
}

/// Runs a case. The header is checked first, so that `UPDATE_EXPECT` cannot record a result that contradicts it.
async fn check(case: &Case) -> anyhow::Result<()> {
    let run = case.run("simulation").await?;
    let actual = snapshot::render(case, &run)?;
    check_header(case, &run).map_err(|error| anyhow::anyhow!("{error}\n{actual}"))?;
    snapshot::compare(&case.snapshot, &actual)
}

fn check_header(case: &Case, run: &Run) -> anyhow::Result<()> {
    let mut own = run.list("findings").filter(|finding| finding["rule"] == case.rule);
    match &case.severity {
        Some(severity) => {
            ensure!(own.any(|finding| finding["severity"] == *severity), "the rule reports no {severity}");
        }
        None => ensure!(own.next().is_none(), "the rule must not fire"),
    }
    // A case must not be silent because it was not tested, or because another mistake hides the rule.
    let (verdict, exit_code) = if case.severity.as_deref() == Some("error") { ("fail", 1) } else { ("pass", 0) };
    ensure!(
        run.report["verdict"] == verdict && run.exit_code == exit_code,
        "expected the verdict {verdict} and the exit code {exit_code}, but got the exit code {}: {}",
        run.exit_code,
        run.report["sentence"],
    );
    Ok(())
}

/// Returns the identifiers of all rules that the binary has.
async fn rules() -> anyhow::Result<Vec<String>> {
    let dir = tempfile::tempdir()?;
    let list = Ctl::in_dir(dir.path())?.succeed("test --explain rules").await?.stdout;
    Ok(list.lines().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect())
}
