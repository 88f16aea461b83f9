//! The `cancel` fault: ends a client as GitHub Actions ends a step. `kubelet-sim client` sends the signals.

use std::fmt::{self, Display};

use clap::{Args, ValueEnum};
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Commands;
use super::kind::{FaultKind, Injector, Track};
use super::processes::{CommandHealing, CommandSignal};

/// Cancels the client of a scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
#[command(hide = true)]
pub struct Cancel {
    /// What to cancel
    #[arg(value_enum)]
    victim: Cancelled,
}

/// What can be cancelled.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum, JsonSchema)]
#[serde(rename_all = "camelCase")]
enum Cancelled {
    /// The client of the arm
    Client,
}

const SIGNAL: CommandSignal =
    CommandSignal { effect: "cancelled", send: Commands::cancel, healing: CommandHealing::Restart };

impl FaultKind for Cancel {
    const FORM: &'static str = "client";
    const EFFECT: &'static str = "Cancel the program of a scenario's client, as GitHub Actions cancels a step";
    const TRACK: Track = Track::Processes;
    const WEIGHT: u32 = 0;

    fn injector(&self) -> Injector<'_> {
        Injector::Command(&SIGNAL, None)
    }

    fn generate(_: &mut Rng) -> Self {
        Self { victim: Cancelled::Client }
    }
}

impl Display for Cancel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("cancel client")
    }
}
