//! The top-level help: commands to get started, followed by all commands grouped by purpose.

use std::fmt::Write;

use clap::{Command, CommandFactory};
use squall_cluster::own_name;

use super::Cli;

/// The commands to get started with, without the binary name.
const FIRST: [(&str, &str); 3] = [
    ("demo", "run a rollout under load, crash both leaders, and check the result"),
    ("cluster up --detach", "start a cluster in the background, with its data in .squall"),
    ("create -f examples/chapter/kubia-deployment-and-service-v1.yaml", "deploy an app"),
];

/// All commands, grouped by purpose.
const GROUPS: [(&str, &[&str]); 7] = [
    ("Test and observe", &["demo", "test", "explore", "envtest", "ui", "watch", "chaos", "fault", "soak", "bench"]),
    ("Manage the cluster", &["cluster", "snapshot"]),
    (
        "Read objects",
        &["get", "describe", "history", "why", "events", "logs", "top", "wait", "diff", "explain", "api-resources"],
    ),
    (
        "Change objects",
        &[
            "create",
            "apply",
            "replace",
            "edit",
            "patch",
            "delete",
            "run",
            "expose",
            "scale",
            "autoscale",
            "set",
            "label",
            "annotate",
        ],
    ),
    ("Rollouts", &["rollout", "rolling-update"]),
    ("Nodes", &["cordon", "uncordon", "drain", "taint"]),
    ("Other", &["auth", "config", "version", "completion", "help"]),
];

/// Returns the clap command, with a help template that groups the subcommands.
pub fn command() -> Command {
    let mut command = Cli::command();
    // Building adds clap's `help` subcommand.
    command.build();
    let template = template(&command);
    Cli::command().help_template(template)
}

fn template(command: &Command) -> String {
    let styles = command.get_styles();
    let (header, literal) = (styles.get_header(), styles.get_literal());
    let width = GROUPS.iter().flat_map(|(_, names)| *names).map(|name| name.len()).max().unwrap_or(0);
    let mut text = format!("{{about-with-newline}}\n{header}Getting started:{header:#}\n");
    for (line, about) in FIRST {
        writeln!(text, "  {literal}{} {line}{literal:#}\n      {about}", own_name()).unwrap_or_default();
    }
    text.push_str("\n{usage-heading} {usage}\n\n");
    for (heading, names) in GROUPS {
        writeln!(text, "{header}{heading}:{header:#}").unwrap_or_default();
        for name in names {
            let about = command.find_subcommand(name).and_then(Command::get_about);
            let about = about.map(ToString::to_string).unwrap_or_default();
            writeln!(text, "  {literal}{name:width$}{literal:#}  {about}").unwrap_or_default();
        }
        text.push('\n');
    }
    text + &format!("{header}Options:{header:#}\n{{options}}{{after-help}}")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::process::Command as Process;

    use squall_cluster::Programs;

    use super::*;

    #[test]
    fn every_command_is_in_one_group_and_fits_its_line() {
        let mut own = Cli::command();
        own.build();
        let known: BTreeSet<&str> =
            own.get_subcommands().filter(|one| !one.is_hide_set()).map(Command::get_name).collect();
        let grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        assert_eq!(grouped.iter().copied().collect::<BTreeSet<_>>(), known);
        assert_eq!(grouped.len(), known.len(), "a command is listed twice");
        let help = command().render_help().to_string();
        for line in help.lines() {
            assert!(line.chars().count() <= 100, "{line:?} is longer than 100 columns");
        }
    }

    #[test]
    fn the_first_commands_are_commands() {
        for (line, _) in FIRST {
            command().try_get_matches_from([own_name()].into_iter().chain(line.split(' '))).unwrap();
        }
    }

    /// Set in the child process that runs as the multi-call `squall` binary.
    const AS_ONE: &str = "SQUALL_HELP_AS_ONE";
    /// The names that the CLI can be invoked by.
    const NAMES: [&str; 2] = ["ctl", "squall"];

    /// The binary name is fixed for the life of a process, so this test runs once per name in separate processes.
    #[test]
    fn help_has_the_name_by_which_the_program_is_called_and_no_other() {
        if std::env::var_os(AS_ONE).is_some() {
            Programs::are_this_one();
            assert_eq!(own_name(), "squall");
        } else {
            let own = "cli::help::tests::help_mentions_only_invoked_binary_name";
            let mut again = Process::new(std::env::current_exe().unwrap());
            let output = again.args(["--exact", own]).env(AS_ONE, "1").output().unwrap();
            let said = String::from_utf8_lossy(&output.stdout);
            assert!(output.status.success() && said.contains("1 passed"), "{said}");
        }
        let mut command = command();
        command.build();
        check(&mut command);
    }

    fn check(command: &mut Command) {
        let help = command.render_long_help().to_string();
        let is_part = |c: char| c.is_alphanumeric() || "-_/.:=".contains(c);
        let named: BTreeSet<&str> = help.split(|c| !is_part(c)).filter(|word| NAMES.contains(word)).collect();
        assert_eq!(named, BTreeSet::from([own_name()]), "{help}");
        command.get_subcommands_mut().for_each(check);
    }
}
