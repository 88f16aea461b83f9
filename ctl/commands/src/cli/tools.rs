//! The arguments of the *tools*: `test`, `explore`, `envtest` and `bench`. This crate knows only their names and
//! descriptions. The crate `squall-commands` supplies the rest.

use clap::{Arg, ArgMatches, Args, Command, CommandFactory, FromArgMatches};
use squall_cluster::own_name;

use super::Cli;
use super::extension::Extension;
use super::help::is_kubectl_command;

const TOOLS: [&str; 4] = ["bench", "envtest", "explore", "test"];

/// The parsed arguments of a tool.
#[derive(Debug)]
pub struct ToolArgs(pub ArgMatches);

/// Returns the definition of all commands, without the help template.
pub fn definition(extension: Option<&Extension>) -> Command {
    let add_arguments = extension.map_or(accept_anything as fn(Command) -> Command, |it| it.add_arguments);
    Cli::command().mut_subcommands(|command| {
        if !TOOLS.contains(&command.get_name()) {
            // In kubectl, the last of several values of a flag wins.
            let takes_last_value = is_kubectl_command(command.get_name());
            return command.args_override_self(takes_last_value);
        }
        // The doc comment of the arguments would replace the description of the command.
        let about = command.get_about().cloned().unwrap_or_default();
        add_arguments(command).about(about)
    })
}

/// Accepts any arguments, so that the error reports the missing command instead of an unknown flag.
fn accept_anything(tool: Command) -> Command {
    let help = not_in_this_build(&format!("the command {:?}", tool.get_name()));
    tool.arg(Arg::new("arguments").num_args(0..).allow_hyphen_values(true)).override_help(help)
}

/// Says that this build lacks a feature, and how to get it.
pub fn not_in_this_build(feature: &str) -> String {
    format!(
        "{} is built without {feature}\nTo get the full program, run this in your clone: cargo install --locked --path squall",
        own_name()
    )
}

/// Adds nothing, because [`definition`] adds the arguments.
impl Args for ToolArgs {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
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
