//! The `clock` fault: skews the clock of cluster processes.

use std::fmt::{self, Display};
use std::str::FromStr;
use std::time::Duration;

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::duration;
use squall_cluster::Role;
use squall_server::faults::{ClockFault, Payload, What};

use super::Victim;
use super::in_process::{InProcessFault, Survival};
use super::kind::{Effect, FaultKind, Injector, Track};
use crate::help::examples;

/// Skews the clock of cluster processes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[command(after_help = examples(&["fault clock kubelets -1h"]))]
pub struct Clock {
    /// Member, node or role, such as apiserver-0, node-1, raft-leader or kubelets
    #[arg(value_name = "VICTIM")]
    of: Victim,
    /// Offset to add to the clock, such as 5s or -1h
    #[arg(allow_hyphen_values = true)]
    skew: Skew,
}

/// A clock skew in milliseconds. A negative skew sets the clock back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
struct Skew(i64);

impl FromStr for Skew {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (sign, rest) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
        let milliseconds = i64::try_from(duration::parse(rest)?.as_millis());
        milliseconds.map(|milliseconds| Self(sign * milliseconds)).map_err(|_| format!("{text:?} is out of range"))
    }
}

impl TryFrom<String> for Skew {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Skew> for String {
    fn from(skew: Skew) -> Self {
        let size = duration::format(Duration::from_millis(skew.0.unsigned_abs()));
        format!("{}{size}", if skew.0 < 0 { "-" } else { "" })
    }
}

const UNIT: &str = "skewed clock readings";

impl FaultKind for Clock {
    const FORM: &'static str = "{of, skew}";
    const EFFECT: &'static str = "Shift a member's clock by an offset such as 5s or -1h";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        let what = Payload::Process(What::Clock(ClockFault { skew_ms: self.skew.0 }));
        Injector::InProcess(InProcessFault { victim: &self.of, what, unit: UNIT, survival: Survival::MustSurvive })
    }

    fn generate(random: &mut Rng) -> Self {
        Self { of: Victim::All(Role::Kubelet), skew: Skew(random.i64(-5_000..5_000)) }
    }

    fn recognize(what: &What) -> Option<Effect> {
        let What::Clock(clock) = what else { return None };
        Some(Effect { text: format!("the clock is skewed by {} ms", clock.skew_ms), unit: Some(UNIT) })
    }
}

impl Display for Clock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the clock of {} is skewed by {}", self.of, String::from(self.skew))
    }
}
