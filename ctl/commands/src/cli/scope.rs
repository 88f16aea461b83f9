//! Which cluster each command works on, and so which of the global flags have an effect on it.
//!
//! Every command accepts all global flags, so that a script can pass the same ones to each. Its help shows only those
//! with an effect. [`crate::cluster_selection`] acts on the flags.

use clap::{Arg, ArgMatches, Command};

/// The ID of `--dir`. It differs from those of the positional directories, whose values clap would copy into the flag.
pub const DIR: &str = "cluster_dir";

/// The cluster that a command works on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Scope {
    /// Any cluster that a kubeconfig describes.
    #[default]
    Api,
    /// The kubeconfig files themselves.
    Kubeconfig,
    /// The directory and the processes of a cluster on this machine.
    Local,
    /// Like [`Scope::Local`], and the command can stop, break or delete something.
    Destructive,
    /// The multi-host cluster of a plan, which the command's own arguments name.
    Plan,
    /// None that exists. The command may start temporary clusters.
    None,
}

/// The commands that do not have the scope [`Scope::Api`]. An entry also covers the commands below it.
const SCOPES: [(Scope, &[&str]); 5] = [
    (Scope::Kubeconfig, &["config"]),
    (
        Scope::Local,
        &[
            "chaos judge",
            "cluster add",
            "cluster check",
            "cluster logs",
            "cluster metrics",
            "cluster request",
            "cluster status",
            "cluster up",
            "fault heal",
            "fault list",
            "snapshot restore",
        ],
    ),
    (Scope::Destructive, &["cluster", "fault", "ui"]),
    (Scope::Plan, &["cluster join", "cluster leave"]),
    (
        Scope::None,
        &[
            "bench",
            "chaos",
            "cluster address",
            "cluster certificates",
            "cluster plan",
            "completion",
            "demo",
            "doctor",
            "envtest",
            "explore",
            "grpc protos",
            "image",
            "link",
            "man-pages",
            "snapshot status",
            "soak",
        ],
    ),
];

/// Whether `--namespace` has an effect. Without an entry, it has one in the scope [`Scope::Api`].
const NAMESPACES: [(bool, &[&str]); 2] = [
    (true, &["chaos sweep", "cluster request", "config set-context", "explore", "fault"]),
    (
        false,
        &[
            "api-resources",
            "auth whoami",
            "cordon",
            "create clusterrole",
            "create clusterrolebinding",
            "create namespace",
            "create priorityclass",
            "drain",
            "explain",
            "fault heal",
            "fault list",
            "grpc",
            "snapshot",
            "taint",
            "top node",
            "uncordon",
            "version",
        ],
    ),
];

impl Scope {
    /// Returns the scope of a command such as `cluster up`.
    #[must_use]
    pub fn of(path: &str) -> Self {
        nearest(&SCOPES, path).unwrap_or_default()
    }

    /// Returns whether a global flag other than `--namespace` has an effect.
    #[must_use]
    pub fn uses(self, flag: &str) -> bool {
        match self {
            Self::Api => true,
            Self::Kubeconfig => ["dir", "kubeconfig"].contains(&flag),
            Self::Local | Self::Destructive => ["dir", "kubeconfig", "context"].contains(&flag),
            Self::Plan | Self::None => false,
        }
    }
}

/// Returns the path of the command that was parsed, such as `cluster up`.
pub fn path_of(matches: &ArgMatches) -> String {
    let commands = std::iter::successors(matches.subcommand(), |(_, matches)| matches.subcommand());
    commands.map(|(name, _)| name).collect::<Vec<_>>().join(" ")
}

/// Hides each global flag from the help of the commands on which it has no effect.
#[must_use]
pub fn hide_unused_flags(root: Command) -> Command {
    let globals: Vec<Arg> = root.get_arguments().filter(|arg| arg.is_global_set()).cloned().collect();
    root.mut_subcommands(|command| with_own_globals(command, "", &globals))
}

/// Gives a command and those below it their own copies of the global flags. clap would pass them down too late to hide
/// them.
fn with_own_globals(command: Command, parent: &str, globals: &[Arg]) -> Command {
    let path = format!("{parent} {}", command.get_name()).trim_start().to_owned();
    let inherited = globals.iter().filter(|global| command.get_arguments().all(|own| own.get_id() != global.get_id()));
    let inherited: Vec<Arg> = inherited.map(|flag| with_own_help(&path, flag)).collect();
    command.args(inherited).mut_subcommands(|below| with_own_globals(below, &path, globals))
}

fn with_own_help(path: &str, flag: &Arg) -> Arg {
    let own = flag.clone().hide(!has_effect(path, flag));
    let reads_context = matches!(Scope::of(path), Scope::Api | Scope::Kubeconfig);
    match flag.get_long() {
        Some("namespace") if !reads_context => own.help("Namespace to use [default: default]"),
        _ => own,
    }
}

fn has_effect(path: &str, flag: &Arg) -> bool {
    let scope = Scope::of(path);
    match flag.get_long().unwrap_or_default() {
        "namespace" => nearest(&NAMESPACES, path).unwrap_or(scope == Scope::Api),
        "cluster" | "user" if path == "config set-context" => true,
        other => scope.uses(other),
    }
}

/// Returns the value for a command, or else that for the nearest command above it.
fn nearest<T: Copy>(table: &[(T, &[&str])], path: &str) -> Option<T> {
    let mut paths = std::iter::successors(Some(path), |path| Some(path.rsplit_once(' ')?.0));
    paths.find_map(|path| table.iter().find(|(_, paths)| paths.contains(&path)).map(|(value, _)| *value))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use expect_test::expect_file;

    use super::*;
    use crate::cli::samples::commands;

    #[test]
    fn tables_name_existing_commands() {
        let mut root = crate::cli::command(None);
        let listed = SCOPES.iter().flat_map(|(_, paths)| *paths).chain(NAMESPACES.iter().flat_map(|(_, paths)| *paths));
        for path in listed {
            let found = path.split(' ').try_fold(&mut root, |command, name| command.find_subcommand_mut(name));
            assert!(found.is_some_and(|command| path.ends_with(command.get_name())), "{path}");
        }
    }

    #[test]
    fn help_lists_only_the_flags_with_an_effect() {
        let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (path, words) in commands() {
            let asked = ["squall"].into_iter().chain(path.split(' ')).chain(["--help"]);
            let help = crate::cli::Cli::from_args(asked.map(Into::into).collect()).unwrap_err().to_string();
            let flags = ["dir", "kubeconfig", "context", "namespace", "request-timeout", "token"];
            let is_listed = |flag: &&str| {
                help.lines().any(|line| line.trim_start().starts_with('-') && line.contains(&format!("--{flag} <")))
            };
            let listed: Vec<&str> = flags.into_iter().filter(is_listed).collect();
            if listed != flags {
                groups.entry(listed.join(", ")).or_default().push(path.clone());
            }
            let harmless = ["--namespace=shop", "--request-timeout=1s", "-v=6"].map(str::to_owned);
            let line = ["squall".to_owned()].into_iter().chain(harmless).chain(words);
            assert!(crate::cli::Cli::from_args(line.map(Into::into).collect()).is_ok(), "{path}");
        }
        let table: String =
            groups.iter().map(|(flags, paths)| format!("[{flags}]\n  {}\n", paths.join("\n  "))).collect();
        expect_file!["scope.expected"].assert_eq(&table);
    }
}
