//! The parts of a change that are not tested, each with the kind of its cause.

use schemars::JsonSchema;
use serde::Serialize;

use crate::location::Skipped;

/// A part of a change that is not tested.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    /// What is not tested, and why.
    pub skipped: Skipped,
    /// The kind of that reason, which decides what the gap means for the verdict.
    pub cause: Cause,
    /// The [environment](crate::target::Target::environment) that the part belongs to, if that is known.
    pub environment: Option<String>,
}

/// Why a part of a change is not tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "GapCause")]
pub enum Cause {
    /// It cannot be tested, and the old version did not have this obstacle.
    NewObstacle,
    /// It cannot be tested, and the old version could not be tested for the same reason.
    ExistingObstacle,
    /// It is in a template, and none of the tested values renders it.
    NotRendered,
    /// The new version is tested, but not the step to it, because the old version cannot be read.
    NoOldVersion,
    /// It cannot be rendered. Its own input is unchanged, but the change edits what surrounds it.
    UnknownPart,
    /// It is read and validated, but no check shows its effect.
    NoCheck,
    /// The settings of the test leave it out, or nothing is known to read it.
    NotRead,
}

impl Cause {
    /// Returns the gap of a part whose environment is not known.
    #[must_use]
    pub const fn of(self, skipped: Skipped) -> Gap {
        Gap { skipped, cause: self, environment: None }
    }
}

impl Gap {
    /// Sets the environment.
    #[must_use]
    pub fn within(self, environment: Option<&String>) -> Self {
        Self { environment: environment.cloned(), ..self }
    }
}
