//! The `restart` fault: sends SIGTERM and starts the process again immediately.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_referee::evidence::Harm;

use super::Victim;
use super::kind::{FaultKind, Injector, Track};
use super::processes::{Delivery, Signal, for_each_member};

/// Restarts the victims one at a time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
pub struct Restart {
    /// Member, node or role, such as apiserver-0, node-1, raft-leader or kubelets
    #[arg(value_name = "VICTIM")]
    victim: Victim,
}

const SIGNAL: Signal = Signal {
    effect: "ended by SIGTERM and restarted",
    harm: Harm::Restarts,
    delivery: Delivery::InTurn,
    send: |cluster, members| for_each_member(members, |member| cluster.restart(member)),
    has_taken_effect: |cluster, member, pid_before| cluster.state(member).1.is_some_and(|pid| Some(pid) != pid_before),
    heal: |_, _| Ok(()),
};

/// Containers outlive their runtime, whose restart is too short for a kubelet to report. Here they share its process.
const OF_LONE_RUNTIME: Signal = Signal {
    effect: "restarted, while its containers kept running",
    harm: |_| Harm::ControlPlane,
    send: |_, _| Vec::new(),
    has_taken_effect: |_, _, _| true,
    ..SIGNAL
};

impl FaultKind for Restart {
    const FORM: &'static str = "VICTIM";
    const EFFECT: &'static str = "Stop a process gracefully (SIGTERM) and restart it immediately";
    const TRACK: Track = Track::Processes;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        Injector::Process(if self.victim.lone_runtime().is_some() { &OF_LONE_RUNTIME } else { &SIGNAL }, &self.victim)
    }

    fn generate(random: &mut Rng) -> Self {
        Self { victim: Victim::generate(random) }
    }
}

impl Display for Restart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "restart {}", self.victim)
    }
}
