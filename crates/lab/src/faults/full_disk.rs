//! The `fullDisk` fault: an apiserver's disk rejects all writes.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_server::faults::{DiskFault, Payload, What};

use super::Victim;
use super::in_process::{InProcessFault, Survival};
use super::kind::{Effect, FaultKind, Injector, Track};
use super::victim::apiservers;
use crate::help::examples;

/// Fills the disk of an apiserver.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
#[command(after_help = examples(&["fault full-disk apiserver-1"]))]
pub struct FullDisk {
    /// Apiserver name, such as `apiserver-0`. Also accepts `raft-leader`, `raft-follower`, `quorum` and `apiservers`
    #[serde(deserialize_with = "apiservers::deserialize")]
    #[arg(value_name = "VICTIM", value_parser = apiservers::parse)]
    of: Victim,
}

const UNIT: &str = "writes rejected";

impl FaultKind for FullDisk {
    const FORM: &'static str = "VICTIM";
    const EFFECT: &'static str = "Fill an apiserver's disk so that it exits; healing restarts it";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        let what = Payload::Process(What::Disk(DiskFault { sync_delay_ms: 0, full: true }));
        Injector::InProcess(InProcessFault { victim: &self.of, what, unit: UNIT, survival: Survival::MayExit })
    }

    fn generate(random: &mut Rng) -> Self {
        Self { of: if random.bool() { Victim::RaftLeader } else { Victim::RaftFollower } }
    }

    fn recognize(what: &What) -> Option<Effect> {
        let What::Disk(disk) = what else { return None };
        disk.full.then(|| Effect { text: "the disk is full".to_owned(), unit: Some(UNIT) })
    }
}

impl Display for FullDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the disk of {} is full", self.of)
    }
}
