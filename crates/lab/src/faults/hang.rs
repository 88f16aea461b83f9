//! The `hang` fault: a node's container runtime stops responding to its kubelet.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_server::faults::{Payload, PodEffect, PodFault};

use super::in_process::{InProcessFault, Survival};
use super::kind::{FaultKind, Injector, Track};
use super::victim::{Victim, nodes};

/// Makes the runtime hang. Its containers keep serving, but none can be started or stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
pub struct Hang {
    /// Node, such as node-1 or busiest-node
    #[arg(value_name = "VICTIM", value_parser = nodes::parse)]
    #[serde(deserialize_with = "nodes::deserialize")]
    victim: Victim,
}

pub const UNIT: &str = "runtime calls held up";

impl FaultKind for Hang {
    const FORM: &'static str = "VICTIM";
    const EFFECT: &'static str = "Make a node's container runtime hang, while its containers keep serving";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        injector(&self.victim, PodEffect::Hang)
    }

    fn generate(random: &mut Rng) -> Self {
        Self { victim: Victim::Node(random.usize(..3)) }
    }
}

/// Returns the injector that keeps the kubelet of `victim` from using its runtime.
pub fn injector(victim: &Victim, effect: PodEffect) -> Injector<'_> {
    let description = if effect == PodEffect::Hang { "the runtime hangs" } else { "the runtime is down" }.to_owned();
    let what = Payload::Pods(PodFault { description, effect: effect.into(), ..PodFault::default() });
    Injector::InProcess(InProcessFault { victim, what, unit: UNIT, survival: Survival::MustSurvive })
}

impl Display for Hang {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the runtime of {} hangs", self.victim)
    }
}
