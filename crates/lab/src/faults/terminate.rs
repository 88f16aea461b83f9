//! The `terminate` fault: sends SIGTERM.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_referee::evidence::Harm;

use super::kind::{FaultKind, Injector, Track};
use super::on_pods::PodAction;
use super::processes::{CommandHealing, CommandSignal, Delivery, Signal, for_each_member, has_exited, start_if_exited};
use super::{Commands, Target, Victim};

/// Terminates the victims gracefully, one at a time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
pub struct Terminate {
    /// Member, node, role or pods, such as apiserver-0, node-1, raft-leader, pod/web-0 or "1 of deployment/web"
    #[arg(value_name = "VICTIM")]
    victim: Target,
}

const SIGNAL: Signal = Signal {
    effect: "ended by SIGTERM",
    harm: Harm::Stops,
    delivery: Delivery::InTurn,
    send: |cluster, members| for_each_member(members, |member| cluster.stop(member)),
    has_taken_effect: has_exited,
    heal: start_if_exited,
};
const COMMAND_SIGNAL: CommandSignal =
    CommandSignal { effect: "ended by SIGTERM", send: Commands::terminate, healing: CommandHealing::Restart };

impl FaultKind for Terminate {
    const FORM: &'static str = "VICTIM";
    const EFFECT: &'static str = "Stop a process (SIGTERM), which healing restarts, or the containers of pods";
    const TRACK: Track = Track::Processes;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        self.victim.injector(&SIGNAL, &COMMAND_SIGNAL, PodAction::Terminate)
    }

    fn generate(random: &mut Rng) -> Self {
        Self { victim: Target::generate(random) }
    }
}

impl Terminate {
    /// Terminates these members.
    #[must_use]
    pub fn of(victim: Victim) -> Self {
        Self { victim: Target::Members(victim) }
    }
}

impl From<Target> for Terminate {
    fn from(victim: Target) -> Self {
        Self { victim }
    }
}

impl Display for Terminate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "terminate {}", self.victim)
    }
}
