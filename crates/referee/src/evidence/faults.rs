//! The record of a fault: when it was active, what it affected, and whether it took effect.

use std::collections::BTreeSet;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The record of a fault in a scenario.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FaultRecord {
    /// The arm that injected the fault. It is empty if a user did.
    pub arm: String,
    /// The fault's name.
    pub name: String,
    /// The fault's description, such as `kill raft-leader`.
    pub text: String,
    /// The affected cluster processes and background commands.
    pub victims: Vec<String>,
    /// When the fault was injected.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub from: Duration,
    /// When the fault was healed.
    #[serde(with = "squall_api::duration")]
    #[schemars(with = "String")]
    pub to: Duration,
    /// The fault's effect, as far as it is known.
    pub receipt: Receipt,
    /// How the fault affects requests to Services.
    pub harm: Harm,
}

impl FaultRecord {
    /// Returns whether the fault belongs on the timeline of an arm.
    #[must_use]
    pub fn concerns(&self, arm: &str) -> bool {
        self.arm.is_empty() || self.arm == arm
    }

    /// Returns when the victims recovered. A `restart` fault starts them again at once, so this is its start time
    /// instead of the time of healing.
    #[must_use]
    pub fn recovered_at(&self) -> Duration {
        if matches!(self.harm, Harm::Restarts(_)) { self.from } else { self.to }
    }
}

/// How a fault affects requests to Services. The sets hold the names of the affected nodes or pods.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Harm {
    /// No node is affected, only the control plane.
    #[default]
    ControlPlane,
    /// The nodes stop, along with their pods and connections.
    #[serde(rename = "ends")]
    Stops(BTreeSet<String>),
    /// The nodes stop and restart immediately.
    Restarts(BTreeSet<String>),
    /// Connections between the nodes are reset.
    Resets(BTreeSet<String>),
    /// The nodes stop responding but keep their connections open, or the traffic between them is delayed.
    #[serde(rename = "silences")]
    Stalls(BTreeSet<String>),
    /// The nodes keep serving, but do not receive endpoint updates.
    #[serde(rename = "deafens")]
    StaleEndpoints(BTreeSet<String>),
    /// These pods, given as `namespace/name`, stop, freeze, become unready or cannot be reached.
    Pods(BTreeSet<String>),
}

impl Harm {
    /// Returns whether the fault aims at the pod with this name, or with `None`, at any pod of the namespace.
    #[must_use]
    pub fn aims_at(&self, namespace: &str, pod: Option<&str>) -> bool {
        let Self::Pods(pods) = self else { return false };
        let mut victims = pods.iter().filter_map(|victim| victim.split_once('/'));
        victims.any(|(its_namespace, name)| its_namespace == namespace && pod.is_none_or(|pod| pod == name))
    }

    /// Returns the affected nodes, or `None` if no whole node is affected.
    #[must_use]
    pub fn nodes(&self) -> Option<&BTreeSet<String>> {
        match self {
            Self::ControlPlane | Self::Pods(_) => None,
            Self::Stops(nodes)
            | Self::Restarts(nodes)
            | Self::Resets(nodes)
            | Self::Stalls(nodes)
            | Self::StaleEndpoints(nodes) => Some(nodes),
        }
    }
}

/// The evidence of whether a fault took effect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Receipt {
    /// Whether the fault had an effect.
    #[serde(rename = "bit")]
    pub took_effect: bool,
    /// Whether injecting or healing the fault failed, so that its effect is unknown.
    pub failed: bool,
    /// A description of the effect.
    pub text: String,
}

impl Receipt {
    /// Returns the receipt of a fault that could not be injected or healed.
    #[must_use]
    pub fn failed(text: String) -> Self {
        Self { took_effect: false, failed: true, text }
    }
}
