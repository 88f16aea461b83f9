//! The `tear` fault: simulates a power cut during a write. It kills an apiserver, and leaves an incomplete record at
//! the end of its Raft log.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_referee::evidence::Harm;

use super::Victim;
use super::kind::{FaultKind, Injector, Track};
use super::processes::{Delivery, Signal, for_each_member, has_exited, start_if_exited};
use super::victim::apiservers;

/// Kills apiservers and leaves a partially written record at the end of their logs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
pub struct Tear {
    /// Apiserver name, such as `apiserver-0`. Also accepts `raft-leader`, `raft-follower`, `quorum` and `apiservers`
    #[serde(deserialize_with = "apiservers::deserialize")]
    #[arg(value_name = "VICTIM", value_parser = apiservers::parse)]
    victim: Victim,
}

const SIGNAL: Signal = Signal {
    effect: "ended by SIGKILL, its log torn",
    harm: Harm::Stops,
    delivery: Delivery::Together,
    send: |cluster, members| {
        let killed = cluster.kill_all(members).err();
        killed.into_iter().chain(for_each_member(members, |member| cluster.tear_log(member))).collect()
    },
    has_taken_effect: has_exited,
    heal: start_if_exited,
};

impl FaultKind for Tear {
    const FORM: &'static str = "VICTIM";
    const EFFECT: &'static str = "Kill an apiserver and leave a half-written record at the end of its log";
    const TRACK: Track = Track::Processes;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        Injector::Process(&SIGNAL, &self.victim)
    }

    fn generate(random: &mut Rng) -> Self {
        Self { victim: Victim::generate_apiservers(random) }
    }
}

impl Display for Tear {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "kill {} and tear its log", self.victim)
    }
}
