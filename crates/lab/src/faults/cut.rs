//! The `cut` fault: blocks or resets all traffic on a link, which is the network path between two peers.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_server::faults::{LinkFault, Passage, What};

use super::LinkEnd;
use super::kind::{Effect, FaultKind, Injector, Track};
use super::links::{arrow, describe_ends};
use crate::help::examples_below;

/// Drops the traffic between two peers, or resets their connections.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[command(after_help = examples_below(
    "Each peer is a member (apiserver-0), a node (node-1) or a role (raft-leader, controller-leader, apiservers, \
     kubelets). The peer `any` means every peer. The peer `client` means your own commands, kubectl and any other \
     program outside the cluster. The commands `fault` and `cluster` keep working. Pods, such as pod/web-0 or \
     deployment/web, can be cut off from other pods or from `any`.",
    &["fault cut client any", "fault cut raft-leader apiservers --for 5s", "fault cut node-1 any --reset",
      "fault cut deployment/web '1 of statefulset/db'"],
))]
pub struct Cut {
    /// Peer at one end of the link
    #[serde(default)]
    from: LinkEnd,
    /// Peer at the other end of the link
    #[serde(default)]
    to: LinkEnd,
    /// Reset connections instead of letting them hang
    #[serde(default)]
    #[arg(long)]
    reset: bool,
    /// Drop only traffic from the first end to the second
    #[serde(default)]
    #[arg(long)]
    one_way: bool,
}

impl FaultKind for Cut {
    const FORM: &'static str = "{from, to, oneWay, reset}";
    const EFFECT: &'static str = "Drop all traffic between two peers, or reset their connections";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 2;

    fn injector(&self) -> Injector<'_> {
        let passage = if self.reset { Passage::Reset } else { Passage::Held };
        let fault = LinkFault { passage: passage.into(), one_way: self.one_way, ..LinkFault::default() };
        Injector::link(&self.from, &self.to, fault)
    }

    fn generate(random: &mut Rng) -> Self {
        let (from, to) = LinkEnd::generate_ends(random);
        let one_way = random.bool();
        Self { from, to, reset: random.bool(), one_way }
    }

    fn recognize(what: &What) -> Option<Effect> {
        let What::Link(link) = what else { return None };
        let mode = match link.passage() {
            Passage::Held => "cut",
            Passage::Reset => "reset",
            Passage::Open => return None,
        };
        Some(Effect { text: format!("{}: {mode}", describe_ends(link)), unit: None })
    }
}

impl Cut {
    /// Cuts the link between two ends in both directions.
    #[must_use]
    pub fn between(from: LinkEnd, to: LinkEnd) -> Self {
        Self { from, to, reset: false, one_way: false }
    }

    /// Cuts only the direction from the first end to the second.
    #[must_use]
    pub fn one_way(self) -> Self {
        Self { one_way: true, ..self }
    }

    /// Resets connections instead of letting them hang.
    #[must_use]
    pub fn reset(self) -> Self {
        Self { reset: true, ..self }
    }
}

impl Display for Cut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mode = if self.reset { "reset" } else { "cut" };
        write!(f, "{mode} {} {} {}", self.from, arrow(self.one_way), self.to)
    }
}
