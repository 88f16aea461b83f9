//! The [`FaultKind`] trait that every fault implements, and the types that it uses.

use std::fmt::Display;

use fastrand::Rng;
use squall_server::faults::{LinkFault, PodEffect, What};

use super::api::ApiFault;
use super::in_process::InProcessFault;
use super::on_pods::PodAction;
use super::pods::Pods;
use super::processes::{CommandSignal, Signal};
use super::victim::{LinkEnd, Target, Victim};
use crate::tap::Position;

/// A kind of fault. The type's fields are the fault's parameters in scenarios (serde) and on the command line (clap).
/// Its [`Display`] implementation names the fault in reports.
pub trait FaultKind: Display + Sized {
    /// The syntax of the fault's parameters in a scenario, such as `{of, skew}`. The manual shows it.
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

    /// Takes an entry from a process's list of active faults, and describes the entry if it is of this kind. Faults
    /// that send signals are never in that list, so they keep this default.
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
    /// Sends a signal to cluster processes.
    Process(&'static Signal, &'a Victim),
    /// Sends a signal to the background command with this name, or to all background `squall` commands.
    Command(&'static CommandSignal, Option<&'a str>),
    /// Disrupts the network links between two peers.
    Link {
        /// One end.
        from: &'a LinkEnd,
        /// The other end.
        to: &'a LinkEnd,
        /// The fault's parameters. Its `from` and `to` fields are filled in at injection.
        fault: LinkFault,
    },
    /// Enables a fault inside cluster processes.
    InProcess(InProcessFault<'a>),
    /// Intercepts the requests of a client.
    Api(&'a ApiFault),
    /// Drops the response to a write.
    Response(&'a Position),
    /// Acts on pods. Only a link has a second selection, and a missing end of a link is any peer.
    Pods(PodAction, [Option<&'a Pods>; 2]),
}

impl<'a> Injector<'a> {
    /// Returns the injector for a link between members or between pods.
    pub fn link(from: &'a LinkEnd, to: &'a LinkEnd, fault: LinkFault) -> Self {
        match (from, to) {
            (LinkEnd::Pods(_), LinkEnd::Pods(_) | LinkEnd::Any) | (LinkEnd::Any, LinkEnd::Pods(_)) => {
                Self::Pods(PodAction::Link(fault), [from.pods(), to.pods()])
            }
            _ => Self::Link { from, to, fault },
        }
    }
}

impl Target {
    /// Returns the injector that signals this target.
    pub fn injector(
        &self,
        signal: &'static Signal,
        command_signal: &'static CommandSignal,
        action: PodAction,
    ) -> Injector<'_> {
        match self {
            // Containers outlive their runtime. Here they share its process, so only its API is stopped.
            Self::Members(victim) if victim.lone_runtime().is_some() => {
                let is_frozen = matches!(action, PodAction::Freeze);
                super::hang::injector(victim, if is_frozen { PodEffect::Hang } else { PodEffect::RuntimeDown })
            }
            Self::Members(victim) => Injector::Process(signal, victim),
            Self::Command(name) => Injector::Command(command_signal, Some(name)),
            Self::Client => Injector::Command(command_signal, None),
            Self::Pods(pods) => Injector::Pods(action, [Some(pods), None]),
        }
    }
}

/// The description of an active fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Effect {
    /// What is broken, such as `the disk is full`.
    pub text: String,
    /// The unit of the fault's count of affected operations, such as `writes rejected`. With `None`, the process's own
    /// text is shown instead of the count.
    pub unit: Option<&'static str>,
}

/// Converts a duration to milliseconds for the fault API. A non-zero duration becomes at least 1, because 0 has a
/// special meaning there, such as "until healed".
pub fn milliseconds(duration: std::time::Duration) -> u64 {
    if duration.is_zero() { 0 } else { u64::try_from(duration.as_millis()).unwrap_or(u64::MAX).max(1) }
}
