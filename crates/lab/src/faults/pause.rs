//! The `pause` fault: sends SIGSTOP.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_cluster::ProcessState;
use squall_referee::evidence::Harm;

use super::kind::{FaultKind, Injector, Track};
use super::on_pods::PodAction;
use super::processes::{CommandHealing, CommandSignal, Delivery, Signal, for_each_member};
use super::{Commands, Target, Victim};

/// Freezes the victims. They stop responding, but their connections stay open.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
pub struct Pause {
    /// Member, node, role or pods, such as apiserver-0, node-1, raft-leader, pod/web-0 or "1 of deployment/web"
    #[arg(value_name = "VICTIM")]
    victim: Target,
}

const SIGNAL: Signal = Signal {
    effect: "frozen",
    harm: Harm::Stalls,
    delivery: Delivery::Together,
    send: |cluster, members| for_each_member(members, |member| cluster.pause(member)),
    has_taken_effect: |cluster, member, _| cluster.state(member).0 == ProcessState::Paused,
    // A member that was killed in the meantime cannot be resumed.
    heal: |cluster, member| match cluster.state(member).0 {
        ProcessState::Paused => cluster.resume(member),
        ProcessState::Running | ProcessState::Stopped => Ok(()),
    },
};
const COMMAND_SIGNAL: CommandSignal =
    CommandSignal { effect: "frozen", send: Commands::pause, healing: CommandHealing::Resume };

impl FaultKind for Pause {
    const FORM: &'static str = "VICTIM";
    const EFFECT: &'static str = "Freeze a process or pods (SIGSTOP); healing resumes them (SIGCONT)";
    const TRACK: Track = Track::Processes;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        self.victim.injector(&SIGNAL, &COMMAND_SIGNAL, PodAction::Freeze)
    }

    fn generate(random: &mut Rng) -> Self {
        Self { victim: Target::generate(random) }
    }
}

impl Pause {
    /// Freezes these members.
    #[must_use]
    pub fn of(victim: Victim) -> Self {
        Self { victim: Target::Members(victim) }
    }
}

impl From<Target> for Pause {
    fn from(victim: Target) -> Self {
        Self { victim }
    }
}

impl Display for Pause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "pause {}", self.victim)
    }
}
