//! The faults that can be injected. Each fault has one file, and one line in the `faults!` list below. Scenarios,
//! `squall fault`, random runs, the table in the manual and shell completion all use that list.
//!
//! A *member* is a process of the cluster, such as `apiserver-0`. A *command* is a client process that a scenario
//! started in the background. A *link* is a network path between two of these, routed through a proxy that can disrupt
//! it.
//!
//! - `kind` defines the trait that every fault implements.
//! - Five modules inject faults. `processes` sends signals, `links` cuts and slows links, `in_process` enables faults
//!   inside a member, `api` intercepts individual requests, and `on_pods` acts on the pods that `pods` selects.
//! - `harm` determines how a fault affects requests to Services.
//! - `victim` defines the names of targets, such as `raft-leader`. `context` resolves those names when the fault is
//!   injected.
//! - `commands` tracks the commands, and `holds` the faults that stop or freeze the same process.
//! - [`ledger`] injects, lists and heals the faults of a cluster that a user breaks by hand.
//! - [`chaos_mesh`] translates Chaos Mesh's experiments.

pub mod chaos_mesh;
mod commands;
mod context;
mod harm;
mod holds;
mod in_process;
mod kind;
pub mod ledger;
mod links;
mod on_pods;
mod pod_delivery;
mod pods;
mod processes;
mod victim;

mod api;
mod cancel;
mod clock;
mod cut;
mod delete;
mod fail;
mod full_disk;
mod hang;
mod hold;
mod kill;
mod lose_response;
mod pause;
mod restart;
mod slow;
mod slow_disk;
mod tear;
mod terminate;
mod unready;

use std::fmt::{self, Display};
use std::time::Duration;

use clap::Subcommand;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_platform::time::Instant;
use squall_referee::evidence::{Harm, Receipt};
use squall_server::faults::What;

pub use api::ApiFault;
pub use commands::{CommandState, Commands};
pub use context::FaultContext;
pub use cut::Cut;
pub use full_disk::FullDisk;
pub use holds::Holds;
pub use kill::Kill;
pub use kind::{Effect, FaultKind, Track};
pub use lose_response::LoseResponse;
pub use pause::Pause;
pub use pods::Pods;
pub use restart::Restart;
pub use slow_disk::SlowDisk;
pub use terminate::Terminate;
pub use victim::{LinkEnd, Target, Victim};

use kind::Injector;

/// How often an active API fault is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The target of a fault is not running: another fault stopped it, or it has not started yet.
#[derive(Debug, thiserror::Error)]
#[error("{0} is not running")]
pub struct NotRunning(String);

/// A fault that has been injected and not yet healed.
pub enum Active {
    /// Cluster processes that received a signal.
    Process(processes::SignalFault),
    /// A background command that received a signal.
    Command(processes::CommandSignalFault),
    /// Faults on one or more links. The fault took effect if it affected at least one of the links.
    Links(in_process::Injections),
    /// Faults inside one or more members. The fault took effect only if it affected all of the members.
    InProcess(in_process::Injections),
    /// A fault that intercepts a client's API requests until this value is dropped.
    Api(Box<api::ActiveApiFault>),
    /// A fault on pods.
    Pods(Box<on_pods::ActivePodFault>),
}

/// The description of one fault type in the list of all faults.
pub struct FaultInfo {
    /// The fault's key in a scenario, such as `slowDisk`.
    pub key: String,
    /// The fault's parameters in a scenario, such as `{of, sync}`.
    pub form: &'static str,
    /// A one-sentence description for the help.
    pub effect: &'static str,
    /// The track on which random runs schedule the fault. Faults on the same track never overlap.
    pub track: Track,
    /// The fault's relative probability within its track.
    pub weight: u32,
    /// Generates a random fault of this type.
    pub generate: fn(&mut Rng) -> Fault,
    /// Takes an entry from a process's list of active faults, and describes the entry if it is of this type.
    recognize: fn(&What) -> Option<Effect>,
}

