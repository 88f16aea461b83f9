//! The arguments of the tools. Their names and descriptions are in [`squall_ctl_commands::cli::Command`].

mod bench;
mod explore;
#[cfg(test)]
mod reference;
mod test;
#[cfg(test)]
mod tests;

use clap::{Args, Command};

pub use bench::{
    BenchAllArgs, BenchArgs, BenchCommand, BenchFailoverArgs, BenchRolloutArgs, BenchScaleArgs, BenchSizeArgs,
    BenchStartupArgs, BenchStoreArgs,
};
pub use explore::{EnvtestArgs, ExploreArgs};
pub use test::{FailOn, OldVersionArgs, TestArgs, TestBackend, TestOutput};

/// Adds its arguments to the command of a tool.
pub fn add_arguments(command: Command) -> Command {
    match command.get_name() {
        "bench" => BenchArgs::augment_args(command),
        "envtest" => EnvtestArgs::augment_args(command),
        "explore" => ExploreArgs::augment_args(command),
        "test" => TestArgs::augment_args(command),
        _ => command,
    }
}
