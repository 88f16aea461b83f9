//! What each command does to a cluster. This decides whether the command may use kubectl's default cluster.

use super::{ApplyCommand, ChangeCommand, Command, ConfigCommand, ReadCommand, RolloutCommand};

/// What a command needs from its cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Intent {
    /// The command writes, injects faults, or needs a Squall cluster for another reason.
    #[default]
    SquallOnly,
    /// The command reads objects.
    Read,
    /// The command reads objects, and the journal if the cluster is Squall's.
    History,
    /// The command reads objects, but never the values of Secrets.
    Diagnose,
    /// Like [`Intent::Diagnose`], and the command draws the whole terminal.
    Monitor,
}

impl Intent {
    pub fn of(command: &Command) -> Self {
        match command {
            Command::Read(command) => match command {
                ReadCommand::Get(args) if args.at.is_some() => Self::History,
                ReadCommand::Describe(args) if args.at.is_some() => Self::History,
                ReadCommand::History(_) => Self::History,
                ReadCommand::Why(_) => Self::Diagnose,
                ReadCommand::Get(_)
                | ReadCommand::Describe(_)
                | ReadCommand::Events(_)
                | ReadCommand::Logs(_)
                | ReadCommand::Wait(_)
                | ReadCommand::Top(_) => Self::Read,
                // These send dry-run writes and access reviews, which are not GET requests.
                ReadCommand::Diff(_) | ReadCommand::Auth(_) => Self::SquallOnly,
            },
            Command::Watch(_) => Self::Monitor,
            // Only --from-cluster and --read-cluster connect. The checks run in temporary clusters.
            Command::Test(_) => Self::Diagnose,
            Command::Change(ChangeCommand::Apply(args))
                if matches!(args.subcommand, Some(ApplyCommand::ViewLastApplied { .. })) =>
            {
                Self::Read
            }
            Command::Change(ChangeCommand::Rollout(RolloutCommand::Status(_) | RolloutCommand::History(_)))
            | Command::Config(ConfigCommand::View | ConfigCommand::CurrentContext | ConfigCommand::GetContexts)
            | Command::Explain(_)
            | Command::ApiResources(_)
            | Command::Version(_) => Self::Read,
            // A new command stays away from real clusters until it is listed above.
            _ => Self::SquallOnly,
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::{Arg, FromArgMatches};
    use expect_test::expect;

    use super::*;
    use crate::cli::{Cli, DEFINITION};

    /// Returns the intent of `command` and of every command below it.
    fn intents(parser: &mut clap::Command, command: &clap::Command, path: &str) -> Vec<(String, Intent)> {
        let mut found = Vec::new();
        if !command.is_subcommand_required_set() {
            found.push((path.to_owned(), Intent::of(&parse(parser, command, path).command)));
        }
        for subcommand in command.get_subcommands() {
            found.extend(intents(parser, subcommand, &format!("{path} {}", subcommand.get_name())));
        }
        found
    }

    /// Parses a command with its required arguments, and with one more argument if it needs one of several.
    fn parse(parser: &mut clap::Command, command: &clap::Command, path: &str) -> Cli {
        let required: Vec<String> =
            command.get_arguments().filter(|arg| arg.is_required_set()).flat_map(sample).collect();
        let mut extras = std::iter::once(Vec::new()).chain(command.get_arguments().map(sample));
        let parsed = extras.find_map(|extra| {
            let words = path.split(' ').chain(required.iter().chain(&extra).map(String::as_str));
            Cli::from_arg_matches(&parser.try_get_matches_from_mut(words).ok()?).ok()
        });
        parsed.unwrap_or_else(|| panic!("no sample arguments fit {path}: {required:?}"))
    }

    fn sample(arg: &Arg) -> Vec<String> {
        let flag = arg.get_long().map(|long| format!("--{long}"));
        let mut check = clap::Command::new("").arg(Arg::new("value").value_parser(arg.get_value_parser().clone()));
        let listed = arg.get_possible_values();
        let mut values = listed.iter().map(|value| value.get_name()).chain([
            "1",
            "1s",
            "apiserver-0",
            "node-0",
            "127.0.0.1",
            "a=127.0.0.1",
            "pods",
            "POST pods",
        ]);
        let value = values.find(|value| check.try_get_matches_from_mut(["", value]).is_ok());
        flag.into_iter().chain(value.filter(|_| arg.get_action().takes_values()).map(str::to_owned)).collect()
    }

    #[test]
    fn only_reading_commands_may_use_the_default_kubeconfig() {
        let all = intents(&mut DEFINITION.clone(), &DEFINITION, "squall");
        for path in ["squall delete", "squall rollout undo", "squall fault kill", "squall config set-context"] {
            assert!(all.contains(&(path.to_owned(), Intent::SquallOnly)), "{path}");
        }
        let others = all.iter().filter(|(_, intent)| *intent != Intent::SquallOnly);
        let table: String = others.map(|(path, intent)| format!("{path}: {intent:?}\n")).collect();
        expect![[r#"
            squall test: Diagnose
            squall watch: Monitor
            squall get: Read
            squall describe: Read
            squall history: History
            squall why: Diagnose
            squall events: Read
            squall logs: Read
            squall wait: Read
            squall top pod: Read
            squall top node: Read
            squall apply view-last-applied: Read
            squall rollout status: Read
            squall rollout history: Read
            squall explain: Read
            squall api-resources: Read
            squall version: Read
            squall config view: Read
            squall config current-context: Read
            squall config get-contexts: Read
        "#]]
        .assert_eq(&table);
    }
}
