//! The `slowDisk` fault: delays each fsync of an apiserver.

use std::fmt::{self, Display};
use std::time::Duration;

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::duration;
use squall_cluster::Role;
use squall_server::faults::{DiskFault, Payload, What};

use super::Victim;
use super::in_process::{InProcessFault, Survival};
use super::kind::{Effect, FaultKind, Injector, Track, milliseconds};
use super::victim::apiservers;
use crate::help::examples;

/// Makes each fsync of an apiserver take longer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[command(after_help = examples(&["fault slow-disk raft-leader --sync 40ms"]))]
pub struct SlowDisk {
    /// Apiserver name, such as `apiserver-0`. Also accepts `raft-leader`, `raft-follower`, `quorum` and `apiservers`
    #[serde(deserialize_with = "apiservers::deserialize")]
    #[arg(value_name = "VICTIM", value_parser = apiservers::parse)]
    of: Victim,
    /// Extra time that each fsync takes
    #[serde(with = "duration")]
    #[schemars(with = "String")]
    #[arg(long, value_parser = duration::parse)]
    sync: Duration,
}

const UNIT: &str = "fsyncs held up";

impl FaultKind for SlowDisk {
    const FORM: &'static str = "{of, sync}";
    const EFFECT: &'static str = "Add a delay to each fsync of an apiserver";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        let what = Payload::Process(What::Disk(DiskFault { sync_delay_ms: milliseconds(self.sync), full: false }));
        Injector::InProcess(InProcessFault { victim: &self.of, what, unit: UNIT, survival: Survival::MustSurvive })
    }

    fn generate(random: &mut Rng) -> Self {
        Self { of: Victim::All(Role::Apiserver), sync: Duration::from_millis(random.u64(5..60)) }
    }

    fn recognize(what: &What) -> Option<Effect> {
        let What::Disk(disk) = what else { return None };
        let text = format!("each fsync takes {} ms longer", disk.sync_delay_ms);
        (!disk.full).then_some(Effect { text, unit: Some(UNIT) })
    }
}

impl Display for SlowDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "each fsync of {} takes {} longer", self.of, duration::format(self.sync))
    }
}
