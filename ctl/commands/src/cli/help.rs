//! The top-level help: commands to get started, followed by all commands grouped by purpose. Also the short
//! help of `squall test`.

use std::fmt::Write;
use std::sync::LazyLock;

use clap::{Arg, ArgAction, Command};
use squall_cluster::own_name;
use squall_lab::help::examples;

use super::extension::Extension;
use super::scope::hide_unused_flags;
use super::tools::{definition, not_in_this_build};

/// Examples for the main jobs, without the binary name.
const GETTING_STARTED: [(&str, &str); 4] = [
    ("demo", "kill leaders and cut off clients during updates"),
    ("cluster up", "start a cluster to break by hand"),
    ("test .", "test what users will see when you deploy"),
    ("why deployment/web", "explain what is stuck, on any cluster"),
];

/// Squall's own commands, grouped by purpose.
const GROUPS: [(&str, &[&str]); 3] = [
    ("Run a cluster and break it", &["demo", "cluster", "fault", "chaos", "ui", "watch", "history"]),
    ("Test manifests, rollouts and controllers", &["test", "why", "explore", "envtest"]),
    ("More tools", &["grpc", "snapshot", "image", "doctor", "link", "soak", "bench"]),
];

/// The programs of a cluster.
const COMPONENTS: [(&str, &str); 4] = [
    ("apiserver", "The Raft-replicated store and its gRPC and REST API"),
    ("controller-manager", "The controllers and the scheduler"),
    ("kubelet-sim", "A simulated node, which runs and probes pods"),
    ("ctl", "The client, with all the commands above"),
];

/// The commands that kubectl has too. They are listed without descriptions.
const KUBECTL_GROUPS: [(&str, &[&str]); 6] = [
    ("Read", &["get", "describe", "events", "logs", "top", "wait", "diff", "explain"]),
    ("Create", &["create", "apply", "run", "expose", "autoscale"]),
    ("Change", &["replace", "edit", "patch", "delete", "scale", "set", "label", "annotate"]),
    ("Rollouts", &["rollout", "rolling-update"]),
    ("Nodes", &["cordon", "uncordon", "drain", "taint"]),
    ("Other", &["api-resources", "auth", "config", "version", "completion", "help"]),
];

/// The end of the long help of `squall test`.
pub const TEST_DESCRIPTION: &str = "\
    Deploys the manifests to temporary clusters and sends requests to their Services during rollouts, node drains and \
    failovers. Each proposed fix is verified by running the check again.\n\n\
    Exit codes: 0 if no errors were found, 1 if errors were found, 2 for invalid usage, 4 if there is no verdict (no \
    workload was tested, the test was interrupted, or this machine could not run it).";

/// The examples of `squall test`.
pub const TEST_EXAMPLES: [&str; 4] = [
    "test .                       test every chart, overlay and manifest",
    "test . --base origin/main    test the upgrade that this branch makes",
    "test . --fix                 make the verified fixes in your files",
    "test ./chart --values prod.yaml --set image.tag=v2",
];

/// The flags that `squall test -h` shows.
const COMMON_TEST_FLAGS: [(&str, &str); 8] = [
    ("--only <CHECK>", "Run only these checks, like rollout,drain"),
    ("--explain [<NAME>]", "Describe a check or a rule"),
    ("--verbose", "Also show advice, every check and the assumptions"),
    ("--diff", "Print the fixes as a patch"),
    ("--report <FILE>", "Write an HTML report with timelines and the call graph"),
    ("--output <FORMAT>", "Print json, markdown, junit or sarif"),
    ("--baseline <FILE>", "Accept the findings that you already have"),
    ("--init", "Write the project file squall.yaml"),
];

/// The clap command without the help template and the arguments of the tools, built once.
pub static DEFINITION: LazyLock<Command> = LazyLock::new(|| definition(None));

/// Returns the clap command, with a help template that groups the subcommands.
pub fn command(extension: Option<&Extension>) -> Command {
    let mut command = definition(extension);
    // Building adds clap's `help` subcommand.
    command.build();
    let template = template(&command, extension);
    let shorten = |subcommand: Command| {
        if subcommand.get_name() == "test" && extension.is_some() { with_short_help(subcommand) } else { subcommand }
    };
    hide_unused_flags(definition(extension)).help_template(template).mut_subcommands(shorten)
}

