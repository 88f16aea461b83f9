//! Waits for a `squall` command to exit, and distinguishes a timeout from other failures.
//!
//! As with kubectl, the exit code is 1 in both cases. Only the error message tells them apart.

use anyhow::bail;
use squall_cluster::ClientProcess;
use squall_platform::time::Instant;

use super::arm_state::{TimeLimitExceeded, ToleratedFailure};
use crate::scenario::Exit;

/// The phrases with which kubectl and Kubernetes report a timeout. Squall reproduces their messages exactly.
const KUBERNETES_TIMEOUT_PHRASES: [&str; 4] =
    ["timed out", "deadline", "did not complete within", "Unable to connect to the server"];

/// Waits for a command to exit and checks its exit code.
pub async fn wait_for_exit(mut process: ClientProcess, line: &str, expected: Exit) -> anyhow::Result<()> {
    let start = Instant::now();
    let code = loop {
        match process.ended()? {
            Some(code) => break code,
            None => process.exited().await,
        }
    };
    let is_expected = match expected {
        Exit::Success | Exit::Any => code == 0,
        Exit::Failure => code != 0,
    };
    if is_expected {
        return Ok(());
    }
    // A usage error ends with a hint.
    let last = process.error_line().filter(|_| code == 2).unwrap_or_else(|| process.failure_line());
    let text = format!("{line} exited with {code}: {last}");
    if expected == Exit::Any {
        return Err(ToleratedFailure(text).into());
    }
    if reports_timeout(&last) { Err(TimeLimitExceeded { text, limit: start.elapsed() }.into()) } else { bail!(text) }
}

/// Returns whether the `state` that fails a condition is that a background command has timed out. `exits` describe how
/// such commands have ended.
pub fn shows_timeout(state: &str, exits: impl IntoIterator<Item = String>) -> bool {
    exits.into_iter().any(|exit| state.contains(&exit) && reports_timeout(&exit))
}

/// Returns whether the error of a failed command reports a timeout.
fn reports_timeout(line: &str) -> bool {
    // Take the message from the client's error type, so that this check still works if the message is reworded.
    let no_response =
        squall_client::Error::Unreachable { endpoints: Vec::new(), reason: String::new(), refused: false };
    // Apiservers lose their quorum when their heartbeats time out.
    let own_messages = [no_response.to_string(), squall_api::Error::no_quorum().to_string()];
    KUBERNETES_TIMEOUT_PHRASES
        .into_iter()
        .chain(own_messages.iter().map(String::as_str))
        .any(|text| line.contains(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_are_distinguished_from_other_failures() {
        let reason = "connection reset".to_owned();
        let unreachable = squall_client::Error::Unreachable { endpoints: Vec::new(), reason, refused: false };
        assert!(reports_timeout(&format!("error: {unreachable}")));
        assert!(reports_timeout("error: timed out waiting for the condition"));
        assert!(reports_timeout("error: deployment \"web\" exceeded its progress deadline"));
        assert!(reports_timeout(&format!("Error from server: {}", squall_api::Error::no_quorum().status.message)));
        assert!(!reports_timeout("Error from server (NotFound): deployments.apps \"web\" not found"));
    }

    #[test]
    fn only_the_command_that_fails_a_condition_can_make_it_a_timeout() {
        let late = "exited with 1: Unable to connect to the server: no response in time";
        let wrong = "exited with 1: error: no such controller";
        for (state, is_timeout) in [
            (format!("one {late}"), true),
            (format!("other {wrong}"), false),
            ("a request timed out".to_owned(), false),
        ] {
            assert_eq!(shows_timeout(&state, [late, wrong].map(str::to_owned)), is_timeout, "{state}");
        }
    }
}
