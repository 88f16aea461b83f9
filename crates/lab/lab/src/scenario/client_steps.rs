//! The steps of a *client*: a deploy job, whose commands run one after the other until one fails.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::duration;

use super::command_line;
use super::step::{Step, within};

/// Runs steps as one client. It ends at the first step that fails, and when a fault kills it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Client {
    /// The steps.
    #[serde(rename = "client")]
    pub steps: Vec<Step>,
    /// The time after which the client is killed. If a fault holds it up, the fault is healed, and the time starts again.
    #[serde(default = "within", with = "duration")]
    #[schemars(with = "String")]
    pub within: Duration,
    /// Whether the arm continues if the client fails.
    #[serde(default)]
    pub optional: bool,
    /// The steps that run after the expectations have been checked, if the client has failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub repair: Vec<Step>,
    /// The usual number of the client's writes. If `record` counts another number, `repair` runs too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writes: Option<usize>,
}

/// Runs a user's program in a sandbox, as a step of a client.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Program {
    /// The program and its arguments.
    #[serde(rename = "program", with = "command_line")]
    #[schemars(with = "String")]
    pub args: Vec<String>,
}

impl Client {
    /// Returns a client that must succeed.
    #[must_use]
    pub const fn new(steps: Vec<Step>, within: Duration) -> Self {
        Self { steps, within, optional: false, repair: Vec::new(), writes: None }
    }
}

impl Step {
    /// Returns this step, and those that it contains.
    pub fn flattened(&self) -> impl Iterator<Item = &Self> {
        let client = if let Self::Client(client) = self { Some(client) } else { None };
        std::iter::once(self).chain(client.into_iter().flat_map(|client| client.steps.iter().chain(&client.repair)))
    }
}
