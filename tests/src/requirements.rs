//! Decides what happens to a test that needs a tool or a permission that this machine lacks. In CI the test fails.
//! Elsewhere it is skipped, and the skip is reported.

use std::fs::File;
use std::io::Write;

/// The environment variable that names the file in which `./check` collects the skipped tests.
const SKIPPED_FILE_VARIABLE: &str = "SQUALL_SKIPPED";

/// Returns whether the current test can run. The test must return if it cannot.
///
/// `what` names the tool or permission that the test needs. Call this on the test's own thread, because the name of the
/// thread identifies the test.
///
/// # Panics
///
/// Panics if the requirement is not met and `.ci/run` has set `SQUALL_NO_SKIP`, or if the skip cannot be recorded.
#[must_use]
pub fn require(what: &str, is_available: bool) -> bool {
    require_for(std::thread::current().name().unwrap_or("unnamed test"), what, is_available)
}

/// Calls [`require`] for the namespaces that the program of `explore` or of a `run` step needs.
#[must_use]
pub fn require_namespaces() -> bool {
    let tried = std::process::Command::new("unshare").args(["--map-root-user", "--net", "true"]).status();
    require("user namespaces", tried.is_ok_and(|status| status.success()))
}

/// Like [`require`], for a test whose thread does not have its name.
#[must_use]
#[expect(clippy::panic, reason = "a panic fails the calling test")]
pub fn require_for(test: &str, what: &str, is_available: bool) -> bool {
    let environment = if std::env::var_os("SQUALL_NO_SKIP").is_some() { Environment::Ci } else { Environment::Local };
    let missing = (!is_available).then_some(what);
    match decide(test, missing, environment) {
        Decision::Run => true,
        Decision::Fail(message) => panic!("{message}"),
        Decision::Skip(line) => {
            report_skip(&line).unwrap_or_else(|error| panic!("recording the skip {line:?}: {error}"));
            false
        }
    }
}

/// Calls [`require`] to check that `found` is `Some`, and returns `found`. `what` names the tool that was searched for.
#[must_use]
pub fn require_some<T>(what: &str, found: Option<T>) -> Option<T> {
    if require(what, found.is_some()) { found } else { None }
}

/// Where the tests run.
#[derive(Debug, Clone, Copy)]
enum Environment {
    Ci,
    Local,
}

/// What happens to a test.
#[derive(Debug, PartialEq, Eq)]
enum Decision {
    Run,
    /// The test is skipped, and this line is reported.
    Skip(String),
    /// The test fails with this message.
    Fail(String),
}

fn decide(test: &str, missing: Option<&str>, environment: Environment) -> Decision {
    match (missing, environment) {
        (None, _) => Decision::Run,
        (Some(what), Environment::Local) => Decision::Skip(format!("{test}: needs {what}")),
        (Some(what), Environment::Ci) => Decision::Fail(format!("{test}: needs {what}, and CI must not skip tests")),
    }
}

fn report_skip(line: &str) -> std::io::Result<()> {
    // Each line is a single write, so that the lines of concurrent tests do not interleave.
    if let Some(path) = std::env::var_os(SKIPPED_FILE_VARIABLE) {
        File::options().create(true).append(true).open(path)?.write_all(format!("{line}\n").as_bytes())?;
    }
    // libtest captures `eprintln!` and hides it when the test passes. It does not capture direct writes.
    std::io::stderr().write_all(format!("skipped {line}\n").as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_runs_when_nothing_is_missing() {
        assert_eq!(decide("chart", None, Environment::Local), Decision::Run);
        assert_eq!(decide("chart", None, Environment::Ci), Decision::Run);
    }

    #[test]
    fn missing_tool_skips_the_test_locally() {
        assert_eq!(decide("chart", Some("Helm"), Environment::Local), Decision::Skip("chart: needs Helm".to_owned()));
    }

    #[test]
    fn missing_tool_fails_the_test_in_ci() {
        let message = "chart: needs Helm, and CI must not skip tests".to_owned();
        assert_eq!(decide("chart", Some("Helm"), Environment::Ci), Decision::Fail(message));
    }
}
