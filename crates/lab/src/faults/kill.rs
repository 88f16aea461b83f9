//! The `kill` fault: sends SIGKILL.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_referee::evidence::Harm;

use super::kind::{FaultKind, Injector, Track};
use super::on_pods::PodAction;
use super::processes::{CommandHealing, CommandSignal, Delivery, Signal, has_exited, start_if_exited};
use super::{Commands, Target, Victim};

/// Kills all victims at the same time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
pub struct Kill {
    /// Member, node, role or pods, such as apiserver-0, node-1, raft-leader, pod/web-0 or "1 of deployment/web"
    #[arg(value_name = "VICTIM")]
    victim: Target,
}

const SIGNAL: Signal = Signal {
    effect: "ended by SIGKILL",
    harm: Harm::Stops,
    delivery: Delivery::Together,
    send: |cluster, members| cluster.kill_all(members).err().into_iter().collect(),
    has_taken_effect: has_exited,
    heal: start_if_exited,
};
const COMMAND_SIGNAL: CommandSignal =
    CommandSignal { effect: "ended by SIGKILL", send: Commands::kill, healing: CommandHealing::Restart };

impl FaultKind for Kill {
    const FORM: &'static str = "VICTIM";
    const EFFECT: &'static str = "Kill a process (SIGKILL), which healing restarts, or the containers of pods";
    const TRACK: Track = Track::Processes;
    const WEIGHT: u32 = 2;

    fn injector(&self) -> Injector<'_> {
        self.victim.injector(&SIGNAL, &COMMAND_SIGNAL, PodAction::Kill)
    }

    fn generate(random: &mut Rng) -> Self {
        Self { victim: Target::generate(random) }
    }
}

impl Kill {
    /// Kills these members.
    #[must_use]
    pub fn of(victim: Victim) -> Self {
        Self { victim: Target::Members(victim) }
    }
}

impl From<Target> for Kill {
    fn from(victim: Target) -> Self {
        Self { victim }
    }
}

impl Display for Kill {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "kill {}", self.victim)
    }
}
