//! The faults that can be injected. Each fault has one file and one line in the `faults!` list below. Scenarios,
//! `squall fault`, random runs, the table in the guide and shell completion all use that list.
//!
//! - `kind` defines the trait that every fault implements.
//! - The injectors do the work: `processes` sends signals, `links` cuts and slows links, `in_process` enables faults
//!   inside a member, and `api` intercepts individual requests.
//! - `harm` determines how a fault affects requests to Services.
//! - `victim` names the members to target, and `context` resolves those names when the fault is injected.
//! - `commands` tracks the processes that an arm started.
//! - [`manual`] handles faults that a user injects into a running cluster.

pub mod by_hand;
mod commands;
mod harm;
mod inside;
mod kind;
mod links;
mod processes;
mod scene;
mod victim;

mod api;
mod clock;
mod cut;
mod full_disk;
mod hold;
mod kill;
mod pause;
mod restart;
mod slow;
mod slow_disk;
mod tear;
mod terminate;

use std::fmt::{self, Display};
use std::time::Duration;

use clap::Subcommand;
use fastrand::Rng;
use serde::{Deserialize, Serialize};
use squall_process::faults::What;
use squall_referee::evidence::{Harm, Receipt};

pub use commands::{CommandState, Commands};
pub use cut::Cut;
pub use full_disk::FullDisk;
pub use kill::Kill;
pub use kind::{Effect, FaultKind, Track};
pub use pause::Pause;
pub use scene::Scene;
pub use slow_disk::SlowDisk;
pub use terminate::Terminate;
pub use victim::{LinkEnd, Target, Victim};

use kind::Injector;

/// How often an active API fault is polled.
const LOOK: Duration = Duration::from_millis(10);

/// The target of a fault is not running: another fault stopped it, or it has not started yet.
#[derive(Debug, thiserror::Error)]
#[error("{0} is not running")]
pub struct NotThere(String);

/// A fault that has been injected and not yet healed.
pub enum Active {
    /// Processes that were signalled.
    Process(processes::Signalled),
    /// A command that was signalled.
    Command(processes::SignalledCommand),
    /// Link faults. At least one of them must take effect.
    Links(inside::Injections),
    /// Faults inside members. All of them must take effect.
    Inside(inside::Injections),
    /// A tap that intercepts requests until it is dropped.
    Api(Box<api::Tapped>),
}

/// The description of one fault type in the list of all faults.
pub struct Row {
    /// The fault's key in a scenario, such as `slowDisk`.
    pub word: String,
    /// The fault's parameters in a scenario, such as `{of, sync}`.
    pub form: &'static str,
    /// A one-sentence description for the help.
    pub effect: &'static str,
    /// The track on which random runs schedule the fault.
    pub track: Track,
    /// The fault's relative probability within its track.
    pub weight: u32,
    /// Generates a random fault of this type.
    pub draw: fn(&mut Rng) -> Fault,
    /// Describes a fault that a process reports, if it is of this type.
    recognise: fn(&What) -> Option<Effect>,
}

