//! The `fail` fault: takes away the programs of pods, as Chaos Mesh's `pod-failure` does.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::kind::{FaultKind, Injector, Track};
use super::on_pods::PodAction;
use super::pods::Pods;

/// Replaces the images of pods with one that does nothing. A pod without a probe stays ready.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
pub struct Fail {
    /// Pods, such as pod/web-0, "1 of deployment/web" or "50% of pods with app=web"
    pub(super) pods: Pods,
}

impl FaultKind for Fail {
    const FORM: &'static str = "PODS";
    const EFFECT: &'static str = "Replace the images of pods with one that does nothing; healing restores them";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        Injector::Pods(PodAction::Fail, [Some(&self.pods), None])
    }

    fn generate(random: &mut Rng) -> Self {
        Self { pods: Pods::generate(random) }
    }
}

impl Display for Fail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "fail {}", self.pods)
    }
}