/// Generates [`Fault`] and [`all`] from the modules above. Each module defines a type that implements [`FaultKind`].
macro_rules! faults {
    ($($name:ident => $module:ident),* $(,)?) => {
        /// A fault with its parameters.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Subcommand, JsonSchema)]
        #[serde(rename_all = "camelCase")]
        pub enum Fault {
            $(
                #[doc = concat!("See `", stringify!($module), "`.")]
                #[command(verbatim_doc_comment, about = <$module::$name as FaultKind>::EFFECT, long_about = None)]
                #[schemars(description = <$module::$name as FaultKind>::EFFECT)]
                $name($module::$name),
            )*
        }

        impl Display for Fault {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    $(Self::$name(fault) => fault.fmt(f),)*
                }
            }
        }

        impl Fault {
            fn injector(&self) -> Injector<'_> {
                match self {
                    $(Self::$name(fault) => fault.injector(),)*
                }
            }

            /// Returns the fault's subcommand name, such as `slow-disk`. Generated fault names start with this name.
            #[must_use]
            pub fn name(&self) -> String {
                let name = match self {
                    $(Self::$name(_) => stringify!($name),)*
                };
                split_words(name).join("-")
            }
        }

        /// Returns all fault types.
        #[must_use]
        pub fn all() -> Vec<FaultInfo> {
            vec![$(FaultInfo {
                key: camel_case(stringify!($name)),
                form: <$module::$name as FaultKind>::FORM,
                effect: <$module::$name as FaultKind>::EFFECT,
                track: <$module::$name as FaultKind>::TRACK,
                weight: <$module::$name as FaultKind>::WEIGHT,
                generate: |random| Fault::$name(<$module::$name as FaultKind>::generate(random)),
                recognize: <$module::$name as FaultKind>::recognize,
            },)*]
        }
    };
}

faults! {
    Kill => kill,
    Terminate => terminate,
    Cancel => cancel,
    Pause => pause,
    Restart => restart,
    Tear => tear,
    Cut => cut,
    Slow => slow,
    SlowDisk => slow_disk,
    FullDisk => full_disk,
    Clock => clock,
    Hold => hold,
    Api => api,
    LoseResponse => lose_response,
    Hang => hang,
    Unready => unready,
    Fail => fail,
    Delete => delete,
}

/// Splits a type name into lower-case words.
fn split_words(name: &str) -> Vec<String> {
    let mut split_words: Vec<String> = Vec::new();
    for character in name.chars() {
        match split_words.last_mut().filter(|_| character.is_lowercase()) {
            Some(word) => word.push(character),
            None => split_words.push(character.to_lowercase().collect()),
        }
    }
    split_words
}

fn camel_case(name: &str) -> String {
    let mut characters = name.chars();
    characters.next().map(|first| first.to_ascii_lowercase()).into_iter().chain(characters).collect()
}

impl Fault {
    /// Returns the name of the command that the fault targets, if any.
    #[must_use]
    pub fn command(&self) -> Option<&str> {
        match self.injector() {
            Injector::Command(_, name) => name,
            Injector::Link { from: LinkEnd::Command(name), .. } | Injector::Link { to: LinkEnd::Command(name), .. } => {
                Some(name)
            }
            Injector::Api(api) => api.command(),
            Injector::Process(..)
            | Injector::Link { .. }
            | Injector::InProcess { .. }
            | Injector::Response(_)
            | Injector::Pods(..) => None,
        }
    }

    /// Returns the members that the fault names.
    #[must_use]
    pub fn victims(&self) -> Vec<&Victim> {
        match self.injector() {
            Injector::Process(_, victim) => vec![victim],
            Injector::InProcess(fault) => vec![fault.victim],
            Injector::Link { from, to, .. } => [from, to]
                .into_iter()
                .filter_map(|end| if let LinkEnd::Victim(it) = end { Some(it) } else { None })
                .collect(),
            Injector::Command(..) | Injector::Api(_) | Injector::Response(_) | Injector::Pods(..) => Vec::new(),
        }
    }

