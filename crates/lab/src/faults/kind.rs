//! The [`FaultKind`] trait that every fault implements, and the types that it uses.

use std::fmt::Display;

use fastrand::Rng;
use squall_server::faults::{LinkFault, What};

use super::api::ApiFault;
use super::in_process::InProcessFault;
use super::processes::{CommandSignal, Signal};
use super::victim::{LinkEnd, Victim};

/// A kind of fault. The type's fields are the fault's parameters in scenarios (serde) and on the command line (clap).
/// Its [`Display`] implementation names the fault in reports.
pub trait FaultKind: Display + Sized {
    /// The parameters in a scenario, as shown in the manual.
    const FORM: &'static str;
    /// A one-sentence description for the help and the manual.
    const EFFECT: &'static str;
    /// The track on which random runs schedule the fault.
    const TRACK: Track;
    /// The fault's relative probability within its track.
    const WEIGHT: u32;

    /// Returns the injector for this fault, with its parameters.
    fn injector(&self) -> Injector<'_>;

    /// Generates a fault with random parameters.
    fn generate(random: &mut Rng) -> Self;

    /// Describes a fault that a process reports, if it is of this kind. Faults that send signals are never reported.
    fn recognize(_what: &What) -> Option<Effect> {
        None
    }
}

/// A sequence of faults in a random run. The faults of one track never overlap, and the tracks run in parallel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Track {
    /// Faults that stop or freeze processes.
    Processes,
    /// All other faults.
    Others,
}

/// The mechanism that injects a fault, with its parameters.
pub enum Injector<'a> {
    /// Sends a signal to members.
    Process(&'static Signal, &'a Victim),
    /// Sends a signal to a command.
    Command(&'static CommandSignal, &'a str),
    /// Disrupts the links between two ends.
    Link {
        /// One end.
        from: &'a LinkEnd,
        /// The other end.
        to: &'a LinkEnd,
        /// The fault, without its ends.
        fault: LinkFault,
    },
    /// Enables a fault inside members.
    InProcess(InProcessFault<'a>),
    /// Intercepts the requests of a client.
    Api(&'a ApiFault),
}

/// The description of an active fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Effect {
    /// What is broken, such as `the disk is full`.
    pub text: String,
    /// The unit of the receipt count, such as `writes rejected`, or `None` to use the text that the process reports.
    pub unit: Option<&'static str>,
}

/// Converts a duration to milliseconds for the fault API. A non-zero duration becomes at least 1, because 0 has a
/// special meaning.
pub fn milliseconds(duration: std::time::Duration) -> u64 {
    if duration.is_zero() { 0 } else { u64::try_from(duration.as_millis()).unwrap_or(u64::MAX).max(1) }
}
