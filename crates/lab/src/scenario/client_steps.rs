//! The steps of a *client*: a deploy job, whose commands run one after the other until one fails.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::duration;

use super::command_line;
use super::step::{Exit, Step, within};
use crate::tap::Position;

/// Runs steps as one client. It ends at the first step that fails, and when a fault kills it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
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
    /// The pause before `repair`. If that has a program, the time also passes in reality.
    #[serde(default, with = "duration", skip_serializing_if = "Duration::is_zero")]
    #[schemars(with = "String")]
    pub repair_after: Duration,
    /// Also runs `repair` while the steps are still going on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overlap: Option<Overlap>,
}

/// When a second client starts beside the first.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Overlap {
    /// The write after which it starts.
    pub at: Position,
    /// The response to that write is withheld until the second client has ended, but at most for this time.
    #[serde(with = "duration")]
    #[schemars(with = "String")]
    pub hold: Duration,
}

/// Runs a user's program in a sandbox, as a step of a client.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Program {
    /// The program and its arguments.
    #[serde(rename = "program", with = "command_line")]
    #[schemars(with = "String")]
    pub args: Vec<String>,
    /// The accepted exit code.
    #[serde(default)]
    pub exit: Exit,
}

impl Client {
    /// Returns a client that must succeed.
    #[must_use]
    pub const fn new(steps: Vec<Step>, within: Duration) -> Self {
        let repair_after = Duration::ZERO;
        Self { steps, within, optional: false, repair: Vec::new(), writes: None, repair_after, overlap: None }
    }
}

impl Program {
    /// Returns a program that must succeed.
    #[must_use]
    pub const fn new(args: Vec<String>) -> Self {
        Self { args, exit: Exit::Success }
    }
}

impl Step {
    /// Returns this step, and those that it contains.
    pub fn flattened(&self) -> impl Iterator<Item = &Self> {
        let client = if let Self::Client(client) = self { Some(client) } else { None };
        std::iter::once(self).chain(client.into_iter().flat_map(|client| client.steps.iter().chain(&client.repair)))
    }
}
