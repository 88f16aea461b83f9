//! The flags of `squall fault`. The subcommand for each fault is derived from [`Fault`].

use std::path::PathBuf;
use std::time::Duration;

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches, Subcommand};
use squall_lab::faults::Fault;
use squall_lab::help::{examples, examples_below};
use squall_lab::scenario::{Condition, Trigger};
use squall_lab::tap::Position;

use super::lab::StatusOutput;

/// The faults that take several victims.
const SIGNALS: [&str; 4] = ["kill", "terminate", "pause", "restart"];
const MORE_VICTIMS: &str = "more";

#[derive(Debug, Subcommand)]
pub enum FaultCommand {
    #[command(flatten)]
    Inject(InjectArgs),
    /// Inject the PodChaos and NetworkChaos experiments in a Chaos Mesh file
    #[command(after_help = examples_below(
        "Each experiment becomes a fault with the name of its object. The command waits for those that have a duration.",
        &["fault apply -f pod-kill.yaml", "fault apply -f partition.yaml --dry-run"],
    ))]
    Apply(ExperimentArgs),
    /// Keep faults until they are healed; the other commands start this one in the background
    #[command(hide = true)]
    Follow {
        /// The faults, in JSON
        #[arg(value_name = "FAULT", required = true)]
        faults: Vec<String>,
        #[command(flatten)]
        flags: FaultFlags,
    },
    /// List the armed and active faults, and their effects so far
    List(FaultListArgs),
    /// Heal (end) one fault or all faults
    ///
    /// Restores network links, disks, clocks, watches and pods. Also restarts stopped members, resumes frozen members
    /// and disarms faults that have not started. Fails unless the effect is over and the members serve.
    #[command(group = clap::ArgGroup::new("which").args(["name", "all"]).required(true))]
    #[command(after_help = examples(&["fault heal cut-1", "fault heal apiserver-0", "fault heal --all"]))]
    Heal(HealArgs),
}

/// One fault for each victim, with the flags that every fault accepts.
#[derive(Debug)]
pub struct InjectArgs {
    pub faults: Vec<Fault>,
    pub flags: FaultFlags,
}

impl Subcommand for InjectArgs {
    fn augment_subcommands(command: Command) -> Command {
        let faults = Fault::augment_subcommands(Command::new("fault"));
        let with_flags = faults.get_subcommands().map(|fault| {
            // Adding the shared flags overwrites the fault's description, so restore it.
            let about = fault.get_about().cloned().unwrap_or_default();
            let more = Arg::new(MORE_VICTIMS).num_args(1..).value_name("MORE").help("Further victims");
            let more = SIGNALS.contains(&fault.get_name()).then_some(more);
            FaultFlags::augment_args(fault.clone().args(more)).about(about).long_about(None)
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
        let (name, fault_matches) =
            matches.subcommand().ok_or(clap::Error::new(clap::error::ErrorKind::MissingSubcommand))?;
        let mut faults = vec![fault];
        for victim in fault_matches.try_get_many::<String>(MORE_VICTIMS).into_iter().flatten().flatten() {
            let invalid = |error| clap::Error::raw(clap::error::ErrorKind::InvalidValue, format!("{error}\n"));
            faults.push(serde_json::from_value(serde_json::json!({ name: victim })).map_err(invalid)?);
        }
        Ok(Self { faults, flags: FaultFlags::from_arg_matches(fault_matches)? })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// Flags that every fault accepts.
#[derive(Debug, Default, Args)]
pub struct FaultFlags {
    /// Name of the fault, for use with "fault heal" [default: generated]
    #[arg(long)]
    pub name: Option<String>,
    /// Heal the fault after this time; unless the fault is armed, the command waits
    #[arg(long = "for", value_name = "DURATION", value_parser = squall_api::duration::parse)]
    pub duration: Option<Duration>,
    /// Arm the fault to start after this time, which counts from --when if that is given
    #[arg(long, value_name = "DURATION", value_parser = squall_api::duration::parse)]
    pub after: Option<Duration>,
    /// Arm the fault to start when a condition of a scenario holds, like 'pods: {image: web:v2, ready: 1}'
    #[arg(long, value_name = "CONDITION", value_parser = Condition::parse_trigger)]
    pub when: Option<Condition>,
    /// Arm the fault to start at a write, like 'POST pods #2'
    #[arg(long, value_name = "WRITE", conflicts_with_all = ["after", "when"])]
    pub at: Option<Position>,
}

impl FaultFlags {
    /// Returns the trigger of an armed fault, and its description.
    pub fn trigger(&self) -> Option<(Trigger, String)> {
        let format = squall_api::duration::format;
        Some(match (self.at.clone(), self.when.clone(), self.after) {
            (Some(write), ..) => (Trigger::At(write.clone()), format!("at the write {write}")),
            (None, Some(it), None) => (Trigger::When(it.clone(), Duration::ZERO), format!("when this holds: {it}")),
            (None, Some(it), Some(delay)) => {
                (Trigger::When(it.clone(), delay), format!("{} after this holds: {it}", format(delay)))
            }
            (None, None, delay) => (Trigger::After(delay?), format!("after {}", format(delay?))),
        })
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
    pub name: Option<String>,
    /// Heal all faults
    #[arg(long)]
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
