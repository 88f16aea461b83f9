//! The faults that can be injected: one file for each, and one line in the list below. Scenarios, `squall fault`,
//! random runs, the guide's table and the shell completion all read that list.
//!
//! `kind` says what a fault has to provide. The injectors do the work: `processes` signals, `links` cuts and slows, `inside`
//! asks a process to break itself, and `api` rules on single requests. `harm` is what that does to the requests of services. `victim` names members, `scene` finds them at the moment of the fault, `commands` are
//! the processes that an arm started. `by_hand` is for a running cluster.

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

/// How often a fault that needs it is attended to.
const LOOK: Duration = Duration::from_millis(10);

/// The victim of a fault is not running: another fault ended it, or it has not started yet.
#[derive(Debug, thiserror::Error)]
#[error("{0} is not running")]
pub struct NotThere(String);

/// A fault in force.
pub enum Active {
    /// Processes that were signalled.
    Process(processes::Signalled),
    /// A command that was signalled.
    Command(processes::SignalledCommand),
    /// Links: one of them has to bite.
    Links(inside::Injections),
    /// Members that break themselves: all of them have to.
    Inside(inside::Injections),
    /// Requests that the lab rules on, for as long as this lives.
    Api(Box<api::Tapped>),
}

/// A fault as the list has it.
pub struct Row {
    /// Its word in a scenario: `slowDisk`.
    pub word: String,
    /// Its parameters in a scenario: `{of, sync}`.
    pub form: &'static str,
    /// Its effect in a sentence, as the help shows it.
    pub effect: &'static str,
    /// The track of a random run that draws it.
    pub track: Track,
    /// Its weight among the faults of its track.
    pub weight: u32,
    /// Draws one for a random run.
    pub draw: fn(&mut Rng) -> Fault,
    /// Recognises it in the process that it breaks.
    recognise: fn(&What) -> Option<Effect>,
}

/// Makes [`Fault`] and [`all`] of the modules above: each has a type of this name, which implements [`FaultKind`].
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

            /// Its word on the command line, which begins the names of faults: `slow-disk`.
            #[must_use]
            pub fn name(&self) -> String {
                let name = match self {
                    $(Self::$name(_) => stringify!($name),)*
                };
                words(name).join("-")
            }
        }

        /// Every fault.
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

/// The words of a type's name, in lower case.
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
    /// The command that it breaks or cuts off, if it names one.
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

    /// Says what is wrong with parameters that are right one by one.
    pub fn check(&self) -> Result<(), String> {
        if let Injector::Api(api) = self.injector() { api.deed().map(drop) } else { Ok(()) }
    }

    /// Whether it is in force only while [`Active::during`] runs.
    #[must_use]
    pub fn is_attended(&self) -> bool {
        matches!(self.injector(), Injector::Api(_))
    }

    /// Whether it breaks links, which a cluster can be made without.
    #[must_use]
    pub fn needs_links(&self) -> bool {
        match self.injector() {
            Injector::Link { .. } => true,
            Injector::Process(..) | Injector::Command(..) | Injector::Inside(_) | Injector::Api(_) => false,
        }
    }

    /// Injects it.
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
    /// The members and commands that it broke.
    #[must_use]
    pub fn victims(&self) -> Vec<String> {
        match self {
            Self::Process(signalled) => signalled.victims(),
            Self::Command(signalled) => signalled.victims(),
            Self::Links(injections) | Self::Inside(injections) => injections.victims(),
            Self::Api(tapped) => tapped.victims(),
        }
    }

    /// Keeps it in force until something else is over.
    pub async fn during(&mut self, scene: &Scene<'_>, other: impl Future<Output = ()>) {
        let Self::Api(tapped) = self else { return other.await };
        let mut other = std::pin::pin!(other);
        // Its work is never given up in the middle: a client that was killed has to start again.
        while tokio::time::timeout(LOOK, &mut other).await.is_err() {
            tapped.attend(scene).await;
        }
    }

    /// Its harm to the requests of services.
    #[must_use]
    pub fn harm(&self) -> Harm {
        match self {
            Self::Process(signalled) => signalled.harm.clone(),
            Self::Command(_) | Self::Api(_) => Harm::ControlPlane,
            Self::Links(injections) | Self::Inside(injections) => injections.harm.clone(),
        }
    }

    /// Heals it, and reports its effect.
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

/// The effect of a fault that was found in a process, in words.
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
