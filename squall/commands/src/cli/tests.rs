//! Tests the help texts of the full command line.

use std::collections::BTreeSet;
use std::process::Command as Process;

use clap::Command;
use squall_cluster::{Programs, own_name};

/// Returns the definition of all commands.
pub fn command() -> Command {
    squall_ctl_commands::cli::command(Some(&crate::EXTENSION))
}

#[test]
fn short_help_of_test_fits_one_screen_and_shows_existing_flags() {
    let help = |flag| command().try_get_matches_from([own_name(), "test", flag]).unwrap_err().to_string();
    let (short, long) = (help("-h"), help("--help"));
    assert!(short.lines().count() < 24 && short.lines().all(|line| line.len() <= 80), "{short}");
    assert!(short.find("Examples:").unwrap() < short.find("Usage:").unwrap());
    let options = long.split_once("Usage:").unwrap().1;
    for flag in short.split_whitespace().filter(|word| word.starts_with("--")).chain(["--kubeconfig"]) {
        assert!(options.split_whitespace().any(|word| word == flag), "{flag}");
    }
}

/// The environment variable that makes the test act as the `squall` binary instead of `ctl`. The test sets it when
/// it reruns itself in a child process.
const MULTI_CALL_ENV: &str = "SQUALL_HELP_AS_ONE";
/// The names under which the CLI is installed.
const BINARY_NAMES: [&str; 2] = ["ctl", "squall"];

/// The binary name cannot change while a process runs, so this test starts a second process to check the other
/// name.
#[test]
fn help_mentions_only_invoked_binary_name() {
    if std::env::var_os(MULTI_CALL_ENV).is_some() {
        Programs::are_this_one();
        assert_eq!(own_name(), "squall");
    } else {
        let test_name = "cli::tests::help_mentions_only_invoked_binary_name";
        let mut child = Process::new(std::env::current_exe().unwrap());
        let output = child.args(["--exact", test_name]).env(MULTI_CALL_ENV, "1").output().unwrap();
        let stdout = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && stdout.contains("1 passed"), "{stdout}");
    }
    let mut command = command();
    command.build();
    check(&mut command);
}

fn check(command: &mut Command) {
    let help = command.render_long_help().to_string();
    // The list of components names `ctl` in every binary.
    let help = help.split_once("\nComponents ").map_or(help.as_str(), |(before, _)| before);
    let is_word_char = |c: char| c.is_alphanumeric() || "-_/.:=".contains(c);
    let mentioned: BTreeSet<&str> =
        help.split(|c| !is_word_char(c)).filter(|word| BINARY_NAMES.contains(word)).collect();
    assert_eq!(mentioned, BTreeSet::from([own_name()]), "{help}");
    command.get_subcommands_mut().for_each(check);
}
