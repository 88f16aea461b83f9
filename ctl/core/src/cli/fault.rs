//! The flags of `squall fault`. The subcommand for each fault is derived from [`Fault`].

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgMatches, Args, Command, FromArgMatches, Subcommand};
use squall_lab::faults::{Fault, FullDisk, SlowDisk, Victim};
use squall_lab::help::{examples, examples_below};

use super::lab::StatusOutput;

#[derive(Debug, Subcommand)]
pub enum FaultCommand {
    #[command(flatten)]
    Inject(InjectArgs),
    /// Make the disk of an apiserver slow or full (alias of slow-disk and full-disk)
    #[command(hide = true)]
    Disk(DiskArgs),
    /// Inject the PodChaos and NetworkChaos experiments in a Chaos Mesh file
    #[command(after_help = examples_below(
        "Each experiment becomes a fault with the name of its object. The command waits for those that have a duration.",
        &["fault apply -f pod-kill.yaml", "fault apply -f partition.yaml --dry-run"],
    ))]
    Apply(ExperimentArgs),
    /// Keep a fault on the right pods until it is healed; the other commands start this one in the background
    #[command(hide = true)]
    Follow {
        /// The fault, in JSON
        fault: String,
        #[command(flatten)]
        flags: FaultFlags,
    },
    /// List the active faults and their effects so far
    List(FaultListArgs),
    /// Heal (end) one fault or all faults
    ///
    /// Restores network links, disks, clocks, watches and pods. Also restarts stopped members and resumes frozen members.
    #[command(after_help = examples(&["fault heal cut-1", "fault heal apiserver-0", "fault heal --all"]))]
    Heal(HealArgs),
}

/// A fault with the flags that every fault accepts.
#[derive(Debug)]
pub struct InjectArgs {
    pub fault: Fault,
    pub flags: FaultFlags,
}

impl Subcommand for InjectArgs {
    fn augment_subcommands(command: Command) -> Command {
        let faults = Fault::augment_subcommands(Command::new("fault"));
        let with_flags = faults.get_subcommands().map(|fault| {
            // Adding the shared flags overwrites the fault's description, so restore it.
            let about = fault.get_about().cloned().unwrap_or_default();
            FaultFlags::augment_args(fault.clone()).about(about).long_about(None)
        });
        command.subcommands(with_flags.collect::<Vec<_>>())
    }

    fn augment_subcommands_for_update(command: Command) -> Command {
        Self::augment_subcommands(command)
    }

    fn has_subcommand(name: &str) -> bool {
        Fault::has_subcommand(name)
    }
}

impl FromArgMatches for InjectArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let fault = Fault::from_arg_matches(matches)?;
        let (_, fault_matches) =
            matches.subcommand().ok_or(clap::Error::new(clap::error::ErrorKind::MissingSubcommand))?;
        Ok(Self { fault, flags: FaultFlags::from_arg_matches(fault_matches)? })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// Flags that every fault accepts.
#[derive(Debug, Args)]
pub struct FaultFlags {
    /// Name of the fault, for use with "fault heal" [default: generated]
    #[arg(long)]
    pub name: Option<String>,
    /// Wait this long, and then heal the fault
    #[arg(long = "for", value_name = "DURATION", value_parser = squall_api::duration::parse)]
    pub duration: Option<Duration>,
}

#[derive(Debug, Args)]
#[group(id = "how", required = true, multiple = false, args = ["sync", "full"])]
pub struct DiskArgs {
    of: Victim,
    #[arg(long, value_parser = squall_api::duration::parse)]
    sync: Option<Duration>,
    #[arg(long)]
    full: bool,
    #[command(flatten)]
    flags: FaultFlags,
}

impl From<DiskArgs> for InjectArgs {
    fn from(args: DiskArgs) -> Self {
        let fault = match args.sync {
            Some(sync) => Fault::SlowDisk(SlowDisk::new(args.of, sync)),
            None => Fault::FullDisk(FullDisk::new(args.of)),
        };
        Self { fault, flags: args.flags }
    }
}

#[derive(Debug, Args)]
pub struct FaultListArgs {
    /// Output format
    #[arg(short, long, value_enum)]
    pub output: Option<StatusOutput>,
}

#[derive(Debug, Args)]
pub struct HealArgs {
    /// Name of the fault, or name of a stopped or frozen member, like apiserver-0
    #[arg(required_unless_present = "all")]
    pub name: Option<String>,
    /// Heal all faults
    #[arg(long, conflicts_with = "name")]
    pub all: bool,
}

#[derive(Debug, Args)]
pub struct ExperimentArgs {
    /// File with the experiments
    #[arg(short, long, value_name = "FILE")]
    pub filename: PathBuf,
    /// Only print the equivalent steps of a scenario
    #[arg(long)]
    pub dry_run: bool,
}
