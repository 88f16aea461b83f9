//! The `unready` fault: takes pods out of their Services.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::kind::{FaultKind, Injector, Track};
use super::on_pods::PodAction;
use super::pods::Pods;

/// Makes pods unready, as a failing readiness probe would. They keep running, and need no probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
pub struct Unready {
    /// Pods, such as pod/web-0, "1 of deployment/web" or "50% of pods with app=web"
    pub(super) pods: Pods,
}

impl FaultKind for Unready {
    const FORM: &'static str = "PODS";
    const EFFECT: &'static str = "Make pods unready, while their containers keep running";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        Injector::Pods(PodAction::Unready, [Some(&self.pods), None])
    }

    fn generate(random: &mut Rng) -> Self {
        Self { pods: Pods::generate(random) }
    }
}

impl Display for Unready {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "make {} unready", self.pods)
    }
}