/// Generates [`Fault`] and [`all`] from the modules above. Each module defines a type that implements [`FaultKind`].
macro_rules! faults {
    ($($name:ident => $module:ident),* $(,)?) => {
        /// A fault with its parameters.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Subcommand)]
        #[serde(rename_all = "camelCase")]
        pub enum Fault {
            $(
                #[doc = concat!("See `", stringify!($module), "`.")]
                #[command(verbatim_doc_comment, about = <$module::$name as FaultKind>::EFFECT, long_about = None)]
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

            /// Returns the fault's subcommand name, such as `slow-disk`. It is also the prefix of generated fault
            /// names.
            #[must_use]
            pub fn name(&self) -> String {
                let name = match self {
                    $(Self::$name(_) => stringify!($name),)*
                };
                words(name).join("-")
            }
        }

        /// Returns all fault types.
        #[must_use]
        pub fn all() -> Vec<Row> {
            vec![$(Row {
                word: camel_case(stringify!($name)),
                form: <$module::$name as FaultKind>::FORM,
                effect: <$module::$name as FaultKind>::EFFECT,
                track: <$module::$name as FaultKind>::TRACK,
                weight: <$module::$name as FaultKind>::WEIGHT,
                draw: |random| Fault::$name(<$module::$name as FaultKind>::draw(random)),
                recognise: <$module::$name as FaultKind>::recognise,
            },)*]
        }
    };
}

faults! {
    Kill => kill,
    Terminate => terminate,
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
}

/// Splits a type name into lower-case words.
fn words(name: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for letter in name.chars() {
        match words.last_mut().filter(|_| letter.is_lowercase()) {
            Some(word) => word.push(letter),
            None => words.push(letter.to_lowercase().collect()),
        }
    }
    words
}

fn camel_case(name: &str) -> String {
    let mut letters = name.chars();
    letters.next().map(|first| first.to_ascii_lowercase()).into_iter().chain(letters).collect()
}

impl Fault {
    /// Returns the name of the command that the fault targets, if any.
    #[must_use]
    pub fn command(&self) -> Option<&str> {
        match self.injector() {
            Injector::Command(_, name) => Some(name),
            Injector::Link { from: LinkEnd::Command(name), .. } | Injector::Link { to: LinkEnd::Command(name), .. } => {
                Some(name)
            }
            Injector::Api(api) => api.command(),
            Injector::Process(..) | Injector::Link { .. } | Injector::Inside { .. } => None,
        }
    }

    /// Checks that the parameters are consistent with each other.
    pub fn check(&self) -> Result<(), String> {
        if let Injector::Api(api) = self.injector() { api.deed().map(drop) } else { Ok(()) }
    }

    /// Returns whether the fault only works while [`Active::poll_during`] runs.
    #[must_use]
    pub fn is_attended(&self) -> bool {
        matches!(self.injector(), Injector::Api(_))
    }

    /// Returns whether the fault needs links, which are optional in a cluster.
    #[must_use]
    pub fn needs_links(&self) -> bool {
        match self.injector() {
            Injector::Link { .. } => true,
            Injector::Process(..) | Injector::Command(..) | Injector::Inside(_) | Injector::Api(_) => false,
        }
    }

    /// Injects the fault.
    pub async fn inject(&self, name: &str, scene: &Scene<'_>) -> anyhow::Result<Active> {
        match self.injector() {
            Injector::Process(signal, victim) => processes::signal(signal, victim, scene).await.map(Active::Process),
            Injector::Command(signal, command) => {
                processes::signal_command(signal, command, scene.commands).map(Active::Command)
            }
            Injector::Link { from, to, fault } => links::inject(from, to, &fault, name, scene).await.map(Active::Links),
            Injector::Inside(fault) => inside::inject(&fault, name, scene).await.map(Active::Inside),
            Injector::Api(api) => api.inject(scene).await.map(Box::new).map(Active::Api),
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
            Self::Links(injections) | Self::Inside(injections) => injections.victims(),
            Self::Api(tapped) => tapped.victims(),
        }
    }

    /// Keeps the fault active until `other` completes.
    pub async fn during(&mut self, scene: &Scene<'_>, other: impl Future<Output = ()>) {
        let Self::Api(tapped) = self else { return other.await };
        let mut other = std::pin::pin!(other);
        // Never cancel a poll midway: a client that it killed must be restarted.
        while tokio::time::timeout(LOOK, &mut other).await.is_err() {
            tapped.attend(scene).await;
        }
    }

    /// Returns how the fault affects requests to Services.
    #[must_use]
    pub fn harm(&self) -> Harm {
        match self {
            Self::Process(signalled) => signalled.harm.clone(),
            Self::Command(_) | Self::Api(_) => Harm::ControlPlane,
            Self::Links(injections) | Self::Inside(injections) => injections.harm.clone(),
        }
    }

    /// Heals the fault and reports its effect.
    pub async fn heal(self, scene: &Scene<'_>) -> anyhow::Result<Receipt> {
        match self {
            Self::Process(signalled) => Ok(signalled.heal(scene).await),
            Self::Command(signalled) => signalled.heal(scene).await,
            Self::Links(injections) => inside::heal(injections, scene, |bits| bits.contains(&true)).await,
            Self::Inside(injections) => inside::heal(injections, scene, |bits| !bits.contains(&false)).await,
            Self::Api(tapped) => Ok(tapped.heal(scene).await),
        }
    }
}

/// Describes a fault that a process reports.
fn recognise(what: &What) -> Option<Effect> {
    all().iter().find_map(|row| (row.recognise)(what))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::Command;

    use super::*;

    #[test]
    fn each_fault_has_one_word_in_scenarios_and_on_the_command_line() {
        let mut random = Rng::with_seed(1);
        let commands = Fault::augment_subcommands(Command::new("fault"));
        let by_hand: BTreeSet<&str> = commands.get_subcommands().map(Command::get_name).collect();
        for row in all() {
            let fault = (row.draw)(&mut random);
            let json = serde_json::to_value(&fault).unwrap();
            assert_eq!(json.as_object().unwrap().keys().collect::<Vec<_>>(), [&row.word], "{fault}");
            assert_eq!(serde_json::from_value::<Fault>(json).unwrap(), fault);
            assert!(by_hand.contains(fault.name().as_str()), "{} is not among {by_hand:?}", fault.name());
        }
        assert_eq!(by_hand.len(), all().len());
    }

    #[test]
    fn the_guide_has_a_row_for_each_fault() {
        let guide = include_str!("../../../../docs/guides/write-a-scenario.md");
        for row in all() {
            let wanted = format!("| `{}: {}` | {} |", row.word, row.form, row.effect);
            assert!(guide.contains(&wanted), "docs/guides/write-a-scenario.md has no row\n{wanted}");
        }
    }
}
