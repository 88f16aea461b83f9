//! Runs a command as a simulated process. Only the commands that talk to an apiserver can run that way.

use std::cell::RefCell;

use futures_util::future::LocalBoxFuture;
use squall_platform::{process, sim};

use crate::cli::{self, ChangeCommand, Cli, Command};
use crate::failure::{EXIT_USAGE, Failure};
use crate::{commands, output};

/// The exit code that a shell reports for a process that SIGTERM ended.
const EXIT_TERMINATED: u8 = 143;

thread_local! {
    /// The parser that all commands of a simulation share. Building it costs more than running most commands.
    static PARSER: RefCell<clap::Command> = RefCell::new(cli::DEFINITION.clone());
}

/// Runs the CLI as a simulated process, and returns its exit code.
#[must_use]
pub fn simulated() -> LocalBoxFuture<'static, u8> {
    Box::pin(async {
        let matches = PARSER.with_borrow_mut(|parser| cli::get_matches(parser, process::args()));
        let cli = match matches.and_then(|matches| Cli::from_matches(&matches)) {
            Ok(cli) => cli,
            Err(error) => return crate::report_usage(error, None),
        };
        let Some(process) = sim::current() else { return output::report(&Failure::error("this is not a simulation")) };
        if !can_be_simulated(&cli.command) {
            let message = "this command needs real processes, so it cannot run in a simulation";
            return output::report(&Failure::error(message).with_code(EXIT_USAGE));
        }
        tokio::select! {
            biased;
            () = process.terminated() => EXIT_TERMINATED,
            result = Box::pin(commands::run(cli)) => crate::exit_code(result),
        }
    })
}

const fn can_be_simulated(command: &Command) -> bool {
    match command {
        Command::Change(change) => !matches!(change, ChangeCommand::Edit(_)),
        Command::Read(_)
        | Command::Explain(_)
        | Command::ApiResources(_)
        | Command::Version(_)
        | Command::Config(_)
        | Command::Completion { .. } => true,
        Command::Demo(_)
        | Command::Test(_)
        | Command::Explore(_)
        | Command::Doctor(_)
        | Command::Envtest(_)
        | Command::Soak(_)
        | Command::Chaos(_)
        | Command::Fault(_)
        | Command::Ui(_)
        | Command::Watch(_)
        | Command::Bench(_)
        | Command::Cluster(_)
        | Command::Snapshot(_)
        | Command::Image(_)
        | Command::Grpc(_)
        | Command::Link { .. }
        | Command::ManPages { .. } => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Cli {
        let matches = PARSER.with_borrow_mut(|parser| parser.try_get_matches_from_mut(line.split(' ')));
        Cli::from_matches(&matches.unwrap()).unwrap()
    }

    #[test]
    fn shared_parser_keeps_nothing_from_earlier_commands() {
        assert_eq!(parse("ctl rollout status deployment web -n lab").global.namespace.as_deref(), Some("lab"));
        assert_eq!(parse("ctl rollout status deployment web").global.namespace, None);
    }

    #[test]
    fn commands_that_need_real_processes_are_not_simulated() {
        assert!(can_be_simulated(&parse("ctl drain node-1").command));
        assert!(!can_be_simulated(&parse("ctl edit pod web").command));
        assert!(!can_be_simulated(&parse("ctl cluster up").command));
    }
}
