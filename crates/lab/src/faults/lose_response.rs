//! The `loseResponse` fault: a write is applied, but its writer does not learn of that.

use std::fmt::{self, Display};

use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::kind::{FaultKind, Injector, Track};
use crate::tap::Position;

/// Drops the response to a write in the namespace, from any client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(transparent)]
pub struct LoseResponse {
    /// Successful write, such as 'POST pods #2' for the second pod that is created
    pub write: Position,
}

impl FaultKind for LoseResponse {
    const FORM: &'static str = "WRITE";
    const EFFECT: &'static str = "Apply a write of any client or controller, but drop its response";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 1;

    fn injector(&self) -> Injector<'_> {
        Injector::Response(&self.write)
    }

    fn generate(random: &mut Rng) -> Self {
        let method = if random.bool() { "POST" } else { "DELETE" }.to_owned();
        Self { write: Position { method, resource: "pods".to_owned(), name: String::new(), number: Some(1) } }
    }
}

impl Display for LoseResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "lose the response to {}", self.write)
    }
}
