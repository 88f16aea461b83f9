//! The `delete` fault: deletes pods, regardless of disruption budgets.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::kind::{FaultKind, Injector, Track};
use super::on_pods::PodAction;
use super::pods::Pods;

/// Deletes pods once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Delete {
    /// Pods, such as pod/web-0, "1 of deployment/web" or "50% of pods with app=web"
    pub(super) pods: Pods,
    /// Seconds that the pods get to terminate [default: their own grace period]
    #[arg(long, value_name = "SECONDS")]
    pub(super) grace_period: Option<u32>,
}

impl FaultKind for Delete {
    const FORM: &'static str = "{pods, gracePeriod}";
    const EFFECT: &'static str = "Delete pods; their controllers replace them";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        Injector::Pods(PodAction::Delete(self.grace_period), [Some(&self.pods), None])
    }

    fn generate(random: &mut Rng) -> Self {
        Self { pods: Pods::generate(random), grace_period: random.bool().then_some(0) }
    }
}

impl Display for Delete {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "delete {}", self.pods)
    }
}