    /// Checks that the parameters are consistent with each other.
    pub fn check(&self) -> Result<(), String> {
        match self.injector() {
            Injector::Api(api) => api.action().map(drop),
            Injector::Link { from, to, .. } if from.pods().or(to.pods()).is_some() => {
                Err("if one end of a link is pods, the other must be pods or `any`".to_owned())
            }
            Injector::Pods(action, ends)
                if !action.is_signal() && ends.iter().flatten().any(|pods| !pods.containers.is_empty()) =>
            {
                Err("this fault affects whole pods; only kill, terminate and pause can select a container".to_owned())
            }
            _ => Ok(()),
        }
    }

    /// Returns whether the fault follows pods as they come and go. It then needs [`Active::poll_during`].
    #[must_use]
    pub fn follows_pods(&self) -> bool {
        matches!(self.injector(), Injector::Pods(action, _) if !action.is_instant())
    }

    /// Returns whether the fault aims at pods.
    #[must_use]
    pub fn is_on_pods(&self) -> bool {
        matches!(self.injector(), Injector::Pods(..))
    }

    /// Returns whether the fault only works while [`Active::poll_during`] runs.
    #[must_use]
    pub fn needs_polling(&self) -> bool {
        matches!(self.injector(), Injector::Api(_) | Injector::Response(_))
    }

    /// Returns whether this is a link fault that names the client.
    #[must_use]
    pub fn is_on_client_link(&self) -> bool {
        matches!(
            self.injector(),
            Injector::Link { from: LinkEnd::Client, .. } | Injector::Link { to: LinkEnd::Client, .. }
        )
    }

    /// Returns whether the fault signals the client, or affects its links.
    #[must_use]
    pub fn is_on_client(&self) -> bool {
        self.is_on_client_link() || self.signals_client()
    }

    /// Returns whether the fault sends a signal to the client.
    #[must_use]
    pub fn signals_client(&self) -> bool {
        matches!(self.injector(), Injector::Command(_, None))
    }

    /// Returns whether a scenario with this fault needs the link proxy.
    #[must_use]
    pub fn needs_links(&self) -> bool {
        match self.injector() {
            Injector::Link { .. } => true,
            Injector::Process(..)
            | Injector::Command(..)
            | Injector::InProcess(_)
            | Injector::Api(_)
            | Injector::Response(_)
            | Injector::Pods(..) => false,
        }
    }

    /// Injects the fault.
    pub async fn inject(&self, name: &str, context: &FaultContext<'_>) -> anyhow::Result<Active> {
        match self.injector() {
            Injector::Process(signal, victim) => processes::signal(signal, victim, context).await.map(Active::Process),
            Injector::Command(signal, command) => {
                processes::signal_command(signal, command, context.commands).map(Active::Command)
            }
            Injector::Link { from, to, fault } => {
                links::inject(from, to, &fault, name, context).await.map(Active::Links)
            }
            Injector::InProcess(fault) => in_process::inject(&fault, name, context).await.map(Active::InProcess),
            Injector::Response(write) => api::lose_response(write, context).await.map(Box::new).map(Active::Api),
            Injector::Api(api) => api.inject(context).await.map(Box::new).map(Active::Api),
            Injector::Pods(action, ends) => {
                on_pods::ActivePodFault::inject(action, ends, name, self.to_string(), context)
                    .await
                    .map(Box::new)
                    .map(Active::Pods)
            }
        }
    }
}

impl Active {
    /// Returns the names of the affected members and commands.
    #[must_use]
    pub fn victims(&self) -> Vec<String> {
        match self {
            Self::Process(signalled) => signalled.victims(),
            Self::Command(signalled) => signalled.victims(),
            Self::Links(injections) | Self::InProcess(injections) => injections.victims(),
            Self::Api(tapped) => tapped.victims(),
            Self::Pods(fault) => fault.victims(),
        }
    }

