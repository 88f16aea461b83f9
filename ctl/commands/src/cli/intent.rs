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
    use expect_test::expect;

    use super::*;
    use crate::cli::samples::{commands, parse};

    #[test]
    fn only_reading_commands_may_use_the_default_kubeconfig() {
        let intent = |(path, words): (String, Vec<String>)| (format!("squall {path}"), parse(&words).global.intent);
        let all: Vec<(String, Intent)> = commands().into_iter().map(intent).collect();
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
