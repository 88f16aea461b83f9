//! The arguments of the *tools*: `test`, `explore`, `envtest` and `bench`. This crate knows only their names and
//! descriptions. The crate `squall-ctl` supplies the rest.

use std::sync::OnceLock;

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use squall_cluster::own_name;

static ADD_ARGUMENTS: OnceLock<fn(Command) -> Command> = OnceLock::new();

/// The parsed arguments of a tool.
#[derive(Debug)]
pub struct ToolArgs(pub ArgMatches);

/// Sets the function that adds its arguments to the command of a tool.
pub fn define_tools(add_arguments: fn(Command) -> Command) {
    ADD_ARGUMENTS.get_or_init(|| add_arguments);
}

pub fn has_tools() -> bool {
    ADD_ARGUMENTS.get().is_some()
}

/// Says that this build lacks a feature, and how to get it.
pub fn not_in_this_build(feature: &str) -> String {
    format!(
        "{} is built without {feature}\nTo get the full program, run this in your clone: cargo install --locked --path squall",
        own_name()
    )
}

impl Args for ToolArgs {
    fn augment_args(command: Command) -> Command {
        if let Some(add_arguments) = ADD_ARGUMENTS.get() {
            return add_arguments(command);
        }
        // Accept any arguments, so that the error reports the missing command instead of an unknown flag.
        let anything = Arg::new("arguments").num_args(0..).allow_hyphen_values(true);
        let help = not_in_this_build(&format!("the command {:?}", command.get_name()));
        command.arg(anything).override_help(help)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for ToolArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self(matches.clone()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0.clone_from(matches);
        Ok(())
    }
}
