//! The implementations of the tools, one module each.

mod bench;
mod envtest;
mod explore;
mod test;

use clap::{ArgMatches, FromArgMatches};
use squall_ctl_commands::cli::Global;
use squall_ctl_commands::failure::{EXIT_USAGE, Failure};
pub use test::load_for_sweep;

/// Runs the tool with this name.
pub async fn run(name: &str, global: &Global, matches: &ArgMatches) -> Result<(), Failure> {
    match name {
        "bench" => bench::run(arguments(matches)?).await,
        "envtest" => envtest::run(&arguments(matches)?),
        "explore" => explore::run(global, arguments(matches)?).await,
        "test" => test::run(global, arguments(matches)?).await,
        _ => Err(Failure::error(format!("unknown command {name:?}"))),
    }
}

fn arguments<T: FromArgMatches>(matches: &ArgMatches) -> Result<T, Failure> {
    T::from_arg_matches(matches).map_err(|error| Failure::plain(error.to_string()).with_code(EXIT_USAGE))
}