    /// Returns when the fault began. Finding its victims may have taken a while, for example without a quorum.
    #[must_use]
    pub fn since(&self) -> Instant {
        match self {
            Self::Process(signalled) => signalled.since,
            Self::Command(signalled) => signalled.since,
            Self::Links(injections) | Self::InProcess(injections) => injections.since,
            Self::Api(tapped) => tapped.since,
            Self::Pods(fault) => fault.since,
        }
    }

    /// Keeps the fault active until `other` completes. Returns at once if it is already over, as when a container was killed.
    pub async fn poll_during(&mut self, context: &FaultContext<'_>, other: impl Future<Output = ()>) {
        let tapped = match self {
            Self::Api(tapped) => tapped,
            Self::Pods(fault) => return fault.follow(context, other).await,
            Self::Process(_) | Self::Command(_) | Self::Links(_) | Self::InProcess(_) => return other.await,
        };
        let mut other = std::pin::pin!(other);
        // A poll may kill a client and then restart it. Keep the poll outside the timeout, so that it is never
        // cancelled between the two.
        while tokio::time::timeout(POLL_INTERVAL, &mut other).await.is_err() {
            tapped.poll(context).await;
        }
    }

    /// Returns how the fault affects requests to Services.
    #[must_use]
    pub fn harm(&self) -> Harm {
        match self {
            Self::Process(signalled) => signalled.harm.clone(),
            Self::Command(_) | Self::Api(_) => Harm::ControlPlane,
            Self::Pods(fault) => fault.harm(),
            Self::Links(injections) | Self::InProcess(injections) => injections.harm.clone(),
        }
    }

    /// Heals the fault, and returns its receipt: the evidence of whether it took effect.
    pub async fn heal(self, context: &FaultContext<'_>) -> anyhow::Result<Receipt> {
        match self {
            Self::Process(signalled) => Ok(signalled.heal(context).await),
            Self::Command(signalled) => signalled.heal(context).await,
            Self::Links(injections) => in_process::heal(injections, context, |effects| effects.contains(&true)).await,
            Self::InProcess(injections) => {
                in_process::heal(injections, context, |effects| !effects.contains(&false)).await
            }
            Self::Api(tapped) => Ok(tapped.heal(context).await),
            Self::Pods(fault) => fault.heal(context).await,
        }
    }
}

/// Describes an entry from a process's list of active faults.
fn recognize(what: &What) -> Option<Effect> {
    all().iter().find_map(|info| (info.recognize)(what))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::Command;

    use super::*;

    #[test]
    fn each_fault_has_scenario_key_and_subcommand() {
        let mut random = Rng::with_seed(1);
        let commands = Fault::augment_subcommands(Command::new("fault"));
        let subcommands: BTreeSet<&str> = commands.get_subcommands().map(Command::get_name).collect();
        for info in all() {
            let fault = (info.generate)(&mut random);
            let json = serde_json::to_value(&fault).unwrap();
            assert_eq!(json.as_object().unwrap().keys().collect::<Vec<_>>(), [&info.key], "{fault}");
            assert_eq!(serde_json::from_value::<Fault>(json).unwrap(), fault);
            assert!(subcommands.contains(fault.name().as_str()), "{} is not among {subcommands:?}", fault.name());
        }
        assert_eq!(subcommands.len(), all().len());
    }

    #[test]
    fn reference_has_row_for_each_fault() {
        let reference = include_str!("../../../../docs/reference/faults.md");
        for info in all() {
            let expected = format!("| `{}: {}` | {} |", info.key, info.form, info.effect);
            assert!(reference.contains(&expected), "docs/reference/faults.md has no row\n{expected}");
        }
    }
}