/// Returns whether kubectl has a top-level command with this name too.
pub fn is_kubectl_command(name: &str) -> bool {
    KUBECTL_GROUPS.iter().any(|(_, names)| names.contains(&name))
}

/// Puts the examples of `test` first, and makes its `-h` fit on one screen.
fn with_short_help(test: Command) -> Command {
    let (header, literal) = (*test.get_styles().get_header(), *test.get_styles().get_literal());
    let flags = COMMON_TEST_FLAGS.map(|(flag, about)| format!("  {literal}{flag:18}{literal:#}  {about}\n")).concat();
    let short = format!(
        "{header}Common options{header:#} (--help lists all):\n{flags}\n\
         Exit codes: 0 no errors, 1 errors, 2 invalid usage, 4 no verdict."
    );
    // clap adds `--help` too late to hide it, unless the command already has it.
    test.disable_help_flag(true)
        .arg(Arg::new("help").short('h').long("help").action(ArgAction::Help).help("Print help (-h for a summary)"))
        .mut_args(|arg| arg.hide_short_help(true))
        .before_help(examples(&TEST_EXAMPLES))
        .after_help(short)
        .after_long_help(TEST_DESCRIPTION)
        .help_template("{about}\n\n{before-help}{usage-heading} {usage}\n{all-args}{after-help}")
}

fn template(command: &Command, extension: Option<&Extension>) -> String {
    let has_tools = extension.is_some();
    let styles = command.get_styles();
    let header = styles.get_header();
    let literal = styles.get_literal();
    let width = GROUPS.iter().flat_map(|(_, names)| *names).map(|name| name.len()).max().unwrap_or(0);
    let mut text = format!("{{about-with-newline}}\n{header}Getting started:{header:#}\n");
    for (line, about) in GETTING_STARTED.into_iter().filter(|(line, _)| has_tools || !line.starts_with("test")) {
        // Only the full build reads other clusters.
        let about = if has_tools { about } else { about.trim_end_matches(", on any cluster") };
        writeln!(text, "  {literal}{} {line:18}{literal:#}  {about}", own_name()).unwrap_or_default();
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
    writeln!(text, "{header}Work with objects, as in kubectl:{header:#}").unwrap_or_default();
    for (heading, names) in KUBECTL_GROUPS {
        writeln!(text, "  {heading:width$}  {literal}{}{literal:#}", names.join(", ")).unwrap_or_default();
    }
    writeln!(text, "\n{header}Components{header:#} (separate binaries, or \"{} NAME\"):", own_name())
        .unwrap_or_default();
    for (name, about) in COMPONENTS {
        writeln!(text, "  {literal}{name:18}{literal:#}  {about}").unwrap_or_default();
    }
    if !has_tools {
        writeln!(text, "\n{}", not_in_this_build("test, explore, envtest and bench.")).unwrap_or_default();
    }
    let name = own_name();
    text + &format!(
        "\n\"{name} COMMAND --help\" shows examples and all options, including --dir,\n--kubeconfig, --context and --namespace. \"{name} --version\" prints the version."
    )
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_command_is_in_one_group_and_help_fits_100_columns() {
        let mut cli = definition(None);
        cli.build();
        let known: BTreeSet<&str> =
            cli.get_subcommands().filter(|subcommand| !subcommand.is_hide_set()).map(Command::get_name).collect();
        let grouped: Vec<&str> = GROUPS.iter().chain(&KUBECTL_GROUPS).flat_map(|(_, names)| *names).copied().collect();
        assert_eq!(grouped.iter().copied().collect::<BTreeSet<_>>(), known);
        assert_eq!(grouped.len(), known.len(), "a command is listed twice");
        let help = command(None).render_help().to_string();
        for line in help.lines() {
            assert!(line.chars().count() <= 100, "{line:?} is longer than 100 columns");
        }
    }

    #[test]
    fn getting_started_commands_parse() {
        for (line, _) in GETTING_STARTED {
            command(None).try_get_matches_from([own_name()].into_iter().chain(line.split(' '))).unwrap();
        }
    }
}
